#include "backend/token/pool/pool_size.h"

/* A pool that has grown shrinks again after this many measurements in a row that show no gain in
 * throughput. One measurement is not enough, because a pause of the whole machine may have spoilt
 * it. */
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

/* Handles `mean_us`, the mean time of a call, measured while the pool has its minimum size. It then
 * doubles the pool to try whether that raises the throughput. It does not if calls are too slow, or
 * during the backoff (`rest`) after a trial that failed. */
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

/* Resizes a pool that has grown, from an estimate of how many calls the token works on in parallel.
 * By Little's law, the token finishes limit / mean_us calls per microsecond. One call needs
 * least_us of work, which is the mean time at the pool's minimum size. The estimate is that rate
 * times least_us. */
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
