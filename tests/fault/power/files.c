/* Small files, folders, the adoption of a new state folder and backup files across a power
 * failure. */
#include "common/backup/file.h"
#include "common/base/file.h"
#include "common/base/state/state_next.h"
#include "tools/cli/backup/backup_file.h"
#include "tests/check.h"
#include "tests/fault/power/scenario.h"
#include <fcntl.h>
#include <sys/stat.h>

static void write_old_file(void)
{
	scenario_write("file", "old");
}

static void check_old_or_new(unsigned acknowledged)
{
	const char *text = scenario_read("file");
	if (acknowledged || strcmp(text, "old") != 0)
		CU_ASSERT_STRING_EQUAL(text, "new");
}

static void replace_file(void)
{
	REQUIRE_OK(file_write(scenario_path("file"), "new", 3, 0600));
	scenario_acknowledge(1);
}

static void replaced_file_is_old_or_new_and_new_once_written(void)
{
	scenario_cut_everywhere(&(struct scenario){
		.prepare = write_old_file, .work = replace_file, .check = check_old_or_new });
}

static void write_old_file_and_draft(void)
{
	write_old_file();
	scenario_write("draft", "new");
}

static void rename_draft(void)
{
	REQUIRE_OK(file_rename(scenario_path("draft"), scenario_path("file")));
	scenario_acknowledge(1);
}

static void acknowledged_rename_survives(void)
{
	scenario_cut_everywhere(&(struct scenario){ .prepare = write_old_file_and_draft,
	                                            .work = rename_draft,
	                                            .check = check_old_or_new });
}

/* ------------------------------------------------------------------ folders */

static void make_nested_folder(void)
{
	REQUIRE_OK(file_make_folder(scenario_path("lib/craton"), 0700));
}

static void check_nested_folder(unsigned acknowledged)
{
	(void)acknowledged;
	CHECK_EQUAL(access(scenario_path("lib/craton"), F_OK), 0);
}

static void created_folder_survives_with_its_parents(void)
{
	scenario_cut_at_end(
		&(struct scenario){ .work = make_nested_folder, .check = check_nested_folder });
}

static void make_parent(void)
{
	REQUIRE(mkdir(scenario_path("lib"), 0700) == 0);
}

static void make_folder_after_mkdir(void)
{
	REQUIRE(mkdir(scenario_path("lib/craton"), 0700) == 0);
	make_nested_folder();
}

static void folder_that_another_program_created_survives(void)
{
	scenario_cut_at_end(&(struct scenario){ .prepare = make_parent,
	                                        .work = make_folder_after_mkdir,
	                                        .check = check_nested_folder });
}

/* ------------------------------------------------------------------ adoption */

static void write_old_state(void)
{
	scenario_write("log.db", "old");
	scenario_write("log.db-wal", "old");
	scenario_write("node", "old");
}

static void write_old_state_with_snapshots(void)
{
	write_old_state();
	REQUIRE(mkdir(scenario_path("snapshots"), 0700) == 0);
}

static void adopt_next(bool has_snapshot)
{
	char *next = NULL;
	REQUIRE_OK(state_next_begin(scenario_root, &next, &scenario_complaint));
	free(next);
	scenario_write("next/log.db", "new");
	scenario_write("next/node", "new");
	if (has_snapshot) {
		REQUIRE(mkdir(scenario_path("next/snapshots"), 0700) == 0);
		scenario_write("next/snapshots/1", "new");
	}
	REQUIRE_OK(state_next_adopt(scenario_root, &scenario_complaint));
	scenario_acknowledge(1);
}

static void adopt_files(void)
{
	adopt_next(false);
}

static void adopt_files_and_folder(void)
{
	adopt_next(true);
}

static void check_files(unsigned acknowledged)
{
	/* even before the next start, SQLite never finds the old WAL beside the new file */
	if (strcmp(scenario_read("log.db"), "new") == 0)
		CU_ASSERT_STRING_EQUAL(scenario_read("log.db-wal"), "(missing)");
	REQUIRE_OK(state_next_finish(scenario_root, &scenario_complaint));
	bool is_new = acknowledged || strcmp(scenario_read("node"), "old") != 0;
	CU_ASSERT_STRING_EQUAL(scenario_read("node"), is_new ? "new" : "old");
	CU_ASSERT_STRING_EQUAL(scenario_read("log.db"), is_new ? "new" : "old");
	CU_ASSERT_STRING_EQUAL(scenario_read("log.db-wal"), is_new ? "(missing)" : "old");
}

static void check_files_and_folder(unsigned acknowledged)
{
	check_files(acknowledged);
	bool is_new = strcmp(scenario_read("node"), "new") == 0;
	CU_ASSERT_STRING_EQUAL(scenario_read("snapshots/1"), is_new ? "new" : "(missing)");
}

static void adoption_leaves_all_old_or_all_new_files(void)
{
	scenario_cut_everywhere(&(struct scenario){
		.prepare = write_old_state, .work = adopt_files, .check = check_files });
}

static void adoption_fills_a_folder_that_the_old_state_had(void)
{
	scenario_cut_everywhere(&(struct scenario){ .prepare = write_old_state_with_snapshots,
	                                            .work = adopt_files_and_folder,
	                                            .check = check_files_and_folder });
}

static void adoption_keeps_a_folder_that_the_old_state_lacked(void)
{
	scenario_cut_everywhere(&(struct scenario){ .prepare = write_old_state,
	                                            .work = adopt_files_and_folder,
	                                            .check = check_files_and_folder });
}

/* ------------------------------------------------------------------ backups */

static void save_backup_file(void)
{
	struct backup_file file;
	REQUIRE_OK(backup_file_open(scenario_path("file"), true, &file, &scenario_complaint));
	REQUIRE_OK(backup_file_reserve(&file, 3, &scenario_complaint));
	REQUIRE_OK(backup_file_add(&file, "new", 3, &scenario_complaint));
	REQUIRE_OK(backup_file_complete(&file, &scenario_complaint));
	scenario_acknowledge(1);
}

static void backup_file_is_old_or_new_and_new_once_complete(void)
{
	scenario_cut_everywhere(&(struct scenario){
		.prepare = write_old_file, .work = save_backup_file, .check = check_old_or_new });
}

static void seal_empty_backup(void)
{
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	struct backup_writer *writer = NULL;
	uint8_t hash[SHA256_SIZE];
	int fd = open(scenario_path("file"), O_WRONLY | O_TRUNC | O_CLOEXEC);
	REQUIRE_OK(backup_writer_begin(fd, "file", &head, &writer, &scenario_complaint));
	REQUIRE_OK(backup_writer_close(writer, hash, &scenario_complaint));
	REQUIRE_OK(backup_writer_seal(writer, hash, &scenario_complaint));
	scenario_acknowledge((unsigned)lseek(fd, 0, SEEK_CUR));
}

static void check_file_size(unsigned acknowledged)
{
	struct stat status;
	REQUIRE(stat(scenario_path("file"), &status) == 0);
	CHECK_EQUAL(status.st_size, acknowledged);
}

static void sealed_backup_survives(void)
{
	scenario_cut_at_end(&(struct scenario){
		.prepare = write_old_file, .work = seal_empty_backup, .check = check_file_size });
}

TESTS_WITH("power: files", scenario_set_up, scenario_tear_down,
           SAY(replaced_file_is_old_or_new_and_new_once_written), SAY(acknowledged_rename_survives),
           SAY(created_folder_survives_with_its_parents),
           SAY(folder_that_another_program_created_survives),
           SAY(adoption_leaves_all_old_or_all_new_files),
           SAY(adoption_fills_a_folder_that_the_old_state_had),
           SAY(adoption_keeps_a_folder_that_the_old_state_lacked),
           SAY(backup_file_is_old_or_new_and_new_once_complete), SAY(sealed_backup_survives))
