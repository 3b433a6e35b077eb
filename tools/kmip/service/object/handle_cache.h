/* Caches the PKCS#11 handles of recently read objects by their KMIP identifiers, which saves a
 * search. All connections share the cache, because many clients connect for each request.
 *
 * A cached handle may be outdated, or be that of another group's object. object_read detects both.
 * Any thread may call these functions. */
#pragma once
#include "common/base/crypto/digest.h"
#include <p11-kit/pkcs11.h>
#include <pthread.h>

#define KMIP_HANDLES_MAX 4096

struct kmip_handle_entry {
	uint8_t id_hash[SHA256_SIZE];
	CK_OBJECT_HANDLE handle;
};

struct kmip_handles {
	pthread_mutex_t lock;

	/* The first two bytes of an identifier's hash select its entry. */
	struct kmip_handle_entry entries[KMIP_HANDLES_MAX];
};

/* Initialises `cache`, which the caller has zeroed. */
void kmip_handles_init(struct kmip_handles *cache);

/* Stores `handle` under the identifier `id`. That may evict another identifier. */
void kmip_handles_put(struct kmip_handles *cache, const char *id, CK_OBJECT_HANDLE handle);

/* Returns the handle that is stored under `id`, or CK_INVALID_HANDLE. */
CK_OBJECT_HANDLE kmip_handles_get(struct kmip_handles *cache, const char *id);
