/* How many sessions of the pool may be lent at once. Pure: no clock, no lock.
 *
 * While calls wait for a session, the pool tries twice its least size. If calls then take no
 * longer, the token works on them in parallel, and the size follows at three times the number that
 * it works on. Otherwise they only queue inside the token, where no client has a share and the hang
 * detection counts the time, so the pool returns to its least size. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#define POOL_ROUNDS 8         /* a measurement covers so many calls for each session */
#define POOL_SLOW_US 100000   /* the pool does not grow if calls take longer on average */
#define POOL_STALL_US 1000000 /* one call that takes longer ends the growth */
#define POOL_REST_MAX 16      /* measurements between two failed trials */
#define POOL_AGE_MAX 256      /* measurements after which the least size is measured again */

struct pool_size {
	size_t least, most, limit;
	int64_t least_us; /* the mean time of a call at the least size */
	int64_t sum_us;   /* the total time of the calls in the current measurement */
	size_t calls;
	unsigned age;    /* measurements since the pool left or reached its least size */
	unsigned misses; /* measurements in a row that showed no gain */
	unsigned rest;   /* measurements at the least size before the next trial */
};

struct pool_size pool_size_make(size_t least, size_t most);
/* A short call has ended while others waited for a session. May change the limit. */
void pool_size_count(struct pool_size *size, int64_t call_us);
/* Returns to the least size, and forgets all measurements. */
void pool_size_reset(struct pool_size *size);
/* Lowers the greatest size, though not below the least. */
void pool_size_cap(struct pool_size *size, size_t most);
