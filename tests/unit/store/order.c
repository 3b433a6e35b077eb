/* Objects are found in the order in which they were created: on every node, however they are looked
 * for, and page by page. */
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <string.h>

#define NUMBERS_MAX 8192

struct found {
	unsigned numbers[NUMBERS_MAX];
	size_t count;
	uint64_t place;
	bool more;
};

/* Ids are hashes, so their order is not that of numbers. */
static unsigned number_of(const ProtobufCBinaryData *id, unsigned from)
{
	for (unsigned number = from; number < NUMBERS_MAX; number++) {
		struct id known = id_of(number);
		if (id->len == ID_SIZE && memcmp(known.bytes, id->data, ID_SIZE) == 0)
			return number;
	}
	return NUMBERS_MAX;
}

static void find(struct world *world, const char *label, uint64_t place, uint32_t count_max,
                 struct found *out)
{
	struct attribute_list wanted = { 0 };
	Craton__FindReply reply;
	if (label)
		CHECK_EQUAL(attribute_list_set(&wanted, CKA_LABEL, label, strlen(label)), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_find_in_order(world->directory, 1, &wanted, true, place,
	                                              count_max, &reply),
	                      ERR_OK);
	*out = (struct found){ .count = reply.n_list, .place = reply.place, .more = reply.more };
	for (size_t i = 0; i < reply.n_list; i++)
		/* none if they don't ascend */
		out->numbers[i] = number_of(&reply.list[i]->id, i ? out->numbers[i - 1] + 1 : 0);
	directory_find_release(&reply);
	attribute_list_finish(&wanted);
}

static void expect_all(struct world *world, const char *label, unsigned from, unsigned to,
                       unsigned step)
{
	static struct found found;
	find(world, label, 0, 0, &found);
	CU_ASSERT_EQUAL_FATAL(found.count, (to - from + step - 1) / step);
	for (size_t i = 0; i < found.count; i++)
		CU_ASSERT_EQUAL(found.numbers[i], from + step * i);
}

static void fill(struct world *world, unsigned from, unsigned to)
{
	for (unsigned i = from; i < to; i++)
		world_create(world,
		             object_make(1, i, i % 2 ? "odd" : "even", CKO_SECRET_KEY, true));
}

static void objects_are_found_in_the_order_of_their_creation(void)
{
	struct world world;
	world_begin_with_slot(&world);
	world_slot(&world, "other");
	for (unsigned i = 0; i < 100; i++) {
		fill(&world, i, i + 1);
		world_create(&world, object_make(2, 1000 + i, "odd", CKO_SECRET_KEY, true));
	}
	expect_all(&world, NULL, 0, 100, 1);
	expect_all(&world, "odd", 1, 100, 2);
	world_end(&world);
}

static void a_changed_object_keeps_its_place(void)
{
	struct world world;
	Craton__Object *object;
	uint64_t version;
	struct id id = id_of(1);
	world_begin_with_slot(&world);
	fill(&world, 0, 20);
	CU_ASSERT_EQUAL_FATAL(directory_object(world.directory, 1, &id, &object, &version), ERR_OK);
	craton__object__free_unpacked(object, NULL);
	CU_ASSERT_EQUAL(
		world_update(&world, object_make(1, 1, "odd", CKO_SECRET_KEY, false), version),
		OUTCOME_DONE);
	expect_all(&world, NULL, 0, 20, 1);
	expect_all(&world, "odd", 1, 20, 2);
	world_end(&world);
}

/* Places too: a search that began on one node goes on at another. */
static void the_order_is_the_same_after_a_snapshot(void)
{
	struct world here, there;
	static struct found found, also;
	char path[128];
	uint64_t index;
	world_begin_with_slot(&here);
	fill(&here, 0, 60);
	for (unsigned i = 0; i < 60; i += 3)
		/* the last one, too, whose place is given again */
		world_destroy(&here, 1, i == 57 ? 59 : i);
	CU_ASSERT_EQUAL(
		directory_machine.snapshot(here.directory, world_path(&here, "copy", path), &index),
		ERR_OK);
	world_begin_with_slot(&there);
	fill(&there, 500, 520);
	CU_ASSERT_EQUAL(directory_machine.restore(there.directory, path, index), ERR_OK);
	there.index = index;
	world_reopen(&there);
	fill(&here, 60, 70);
	fill(&there, 60, 70);
	for (uint64_t place = 0, more = true; more; place = found.place, more = found.more) {
		find(&here, NULL, place, 7, &found);
		find(&there, NULL, place, 7, &also);
		CU_ASSERT_EQUAL(found.place, also.place);
		CU_ASSERT_EQUAL_FATAL(found.count, also.count);
		CU_ASSERT_EQUAL(
			memcmp(found.numbers, also.numbers, found.count * sizeof found.numbers[0]),
			0);
		CU_ASSERT(found.numbers[found.count - 1] < NUMBERS_MAX);
	}
	world_end(&there);
	world_end(&here);
}

/* As applications do that clean up. */
static void a_search_goes_on_after_all_that_it_gave_was_destroyed(void)
{
	struct world world;
	static struct found found;
	unsigned next = 0;
	uint64_t place = 0;
	world_begin_with_slot(&world);
	fill(&world, 0, 50);
	do {
		find(&world, NULL, place, 8, &found);
		for (size_t i = 0; i < found.count; i++) {
			CU_ASSERT_EQUAL(found.numbers[i], next++);
			CU_ASSERT_EQUAL(world_destroy(&world, 1, found.numbers[i]), OUTCOME_DONE);
		}
		place = found.place;
	} while (found.more);
	CU_ASSERT_EQUAL(next, 50);
	world_end(&world);
}

/* More than are sorted: then they are walked through. */
static void very_many_objects_are_found_in_order_too(void)
{
	struct world world;
	static struct found found;
	world_begin_with_slot(&world);
	fill(&world, 0, 4200);
	find(&world, NULL, 0, 10, &found);
	CU_ASSERT(found.more);
	CU_ASSERT_EQUAL(found.numbers[9], 9);
	find(&world, NULL, found.place, 10, &found);
	CU_ASSERT_EQUAL(found.numbers[0], 10);
	expect_all(&world, "odd", 1, 4200, 2);
	world_end(&world);
}

TESTS("store: order", SAY(objects_are_found_in_the_order_of_their_creation),
      SAY(a_changed_object_keeps_its_place), SAY(the_order_is_the_same_after_a_snapshot),
      SAY(a_search_goes_on_after_all_that_it_gave_was_destroyed),
      SAY(very_many_objects_are_found_in_order_too))
