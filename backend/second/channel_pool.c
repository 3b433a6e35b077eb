#include "backend/second/channel_pool.h"
#include "backend/token/pool/share.h"
#include <string.h>
#include <sys/socket.h>

struct channel_waiter {
	struct fair_entry entry;
	pthread_cond_t woken;
};

void channel_pool_init(struct channel_pool *pool, int64_t limit_ms)
{
	*pool = (struct channel_pool){ .limit_ms = limit_ms };
	pthread_mutex_init(&pool->lock, NULL);
	pthread_cond_init(&pool->drained, NULL);
}

void channel_pool_finish(struct channel_pool *pool)
{
	pthread_cond_destroy(&pool->drained);
	pthread_mutex_destroy(&pool->lock);
}

static size_t count_operations_locked(const struct channel_pool *pool, uint64_t client)
{
	size_t count = 0;
	for (const struct channel_loan *loan = LIST_FIRST(&pool->operations); loan;
	     loan = LIST_NEXT(loan, link))
		if (loan->client == client)
			count++;
	return count;
}

/* Returns the waiting operation that gets the next channel, or NULL. It belongs to the client that
 * has borrowed the fewest channels, and clients with equally many take turns. A client that has
 * reached its limit of concurrent calls is skipped. */
static struct fair_entry *find_next_operation_locked(const struct channel_pool *pool)
{
	struct fair_entry *entry = pool->waiters[CHANNEL_FOR_OPERATION].first;
	struct fair_entry *next = NULL;
	size_t limit = entry ? depth_get_limit(&pool->depth, clock_us()) : 0;
	size_t next_rank = SIZE_MAX;

	for (; entry; entry = entry->next) {
		uint64_t client = entry->caller.client;
		if (entry->previous && entry->previous->caller.client == client)
			continue;

		size_t count = count_operations_locked(pool, client);
		size_t rank = 2 * count;
		if (client == pool->last_client)
			rank++;

		if (count < limit && rank < next_rank) {
			next = entry;
			next_rank = rank;
		}
	}
	return next;
}

static struct channel_waiter *find_first_locked(const struct channel_pool *pool)
{
	struct fair_entry *entry = pool->waiters[CHANNEL_FOR_LOOKUP].first;
	if (!entry)
		entry = find_next_operation_locked(pool);
	return (struct channel_waiter *)entry;
}

/* Returns true if a channel is idle and no running call has exceeded its time limit. While a call
 * is overdue, further calls would hide whether the token hangs or is only busy. */
static bool may_lend_locked(const struct channel_pool *pool)
{
	return pool->idle_count && !pool->late_count;
}

static void wake_first_locked(struct channel_pool *pool)
{
	struct channel_waiter *first = may_lend_locked(pool) ? find_first_locked(pool) : NULL;
	if (first)
		pthread_cond_signal(&first->woken);
}

void channel_pool_open(struct channel_pool *pool, const int *fds, size_t count)
{
	pthread_mutex_lock(&pool->lock);
	memcpy(pool->fds, fds, count * sizeof *fds);
	memcpy(pool->idle_fds, fds, count * sizeof *fds);
	pool->count = pool->idle_count = count;
	pool->generation = ++pool->last_generation;
	pthread_mutex_unlock(&pool->lock);
}

void channel_pool_close(struct channel_pool *pool)
{
	pthread_mutex_lock(&pool->lock);
	pool->generation = 0;
	for (size_t i = 0; i < pool->count; i++)
		shutdown(pool->fds[i], SHUT_RDWR);

	for (size_t i = 0; i < CHANNEL_PRIORITY_COUNT; i++)
		for (struct fair_entry *entry = pool->waiters[i].first; entry; entry = entry->next)
			pthread_cond_signal(&((struct channel_waiter *)entry)->woken);
	pthread_mutex_unlock(&pool->lock);
}

void channel_pool_drain(struct channel_pool *pool)
{
	pthread_mutex_lock(&pool->lock);
	while (pool->idle_count < pool->count)
		pthread_cond_wait(&pool->drained, &pool->lock);
	pool->count = pool->idle_count = 0;
	pthread_mutex_unlock(&pool->lock);
}

CK_RV channel_pool_check(struct channel_pool *pool, uint64_t generation)
{
	uint64_t current = pool->generation;
	if (!current)
		return CKR_TOKEN_NOT_PRESENT;
	return current == generation ? CKR_OK : CKR_SESSION_CLOSED;
}

static CK_RV await_turn_locked(struct channel_pool *pool, uint64_t generation,
                               struct channel_waiter *waiter)
{
	for (;;) {
		CK_RV rv = channel_pool_check(pool, generation);
		if (rv != CKR_OK)
			return rv;
		if (may_lend_locked(pool) && find_first_locked(pool) == waiter)
			return CKR_OK;

		/* The limit on each client's concurrent calls (depth.h) changes with time, so
		 * another waiter may have become first in turn. Wake that waiter before sleeping.
		 */
		wake_first_locked(pool);
		pthread_cond_wait(&waiter->woken, &pool->lock);
	}
}

/* Queues the calling thread, and waits until it may take a channel. Returns CKR_SESSION_COUNT at
 * once if the queue is full and already has a thread of the same process. */
static CK_RV pass_queue_locked(struct channel_pool *pool, uint64_t generation,
                               enum channel_priority priority)
{
	struct channel_waiter waiter = { .entry.caller = share_get_caller(),
		                         .woken = PTHREAD_COND_INITIALIZER };
	fair_queue_add(&pool->waiters[priority], &waiter.entry);
	pool->waiter_counts[priority]++;

	CK_RV rv = CKR_SESSION_COUNT;
	if (pool->waiter_counts[priority] <= CHANNEL_WAITERS_MAX ||
	    fair_entry_is_alone(&waiter.entry))
		rv = await_turn_locked(pool, generation, &waiter);

	pool->waiter_counts[priority]--;
	fair_queue_remove(&pool->waiters[priority], &waiter.entry);
	pthread_cond_destroy(&waiter.woken);
	return rv;
}

static void lend_locked(struct channel_pool *pool, enum channel_priority priority,
                        struct channel_loan *out)
{
	*out = (struct channel_loan){ .pool = pool,
		                      .fd = pool->idle_fds[--pool->idle_count],
		                      .priority = priority,
		                      .client = share_get_caller().client,
		                      .begun_us = clock_us() };
	if (priority != CHANNEL_FOR_OPERATION)
		return;

	LIST_INSERT_HEAD(&pool->operations, out, link);
	pool->last_client = out->client;
	depth_enter(&pool->depth, out->begun_us);
}

CK_RV channel_pool_borrow(struct channel_pool *pool, uint64_t generation,
                          enum channel_priority priority, struct channel_loan *out)
{
	uint64_t process = share_get_caller().process;
	bool is_operation = priority == CHANNEL_FOR_OPERATION;

	pthread_mutex_lock(&pool->lock);
	if (is_operation && process)
		depth_note_process(&pool->depth, process, clock_us());

	CK_RV rv = pass_queue_locked(pool, generation, priority);
	if (rv == CKR_OK && is_operation && share_is_cancelled())
		rv = CKR_SESSION_COUNT;
	if (rv == CKR_OK)
		lend_locked(pool, priority, out);

	wake_first_locked(pool);
	pthread_mutex_unlock(&pool->lock);
	return rv;
}

bool channel_pool_keep_waiting(void *context)
{
	struct channel_loan *loan = context;
	struct channel_pool *pool = loan->pool;
	int64_t now_ms = clock_ms();
	if (now_ms - (loan->begun_us / 1000) <= pool->limit_ms)
		return true;

	pthread_mutex_lock(&pool->lock);
	if (!loan->is_late)
		pool->late_count++;
	loan->is_late = true;
	bool is_working = now_ms - pool->progress.advanced_ms <= pool->limit_ms;
	pthread_mutex_unlock(&pool->lock);
	return is_working;
}

static void end_operation_locked(struct channel_pool *pool, struct channel_loan *loan,
                                 int64_t now_us)
{
	const struct depth_call call = {
		.begun_us = loan->begun_us,
		.ended_us = now_us,
		.has_waiters = pool->waiter_counts[CHANNEL_FOR_OPERATION] > 0,
	};
	LIST_REMOVE(loan, link);
	depth_leave(&pool->depth, &call);
}

void channel_pool_return(struct channel_loan *loan)
{
	struct channel_pool *pool = loan->pool;

	pthread_mutex_lock(&pool->lock);
	int64_t now_us = clock_us();
	pool->idle_fds[pool->idle_count++] = loan->fd;
	progress_advance(&pool->progress, loan->begun_us, now_us);
	if (loan->priority == CHANNEL_FOR_OPERATION)
		end_operation_locked(pool, loan, now_us);
	if (loan->is_late)
		pool->late_count--;

	if (pool->generation)
		wake_first_locked(pool);
	else
		pthread_cond_signal(&pool->drained);
	pthread_mutex_unlock(&pool->lock);
}
