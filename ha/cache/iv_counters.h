/* The counters from which CKG_GENERATE_COUNTER takes the IVs of a session key (PKCS#11 Current
 * Mechanisms 3.0, 2.11.6). They give no IV twice, whichever operation, session or thread asks.
 *
 * Each fixed part counts from zero. A short fixed part covers the IVs of the longer ones that begin
 * with it, so a counter skips the IVs that another has given.
 *
 * All functions are thread-safe. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "ha/table.h"
#include <pthread.h>

/* The size in bytes of the longest IV. */
#define IV_COUNTERS_SIZE_MAX 256

/* The reference-counted counters of one key value. */
struct iv_counters;

/* The counters of a slot's session keys. It must outlive them. */
struct iv_registry {
	/* Guards `by_key` and all counters. */
	pthread_mutex_t lock;

	struct table by_key;
};

void iv_registry_init(struct iv_registry *registry);
void iv_registry_finish(struct iv_registry *registry);

/* Returns a reference to the counters of the key that `key_name` identifies, and creates them if no
 * reference exists. Returns NULL if memory runs out. */
struct iv_counters *iv_counters_share(struct iv_registry *registry, struct bytes key_name);

/* These functions take and drop a reference. `counters` may be NULL. */
struct iv_counters *iv_counters_hold(struct iv_counters *counters);
void iv_counters_release(struct iv_counters *counters);

/* Keeps the first `fixed_bits` bits of the `size` bytes at `iv`, and sets the others to the lowest
 * number that makes a new IV. Returns ERR_TOO_BIG if none is left, or ERR_NO_MEMORY. `iv` is then
 * unchanged. */
enum err iv_counters_take_next(struct iv_counters *counters, uint8_t *iv, size_t size,
                               size_t fixed_bits);
