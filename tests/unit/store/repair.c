/* Damage to the files of an open directory gives ERR_DAMAGED, and never a wrong answer. */
#include "store/repair.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "store/parts.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define OBJECTS 60
#define PAGE DATABASE_PAGE_SIZE

static struct world world;

static struct path make_label(unsigned number)
{
	return path_format("label %03u", number);
}

static void create_objects(struct world *in, unsigned first, unsigned last)
{
	for (unsigned n = first; n <= last; n++)
		CHECK_EQUAL(world_create(in, object_make(1, n, make_label(n).text, CKO_SECRET_KEY,
		                                         true)),
		            OUTCOME_DONE);
}

static struct buf read_file(const char *name)
{
	struct buf file;
	buf_init(&file, 64 << 20);
	CHECK_EQUAL(file_read(path_join(world.folder, name).text, &file), ERR_OK);
	return file;
}

/* Also empties SQLite's caches, unless an export is running, so that the next read meets the new
 * bytes. */
static void overwrite_file(const char *name, size_t offset, const void *data, size_t size)
{
	int fd = open(path_join(world.folder, name).text, O_WRONLY | O_CLOEXEC);
	CHECK_EQUAL(pwrite(fd, data, size, (off_t)offset), size);
	close(fd);

	if (readers_suspend(world.directory->readers, deadline_in(0)))
		readers_resume(world.directory->readers, true);
	sqlite3_db_release_memory(world.directory->writer.db);
}

static void damage_label(const char *name, unsigned number)
{
	struct buf file = read_file(name);
	struct path label = make_label(number);
	size_t size = strlen(label.text);

	for (size_t at = 0; at + size <= file.size; at++)
		if (memcmp(file.data + at, label.text, size) == 0)
			overwrite_file(name, at, "m", 1);
	buf_finish(&file);
}

static void move_wal(void)
{
	CHECK_EQUAL(checkpoint_move_all(world.directory->checkpoint, &world.directory->writer),
	            ERR_OK);
}

static void begin_with_objects(void)
{
	world_begin_with_slot(&world);
	create_objects(&world, 1, OBJECTS);
	world_reopen(&world);
}

/* Searches for each object. A search must find it, or be refused. */
static unsigned count_refused_searches(void)
{
	unsigned refused = 0;
	for (unsigned n = 1; n <= OBJECTS; n++) {
		struct path label = make_label(n);
		Craton__Attribute attribute = CRATON__ATTRIBUTE__INIT, *list = &attribute;
		attribute.type = CKA_LABEL;
		attribute.value = (ProtobufCBinaryData){ strlen(label.text),
			                                 (uint8_t *)label.text };

		Craton__FindReply found;
		directory_take_failed_read();
		enum err err = directory_find(
			world.directory, 1, &(struct attribute_list){ &list, 1 }, true, 0, &found);
		CHECK_EQUAL(err, found.n_list == 1 ? ERR_OK : ERR_DAMAGED);
		CHECK_EQUAL(directory_take_failed_read(), err == ERR_DAMAGED);

		refused += err != ERR_OK;
		directory_find_release(&found);
	}
	return refused;
}

/* Puts each page of `wrong` into the file in turn. Some search must notice one. */
static void try_each_page(const char *name, const struct buf *wrong)
{
	struct buf right = read_file(name);
	unsigned refused = 0;

	for (size_t at = 0; at + PAGE <= wrong->size; at += PAGE) {
		overwrite_file(name, at, wrong->data + at, PAGE);
		refused += count_refused_searches();
		overwrite_file(name, at, right.data + at, PAGE);
	}

	CU_ASSERT_NOT_EQUAL(refused, 0);
	CU_ASSERT_TRUE(directory_is_damaged(world.directory, NULL));
	buf_finish(&right);
}

static void flipped_bit_in_any_page_hides_no_object(void)
{
	static const char *const names[] = { "directory.db", "directory.db-wal" };
	for (size_t i = 0; i < 2; i++) {
		world_begin_with_slot(&world);
		create_objects(&world, 1, OBJECTS - 3);
		world_reopen(&world);
		create_objects(&world, OBJECTS - 2, OBJECTS);

		struct buf wrong = read_file(names[i]);
		for (size_t at = PAGE - 9; at < wrong.size; at += PAGE)
			wrong.data[at] ^= 0x80;
		try_each_page(names[i], &wrong);

		buf_finish(&wrong);
		world_end(&world);
	}
}

static void try_older_pages(const char *name, bool moves_wal)
{
	world_begin_with_slot(&world);
	create_objects(&world, 1, OBJECTS - 3);
	if (moves_wal)
		move_wal();

	struct buf older = read_file(name);
	create_objects(&world, OBJECTS - 2, OBJECTS);
	if (moves_wal)
		move_wal();
	try_each_page(name, &older);

	buf_finish(&older);
	world_end(&world);
}

static void older_page_hides_no_object(void)
{
	try_older_pages("directory.db", true);
}

static void older_index_of_the_wal_hides_no_object(void)
{
	try_older_pages("directory.db-shm", false);
}

static void checkpoint_copies_no_damaged_page(void)
{
	world_begin_with_slot(&world);
	create_objects(&world, 1, 1);
	damage_label("directory.db-wal", 1);

	CHECK_EQUAL(checkpoint_move_all(world.directory->checkpoint, &world.directory->writer),
	            ERR_DAMAGED);
	world_end(&world);
}

static enum err finish_export(struct directory_export *export)
{
	const Craton__BackupRecord *record;
	struct complaint complaint;
	enum err err;
	do
		err = directory_export_next(export, &record, &complaint);
	while (err == ERR_OK && record);

	directory_export_end(export);
	return err;
}

/* The writer has replaced the page that the export reads, which is no damage by itself. */
static void export_checks_pages_that_have_changed_since_it_began(void)
{
	for (int is_damaged = 0; is_damaged <= 1; is_damaged++) {
		struct directory_export *export;
		begin_with_objects();
		CU_ASSERT_EQUAL_FATAL(directory_export_begin(world.directory, &export, NULL),
		                      ERR_OK);

		CHECK_EQUAL(world_destroy(&world, 1, 1), OUTCOME_DONE);
		if (is_damaged)
			damage_label("directory.db", 2);

		CHECK_EQUAL(finish_export(export), is_damaged ? ERR_DAMAGED : ERR_OK);
		world_end(&world);
	}
}

static void damaged_directory_gives_no_snapshot_and_applies_nothing(void)
{
	uint64_t index;
	begin_with_objects();
	damage_label("directory.db", 1);

	CHECK_EQUAL(directory_machine.snapshot(world.directory,
	                                       path_join(world.folder, "copy").text, &index),
	            ERR_DAMAGED);
	CHECK_EQUAL(directory_machine.flush(world.directory, world.index + 1), ERR_DAMAGED);
	CHECK_EQUAL(directory_applied(world.directory), world.index);
	world_end(&world);
}

static void damaged_copy_is_refused_without_blaming_the_directory(void)
{
	struct complaint complaint;
	uint64_t index;
	begin_with_objects();
	struct path copy = path_join(world.folder, "copy");
	CHECK_EQUAL(directory_machine.snapshot(world.directory, copy.text, &index), ERR_OK);

	CHECK_EQUAL(directory_machine.check_copy(world.directory, copy.text, index, &complaint),
	            ERR_OK);
	CHECK_EQUAL(directory_machine.check_copy(world.directory, copy.text, index + 1, &complaint),
	            ERR_DAMAGED);
	damage_label("copy", 1);
	CHECK_EQUAL(directory_machine.check_copy(world.directory, copy.text, index, &complaint),
	            ERR_DAMAGED);

	CU_ASSERT_FALSE(directory_is_damaged(world.directory, NULL));
	world_end(&world);
}

/* Bad memory changes a row before it is written, so its page has the right checksum. */
static void check_finds_a_row_that_was_written_wrongly(void)
{
	struct complaint complaint;
	begin_with_objects();
	CU_ASSERT_TRUE(database_exec(&world.directory->writer,
	                             "UPDATE objects SET version = 0 WHERE rowid = 7"));

	CHECK_EQUAL(directory_check(world.directory, NULL, &complaint), ERR_DAMAGED);
	CU_ASSERT_PTR_NOT_NULL(strstr(
		complaint.text, "directory.db fails its check: it has an object that was altered"));
	CU_ASSERT_TRUE(directory_is_damaged(world.directory, NULL));
	world_end(&world);
}

static bool create_one_more(void *context)
{
	unsigned *last = context;
	++*last;
	create_objects(&world, *last, *last);
	return true;
}

static bool end_check(void *context)
{
	(void)context;
	return false;
}

static void check_takes_neither_changes_nor_its_end_for_damage(void)
{
	struct complaint complaint;
	unsigned last = OBJECTS;
	begin_with_objects();

	CHECK_EQUAL(directory_check(world.directory, &(struct check_pace){ create_one_more, &last },
	                            &complaint),
	            ERR_OK);
	CU_ASSERT_NOT_EQUAL(last, OBJECTS);
	CHECK_EQUAL(directory_check(world.directory, &(struct check_pace){ end_check, NULL },
	                            &complaint),
	            ERR_CLOSED);

	CU_ASSERT_FALSE(directory_is_damaged(world.directory, NULL));
	world_end(&world);
}

static void replacement_can_be_repeated_after_a_failure(void)
{
	struct complaint complaint;
	struct world sound;
	world_begin_with_slot(&sound);
	create_objects(&sound, 1, OBJECTS);
	world_close(&sound);

	begin_with_objects();
	damage_label("directory.db", 1);
	unsigned refused = count_refused_searches();
	CU_ASSERT_NOT_EQUAL(refused, 0);
	CU_ASSERT_NOT_EQUAL(refused, OBJECTS);

	CHECK_EQUAL(directory_replace(world.directory, path_join(world.folder, "absent").text,
	                              &complaint),
	            ERR_IO);
	CHECK_EQUAL(count_refused_searches(), OBJECTS);
	CHECK_EQUAL(directory_machine.suspend(world.directory, &complaint), ERR_OK);

	CHECK_EQUAL(directory_replace(world.directory, sound.folder, &complaint), ERR_OK);
	CHECK_EQUAL(count_refused_searches(), 0);
	create_objects(&world, OBJECTS + 1, OBJECTS + 1);
	CHECK_EQUAL(directory_check(world.directory, NULL, &complaint), ERR_OK);

	world_end(&sound);
	world_end(&world);
}

static void altered_applied_index_is_not_salvaged(void)
{
	begin_with_objects();
	CHECK_EQUAL(directory_salvage_applied(world.folder, world.key), world.index);

	CU_ASSERT_TRUE(
		database_exec(&world.directory->writer, "UPDATE state SET applied = applied + 1"));
	CHECK_EQUAL(directory_salvage_applied(world.folder, world.key), 0);
	world_end(&world);
}

TESTS("store: repair", SAY(flipped_bit_in_any_page_hides_no_object),
      SAY(older_page_hides_no_object), SAY(older_index_of_the_wal_hides_no_object),
      SAY(checkpoint_copies_no_damaged_page),
      SAY(export_checks_pages_that_have_changed_since_it_began),
      SAY(damaged_directory_gives_no_snapshot_and_applies_nothing),
      SAY(damaged_copy_is_refused_without_blaming_the_directory),
      SAY(check_finds_a_row_that_was_written_wrongly),
      SAY(check_takes_neither_changes_nor_its_end_for_damage),
      SAY(replacement_can_be_repeated_after_a_failure), SAY(altered_applied_index_is_not_salvaged))
