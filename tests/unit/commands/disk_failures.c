/* No step of a command reports success after a failed sync or copy. */
#include "backend/token/softhsm_files.h"
#include "node/config/service_user.h"
#include "node/pin/pin_check.h"
#include "store/transfer/refounding.h"
#include "tests/check.h"
#include "tests/unit/commands/scratch.h"
#include "tools/commands/command_audit.h"
#include "tools/commands/commands_private.h"
#include "tools/commands/replace/old_states.h"
#include "tools/setup/former_state.h"
#include "tools/setup/setup_private.h"
#include <errno.h>
#include <sys/sendfile.h>
#include <sysexits.h>
#include <unistd.h>

static struct node_config config;
static const struct options options = { .config = &config, .new_pin_file = "new.pin" };
static bool has_token_new_pin;

/* ---- The replaced functions */

/* Syncs and copies are numbered from 1. None fails if failing_call is 0. */
static unsigned calls, failing_call;

static int count_call(void)
{
	if (++calls != failing_call)
		return 0;

	errno = EIO;
	return -1;
}

__typeof__(fsync) __wrap_fsync;
int __wrap_fsync(int fd)
{
	(void)fd;
	return count_call();
}

__typeof__(sendfile64) __wrap_sendfile64, __real_sendfile64;
ssize_t __wrap_sendfile64(int target, int source, off64_t *offset, size_t size)
{
	return count_call() == 0 ? __real_sendfile64(target, source, offset, size) : -1;
}

__typeof__(directory_copy) __wrap_directory_copy;
enum err __wrap_directory_copy(const char *from, const char *to, struct complaint *complaint)
{
	(void)from, (void)to, (void)complaint;
	return ERR_OK;
}

__typeof__(service_user_hold_secrets) __wrap_service_user_hold_secrets;
void __wrap_service_user_hold_secrets(struct node_config *settings)
{
	settings->cluster_secret = secret_create("secret", sizeof "secret");
}

__typeof__(pin_check_run) __wrap_pin_check_run;
enum pin_verdict __wrap_pin_check_run(const struct pin_check *check, struct complaint *complaint)
{
	(void)check, (void)complaint;
	has_token_new_pin = true;
	return PIN_ACCEPTED;
}

/* ---- The host */

static void create_host(unsigned failing)
{
	failing_call = 0;
	scratch_begin();
	scratch_write("token.pin", "old\n");
	scratch_write("new.pin", "new\n");
	scratch_write("state/node", "owner");
	scratch_write("state/log.db", "log");
	scratch_write("state/snapshots/1.snapshot", "snapshot");
	scratch_write("state/so-pin-refused", "");
	scratch_write("state/acquaintances", "");
	scratch_write("state/replaced-7/node", "earlier owner");
	scratch_write("state.old-1/tls/node.pem", "certificate");
	scratch_write("softhsm2.conf", "directories.tokendir = tokens\n");
	scratch_write("tokens/1/token.object", "token");
	scratch_write("tokens/1/key.object", "key");
	scratch_write("tokens/1/key.lock", "");

	config = (struct node_config){ .name = "a",
		                       .state_folder = "state",
		                       .pin_file = "token.pin" };
	has_token_new_pin = false;
	calls = 0;
	failing_call = failing;
}

/* Runs `step` on a new host for each of its syncs and copies, with that call failing. A last run
 * has no failure. `step` returns true for success. */
static void fail_each_call(bool (*step)(void), const char *words)
{
	for (unsigned failing = 1;; failing++) {
		create_host(failing);
		bool has_succeeded = step();
		CHECK_EQUAL(has_succeeded, calls < failing);
		if (calls < failing)
			break;
		scratch_check_complaint(words);
	}
	CU_ASSERT_NOT_EQUAL(calls, 0);
}

/* ---- pin, and token allow-so-pin */

static void token_keeps_its_pin_unless_the_new_file_is_synced(void)
{
	create_host(1);
	CHECK_EQUAL(token_pin_run(&options), EX_OSERR);
	scratch_check_complaint("nothing was changed");
	CU_ASSERT_FALSE(has_token_new_pin);
	CU_ASSERT_STRING_EQUAL(scratch_read("token.pin").text, "old\n");
	CU_ASSERT_TRUE(path_is_absent(".token.pin.craton-draft-0"));

	CHECK_EQUAL(token_pin_run(&options), EX_OK);
	CU_ASSERT_TRUE(has_token_new_pin);
	CU_ASSERT_STRING_EQUAL(scratch_read("token.pin").text, "new\n");
}

static void pin_change_fails_unless_the_rename_is_synced(void)
{
	create_host(2);
	CHECK_EQUAL(token_pin_run(&options), EX_OSERR);
	scratch_check_complaint("the token has the new PIN");
	CHECK_EQUAL(token_pin_run(&options), EX_OK);
}

static bool allow_so_pin(void)
{
	return token_allow_so_pin_run(&options) == EX_OK;
}

static void allowing_so_pins_reports_a_failed_sync(void)
{
	fail_each_call(allow_so_pin, "cannot be removed");
}

/* ---- init and join */

static bool write_setup_files(void)
{
	struct setup setup = { .folder = { "a" }, .command = "init", .lock = -1 };
	bool has_succeeded = setup_begin(&setup) == ERR_OK &&
	                     setup_write_note(&setup, "note", "text") == ERR_OK &&
	                     setup_finish(&setup) == ERR_OK;

	if (setup.lock >= 0)
		close(setup.lock);
	scratch_complaint = setup.complaint;
	return has_succeeded;
}

static void setup_reports_each_failed_sync(void)
{
	fail_each_call(write_setup_files, strerror(EIO));
	CU_ASSERT_STRING_EQUAL(scratch_read("a/note").text, "text");
}

static bool begin_rejoin(void)
{
	return former_state_begin_rejoin(&config, &scratch_complaint) == ERR_OK;
}

static void former_state_stays_unless_the_marker_is_synced(void)
{
	create_host(1);
	CU_ASSERT_FALSE(begin_rejoin());
	CU_ASSERT_STRING_EQUAL(scratch_read("state/node").text, "owner");

	CU_ASSERT_TRUE(begin_rejoin());
	CU_ASSERT_TRUE(path_is_absent("state/node"));
}

static bool set_state_aside(void)
{
	return former_state_set_aside(&config, &scratch_complaint) == ERR_OK;
}

static void setting_a_state_aside_reports_a_failed_sync(void)
{
	fail_each_call(set_state_aside, "cannot be renamed");
}

static bool copy_certificate(void)
{
	return former_state_copy_tls(&config, &scratch_complaint) == ERR_OK;
}

static void copy_of_a_renewed_certificate_reports_each_failed_sync(void)
{
	fail_each_call(copy_certificate, "cannot be linked");
	CU_ASSERT_STRING_EQUAL(scratch_read("state/tls/node.pem").text, "certificate");
}

/* ---- The files of a SoftHSM token */

static bool sync_softhsm(void)
{
	return softhsm_sync_tokens("/lib/libsofthsm2.so", &scratch_complaint) == ERR_OK;
}

static void token_files_and_their_folders_are_synced(void)
{
	setenv(SOFTHSM_CONF_VARIABLE, "softhsm2.conf", 1);
	fail_each_call(sync_softhsm, "the token's files cannot be synced");
	CHECK_EQUAL(calls, 4);

	/* Other modules and unknown folders are skipped. */
	create_host(1);
	CHECK_EQUAL(softhsm_sync_tokens("/lib/other.so", &scratch_complaint), ERR_OK);
	CHECK_EQUAL(unlink("softhsm2.conf"), 0);
	CU_ASSERT_TRUE(sync_softhsm());
}

/* ---- domain replace and domain retire */

static bool keep_old_state(void)
{
	return old_states_keep("state", ".", 8, &scratch_complaint) == ERR_OK;
}

static void keeping_the_old_state_reports_each_failed_copy(void)
{
	fail_each_call(keep_old_state, "the old state cannot be copied");
	CU_ASSERT_STRING_EQUAL(scratch_read("replaced-8/node").text, "owner");
	CU_ASSERT_STRING_EQUAL(scratch_read("replaced-8/snapshots/1.snapshot").text, "snapshot");
}

static void old_state_with_an_unmerged_log_is_refused(void)
{
	create_host(0);
	scratch_write("state/log.db-wal", "entries");
	CU_ASSERT_FALSE(keep_old_state());
	scratch_check_complaint("cannot be merged");
	CU_ASSERT_TRUE(path_is_absent("replaced-8"));

	CHECK_EQUAL(unlink("state/log.db-wal"), 0);
	CU_ASSERT_TRUE(keep_old_state());
}

static bool retire_old_state(void)
{
	return old_states_retire("state", 7, &scratch_complaint) == ERR_OK;
}

static void retiring_the_old_state_reports_a_failed_sync(void)
{
	fail_each_call(retire_old_state, "cannot be renamed");
	CU_ASSERT_STRING_EQUAL(scratch_read("state/retired-7/node").text, "earlier owner");
}

static bool record_retirement(void)
{
	return command_audit_record_retirement(&config, 0, "00", &scratch_complaint) == ERR_OK;
}

static void record_of_a_retirement_reports_each_failed_sync(void)
{
	fail_each_call(record_retirement, "the audit record cannot be written");
}

TESTS_WITH("commands: disk_failures", NULL, scratch_end,
           SAY(token_keeps_its_pin_unless_the_new_file_is_synced),
           SAY(pin_change_fails_unless_the_rename_is_synced),
           SAY(allowing_so_pins_reports_a_failed_sync), SAY(setup_reports_each_failed_sync),
           SAY(former_state_stays_unless_the_marker_is_synced),
           SAY(setting_a_state_aside_reports_a_failed_sync),
           SAY(copy_of_a_renewed_certificate_reports_each_failed_sync),
           SAY(token_files_and_their_folders_are_synced),
           SAY(keeping_the_old_state_reports_each_failed_copy),
           SAY(old_state_with_an_unmerged_log_is_refused),
           SAY(retiring_the_old_state_reports_a_failed_sync),
           SAY(record_of_a_retirement_reports_each_failed_sync))
