#include "store/sql/slot_cache.h"

static void clear_entry(struct cached_slot *entry)
{
	slot_access_finish(&entry->access);
	*entry = (struct cached_slot){ .record.slot = 0 };
}

static bool is_on_locked(const struct slot_cache *cache)
{
	return cache->generation % 2 == 0;
}

void slot_cache_init(struct slot_cache *cache)
{
	*cache = (struct slot_cache){ .generation = 0 };
	pthread_mutex_init(&cache->lock, NULL);
}

void slot_cache_finish(struct slot_cache *cache)
{
	slot_cache_suspend(cache);
	pthread_mutex_destroy(&cache->lock);
}

void slot_cache_suspend(struct slot_cache *cache)
{
	pthread_mutex_lock(&cache->lock);
	if (is_on_locked(cache)) {
		cache->generation++;
		for (size_t i = 0; i < SLOT_CACHE_SIZE; i++)
			if (cache->slots[i].record.slot)
				clear_entry(&cache->slots[i]);
	}
	pthread_mutex_unlock(&cache->lock);
}

void slot_cache_resume(struct slot_cache *cache)
{
	pthread_mutex_lock(&cache->lock);
	if (!is_on_locked(cache))
		cache->generation++;
	pthread_mutex_unlock(&cache->lock);
}

bool slot_cache_get(struct slot_cache *cache, uint32_t slot, struct slot_record *record,
                    struct slot_access *access, uint64_t *generation)
{
	const struct cached_slot *entry = &cache->slots[slot % SLOT_CACHE_SIZE];

	pthread_mutex_lock(&cache->lock);
	*generation = cache->generation;
	bool is_found = slot && entry->record.slot == slot;
	if (is_found)
		*record = entry->record;
	if (is_found && access) {
		enum err err = slot_access_copy(access, entry->access.allowed, entry->access.count);
		is_found = err == ERR_OK;
	}
	pthread_mutex_unlock(&cache->lock);

	return is_found;
}

void slot_cache_put(struct slot_cache *cache, uint64_t generation, const struct slot_record *record,
                    const struct slot_access *access)
{
	struct cached_slot *entry = &cache->slots[record->slot % SLOT_CACHE_SIZE];

	pthread_mutex_lock(&cache->lock);
	if (is_on_locked(cache) && generation == cache->generation) {
		clear_entry(entry);
		if (slot_access_copy(&entry->access, access->allowed, access->count) == ERR_OK)
			entry->record = *record;
	}
	pthread_mutex_unlock(&cache->lock);
}
