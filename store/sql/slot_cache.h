/* A cache of recently read slots. Each request reads its slot several times, and after every commit
 * SQLite would read the slot from the file again.
 *
 * The cache is emptied and switched off before a slot's row is changed, and stays off until that
 * change is committed or rolled back. So it never differs from the committed database. All
 * functions except slot_cache_init and slot_cache_finish are thread-safe. */
#pragma once
#include "store/directory.h"
#include <pthread.h>

/* The number of entries in the cache. A slot uses the entry at its id modulo this number. */
#define SLOT_CACHE_SIZE 64

struct slot_cache {
	/* Guards all other fields. */
	pthread_mutex_t lock;

	/* A counter that grows each time the cache is switched off or on. It is odd while the cache
	 * is off. */
	uint64_t generation;

	struct cached_slot {
		/* The cached slot. record.slot is 0 if the entry is unused. */
		struct slot_record record;

		/* The cache's own copy of the slot's access list. */
		struct slot_access access;
	} slots[SLOT_CACHE_SIZE];
};

/* Initialises `cache` as empty and switched on. */
void slot_cache_init(struct slot_cache *cache);

/* Frees the cached access lists, and destroys the lock. */
void slot_cache_finish(struct slot_cache *cache);

/* Empties the cache and switches it off. The directory's writer calls this before it changes a
 * slot's row. Does nothing if the cache is off already. */
void slot_cache_suspend(struct slot_cache *cache);

/* Switches the cache on again. The directory's writer calls this when its transaction has ended.
 * Does nothing if the cache is on already. */
void slot_cache_resume(struct slot_cache *cache);

/* Copies `slot` from the cache into `record`, and returns true. Unless `access` is NULL, it gets a
 * copy of the access list, which the caller frees with slot_access_finish.
 *
 * Returns false if the slot is not cached, or if memory runs out. The caller then reads the slot
 * from the database, and passes it to slot_cache_put together with *generation. */
bool slot_cache_get(struct slot_cache *cache, uint32_t slot, struct slot_record *record,
                    struct slot_access *access, uint64_t *generation);

/* Stores copies of `record` and `access` in the cache. `generation` comes from the slot_cache_get
 * that missed. Does nothing if any slot may have changed since that call. */
void slot_cache_put(struct slot_cache *cache, uint64_t generation, const struct slot_record *record,
                    const struct slot_access *access);
