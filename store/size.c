#include "store/size.h"
#include "common/base/state/disk_budget.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/sqlite_wal.h"
#include "store/parts.h"
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#define DISK_LOOK_MS 1000
#define WAL_KEPT_MAX (UINT64_C(64) << 20)

uint64_t directory_size(struct directory *directory)
{
	struct stat about;
	return stat(directory->path, &about) == 0 ? (uint64_t)about.st_size : 0;
}

uint64_t directory_used(struct directory *directory)
{
	return atomic_load(&directory->used);
}

uint64_t directory_disk_unit(struct directory *directory)
{
	return atomic_load(&directory->disk_unit);
}

static enum err read_pages(struct database *writer, enum statement which, uint64_t *pages)
{
	return database_read_number(writer, database_statement(writer, which), pages);
}

static uint64_t get_wal_size_max(struct directory *directory)
{
	return 2 * directory_disk_unit(directory);
}

/* Measures the disk again, and derives from it the limit for SQLite's write-ahead log. SQLite
 * truncates that file to journal_size_limit each time it reuses it from the beginning. */
static enum err measure_disk(struct directory *directory)
{
	char pragma[64];
	atomic_store(&directory->disk_unit,
	             disk_budget_measure_unit(path_parent(directory->path).text));
	directory->disk_look_ms = deadline_in(DISK_LOOK_MS);

	uint64_t kept = get_wal_size_max(directory);
	snprintf(pragma, sizeof pragma, "PRAGMA journal_size_limit = %" PRIu64,
	         kept < WAL_KEPT_MAX ? kept : WAL_KEPT_MAX);
	if (!database_exec(&directory->writer, pragma))
		return database_failure(&directory->writer, "size");
	return ERR_OK;
}

enum err size_measure(struct directory *directory)
{
	uint64_t all, unused;
	enum err err = read_pages(&directory->writer, PAGES_ALL, &all);
	if (err == ERR_OK)
		err = read_pages(&directory->writer, PAGES_FREE, &unused);
	if (err != ERR_OK)
		return err;

	atomic_store(&directory->used, (all - unused) * DATABASE_PAGE_SIZE);
	if (deadline_passed(directory->disk_look_ms))
		return measure_disk(directory);
	return ERR_OK;
}

enum err size_commit(struct directory *directory)
{
	uint64_t unused;
	enum err err = read_pages(&directory->writer, PAGES_FREE, &unused);
	if (err == ERR_OK && deadline_passed(directory->disk_look_ms))
		err = measure_disk(directory);
	if (err == ERR_OK)
		err = database_do(&directory->writer, COMMIT);
	if (err != ERR_OK)
		return err;

	uint64_t all = sqlite_wal_get_page_count(directory->writer.db);
	if (all <= unused)
		return size_measure(directory);

	atomic_store(&directory->used, (all - unused) * DATABASE_PAGE_SIZE);
	return ERR_OK;
}

bool size_is_wal_full(struct directory *directory, int pages)
{
	return (uint64_t)pages * DATABASE_PAGE_SIZE >= get_wal_size_max(directory);
}

/* Returns the time of the oldest stored request, or INT64_MAX if there is none. `which` is
 * REQUEST_OLDEST to consider all requests. It is REQUEST_CARRYING to consider only those that still
 * store an object to be returned if the client retries. */
static int64_t read_oldest_ms(struct database *reader, enum statement which)
{
	sqlite3_stmt *statement = DATABASE_BIND(reader, which, SQL_INT(0));
	int64_t time_ms = INT64_MAX;
	if (database_step(reader, statement) == ERR_OK)
		time_ms = (int64_t)column_u64(statement, which == REQUEST_CARRYING ? 2 : 1);

	sqlite3_reset(statement);
	return time_ms;
}

bool directory_has_expired_records(struct directory *directory, int64_t now_ms)
{
	struct database *reader;
	struct state_row state;
	if (readers_borrow(directory->readers, &reader) != ERR_OK)
		return false;

	bool has_many = state_read(reader, &state) == ERR_OK && state.requests > REQUESTS_MIN;
	bool has_expired = false;
	if (has_many)
		has_expired = read_oldest_ms(reader, REQUEST_OLDEST) < now_ms - REQUEST_AGE_MS;
	if (!has_expired)
		has_expired = read_oldest_ms(reader, REQUEST_CARRYING) < now_ms - CARRIED_AGE_MS;

	readers_return(directory->readers, reader);
	return has_expired;
}

bool directory_is_full(struct directory *directory)
{
	uint64_t limit = directory->size_max - directory->size_max / 16;
	uint64_t used = directory_used(directory);
	if (used < limit)
		return false;

	log_warn("store", "directory is full size_mib=%" PRIu64 " limit_mib=%" PRIu64, used >> 20,
	         limit >> 20);
	return true;
}

enum err size_check_copy(struct directory *directory)
{
	uint64_t limit = directory->size_max;
	uint64_t used = directory_used(directory);
	if (used <= limit)
		return ERR_OK;

	log_error("store",
	          "directory too large for snapshot size_mib=%" PRIu64 " limit_mib=%" PRIu64
	          " do=\"destroy objects that are not needed any more\"",
	          used >> 20, limit >> 20);
	return ERR_TOO_BIG;
}
