/* Keeps newly created keys in the token until their first use. Most keys are used soon after their
 * creation, and unsealing a key (unwrapping its stored form into the token) costs as much as many
 * signatures. SoftHSM takes 0.1 ms for an AES key, 1 ms for an EC key and 2.5 ms for an RSA key.
 *
 * The keys are session objects of a keeper session (token.h), like the keys in the key cache. At
 * most 32 keys wait. None is kept if all calls share a single session, because that session may
 * have room for only a few objects. Only backend/ uses this header. */
#pragma once
#include "backend/token/pool/background.h"
#include "common/base/id.h"
#include "common/messages/craton.pb-c.h"

/* A key in the token. It is an object of a keeper session (token.h), which stays open until the
 * token is restarted. */
struct token_key {
	CK_OBJECT_HANDLE handle;

	/* The value of token_generation when the key was created. The handle is invalid after a
	 * restart of the token has changed that value. */
	uint64_t generation;
};

/* Destroys `key` in the token. Does nothing and returns CKR_OK if the token is suspended, or was
 * restarted after the key was created. */
CK_RV token_key_destroy(struct token *token, const struct token_key *key);

/* The new keys of one token that wait for their first use. */
struct new_keys;

/* Creates an empty set of new keys. Returns NULL if memory runs out. */
struct new_keys *new_keys_create(struct token *token, struct background *background);

/* Destroys the waiting keys in the token, and frees `keys`. Accepts NULL. */
void new_keys_destroy(struct new_keys *keys);

/* Keeps `key` in the token for its first use, and takes ownership of it. `object` is the sealed
 * (wrapped) form of the same key. The oldest key is destroyed if too many wait. */
void new_keys_add(struct new_keys *keys, const Craton__Object *object, const struct token_key *key);

/* Finds the waiting key whose sealed (wrapped) form is `object`, and passes its ownership to the
 * caller in `*out`. Returns false if there is no such key. The key is found by the object's MAC,
 * which covers the key, its owner and all attributes. The caller must know that this MAC is
 * valid. */
bool new_keys_take(struct new_keys *keys, const Craton__Object *object, struct token_key *out);

/* Marks waiting keys as removed, so that new_keys_take does not return them. It selects the key
 * with this `id`, the keys of this `slot`, or all keys if both are NULL. It takes only a short lock
 * and makes no token call. new_keys_clean destroys the keys later. */
void new_keys_remove(struct new_keys *keys, const struct id *id, const uint32_t *slot);

/* Returns true if there are removed keys for new_keys_clean to destroy. */
bool new_keys_have_removed(const struct new_keys *keys);

/* Destroys the keys in the token that new_keys_remove has marked. Returns false if there were none.
 * The calling thread must not hold a keeper session (token_keeper_enter). */
bool new_keys_clean(struct new_keys *keys);
