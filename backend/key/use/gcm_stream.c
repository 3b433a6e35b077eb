#include "backend/key/use/gcm_stream.h"
#include <string.h>

#define IV_SIZE 12
#define BLOCK_SIZE 16
#define FIRST_COUNTER 2 /* 1 is for the tag */

bool gcm_stream_is_possible(const CK_MECHANISM *mechanism)
{
	static const uint8_t zeros[IV_SIZE];
	const CK_GCM_PARAMS *gcm = mechanism->mechanism == CKM_AES_GCM ? mechanism->pParameter : NULL;
	return gcm && gcm->ulIvLen == IV_SIZE && memcmp(gcm->pIv, zeros, IV_SIZE) != 0;
}

static CK_AES_CTR_PARAMS make_counter(const CK_GCM_PARAMS *gcm, size_t block)
{
	CK_AES_CTR_PARAMS counter = { .ulCounterBits = 32 };
	memcpy(counter.cb, gcm->pIv, IV_SIZE);
	for (size_t i = 0; i < BLOCK_SIZE - IV_SIZE; i++)
		counter.cb[BLOCK_SIZE - 1 - i] = (uint8_t)((FIRST_COUNTER + block) >> 8 * i);
	return counter;
}

/* In whole blocks, because some tokens take no others. */
CK_RV gcm_stream_encrypt(struct token *token, const CK_MECHANISM *mechanism, const struct loaded_key *key, struct bytes plain, size_t start, struct buf *out)
{
	static const uint8_t zeros[BLOCK_SIZE];
	size_t known = start % BLOCK_SIZE, size = plain.size - start, filling = (BLOCK_SIZE - plain.size % BLOCK_SIZE) % BLOCK_SIZE;
	CK_AES_CTR_PARAMS counter = make_counter(mechanism->pParameter, start / BLOCK_SIZE);
	CK_MECHANISM ctr = { CKM_AES_CTR, &counter, sizeof counter };
	struct buf blocks, encrypted;
	buf_init(&blocks, known + size + filling);
	buf_init(&encrypted, known + size + filling + BLOCK_SIZE);
	buf_add(&blocks, (const uint8_t *)plain.data + start - known, known + size);
	buf_add(&blocks, zeros, filling);
	CK_RV rv = blocks.failed ? CKR_HOST_MEMORY : operate(token, CRATON__CRYPT_KIND__ENCRYPT, &ctr, key, blocks.data, blocks.size, NULL, 0, &encrypted);
	if (rv == CKR_OK && encrypted.size != blocks.size)
		rv = CKR_DEVICE_ERROR;
	if (rv == CKR_OK)
		buf_add(out, encrypted.data + known, size);
	buf_finish(&blocks);
	buf_finish(&encrypted);
	return rv;
}
