/* The files that `craton` writes, across a power failure and across a failed sync. Each is the old
 * or the new one, whole; after status 0 it is the new one. */
#include "common/base/path.h"
#include "tools/cli/backup/backup_file.h"
#include "tools/cli/debug/archive.h"
#include "tests/check.h"
#include "tests/fault/power/command_scenario.h"
#include "tests/unit/cli/fake_slot.h"
#include "tests/unit/cli/fake_trail.h"
#include <sys/stat.h>
#include <unistd.h>

#define SECRET "the database's password"

/* ---- wrapped files and escrow files */

static void prepare_slot(void)
{
	command_enter_root_with_socket();
	fake_slot_reset();
	setenv("CRATON_PIN", "1234", 1);
	runner_write("plain", SECRET);
	runner_write_recipient("recipient", 1);
}

/* Version 1 has wrapped the file, and version 2 is the newest. */
static void prepare_old_file(void)
{
	prepare_slot();
	REQUIRE(runner_run("key create master") == 0 &&
	        runner_run("key wrap master <plain >wrapped") == 0 &&
	        runner_run("key rotate master --yes") == 0);
}

/* The shell has emptied a redirected file, so only its state after status 0 is the command's. */
static void check_wrapped_output(unsigned acknowledged)
{
	if (acknowledged)
		runner_check("key unwrap <output", 0, SECRET);
}

static void check_unwrapped_output(unsigned acknowledged)
{
	if (acknowledged)
		CU_ASSERT_STRING_EQUAL(runner_read("output"), SECRET);
}

static void output_of_wrap_and_unwrap_survives(void)
{
	command_run_everywhere("key wrap master <plain >output",
	                       &(struct scenario){ .prepare = prepare_old_file,
	                                           .work = command_run_words,
	                                           .check = check_wrapped_output });
	command_words = "key unwrap <wrapped >output";
	scenario_cut_once(&(struct scenario){ .prepare = prepare_old_file,
	                                      .work = command_run_words,
	                                      .check = check_unwrapped_output },
	                  POWER_NOTHING);
}

/* Both a restore, which loses version 2, and the destruction of version 1 leave a file that
 * opens. */
static void check_rewrapped(unsigned acknowledged)
{
	fake_slot->objects[2].is_destroyed = true;
	if (runner_run("key unwrap <wrapped") != 0)
		runner_check("key unwrap <wrapped.earlier", 0, SECRET);
	fake_slot->objects[2].is_destroyed = false;
	fake_slot->objects[1].is_destroyed = acknowledged;
	runner_check("key unwrap <wrapped", 0, SECRET);
}

static void rewrapped_file_is_whole_and_then_needs_no_old_version(void)
{
	command_run_everywhere("key rewrap master wrapped",
	                       &(struct scenario){ .prepare = prepare_old_file,
	                                           .work = command_run_words,
	                                           .check = check_rewrapped });
}

static bool has_seen_only_first_rename;

static void look_for_first_rename(unsigned acknowledged)
{
	(void)acknowledged;
	has_seen_only_first_rename |= command_measure_file("wrapped.earlier") > 0 &&
	                              strstr(scenario_read("wrapped"), " 636b00000001") != NULL;
}

/* A real file system may keep only the second of two unsynced renames, but the simulated one never
 * does. So this test looks for the sync between them: one of the failures must leave the earlier
 * envelope beside a file that still has version 1. */
static void earlier_envelope_is_durable_before_its_file_is_replaced(void)
{
	command_words = "key rewrap master wrapped";
	scenario_fail_each_sync(&(struct scenario){ .prepare = prepare_old_file,
	                                            .work = command_run_words,
	                                            .check = look_for_first_rename });
	CU_ASSERT_TRUE(has_seen_only_first_rename);
}

static void rewrap_that_finds_the_work_of_a_killed_run_syncs_it(void)
{
	command_words = "key rewrap master wrapped";
	scenario_cut_everywhere(&(struct scenario){ .prepare = prepare_old_file,
	                                            .work = command_run_words,
	                                            .restart = command_run_words,
	                                            .check = check_rewrapped });
}

/* The cluster does not lose power with this host. */
static void check_escrow(unsigned acknowledged)
{
	const char *path = runner_list("escrow/*.escrow");
	CHECK_EQUAL(fake_slot_count_stored(), acknowledged);
	if (*path || fake_slot_count_stored())
		CHECK_EQUAL(command_measure_file(path), 256);
	if (fake_slot_count_stored())
		CHECK_EQUAL(memcmp(runner_read(path),
		                   fake_slot_get(fake_slot->count, CKA_VALUE)->value,
		                   FAKE_KEY_SIZE),
		            0);
	if (fake_slot_count_stored())
		CHECK_EQUAL(command_measure_file(runner_list("escrow/*.escrow.spare")), 256);
}

static void key_is_stored_only_when_its_escrow_file_survives(void)
{
	command_run_everywhere("key create master --escrow recipient --folder escrow",
	                       &(struct scenario){ .prepare = prepare_slot,
	                                           .work = command_run_words,
	                                           .check = check_escrow });
}

/* ---- exported keys */

/* An AES key under RSA-2048 is followed by an AES-256 key under RFC 5649. */
#define EXPORTED_KEY_SIZE (256 + 40)

static void prepare_extractable_key(void)
{
	prepare_slot();
	REQUIRE(runner_run("key create open --extractable") == 0);
}

static void check_exported_key(unsigned acknowledged)
{
	if (acknowledged || command_measure_file("output") >= 0)
		CHECK_EQUAL(command_measure_file("output"), EXPORTED_KEY_SIZE);
}

static void check_redirected_key(unsigned acknowledged)
{
	if (acknowledged)
		check_exported_key(acknowledged);
}

static void exported_key_survives(void)
{
	struct scenario scenario = { .prepare = prepare_extractable_key,
		                     .work = command_run_words,
		                     .check = check_exported_key };
	command_run_everywhere("key export open --for recipient --output output", &scenario);

	command_words = "key export open --for recipient >output";
	scenario.check = check_redirected_key;
	scenario_fail_each_sync(&scenario);
}

/* ---- audit exports and heads */

#define EXPORT "audit export --head heads/head --output exports/trail"

/* The node runs only during a command, so that no thread is alive at a fork. */
static int run_with_node(const char *words)
{
	char path[PATH_MAX + 8];
	snprintf(path, sizeof path, "%s.socket", scenario_root);
	unlink(path);
	struct fake_node *node = fake_node_start("a", path, answer_from_trail, &trail.pages[0]);
	int status = runner_run(words);
	fake_node_stop(node);
	return status;
}

static void run_audit_command(void)
{
	scenario_acknowledge(run_with_node(command_words) == 0);
}

/* Head and export have a folder each, so that the sync of one does not cover the other. */
static void prepare_trail(void)
{
	command_enter_root_with_socket();
	REQUIRE(mkdir("heads", 0700) == 0 && mkdir("exports", 0700) == 0);
	memset(&trail, 0, sizeof trail);
	append_pairs(6);
}

static void prepare_earlier_export(void)
{
	prepare_trail();
	REQUIRE(run_with_node(EXPORT) == 0);
	append_pairs(6);
}

/* An export is appended to, so its end may be damaged. But it has all that the head counts, and the
 * next run completes it. Only a hole makes that run ask for a new file. */
static void check_export(unsigned acknowledged)
{
	char expected[64];
	snprintf(expected, sizeof expected, "uses: records 1 to %u match the head",
	         (unsigned)trail.last[USES]);
	bool has_hole = command_measure_file("exports/trail") >
	                (off_t)strlen(runner_read("exports/trail"));
	const char *size = strstr(runner_read("heads/head"), "\"output_size\":");
	if (size)
		CU_ASSERT_TRUE(strtoul(strchr(size, ':') + 1, NULL, 10) <=
		                       strlen(runner_read("exports/trail")) &&
		               command_measure_file("exports/trail") > 0);
	if (!acknowledged && run_with_node(EXPORT) != 0) {
		CU_ASSERT_TRUE(has_hole && strstr(runner_printed, "export to a new file"));
		return;
	}
	runner_check("audit verify exports/trail --head heads/head", 0, expected);
}

static void first_export_loses_and_repeats_no_record(void)
{
	command_run_everywhere(EXPORT, &(struct scenario){ .prepare = prepare_trail,
	                                                   .work = run_audit_command,
	                                                   .check = check_export });
}

static void continued_export_loses_and_repeats_no_record(void)
{
	command_run_everywhere(EXPORT, &(struct scenario){ .prepare = prepare_earlier_export,
	                                                   .work = run_audit_command,
	                                                   .check = check_export });
}

static void export_that_adopts_the_file_of_a_killed_run_syncs_it(void)
{
	command_words = EXPORT;
	scenario_cut_everywhere(&(struct scenario){ .prepare = prepare_trail,
	                                            .work = run_audit_command,
	                                            .restart = run_audit_command,
	                                            .check = check_export });
}

static void check_redirected_export(unsigned acknowledged)
{
	if (acknowledged || command_measure_file("heads/head") >= 0)
		runner_check("audit verify exports/trail --head heads/head", 0,
		             "uses: records 1 to 6 match the head");
}

static void redirected_export_survives_if_its_head_does(void)
{
	command_words = "audit export --head heads/head >exports/trail";
	scenario_cut_once(&(struct scenario){ .prepare = prepare_trail,
	                                      .work = run_audit_command,
	                                      .check = check_redirected_export },
	                  POWER_NOTHING);
}

static void check_printed_head(unsigned acknowledged)
{
	if (acknowledged)
		runner_check("audit verify exports/trail --head printed", 0,
		             "uses: records 1 to 6 match the head");
}

static void prepare_export(void)
{
	prepare_trail();
	REQUIRE(run_with_node(EXPORT) == 0);
}

static void printed_head_survives(void)
{
	command_words = "audit head >printed";
	scenario_fail_each_sync(&(struct scenario){ .prepare = prepare_export,
	                                            .work = run_audit_command,
	                                            .check = check_printed_head });
}

/* ---- backups and the archive of `craton debug`; files.c and daemons cut the power during a
 * backup */

static void prepare_file(void)
{
	command_enter_root("");
	runner_write("file", "old");
}

static void check_file(unsigned acknowledged)
{
	if (acknowledged || strcmp(runner_read("file"), "old") != 0)
		CHECK_EQUAL(command_measure_file("file"), 1024);
}

static void save_backup(void)
{
	static const char data[1024];
	struct backup_file file;
	REQUIRE_OK(backup_file_open("file", true, &file, &scenario_complaint));
	REQUIRE_OK(backup_file_add(&file, data, sizeof data, &scenario_complaint));
	scenario_acknowledge(backup_file_complete(&file, NULL) == ERR_OK);
}

static void backup_is_not_reported_after_a_failed_sync(void)
{
	scenario_fail_each_sync(&(struct scenario){
		.prepare = prepare_file, .work = save_backup, .check = check_file });
}

static void write_empty_archive(void)
{
	static struct debug_archive archive;
	archive.redactor = redactor_create();
	scenario_acknowledge(archive_write(&archive, "file", NULL) == ERR_OK);
}

static void debug_archive_is_old_or_new(void)
{
	command_run_everywhere(NULL, &(struct scenario){ .prepare = prepare_file,
	                                                 .work = write_empty_archive,
	                                                 .check = check_file });
}

TESTS_WITH("power: commands", scenario_set_up, command_tear_down,
           SAY(output_of_wrap_and_unwrap_survives),
           SAY(rewrapped_file_is_whole_and_then_needs_no_old_version),
           SAY(earlier_envelope_is_durable_before_its_file_is_replaced),
           SAY(rewrap_that_finds_the_work_of_a_killed_run_syncs_it),
           SAY(key_is_stored_only_when_its_escrow_file_survives),
           SAY(first_export_loses_and_repeats_no_record),
           SAY(continued_export_loses_and_repeats_no_record),
           SAY(export_that_adopts_the_file_of_a_killed_run_syncs_it),
           SAY(redirected_export_survives_if_its_head_does), SAY(printed_head_survives),
           SAY(backup_is_not_reported_after_a_failed_sync), SAY(debug_archive_is_old_or_new),
           SAY(exported_key_survives))
