#include "node/login/attempts.h"
#include "backend/token/pool/share.h"
#include "common/base/array.h"
#include "common/base/wait.h"
#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct role_attempts {
	struct pending_guess *pending;
	size_t pending_count;
};

struct login_waiter {
	struct fair_entry entry;
	pthread_cond_t woken;
};

struct slot_attempts {
	uint32_t slot;
	bool taken;
	int64_t taken_us;
	struct fair_queue waiters;
	struct queue_progress progress;
	struct role_attempts user, so;
	struct slot_attempts *next;
};

struct attempts {
	pthread_mutex_t lock;
	struct slot_attempts *slots; /* never removed: one per slot that ever saw a PIN */
};

struct attempts *attempts_create(void)
{
	struct attempts *attempts = calloc(1, sizeof *attempts);
	if (!attempts)
		return NULL;
	pthread_mutex_init(&attempts->lock, NULL);
	return attempts;
}

void attempts_destroy(struct attempts *attempts)
{
	if (!attempts)
		return;
	for (struct slot_attempts *next, *slot = attempts->slots; slot; slot = next) {
		next = slot->next;
		free(slot->user.pending);
		free(slot->so.pending);
		free(slot);
	}
	pthread_mutex_destroy(&attempts->lock);
	free(attempts);
}

static struct slot_attempts *find_locked(struct attempts *attempts, uint32_t slot)
{
	for (struct slot_attempts *item = attempts->slots; item; item = item->next)
		if (item->slot == slot)
			return item;
	struct slot_attempts *item = calloc(1, sizeof *item);
	if (item) {
		*item = (struct slot_attempts){ .slot = slot, .next = attempts->slots };
		attempts->slots = item;
	}
	return item;
}

static void wake_first_locked(struct slot_attempts *item)
{
	if (!item->taken && item->waiters.first)
		pthread_cond_signal(&((struct login_waiter *)item->waiters.first)->woken);
}

static bool is_turn_locked(const struct slot_attempts *item, const struct login_waiter *waiter)
{
	return !item->taken && item->waiters.first == &waiter->entry;
}

static enum err take_slot_locked(struct attempts *attempts, struct slot_attempts *item, deadline_ms deadline)
{
	struct login_waiter waiter = { .entry.caller = share_get_caller(), .woken = PTHREAD_COND_INITIALIZER };
	int64_t begun_ms = share_begin_wait(&item->progress);
	int64_t patience_ms = deadline - begun_ms;
	fair_queue_add(&item->waiters, &waiter.entry);

	while (!is_turn_locked(item, &waiter) && !deadline_passed(deadline) && !share_is_cancelled()) {
		wait_until(&waiter.woken, &attempts->lock, deadline);
		deadline = progress_extend_deadline(&item->progress, deadline, patience_ms);
	}

	bool is_taken = is_turn_locked(item, &waiter);
	if (is_taken) {
		item->taken = true;
		item->taken_us = clock_us();
	}

	fair_queue_remove(&item->waiters, &waiter.entry);
	wake_first_locked(item);
	pthread_cond_destroy(&waiter.woken);
	share_end_wait(begun_ms);
	return is_taken ? ERR_OK : ERR_TIMEOUT;
}

enum err attempts_enter(struct attempts *attempts, uint32_t slot, deadline_ms deadline)
{
	pthread_mutex_lock(&attempts->lock);
	struct slot_attempts *item = find_locked(attempts, slot);
	enum err err = item ? take_slot_locked(attempts, item, deadline) : ERR_NO_MEMORY;
	pthread_mutex_unlock(&attempts->lock);
	return err;
}

void attempts_note_wait(struct attempts *attempts, uint32_t slot, const struct queue_progress *queue)
{
	pthread_mutex_lock(&attempts->lock);
	struct slot_attempts *item = find_locked(attempts, slot);
	assert(item && item->taken);
	if (!queue) {
		int64_t now_us = clock_us();
		progress_advance(&item->progress, now_us, now_us);
	}
	item->progress.behind = queue;
	pthread_mutex_unlock(&attempts->lock);
}

void attempts_leave(struct attempts *attempts, uint32_t slot)
{
	pthread_mutex_lock(&attempts->lock);
	struct slot_attempts *item = find_locked(attempts, slot);
	assert(item && item->taken);
	item->taken = false;
	progress_advance(&item->progress, item->taken_us, clock_us());
	wake_first_locked(item);
	pthread_mutex_unlock(&attempts->lock);
}

/* Whoever has entered the slot owns its lists. */
static struct role_attempts *find_role(struct attempts *attempts, uint32_t slot, Craton__Role role)
{
	pthread_mutex_lock(&attempts->lock);
	struct slot_attempts *item = find_locked(attempts, slot);
	pthread_mutex_unlock(&attempts->lock);
	assert(item && item->taken);
	return role == CRATON__ROLE__ROLE_SO ? &item->so : &item->user;
}

bool attempts_pending(struct attempts *attempts, uint32_t slot, Craton__Role role, const uint8_t *client, bool is_known,
                      struct pending_guess *out)
{
	const struct role_attempts *list = find_role(attempts, slot, role);
	for (size_t i = list->pending_count; i-- > 0;) {
		*out = list->pending[i];
		if (out->is_known == is_known && (!is_known || memcmp(out->client, client, GUESSER_SIZE) == 0))
			return true;
	}
	return false;
}

/* Without memory it is not kept: it counts if there is a majority. */
void attempts_add_pending(struct attempts *attempts, uint32_t slot, Craton__Role role, const struct pending_guess *guess)
{
	struct role_attempts *list = find_role(attempts, slot, role);
	(void)ARRAY_APPEND(list->pending, list->pending_count, *guess);
}

void attempts_counted(struct attempts *attempts, uint32_t slot, Craton__Role role, const struct id *request)
{
	struct role_attempts *list = find_role(attempts, slot, role);
	size_t end = list->pending_count;
	while (end > 0 && !id_equal(&list->pending[end - 1].request, request))
		end--;
	if (end > 0)
		memmove(&list->pending[end - 1], &list->pending[end], (list->pending_count-- - end) * sizeof *list->pending);
}
