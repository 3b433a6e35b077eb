/* Destroyed objects leave the directory's file, whatever the defaults of SQLite's build. */
#include "store/parts.h"
#include "tests/check.h"
#include "tests/support/sqlite_defaults.h"
#include "tests/unit/store/world.h"
#include <string.h>
#include <stdio.h>
#include <stdlib.h>

static constexpr unsigned OBJECT_COUNT = 9;
static constexpr unsigned DESTROYED = 2;
static constexpr size_t SMALL_SIZE = 200;
static constexpr size_t LARGE_SIZE = 30000; /* several pages */

static struct world world;
static bool is_threadsafe = true, is_disk_full;
static unsigned rewrites;

int __real_sqlite3_exec(sqlite3 *, const char *, sqlite3_callback, void *, char **);
int __wrap_sqlite3_exec(sqlite3 *, const char *, sqlite3_callback, void *, char **);
int __wrap_sqlite3_threadsafe(void);

int __wrap_sqlite3_exec(sqlite3 *db, const char *sql, sqlite3_callback callback, void *context,
                        char **message)
{
	bool is_rewrite = strstr(sql, "VACUUM");
	rewrites += is_rewrite;
	if (is_rewrite && is_disk_full)
		return SQLITE_FULL;
	return __real_sqlite3_exec(db, sql, callback, context, message);
}

int __wrap_sqlite3_threadsafe(void)
{
	return is_threadsafe;
}

/* The value is the object's own letter, repeated. */
static void create_object(unsigned number, size_t size)
{
	static char value[LARGE_SIZE];
	memset(value, 'A' + (int)number, size);

	Craton__Object *object = object_make(1, number, "data", CKO_DATA, false);
	object_set(object, CKA_VALUE, value, size);
	CHECK_EQUAL(world_create(&world, object), OUTCOME_DONE);
}

static bool file_has_object(const char *name, unsigned number)
{
	static char contents[1 << 20];
	char path[128], value[64];
	memset(value, 'A' + (int)number, sizeof value);

	FILE *file = fopen(world_path(&world, name, path), "rb");
	if (!file)
		abort();
	size_t size = fread(contents, 1, sizeof contents, file);
	CU_ASSERT(feof(file));
	fclose(file);
	return memmem(contents, size, value, sizeof value);
}

/* With `is_old`, it writes as release 0.6.0 does with such a build. */
static void begin_with_destroyed_object(size_t size, bool is_old)
{
	rewrites = 0;
	CU_ASSERT_FATAL(sqlite_defaults_change());
	world_begin_with_slot(&world);
	for (unsigned number = 1; number <= OBJECT_COUNT; number++)
		create_object(number, size);

	if (is_old)
		CU_ASSERT(database_exec(&world.directory->writer, "PRAGMA secure_delete = OFF"));
	CHECK_EQUAL(world_destroy(&world, 1, DESTROYED), OUTCOME_DONE);
}

static void restart(void)
{
	struct complaint complaint;
	CU_ASSERT_EQUAL_FATAL(world_open(&world, false, &complaint), ERR_OK);
}

static void destroyed_object_leaves_no_bytes_and_needs_no_rewrite(void)
{
	char path[128];
	uint64_t index;
	for (int is_large = 0; is_large <= 1; is_large++) {
		begin_with_destroyed_object(is_large ? LARGE_SIZE : SMALL_SIZE, false);
		world_path(&world, "copy", path);
		CHECK_EQUAL(directory_machine.snapshot(world.directory, path, &index), ERR_OK);
		world_close(&world);

		CU_ASSERT_TRUE(file_has_object(DIRECTORY_FILE, DESTROYED + 1));
		CU_ASSERT_FALSE(file_has_object(DIRECTORY_FILE, DESTROYED));
		CU_ASSERT_TRUE(file_has_object("copy", DESTROYED + 1));
		CU_ASSERT_FALSE(file_has_object("copy", DESTROYED));

		restart();
		CHECK_EQUAL(rewrites, 0);
		world_end(&world);
	}
}

static uint64_t query_number(const char *sql)
{
	struct database *writer = &world.directory->writer;
	sqlite3_stmt *statement = nullptr;
	uint64_t number = 0;
	CHECK_EQUAL(sqlite3_prepare_v2(writer->db, sql, -1, &statement, nullptr), SQLITE_OK);
	CHECK_EQUAL(database_read_number(writer, statement, &number), ERR_OK);
	sqlite3_finalize(statement);
	return number;
}

static void check_wipe_at_start(size_t size)
{
	/* The rowid is an object's place in the order of a search. */
	static const char sum_places[] = "SELECT sum(rowid) FROM objects";
	begin_with_destroyed_object(size, true);
	struct hash_text digest = world_digest(&world);
	uint64_t places = query_number(sum_places);
	world_close(&world);
	CU_ASSERT_TRUE(file_has_object(DIRECTORY_FILE, DESTROYED));

	restart();
	CU_ASSERT_STRING_EQUAL(world_digest(&world).text, digest.text);
	CHECK_EQUAL(query_number(sum_places), places);
	CU_ASSERT_FALSE(file_has_object(DIRECTORY_FILE, DESTROYED));

	create_object(OBJECT_COUNT + 1, size);
	world_reopen(&world);
	CHECK_EQUAL(rewrites, 1);
	world_end(&world);
}

static void start_wipes_an_old_row_inside_a_page(void)
{
	check_wipe_at_start(SMALL_SIZE);
}

static void start_wipes_old_free_pages(void)
{
	check_wipe_at_start(LARGE_SIZE);
}

static void start_on_a_full_disk_leaves_the_wipe_to_the_next(void)
{
	begin_with_destroyed_object(SMALL_SIZE, true);
	is_disk_full = true;
	world_reopen(&world);
	is_disk_full = false;
	world_close(&world);
	CU_ASSERT_TRUE(file_has_object(DIRECTORY_FILE, DESTROYED));

	restart();
	world_close(&world);
	CU_ASSERT_FALSE(file_has_object(DIRECTORY_FILE, DESTROYED));
	world_end(&world);
}

static void directory_ignores_the_defaults_of_the_build(void)
{
	begin_with_destroyed_object(SMALL_SIZE, false);
	CHECK_EQUAL(query_number("PRAGMA page_size"), DATABASE_PAGE_SIZE);
	CHECK_EQUAL(query_number("PRAGMA mmap_size"), 0);
	CHECK_EQUAL(world_find(&world, 1, "data", false), OBJECT_COUNT - 1);
	world_end(&world);
}

static void sqlite_without_threads_is_refused(void)
{
	struct complaint complaint;
	world_begin(&world);
	world_close(&world);
	is_threadsafe = false;
	CHECK_EQUAL(world_open(&world, false, &complaint), ERR_CONFIG);
	is_threadsafe = true;
	world_end(&world);
}

TESTS("store: remains", SAY(destroyed_object_leaves_no_bytes_and_needs_no_rewrite),
      SAY(start_wipes_an_old_row_inside_a_page), SAY(start_wipes_old_free_pages),
      SAY(start_on_a_full_disk_leaves_the_wipe_to_the_next),
      SAY(directory_ignores_the_defaults_of_the_build), SAY(sqlite_without_threads_is_refused))
