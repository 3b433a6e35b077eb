#include "backend/second/channel_pool.h"
#include "common/base/wait.h"
#include <string.h>
#include <sys/socket.h>

struct channel_waiter {
	TAILQ_ENTRY(channel_waiter) link;
	pthread_cond_t woken;
};

void channel_pool_init(struct channel_pool *pool, int64_t limit_ms)
{
	*pool = (struct channel_pool){ .limit_ms = limit_ms };
	pthread_mutex_init(&pool->lock, NULL);
	pthread_cond_init(&pool->drained, NULL);
	for (size_t i = 0; i < CHANNEL_PRIORITY_COUNT; i++)
		TAILQ_INIT(&pool->waiters[i]);
}

void channel_pool_finish(struct channel_pool *pool)
{
	pthread_cond_destroy(&pool->drained);
	pthread_mutex_destroy(&pool->lock);
}

static struct channel_waiter *find_first_locked(const struct channel_pool *pool)
{
	if (!TAILQ_EMPTY(&pool->waiters[CHANNEL_FOR_LOOKUP]))
		return TAILQ_FIRST(&pool->waiters[CHANNEL_FOR_LOOKUP]);
	return TAILQ_FIRST(&pool->waiters[CHANNEL_FOR_OPERATION]);
}

static bool may_lend_locked(const struct channel_pool *pool)
{
	return pool->idle_count && !pool->late_count;
}

static void wake_first_locked(struct channel_pool *pool)
{
	struct channel_waiter *first = find_first_locked(pool);
	if (first && may_lend_locked(pool))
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

	for (size_t i = 0; i < CHANNEL_PRIORITY_COUNT; i++) {
		struct channel_waiter *waiter = TAILQ_FIRST(&pool->waiters[i]);
		for (; waiter; waiter = TAILQ_NEXT(waiter, link))
			pthread_cond_signal(&waiter->woken);
	}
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
                               struct channel_waiter *waiter, deadline_ms deadline)
{
	for (;;) {
		CK_RV rv = channel_pool_check(pool, generation);
		if (rv != CKR_OK)
			return rv;
		if (find_first_locked(pool) == waiter && may_lend_locked(pool))
			return CKR_OK;
		if (deadline_passed(deadline))
			return CKR_SESSION_COUNT;

		wait_until(&waiter->woken, &pool->lock, deadline);
	}
}

static CK_RV pass_queue_locked(struct channel_pool *pool, uint64_t generation,
                               enum channel_priority priority)
{
	if (pool->waiter_counts[priority] == CHANNEL_WAITERS_MAX)
		return CKR_SESSION_COUNT;

	deadline_ms deadline = DEADLINE_NEVER;
	if (priority == CHANNEL_FOR_OPERATION)
		deadline = deadline_in(pool->limit_ms);

	struct channel_waiter waiter = { .woken = PTHREAD_COND_INITIALIZER };
	TAILQ_INSERT_TAIL(&pool->waiters[priority], &waiter, link);
	pool->waiter_counts[priority]++;

	CK_RV rv = await_turn_locked(pool, generation, &waiter, deadline);

	pool->waiter_counts[priority]--;
	TAILQ_REMOVE(&pool->waiters[priority], &waiter, link);
	pthread_cond_destroy(&waiter.woken);
	return rv;
}

CK_RV channel_pool_borrow(struct channel_pool *pool, uint64_t generation,
                          enum channel_priority priority, struct channel_loan *out)
{
	pthread_mutex_lock(&pool->lock);
	CK_RV rv = pass_queue_locked(pool, generation, priority);
	if (rv == CKR_OK) {
		int fd = pool->idle_fds[--pool->idle_count];
		*out = (struct channel_loan){ .pool = pool, .fd = fd, .begun_ms = clock_ms() };
	}

	wake_first_locked(pool);
	pthread_mutex_unlock(&pool->lock);
	return rv;
}

bool channel_pool_keep_waiting(void *context)
{
	struct channel_loan *loan = context;
	struct channel_pool *pool = loan->pool;
	int64_t now_ms = clock_ms();
	if (now_ms - loan->begun_ms <= pool->limit_ms)
		return true;

	pthread_mutex_lock(&pool->lock);
	if (!loan->is_late)
		pool->late_count++;
	loan->is_late = true;
	bool is_working = now_ms - pool->replied_ms <= pool->limit_ms;
	pthread_mutex_unlock(&pool->lock);
	return is_working;
}

void channel_pool_return(const struct channel_loan *loan)
{
	struct channel_pool *pool = loan->pool;

	pthread_mutex_lock(&pool->lock);
	pool->idle_fds[pool->idle_count++] = loan->fd;
	pool->replied_ms = clock_ms();
	if (loan->is_late)
		pool->late_count--;

	if (pool->generation)
		wake_first_locked(pool);
	else
		pthread_cond_signal(&pool->drained);
	pthread_mutex_unlock(&pool->lock);
}
