#include "backend/token/pool/pool_size.h"

/* The grown pool shrinks again after this many measurements in a row without a gain. One is not
 * enough, because a pause of the whole machine may have spoilt it. */
#define MISSES_MAX 2

static size_t clamp_size(const struct pool_size *size, size_t wanted)
{
	wanted = wanted < size->most ? wanted : size->most;
	return wanted > size->least ? wanted : size->least;
}

struct pool_size pool_size_make(size_t least, size_t most)
{
	return (struct pool_size){ .least = least,
		                   .most = most > least ? most : least,
		                   .limit = least };
}

void pool_size_reset(struct pool_size *size)
{
	*size = pool_size_make(size->least, size->most);
}

void pool_size_cap(struct pool_size *size, size_t most)
{
	size->most = clamp_size(size, most);
	size->limit = clamp_size(size, size->limit);
}

/* Handles a measurement at the pool's least size. It doubles the pool for a trial, unless calls are
 * too slow or the backoff after the last trial is still running. */
static void judge_least(struct pool_size *size, int64_t mean_us)
{
	size->least_us = mean_us;
	if (size->age <= size->rest || mean_us > POOL_SLOW_US)
		return;

	size->limit = clamp_size(size, 2 * size->least);
	size->age = 0;
}

static void end_trial(struct pool_size *size)
{
	unsigned rest = (2 * size->rest) + 1;
	pool_size_reset(size);
	size->rest = rest < POOL_REST_MAX ? rest : POOL_REST_MAX;
}

/* Handles a measurement of the grown pool, by estimating how many calls the token works on in
 * parallel. By Little's law, the token finishes limit / mean_us calls per microsecond. Each call
 * needs least_us of work, so the product of the two is that number. */
static void judge_grown(struct pool_size *size, int64_t mean_us)
{
	size_t parallel = (size_t)((int64_t)size->limit * size->least_us / mean_us);

	if (size->age >= POOL_AGE_MAX) {
		pool_size_reset(size);
	} else if (parallel > size->least + (size->least / 8)) {
		size->limit = clamp_size(size, 3 * parallel);
		size->misses = size->rest = 0;
	} else {
		size->misses++;
		if (size->misses == MISSES_MAX)
			end_trial(size);
	}
}

void pool_size_count(struct pool_size *size, int64_t call_us)
{
	size->sum_us += call_us;
	size->calls++;
	if (size->calls < POOL_ROUNDS * size->limit)
		return;

	int64_t mean_us = (size->sum_us / (int64_t)size->calls) + 1;
	size->sum_us = 0;
	size->calls = 0;
	size->age++;

	if (size->limit == size->least)
		judge_least(size, mean_us);
	else
		judge_grown(size, mean_us);
}
