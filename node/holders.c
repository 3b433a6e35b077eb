#include "node/holders.h"
#include "common/base/array.h"
#include "node/message.h"
#include "store/cluster/members.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct shared_view {
	struct holder_view view;

	/* The number of borrowers, plus one while the view is the current one. */
	size_t users;
};

struct holders {
	struct directory *directory;
	_Atomic bool is_outdated;

	/* The lock that guards `current` and the `users` of all views. A thread holds it while it
	 * reads a new view from the directory, so that no other thread goes on with the outdated
	 * one. */
	pthread_mutex_t lock;
	struct shared_view *current;
};

static void release_view(struct shared_view *shared)
{
	if (--shared->users > 0)
		return;

	for (size_t i = 0; i < shared->view.count; i++) {
		free(shared->view.members[i].name);
		craton__holdings__free_unpacked(shared->view.members[i].holdings, NULL);
	}
	free(shared->view.members);
	free(shared);
}

static struct shared_view *create_view(void)
{
	struct shared_view *shared = calloc(1, sizeof *shared);
	if (shared)
		shared->users = 1;
	return shared;
}

struct holders *holders_create(struct directory *directory)
{
	struct holders *holders = calloc(1, sizeof *holders);
	if (!holders)
		return NULL;

	holders->current = create_view();
	if (!holders->current) {
		free(holders);
		return NULL;
	}

	holders->directory = directory;
	holders->is_outdated = true;
	pthread_mutex_init(&holders->lock, NULL);
	return holders;
}

void holders_destroy(struct holders *holders)
{
	if (!holders)
		return;

	release_view(holders->current);
	pthread_mutex_destroy(&holders->lock);
	free(holders);
}

void holders_invalidate(struct holders *holders)
{
	atomic_store(&holders->is_outdated, true);
}

static enum err add_holdings(void *context, const char *key, void *message)
{
	struct holder_view *view = context;
	struct holder member = { .id = strtoull(key, NULL, 10), .holdings = message };

	if (ARRAY_APPEND(view->members, view->count, member))
		return ERR_OK;
	craton__holdings__free_unpacked(message, NULL);
	return ERR_NO_MEMORY;
}

/* Looks up the name of each member in `view`. A removed or unknown member gets no name. */
static enum err read_names(struct directory *directory, struct holder_view *view)
{
	struct members members;
	enum err err = members_read(directory, &members);
	if (err != ERR_OK)
		return err;

	for (size_t i = 0; err == ERR_OK && i < view->count; i++) {
		const Craton__MemberRecord *record = members_find_id(&members, view->members[i].id);
		if (!record || member_is_removed(record->member))
			continue;

		view->members[i].name = strdup(record->member->name);
		if (!view->members[i].name)
			err = ERR_NO_MEMORY;
	}
	members_finish(&members);
	return err;
}

static void drop_unnamed_members(struct holder_view *view)
{
	size_t kept = 0;
	for (size_t i = 0; i < view->count; i++) {
		if (view->members[i].name)
			view->members[kept++] = view->members[i];
		else
			craton__holdings__free_unpacked(view->members[i].holdings, NULL);
	}
	view->count = kept;
}

static struct shared_view *read_view(struct directory *directory)
{
	struct shared_view *shared = create_view();
	if (!shared)
		return NULL;

	struct holder_view *view = &shared->view;
	enum err err = directory_records(directory, SETTING_HOLDINGS, add_holdings, view);
	if (err == ERR_OK && view->count)
		err = read_names(directory, view);
	if (err != ERR_OK) {
		release_view(shared);
		return NULL;
	}

	drop_unnamed_members(view);
	return shared;
}

const struct holder_view *holders_borrow(struct holders *holders)
{
	pthread_mutex_lock(&holders->lock);
	if (atomic_exchange(&holders->is_outdated, false)) {
		struct shared_view *fresh = read_view(holders->directory);
		if (fresh) {
			release_view(holders->current);
			holders->current = fresh;
		} else {
			holders_invalidate(holders);
		}
	}

	struct shared_view *shared = holders->current;
	shared->users++;
	pthread_mutex_unlock(&holders->lock);
	return &shared->view;
}

void holders_return(struct holders *holders, const struct holder_view *view)
{
	pthread_mutex_lock(&holders->lock);
	release_view((struct shared_view *)(uintptr_t)view);
	pthread_mutex_unlock(&holders->lock);
}

static int compare_ids(const void *first, const void *second)
{
	return memcmp(first, second, ID_SIZE);
}

bool holder_has_key(const struct holder *member, const struct id *key)
{
	const ProtobufCBinaryData *keys = &member->holdings->keys;
	if (keys->len < ID_SIZE)
		return false;
	return bsearch(key->bytes, keys->data, keys->len / ID_SIZE, ID_SIZE, compare_ids) != NULL;
}

const struct holder *holder_view_find(const struct holder_view *view, uint64_t member)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->members[i].id == member)
			return &view->members[i];
	return NULL;
}

Craton__KeyHolders *holders_describe(struct holders *holders, const struct id *key)
{
	Craton__KeyHolders *out = message_create(&craton__key_holders__descriptor);
	if (!out)
		return NULL;

	const struct holder_view *view = holders_borrow(holders);
	bool is_complete = true;
	for (size_t i = 0; is_complete && i < view->count; i++)
		if (holder_has_key(&view->members[i], key))
			is_complete = message_append_text(&out->nodes, &out->n_nodes,
			                                  view->members[i].name);
	holders_return(holders, view);

	if (is_complete)
		return out;
	craton__key_holders__free_unpacked(out, NULL);
	return NULL;
}
