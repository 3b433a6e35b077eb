/* Random bytes, and the application's seed for them (C_SeedRandom). Each member has a random
 * generator of its own, and a seed given to one member would have no effect when another member
 * serves. So the library mixes the seed into the random bytes of every member, which cannot make
 * them weaker. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct session;

struct seed {
	pthread_mutex_t lock;
	bool is_given;
	uint8_t pool[SHA256_SIZE];
};
void seed_init(struct seed *seed);
void seed_finish(struct seed *seed);
void seed_add(struct seed *seed, struct bytes more);
/* Mixes the seed into random bytes, in place. */
void seed_mix(struct seed *seed, uint8_t *random, size_t size);

/* Random bytes from a member's token, with the seed mixed in. */
CK_RV random_request(struct session *session, CK_BYTE_PTR out, CK_ULONG size);
