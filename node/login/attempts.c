#include "node/login/attempts.h"
#include "common/base/array.h"
#include "common/base/wait.h"
#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct role_attempts {
	struct id uncounted[LOGIN_FAILURES_MAX]; /* once full the PIN is locked here, so no more come */
	unsigned uncounted_count;
	struct pending_guess *pending;
	size_t pending_count;
};

struct slot_attempts {
	uint32_t slot;
	bool taken;
	struct role_attempts user, so;
	struct slot_attempts *next;
};

struct attempts {
	pthread_mutex_t lock;
	pthread_cond_t left;
	struct slot_attempts *slots; /* never removed: one per slot that ever saw a PIN */
};

struct attempts *attempts_create(void)
{
	struct attempts *attempts = calloc(1, sizeof *attempts);
	if (!attempts)
		return NULL;
	pthread_mutex_init(&attempts->lock, NULL);
	pthread_cond_init(&attempts->left, NULL);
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
	pthread_cond_destroy(&attempts->left);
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

enum err attempts_enter(struct attempts *attempts, uint32_t slot, deadline_ms deadline)
{
	enum err err = ERR_OK;
	pthread_mutex_lock(&attempts->lock);
	struct slot_attempts *item = find_locked(attempts, slot);
	while (item && item->taken && err == ERR_OK)
		if (!wait_until(&attempts->left, &attempts->lock, deadline))
			err = ERR_TIMEOUT;
	if (!item)
		err = ERR_NO_MEMORY;
	else if (err == ERR_OK)
		item->taken = true;
	pthread_mutex_unlock(&attempts->lock);
	return err;
}

void attempts_leave(struct attempts *attempts, uint32_t slot)
{
	pthread_mutex_lock(&attempts->lock);
	struct slot_attempts *item = find_locked(attempts, slot);
	assert(item && item->taken);
	item->taken = false;
	pthread_cond_broadcast(&attempts->left);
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

unsigned attempts_uncounted(struct attempts *attempts, struct directory *directory, uint32_t slot, Craton__Role role)
{
	struct role_attempts *list = find_role(attempts, slot, role);
	unsigned kept = 0;
	for (unsigned i = 0; i < list->uncounted_count; i++) {
		struct request_record record;
		if (directory_request(directory, &list->uncounted[i], &record) != ERR_OK)
			list->uncounted[kept++] = list->uncounted[i];
	}
	list->uncounted_count = kept;
	return kept;
}

void attempts_remember(struct attempts *attempts, uint32_t slot, Craton__Role role, const struct id *request)
{
	struct role_attempts *list = find_role(attempts, slot, role);
	for (unsigned i = 0; i < list->uncounted_count; i++)
		if (id_equal(&list->uncounted[i], request))
			return;
	if (list->uncounted_count < LOGIN_FAILURES_MAX)
		list->uncounted[list->uncounted_count++] = *request;
}

void attempts_forget(struct attempts *attempts, uint32_t slot, Craton__Role role)
{
	find_role(attempts, slot, role)->uncounted_count = 0;
}
