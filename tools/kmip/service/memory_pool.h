/* A memory pool divides a fixed number of bytes among the connections. It only counts them.
 *
 * A connection reserves MEMORY_GRANT_SIZE, which is enough for any request, and gives back the part
 * that it turns out not to need. It waits only while it holds nothing, so there is no deadlock. A
 * client that already holds N bytes gets another grant only if N bytes stay free afterwards. So one
 * client takes at most about half of the pool. Any thread may call these functions. */
#pragma once
#include "common/base/clock.h"
#include <pthread.h>
#include <stddef.h>

/* The largest reply, with its copy while the buffer grows, and the request's other buffers. */
#define MEMORY_GRANT_SIZE ((size_t)16 << 20)

/* One connection's part of a pool. The pool's lock guards it, but the connection's own thread may
 * read `size` without the lock while it does not wait. */
struct memory_share {
	/* A number that is the same for all connections of one client. */
	uint64_t client;

	/* The bytes that this connection holds, and that all connections of its client hold. */
	size_t size, client_size;

	/* The number of the client's other connections that hold memory or wait for it. */
	size_t sibling_count;

	/* The time at which the request began (clock_us), which decides its place in the queue. The
	 * connection's thread sets it while it does not wait. */
	int64_t begun_us;

	bool is_waiting;
	struct memory_share *next;
};

struct memory_pool {
	pthread_mutex_t lock;
	pthread_cond_t granted;
	size_t free_size;

	/* The shares that hold memory or wait for it. */
	struct memory_share *shares;

	/* The number of coming grants that go to the newest request instead of the oldest. It grows
	 * by one whenever a stalled connection loses its memory. The oldest requests then probably
	 * belong to the same flood, and would stall too. */
	size_t newest_turns;
};

void memory_pool_init(struct memory_pool *pool, size_t size);

/* Enlarges `share` to MEMORY_GRANT_SIZE if that is possible at once, or else returns false. */
bool memory_pool_try(struct memory_pool *pool, struct memory_share *share);

/* Queues the empty `share` for a grant. The client that holds least is served first, and among
 * equals the one with the fewest requests. */
void memory_pool_enqueue(struct memory_pool *pool, struct memory_share *share);

/* Returns true when the queued `share` has its grant, or false at `deadline`. It keeps its place in
 * the queue then. */
bool memory_pool_await(struct memory_pool *pool, struct memory_share *share, deadline_ms deadline);

/* Reduces `share` to at most `size` bytes, and takes it out of the queue. */
void memory_pool_shrink(struct memory_pool *pool, struct memory_share *share, size_t size);

/* Reports that the connection of `share` is stalled by its client. Returns true if it must give its
 * memory back, because a client that holds no more than its own is waiting. */
bool memory_pool_report_stall(struct memory_pool *pool, const struct memory_share *share);
