#include "backend/key/use/key_cache.h"
#include "backend/domain/domain_private.h"
#include "backend/key/check/opening.h"
#include "backend/key/check/pair_test.h"
#include "backend/key/resident/source_key.h"
#include "backend/key/use/key_table.h"
#include "backend/key/seal_private.h"
#include "backend/token/answer.h"
#include "backend/token/pool/share.h"
#include "common/base/log/log.h"
#include <assert.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdlib.h>

/* A key's excess is the number of bytes by which its serialised object exceeds USUAL_KEY_SIZE.
 * Ordinary keys have none: even an RSA-16384 key needs less than half of that size. EXCESS_MAX
 * limits the total excess of all cached keys. */
#define USUAL_KEY_SIZE (32u << 10)
#define EXCESS_MAX (32u << 20)

/* The greatest number of keys that one request can release from the cache. */
#define RELEASES_MAX 64

struct key_cache {
	struct domain *domain;
	size_t capacity;

	/* Guards all fields below. */
	pthread_mutex_t lock;

	/* Signalled when the loading of a key has ended, and by key_cache_wake. */
	pthread_cond_t loaded;

	struct key_table table;

	/* The entries that have left the table, until key_cache_clean destroys their keys. */
	struct entry *removed;

	/* Increases with each call of a key_cache_remove function. A thread that loads a key uses
	 * it to notice that the key may have been destroyed in the meantime. */
	uint64_t epoch;

	uint64_t last_serial;
	struct key_cache_counts counts;
	void (*gone)(void *context, uint64_t serial);
	void *gone_context;

	/* False whenever `removed` has entries. It may be read without the lock. */
	_Atomic bool is_clean;

	size_t damaged_count;
	struct damaged_key damaged[DAMAGED_KEYS_MAX];
};

struct key_cache *key_cache_create(struct domain *domain, size_t capacity)
{
	struct key_cache *cache = calloc(1, sizeof *cache);
	if (!cache)
		return NULL;

	cache->domain = domain;
	cache->capacity = capacity ? capacity : 1;
	cache->epoch = 1;
	if (!key_table_init(&cache->table, cache->capacity)) {
		free(cache);
		return NULL;
	}

	pthread_mutex_init(&cache->lock, NULL);
	pthread_cond_init(&cache->loaded, NULL);
	return cache;
}

void key_cache_destroy(struct key_cache *cache)
{
	if (!cache)
		return;

	key_cache_remove_all(cache);
	key_cache_clean(cache);

	pthread_cond_destroy(&cache->loaded);
	pthread_mutex_destroy(&cache->lock);
	key_table_finish(&cache->table);
	free(cache);
}

/* ---- Removing entries, and destroying their keys in the token */

static void discard_locked(struct key_cache *cache, struct entry *entry)
{
	entry->next = cache->removed;
	cache->removed = entry;
	cache->is_clean = false;
}

/* Takes `entry` out of the table. If it is still borrowed, its last borrower later queues it for
 * destruction, in drop_borrower_locked. */
static void remove_locked(struct key_cache *cache, struct entry *entry)
{
	key_table_remove(&cache->table, entry);
	if (entry->borrowers == 0)
		discard_locked(cache, entry);
}

static void drop_borrower_locked(struct key_cache *cache, struct entry *entry)
{
	if (--entry->borrowers == 0 && !entry->in_table)
		discard_locked(cache, entry);
}

/* Evicts the least recently used keys until at most `count_max` are left. It also evicts keys that
 * are larger than USUAL_KEY_SIZE, while their bytes beyond that size add up to more than
 * EXCESS_MAX. Borrowed keys are never evicted, so the cache may remain above either limit. */
static void evict_locked(struct key_cache *cache, size_t count_max)
{
	struct entry *entry = cache->table.oldest;
	while (entry && (cache->table.count > count_max || cache->table.excess > EXCESS_MAX)) {
		struct entry *newer = entry->newer;
		if (entry->borrowers == 0 && (cache->table.count > count_max || entry->excess)) {
			remove_locked(cache, entry);
			cache->counts.evictions++;
		}
		entry = newer;
	}
}

static void tell_watcher(struct key_cache *cache, uint64_t serial)
{
	pthread_mutex_lock(&cache->lock);
	void (*gone)(void *, uint64_t) = cache->gone;
	void *context = cache->gone_context;
	pthread_mutex_unlock(&cache->lock);

	if (gone)
		gone(context, serial);
}

static void destroy_entry(struct key_cache *cache, struct entry *entry)
{
	struct token_key key = { entry->key.handle, entry->key.generation };
	tell_watcher(cache, entry->key.serial);

	if (entry->key.resident) {
		source_key_release(entry->key.resident);
	} else if (entry->state == ENTRY_READY) {
		CK_RV rv = token_key_destroy(domain_token(cache->domain), &key);
		if (rv != CKR_OK)
			log_warn("backend", "key eviction failed rv=%s", answer_name(rv).text);
	}

	EVP_PKEY_CTX_free(entry->key.verification);
	EVP_PKEY_free(entry->key.public_key);
	craton__object__free_unpacked(entry->key.object, NULL);
	free(entry);
}

void key_cache_clean(struct key_cache *cache)
{
	new_keys_clean(domain_new_keys(cache->domain));
	if (cache->is_clean)
		return;

	pthread_mutex_lock(&cache->lock);
	struct entry *removed = cache->removed;
	cache->removed = NULL;
	cache->is_clean = true;
	pthread_mutex_unlock(&cache->lock);

	while (removed) {
		struct entry *next = removed->next;
		destroy_entry(cache, removed);
		removed = next;
	}
}

static void run_cleaning(void *argument)
{
	key_cache_clean(*(struct key_cache **)argument);
}

void key_cache_tidy(struct key_cache *cache)
{
	static struct job_timer timer;
	domain_prepare_macs(cache->domain);

	if (!cache->is_clean || new_keys_have_removed(domain_new_keys(cache->domain)))
		background_run(domain_background(cache->domain), &timer, run_cleaning, &cache,
		               sizeof(struct key_cache *));
}

bool key_cache_make_room_after(struct key_cache *cache, CK_RV rv)
{
	bool is_single = !token_traits(domain_token(cache->domain)).shares_objects;
	bool is_full = rv == CKR_DEVICE_MEMORY || (rv == CKR_FUNCTION_FAILED && is_single);
	if (!is_full)
		return false;

	new_keys_remove(domain_new_keys(cache->domain), NULL, NULL);
	bool is_room = new_keys_clean(domain_new_keys(cache->domain));

	/* Evict a quarter of the keys, rounded up. */
	pthread_mutex_lock(&cache->lock);
	size_t count = cache->table.count;
	evict_locked(cache, count - (count + 3) / 4);
	if (cache->removed)
		is_room = true;
	pthread_mutex_unlock(&cache->lock);

	key_cache_clean(cache);
	return is_room;
}

/* ---- Borrowing */

/* Looks up the entry for `id`. If the token has been restarted since the key was loaded, the key's
 * handle is invalid. The entry is then removed, and NULL is returned. That does not apply to a key
 * in the second token, which has no handle in the restarted token. */
static struct entry *find_locked(struct key_cache *cache, const struct id *id)
{
	struct entry *entry = key_table_find(&cache->table, id);
	bool is_stale = entry && entry->state == ENTRY_READY &&
	                entry->key.generation != token_generation(domain_token(cache->domain));
	if (!is_stale || entry->key.is_in_second_token)
		return entry;

	remove_locked(cache, entry);
	return NULL;
}

struct loaded_key *key_cache_borrow(struct key_cache *cache, const struct id *id)
{
	pthread_mutex_lock(&cache->lock);
	struct entry *entry = find_locked(cache, id);
	if (entry && entry->state != ENTRY_READY)
		entry = NULL;
	if (entry) {
		entry->borrowers++;
		cache->counts.hits++;
		key_table_touch(&cache->table, entry);
	}
	pthread_mutex_unlock(&cache->lock);

	return entry ? &entry->key : NULL;
}

void key_cache_return(struct key_cache *cache, struct loaded_key *key)
{
	struct entry *entry = (struct entry *)key;
	if (!key)
		return;

	pthread_mutex_lock(&cache->lock);
	assert(entry->borrowers > 0);
	drop_borrower_locked(cache, entry);
	/* The cache may have grown beyond its capacity while its keys were borrowed. */
	evict_locked(cache, cache->capacity);
	pthread_mutex_unlock(&cache->lock);
}

/* ---- Damaged keys */

/* Removes entries from the list of damaged keys: the key with this `id`, the keys of this `slot`,
 * or all keys if both are NULL. */
static void forget_damaged_locked(struct key_cache *cache, const struct id *id,
                                  const uint32_t *slot)
{
	size_t kept = 0;
	for (size_t i = 0; i < cache->damaged_count; i++) {
		struct damaged_key key = cache->damaged[i];
		if ((id && !id_equal(id, &key.id)) || (slot && *slot != key.slot))
			cache->damaged[kept++] = key;
	}
	cache->damaged_count = kept;
}

static void note_opening_locked(struct key_cache *cache, struct damaged_key key, bool is_damaged)
{
	forget_damaged_locked(cache, &key.id, NULL);
	if (is_damaged && cache->damaged_count < DAMAGED_KEYS_MAX)
		cache->damaged[cache->damaged_count++] = key;
}

/* Updates the list of damaged keys after an attempt to load the key of `entry`. A success takes the
 * key off the list, and an invalid seal of a stored key puts it on. An entry that has left the
 * cache's table is not put on, because an application may have destroyed its key. */
static void note_loading_locked(struct key_cache *cache, const struct entry *entry)
{
	bool is_damaged = entry->rv == CKR_ENCRYPTED_DATA_INVALID && entry->in_table &&
	                  entry->key.object->sealed && object_is_stored(entry->key.object);
	if (is_damaged || entry->rv == CKR_OK)
		note_opening_locked(cache, (struct damaged_key){ entry->slot, entry->id },
		                    is_damaged);
}

void key_cache_note_opening(struct key_cache *cache, uint64_t epoch, struct damaged_key key,
                            bool is_damaged)
{
	pthread_mutex_lock(&cache->lock);
	if (!is_damaged || epoch == cache->epoch)
		note_opening_locked(cache, key, is_damaged);
	pthread_mutex_unlock(&cache->lock);
}

size_t key_cache_list_damaged(struct key_cache *cache, struct damaged_key *out, size_t count_max)
{
	pthread_mutex_lock(&cache->lock);
	size_t count = cache->damaged_count;
	for (size_t i = 0; i < count && i < count_max; i++)
		out[i] = cache->damaged[i];
	pthread_mutex_unlock(&cache->lock);
	return count;
}

/* ---- Loading */

static bool is_sealed_class(CK_OBJECT_CLASS class)
{
	return class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
}

static CK_RV load_confirmed_key(struct domain *domain, const Craton__Object *object,
                                struct token_key *out, bool *is_padded)
{
	struct sealed_key sealed = { .domain = domain, .object = object };
	CK_RV rv = token_borrow(domain_token(domain), &sealed.session);
	if (rv != CKR_OK)
		return rv;

	rv = opening_load(&sealed, out, is_padded);
	if (rv == CKR_OK)
		rv = pair_test_confirm_loaded(&sealed, out->handle);
	if (rv != CKR_OK)
		token_key_destroy(domain_token(domain), out);

	token_return(domain_token(domain), sealed.session, rv);
	return rv;
}

/* Loads the key into the token, where it belongs to a keeper session: a permanent session that owns
 * loaded keys. A keeper session is not closed after a failure, so it must never be left with an
 * unfinished operation. The seal's MAC is therefore verified on a session of the pool. */
static CK_RV load_into_token(struct key_cache *cache, const Craton__Object *object, bool is_checked,
                             struct token_key *out, bool *is_padded)
{
	struct token *token = domain_token(cache->domain);
	CK_OBJECT_CLASS class = object_class(object);
	if (class != CKO_PUBLIC_KEY && !is_sealed_class(class))
		return CKR_KEY_HANDLE_INVALID;

	if (is_sealed_class(class) && !is_checked) {
		CK_RV check_rv = seal_check(cache->domain, object);
		if (check_rv != CKR_OK)
			return check_rv;
	}

	/* A key that this node has just created may still be in the token. */
	if (is_sealed_class(class) && new_keys_take(domain_new_keys(cache->domain), object, out))
		return CKR_OK;
	if (is_sealed_class(class) &&
	    (seal_is_lasting(object) || domain_checks_results(cache->domain)))
		return load_confirmed_key(cache->domain, object, out, is_padded);

	CK_SESSION_HANDLE keeper;
	CK_RV rv = token_keeper_enter_any(token, &keeper);
	if (rv != CKR_OK)
		return rv;

	out->generation = token_generation(token);
	if (class == CKO_PUBLIC_KEY)
		rv = load_public_key(token_module(token), keeper, object, &out->handle);
	else
		rv = unseal_for_use(cache->domain, keeper, object, &out->handle, is_padded);
	token_keeper_leave(token);
	return rv;
}

/* Loads the key of a new entry into the token, and wakes the threads that wait for it. Only the
 * thread that has created the entry calls this, without holding the lock. */
static CK_RV load_entry(struct key_cache *cache, struct entry *entry, bool is_checked)
{
	struct token_key key = { .handle = 0 };
	CK_RV rv = load_into_token(cache, entry->key.object, is_checked, &key,
	                           &entry->key.is_padded);
	if (key_cache_make_room_after(cache, rv))
		rv = load_into_token(cache, entry->key.object, is_checked, &key,
		                     &entry->key.is_padded);

	pthread_mutex_lock(&cache->lock);
	entry->key.handle = key.handle;
	entry->key.generation = key.generation;
	entry->state = rv == CKR_OK ? ENTRY_READY : ENTRY_FAILED;
	entry->rv = rv;
	note_loading_locked(cache, entry);

	if (rv != CKR_OK) {
		if (entry->in_table)
			remove_locked(cache, entry);
		drop_borrower_locked(cache, entry);
	}

	pthread_cond_broadcast(&cache->loaded);
	pthread_mutex_unlock(&cache->lock);
	return rv;
}

/* Waits until another thread has loaded the key of `entry`, and returns that thread's result. If
 * the token is suspended, it returns CKR_TOKEN_NOT_PRESENT instead, because the loading thread may
 * be stuck in the token for ever. */
static CK_RV await_loading_locked(struct key_cache *cache, struct entry *entry)
{
	struct token *token = domain_token(cache->domain);
	entry->borrowers++;
	while (entry->state == ENTRY_LOADING && !token_is_shut(token)) {
		int64_t begun_ms = share_begin_wait(token_get_progress(token));
		pthread_cond_wait(&cache->loaded, &cache->lock);
		share_end_wait(begun_ms);
	}

	if (entry->state == ENTRY_READY) {
		cache->counts.hits++;
		return CKR_OK;
	}
	if (entry->state == ENTRY_LOADING) {
		entry->borrowers--; /* the loading thread is still a borrower */
		return CKR_TOKEN_NOT_PRESENT;
	}

	CK_RV rv = entry->rv;
	drop_borrower_locked(cache, entry);
	return rv;
}

static struct entry *entry_create(Craton__Object *object, const struct id *id)
{
	struct entry *entry = calloc(1, sizeof *entry);
	if (!entry)
		return NULL;

	size_t size = craton__object__get_packed_size(object);
	entry->excess = size > USUAL_KEY_SIZE ? size - USUAL_KEY_SIZE : 0;
	entry->key.object = object;
	entry->id = *id;
	entry->slot = object->slot;
	entry->state = ENTRY_LOADING;
	entry->borrowers = 1;
	return entry;
}

static void insert_locked(struct key_cache *cache, struct entry *entry)
{
	key_table_insert(&cache->table, entry);
	evict_locked(cache, cache->capacity);
}

/* Creates the entry for a key that is about to be loaded. If `epoch` is outdated, some key has been
 * removed from the cache since the caller read `object`, and it may have been this key. The entry
 * is then not put into the table. It serves only this caller, so a destroyed key cannot stay
 * cached. */
static struct entry *begin_loading_locked(struct key_cache *cache, uint64_t epoch,
                                          Craton__Object *object, const struct id *id)
{
	struct entry *entry = entry_create(object, id);
	if (!entry)
		return NULL;

	entry->key.serial = ++cache->last_serial;
	cache->counts.misses++;
	if (epoch == cache->epoch)
		insert_locked(cache, entry);
	return entry;
}

static CK_RV load_object(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                         bool is_checked, struct loaded_key **out)
{
	struct id id;
	*out = NULL;
	if (!id_from_bytes(&id, object->id.data, object->id.len)) {
		craton__object__free_unpacked(object, NULL);
		return CKR_ENCRYPTED_DATA_INVALID;
	}

	struct entry *begun = NULL;
	CK_RV rv = CKR_OK;
	pthread_mutex_lock(&cache->lock);
	struct entry *entry = find_locked(cache, &id);
	if (entry) {
		rv = await_loading_locked(cache, entry);
	} else {
		begun = begin_loading_locked(cache, epoch, object, &id);
		entry = begun;
		if (!begun)
			rv = CKR_HOST_MEMORY;
	}
	pthread_mutex_unlock(&cache->lock);

	/* Only a new entry takes ownership of the object. */
	if (begun)
		rv = load_entry(cache, begun, is_checked);
	else
		craton__object__free_unpacked(object, NULL);

	if (rv == CKR_OK)
		*out = &entry->key;
	return rv;
}

CK_RV key_cache_load(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                     struct loaded_key **out)
{
	return load_object(cache, epoch, object, false, out);
}

CK_RV key_cache_load_checked(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                             struct loaded_key **out)
{
	return load_object(cache, epoch, object, true, out);
}

static void make_resident(struct entry *entry, struct source_key *source)
{
	entry->state = ENTRY_READY;
	entry->key.resident = source;
	entry->key.is_in_second_token = source_key_is_in_second_token(source);

	/* For a key in the second token, `handle` stays 0. In the node's own token, that key's
	 * handle could refer to an unrelated object. */
	if (!entry->key.is_in_second_token) {
		entry->key.handle = source_key_get_found(source)->object.handle;
		entry->key.generation = source_key_get_found(source)->object.generation;
	}
}

CK_RV key_cache_add_resident(struct key_cache *cache, uint64_t epoch, Craton__Object *object,
                             struct source_key *source, struct loaded_key **out)
{
	struct id id;
	struct entry *entry = NULL;
	if (id_from_bytes(&id, object->id.data, object->id.len))
		entry = entry_create(object, &id);
	if (!entry) {
		craton__object__free_unpacked(object, NULL);
		source_key_release(source);
		return CKR_HOST_MEMORY;
	}
	make_resident(entry, source);

	pthread_mutex_lock(&cache->lock);
	entry->key.serial = ++cache->last_serial;
	cache->counts.misses++;
	if (epoch == cache->epoch && !find_locked(cache, &id))
		insert_locked(cache, entry);
	pthread_mutex_unlock(&cache->lock);

	*out = &entry->key;
	return CKR_OK;
}

static struct entry *entry_of_new_key(const struct token_key *key, const Craton__Object *object,
                                      const struct id *id)
{
	Craton__Object *copy = object_copy(object);
	struct entry *entry = copy ? entry_create(copy, id) : NULL;
	if (!entry) {
		craton__object__free_unpacked(copy, NULL);
		return NULL;
	}

	entry->key.handle = key->handle;
	entry->key.generation = key->generation;
	entry->state = ENTRY_READY;
	entry->borrowers = 0;
	return entry;
}

bool key_cache_add_new(struct key_cache *cache, const Craton__Object *object)
{
	struct id id;
	if (!id_from_bytes(&id, object->id.data, object->id.len))
		return false;

	struct token_key key;
	if (!new_keys_take(domain_new_keys(cache->domain), object, &key))
		return false;

	struct entry *entry = entry_of_new_key(&key, object, &id);
	if (!entry) {
		token_key_destroy(domain_token(cache->domain), &key);
		return false;
	}

	pthread_mutex_lock(&cache->lock);
	entry->key.serial = ++cache->last_serial;
	insert_locked(cache, entry);
	pthread_mutex_unlock(&cache->lock);
	return true;
}

/* ---- Removing keys that have changed or were destroyed */

uint64_t key_cache_epoch(struct key_cache *cache)
{
	pthread_mutex_lock(&cache->lock);
	uint64_t epoch = cache->epoch;
	pthread_mutex_unlock(&cache->lock);
	return epoch;
}

void key_cache_remove(struct key_cache *cache, const struct id *id)
{
	pthread_mutex_lock(&cache->lock);
	cache->epoch++;
	forget_damaged_locked(cache, id, NULL);
	struct entry *entry = key_table_find(&cache->table, id);
	if (entry)
		remove_locked(cache, entry);
	pthread_mutex_unlock(&cache->lock);

	new_keys_remove(domain_new_keys(cache->domain), id, NULL);
}

/* Removes the destroyed session keys `ids` from the cache, unless they are borrowed. Unlike
 * key_cache_remove, it does not increase cache->epoch, because that would keep out of the cache all
 * keys that other threads are loading. */
void key_cache_release(struct key_cache *cache, uint32_t slot, struct bytes ids)
{
	struct id id;
	for (size_t i = 0; i < ids.size / ID_SIZE && i < RELEASES_MAX; i++) {
		id_from_bytes(&id, (const uint8_t *)ids.data + (i * ID_SIZE), ID_SIZE);

		pthread_mutex_lock(&cache->lock);
		struct entry *entry = key_table_find(&cache->table, &id);
		if (entry && entry->slot == slot && entry->borrowers == 0 &&
		    !object_flag(entry->key.object, CKA_TOKEN, true))
			remove_locked(cache, entry);
		pthread_mutex_unlock(&cache->lock);
	}
}

/* Removes the keys of one slot, or all keys if `slot` is NULL. */
static void remove_slot(struct key_cache *cache, const uint32_t *slot)
{
	pthread_mutex_lock(&cache->lock);
	cache->epoch++;
	forget_damaged_locked(cache, NULL, slot);
	for (struct entry *entry = cache->table.oldest, *newer; entry; entry = newer) {
		newer = entry->newer;
		if (!slot || entry->slot == *slot)
			remove_locked(cache, entry);
	}
	pthread_mutex_unlock(&cache->lock);

	new_keys_remove(domain_new_keys(cache->domain), NULL, slot);
}

void key_cache_remove_slot(struct key_cache *cache, uint32_t slot)
{
	remove_slot(cache, &slot);
}

void key_cache_remove_all(struct key_cache *cache)
{
	remove_slot(cache, NULL);
}

/* ---- Waking, watching and statistics */

void key_cache_wake(struct key_cache *cache)
{
	pthread_mutex_lock(&cache->lock);
	pthread_cond_broadcast(&cache->loaded);
	pthread_mutex_unlock(&cache->lock);
}

void key_cache_watch(struct key_cache *cache, void (*gone)(void *context, uint64_t serial),
                     void *context)
{
	pthread_mutex_lock(&cache->lock);
	cache->gone = gone;
	cache->gone_context = context;
	pthread_mutex_unlock(&cache->lock);
}

struct token *key_cache_token(struct key_cache *cache)
{
	return domain_token(cache->domain);
}

struct background *key_cache_background(struct key_cache *cache)
{
	return domain_background(cache->domain);
}

struct key_cache_counts key_cache_counts(struct key_cache *cache)
{
	pthread_mutex_lock(&cache->lock);
	struct key_cache_counts counts = cache->counts;
	counts.loaded = cache->table.count;
	pthread_mutex_unlock(&cache->lock);
	return counts;
}
