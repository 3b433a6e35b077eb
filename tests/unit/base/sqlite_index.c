/* The VFS that keeps the index of a write-ahead log in memory while the disk is full. */
#include "common/base/path.h"
#include "common/base/sqlite_wal.h"
#include "tests/check.h"
#include <errno.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define COUNT_ROWS "SELECT count(*) FROM t"

typedef ssize_t pwrite_function(int fd, const void *data, size_t size, off_t offset);

static char folder[32];
static struct path path;
static sqlite3 *writer, *reader;
static pwrite_function *real_pwrite;
static bool is_full;

/* A further process, whose disk has space, and the socket that gives it orders. */
static pid_t other;
static int other_link;

/* SQLite enlarges the index by writing single bytes. */
static ssize_t write_unless_full(int fd, const void *data, size_t size, off_t offset)
{
	if (!is_full || size != 1)
		return real_pwrite(fd, data, size, offset);
	errno = ENOSPC;
	return -1;
}

static void hook_writes(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(sqlite_wal_get_vfs());
	sqlite3_vfs *vfs = sqlite3_vfs_find(NULL);
	const char *name = vfs->xGetSystemCall(vfs, "pwrite64") ? "pwrite64" : "pwrite";
	real_pwrite = (pwrite_function *)vfs->xGetSystemCall(vfs, name);
	vfs->xSetSystemCall(vfs, name, (sqlite3_syscall_ptr)write_unless_full);
}

static sqlite3 *open_connection(int flags)
{
	sqlite3 *db = NULL;
	sqlite3_open_v2(path.text, &db, flags, sqlite_wal_get_vfs());
	return db;
}

static int64_t query_number(sqlite3 *db, const char *sql)
{
	sqlite3_stmt *statement = NULL;
	sqlite3_prepare_v2(db, sql, -1, &statement, NULL);
	int64_t number = sqlite3_step(statement) == SQLITE_ROW ? sqlite3_column_int64(statement, 0)
	                                                       : -1;
	sqlite3_finalize(statement);
	return number;
}

static void run_sql(const char *sql)
{
	CHECK_EQUAL(sqlite3_exec(writer, sql, NULL, NULL, NULL), SQLITE_OK);
}

/* Each order opens the database and counts its rows, or closes it if it is open. */
static void serve_orders(int link)
{
	sqlite3 *db = NULL;
	for (char order; read(link, &order, 1) == 1;) {
		sqlite3_close(db);
		db = db ? NULL : open_connection(SQLITE_OPEN_READONLY);
		int64_t count = db ? query_number(db, COUNT_ROWS) : 0;
		if (write(link, &count, sizeof count) != sizeof count)
			break;
	}
	_exit(0);
}

static int64_t order_other(void)
{
	int64_t count = -1;
	CHECK_EQUAL(write(other_link, "", 1), 1);
	CHECK_EQUAL(read(other_link, &count, sizeof count), sizeof count);
	return count;
}

static void start_other(void)
{
	int ends[2];
	CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
	other = fork();
	CU_ASSERT_FATAL(other >= 0);
	close(ends[other == 0 ? 0 : 1]);
	if (other == 0)
		serve_orders(ends[1]);
	other_link = ends[0];
}

static void open_on_full_disk(void)
{
	snprintf(folder, sizeof folder, "/tmp/craton-index-XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	path = path_join(folder, "test.db");
	is_full = false;
	start_other();

	is_full = true;
	writer = open_connection(SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
	run_sql("PRAGMA synchronous = OFF; PRAGMA page_size = 512; PRAGMA journal_mode = WAL; "
	        "PRAGMA wal_autocheckpoint = 0; CREATE TABLE t(body); INSERT INTO t VALUES(1)");
	reader = open_connection(SQLITE_OPEN_READONLY);

	struct stat index;
	CHECK_EQUAL(stat(path_format("%s-shm", path.text).text, &index), 0);
	CU_ASSERT_TRUE(index.st_size < 4096);
}

static void remove_database(void)
{
	close(other_link);
	waitpid(other, NULL, 0);
	CHECK_EQUAL(query_number(reader, "SELECT count(*) FROM pragma_integrity_check WHERE "
	                                 "integrity_check <> 'ok'"),
	            0);

	sqlite3_close(reader);
	sqlite3_close(writer);
	CHECK_EQUAL(unlink(path.text), 0);
	CHECK_EQUAL(rmdir(folder), 0);
}

static int make_checkpoint(void)
{
	return sqlite3_wal_checkpoint(writer, NULL);
}

/* One region of the index has room for about 4,000 pages. */
static void connections_share_an_index_of_several_regions(void)
{
	open_on_full_disk();
	CHECK_EQUAL(query_number(reader, COUNT_ROWS), 1);

	is_full = false;
	run_sql("INSERT INTO t VALUES(zeroblob(5000000))");
	CHECK_EQUAL(query_number(reader, "SELECT max(length(hex(body))) FROM t"), 10000000);
	remove_database();
}

static void other_process_sees_the_commits_up_to_its_opening(void)
{
	open_on_full_disk();
	for (int64_t count = 1; count <= 3; count++) {
		CHECK_EQUAL(order_other(), count);
		order_other();
		run_sql("INSERT INTO t VALUES(1)");
		if (count == 2)
			CHECK_EQUAL(make_checkpoint(), SQLITE_OK);
	}
	remove_database();
}

static void checkpoint_waits_for_the_other_process(void)
{
	open_on_full_disk();
	CHECK_EQUAL(order_other(), 1);
	run_sql("INSERT INTO t VALUES(1)");
	CHECK_EQUAL(make_checkpoint(), SQLITE_BUSY);

	order_other();
	CHECK_EQUAL(make_checkpoint(), SQLITE_OK);
	remove_database();
}

TESTS_WITH("sqlite_index", hook_writes, NULL, SAY(connections_share_an_index_of_several_regions),
           SAY(other_process_sees_the_commits_up_to_its_opening),
           SAY(checkpoint_waits_for_the_other_process))
