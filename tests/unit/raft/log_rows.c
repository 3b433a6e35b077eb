/* A log that is a valid database but has lost or gained a whole row, or holds parts of another
 * history, is refused. */
#include "raft/log/watermark.h"
#include "tests/check.h"
#include "tests/support/sqlite_defaults.h"
#include "tests/unit/raft/log_fixture.h"
#include <sqlite3.h>

/* Opens a log of five entries after this statement has changed it. */
static enum err open_after(const char *statement)
{
	char path[600];
	sqlite3 *db;
	begin();
	write_entries(1, 1, 5);
	wait_written(1);
	shut();
	snprintf(path, sizeof path, "%s/log.db", live.path);
	CU_ASSERT_EQUAL_FATAL(sqlite3_open(path, &db), SQLITE_OK);
	CU_ASSERT_EQUAL(sqlite3_exec(db, statement, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(db);
	enum err err = open_at(&live);
	finish();
	return err;
}

static void log_whose_rows_were_rewritten_unchanged_opens(void)
{
	CU_ASSERT_EQUAL(open_after("UPDATE log SET term = 1"), ERR_OK);
}

static void log_without_its_first_a_middle_or_its_last_row_is_refused(void)
{
	CU_ASSERT_EQUAL(open_after("DELETE FROM log WHERE idx = 1"), ERR_DAMAGED);
	CU_ASSERT_EQUAL(open_after("DELETE FROM log WHERE idx = 3"), ERR_DAMAGED);
	CU_ASSERT_EQUAL(open_after("DELETE FROM log WHERE idx = 5"), ERR_DAMAGED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "rows 5 to 5 are missing"));
}

static void log_with_a_row_after_its_last_is_refused(void)
{
	CU_ASSERT_EQUAL(
		open_after(
			"INSERT INTO log SELECT 6, term, type, hash, data FROM log WHERE idx = 5"),
		ERR_DAMAGED);
}

/* Runs the statement on the closed log, with its earlier copy attached as `earlier`. */
static void mix_with_copy(const char *statement)
{
	char path[600];
	sqlite3 *db;
	snprintf(path, sizeof path, "%s/log.db", live.path);
	CU_ASSERT_EQUAL_FATAL(sqlite3_open(path, &db), SQLITE_OK);
	char *text = sqlite3_mprintf("ATTACH '%q/log.db' AS earlier; %s", copy.path, statement);
	CU_ASSERT_EQUAL(sqlite3_exec(db, text, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_free(text);
	sqlite3_close(db);
}

static void log_with_the_rows_of_a_replaced_history_is_refused(void)
{
	begin();
	write_entries(1, 1, 5);
	wait_written(1);
	copy_log();
	write_entries(4, 2, 2);
	wait_written(2);
	shut();
	mix_with_copy("REPLACE INTO main.log SELECT * FROM earlier.log");
	CU_ASSERT_EQUAL(open_at(&live), ERR_DAMAGED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "not the one that was written last"));
	finish();
}

static void log_with_an_earlier_snapshot_record_is_refused(void)
{
	begin();
	write_entries(1, 1, 20);
	write_snapshot(LOG_SNAPSHOT, 10, 1, 8);
	wait_written(2);
	copy_log();
	write_snapshot(LOG_SNAPSHOT, 15, 1, 12);
	wait_written(3);
	shut();
	mix_with_copy(
		"REPLACE INTO main.record SELECT * FROM earlier.record WHERE name = 'snapshot'");
	CU_ASSERT_EQUAL(open_at(&live), ERR_DAMAGED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "not the newest"));
	finish();
}

static void log_that_differs_from_the_watermark_of_the_same_commit_is_refused(void)
{
	char path[600];
	struct watermark *watermark = NULL;
	struct watermark_mark mark;
	begin();
	shut();
	snprintf(path, sizeof path, "%s/watermark", live.path);
	CU_ASSERT_EQUAL_FATAL(watermark_open(path, chain, &watermark, &mark, NULL), ERR_OK);
	watermark_close(watermark);
	struct watermark_mark changed[] = { mark, mark, mark, mark };
	changed[0].term++;
	changed[1].vote++;
	changed[2].last_index++;
	changed[3].head[CHAIN_SIZE - 1] ^= 1;
	for (size_t i = 0; i < sizeof changed / sizeof *changed; i++) {
		CU_ASSERT_EQUAL(watermark_create(path, chain, &changed[i], NULL), ERR_OK);
		CU_ASSERT_EQUAL_FATAL(open_at(&live), ERR_DAMAGED);
		CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "differs from its watermark"));
	}
	finish();
}

static bool does_file_contain(const char *name, const char *text)
{
	char path[600];
	snprintf(path, sizeof path, "%s/%s", live.path, name);
	struct bytes_of file = scratch_read(path);
	bool is_found = file.data && memmem(file.data, file.size, text, strlen(text));
	free(file.data);
	return is_found;
}

/* The entries 401 to 410 stay. */
static void begin_with_trimmed_log(void)
{
	begin();
	write_entries(1, 1, 410);
	wait_written(1);
	write_snapshot(LOG_SNAPSHOT, 405, 1, 400);
	wait_written(2);
	shut();
}

static void trimmed_entries_leave_no_bytes_in_the_file(void)
{
	CU_ASSERT_FATAL(sqlite_defaults_change());
	begin_with_trimmed_log();
	sqlite3_reset_auto_extension();

	CU_ASSERT_TRUE(does_file_contain("log.db", "entry 402 of"));
	CU_ASSERT_FALSE(does_file_contain("log.db", "entry 202 of"));
	finish();
}

/* Release 0.6.0 leaves such rows, with a build of SQLite that does not wipe them by default. */
static void start_wipes_rows_that_were_deleted_without_wiping(void)
{
	char path[600];
	sqlite3 *db;
	begin_with_trimmed_log();
	snprintf(path, sizeof path, "%s/log.db", live.path);
	CU_ASSERT_EQUAL_FATAL(sqlite3_open(path, &db), SQLITE_OK);
	CHECK_EQUAL(
		sqlite3_exec(
			db,
			"PRAGMA secure_delete = OFF;"
			"INSERT INTO log SELECT idx - 400, term, type, hash, 'old seal' FROM log;"
			"DELETE FROM log WHERE idx <= 400",
			NULL, NULL, NULL),
		SQLITE_OK);
	sqlite3_close(db);
	CU_ASSERT_TRUE(does_file_contain("log.db", "old seal"));

	CU_ASSERT_EQUAL_FATAL(open_at(&live), ERR_OK);
	write_entries(411, 1, 1);
	wait_written(1);
	shut();
	CU_ASSERT_FALSE(does_file_contain("log.db", "old seal"));

	CU_ASSERT_EQUAL_FATAL(open_at(&live), ERR_OK);
	CU_ASSERT_TRUE(loaded_is(401, 411, 1));
	finish();
}

TESTS("raft: log_rows", SAY(trimmed_entries_leave_no_bytes_in_the_file),
      SAY(start_wipes_rows_that_were_deleted_without_wiping),
      SAY(log_whose_rows_were_rewritten_unchanged_opens),
      SAY(log_without_its_first_a_middle_or_its_last_row_is_refused),
      SAY(log_with_a_row_after_its_last_is_refused),
      SAY(log_with_the_rows_of_a_replaced_history_is_refused),
      SAY(log_with_an_earlier_snapshot_record_is_refused),
      SAY(log_that_differs_from_the_watermark_of_the_same_commit_is_refused))
