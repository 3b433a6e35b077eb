/* Reading a PIN, and remembering a refused one. */
#include "common/base/pin/pin_guard.h"
#include "common/base/pin/pin_input.h"
#include "common/base/pin/pin_record.h"
#include "tests/check.h"
#include "tests/unit/raft/scratch.h"
#include <fcntl.h>
#include <sys/file.h>

#define VARIABLE "CRATON_TEST_PIN"

/* The name that release 0.5.0 gives to the record of the PIN "stale" for the token "token". */
#define STALE_RECORD "refused-pin-3c469e9d-a0"
#define LOCK_NAME ".craton-login-lock"

static struct scratch scratch;
static struct complaint complaint;

static void enter_folder(void)
{
	scratch_make_in_memory(&scratch);
	CU_ASSERT_EQUAL_FATAL(chdir(scratch.path), 0);
}

/* ---- reading */

static void check_read(struct pin_input input, const char *expected)
{
	struct secret *pin = NULL;
	CU_ASSERT_EQUAL_FATAL(pin_input_read(&input, &pin, NULL), ERR_OK);
	CU_ASSERT_STRING_EQUAL(path_format("%.*s", (int)pin->size, pin->data).text, expected);
	CU_ASSERT_PTR_NOT_NULL(pin->origin);
	secret_destroy(pin);
}

static enum err try_read(struct pin_input input)
{
	struct secret *pin = NULL;
	enum err err = pin_input_read(&input, &pin, NULL);
	secret_destroy(pin);
	return err;
}

static void file_comes_before_variable_and_credential(void)
{
	struct pin_input input = { .variable = VARIABLE, .credential = "credential" };
	enter_folder();
	unsetenv(VARIABLE);
	setenv("CREDENTIALS_DIRECTORY", scratch.path, 1);
	CHECK_EQUAL(try_read(input), ERR_NOT_FOUND);

	scratch_write("credential", "third\r\n", 7);
	check_read(input, "third");
	setenv(VARIABLE, "second", 1);
	check_read(input, "second");

	input.file = "file";
	CHECK_EQUAL(try_read(input), ERR_CONFIG);
	scratch_write("file", "first\r\n", 7);
	check_read(input, "first");
	input.form = PIN_FORM_EXACT;
	check_read(input, "first\r");
	scratch_remove(&scratch);
}

static enum err try_size(enum pin_form form, int size)
{
	setenv(VARIABLE, path_format("%0*d\r\n", size, 0).text, 1);
	return try_read(
		(struct pin_input){ .variable = VARIABLE, .form = form, .size_min = PIN_SIZE_MIN });
}

static void sizes_of_earlier_releases_are_accepted(void)
{
	CHECK_EQUAL(try_size(PIN_FORM_NEW, 3), ERR_CONFIG);
	CHECK_EQUAL(try_size(PIN_FORM_NEW, 255), ERR_OK);
	CHECK_EQUAL(try_size(PIN_FORM_NEW, 256), ERR_CONFIG);
	CHECK_EQUAL(try_size(PIN_FORM_TEXT, 256), ERR_OK);
	CHECK_EQUAL(try_size(PIN_FORM_TEXT, 257), ERR_CONFIG);
	CHECK_EQUAL(try_size(PIN_FORM_EXACT, 3), ERR_OK);
	CHECK_EQUAL(try_size(PIN_FORM_EXACT, 256), ERR_OK);
	CHECK_EQUAL(try_size(PIN_FORM_EXACT, 257), ERR_CONFIG);
}

static size_t receive_size(size_t size)
{
	int ends[2];
	struct secret *pin = NULL;
	if (pipe(ends) != 0 || write(ends[1], (char[300]){ 0 }, size) != (ssize_t)size)
		abort();
	close(ends[1]);

	size_t received = pin_input_receive(ends[0], &pin, NULL) == ERR_OK ? pin->size : SIZE_MAX;
	close(ends[0]);
	secret_destroy(pin);
	return received;
}

static void pin_from_a_pipe_is_never_cut(void)
{
	CHECK_EQUAL(receive_size(0), SIZE_MAX);
	CHECK_EQUAL(receive_size(256), 256);
	CHECK_EQUAL(receive_size(300), SIZE_MAX);
}

static bool note_form(void *context, const struct secret *pin)
{
	struct path *sent = context;
	*sent = path_format("%s[%.*s]", sent->text, (int)pin->size, pin->data);
	return !secret_equal(pin->data, pin->size, "right", 5);
}

static void check_forms(const char *bytes, const char *expected)
{
	struct path sent = { "" };
	struct secret *exact = secret_create(bytes, strlen(bytes));
	pin_input_try_forms(exact, note_form, &sent);
	CU_ASSERT_STRING_EQUAL(sent.text, expected);
	secret_destroy(exact);
}

static void exact_bytes_follow_only_a_wrong_text(void)
{
	check_forms("right\r", "[right]");
	check_forms("wrong", "[wrong]");
	check_forms("wrong\r", "[wrong][wrong\r]");
}

/* ---- the guard */

enum { HELD_BACK, SENT, UNRECORDED };

static int try_login(struct pin_guard guard, const char *text, const char *origin,
                     enum pin_outcome outcome)
{
	static const struct bytes token = { "token", 5 };
	struct secret *pin = secret_create_from(text, strlen(text), origin);
	guard.pin = pin;
	guard.token = guard.token ? guard.token : &token;
	guard.token_count = 1;

	int result = HELD_BACK;
	if (pin_guard_begin(&guard, &complaint) == ERR_OK)
		result = pin_guard_end(&guard, outcome, &complaint) == ERR_OK ? SENT : UNRECORDED;
	secret_destroy(pin);
	return result;
}

static void only_a_refused_pin_is_held_back_from_its_token(void)
{
	struct pin_guard guard = { .folder = "." };
	enter_folder();
	CHECK_EQUAL(try_login(guard, "stale", "file", PIN_OUTCOME_UNJUDGED), SENT);
	CHECK_EQUAL(try_login(guard, "stale", "file", PIN_OUTCOME_REFUSED), SENT);
	CHECK_EQUAL(try_login(guard, "right", "file", PIN_OUTCOME_ACCEPTED), SENT);
	CHECK_EQUAL(try_login(guard, "stale", "variable", PIN_OUTCOME_REFUSED), HELD_BACK);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "rm ./" STALE_RECORD));

	guard.token = &(struct bytes){ "other", 5 };
	CHECK_EQUAL(try_login(guard, "stale", "file", PIN_OUTCOME_ACCEPTED), SENT);
	CHECK_EQUAL(unlink(STALE_RECORD), 0);
	CHECK_EQUAL(rmdir(scratch.path), 0);
}

static void typed_pin_is_sent_and_clears_its_record(void)
{
	const struct pin_guard guard = { .folder = "." };
	enter_folder();
	scratch_write(STALE_RECORD, "", 0);
	CHECK_EQUAL(try_login(guard, "typo", NULL, PIN_OUTCOME_REFUSED), SENT);
	CHECK_EQUAL(try_login(guard, "stale", NULL, PIN_OUTCOME_ACCEPTED), SENT);
	CHECK_EQUAL(rmdir(scratch.path), 0);
}

static bool is_lock_held(void)
{
	int fd = open(LOCK_NAME, O_RDONLY | O_CLOEXEC);
	bool is_held = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0;
	close(fd);
	return is_held;
}

static void command_holds_a_private_lock_during_its_login(void)
{
	struct secret *pin = secret_create_from("right", strlen("right"), "file");
	struct pin_guard guard = { .folder = ".", .pin = pin };
	struct stat lock = { .st_mode = 0 };
	enter_folder();

	CHECK_EQUAL(pin_guard_begin(&guard, &complaint), ERR_OK);
	CU_ASSERT_TRUE(is_lock_held());
	CHECK_EQUAL(stat(LOCK_NAME, &lock), 0);
	CHECK_EQUAL(lock.st_mode & ACCESSPERMS, 0600);

	struct pin_memory memory = { .pin = NULL };
	struct pin_guard of_server = { .folder = ".", .memory = &memory };
	CHECK_EQUAL(try_login(of_server, "right", "file", PIN_OUTCOME_ACCEPTED), SENT);
	CU_ASSERT_TRUE(is_lock_held());

	CHECK_EQUAL(pin_guard_end(&guard, PIN_OUTCOME_ACCEPTED, &complaint), ERR_OK);
	CHECK_EQUAL(rmdir(scratch.path), 0);
	secret_destroy(pin);
}

static void lock_of_a_killed_command_is_taken_and_removed(void)
{
	const struct pin_guard guard = { .folder = "." };
	enter_folder();
	scratch_write(LOCK_NAME, "", 0);
	CHECK_EQUAL(try_login(guard, "right", "file", PIN_OUTCOME_ACCEPTED), SENT);
	CHECK_EQUAL(rmdir(scratch.path), 0);
}

static void flags_decide_if_nothing_can_be_recorded(void)
{
	struct pin_guard guard = { .folder = "missing" };
	enter_folder();
	CHECK_EQUAL(try_login(guard, "stale", "file", PIN_OUTCOME_REFUSED), UNRECORDED);
	guard.wrong_pin_advice = "log in";
	CHECK_EQUAL(try_login(guard, "stale", "file", PIN_OUTCOME_REFUSED), HELD_BACK);
	guard.folder = ".";
	CHECK_EQUAL(try_login(guard, "right", "file", PIN_OUTCOME_ACCEPTED), SENT);
	scratch_remove(&scratch);
}

static void server_remembers_without_a_folder(void)
{
	struct pin_memory memory = { .pin = NULL };
	struct pin_guard guard = { .memory = &memory };
	CHECK_EQUAL(try_login(guard, "stale", "file", PIN_OUTCOME_REFUSED), SENT);
	CHECK_EQUAL(try_login(guard, "stale", "file", PIN_OUTCOME_REFUSED), HELD_BACK);
	CHECK_EQUAL(try_login(guard, "right", "file", PIN_OUTCOME_ACCEPTED), SENT);
	guard.token = &(struct bytes){ "other", 5 };
	CHECK_EQUAL(try_login(guard, "stale", "file", PIN_OUTCOME_ACCEPTED), SENT);
	secret_destroy(memory.pin);
}

static void check_folder(const char *settings, const char *expected)
{
	CU_ASSERT_STRING_EQUAL(pin_guard_choose_folder(path_join(scratch.path, settings).text).text,
	                       path_format("%s%s", scratch.path, expected).text);
}

static void first_writable_folder_is_chosen(void)
{
	enter_folder();
	scratch_write("craton.conf", "", 0);
	setenv("HOME", scratch.path, 1);
	unsetenv("XDG_STATE_HOME");
	setenv("STATE_DIRECTORY", path_join(scratch.path, "unit:/second").text, 1);
	check_folder("craton.conf", "");

	CHECK_EQUAL(mkfifo("pipe", 0600), 0);
	check_folder("pipe", "/.local/state/craton");
	setenv("XDG_STATE_HOME", scratch.path, 1);
	check_folder("pipe", "/craton");

	CHECK_EQUAL(mkdir("unit", 0700), 0);
	check_folder("craton.conf", "/unit");
	scratch_remove(&scratch);
}

static void record_of_a_node_has_one_user_and_is_no_link(void)
{
	char data[8] = "";
	size_t size = sizeof data;
	enter_folder();
	CHECK_EQUAL(symlink("record", "link"), 0);
	CHECK_EQUAL(pin_record_open("link", data, &size), -1);
	CHECK_EQUAL(pin_record_open_existing("record", data, &size), -1);

	int fd = pin_record_open("record", data, &size);
	CHECK_EQUAL(size, 0);
	CHECK_EQUAL(pin_record_reserve(fd, "record", "abc", 3), fd);
	CHECK_EQUAL(pin_record_open_existing("record", data, &size), -1);
	close(fd);

	size = sizeof data;
	close(pin_record_open_existing("record", data, &size));
	CU_ASSERT_STRING_EQUAL(data, "abc");
	scratch_remove(&scratch);
}

TESTS("pin", SAY(file_comes_before_variable_and_credential),
      SAY(sizes_of_earlier_releases_are_accepted), SAY(pin_from_a_pipe_is_never_cut),
      SAY(exact_bytes_follow_only_a_wrong_text),
      SAY(only_a_refused_pin_is_held_back_from_its_token),
      SAY(typed_pin_is_sent_and_clears_its_record),
      SAY(command_holds_a_private_lock_during_its_login),
      SAY(lock_of_a_killed_command_is_taken_and_removed),
      SAY(flags_decide_if_nothing_can_be_recorded), SAY(server_remembers_without_a_folder),
      SAY(first_writable_folder_is_chosen), SAY(record_of_a_node_has_one_user_and_is_no_link))
