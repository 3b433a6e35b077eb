/* cratond as a process: one line and a status where it doesn't start, a good end where it did, and
 * the domain's ceremony between two nodes. $CRATOND is the program. */
#include "common/base/file.h"
#include "node/enrol/message.h"
#include "tests/support/hello.h"
#include "tests/support/reserved_port.h"
#include "tests/unit/node/house.h"
#include "common/wire/transport/call.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

static const char *program, *fault_token;
static struct node_house house;

struct child {
	pid_t pid;
	int in, out, err; /* our ends */
};

static void start(struct child *child, const char *const *arguments)
{
	const char *argv[12] = { program };
	int in[2] = { -1, -1 }, out[2] = { -1, -1 }, err[2] = { -1, -1 };
	posix_spawn_file_actions_t actions;
	for (size_t i = 0; arguments[i]; i++)
		argv[i + 1] = arguments[i];
	CU_ASSERT_FATAL(pipe2(in, O_CLOEXEC) == 0 && pipe2(out, O_CLOEXEC) == 0 &&
	                pipe2(err, O_CLOEXEC) == 0);
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, in[0], 0);
	posix_spawn_file_actions_adddup2(&actions, out[1], 1);
	posix_spawn_file_actions_adddup2(&actions, err[1], 2);
	CU_ASSERT_EQUAL_FATAL(posix_spawn(&child->pid, program, &actions, NULL,
	                                  (char *const *)(uintptr_t)argv, environ),
	                      0);
	posix_spawn_file_actions_destroy(&actions);
	close(in[0]);
	close(out[1]);
	close(err[1]);
	child->in = in[1];
	child->out = out[0];
	child->err = err[0];
}

static ssize_t read_patiently(int fd, void *bytes, size_t size)
{
	struct pollfd readable = { .fd = fd, .events = POLLIN };
	AWAIT("output of cratond", poll(&readable, 1, 0) == 1);
	return read(fd, bytes, size);
}

/* All that comes until the other side closes it; the text is the caller's. */
static char *all_of(int fd)
{
	struct buf text;
	buf_init(&text, 1 << 20);
	for (;;) {
		uint8_t bytes[4096];
		ssize_t size = read_patiently(fd, bytes, sizeof bytes);
		if (size <= 0)
			break;
		buf_add(&text, bytes, (size_t)size);
	}
	buf_add_u8(&text, 0);
	CU_ASSERT_FALSE_FATAL(text.failed);
	return (char *)text.data;
}

static int ended(struct child *child)
{
	int status = -1;
	AWAIT("cratond to end", waitpid(child->pid, &status, WNOHANG) == child->pid);
	close(child->out);
	close(child->err);
	if (child->in >= 0)
		close(child->in);
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* Never started, and nothing wrong with it. */
static void begin(void)
{
	house_mend(&house);
	house_forget_cluster(&house);
}

#define ARGUMENTS(...) \
	(const char *const[]) \
	{ \
		__VA_ARGS__, NULL \
	}

static void says(const char *said, const char *words)
{
	if (!strstr(said, words))
		printf("\n    \"%s\" does not say \"%s\"", said, words);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, words));
}

static void refuses_at(const char *const *arguments, int status, const char *where,
                       const char *because)
{
	struct child child;
	start(&child, arguments);
	char *said = all_of(child.err);
	CU_ASSERT_EQUAL(ended(&child), status);
	says(said, where);
	says(said, because);
	CU_ASSERT_EQUAL(strncmp(said, "cratond: ", 9), 0);
	CU_ASSERT_TRUE(strchr(said, '\n') && strchr(said, '\n')[1] == '\0');
	free(said);
}

static void refuses(const char *const *arguments, int status, const char *because)
{
	refuses_at(arguments, status, "", because);
}

static void what_it_refuses_is_one_line_and_a_status(void)
{
	begin();
	char conf[160];
	snprintf(conf, sizeof conf, "%s", house_file(&house, "cratond.conf"));
	refuses(ARGUMENTS("-c", "/nowhere.conf"), EX_CONFIG, "/nowhere.conf");
	house_write(&house, "pin", "wrong-pin\n", 0600);
	refuses(ARGUMENTS("-c", conf), EX_CONFIG, "PIN");
	chmod(house_file(&house, "pin"), 0644);
	refuses(ARGUMENTS("-c", conf), EX_CONFIG, "chmod");
	house_write(&house, "pin", SOFTHSM_PIN "\n", 0600);
	refuses(ARGUMENTS("-c", conf, "domain", "create"), EX_CONFIG, "SO PIN");
	refuses(ARGUMENTS("-c", conf, "recover", "--copy", "--yes"), EX_USAGE,
	        "--copy is an option of restore");
	house_write(&house, "so-pin", SOFTHSM_SO_PIN "\n", 0600);
	refuses(ARGUMENTS("-c", conf, "domain", "create", "--so-pin-file",
	                  house_file(&house, "so-pin")),
	        EX_TEMPFAIL, "in a domain already");
}

static void unknown_command_gets_the_place_of_the_list(void)
{
	struct child child;
	start(&child, ARGUMENTS("domain", "dance"));
	char *said = all_of(child.err);

	CU_ASSERT_EQUAL(ended(&child), EX_USAGE);
	CU_ASSERT_STRING_EQUAL(said, "cratond: no such command: domain dance\n"
	                             "`cratond help domain` lists the commands.\n");
	free(said);
}

static void settings_are_judged_without_starting_anything(void)
{
	struct child child;
	begin();
	house_forget(&house);
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf"), "--check"));
	CU_ASSERT_EQUAL(ended(&child), EX_OK);
	CU_ASSERT_NOT_EQUAL(access(house_file(&house, "state"), F_OK), 0);
}

static void a_cluster_secret_may_end_in_any_byte(void)
{
	static const char *const last[] = { "00", "0a", "0d" };
	begin();
	for (size_t i = 0; i < sizeof last / sizeof *last; i++) {
		struct child child;
		char text[70];
		snprintf(text, sizeof text, "%062d%s\n", 1, last[i]);
		house_write(&house, "secret", text, 0600);
		start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf"), "--check"));
		CU_ASSERT_EQUAL(ended(&child), EX_OK);
	}
}

/* Until its log says so. */
static void wait_until_it_says(struct child *child, const char *words)
{
	char line[1024];
	size_t size = 0;
	bool is_said = false;
	/* byte by byte: the next call reads the rest */
	while (!is_said && read_patiently(child->err, &line[size], 1) == 1) {
		if (line[size] != '\n' && ++size < sizeof line - 1)
			continue;
		line[size] = '\0';
		size = 0;
		is_said = strstr(line, words) != NULL;
	}
	CU_ASSERT_TRUE(is_said);
}

static void wait_until_ready(struct child *child)
{
	wait_until_it_says(child, "node: ready");
}

static void it_starts_says_so_and_ends_well_when_told(void)
{
	struct child child, second;
	struct address address = { .is_unix = true };
	struct channel *channel = NULL;
	Craton__HelloReply *hello = NULL;
	begin();
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	wait_until_ready(&child);
	snprintf(address.host, sizeof address.host, "%s", house_file(&house, "socket"));
	CU_ASSERT_EQUAL_FATAL(
		channel_connect(&address, NULL, NULL, deadline_in(PATIENCE_MS), &channel), ERR_OK);
	CU_ASSERT_EQUAL(call_hello(channel, "test", deadline_in(PATIENCE_MS), &hello), ERR_OK);
	if (hello)
		craton__hello_reply__free_unpacked(hello, NULL);
	refuses(ARGUMENTS("-c", house_file(&house, "cratond.conf")), EX_TEMPFAIL,
	        "another process");
	refuses(ARGUMENTS("-c", house_file(&house, "cratond.conf"), "domain", "show"), EX_TEMPFAIL,
	        "another process");
	kill(child.pid, SIGTERM);
	CU_ASSERT_EQUAL(ended(&child), EX_OK);
	CU_ASSERT_NOT_EQUAL(access(house_file(&house, "socket"), F_OK), 0);
	channel_close(channel);
	start(&second, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	wait_until_ready(&second);
	kill(second.pid, SIGINT);
	CU_ASSERT_EQUAL(ended(&second), EX_OK);
}

/* A token that hangs on command (tests/fault/token/faults.h). */
static void settings_with_a_hanging_token(void)
{
	char control[160];
	snprintf(control, sizeof control, "%s", house_file(&house, "shim.conf"));
	setenv("CRATON_SHIM_CONTROL", control, 1);
	setenv("SOFTHSM_MODULE", fault_token, 1);
	house_write(&house, "shim.conf", "hang = yes\n", 0600);
	house_settings(&house, "[limits]\nstop = 0ms\n");
	unsetenv("SOFTHSM_MODULE");
}

static void told_to_stop_before_its_token_has_ever_answered_it_ends_well(void)
{
	struct child child;
	begin();
	settings_with_a_hanging_token();
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	/* signals are held by then */
	AWAIT("the lock of the state folder",
	      access(house_file(&house, "state/node.lock"), F_OK) == 0);
	kill(child.pid, SIGTERM);
	CU_ASSERT_EQUAL(ended(&child), EX_OK);
	/* no member yet, and nothing begun */
	CU_ASSERT_NOT_EQUAL(access(house_file(&house, "state/node"), F_OK), 0);
}

static void a_hangup_makes_it_read_its_certificates_anew(void)
{
	struct child child;
	struct identity who = { IDENTITY_NODE, "a" }, other = { IDENTITY_NODE, "b" };
	begin();
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	wait_until_ready(&child);
	test_authority_issue_identity(house.authority, "a", &other);
	kill(child.pid, SIGHUP);
	wait_until_it_says(&child, "certificates not reloaded");
	test_authority_issue_identity(house.authority, "a", &who);
	kill(child.pid, SIGHUP);
	wait_until_it_says(&child, "certificates reloaded");
	kill(child.pid, SIGTERM);
	CU_ASSERT_EQUAL(ended(&child), EX_OK);
}

/* What is said on one side is handed to the other, as two operators would. */
static void hand(int from, int to)
{
	uint8_t bytes[4096];
	bool is_whole = false;
	struct buf text;
	buf_init(&text, 1 << 20);
	while (!is_whole) {
		ssize_t size = read_patiently(from, bytes, sizeof bytes);
		if (size <= 0)
			break;
		buf_add(&text, bytes, (size_t)size);
		is_whole = memmem(text.data, text.size, "-----END ", 9) &&
		           text.data[text.size - 1] == '\n';
	}
	CU_ASSERT_TRUE(is_whole);
	CU_ASSERT_EQUAL(write(to, text.data, text.size), (ssize_t)text.size);
	buf_finish(&text);
}

static void settings_of_b(void)
{
	struct identity b = { IDENTITY_NODE, "b" };
	char text[2048];
	test_authority_issue_identity(house.authority, "b", &b);
	snprintf(text, sizeof text,
	         "[node]\nid = 2\nname = b\nstate = state-b\n[raft]\nlisten = "
	         "127.0.0.1:%u\nsecret_file = secret\n[http]\nlisten = off\n"
	         "[tls]\nauthority = %s\ncertificate = %s\nkey = %s\n"
	         "[token]\nmodule = %s\nuri = pkcs11:token=b\npin_file = pin\n[listen]\nunix = "
	         "socket-b\n",
	         reserve_port(), test_authority_file(house.authority, "authority", "crt"),
	         test_authority_file(house.authority, "b", "crt"),
	         test_authority_file(house.authority, "b", "key"), softhsm_module());
	house_write(&house, "b.conf", text, 0600);
}

/* A token that is in no domain, until it is enrolled. */
static void begin_with_b(void)
{
	static bool is_there;
	begin();
	if (!is_there)
		softhsm_add("b");
	is_there = true;
	settings_of_b();
	house_write(&house, "so-pin", SOFTHSM_SO_PIN "\n", 0600);
}

static char *domain_of(const char *conf)
{
	struct child child;
	start(&child, ARGUMENTS("-c", conf, "domain", "show"));
	char *said = all_of(child.out);
	CU_ASSERT_EQUAL(ended(&child), EX_OK);
	said[strcspn(said, "\n")] = '\0';
	return said;
}

static void an_answer_to_another_request_is_refused(void)
{
	struct child b;
	static const char nonsense[] = "-----BEGIN CRATON ENROLMENT ANSWER-----\nCgA=\n-----END "
				       "CRATON ENROLMENT ANSWER-----\n";
	begin_with_b();
	start(&b, ARGUMENTS("-c", house_file(&house, "b.conf"), "domain", "enroll", "--so-pin-file",
	                    house_file(&house, "so-pin")));
	CU_ASSERT_EQUAL(write(b.in, nonsense, sizeof nonsense - 1), (ssize_t)sizeof nonsense - 1);
	char *said = all_of(b.err);
	CU_ASSERT_EQUAL(ended(&b), EX_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "another request"));
	free(said);
	/* nothing half done */
	refuses(ARGUMENTS("-c", house_file(&house, "b.conf")), EX_CONFIG, "domain enroll");
}

/* Reads the stderr of `domain enroll` up to the fingerprint of its transport key. */
static const char *read_fingerprint(const struct child *enroller)
{
	static const char mark[] = "SHA-256 ";
	static char text[4096];
	const char *line = nullptr;
	memset(text, 0, sizeof text);

	for (size_t size = 0; !line || text[size - 1] != '\n'; size++) {
		CU_ASSERT_FATAL(size + 1 < sizeof text);
		CU_ASSERT_EQUAL_FATAL(read_patiently(enroller->err, text + size, 1), 1);
		line = strstr(text, mark);
	}
	text[strlen(text) - 1] = '\0';
	return line + strlen(mark);
}

static void a_second_token_is_enrolled_by_word_of_the_first(void)
{
	struct child b, a;
	begin_with_b();
	refuses(ARGUMENTS("-c", house_file(&house, "b.conf")), EX_CONFIG, "domain enroll");
	start(&b, ARGUMENTS("-c", house_file(&house, "b.conf"), "domain", "enroll", "--so-pin-file",
	                    house_file(&house, "so-pin")));
	start(&a, ARGUMENTS("-c", house_file(&house, "cratond.conf"), "domain", "admit",
	                    "--so-pin-file", house_file(&house, "so-pin"), "--fingerprint",
	                    read_fingerprint(&b)));
	hand(b.out, a.in);
	hand(a.out, b.in);
	char *a_said = all_of(a.err), *b_said = all_of(b.err);
	CU_ASSERT_EQUAL(ended(&a), EX_OK);
	CU_ASSERT_EQUAL(ended(&b), EX_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(a_said, "node b asks"));
	CU_ASSERT_PTR_NOT_NULL(strstr(b_said, "admitted by node a"));
	char *domain_a = domain_of(house_file(&house, "cratond.conf")),
	     *domain_b = domain_of(house_file(&house, "b.conf"));
	CU_ASSERT_STRING_EQUAL(domain_a, domain_b);
	free(domain_a);
	free(domain_b);
	free(a_said);
	free(b_said);
}

/* Of the transport key "abc", which no token takes: FIPS 180-4's example. */
#define FINGERPRINT_31 "ba7816bf8f01cfea414140de5dae222"
#define FINGERPRINT_32 "ba7816bf8f01cfea414140de5dae2223"

/* The request is signed by no certificate. */
static void check_admit_refuses(enum domain_level level, const char *fingerprint,
                                const char *because)
{
	struct enrol_request unsigned_request = { .name = "b", .level = level };
	struct complaint complaint = { "" };
	struct child child;
	struct buf request;
	begin();
	house_write(&house, "so-pin", SOFTHSM_SO_PIN "\n", 0600);
	buf_init(&request, ENROL_TEXT_SIZE_MAX);
	enrol_request_set_key(&unsigned_request, &(struct bytes){ "abc", 3 });
	CU_ASSERT_EQUAL_FATAL(enrol_request_write(NULL, &unsigned_request, &request, &complaint),
	                      ERR_OK);
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf"), "domain", "admit",
	                        "--so-pin-file", house_file(&house, "so-pin"), "--fingerprint",
	                        fingerprint, "--accept-level", "adopted"));
	CU_ASSERT_EQUAL(write(child.in, request.data, request.size), (ssize_t)request.size);
	char *said = all_of(child.err), *answer = all_of(child.out);
	CU_ASSERT_NOT_EQUAL(ended(&child), EX_OK);
	says(said, because);
	CU_ASSERT_STRING_EQUAL(answer, "");
	free(answer);
	free(said);
	buf_finish(&request);
}

static void admit_refuses_a_wrong_or_short_fingerprint(void)
{
	check_admit_refuses(DOMAIN_TRUSTED, FINGERPRINT_31 "0", "not the fingerprint");
	check_admit_refuses(DOMAIN_TRUSTED, FINGERPRINT_31, "only 31 digits");
}

static void admit_refuses_a_lower_level_than_was_accepted(void)
{
	check_admit_refuses(DOMAIN_USER, FINGERPRINT_32, "--accept-level user");
}

/* Meson runs each test in a session of its own, without a terminal to ask on. */
static void check_signed_request_is_refused(const char *option, const char *fingerprint)
{
	struct child b, a;
	begin_with_b();
	start(&b, ARGUMENTS("-c", house_file(&house, "b.conf"), "domain", "enroll", "--so-pin-file",
	                    house_file(&house, "so-pin")));
	start(&a, ARGUMENTS("-c", house_file(&house, "cratond.conf"), "domain", "admit",
	                    "--so-pin-file", house_file(&house, "so-pin"), option, fingerprint));
	hand(b.out, a.in);
	char *said = all_of(a.err), *answer = all_of(a.out);
	CU_ASSERT_NOT_EQUAL(ended(&a), EX_OK);
	says(said, fingerprint ? "not the fingerprint" : "--fingerprint");
	CU_ASSERT_STRING_EQUAL(answer, "");
	CU_ASSERT_PTR_NULL(strstr(said, "SHA-256"));

	close(b.in);
	b.in = -1;
	CU_ASSERT_NOT_EQUAL(ended(&b), EX_OK);
	free(answer);
	free(said);
}

static void admit_refuses_a_signed_request_without_its_fingerprint(void)
{
	check_signed_request_is_refused("--fingerprint", FINGERPRINT_32);
	check_signed_request_is_refused(nullptr, nullptr);
}

/* ---- restoring */

static void check_restore_refuses(int status, const char *because)
{
	refuses(ARGUMENTS("-c", house_file(&house, "cratond.conf"), "restore",
	                  house_file(&house, "backup"), "--yes"),
	        status, because);
}

static void restore_refuses_a_used_state_folder_and_a_forged_backup(void)
{
	begin();
	house_start(&house, false);
	house_write_backup(&house, domain_id(house.node->domain), false);
	house_stop(&house);
	check_restore_refuses(EX_CONFIG, "holds a node's state");
	house_forget(&house);
	check_restore_refuses(EX_DATAERR, "altered");
	house_write(&house, "state/notes", "", 0600);
	check_restore_refuses(EX_CONFIG, "is not empty");
}

/* ---- what a member waits for, and a first start does not */

static void stop(struct child *child)
{
	kill(child->pid, SIGTERM);
	CU_ASSERT_EQUAL(ended(child), EX_OK);
}

/* It has run before, and nothing is wrong with it. */
static void begin_as_member(void)
{
	struct child child;
	house_mend(&house);
	if (access(house_file(&house, "state/node"), F_OK) == 0)
		return;
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	wait_until_ready(&child);
	stop(&child);
}

static void rename_file(const char *from, const char *to)
{
	CU_ASSERT_EQUAL(rename(house_file(&house, from), house_file(&house, to)), 0);
}

static void a_member_waits_for_its_files(void)
{
	struct child child;
	begin_as_member();
	rename_file("secret", "secret.away");
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	wait_until_it_says(&child, "cannot start yet");
	rename_file("secret.away", "secret");
	wait_until_ready(&child);
	stop(&child);
	rename_file("secret", "secret.away");
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	wait_until_it_says(&child, "cannot start yet");
	stop(&child);
	refuses(ARGUMENTS("-c", house_file(&house, "cratond.conf"), "--check"), EX_CONFIG,
	        "secret: No such file");
}

/* As it is when the clock says 1970. */
static void a_member_waits_until_its_certificate_is_valid(void)
{
	struct child child;
	struct identity who = { IDENTITY_NODE, "a" };
	begin_as_member();
	test_authority_issue(house.authority, "a",
	                     &(struct test_certificate){ .uris = { "craton:node:a" },
	                                                 .from_s = 3600,
	                                                 .until_s = 7200 });
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	wait_until_it_says(&child, "is this machine's clock right?");
	test_authority_issue_identity(house.authority, "a", &who);
	wait_until_ready(&child);
	stop(&child);
}

/* Consensus does not need the token, so the node is ready. */
static void a_member_starts_without_its_token(const char *reason, void (*mend)(void))
{
	struct child child;
	start(&child, ARGUMENTS("-c", house_file(&house, "cratond.conf")));
	wait_until_it_says(&child, reason);
	wait_until_ready(&child);
	mend();
	wait_until_it_says(&child, "state=\"serving\" was=\"token out\"");
	stop(&child);
}

static void mend_driver(void)
{
	house_write(&house, "shim.conf", "", 0600);
}

static void mend_pin(void)
{
	rename_file("pin.away", "pin");
}

static void mend_module(void)
{
	CU_ASSERT_EQUAL(symlink(fault_token, house_file(&house, "module.so")), 0);
}

static void whatever_keeps_a_members_token_from_starting_is_waited_for(void)
{
	/* CKR_GENERAL_ERROR, a vendor's */
	static const char *const answers[] = { "0x5", "0x80000001" };
	char control[160], module[160], order[64];
	snprintf(control, sizeof control, "%s", house_file(&house, "shim.conf"));
	snprintf(module, sizeof module, "%s", house_file(&house, "module.so"));
	setenv("CRATON_SHIM_CONTROL", control, 1);
	mend_driver();
	mend_module();
	begin_as_member();
	setenv("SOFTHSM_MODULE", module, 1);
	house_settings(&house, "");
	unsetenv("SOFTHSM_MODULE");
	for (size_t i = 0; i < sizeof answers / sizeof *answers; i++) {
		snprintf(order, sizeof order, "error = %s\nerror_function = C_Initialize\n",
		         answers[i]);
		house_write(&house, "shim.conf", order, 0600);
		a_member_starts_without_its_token("does not start", mend_driver);
	}
	rename_file("pin", "pin.away");
	a_member_starts_without_its_token("pin: cannot be opened", mend_pin);
	unlink(module);
	a_member_starts_without_its_token("can't be loaded", mend_module);
	house_forget(&house);
	house_write(&house, "shim.conf", order, 0600);
	refuses(ARGUMENTS("-c", house_file(&house, "cratond.conf")), EX_CONFIG, "does not start");
	unlink(module);
	refuses(ARGUMENTS("-c", house_file(&house, "cratond.conf")), EX_CONFIG, "[token] module");
}

/* The settings with `from` replaced by `to`, as NAME; the line where that stands. */
static int write_changed(const char *name, const char *from, const char *to)
{
	int fd = open(house_file(&house, "cratond.conf"), O_RDONLY | O_CLOEXEC), line = 1;
	char *text = all_of(fd), *at = strstr(text, from), *changed = NULL;
	close(fd);
	CU_ASSERT_FATAL(at && asprintf(&changed, "%.*s%s%s", (int)(at - text), text, to,
	                               at + strlen(from)) > 0);
	for (const char *c = text; c < at; c++)
		line += *c == '\n';
	house_write(&house, name, changed, 0600);
	free(changed);
	free(text);
	return line;
}

static void a_member_opens_its_socket_once_its_folder_is_there(void)
{
	struct child child;
	struct address address = { .is_unix = true };
	struct channel *channel = NULL;
	begin_as_member();
	write_changed("later.conf", "unix = socket", "unix = run/socket");
	start(&child, ARGUMENTS("-c", house_file(&house, "later.conf")));
	wait_until_it_says(&child, "cannot listen yet");
	CU_ASSERT_EQUAL(mkdir(house_file(&house, "run"), 0700), 0);
	wait_until_it_says(&child, "listening setting=\"[listen] unix\"");
	snprintf(address.host, sizeof address.host, "%s", house_file(&house, "run/socket"));
	CU_ASSERT_EQUAL(channel_connect(&address, NULL, NULL, deadline_in(PATIENCE_MS), &channel),
	                ERR_OK);
	channel_close(channel);
	stop(&child);
}

static void a_member_serves_before_the_user_database_does(void)
{
	struct child child;
	begin_as_member();
	write_changed("later.conf", "unix = socket", "unix = socket\nusers = nobody-of-that-name");
	start(&child, ARGUMENTS("-c", house_file(&house, "later.conf")));
	wait_until_it_says(&child, "local users not found yet");
	stop(&child);
}

/* ---- --check */

static void is_found(const char *from, const char *to, const char *because)
{
	char where[200];
	snprintf(where, sizeof where, "wrong.conf:%d: [", write_changed("wrong.conf", from, to));
	refuses_at(ARGUMENTS("-c", house_file(&house, "wrong.conf"), "--check"), EX_CONFIG, where,
	           because);
}

static void settings_that_cannot_start_are_found(void)
{
	char tls[32], more[128];
	begin();
	snprintf(tls, sizeof tls, "tls = 127.0.0.1:%u", reserve_port());
	snprintf(more, sizeof more, "%s\n[environment SOFTHSM2_CONF]\nvalue = /etc/passwd\n", tls);
	house_settings(&house, more);
	house_write(&house, "short", "0011\n", 0600);
	house_write(&house, "open", SOFTHSM_PIN "\n", 0644);
	house_write(&house, "empty", "", 0600);
	house_write(&house, "windows", SOFTHSM_PIN "\r\n", 0600);
	CU_ASSERT_EQUAL(mkdir(house_file(&house, "shared"), 0700), 0);
	CU_ASSERT_EQUAL(chmod(house_file(&house, "shared"), 0777), 0);
	house_write(&house, "shared/letter", "", 0644);
	is_found("pin_file = pin", "pin_file = pni", "No such file");
	is_found("pin_file = pin", "pin_file = open", "chmod 600");
	is_found("pin_file = pin", "pin_file = empty", "holds 0 bytes");
	is_found("pin_file = pin", "pin_file = windows", "line end");
	is_found("pin_file = pin", "pin_file = ~/pin", "~ and $ are not expanded");
	is_found("secret_file = secret", "secret_file = $HOME/secret", "~ and $ are not expanded");
	is_found("secret_file = secret", "secret_file = short", "holds 4 bytes");
	is_found("module = ", "module = /nowhere", "No such file");
	is_found("module = ", "module = /etc/passwd #", "can't be loaded");
	is_found("uri = pkcs11:token=a", "uri = token=a", "not a valid PKCS#11 URI");
	is_found("value = /etc/passwd", "value = /nowhere/softhsm2.conf", "No such file");
	is_found("state = state", "state = /dev/null/state", "Not a directory");
	is_found("state = state", "state = secret", "not a folder");
	is_found("state = state", "state = shared", "for this node alone");
	is_found(tls, "tls = 127.0.0.1:0", "port 0");
	is_found("unix = socket", "unix = nowhere/socket", "no socket can be made");
	is_found("unix = socket", "unix = secret", "not a socket");
	is_found(tls, "users = nobody-of-that-name", "there is no user");
	test_authority_issue(
		house.authority, "a",
		&(struct test_certificate){ .uris = { "craton:node:a" }, .usage = "serverAuth" });
	is_found("certificate = ", "certificate = ", "extendedKeyUsage");
}

static void expect_warning(const char *from, const char *to, const char *because)
{
	struct child child;
	write_changed("odd.conf", from, to);
	start(&child, ARGUMENTS("-c", house_file(&house, "odd.conf"), "--check"));
	char *said = all_of(child.err);
	CHECK_EQUAL(ended(&child), EX_OK);
	says(said, "cratond: warning: ");
	says(said, because);
	free(said);
}

static void settings_that_can_run_well_pass_with_a_warning(void)
{
	begin();
	expect_warning(
		"address = 127.0.0.1:", "address = 192.0.2.1:", "is not where this node listens");
	expect_warning("address = 127.0.0.1:", "address = 0.0.0.0:", "wildcard");
	expect_warning("pin_file = pin", "", "pin_file");
	expect_warning("[token]", "[environment CONFIG_CACHE]\nvalue = /nowhere/cache\n[token]",
	               "CONFIG_CACHE");
}

static void set_up(void)
{
	program = getenv("CRATOND");
	fault_token = getenv("FAULT_TOKEN");
	CU_ASSERT_PTR_NOT_NULL_FATAL(program);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fault_token);
	signal(SIGPIPE, SIG_IGN);
	house_prepare(&house);
}

static void tear_down(void)
{
	house_clear(&house);
}

TESTS_WITH("node program", set_up, tear_down, SAY(what_it_refuses_is_one_line_and_a_status),
           SAY(unknown_command_gets_the_place_of_the_list),
           SAY(settings_are_judged_without_starting_anything),
           SAY(a_cluster_secret_may_end_in_any_byte),
           SAY(it_starts_says_so_and_ends_well_when_told),
           SAY(told_to_stop_before_its_token_has_ever_answered_it_ends_well),
           SAY(a_hangup_makes_it_read_its_certificates_anew),
           SAY(a_member_waits_until_its_certificate_is_valid),
           SAY(a_member_opens_its_socket_once_its_folder_is_there),
           SAY(a_member_serves_before_the_user_database_does), SAY(a_member_waits_for_its_files),
           SAY(whatever_keeps_a_members_token_from_starting_is_waited_for),
           SAY(settings_that_cannot_start_are_found),
           SAY(settings_that_can_run_well_pass_with_a_warning),
           SAY(admit_refuses_a_signed_request_without_its_fingerprint),
           SAY(an_answer_to_another_request_is_refused),
           SAY(a_second_token_is_enrolled_by_word_of_the_first),
           SAY(admit_refuses_a_wrong_or_short_fingerprint),
           SAY(admit_refuses_a_lower_level_than_was_accepted),
           SAY(restore_refuses_a_used_state_folder_and_a_forged_backup))
