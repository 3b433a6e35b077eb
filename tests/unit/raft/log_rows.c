/* A log that is a valid database but has lost or gained a whole row is refused. */
#include "tests/check.h"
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
	CU_ASSERT_EQUAL(open_after("INSERT INTO log SELECT 6, term, type, hash, data FROM log WHERE idx = 5"), ERR_DAMAGED);
}

TESTS("raft: log_rows",
	SAY(log_whose_rows_were_rewritten_unchanged_opens),
	SAY(log_without_its_first_a_middle_or_its_last_row_is_refused),
	SAY(log_with_a_row_after_its_last_is_refused))
