#include "common/base/array.h"
#include "tests/check.h"
#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>

static void appended_items_keep_their_order(void)
{
	uint64_t *items = NULL;
	size_t count = 0;
	for (uint64_t i = 0; i < 1000; i++)
		CU_ASSERT_FATAL(ARRAY_APPEND(items, count, i * i));
	CHECK_EQUAL(count, 1000);
	for (size_t i = 0; i < count; i++)
		CHECK_EQUAL(items[i], i * i);
	free(items);
}

static void reserved_room_is_the_next_power_of_two(void)
{
	static const size_t cases[][2] = { { 0, 1 }, { 1, 1 },   { 2, 2 },
		                           { 3, 4 }, { 64, 64 }, { 65, 128 } };
	for (size_t i = 0; i < COUNT(cases); i++) {
		struct {
			char bytes[256];
		} *items = NULL;
		CU_ASSERT_FATAL(ARRAY_RESERVE(items, cases[i][0]));
		CHECK_EQUAL(malloc_usable_size(items) / sizeof *items, cases[i][1]);
		free(items);
	}
}

static void failed_append_changes_and_evaluates_nothing(void)
{
	int *items = NULL, evaluations = 0;
	CU_ASSERT_FATAL(ARRAY_RESERVE(items, 1));
	const int *before = items;
	size_t count = SIZE_MAX / 2;
	CU_ASSERT_FALSE(ARRAY_APPEND(items, count, ++evaluations));
	CU_ASSERT_PTR_EQUAL(items, before);
	CHECK_EQUAL(count, SIZE_MAX / 2);
	CHECK_EQUAL(evaluations, 0);
	free(items);
}

TESTS("base: array", SAY(appended_items_keep_their_order),
      SAY(reserved_room_is_the_next_power_of_two), SAY(failed_append_changes_and_evaluates_nothing))
