#include "pkcs11/session/random.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/request.h"
#include "common/base/secret.h"
#include <string.h>

void seed_init(struct seed *seed)
{
	*seed = (struct seed){ .is_given = false };
	pthread_mutex_init(&seed->lock, NULL);
}

void seed_finish(struct seed *seed)
{
	secret_wipe(seed->pool, sizeof seed->pool);
	pthread_mutex_destroy(&seed->lock);
}

/* "C_SeedRandom mixes additional seed material into the token's random number generator": a new
 * seed is hashed together with all earlier seeds. */
void seed_add(struct seed *seed, struct bytes more)
{
	pthread_mutex_lock(&seed->lock);
	struct bytes parts[] = { { seed->pool, sizeof seed->pool }, more };
	sha256(parts, 2, seed->pool);
	seed->is_given = true;
	pthread_mutex_unlock(&seed->lock);
}

/* XORs the bytes with a stream made from the pool, then replaces the pool by its hash, so that
 * earlier output cannot be computed from the new pool. */
static void mix_seed_locked(struct seed *seed, uint8_t *random, size_t size)
{
	uint8_t block[SHA256_SIZE];
	uint64_t count = 0;
	struct bytes parts[] = { { &count, sizeof count }, { seed->pool, sizeof seed->pool } };
	for (size_t i = 0; i < size; i++) {
		if (i % sizeof block == 0) {
			count++;
			sha256(parts, 2, block);
		}
		random[i] ^= block[i % sizeof block];
	}
	count = 0;
	sha256(parts, 2, seed->pool);
	secret_wipe(block, sizeof block);
}

void seed_mix(struct seed *seed, uint8_t *random, size_t size)
{
	pthread_mutex_lock(&seed->lock);
	if (seed->is_given)
		mix_seed_locked(seed, random, size);
	pthread_mutex_unlock(&seed->lock);
}

/* ---- from a member's token */

#define PORTION_MAX (64u << 10)  /* bytes of one request */
#define SIZE_ABSURD (256u << 20) /* bytes of one C_GenerateRandom call */

static CK_RV request_portion(struct session *session, CK_BYTE_PTR out, size_t size)
{
	struct request request = REQUEST_INIT;
	Craton__Random body = CRATON__RANDOM__INIT;
	Craton__Reply *reply;
	body.size = (uint32_t)size;
	request.message.body_case = CRATON__REQUEST__BODY_RANDOM;
	request.message.random = &body;
	CK_RV rv = request_send(session->library, &request, CRATON__REPLY__BODY_RANDOM, &reply);
	if (rv == CKR_OK && reply->random->data.len != size)
		rv = failure_reject_length();
	if (rv == CKR_OK) {
		memcpy(out, reply->random->data.data, size);
		seed_mix(&session->library->seed, out, size);
	}
	reply_free(reply);
	return rv;
}

CK_RV random_request(struct session *session, CK_BYTE_PTR out, CK_ULONG size)
{
	CK_RV rv = !out || size > SIZE_ABSURD ? CKR_ARGUMENTS_BAD : CKR_OK;
	while (rv == CKR_OK && size) {
		size_t portion = size < PORTION_MAX ? size : PORTION_MAX;
		rv = request_portion(session, out, portion);
		out += portion;
		size -= portion;
	}
	return rv;
}
