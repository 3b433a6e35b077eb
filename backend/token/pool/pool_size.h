/* Decides how many sessions of the token's pool may be lent at once. It reads no clock and takes no
 * lock.
 *
 * While calls wait for a session, the pool tries twice its least size. If the token then completes
 * more calls in the same time, it works on them in parallel. The size then follows at three times
 * the number of calls that the token works on at once. Otherwise the calls only queue inside the
 * token, where clients get no fair share and the hang detection counts the waiting time. The pool
 * then returns to its least size. */
#pragma once
#include <stddef.h>
#include <stdint.h>

/* The number of calls for each allowed session that make up one measurement of the mean call
 * time. */
#define POOL_ROUNDS 8

/* The mean call time in microseconds above which the pool does not try to grow. */
#define POOL_SLOW_US 100000

/* A single call that takes longer than this many microseconds resets the pool to its least size. */
#define POOL_STALL_US 1000000

/* The greatest number of measurements for which the pool waits after a failed attempt to grow. */
#define POOL_REST_MAX 16

/* The number of measurements after which a grown pool returns to its least size, to measure the
 * call time there again. */
#define POOL_AGE_MAX 256

struct pool_size {
	/* `limit` is the number of sessions that may be lent at once. It stays between `least` and
	 * `most`. */
	size_t least, most, limit;

	/* The mean time of a call when the pool has its least size, in microseconds. */
	int64_t least_us;

	/* The total time of the calls in the current measurement, in microseconds. */
	int64_t sum_us;

	/* The number of calls in the current measurement. */
	size_t calls;

	/* The number of measurements since the pool left or reached its least size. */
	unsigned age;

	/* The number of measurements in a row in which the grown pool brought no gain. */
	unsigned misses;

	/* The number of measurements that the pool waits at its least size before it tries to grow
	 * again. */
	unsigned rest;
};

/* Returns a state whose limit starts at `least` sessions and may grow to `most`. */
struct pool_size pool_size_make(size_t least, size_t most);

/* Records the duration of a short token call that has ended while other calls waited for a session.
 * May change size->limit. */
void pool_size_count(struct pool_size *size, int64_t call_us);

/* Sets the limit back to the least size, and forgets all measurements. */
void pool_size_reset(struct pool_size *size);

/* Lowers the pool's greatest size, and if necessary its limit, to `most`, but not below the least
 * size. */
void pool_size_cap(struct pool_size *size, size_t most);
