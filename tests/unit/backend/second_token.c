/* A second token with its real child process, on the scripted token. */
#include "backend/second/second_token.h"
#include "backend/second/sign_ahead.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/cryptoki/mechanism/mechanism.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/messages/bytes.h"
#include "tests/check.h"
#include "tests/support/skipping_clock.h"
#include "tests/support/thread_rest.h"
#include "tests/unit/backend/scripted_token.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

/* The test works in this folder, and names its files by relative paths. */
static char folder[] = "/tmp/craton-second-XXXXXX";
#define STORE_FILE "tpm2_pkcs11.sqlite3"

static struct token_script *script;
static struct second_token_config config;
static struct second_token *token;
static struct key_source *source;
static _Atomic int changes;

static void write_text(const char *path, const char *text)
{
	CHECK_EQUAL(file_write(path, text, strlen(text), 0600), ERR_OK);
}

static void count_change(void *context)
{
	(void)context;
	changes++;
}

static void create_folder(void)
{
	CU_ASSERT_FATAL(mkdtemp(folder) && chdir(folder) == 0);
	int fd = open("script", O_RDWR | O_CREAT, 0600);
	CU_ASSERT_EQUAL_FATAL(ftruncate(fd, sizeof *script), 0);
	script = mmap(NULL, sizeof *script, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
}

static void remove_folder(void)
{
	static const char *const files[] = { "script", "pin", "record", STORE_FILE };
	second_token_destroy(token);
	for (size_t i = 0; i < COUNT(files); i++)
		unlink(files[i]);
	CHECK_EQUAL(rmdir(folder), 0);
}

static void prepare_case(void)
{
	static const char *const environment[] = { "TOKEN_SCRIPT=script", NULL };
	second_token_destroy(token);
	token = NULL;
	changes = 0;
	skipping_clock_reset();

	memset(script, 0, sizeof *script);
	unlink("record");
	write_text("pin", SCRIPTED_PIN);
	config = (struct second_token_config){
		.token = { .module = getenv("SCRIPTED_TOKEN"), .sessions_max = 4 },
		.pin_file = "pin",
		.environment = environment,
		.answer_limit_ms = PATIENCE_MS,
		.refusal_file = "record",
		.changed = count_change,
	};
}

/* Returns the generation after a refresh. */
static uint64_t refresh_token(void)
{
	second_token_refresh(token);
	return source->ops->get_generation(source);
}

/* Starts the token as a new run of the node does, and returns its generation. */
static uint64_t start_token(void)
{
	second_token_destroy(token);
	token = second_token_create(&config);
	CU_ASSERT_PTR_NOT_NULL_FATAL(token);
	source = second_token_source(token);
	return refresh_token();
}

/* Starts a token with a store like that of tpm2-pkcs11. */
static void start_tpm(void)
{
	write_text(STORE_FILE, "two keys");
	snprintf(script->store, sizeof script->store, STORE_FILE);

	int64_t written_ms = clock_wall_ms();
	AWAIT("the store to be older than a tick", clock_wall_ms() > written_ms + 20);
	CHECK_EQUAL(start_token(), 1);
}

/* Makes one attempt to open the token, as a command does. */
static enum err open_once(struct complaint *why)
{
	struct second_token *opened = NULL;
	enum err err = second_token_open(&config, &opened, why);
	second_token_destroy(opened);
	return err;
}

static bool is_explained_by(const char *words)
{
	struct complaint why;
	second_token_explain(token, &why);
	return strstr(why.text, words) != NULL;
}

/* Returns CKR_SIGNATURE_INVALID if the token has answered with another input's signature. */
static CK_RV sign_text(uint64_t generation, CK_OBJECT_HANDLE key, const char *text)
{
	Craton__Mechanism wire;
	craton__mechanism__init(&wire);
	wire.type = CKM_ECDSA;
	const struct source_operation operation = {
		.kind = CRATON__CRYPT_KIND__SIGN,
		.mechanism = &(CK_MECHANISM){ .mechanism = CKM_ECDSA },
		.wire = &wire,
		.data = { text, strlen(text) },
	};

	struct buf out;
	buf_init(&out, 100);
	CK_RV rv = source->ops->operate(source, (struct source_object){ generation, key },
	                                &operation, &out);
	if (rv == CKR_OK && !bytes_equal(bytes_of_buf(&out), operation.data))
		rv = CKR_SIGNATURE_INVALID;
	buf_finish(&out);
	return rv;
}

static CK_RV count_keys(uint64_t generation, size_t *count)
{
	CK_OBJECT_HANDLE *handles;
	CK_RV rv = source->ops->find(source, generation, &(struct attribute_list){ NULL, 0 },
	                             &handles, count);
	free(handles);
	return rv;
}

/* A thread that signs a text of its own 50 times in the first generation, or until a failure. */
struct signing_thread {
	pthread_t thread;
	CK_OBJECT_HANDLE key;
	CK_RV rv;
};

static void *sign_repeatedly(void *argument)
{
	struct signing_thread *signer = argument;
	char text[32];
	snprintf(text, sizeof text, "%p", argument);

	for (int i = 0; i < 50 && signer->rv == CKR_OK; i++)
		signer->rv = sign_text(1, signer->key, text);
	return NULL;
}

static struct signing_thread signers[8];

static void start_signers(size_t first, size_t end)
{
	for (size_t i = first; i < end; i++) {
		signers[i] = (struct signing_thread){ .key = 1 + (i % 2) };
		CHECK_EQUAL(pthread_create(&signers[i].thread, NULL, sign_repeatedly, &signers[i]),
		            0);
	}
}

static void await_signers(CK_RV expected)
{
	for (size_t i = 0; i < COUNT(signers); i++) {
		AWAIT_THREAD(signers[i].thread, NULL);
		CHECK_EQUAL(signers[i].rv, expected);
	}
}

/* ---- A token in good order */

static void token_is_described_searched_and_read(void)
{
	prepare_case();
	CHECK_EQUAL(start_token(), 1);
	AWAIT("the callback", changes == 1);

	struct source_description description;
	CU_ASSERT_EQUAL_FATAL(source->ops->describe(source, 1, &description), CKR_OK);
	CU_ASSERT_STRING_EQUAL(description.info.label, "scripted");
	CHECK_EQUAL(description.is_hardware, true);
	CHECK_EQUAL(description.mechanism_count, 2);
	free(description.mechanisms);

	size_t count;
	CHECK_EQUAL(count_keys(1, &count), CKR_OK);
	CHECK_EQUAL(count, 2);

	struct attribute_list list = { NULL, 0 };
	const CK_ATTRIBUTE_TYPE type = CKA_VALUE_LEN;
	CHECK_EQUAL(source->ops->read(source, (struct source_object){ 1, 2 }, &type, 1, &list),
	            CKR_OK);
	CHECK_EQUAL(attribute_list_ulong(&list, type, 0), 2);
	attribute_list_finish(&list);
}

static void large_encryption_returns_output_and_new_iv(void)
{
	static uint8_t data[3 << 20];
	for (size_t i = 0; i < sizeof data; i++)
		data[i] = (uint8_t)(i % 251);
	prepare_case();
	start_token();

	uint8_t iv[12] = { 0 };
	CK_GCM_PARAMS parameter = { .pIv = iv, .ulIvLen = sizeof iv, .ulTagBits = 128 };
	const CK_MECHANISM gcm = { CKM_AES_GCM, &parameter, sizeof parameter };
	Craton__Mechanism *wire;
	CU_ASSERT_EQUAL_FATAL(mechanism_to_wire(&gcm, false, &wire), CKR_OK);
	struct source_operation operation = {
		.kind = CRATON__CRYPT_KIND__ENCRYPT,
		.wire = wire,
		.data = { data, sizeof data },
	};
	mechanism_from_wire(mechanism_find(CKM_AES_GCM), wire, false, NULL, &operation.mechanism);

	struct buf out;
	buf_init(&out, sizeof data);
	CHECK_EQUAL(source->ops->operate(source, (struct source_object){ 1, 1 }, &operation, &out),
	            CKR_OK);
	CU_ASSERT(bytes_equal(bytes_of_buf(&out), operation.data));
	CHECK_EQUAL(mechanism_iv(operation.mechanism).at[sizeof iv - 1], SCRIPTED_IV_BYTE);

	buf_finish(&out);
	free(operation.mechanism);
	craton__mechanism__free_unpacked(wire, NULL);
}

static void check_shared_use(int sessions)
{
	start_token();
	start_signers(0, COUNT(signers));
	CHECK_EQUAL(refresh_token(), 1);
	await_signers(CKR_OK);

	CHECK_EQUAL(script->sessions, sessions);
	CHECK_EQUAL(script->logins, 1);
}

static void callers_and_refresh_share_the_configured_sessions(void)
{
	prepare_case();
	check_shared_use(4);
}

static void callers_and_refresh_share_a_single_session(void)
{
	prepare_case();
	script->has_one_session = true;
	check_shared_use(1);
}

static void module_without_locking_gets_one_session(void)
{
	prepare_case();
	script->lacks_locking = true;
	check_shared_use(1);
}

static void token_without_read_only_sessions_is_served(void)
{
	prepare_case();
	script->lacks_read_only = true;
	check_shared_use(4);
}

static void each_session_gets_a_login_if_the_token_needs_that(void)
{
	prepare_case();
	script->logs_in_each_session = true;
	start_token();

	start_signers(0, COUNT(signers));
	await_signers(CKR_OK);
	CHECK_EQUAL(script->logins, 4);
}

static void signature_begun_in_advance_serves_no_other_key(void)
{
	prepare_case();
	start_token();

	for (int i = 0; i < SIGN_AHEAD_STREAK + 2; i++)
		CHECK_EQUAL(sign_text(1, 1, "text"), CKR_OK);
	AWAIT("the next signature to be begun", script->unfinished == 1);

	CHECK_EQUAL(sign_text(1, 3, "text"), CKR_KEY_HANDLE_INVALID);
	CHECK_EQUAL(sign_text(1, 2, "text"), CKR_OK);
}

static void bad_input_causes_no_restart(void)
{
	prepare_case();
	config.token.sessions_max = 1;
	start_tpm();
	CHECK_EQUAL(sign_text(1, 1, "text"), CKR_OK);

	CHECK_EQUAL(sign_text(1, 1, "!"), CKR_GENERAL_ERROR);
	CHECK_EQUAL(sign_text(1, 3, "text"), CKR_KEY_HANDLE_INVALID);
	CHECK_EQUAL(sign_text(1, 1, "text"), CKR_OK);
	CHECK_EQUAL(sign_text(1, 1, "!"), CKR_GENERAL_ERROR);
	CHECK_EQUAL(script->logins, 2);

	/* With a key that has not worked yet, the code may also mean that the TPM is full. */
	CHECK_EQUAL(sign_text(1, 2, "!"), CKR_GENERAL_ERROR);
	CHECK_EQUAL(sign_text(1, 2, "!"), CKR_GENERAL_ERROR);
	CHECK_EQUAL(script->logins, 3);
}

static void key_works_after_a_reset_of_its_tpm(void)
{
	prepare_case();
	start_tpm();
	CHECK_EQUAL(sign_text(1, 1, "text"), CKR_OK);

	script->has_lost_keys = true;
	CHECK_EQUAL(sign_text(1, 1, "text"), CKR_OK);
}

static void full_tpm_is_emptied_within_its_generation(void)
{
	prepare_case();
	script->loads_one_key = true;
	start_tpm();

	start_signers(0, COUNT(signers));
	await_signers(CKR_OK);
}

static void full_tpm_with_a_new_pin_gets_the_old_one_only_once(void)
{
	prepare_case();
	script->loads_one_key = true;
	start_tpm();
	CHECK_EQUAL(sign_text(1, 1, "text"), CKR_OK);

	write_text(STORE_FILE, "another PIN");
	script->login_rv = CKR_PIN_INCORRECT;
	CHECK_EQUAL(sign_text(1, 2, "text"), CKR_TOKEN_NOT_PRESENT);
	CHECK_EQUAL(refresh_token(), 0);
	CHECK_EQUAL(script->logins, 2);
}

/* ---- Failures */

static void handle_of_an_earlier_generation_is_refused(void)
{
	prepare_case();
	start_token();

	second_token_restart(token, 1, "a test");
	CHECK_EQUAL(refresh_token(), 2);
	CHECK_EQUAL(sign_text(1, 1, "text"), CKR_SESSION_CLOSED);

	second_token_restart(token, 1, "a late report");
	CHECK_EQUAL(sign_text(2, 1, "text"), CKR_OK);
}

static void crash_or_malformed_reply_restarts_the_token(void)
{
	prepare_case();
	config.token.sessions_max = 1;
	start_token();

	script->in_operation = SCRIPTED_CRASHES;
	CHECK_EQUAL(sign_text(1, 1, "text"), CKR_TOKEN_NOT_PRESENT);
	AWAIT("the callbacks", source->ops->get_generation(source) == 2 && changes >= 3);

	script->in_operation = SCRIPTED_GARBLES;
	CHECK_EQUAL(sign_text(2, 1, "text"), CKR_TOKEN_NOT_PRESENT);

	script->in_operation = SCRIPTED_WORKS;
	CHECK_EQUAL(sign_text(refresh_token(), 1, "text"), CKR_OK);
}

/* Four signers hang in the token, and the others wait in its queue. Both waits have the same time
 * limit, and a timeout in the queue gives CKR_SESSION_COUNT. The queued signers therefore start
 * later, so that the hanging calls reach the limit first. */
static void hang_signers(void)
{
	script->in_operation = SCRIPTED_HANGS;
	start_signers(0, 4);
	AWAIT("all sessions to hang", script->hanging == 4);

	skipping_clock_skip(config.answer_limit_ms / 2);
	start_signers(4, COUNT(signers));
	AWAIT("the other signers to wait", threads_are_at_rest());
}

static void hang_releases_all_callers_and_ends_the_child(void)
{
	prepare_case();
	start_token();
	pid_t child = script->pid;
	hang_signers();

	script->is_dead = true;
	skipping_clock_skip(config.answer_limit_ms / 2);
	await_signers(CKR_TOKEN_NOT_PRESENT);

	script->is_dead = false;
	AWAIT("a new process", refresh_token() == 2);
	CHECK_EQUAL(kill(child, 0), -1);
}

static void stop_releases_hanging_callers(void)
{
	prepare_case();
	start_token();
	hang_signers();

	second_token_stop(token);
	await_signers(CKR_TOKEN_NOT_PRESENT);
	CHECK_EQUAL(kill(script->pid, 0), -1);
}

static void lost_login_or_session_restarts_the_token(void)
{
	size_t count;
	prepare_case();
	start_token();

	script->is_logged_in = false;
	CHECK_EQUAL(count_keys(1, &count), CKR_TOKEN_NOT_PRESENT);
	CHECK_EQUAL(refresh_token(), 2);

	script->is_logged_in = false;
	CHECK_EQUAL(sign_text(2, 1, "text"), CKR_TOKEN_NOT_PRESENT);
	CHECK_EQUAL(refresh_token(), 3);

	script->sessions = 0;
	CHECK_EQUAL(sign_text(3, 1, "text"), CKR_TOKEN_NOT_PRESENT);
	CHECK_EQUAL(refresh_token(), 4);
}

static void dead_device_is_noticed_by_refresh_and_by_a_call(void)
{
	prepare_case();
	start_tpm();

	script->is_dead = true;
	CHECK_EQUAL(refresh_token(), 0);
	CU_ASSERT(is_explained_by("CKR_GENERAL_ERROR"));

	script->is_dead = false;
	AWAIT("the token to return", refresh_token() == 2);
	script->is_dead = true;
	CHECK_EQUAL(sign_text(2, 1, "text"), CKR_TOKEN_NOT_PRESENT);
}

static void token_counts_as_failing_until_it_is_confirmed(void)
{
	prepare_case();
	start_token();

	second_token_restart(token, 1, "a test");
	CHECK_EQUAL(refresh_token(), 2);
	second_token_confirm(token, 1);
	CHECK_EQUAL(second_token_get_recovery(token).failures, 1);
	CU_ASSERT(is_explained_by("a test"));

	second_token_confirm(token, 2);
	CHECK_EQUAL(second_token_get_recovery(token).failures, 0);
	CU_ASSERT(!is_explained_by("a test"));
}

static void refresh_restarts_a_tpm_only_if_its_store_has_changed(void)
{
	prepare_case();
	start_tpm();
	CHECK_EQUAL(refresh_token(), 1);

	write_text(STORE_FILE, "three keys");
	CHECK_EQUAL(refresh_token(), 2);
}

/* ---- The child process */

static void child_gets_no_variable_or_descriptor_of_the_node(void)
{
	prepare_case();
	setenv("CRATON_TOKEN_PIN", "hidden", 1);
	int fd = fcntl(STDERR_FILENO, F_DUPFD, 100);
	CHECK_EQUAL(start_token(), 1);

	char path[64];
	snprintf(path, sizeof path, "/proc/%d/fd/%d", script->pid, fd);
	CHECK_EQUAL(access(path, F_OK), -1);
	close(fd);

	struct buf variables;
	buf_init(&variables, 1 << 20);
	snprintf(path, sizeof path, "/proc/%d/environ", script->pid);
	CU_ASSERT_EQUAL_FATAL(file_read(path, &variables), ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(memmem(variables.data, variables.size, "PATH=", 5));
	CU_ASSERT_PTR_NULL(memmem(variables.data, variables.size, "CRATON_", 7));
	buf_finish(&variables);
}

/* Forks a node that waits until its token hangs, and is then killed or executes another program. */
static pid_t fork_ending_node(bool is_killed)
{
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	pid_t node = fork();
	CU_ASSERT_NOT_EQUAL_FATAL(node, -1);
	if (node)
		return node;

	if (script->in_login == SCRIPTED_HANGS) {
		token = second_token_create(&config);
		AWAIT("the login to hang", script->hanging);
	} else {
		start_token();
		hang_signers();
	}

	if (is_killed)
		raise(SIGKILL);
	execlp("sleep", "sleep", "600", NULL);
	abort();
}

static bool is_child_zombie(void)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/exe", script->pid);
	return access(path, F_OK) != 0;
}

static void hanging_child_ends_with_a_kill_or_an_execve_of_the_node(void)
{
	for (int is_killed = 0; is_killed <= 1; is_killed++) {
		prepare_case();
		pid_t node = fork_ending_node(is_killed);
		AWAIT("the child to end", script->hanging && is_child_zombie());

		int status;
		kill(node, SIGKILL);
		waitpid(node, NULL, 0);
		CHECK_EQUAL(waitpid(script->pid, &status, 0), script->pid);
		CHECK_EQUAL(WTERMSIG(status), SIGKILL);
	}
}

/* ---- The PIN */

static void refused_pin_is_not_sent_until_its_file_changes(void)
{
	prepare_case();
	write_text("pin", "wrong");

	CHECK_EQUAL(start_token(), 0);
	CHECK_EQUAL(refresh_token(), 0);
	CHECK_EQUAL(start_token(), 0);
	CHECK_EQUAL(script->logins, 1);
	CU_ASSERT(is_explained_by("write the right PIN to pin"));

	write_text("pin", SCRIPTED_PIN);
	AWAIT("the login", refresh_token() == 1);
}

/* Returns how often the PIN is sent in three attempts, which all must fail. */
static int count_failing_logins(void)
{
	script->logins = 0;
	for (int i = 0; i < 3; i++)
		CU_ASSERT_NOT_EQUAL(open_once(NULL), ERR_OK);
	return script->logins;
}

static void pin_is_sent_again_only_if_it_cannot_lock_the_token(void)
{
	static const struct {
		CK_RV rv;
		enum scripted_fault fault;
		int of_new_pin, of_accepted_pin;
	} logins[] = {
		{ CKR_PIN_INCORRECT, SCRIPTED_WORKS, 1, 1 },
		{ CKR_GENERAL_ERROR, SCRIPTED_WORKS, 1, 2 },
		{ CKR_OK, SCRIPTED_CRASHES, 1, 2 },
		{ CKR_PIN_LOCKED, SCRIPTED_WORKS, 1, 3 },
		{ CKR_DEVICE_REMOVED, SCRIPTED_WORKS, 3, 3 },
		{ CKR_USER_TYPE_INVALID, SCRIPTED_WORKS, 1, 2 },
	};

	for (size_t i = 0; i < COUNT(logins); i++) {
		prepare_case();
		CHECK_EQUAL(open_once(NULL), ERR_OK);
		script->login_rv = logins[i].rv;
		script->in_login = logins[i].fault;
		CHECK_EQUAL(count_failing_logins(), logins[i].of_accepted_pin);

		write_text("pin", "another");
		CHECK_EQUAL(count_failing_logins(), logins[i].of_new_pin);
	}
}

static void brief_outage_does_not_use_up_an_accepted_pin(void)
{
	prepare_case();
	CHECK_EQUAL(open_once(NULL), ERR_OK);

	script->login_rv = CKR_GENERAL_ERROR;
	CHECK_EQUAL(start_token(), 0);
	CHECK_EQUAL(refresh_token(), 0);
	CHECK_EQUAL(script->logins, 2);

	script->login_rv = CKR_OK;
	skipping_clock_skip(60000);
	AWAIT("the login", refresh_token() == 1);
}

static void pin_is_not_sent_while_the_slot_reports_no_token(void)
{
	prepare_case();
	start_token();

	script->is_absent = true;
	CHECK_EQUAL(refresh_token(), 0);
	CHECK_EQUAL(count_failing_logins(), 0);

	script->is_absent = false;
	AWAIT("the login", refresh_token() == 2);
}

/* A bad input leaves its operation active, so the next call needs a new session. */
static void pin_that_a_further_session_refuses_is_not_sent_again(void)
{
	prepare_case();
	config.token.sessions_max = 1;
	script->logs_in_each_session = true;
	start_token();

	script->login_rv = CKR_PIN_INCORRECT;
	CHECK_EQUAL(sign_text(1, 1, "!"), CKR_GENERAL_ERROR);
	CHECK_EQUAL(sign_text(1, 1, "text"), CKR_TOKEN_NOT_PRESENT);
	AWAIT("the refusal to be shown",
	      !refresh_token() && is_explained_by("has refused its PIN"));
	CHECK_EQUAL(script->logins, 2);
}

static void pin_is_not_sent_again_after_a_kill_during_its_login(void)
{
	prepare_case();
	write_text("pin", "wrong");
	script->in_login = SCRIPTED_HANGS;
	waitpid(fork_ending_node(true), NULL, 0);

	script->in_login = SCRIPTED_WORKS;
	CHECK_EQUAL(waitpid(script->pid, NULL, 0), script->pid);
	CHECK_EQUAL(count_failing_logins(), 0);
}

static void pin_is_not_sent_without_a_usable_record(void)
{
	prepare_case();
	write_text("record", "damaged");
	CHECK_EQUAL(count_failing_logins(), 0);

	config.refusal_file = "missing/record";
	CHECK_EQUAL(count_failing_logins(), 0);
}

static void pin_is_not_sent_while_the_token_has_one_try_left(void)
{
	prepare_case();
	script->flags = CKF_USER_PIN_FINAL_TRY;
	CHECK_EQUAL(count_failing_logins(), 0);

	script->flags = 0;
	CHECK_EQUAL(open_once(NULL), ERR_OK);
}

static void command_opens_with_a_typed_pin_and_names_wrong_settings(void)
{
	struct complaint why;
	prepare_case();
	config.pin_file = config.refusal_file = NULL;
	CHECK_EQUAL(open_once(&why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "pin_file in [resident]"));

	struct secret *pin = secret_create(SCRIPTED_PIN, strlen(SCRIPTED_PIN));
	config.token.pin = pin;
	CHECK_EQUAL(open_once(&why), ERR_OK);

	config.token.uri = "pkcs11:token=other";
	CHECK_EQUAL(open_once(&why), ERR_NOT_FOUND);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "uri in [resident]"));
	secret_destroy(pin);
}

int main(int argc, char **argv)
{
	static const struct sentence cases[] = {
		SAY(token_is_described_searched_and_read),
		SAY(large_encryption_returns_output_and_new_iv),
		SAY(callers_and_refresh_share_the_configured_sessions),
		SAY(callers_and_refresh_share_a_single_session),
		SAY(module_without_locking_gets_one_session),
		SAY(token_without_read_only_sessions_is_served),
		SAY(each_session_gets_a_login_if_the_token_needs_that),
		SAY(signature_begun_in_advance_serves_no_other_key),
		SAY(bad_input_causes_no_restart),
		SAY(key_works_after_a_reset_of_its_tpm),
		SAY(full_tpm_is_emptied_within_its_generation),
		SAY(full_tpm_with_a_new_pin_gets_the_old_one_only_once),
		SAY(handle_of_an_earlier_generation_is_refused),
		SAY(crash_or_malformed_reply_restarts_the_token),
		SAY(hang_releases_all_callers_and_ends_the_child),
		SAY(stop_releases_hanging_callers),
		SAY(lost_login_or_session_restarts_the_token),
		SAY(dead_device_is_noticed_by_refresh_and_by_a_call),
		SAY(token_counts_as_failing_until_it_is_confirmed),
		SAY(refresh_restarts_a_tpm_only_if_its_store_has_changed),
		SAY(child_gets_no_variable_or_descriptor_of_the_node),
		SAY(hanging_child_ends_with_a_kill_or_an_execve_of_the_node),
		SAY(refused_pin_is_not_sent_until_its_file_changes),
		SAY(pin_is_sent_again_only_if_it_cannot_lock_the_token),
		SAY(brief_outage_does_not_use_up_an_accepted_pin),
		SAY(pin_is_not_sent_while_the_slot_reports_no_token),
		SAY(pin_that_a_further_session_refuses_is_not_sent_again),
		SAY(pin_is_not_sent_again_after_a_kill_during_its_login),
		SAY(pin_is_not_sent_without_a_usable_record),
		SAY(pin_is_not_sent_while_the_token_has_one_try_left),
		SAY(command_opens_with_a_typed_pin_and_names_wrong_settings),
	};

	if (second_token_is_worker(argc, argv)) {
		/* With the clock stopped, the child's decisions do not depend on the load. */
		skipping_clock_stop();
		return second_token_serve();
	}

	setvbuf(stdout, NULL, _IOLBF, 0);
	return check_run(&(struct check_program){
		.name = "second_token",
		.set_up = create_folder,
		.tear_down = remove_folder,
		.cases = cases,
		.case_count = COUNT(cases),
	});
}
