#include "backend/token/new_keys.h"
#include "backend/token/module.h"
#include "common/base/crypto/digest.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define NEW_KEYS_MAX 32

struct new_key {
	struct token_key key; /* the handle is 0 in an unused entry */
	bool is_removed;
	uint32_t slot;
	struct id id;
	uint8_t mac[SHA256_SIZE];
};

struct new_keys {
	struct token *token;
	struct background *background;
	pthread_mutex_t lock; /* guards the following fields */
	struct new_key list[NEW_KEYS_MAX];
	size_t next; /* the index of the oldest entry, which is replaced next */
	_Atomic bool has_removed;
};

/* Destroys `key` on a free session of the pool, and stores the token's code in *out. This leaves
 * the permanent session that owns the loaded keys free for the next request. Returns false if the
 * pool can spare no session, or if the session turns out to be invalid or closed. */
static bool destroy_on_spare_session(struct token *token, const struct token_key *key, CK_RV *out)
{
	CK_SESSION_HANDLE session;
	struct token_need need = { .generation = key->generation, .is_spare = true };
	if (token_borrow_for(token, &need, &session) != CKR_OK)
		return false;

	CK_RV rv = token_functions(token)->C_DestroyObject(session, key->handle);
	token_return(token, session, rv);
	if (rv == CKR_SESSION_HANDLE_INVALID || rv == CKR_SESSION_CLOSED)
		return false;

	*out = rv;
	return true;
}

CK_RV token_key_destroy(struct token *token, const struct token_key *key)
{
	if (!key->handle)
		return CKR_OK;

	CK_RV rv = CKR_OK;
	if (background_is_current() && destroy_on_spare_session(token, key, &rv))
		return rv;

	CK_SESSION_HANDLE keeper;
	if (token_keeper_enter_any(token, &keeper) != CKR_OK)
		return CKR_OK;

	if (key->generation == token_generation(token))
		rv = token_functions(token)->C_DestroyObject(keeper, key->handle);
	token_keeper_leave(token);
	return rv;
}

struct new_keys *new_keys_create(struct token *token, struct background *background)
{
	struct new_keys *keys = calloc(1, sizeof *keys);
	if (!keys)
		return NULL;

	keys->token = token;
	keys->background = background;
	pthread_mutex_init(&keys->lock, NULL);
	return keys;
}

void new_keys_destroy(struct new_keys *keys)
{
	if (!keys)
		return;

	new_keys_remove(keys, NULL, NULL);
	new_keys_clean(keys);

	pthread_mutex_destroy(&keys->lock);
	free(keys);
}

static struct token_key replace_oldest(struct new_keys *keys, const struct new_key *key)
{
	pthread_mutex_lock(&keys->lock);
	struct token_key oldest = keys->list[keys->next].key;
	keys->list[keys->next] = *key;
	keys->next = (keys->next + 1) % NEW_KEYS_MAX;
	pthread_mutex_unlock(&keys->lock);
	return oldest;
}

struct superfluous_key {
	struct token *token;
	struct token_key key;
};

static void destroy_superfluous(void *argument)
{
	const struct superfluous_key *superfluous = argument;
	token_key_destroy(superfluous->token, &superfluous->key);
}

void new_keys_add(struct new_keys *keys, const Craton__Object *object, const struct token_key *key)
{
	static struct job_timer timer;
	struct new_key added = { .key = *key, .slot = object->slot };
	struct superfluous_key superfluous = { keys->token, *key };

	if (token_traits(keys->token).shares_objects &&
	    object->sealed->mac.len == sizeof added.mac &&
	    id_from_bytes(&added.id, object->id.data, object->id.len)) {
		memcpy(added.mac, object->sealed->mac.data, sizeof added.mac);
		superfluous.key = replace_oldest(keys, &added);
	}

	if (superfluous.key.handle)
		background_run(keys->background, &timer, destroy_superfluous, &superfluous,
		               sizeof superfluous);
}

static struct new_key *find_locked(struct new_keys *keys, const Craton__Object *object)
{
	for (size_t i = 0; i < NEW_KEYS_MAX; i++) {
		struct new_key *key = &keys->list[i];
		if (key->key.handle && !key->is_removed &&
		    object->sealed->mac.len == sizeof key->mac &&
		    memcmp(key->mac, object->sealed->mac.data, sizeof key->mac) == 0)
			return key;
	}
	return NULL;
}

bool new_keys_take(struct new_keys *keys, const Craton__Object *object, struct token_key *out)
{
	pthread_mutex_lock(&keys->lock);
	struct new_key *found = find_locked(keys, object);
	*out = found ? found->key : (struct token_key){ .handle = 0 };
	if (found)
		found->key.handle = 0;
	pthread_mutex_unlock(&keys->lock);

	return out->handle && out->generation == token_generation(keys->token);
}

void new_keys_remove(struct new_keys *keys, const struct id *id, const uint32_t *slot)
{
	pthread_mutex_lock(&keys->lock);
	for (size_t i = 0; i < NEW_KEYS_MAX; i++) {
		struct new_key *key = &keys->list[i];
		if (key->key.handle && (!id || id_equal(id, &key->id)) &&
		    (!slot || *slot == key->slot))
			keys->has_removed = key->is_removed = true;
	}
	pthread_mutex_unlock(&keys->lock);
}

static size_t take_removed(struct new_keys *keys, struct token_key out[NEW_KEYS_MAX])
{
	size_t count = 0;

	pthread_mutex_lock(&keys->lock);
	for (size_t i = 0; i < NEW_KEYS_MAX; i++)
		if (keys->list[i].is_removed) {
			out[count++] = keys->list[i].key;
			keys->list[i] = (struct new_key){ .slot = 0 };
		}
	keys->has_removed = false;
	pthread_mutex_unlock(&keys->lock);

	return count;
}

bool new_keys_have_removed(const struct new_keys *keys)
{
	return keys->has_removed;
}

bool new_keys_clean(struct new_keys *keys)
{
	struct token_key removed[NEW_KEYS_MAX];
	size_t count = keys->has_removed ? take_removed(keys, removed) : 0;
	for (size_t i = 0; i < count; i++)
		token_key_destroy(keys->token, &removed[i]);
	return count > 0;
}
