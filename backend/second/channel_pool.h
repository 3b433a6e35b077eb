/* The channels to the second token's child process, one for each session, and the queue of the
 * callers that wait for one. The calling thread itself sends its request and reads the reply.
 *
 * A token may work on one call at a time, so a call can be late merely because of the others. Once
 * a call is older than the limit, the pool starts no further ones. The token counts as hanging if
 * it then finishes no call for the length of the limit. So a waiter needs no timeout of its own.
 *
 * Operations share the channels as they share the sessions of the node's own token
 * (backend/token/pool/share.h). */
#pragma once
#include "backend/queue/depth.h"
#include "backend/queue/fair_queue.h"
#include "backend/queue/progress.h"
#include "backend/worker/worker.h"
#include <stdatomic.h>
#include <sys/queue.h>

/* Beyond this many waiters of one priority, only a process that has no waiter yet may join. */
#define CHANNEL_WAITERS_MAX 256

enum channel_priority {
	/* A search, a reading or a health check. It goes before the operations, so that the node
	 * does not lose sight of its keys while the token is overloaded. */
	CHANNEL_FOR_LOOKUP,

	/* An operation with a key. */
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

	struct fair_queue waiters[CHANNEL_PRIORITY_COUNT];
	size_t waiter_counts[CHANNEL_PRIORITY_COUNT];

	/* The loans for operations, and the client that has had the latest one. */
	LIST_HEAD(, channel_loan) operations;
	uint64_t last_client;

	struct queue_progress progress;
	struct call_depth depth;

	/* The number of calls that are older than the limit. */
	size_t late_count;
};

/* A channel that one caller has borrowed. It must not be moved before it is returned. */
struct channel_loan {
	struct channel_pool *pool;
	int fd;
	enum channel_priority priority;
	uint64_t client;
	int64_t begun_us;
	bool is_late;
	LIST_ENTRY(channel_loan) link;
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
 * is full or the caller's client has disconnected. */
CK_RV channel_pool_borrow(struct channel_pool *pool, uint64_t generation,
                          enum channel_priority priority, struct channel_loan *out);

/* Serves as token_channel.keep_waiting, with the loan as its context. Returns false if the token
 * hangs. */
bool channel_pool_keep_waiting(void *context);

/* Gives a channel back. If its call has failed, the pool must have been closed before. */
void channel_pool_return(struct channel_loan *loan);
