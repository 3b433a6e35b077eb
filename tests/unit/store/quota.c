/* A slot's quota as events are applied, and the directory's size. */
#include "store/parts.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <stdlib.h>

static struct world world;

static enum outcome set_quota(uint64_t objects_max, uint64_t bytes_max)
{
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.sets_objects_max = change.sets_bytes_max = true;
	change.objects_max = objects_max;
	change.bytes_max = bytes_max;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_SET;
	event.slot_set = &change;
	return world_do(&world, &event, NULL);
}

static void begin_at_level(const char *level)
{
	world_begin_with_slot(&world);
	world_setting(&world, SETTING_LEVEL, level);
}

static Craton__Object *make_data(unsigned number, size_t size)
{
	static const uint8_t value[100000];
	Craton__Object *object = object_make(1, number, "data", CKO_DATA, false);
	object_set(object, CKA_VALUE, value, size);
	return object;
}

static uint64_t measure_data(size_t size)
{
	Craton__Object *object = make_data(0, size);
	uint64_t bytes = craton__object__get_packed_size(object);
	craton__object__free_unpacked(object, NULL);
	return bytes;
}

static void check_usage(uint64_t objects, uint64_t bytes)
{
	struct slot_record slot = world_slot_record(&world, 1);
	CHECK_EQUAL(slot.usage.objects, objects);
	CHECK_EQUAL(slot.usage.bytes, bytes);
}

static void quota_counts_existing_objects_and_refuses_the_next(void)
{
	begin_at_level("3");
	uint32_t other = world_slot(&world, "other");
	world_create(&world, make_data(1, 10));
	CHECK_EQUAL(set_quota(2, 0), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_data(2, 10)), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_data(3, 10)), OUTCOME_OVER_QUOTA);
	CHECK_EQUAL(world_create(&world, object_make(other, 4, "other", CKO_DATA, false)),
	            OUTCOME_DONE);
	CHECK_EQUAL(world_destroy(&world, 1, 3), OUTCOME_NOT_FOUND);
	world_reopen(&world);
	check_usage(2, 2 * measure_data(10));
	CHECK_EQUAL(world_destroy(&world, 1, 1), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_data(3, 10)), OUTCOME_DONE);
	world_end(&world);
}

static void change_may_grow_an_object_to_the_last_byte_of_the_quota(void)
{
	begin_at_level("3");
	set_quota(1, measure_data(50));
	world_create(&world, make_data(1, 10));
	uint64_t version = world.index;
	CHECK_EQUAL(world_update(&world, make_data(1, 51), version), OUTCOME_OVER_QUOTA);
	CHECK_EQUAL(world_update(&world, make_data(1, 50), version), OUTCOME_DONE);
	check_usage(1, measure_data(50));
	world_end(&world);
}

static void slot_above_its_quota_can_shrink(void)
{
	begin_at_level("3");
	world_create(&world, make_data(1, 50));
	uint64_t version = world.index;
	set_quota(0, 1);
	CHECK_EQUAL(world_update(&world, make_data(1, 40), version), OUTCOME_DONE);
	CHECK_EQUAL(world_destroy(&world, 1, 1), OUTCOME_DONE);
	check_usage(0, 0);
	world_end(&world);
}

static void initialised_token_keeps_its_quota_and_is_empty(void)
{
	begin_at_level("3");
	set_quota(1, 0);
	world_create(&world, make_data(1, 10));
	CHECK_EQUAL(world_init_token(&world, 1), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_data(2, 10)), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_data(3, 10)), OUTCOME_OVER_QUOTA);
	world_end(&world);
}

static void snapshot_keeps_the_quota_and_its_count(void)
{
	char path[128];
	uint64_t index;
	begin_at_level("3");
	set_quota(1, 0);
	world_create(&world, make_data(1, 10));
	CHECK_EQUAL(directory_machine.snapshot(world.directory, world_path(&world, "copy", path),
	                                       &index),
	            ERR_OK);
	set_quota(0, 0);
	CHECK_EQUAL(directory_machine.restore(world.directory, path, index), ERR_OK);
	CHECK_EQUAL(world_create(&world, make_data(2, 10)), OUTCOME_OVER_QUOTA);
	world_end(&world);
}

static void no_quota_is_set_before_the_gate_opens(void)
{
	begin_at_level("2");
	CHECK_EQUAL(set_quota(1, 0), OUTCOME_MALFORMED);
	world_end(&world);
}

static void destroying_lowers_the_size_that_a_snapshot_needs(void)
{
	begin_at_level("3");
	uint64_t empty = directory_machine.size(world.directory);
	world_create(&world, make_data(1, 100000));
	CU_ASSERT_TRUE(directory_machine.size(world.directory) > empty + 90000);
	world_destroy(&world, 1, 1);
	CHECK_EQUAL(directory_machine.size(world.directory), empty);
	world_end(&world);
}

static void requests_expire_only_where_applying_would_prune_them(void)
{
	Craton__ObjectDestroyed change = CRATON__OBJECT_DESTROYED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	struct id id = id_of(1);
	change.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_DESTROYED;
	event.object_destroyed = &change;
	begin_at_level("3");
	CU_ASSERT_FALSE(
		directory_has_expired_records(world.directory, world.time_ms + 2 * REQUEST_AGE_MS));
	for (unsigned i = 0; i < REQUESTS_MIN; i++)
		world_apply(&world, &event, NULL);
	world_flush(&world);
	CU_ASSERT_FALSE(directory_has_expired_records(world.directory, world.time_ms));
	CU_ASSERT_TRUE(
		directory_has_expired_records(world.directory, world.time_ms + REQUEST_AGE_MS));
	world_end(&world);
}

TESTS("store: quota", SAY(quota_counts_existing_objects_and_refuses_the_next),
      SAY(change_may_grow_an_object_to_the_last_byte_of_the_quota),
      SAY(slot_above_its_quota_can_shrink), SAY(initialised_token_keeps_its_quota_and_is_empty),
      SAY(snapshot_keeps_the_quota_and_its_count), SAY(no_quota_is_set_before_the_gate_opens),
      SAY(destroying_lowers_the_size_that_a_snapshot_needs),
      SAY(requests_expire_only_where_applying_would_prune_them))
