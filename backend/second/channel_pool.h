/* The channels to the second token's child process, one for each session, and the queue of the
 * callers that wait for one. The calling thread itself sends its request and reads the reply.
 *
 * A token may work on one call at a time, so a call can be late merely because of the others. Once
 * a call is older than the limit, the pool starts no further ones. The token counts as hanging if
 * it then finishes no call for the length of the limit. */
#pragma once
#include "backend/worker/worker.h"
#include <stdatomic.h>
#include <sys/queue.h>

/* The maximum number of waiting callers of each priority. */
#define CHANNEL_WAITERS_MAX 256

enum channel_priority {
	/* A search, a reading or a health check. It goes before the operations, so that the node
	 * does not lose sight of its keys while the token is overloaded. */
	CHANNEL_FOR_LOOKUP,

	/* An operation with a key. It waits no longer than the limit. */
	CHANNEL_FOR_OPERATION,

	CHANNEL_PRIORITY_COUNT,
};

struct channel_pool {
	int64_t limit_ms;

	/* The lock guards all that follows. `generation` may be read without it, and is 0 while the
	 * pool is closed. */
	pthread_mutex_t lock;
	pthread_cond_t drained;
	_Atomic uint64_t generation;
	uint64_t last_generation;

	int fds[WORKER_FDS_MAX], idle_fds[WORKER_FDS_MAX];
	size_t count, idle_count;

	TAILQ_HEAD(, channel_waiter) waiters[CHANNEL_PRIORITY_COUNT];
	size_t waiter_counts[CHANNEL_PRIORITY_COUNT];

	/* The number of calls that are older than the limit, and the time of the last reply. */
	size_t late_count;
	int64_t replied_ms;
};

/* A channel that one caller has borrowed. */
struct channel_loan {
	struct channel_pool *pool;
	int fd;
	int64_t begun_ms;
	bool is_late;
};

/* Prepares a closed pool. */
void channel_pool_init(struct channel_pool *pool, int64_t limit_ms);
void channel_pool_finish(struct channel_pool *pool);

/* Begins a new generation with these sockets, which the caller closes after channel_pool_drain. */
void channel_pool_open(struct channel_pool *pool, const int *fds, size_t count);

/* Ends the generation, and shuts its sockets down so that all callers return. */
void channel_pool_close(struct channel_pool *pool);

/* Waits until all channels of the closed pool have been returned. */
void channel_pool_drain(struct channel_pool *pool);

/* Returns CKR_TOKEN_NOT_PRESENT if the pool is closed, and CKR_SESSION_CLOSED if it is in another
 * generation. */
CK_RV channel_pool_check(struct channel_pool *pool, uint64_t generation);

/* Waits for a channel. Returns the errors of channel_pool_check, or CKR_SESSION_COUNT if the queue
 * is full or the wait has taken too long. */
CK_RV channel_pool_borrow(struct channel_pool *pool, uint64_t generation,
                          enum channel_priority priority, struct channel_loan *out);

/* Serves as token_channel.keep_waiting, with the loan as its context. Returns false if the token
 * hangs. */
bool channel_pool_keep_waiting(void *context);

/* Gives a channel back. If its call has failed, the pool must have been closed before. */
void channel_pool_return(const struct channel_loan *loan);
