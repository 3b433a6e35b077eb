/* The name that the two keys of a ReKey share. */
#include "store/level.h"
#include "tests/check.h"
#include "tests/support/kmip_record.h"
#include "tests/unit/store/world.h"

static struct world world;

/* Object 1 is the old key, and all others are its successors. */
static Craton__Object *make_generation(unsigned number, const char *name)
{
	Craton__Object *object = object_make(1, number, name, CKO_DATA, true);

	if (number == 1)
		object_set(object, CKA_UNIQUE_ID, "old", 3);
	else
		object_set(object, CKA_ID, "rold", 4);
	object_set(object, CKA_TOKEN, "\1", 1);
	object_set(object, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1));

	return object;
}

static void only_one_new_successor_shares_the_name(void)
{
	world_begin_with_slot(&world);
	world_setting(&world, SETTING_LEVEL, "4");
	CHECK_EQUAL(world_create(&world, make_generation(1, "db")), OUTCOME_DONE);
	uint64_t version = world.index;
	CHECK_EQUAL(world_create(&world, make_generation(2, "db")), OUTCOME_NAME_TAKEN);

	world_setting(&world, SETTING_LEVEL, "5");
	CHECK_EQUAL(world_create(&world, make_generation(2, "db")), OUTCOME_DONE);
	CHECK_EQUAL(world_create(&world, make_generation(3, "db")), OUTCOME_NAME_TAKEN);

	CHECK_EQUAL(world_update(&world, make_generation(1, "db"), version), OUTCOME_DONE);
	CHECK_EQUAL(world_update(&world, make_generation(1, ""), world.index), OUTCOME_DONE);
	CHECK_EQUAL(world_update(&world, make_generation(1, "db"), world.index),
	            OUTCOME_NAME_TAKEN);
	world_end(&world);
}

static enum outcome undelete_object(uint64_t number)
{
	Craton__Undelete change = CRATON__UNDELETE__INIT;
	change.slot = 1;
	change.numbers = &number;
	change.n_numbers = 1;

	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_UNDELETE;
	event.undelete = &change;
	return world_do(&world, &event, NULL);
}

static void undelete_gives_neither_key_a_shared_name(void)
{
	for (unsigned destroyed = 1; destroyed <= 2; destroyed++) {
		world_begin_with_slot(&world);
		world_setting(&world, SETTING_LEVEL, "5");
		world_setting(&world, "keep-destroyed", "1d");
		CHECK_EQUAL(world_create(&world, make_generation(1, "db")), OUTCOME_DONE);
		CHECK_EQUAL(world_create(&world, make_generation(2, "db")), OUTCOME_DONE);

		CHECK_EQUAL(world_destroy(&world, 1, destroyed), OUTCOME_DONE);
		CHECK_EQUAL(undelete_object(world.index), OUTCOME_NAME_TAKEN);
		world_end(&world);
	}
}

TESTS("store: kmip_successor", SAY(only_one_new_successor_shares_the_name),
      SAY(undelete_gives_neither_key_a_shared_name))
