#include "tools/kmip/service/object/handle_cache.h"
#include <string.h>

/* Writes the hash of `id` to `hash`, and returns the index of the one entry that can hold it. */
static size_t hash_identifier(const char *id, uint8_t hash[SHA256_SIZE])
{
	sha256(&(struct bytes){ id, strlen(id) }, 1, hash);

	return (size_t)(hash[0] << 8 | hash[1]) % KMIP_HANDLES_MAX;
}

void kmip_handles_init(struct kmip_handles *cache)
{
	pthread_mutex_init(&cache->lock, NULL);
}

void kmip_handles_put(struct kmip_handles *cache, const char *id, CK_OBJECT_HANDLE handle)
{
	struct kmip_handle_entry entry = { .handle = handle };
	size_t index = hash_identifier(id, entry.id_hash);

	pthread_mutex_lock(&cache->lock);
	cache->entries[index] = entry;
	pthread_mutex_unlock(&cache->lock);
}

CK_OBJECT_HANDLE kmip_handles_get(struct kmip_handles *cache, const char *id)
{
	uint8_t hash[SHA256_SIZE];
	size_t index = hash_identifier(id, hash);

	pthread_mutex_lock(&cache->lock);
	struct kmip_handle_entry entry = cache->entries[index];
	pthread_mutex_unlock(&cache->lock);

	if (memcmp(entry.id_hash, hash, sizeof hash) != 0)
		return CK_INVALID_HANDLE;

	return entry.handle;
}
