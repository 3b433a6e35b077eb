/* A cached slot never differs from the committed row. */
#include "store/parts.h"
#include "tests/check.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/store/world.h"

static struct world world;

static size_t count_allowed(uint32_t slot)
{
	struct slot_access access;
	CHECK_EQUAL(directory_slot_access(world.directory, slot, &access), ERR_OK);
	size_t count = access.count;
	slot_access_finish(&access);
	return count;
}

static bool is_cached(uint32_t slot)
{
	struct slot_record record;
	uint64_t generation;
	return slot_cache_get(&world.directory->slot_cache, slot, &record, NULL, &generation);
}

static void begin_with_cached_slot(void)
{
	world_begin_with_slot(&world);
	CHECK_EQUAL(count_allowed(1), 0);
	CU_ASSERT_TRUE(is_cached(1));
}

/* Applied, but not committed. */
static void restrict_slot(void)
{
	char name[] = "client:web", *names[] = { name };
	Craton__SlotAccessSet change = CRATON__SLOT_ACCESS_SET__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.n_allowed = 1;
	change.allowed = names;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_ACCESS_SET;
	event.slot_access_set = &change;
	world_apply(&world, &event, NULL);
}

static void slot_stays_cached_while_objects_are_created(void)
{
	begin_with_cached_slot();
	CHECK_EQUAL(world_create(&world, object_make(1, 1, "key", CKO_SECRET_KEY, false)),
	            OUTCOME_DONE);
	CU_ASSERT_TRUE(is_cached(1));
	world_end(&world);
}

static void change_of_a_slot_is_read_from_its_commit_on(void)
{
	begin_with_cached_slot();
	restrict_slot();
	CHECK_EQUAL(count_allowed(1), 0);
	world_flush(&world);
	CHECK_EQUAL(count_allowed(1), 1);
	CU_ASSERT_TRUE(is_cached(1));
	CHECK_EQUAL(count_allowed(1), 1);
	CHECK_EQUAL(world_remove(&world, 1), OUTCOME_DONE);
	CHECK_EQUAL(directory_slot(world.directory, 1, &(struct slot_record){ 0 }), ERR_NOT_FOUND);
	world_end(&world);
}

static void row_that_was_read_before_a_change_is_not_cached(void)
{
	struct slot_record old;
	uint64_t generation;
	begin_with_cached_slot();
	CU_ASSERT_TRUE(slot_cache_get(&world.directory->slot_cache, 1, &old, NULL, &generation));
	restrict_slot();
	world_flush(&world);
	slot_cache_put(&world.directory->slot_cache, generation, &old,
	               &(struct slot_access){ NULL, 0 });
	CHECK_EQUAL(count_allowed(1), 1);
	world_end(&world);
}

static void change_whose_commit_fails_is_not_cached(void)
{
	struct complaint complaint;
	struct slot_record record;
	begin_with_cached_slot();
	restrict_slot();
	CHECK_EQUAL(table_slot_read(world.directory, 1, &record), ERR_OK);
	disk_set(world.folder, "", DISK_FULL);
	CHECK_EQUAL(directory_machine.flush(world.directory, world.index), ERR_IO);
	CHECK_EQUAL(directory_machine.suspend(world.directory, &complaint), ERR_OK);
	CHECK_EQUAL(count_allowed(1), 0);
	CU_ASSERT_TRUE(is_cached(1));
	disk_set(world.folder, "", DISK_WORKS);
	world_end(&world);
}

static void snapshot_replaces_cached_slots(void)
{
	struct world other;
	char path[128];
	uint64_t index;
	begin_with_cached_slot();
	world_begin_with_slot(&other);
	CHECK_EQUAL(world_access(&other, 1, (const char *[]){ "client:web" }, 1), OUTCOME_DONE);
	CHECK_EQUAL(directory_machine.snapshot(other.directory, world_path(&other, "copy", path),
	                                       &index),
	            ERR_OK);
	CHECK_EQUAL(directory_machine.restore(world.directory, path, index), ERR_OK);
	CHECK_EQUAL(count_allowed(1), 1);
	world_end(&other);
	world_end(&world);
}

static void slots_that_share_a_place_in_the_cache_stay_apart(void)
{
	begin_with_cached_slot();
	CHECK_EQUAL(
		directory_slot(world.directory, 1 + SLOT_CACHE_SIZE, &(struct slot_record){ 0 }),
		ERR_NOT_FOUND);
	CHECK_EQUAL(directory_slot(world.directory, 0, &(struct slot_record){ 0 }), ERR_NOT_FOUND);
	world_end(&world);
}

TESTS("slot cache", SAY(slot_stays_cached_while_objects_are_created),
      SAY(change_of_a_slot_is_read_from_its_commit_on),
      SAY(row_that_was_read_before_a_change_is_not_cached),
      SAY(change_whose_commit_fails_is_not_cached), SAY(snapshot_replaces_cached_slots),
      SAY(slots_that_share_a_place_in_the_cache_stay_apart))
