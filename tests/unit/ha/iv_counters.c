#include "ha/cache/iv_counters.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>

#define THREADS 4
#define IVS_PER_THREAD 5000

static struct iv_registry registry;

static struct iv_counters *share_counters(const char *name)
{
	return iv_counters_share(&registry, (struct bytes){ name, strlen(name) });
}

/* Returns the next IV of two bytes, or -1 if none is left. */
static long take_short_iv(struct iv_counters *counters, unsigned given, size_t fixed_bits)
{
	uint8_t iv[2] = { (uint8_t)(given >> 8), (uint8_t)given };
	enum err err = iv_counters_take_next(counters, iv, sizeof iv, fixed_bits);
	return err == ERR_OK ? iv[0] << 8 | iv[1] : -1;
}

/* The model takes the lowest IV with the fixed part that it has not given yet. */
static void fixed_parts_of_any_length_get_the_lowest_new_iv(void)
{
	static bool is_given[1 << 16];
	iv_registry_init(&registry);

	for (unsigned seed = 1; seed <= 20; seed++) {
		struct iv_counters *counters = share_counters("key");
		unsigned state = seed;
		memset(is_given, 0, sizeof is_given);

		for (int step = 0; step < 1500; step++) {
			unsigned given = (unsigned)rand_r(&state) & 0x81ff;
			size_t fixed_bits = (size_t)rand_r(&state) % 17;
			unsigned count_max = 0xffffU >> fixed_bits, next = given & ~count_max;
			while (next <= (given | count_max) && is_given[next])
				next++;

			long expected = next <= (given | count_max) ? (long)next : -1;
			CHECK_EQUAL(take_short_iv(counters, given, fixed_bits), expected);
			if (expected >= 0)
				is_given[expected] = true;
		}
		iv_counters_release(counters);
	}
	iv_registry_finish(&registry);
}

static void long_ivs_count_for_each_fixed_part_and_size(void)
{
	static const struct {
		size_t first_byte, size, fixed_bits, count;
	} steps[] = {
		{ 1, 12, 32, 0 }, { 1, 12, 32, 1 }, { 2, 12, 32, 0 }, { 1, 12, 8, 2 },
		{ 1, 12, 64, 3 }, { 1, 13, 32, 0 }, { 0, 12, 0, 0 },  { 1, 256, 8, 0 },
	};
	iv_registry_init(&registry);
	struct iv_counters *counters = share_counters("key");

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		uint8_t iv[IV_COUNTERS_SIZE_MAX] = { (uint8_t)steps[i].first_byte };
		uint8_t expected[IV_COUNTERS_SIZE_MAX] = { (uint8_t)steps[i].first_byte };
		size_t fixed_size = steps[i].fixed_bits / 8;
		memset(iv + fixed_size, 0xee, steps[i].size - fixed_size);
		expected[steps[i].size - 1] = (uint8_t)steps[i].count;

		CHECK_EQUAL(iv_counters_take_next(counters, iv, steps[i].size, steps[i].fixed_bits),
		            ERR_OK);
		CHECK_EQUAL(memcmp(iv, expected, sizeof iv), 0);
	}
	iv_counters_release(counters);
	iv_registry_finish(&registry);
}

static void keys_of_one_name_share_their_counters(void)
{
	iv_registry_init(&registry);
	struct iv_counters *first = share_counters("key"), *same = share_counters("key");
	struct iv_counters *other = share_counters("other");

	CHECK_EQUAL(take_short_iv(first, 0, 0), 0);
	iv_counters_release(first);
	CHECK_EQUAL(take_short_iv(same, 0, 0), 1);
	CHECK_EQUAL(take_short_iv(other, 0, 0), 0);

	iv_counters_release(same);
	iv_counters_release(other);
	CHECK_EQUAL(registry.by_key.count, 0);
	iv_registry_finish(&registry);
}

static void *take_many_ivs(void *counters)
{
	for (int i = 0; i < IVS_PER_THREAD; i++)
		take_short_iv(counters, 0, 0);
	return NULL;
}

static void threads_lose_no_count(void)
{
	pthread_t threads[THREADS];
	iv_registry_init(&registry);
	struct iv_counters *counters = share_counters("key");

	for (size_t i = 0; i < THREADS; i++)
		CHECK_EQUAL(pthread_create(&threads[i], NULL, take_many_ivs, counters), 0);
	for (size_t i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	CHECK_EQUAL(take_short_iv(counters, 0, 0), (long)THREADS * IVS_PER_THREAD);

	iv_counters_release(counters);
	iv_registry_finish(&registry);
}

TESTS("ha iv counters", SAY(fixed_parts_of_any_length_get_the_lowest_new_iv),
      SAY(long_ivs_count_for_each_fixed_part_and_size), SAY(keys_of_one_name_share_their_counters),
      SAY(threads_lose_no_count))
