#include "tools/kmip/service/memory_pool.h"
#include "common/base/wait.h"

void memory_pool_init(struct memory_pool *pool, size_t size)
{
	*pool = (struct memory_pool){ PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER,
		                      .free_size = size };
}

static void append_share(struct memory_pool *pool, struct memory_share *share)
{
	struct memory_share **link = &pool->shares;
	share->client_size = 0;
	share->sibling_count = 0;
	for (; *link; link = &(*link)->next) {
		if ((*link)->client == share->client) {
			share->client_size = (*link)->client_size;
			share->sibling_count = ++(*link)->sibling_count;
		}
	}

	share->next = NULL;
	*link = share;
}

static void remove_share(struct memory_pool *pool, const struct memory_share *share)
{
	struct memory_share **link = &pool->shares;
	while (*link && *link != share)
		link = &(*link)->next;
	if (!*link)
		return;

	*link = share->next;
	for (struct memory_share *each = pool->shares; each; each = each->next)
		each->sibling_count -= each->client == share->client;
}

static void resize_share(struct memory_pool *pool, struct memory_share *share, size_t size)
{
	for (struct memory_share *each = pool->shares; each; each = each->next)
		if (each->client == share->client)
			each->client_size = each->client_size - share->size + size;

	pool->free_size = pool->free_size + share->size - size;
	share->size = size;
	share->is_waiting = false;
	if (!size)
		remove_share(pool, share);
}

static bool fits_grant(const struct memory_pool *pool, const struct memory_share *share)
{
	size_t held_by_others = share->client_size - share->size;
	return held_by_others + MEMORY_GRANT_SIZE <= pool->free_size + share->size;
}

static bool is_served_before(const struct memory_pool *pool, const struct memory_share *share,
                             const struct memory_share *other)
{
	if (share->client_size != other->client_size)
		return share->client_size < other->client_size;
	if (share->sibling_count != other->sibling_count)
		return share->sibling_count < other->sibling_count;
	if (pool->newest_turns)
		return share->begun_us > other->begun_us;
	return share->begun_us < other->begun_us;
}

static struct memory_share *choose_waiting(const struct memory_pool *pool)
{
	struct memory_share *chosen = NULL;
	for (struct memory_share *each = pool->shares; each; each = each->next)
		if (each->is_waiting && (!chosen || is_served_before(pool, each, chosen)))
			chosen = each;
	return chosen;
}

static void serve_queue(struct memory_pool *pool)
{
	for (;;) {
		struct memory_share *share = choose_waiting(pool);
		if (!share)
			pool->newest_turns = 0;
		if (!share || !fits_grant(pool, share))
			return;

		resize_share(pool, share, MEMORY_GRANT_SIZE);
		if (pool->newest_turns)
			pool->newest_turns--;
		pthread_cond_broadcast(&pool->granted);
	}
}

bool memory_pool_try(struct memory_pool *pool, struct memory_share *share)
{
	if (share->size == MEMORY_GRANT_SIZE)
		return true;

	pthread_mutex_lock(&pool->lock);
	if (!share->size)
		append_share(pool, share);
	bool is_granted = fits_grant(pool, share);
	resize_share(pool, share, is_granted ? MEMORY_GRANT_SIZE : share->size);
	pthread_mutex_unlock(&pool->lock);
	return is_granted;
}

void memory_pool_enqueue(struct memory_pool *pool, struct memory_share *share)
{
	pthread_mutex_lock(&pool->lock);
	append_share(pool, share);
	share->is_waiting = true;
	serve_queue(pool);
	pthread_mutex_unlock(&pool->lock);
}

bool memory_pool_await(struct memory_pool *pool, struct memory_share *share, deadline_ms deadline)
{
	pthread_mutex_lock(&pool->lock);
	while (share->is_waiting && wait_until(&pool->granted, &pool->lock, deadline))
		;
	bool is_granted = !share->is_waiting;
	pthread_mutex_unlock(&pool->lock);
	return is_granted;
}

void memory_pool_shrink(struct memory_pool *pool, struct memory_share *share, size_t size)
{
	pthread_mutex_lock(&pool->lock);
	resize_share(pool, share, size < share->size ? size : share->size);
	serve_queue(pool);
	pthread_mutex_unlock(&pool->lock);
}

bool memory_pool_report_stall(struct memory_pool *pool, const struct memory_share *share)
{
	pthread_mutex_lock(&pool->lock);
	const struct memory_share *waiting = choose_waiting(pool);
	bool must_yield = share->size && waiting && waiting->client_size <= share->client_size;
	pool->newest_turns += must_yield;
	pthread_mutex_unlock(&pool->lock);
	return must_yield;
}
