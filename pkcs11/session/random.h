/* C_GenerateRandom and C_SeedRandom. Random bytes come from the token of a member (a node of the
 * cluster). Each token has its own generator, so a seed given to one member would have no effect
 * when another member serves. The library therefore keeps the seed itself, and mixes it into the
 * random bytes from every member. That cannot make the bytes weaker. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct session;

/* The seed material from the application's C_SeedRandom calls. All sessions share it. */
struct seed {
	pthread_mutex_t lock;

	/* True once the application has called C_SeedRandom. */
	bool is_given;

	/* A hash of all seed material so far. It is hashed again after each use. */
	uint8_t pool[SHA256_SIZE];
};

void seed_init(struct seed *seed);

/* Wipes the seed material and destroys the lock. */
void seed_finish(struct seed *seed);

/* Hashes the seed material `more` together with all earlier material, for C_SeedRandom. */
void seed_add(struct seed *seed, struct bytes more);

/* XORs the `size` bytes at `random`, in place, with a stream that is derived from the seed. It does
 * nothing if the application has given no seed. */
void seed_mix(struct seed *seed, uint8_t *random, size_t size);

/* Fills `out` with `size` random bytes from the members' tokens, with the application's seed mixed
 * in. Returns CKR_ARGUMENTS_BAD if `out` is NULL or `size` exceeds 256 MiB. The other errors are
 * those of request_send. */
CK_RV random_request(struct session *session, CK_BYTE_PTR out, CK_ULONG size);
