#include "backend/key/format/rfc5649.h"
#include <limits.h>
#include <openssl/evp.h>
#include <openssl/modes.h>
#include <string.h>

#define SEMIBLOCK_SIZE 8
#define BLOCK_SIZE 16

size_t rfc5649_pad_size(size_t size)
{
	return (size + SEMIBLOCK_SIZE - 1) / SEMIBLOCK_SIZE * SEMIBLOCK_SIZE;
}

/* Wraps or unwraps `in` with OpenSSL. Returns the number of bytes written to `out`, or 0 on
 * failure. */
static size_t run_cipher(const struct secret *key, bool wraps, struct bytes in, uint8_t *out)
{
	int size = 0;
	EVP_CIPHER *cipher = EVP_CIPHER_fetch(digest_context(), "AES-256-WRAP-PAD", NULL);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	bool is_done = cipher && context && key->size == RFC5649_KEY_SIZE &&
	               in.size <= INT_MAX - BLOCK_SIZE &&
	               EVP_CipherInit_ex2(context, cipher, key->data, NULL, wraps, NULL) == 1 &&
	               EVP_CipherUpdate(context, out, &size, in.data, (int)in.size) == 1;

	EVP_CIPHER_CTX_free(context);
	EVP_CIPHER_free(cipher);
	return is_done && size > 0 ? (size_t)size : 0;
}

CK_RV rfc5649_wrap(const struct secret *key, struct bytes value, struct buf *out)
{
	size_t size = rfc5649_pad_size(value.size) + SEMIBLOCK_SIZE;
	uint8_t *wrapped = buf_extend(out, size);
	return wrapped && run_cipher(key, true, value, wrapped) == size ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV rfc5649_unwrap(const struct secret *key, struct bytes wrapped, struct secret **out)
{
	struct secret *value = secret_create(NULL, wrapped.size);
	if (!value)
		return CKR_HOST_MEMORY;

	value->size = run_cipher(key, false, wrapped, value->data);
	if (value->size == 0) {
		secret_destroy(value);
		return CKR_ENCRYPTED_DATA_INVALID;
	}

	*out = value;
	return CKR_OK;
}

/* The context of encrypt_block, the callback through which OpenSSL's key wrap encrypts in the
 * token. */
struct token_cipher {
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key;
	CK_RV *rv; /* the first failure, after which the token is not called again */
};

static void encrypt_block(const unsigned char in[BLOCK_SIZE], unsigned char out[BLOCK_SIZE],
                          const void *context)
{
	const struct token_cipher *cipher = context;
	CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 };
	CK_BYTE block[BLOCK_SIZE];
	CK_ULONG size = BLOCK_SIZE;
	memcpy(block, in, sizeof block);

	if (*cipher->rv == CKR_OK)
		*cipher->rv = cipher->p11->C_EncryptInit(cipher->session, &ecb, cipher->key);
	if (*cipher->rv == CKR_OK)
		*cipher->rv = cipher->p11->C_Encrypt(cipher->session, block, sizeof block, out,
		                                     &size);
	if (*cipher->rv == CKR_OK && size != BLOCK_SIZE)
		*cipher->rv = CKR_DEVICE_ERROR;

	secret_wipe(block, sizeof block);
}

/* Wraps `value` by RFC 5649 under the token's AES `key`. OpenSSL runs the algorithm, and the token
 * encrypts each block. OpenSSL works in place, so a failure leaves parts of the plaintext in its
 * output. That output is therefore locked memory, and is copied to `out` only after a success. */
CK_RV rfc5649_wrap_by_ecb(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                          struct bytes value, struct buf *out)
{
	CK_RV rv = CKR_OK;
	struct token_cipher cipher = { p11, session, key, &rv };
	struct secret *wrapped = secret_create(NULL, rfc5649_pad_size(value.size) + SEMIBLOCK_SIZE);
	if (!wrapped)
		return CKR_HOST_MEMORY;

	if (CRYPTO_128_wrap_pad(&cipher, NULL, wrapped->data, value.data, value.size,
	                        encrypt_block) != wrapped->size)
		rv = CKR_KEY_SIZE_RANGE;
	if (rv == CKR_OK)
		buf_add(out, wrapped->data, wrapped->size);

	secret_destroy(wrapped);
	return rv == CKR_OK && out->failed ? CKR_HOST_MEMORY : rv;
}
