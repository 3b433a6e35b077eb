/* The VFS that joins the writes to a write-ahead log. Readers use SQLite's own VFS, so they see
 * only what is in the file. */
#include "common/base/sqlite_wal.h"
#include "tests/check.h"
#include <errno.h>
#include <unistd.h>

typedef ssize_t pwrite_function(int fd, const void *data, size_t size, off_t offset);

static char folder[32], path[64];
static sqlite3 *writer, *reader;
static pwrite_function *real_pwrite;
static unsigned write_count, failing_write; /* counted from 1; 0: none fails */

static ssize_t count_pwrite(int fd, const void *data, size_t size, off_t offset)
{
	if (++write_count != failing_write)
		return real_pwrite(fd, data, size, offset);
	errno = ENOSPC;
	return -1;
}

/* SQLite calls one of the two, depending on how it was built. */
static void hook_writes(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(sqlite_wal_get_vfs());
	sqlite3_vfs *vfs = sqlite3_vfs_find(NULL);
	const char *name = vfs->xGetSystemCall(vfs, "pwrite64") ? "pwrite64" : "pwrite";
	real_pwrite = (pwrite_function *)vfs->xGetSystemCall(vfs, name);
	CU_ASSERT_EQUAL_FATAL(vfs->xSetSystemCall(vfs, name, (sqlite3_syscall_ptr)count_pwrite),
	                      SQLITE_OK);
}

static int run_sql(const char *sql)
{
	return sqlite3_exec(writer, sql, NULL, NULL, NULL);
}

static int64_t query_number(const char *sql)
{
	sqlite3_stmt *statement = NULL;
	CHECK_EQUAL(sqlite3_prepare_v2(reader, sql, -1, &statement, NULL), SQLITE_OK);
	int64_t number = sqlite3_step(statement) == SQLITE_ROW ? sqlite3_column_int64(statement, 0)
	                                                       : -1;
	sqlite3_finalize(statement);
	return number;
}

static void open_database(void)
{
	snprintf(folder, sizeof folder, "/tmp/craton-wal-XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(path, sizeof path, "%s/test.db", folder);
	failing_write = 0;
	CU_ASSERT_EQUAL_FATAL(sqlite3_open_v2(path, &writer,
	                                      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
	                                      sqlite_wal_get_vfs()),
	                      SQLITE_OK);
	CHECK_EQUAL(run_sql("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; CREATE TABLE t(n "
	                    "INTEGER, body BLOB)"),
	            SQLITE_OK);
	CU_ASSERT_EQUAL_FATAL(sqlite3_open_v2(path, &reader, SQLITE_OPEN_READONLY, NULL),
	                      SQLITE_OK);
	write_count = 0;
}

static void remove_database(void)
{
	CHECK_EQUAL(query_number("SELECT count(*) FROM pragma_integrity_check WHERE "
	                         "integrity_check <> 'ok'"),
	            0);
	sqlite3_close(reader);
	sqlite3_close(writer);
	CHECK_EQUAL(unlink(path), 0);
	CHECK_EQUAL(rmdir(folder), 0);
}

/* One page for each row. */
static int insert_rows(unsigned count)
{
	char sql[200];
	snprintf(sql, sizeof sql,
	         "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < %u) "
	         "INSERT INTO t SELECT 1, randomblob(3000) FROM c",
	         count);
	return run_sql(sql);
}

/* Opens a copy of the files without the index of the WAL, as after a crash. That checks the frames'
 * checksums. */
static int64_t sum_after_recovery(void)
{
	char command[400], copy[80];
	sqlite3 *live = reader;
	snprintf(copy, sizeof copy, "%s/copy.db", folder);
	snprintf(command, sizeof command, "cp %s %s && cp %s-wal %s-wal", path, copy, path, copy);
	CHECK_EQUAL(system(command), 0);
	CHECK_EQUAL(sqlite3_open(copy, &reader), SQLITE_OK);
	int64_t sum = query_number("SELECT sum(n) FROM t");
	sqlite3_close(reader);
	reader = live;
	CHECK_EQUAL(unlink(copy), 0);
	return sum;
}

static void commit_of_many_pages_is_one_write(void)
{
	open_database();
	CHECK_EQUAL(insert_rows(20), SQLITE_OK);
	CHECK_EQUAL(write_count, 1);
	CHECK_EQUAL(query_number("SELECT sum(n) FROM t"), 20);
	remove_database();
}

static void commit_of_any_size_is_in_the_file_without_a_sync(void)
{
	int64_t rows = 0;
	open_database();
	CHECK_EQUAL(run_sql("PRAGMA wal_autocheckpoint = 0"), SQLITE_OK);
	for (unsigned count = 1; count <= 66; count++) {
		CHECK_EQUAL(insert_rows(count), SQLITE_OK);
		rows += count;
		CHECK_EQUAL(query_number("SELECT sum(n) FROM t"), rows);
		CHECK_EQUAL(sqlite_wal_get_page_count(writer), query_number("PRAGMA page_count"));
	}
	CHECK_EQUAL(sum_after_recovery(), rows);
	remove_database();
}

static void transaction_larger_than_the_cache_survives_a_crash(void)
{
	open_database();
	CHECK_EQUAL(run_sql("PRAGMA cache_size = 10; BEGIN"), SQLITE_OK);
	CHECK_EQUAL(insert_rows(100), SQLITE_OK);
	CHECK_EQUAL(run_sql("UPDATE t SET n = 2; UPDATE t SET n = 3; COMMIT"), SQLITE_OK);
	CHECK_EQUAL(query_number("SELECT sum(n) FROM t"), 300);
	CHECK_EQUAL(sum_after_recovery(), 300);
	remove_database();
}

static void frames_of_a_rollback_do_not_replace_the_next_commit(void)
{
	open_database();
	CHECK_EQUAL(run_sql("PRAGMA cache_size = 10; BEGIN"), SQLITE_OK);
	CHECK_EQUAL(insert_rows(25), SQLITE_OK);
	CHECK_EQUAL(run_sql("ROLLBACK"), SQLITE_OK);
	CHECK_EQUAL(insert_rows(3), SQLITE_OK);
	CHECK_EQUAL(query_number("SELECT sum(n) FROM t"), 3);
	CHECK_EQUAL(sum_after_recovery(), 3);
	remove_database();
}

static void failure_of_any_write_fails_its_commit(void)
{
	for (unsigned failing = 1; failing <= 3; failing++) {
		open_database();
		failing_write = failing;
		CHECK_EQUAL(insert_rows(70), SQLITE_FULL);
		CHECK_EQUAL(query_number("SELECT count(*) FROM t"), 0);
		CHECK_EQUAL(insert_rows(2), SQLITE_OK);
		CHECK_EQUAL(sum_after_recovery(), 2);
		remove_database();
	}
}

TESTS_WITH("sqlite_wal", hook_writes, NULL, SAY(commit_of_many_pages_is_one_write),
           SAY(commit_of_any_size_is_in_the_file_without_a_sync),
           SAY(transaction_larger_than_the_cache_survives_a_crash),
           SAY(frames_of_a_rollback_do_not_replace_the_next_commit),
           SAY(failure_of_any_write_fails_its_commit))
