/* The page guard checks every byte, whatever the size and the offset of a read. The first cases
 * call the files' xRead themselves, so they do not depend on the reads that a version of SQLite
 * makes. */
#include "store/sql/page_guard.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "store/parts.h"
#include "store/repair.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define MAIN "directory.db"
#define WAL "directory.db-wal"
#define PAGE DATABASE_PAGE_SIZE
#define WAL_HEADER 32
#define FRAME_HEADER 24
#define FRAME (FRAME_HEADER + PAGE)
#define READ_SIZE_MAX (3 * PAGE)
#define VALUE_SIZE_MAX (4 * PAGE)

static struct world world;

static struct buf read_file(const char *name)
{
	struct buf file;
	buf_init(&file, 64 << 20);
	CHECK_EQUAL(file_read(path_join(world.folder, name).text, &file), ERR_OK);
	return file;
}

static void flip_bit(const char *name, size_t offset)
{
	uint8_t byte;
	int fd = open(path_join(world.folder, name).text, O_RDWR | O_CLOEXEC);
	CHECK_EQUAL(pread(fd, &byte, 1, (off_t)offset), 1);
	byte ^= 0x10;
	CHECK_EQUAL(pwrite(fd, &byte, 1, (off_t)offset), 1);
	close(fd);
}

static void drop_cached_pages(void)
{
	CU_ASSERT_TRUE(readers_suspend(world.directory->readers, deadline_in(0)));
	readers_resume(world.directory->readers, true);
	sqlite3_db_release_memory(world.directory->writer.db);
}

static sqlite3_file *get_file(const char *name)
{
	sqlite3_file *file = NULL;
	int which = strcmp(name, WAL) == 0 ? SQLITE_FCNTL_JOURNAL_POINTER
	                                   : SQLITE_FCNTL_FILE_POINTER;
	CHECK_EQUAL(sqlite3_file_control(world.directory->writer.db, "main", which, (void *)&file),
	            SQLITE_OK);
	return file;
}

static int read_range(const char *name, void *data, size_t size, size_t offset)
{
	sqlite3_file *file = get_file(name);
	return file->pMethods->xRead(file, data, (int)size, (sqlite3_int64)offset);
}

/* Creates the object `number`, whose value is `size` times the byte `number`. */
static void create_object(unsigned number, size_t size)
{
	static uint8_t value[VALUE_SIZE_MAX];
	Craton__Object *object = object_make(1, number, "long", CKO_DATA, false);
	memset(value, (int)number, size);
	object_set(object, CKA_VALUE, value, size);
	CHECK_EQUAL(world_create(&world, object), OUTCOME_DONE);
}

/* The main file and the WAL both get pages. */
static void begin_with_both_files(void)
{
	world_begin_with_slot(&world);
	create_object(1, VALUE_SIZE_MAX);
	world_reopen(&world);
	create_object(2, VALUE_SIZE_MAX);
}

/* ---- Reads of any range */

static size_t draw_below(unsigned *seed, size_t bound)
{
	return (size_t)rand_r(seed) % bound;
}

/* Reads the range intact, and then with one bit flipped at `damaged`. */
static void check_range(const char *name, const struct buf *right, size_t offset, size_t size,
                        size_t damaged)
{
	uint8_t data[READ_SIZE_MAX];
	CHECK_EQUAL(read_range(name, data, size, offset), SQLITE_OK);
	CHECK_EQUAL(memcmp(data, right->data + offset, size), 0);

	flip_bit(name, damaged);
	CHECK_EQUAL(read_range(name, data, size, offset), SQLITE_CORRUPT);
	flip_bit(name, damaged);
}

static void check_random_ranges(const char *name)
{
	unsigned seed = 1;
	begin_with_both_files();
	struct buf right = read_file(name);

	for (int i = 0; i < 2000; i++) {
		size_t offset = 1 + draw_below(&seed, right.size - 1);
		size_t size_max = i % 2 ? READ_SIZE_MAX : FRAME_HEADER;
		size_t size = 1 + draw_below(&seed, MIN(size_max, right.size - offset));
		check_range(name, &right, offset, size, offset + draw_below(&seed, size));
	}

	CU_ASSERT_TRUE(directory_is_damaged(world.directory, NULL));
	buf_finish(&right);
	world_end(&world);
}

static void any_read_of_the_main_file_is_checked(void)
{
	check_random_ranges(MAIN);
}

static void any_read_of_the_wal_is_checked(void)
{
	check_random_ranges(WAL);
}

static void partial_reads_that_sqlite_makes_are_checked(void)
{
	begin_with_both_files();
	struct buf file = read_file(MAIN);
	struct buf wal = read_file(WAL);

	/* The file's header, its change counter, and the start of an overflow page. */
	check_range(MAIN, &file, 0, 100, 16);
	check_range(MAIN, &file, 24, 16, 27);
	check_range(MAIN, &file, file.size - PAGE, 300, file.size - PAGE + 299);

	/* A transaction that has outgrown its cache reads checksums and whole frames again. */
	CU_ASSERT_TRUE(database_exec(&world.directory->writer, "BEGIN IMMEDIATE"));
	check_range(WAL, &wal, 24, 8, 31);
	check_range(WAL, &wal, WAL_HEADER + 16, 8, WAL_HEADER + 16);
	check_range(WAL, &wal, wal.size - FRAME, FRAME, wal.size - FRAME);
	check_range(WAL, &wal, wal.size - FRAME, FRAME, wal.size - 1);
	CU_ASSERT_TRUE(database_exec(&world.directory->writer, "ROLLBACK"));

	buf_finish(&file);
	buf_finish(&wal);
	world_end(&world);
}

static void part_of_a_truncated_page_is_refused(void)
{
	uint8_t data[8];
	begin_with_both_files();
	struct buf file = read_file(MAIN);

	CHECK_EQUAL(truncate(path_join(world.folder, MAIN).text, (off_t)file.size - 1), 0);
	CHECK_EQUAL(read_range(MAIN, data, sizeof data, file.size - PAGE), SQLITE_CORRUPT);
	buf_finish(&file);
	world_end(&world);
}

static void file_is_never_mapped_into_memory(void)
{
	begin_with_both_files();
	CU_ASSERT_TRUE(database_exec(&world.directory->writer, "PRAGMA mmap_size = 100000000"));

	struct buf file = read_file(MAIN);
	for (size_t at = 2 * PAGE - 1; at < file.size; at += PAGE)
		flip_bit(MAIN, at);
	drop_cached_pages();

	CU_ASSERT_FALSE(database_exec(&world.directory->writer, "SELECT body FROM objects"));
	CU_ASSERT_TRUE(directory_is_damaged(world.directory, NULL));
	buf_finish(&file);
	world_end(&world);
}

static void rewrite_neither_finds_nor_hides_damage(void)
{
	static const char *const names[] = { MAIN, WAL };
	uint8_t data[PAGE];
	begin_with_both_files();
	flip_bit(MAIN, PAGE - 1);
	flip_bit(WAL, PAGE - 1);

	CHECK_EQUAL(checkpoint_rewrite(world.directory->checkpoint, &world.directory->writer),
	            ERR_OK);
	CU_ASSERT_FALSE(directory_is_damaged(world.directory, NULL));
	for (size_t i = 0; i < 2; i++)
		CHECK_EQUAL(read_range(names[i], data, sizeof data, 0), SQLITE_CORRUPT);
	world_end(&world);
}

/* ---- SQLite's own reads */

/* Creates the object 'x', whose row fills a part of its last overflow page, and damages that page.
 * Such a page begins with four zeros. */
static void begin_with_damaged_overflow_page(size_t pages)
{
	world_begin_with_slot(&world);
	create_object('x', (pages * PAGE) + 4);
	world_reopen(&world);

	struct buf file = read_file(MAIN);
	for (size_t at = 0; at < file.size; at += PAGE)
		if (memcmp(file.data + at, "\0\0\0\0xxxx", 8) == 0)
			flip_bit(MAIN, at + 4);
	buf_finish(&file);
	drop_cached_pages();
}

static void damaged_overflow_page_reaches_no_reader(void)
{
	for (size_t pages = 1; pages <= 3; pages++) {
		Craton__Object *object = NULL;
		struct id id = id_of('x');
		uint64_t version;
		begin_with_damaged_overflow_page(pages);

		CHECK_EQUAL(directory_object(world.directory, 1, &id, &object, &version),
		            ERR_DAMAGED);
		craton__object__free_unpacked(object, NULL);
		world_end(&world);
	}
}

static void damaged_overflow_page_reaches_no_snapshot(void)
{
	uint64_t index;
	begin_with_damaged_overflow_page(1);
	struct path copy = path_join(world.folder, "copy");

	CHECK_EQUAL(directory_machine.snapshot(world.directory, copy.text, &index), ERR_DAMAGED);
	world_end(&world);
}

static void transaction_that_outgrows_its_cache_is_no_damage(void)
{
	struct complaint complaint;
	begin_with_both_files();
	struct database *writer = &world.directory->writer;

	/* The second statement changes pages that the first has written to the WAL. */
	CU_ASSERT_TRUE(database_exec(writer, "PRAGMA cache_size = 2; BEGIN IMMEDIATE;"
	                                     "CREATE TABLE filler AS SELECT zeroblob(400000) AS a;"
	                                     "UPDATE filler SET a = randomblob(400000);"
	                                     "DROP TABLE filler; COMMIT"));
	CHECK_EQUAL(directory_check(world.directory, NULL, &complaint), ERR_OK);
	world_end(&world);
}

static void destroyed_object_leaves_no_bytes_in_the_file(void)
{
	uint8_t run[32];
	memset(run, 'x', sizeof run);
	world_begin_with_slot(&world);
	create_object('x', VALUE_SIZE_MAX);
	world_reopen(&world);
	CHECK_EQUAL(world_destroy(&world, 1, 'x'), OUTCOME_DONE);
	world_reopen(&world);

	struct buf file = read_file(MAIN);
	CU_ASSERT_PTR_NULL(memmem(file.data, file.size, run, sizeof run));
	buf_finish(&file);
	world_end(&world);
}

TESTS("store: page_guard", SAY(any_read_of_the_main_file_is_checked),
      SAY(any_read_of_the_wal_is_checked), SAY(partial_reads_that_sqlite_makes_are_checked),
      SAY(part_of_a_truncated_page_is_refused), SAY(file_is_never_mapped_into_memory),
      SAY(rewrite_neither_finds_nor_hides_damage), SAY(damaged_overflow_page_reaches_no_reader),
      SAY(damaged_overflow_page_reaches_no_snapshot),
      SAY(transaction_that_outgrows_its_cache_is_no_damage),
      SAY(destroyed_object_leaves_no_bytes_in_the_file))
