/* The size of the session pool, beside models of tokens under a load that never ends. */
#include "backend/token/pool/pool_size.h"
#include "tests/check.h"

#define LEAST 16
#define MOST 64
#define CALL_US 1000

/* One measurement on a token that works on `parallel` calls at once. Further calls queue inside
 * it. */
static void run_measurement(struct pool_size *size, size_t parallel, int64_t call_us)
{
	int64_t stay_us = size->limit > parallel
	                          ? call_us * (int64_t)size->limit / (int64_t)parallel
	                          : call_us;
	for (size_t calls = POOL_ROUNDS * size->limit; calls; calls--)
		pool_size_count(size, stay_us);
}

/* The number of measurements that began with more sessions than `limit`. */
static unsigned count_above(struct pool_size *size, size_t limit, unsigned measurements,
                            size_t parallel, int64_t call_us)
{
	unsigned above = 0;
	for (unsigned i = 0; i < measurements; i++) {
		above += size->limit > limit;
		run_measurement(size, parallel, call_us);
	}
	return above;
}

static struct pool_size make_grown(void)
{
	struct pool_size size = pool_size_make(LEAST, MOST);
	run_measurement(&size, 30, CALL_US);
	run_measurement(&size, 30, CALL_US);
	CHECK_EQUAL(size.limit, MOST);
	return size;
}

static void pool_outgrows_each_parallel_token_in_two_measurements(void)
{
	for (size_t parallel = 20; parallel < MOST; parallel++) {
		struct pool_size size = pool_size_make(LEAST, MOST);
		CHECK_EQUAL(count_above(&size, parallel, 2, parallel, CALL_US),
		            parallel < 2 * LEAST);
		CHECK_EQUAL(count_above(&size, parallel, 100, parallel, CALL_US), 100);
		CU_ASSERT(size.limit <= MOST);
	}
}

static void token_without_more_parallelism_gets_only_rare_trials(void)
{
	static const size_t parallels[] = { 1, 2, LEAST };
	for (size_t i = 0; i < sizeof parallels / sizeof *parallels; i++) {
		struct pool_size size = pool_size_make(LEAST, MOST);
		CHECK_EQUAL(count_above(&size, 2 * LEAST, 100, parallels[i], CALL_US), 0);
		CHECK_EQUAL(
			count_above(&size, LEAST, 10 * (POOL_REST_MAX + 3), parallels[i], CALL_US),
			10 * 2);
	}
}

static void slow_calls_get_no_trial(void)
{
	struct pool_size size = pool_size_make(LEAST, MOST);
	CHECK_EQUAL(count_above(&size, LEAST, 100, 1, POOL_SLOW_US / 10), 0);
}

static void one_spoilt_measurement_does_not_shrink_the_pool(void)
{
	struct pool_size size = make_grown();
	for (int i = 0; i < 10; i++) {
		run_measurement(&size, 30, 20 * CALL_US);
		CHECK_EQUAL(size.limit, MOST);
		run_measurement(&size, 30, CALL_US);
	}
}

static void pool_shrinks_when_the_token_turns_serial(void)
{
	struct pool_size size = make_grown();
	run_measurement(&size, 1, CALL_US);
	run_measurement(&size, 1, CALL_US);
	CHECK_EQUAL(size.limit, LEAST);
}

/* Cheaper calls look like parallel ones until the least size is measured again. */
static void growth_from_a_change_of_load_ends(void)
{
	struct pool_size size = pool_size_make(LEAST, MOST);
	run_measurement(&size, 1, CALL_US);
	CHECK_EQUAL(count_above(&size, LEAST, POOL_AGE_MAX, 1, CALL_US / 10), POOL_AGE_MAX);
	CHECK_EQUAL(count_above(&size, 2 * LEAST, 100, 1, CALL_US / 10), 0);
}

static void cap_holds_but_not_below_the_least_size(void)
{
	struct pool_size size = make_grown();
	pool_size_cap(&size, 24);
	CHECK_EQUAL(count_above(&size, 24, 2 * POOL_AGE_MAX, 30, CALL_US), 0);
	pool_size_cap(&size, 3);
	CHECK_EQUAL(size.limit, LEAST);
}

TESTS("backend: pool size", SAY(pool_outgrows_each_parallel_token_in_two_measurements),
      SAY(token_without_more_parallelism_gets_only_rare_trials), SAY(slow_calls_get_no_trial),
      SAY(one_spoilt_measurement_does_not_shrink_the_pool),
      SAY(pool_shrinks_when_the_token_turns_serial), SAY(growth_from_a_change_of_load_ends),
      SAY(cap_holds_but_not_below_the_least_size))
