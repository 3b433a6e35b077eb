/* Keys just made, waiting in the token for their first use. Unsealing a key costs as much as many
 * signatures (SoftHSM: 0.1 ms for an AES, 1 ms for an EC, 2.5 ms for an RSA key), and most keys are
 * used soon after they were made. The keeper's session owns them, as it owns the keys of the cache;
 * at most 32 wait, and none where all calls share that session, for it may have room for few
 * objects. Inside backend/ only. */
#pragma once
#include "backend/token/background.h"
#include "common/base/id.h"
#include "common/messages/craton.pb-c.h"

/* A session object of the keeper's session. */
struct token_key {
	CK_OBJECT_HANDLE handle;
	uint64_t generation; /* of the token: the handle means nothing in another one */
};
/* Destroys it, unless the token is suspended or was restarted since. */
CK_RV token_key_destroy(struct token *token, const struct token_key *key);

struct new_keys;

/* NULL without memory */
struct new_keys *new_keys_create(struct token *token, struct background *background);
void new_keys_destroy(struct new_keys *keys); /* accepts NULL */

/* Keeps a key that was sealed as `object`; its owner from here on. The oldest key is destroyed if
 * too many wait. */
void new_keys_add(struct new_keys *keys, const Craton__Object *object, const struct token_key *key);
/* Gives the key that was sealed as `object` to the caller; false if it does not wait here. It is
 * found by its MAC, which names key, owner and every attribute: the caller knows that the object's
 * MAC is right. */
bool new_keys_take(struct new_keys *keys, const Craton__Object *object, struct token_key *out);
/* Keys of one object, of one slot, or all (both NULL) will not be taken any more. A short lock, no
 * token call. */
void new_keys_remove(struct new_keys *keys, const struct id *id, const uint32_t *slot);
bool new_keys_have_removed(const struct new_keys *keys);
/* Destroys the removed keys; false if there were none. Not for a thread that is in the keeper's
 * session. */
bool new_keys_clean(struct new_keys *keys);
