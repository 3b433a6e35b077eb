/* The key cache keeps track of the keys that the node has loaded into its token as session objects.
 * A private or secret key is loaded by unsealing it, which unwraps its stored form under a domain
 * key. A public key is created from its attributes.
 *
 * A thread borrows a key while it uses it. The least recently used key is evicted when the cache is
 * full, or when the token runs out of memory. A borrowed key is never evicted. Any thread may use
 * the cache.
 *
 * The cache also remembers where resident keys are. Those belong to the token's owner, so evicting
 * one only forgets it. */
#pragma once
#include "backend/key/seal.h"
#include "backend/token/pool/background.h"
#include "common/base/id.h"
#include <openssl/types.h>

struct key_cache;
struct source_key;

/* A key that is loaded into the token. It belongs to the cache, and is valid until the borrower
 * calls key_cache_return. */
struct loaded_key {
	/* The key's attributes and its sealed (wrapped) value. Borrowers must not change them. */
	Craton__Object *object;

	CK_OBJECT_HANDLE handle;

	/* The token's restart counter (token_generation) when the key was loaded. A caller that
	 * uses `handle` puts this value in token_need.generation, so that borrowing a session fails
	 * if the token has been restarted since. */
	uint64_t generation;

	/* A number that identifies this loading of the key. Unlike a handle, it is never reused for
	 * another key of this cache. */
	uint64_t serial;

	/* True if the key in the token has extra zeros at its end, and so is longer than its
	 * CKA_VALUE_LEN (backend/key/length.h). */
	bool is_padded;

	/* True for a resident key in the node's second token. `handle` is then 0, and `generation`
	 * means nothing. */
	bool is_in_second_token;

	/* The owner's object if this is a resident key (backend/key/resident/source_key.h), and
	 * otherwise NULL. */
	struct source_key *resident;

	/* The result of the last check of a session copy's source, or 0 before the first
	 * (node/object/session_copy.h). */
	_Atomic uint64_t source_check;

	/* The decoded public key and a context that verifies with it, once a check has needed them
	 * (backend/selftest/result_check.h). */
	EVP_PKEY *_Atomic public_key;
	EVP_PKEY_CTX *_Atomic verification;
};

/* Creates an empty cache for up to `capacity` keys in the token of `domain`. Returns NULL if memory
 * runs out. */
struct key_cache *key_cache_create(struct domain *domain, size_t capacity);

/* Destroys the cached keys in the token, and frees the cache. No key may still be borrowed. Accepts
 * NULL. */
void key_cache_destroy(struct key_cache *cache);

/* Borrows the loaded key with this `id`, or returns NULL if it is not loaded. The caller gives it
 * back with key_cache_return. This takes only a short lock, and makes no token call. */
struct loaded_key *key_cache_borrow(struct key_cache *cache, const struct id *id);

/* Verifies the MAC of the stored key `object`, loads the key into the token, and borrows it as
 * `*out`. The cache takes ownership of `object`, even after a failure. Threads that load the same
 * key at the same time share one loading.
 *
 * `epoch` is the cache's count of removals (key_cache_epoch) from before the caller read `object`.
 * If the count has changed, an application may have deleted this key in between. The key then stays
 * loaded only until the caller gives it back with key_cache_return. */
CK_RV key_cache_load(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                     struct loaded_key **out);

/* Loads and borrows a key as key_cache_load does, but skips the verification of its MAC. The caller
 * must just have verified it with seal_check. */
CK_RV key_cache_load_checked(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                             struct loaded_key **out);

/* Adds the resident key `object`, which the caller has proved to be `source`, and borrows it as
 * `*out`. The cache takes over `object` and the reference to `source`, even after a failure.
 * `epoch` is as for key_cache_load. The function makes no token call. */
CK_RV key_cache_add_resident(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                             struct source_key *source, struct loaded_key **out);

/* Adds a session key that this node has just created to the cache. The cache takes over the session
 * object that the creation has left in the token (backend/token/new_keys.h), which saves unwrapping
 * the key. The cache copies `object`. Returns false if the key is not in the token any more, or if
 * memory runs out. The key is then loaded when it is first used. */
bool key_cache_add_new(struct key_cache *cache, const Craton__Object *object);

/* Returns a counter that increases with each call of a key_cache_remove function. A caller reads it
 * before it reads a key's object, and passes it to key_cache_load, which can then tell whether a
 * key was removed in between. */
uint64_t key_cache_epoch(struct key_cache *cache);

/* Frees memory in the token if the return code `rv` means that the token is out of memory. That is
 * CKR_DEVICE_MEMORY, or also CKR_FUNCTION_FAILED on a token that the node uses through a single
 * session. This call then evicts a quarter of the cached keys. It also destroys the copies of newly
 * created keys that were left in the token to speed up their first use. Returns true if keys were
 * destroyed, so that a retry may succeed. */
bool key_cache_make_room_after(struct key_cache *cache, CK_RV rv);

/* Gives a borrowed key back to the cache. Accepts a `key` of NULL. */
void key_cache_return(struct key_cache *cache, struct loaded_key *key);

/* Removes the key with this `id` from the cache, so that it cannot be borrowed again.
 * key_cache_clean later destroys it in the token. This function takes only a short lock and makes
 * no token call, so a hanging token cannot block it. */
void key_cache_remove(struct key_cache *cache, const struct id *id);

/* Removes all keys of `slot` from the cache, as key_cache_remove does for one key. */
void key_cache_remove_slot(struct key_cache *cache, uint32_t slot);

/* Removes all keys from the cache, as key_cache_remove does for one key. */
void key_cache_remove_all(struct key_cache *cache);

/* Removes keys from the cache because the application has destroyed them. `ids` holds their ids of
 * ID_SIZE bytes each, of which at most 64 are read. Only session keys of `slot` that no thread has
 * borrowed are removed. The function makes no token call. */
void key_cache_release(struct key_cache *cache, uint32_t slot, struct bytes ids);

/* Calls C_DestroyObject for the keys that have left the cache, by eviction or removal, but still
 * exist in the token. It returns quickly if there are none. */
void key_cache_clean(struct key_cache *cache);

/* Does the work that can wait until a reply has been sent. It calls C_SignInit in advance for the
 * node's next HMACs, and destroys the token's copies of keys that have left the cache
 * (key_cache_clean). On a slow token both run on background threads, in parallel with the caller's
 * next request. */
void key_cache_tidy(struct key_cache *cache);

/* Wakes the threads that wait for another thread to load a key. Call it after token_shut has taken
 * the token out of service, so that these threads fail with CKR_TOKEN_NOT_PRESENT. */
void key_cache_wake(struct key_cache *cache);

/* Registers the callback `gone`, which gets a loaded key's `serial` just before the key is
 * destroyed in the token. After that the token may reuse the key's handle. There is only one
 * callback, and NULL removes it. */
void key_cache_watch(struct key_cache *cache, void (*gone)(void *context, uint64_t serial),
                     void *context);

/* Returns the token into which the cache loads keys. */
struct token *key_cache_token(struct key_cache *cache);

/* Returns the threads that make calls to that token beside requests. */
struct background *key_cache_background(struct key_cache *cache);

/* The statistics of a key cache. */
struct key_cache_counts {
	/* `loaded` is the current number of keys in the cache. The other fields are totals since
	 * the cache was created. */
	uint64_t loaded, hits, misses, evictions;
};

/* Returns the cache's current statistics. */
struct key_cache_counts key_cache_counts(struct key_cache *cache);

/* The maximum number of damaged keys that the cache remembers. */
#define DAMAGED_KEYS_MAX 256

/* A stored key that could not be loaded because its seal is damaged. */
struct damaged_key {
	uint32_t slot;
	struct id id;
};

/* Returns the number of damaged keys, and copies up to `count_max` of them to `out`. A key is
 * forgotten when it is loaded after all, or when a key_cache_remove function covers it. Session
 * keys, and keys that the token does not support, never count. No token call is made. */
size_t key_cache_list_damaged(struct key_cache *cache, struct damaged_key *out, size_t count_max);

/* Adds `key` to the damaged keys or forgets it, after its seal was opened outside the cache.
 * `epoch` is from before the object was read, so that a key destroyed since is not added. */
void key_cache_note_opening(struct key_cache *cache, uint64_t epoch, struct damaged_key key,
                            bool is_damaged);
