/* The key cache: keys loaded into the token as session objects. A private or secret key is
 * unsealed, a public key is made from its attributes. The least recently used key is evicted when
 * the cache is full, or the token has no more memory; a borrowed key never is. */
#pragma once
#include "backend/key/seal.h"
#include "backend/token/background.h"
#include "common/base/id.h"

struct key_cache;
struct loaded_key {
	Craton__Object *object; /* attributes and seal; read only */
	CK_OBJECT_HANDLE handle;
	/* of the token: to be named (token_need) wherever the handle is used */
	uint64_t generation;
	/* of this loading; never given to another key of this cache, as a handle may be */
	uint64_t serial;
	bool is_padded; /* longer in the token than its CKA_VALUE_LEN (length.h) */
			/* the rest is the cache's */
};

struct key_cache *key_cache_create(struct domain *domain, size_t capacity);
void key_cache_destroy(struct key_cache *cache);
/* NULL if the key is not loaded. A short lock, no token call. */
struct loaded_key *key_cache_borrow(struct key_cache *cache, const struct id *id);
/* Loads a key and borrows it; takes `object` in any case. Threads that load the same key at the
 * same time share one loading. `epoch` is key_cache_epoch() from before the object was read: if a
 * key was removed since, this one is not kept after its last borrower. */
CK_RV key_cache_load(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                     struct loaded_key **out);
/* The same for an object whose seal the caller has just checked. */
CK_RV key_cache_load_checked(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                             struct loaded_key **out);
/* Loads a session object's key that this node has just made, without unsealing it; the object is
 * copied. False if the key does not wait any more (new_keys.h): it is loaded when it is used. */
bool key_cache_add_new(struct key_cache *cache, const Craton__Object *object);
uint64_t key_cache_epoch(struct key_cache *cache);
/* If `rv` may say that the token is out of memory, destroys the new keys that wait for their first
 * use, and evicts a quarter of the loaded ones. Tokens that have one session also call it
 * CKR_FUNCTION_FAILED. False if it is another failure, or there are none but borrowed keys. */
bool key_cache_make_room_after(struct key_cache *cache, CK_RV rv);
void key_cache_return(struct key_cache *cache, struct loaded_key *key); /* accepts NULL */
/* From here on the key can't be borrowed. A short lock and no token call, so it never waits for a
 * token that hangs. */
void key_cache_remove(struct key_cache *cache, const struct id *id);
void key_cache_remove_slot(struct key_cache *cache, uint32_t slot);
void key_cache_remove_all(struct key_cache *cache);
/* Evicts the slot's session keys with these ids (ID_SIZE bytes each), unless they are borrowed.
 * Their client has destroyed them. No token call. */
void key_cache_release(struct key_cache *cache, uint32_t slot, struct bytes ids);
/* Destroys evicted and removed keys in the token. Quick if there is nothing to do. */
void key_cache_clean(struct key_cache *cache);
/* For a thread that has just sent a reply: initialises the next MACs of seals, and cleans. On a
 * slow token both run beside the thread's next request. */
void key_cache_tidy(struct key_cache *cache);
/* The token was suspended: threads that wait for another's loading give up
 * (CKR_TOKEN_NOT_PRESENT). */
void key_cache_wake(struct key_cache *cache);
/* `gone` is called with a loaded key's serial before the token may give its handle to another
 * object. One watcher; NULL for none. */
void key_cache_watch(struct key_cache *cache, void (*gone)(void *context, uint64_t serial),
                     void *context);
struct token *key_cache_token(struct key_cache *cache);
struct key_cache_counts {
	uint64_t loaded, hits, misses, evictions;
};
struct key_cache_counts key_cache_counts(struct key_cache *cache);
