/* The slots that readers have read lately. Each request reads its slot several times, and after any
 * commit SQLite would read it from the file again. The cache is off from the first change of a
 * slot's row until that change is committed or rolled back, so it never differs from the file. */
#pragma once
#include "store/directory.h"
#include <pthread.h>

#define SLOT_CACHE_SIZE 64

struct slot_cache {
	pthread_mutex_t lock;
	uint64_t generation; /* odd while the cache is off */
	struct cached_slot {
		struct slot_record record; /* slot 0: unused */
		struct slot_access access;
	} slots[SLOT_CACHE_SIZE];
};

void slot_cache_init(struct slot_cache *cache);
void slot_cache_finish(struct slot_cache *cache);

/* The writer's: before it changes a slot's row, and when its transaction has ended. Both may be
 * repeated. */
void slot_cache_suspend(struct slot_cache *cache);
void slot_cache_resume(struct slot_cache *cache);

/* For any thread. `access` may be NULL; else it is the caller's. After false, read the file and
 * pass *generation to slot_cache_put. */
bool slot_cache_get(struct slot_cache *cache, uint32_t slot, struct slot_record *record,
                    struct slot_access *access, uint64_t *generation);
/* Copies both. Does nothing if a slot may have changed since `generation`. */
void slot_cache_put(struct slot_cache *cache, uint64_t generation, const struct slot_record *record,
                    const struct slot_access *access);
