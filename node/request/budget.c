#include "node/request/budget.h"
#include "backend/token/pool/share.h"
#include "common/base/wait.h"

#define MEDIUM_SIZE_MAX (2u << 20) /* enough for a part of a stream, or a page of a search */

void budget_init(struct frame_budget *budget, size_t size)
{
	*budget = (struct frame_budget){ .size = size };
	pthread_mutex_init(&budget->lock, NULL);
	pthread_cond_init(&budget->changed, NULL);
}

void budget_finish(struct frame_budget *budget)
{
	pthread_cond_destroy(&budget->changed);
	pthread_mutex_destroy(&budget->lock);
}

static bool is_large(size_t size)
{
	return size > MEDIUM_SIZE_MAX;
}

static struct queue_progress *get_progress(struct frame_budget *budget, size_t size)
{
	return is_large(size) ? &budget->large : &budget->medium;
}

static bool is_within(size_t used, size_t size, size_t limit)
{
	return !used || used + size <= limit;
}

/* Returns true if `claim` may have `size` bytes of the memory budget now. Sets
 * `claim->exceeds_share` if it has to wait for other claims of its own client. Waiting claims are
 * granted in order, because otherwise small ones could overtake a large one for ever. But a claim
 * with `exceeds_share` holds up only the later claims of the same client. */
static bool check_room_locked(struct budget_claim *claim, size_t size)
{
	const struct frame_budget *budget = claim->budget;
	size_t part = is_large(size) ? budget->size / 4 * 3 : budget->size / 4;
	size_t all = 0;
	size_t own = 0;

	bool is_earlier = claim->is_waiting;
	bool is_behind_other_client = false;
	claim->exceeds_share = true;
	for (const struct budget_claim *other = budget->claims; other; other = other->next) {
		is_earlier = is_earlier && other != claim;
		if (other == claim || is_large(other->size) != is_large(size))
			continue;
		if (other->is_waiting && is_earlier && other->client == claim->client)
			return false;
		if (other->is_waiting && is_earlier && !other->exceeds_share)
			is_behind_other_client = true;
		if (other->is_waiting)
			continue;

		all += other->size;
		if (other->client == claim->client)
			own += other->size;
	}

	claim->exceeds_share = !is_within(own, size, part / 2);
	return !claim->exceeds_share && !is_behind_other_client && is_within(all, size, part);
}

static struct budget_claim **find_link_locked(struct frame_budget *budget,
                                              const struct budget_claim *claim)
{
	struct budget_claim **link = &budget->claims;
	while (*link != claim)
		link = &(*link)->next;
	return link;
}

static void set_size_locked(struct budget_claim *claim, size_t size)
{
	if (!claim->size) {
		claim->next = NULL;
		*find_link_locked(claim->budget, NULL) = claim;
	}
	if (!size)
		*find_link_locked(claim->budget, claim) = claim->next;
	claim->size = size;
}

bool budget_await(struct budget_claim *claim, size_t size, deadline_ms deadline)
{
	struct frame_budget *budget = claim->budget;
	if (size <= CLAIM_FREE_SIZE)
		return true;

	const struct queue_progress *progress = get_progress(budget, size);
	int64_t begun_ms = share_begin_wait(progress);
	int64_t patience_ms = deadline - begun_ms;

	pthread_mutex_lock(&budget->lock);
	set_size_locked(claim, size);
	claim->is_waiting = true;

	bool is_granted = check_room_locked(claim, size);
	bool has_waited = false;
	while (!is_granted && !claim->is_cancelled && !deadline_passed(deadline)) {
		bool was_within_share = !claim->exceeds_share;
		wait_until(&budget->changed, &budget->lock, deadline);
		is_granted = check_room_locked(claim, size);

		/* Other clients no longer wait behind this claim. Wake them, because they may have
		 * checked before that changed. */
		if (was_within_share && claim->exceeds_share)
			pthread_cond_broadcast(&budget->changed);

		has_waited = true;
		deadline = progress_extend_deadline(progress, deadline, patience_ms);
	}

	claim->is_waiting = false;
	if (!is_granted)
		set_size_locked(claim, 0);
	if (has_waited) /* the next claim may have waited behind this one */
		pthread_cond_broadcast(&budget->changed);
	pthread_mutex_unlock(&budget->lock);

	share_end_wait(begun_ms);
	return is_granted;
}

bool budget_extend(struct budget_claim *claim, size_t size)
{
	if (!claim || size <= claim->size + CLAIM_FREE_SIZE)
		return true;

	pthread_mutex_lock(&claim->budget->lock);
	bool is_granted = check_room_locked(claim, size);
	if (is_granted) {
		/* Wake the waiting claims. This one may free space by changing from medium to
		 * large, or may fill its client's share, so that others no longer wait behind that
		 * client. */
		set_size_locked(claim, size);
		pthread_cond_broadcast(&claim->budget->changed);
	}
	pthread_mutex_unlock(&claim->budget->lock);
	return is_granted;
}

void budget_release(struct budget_claim *claim)
{
	if (!claim->size)
		return;

	pthread_mutex_lock(&claim->budget->lock);
	int64_t now_us = clock_us();
	progress_advance(get_progress(claim->budget, claim->size), now_us, now_us);
	set_size_locked(claim, 0);
	pthread_cond_broadcast(&claim->budget->changed);
	pthread_mutex_unlock(&claim->budget->lock);
}

void budget_cancel(struct budget_claim *claim)
{
	pthread_mutex_lock(&claim->budget->lock);
	claim->is_cancelled = true;
	if (claim->is_waiting)
		pthread_cond_broadcast(&claim->budget->changed);
	pthread_mutex_unlock(&claim->budget->lock);
}
