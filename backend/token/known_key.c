#include "backend/token/known_key.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <string.h>

/* ---- AES */

static size_t run_key_wrap(const CK_BYTE *key, bool wraps, const CK_BYTE *in, size_t in_size,
                           CK_BYTE *out)
{
	int size = 0;
	EVP_CIPHER *cipher = EVP_CIPHER_fetch(digest_context(), "AES-256-WRAP-PAD", NULL);
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	if (context)
		EVP_CIPHER_CTX_set_flags(context, EVP_CIPHER_CTX_FLAG_WRAP_ALLOW);

	bool done = cipher && context &&
	            EVP_CipherInit_ex2(context, cipher, key, NULL, wraps, NULL) == 1 &&
	            EVP_CipherUpdate(context, out, &size, in, (int)in_size) == 1;

	EVP_CIPHER_CTX_free(context);
	EVP_CIPHER_free(cipher);
	ERR_clear_error();
	return done && size > 0 ? (size_t)size : 0;
}

size_t known_key_wrap(const CK_BYTE key[KNOWN_KEY_SIZE], const CK_BYTE *in, size_t size,
                      CK_BYTE *out)
{
	return run_key_wrap(key, true, in, size, out);
}

size_t known_key_unwrap(const CK_BYTE key[KNOWN_KEY_SIZE], const CK_BYTE *in, size_t size,
                        CK_BYTE *out)
{
	return run_key_wrap(key, false, in, size, out);
}

/* ---- RSA */

/* Computes the fixed RSA test key from the primes 3 * 2^1022 + 1037 and 7 * 2^1021 + 309. The key
 * is fixed so that none has to be generated each time a token is opened. */
static bool compute_numbers(BN_CTX *context, BIGNUM *n, BIGNUM *e, BIGNUM *d)
{
	BIGNUM *p = BN_CTX_get(context), *q = BN_CTX_get(context), *phi = BN_CTX_get(context);
	return phi && BN_set_word(p, 3) && BN_lshift(p, p, 1022) && BN_add_word(p, 1037) &&
	       BN_set_word(q, 7) && BN_lshift(q, q, 1021) && BN_add_word(q, 309) &&
	       BN_mul(n, p, q, context) && BN_set_word(e, RSA_F4) && BN_sub_word(p, 1) &&
	       BN_sub_word(q, 1) && BN_mul(phi, p, q, context) &&
	       BN_mod_inverse(d, e, phi, context);
}

/* Returns the fixed RSA key as OpenSSL parameters, which the caller frees. Returns NULL if memory
 * runs out. */
static OSSL_PARAM *describe_rsa_key(void)
{
	OSSL_PARAM *params = NULL;
	BN_CTX *context = BN_CTX_new_ex(digest_context());
	if (!context)
		return NULL;

	BN_CTX_start(context);
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	BIGNUM *n = BN_CTX_get(context), *e = BN_CTX_get(context), *d = BN_CTX_get(context);
	if (builder && d && compute_numbers(context, n, e, d) &&
	    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) &&
	    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e) &&
	    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_D, d))
		params = OSSL_PARAM_BLD_to_param(builder);

	OSSL_PARAM_BLD_free(builder);
	BN_CTX_end(context);
	BN_CTX_free(context);
	return params;
}

bool known_key_get_modulus(CK_BYTE out[KNOWN_MODULUS_SIZE])
{
	BIGNUM *n = NULL;
	OSSL_PARAM *params = describe_rsa_key();
	bool done = params &&
	            OSSL_PARAM_get_BN(OSSL_PARAM_locate(params, OSSL_PKEY_PARAM_RSA_N), &n) &&
	            BN_bn2binpad(n, out, KNOWN_MODULUS_SIZE) > 0;

	BN_free(n);
	OSSL_PARAM_free(params);
	return done;
}

static EVP_PKEY *make_rsa_key(void)
{
	EVP_PKEY *key = NULL;
	OSSL_PARAM *params = describe_rsa_key();
	openssl_key_from_params("RSA", EVP_PKEY_KEYPAIR, params, &key);
	OSSL_PARAM_free(params);
	return key;
}

bool known_key_decrypt(const CK_BYTE wrapped[KNOWN_MODULUS_SIZE], CK_BYTE out[KNOWN_KEY_SIZE])
{
	CK_BYTE plain[KNOWN_MODULUS_SIZE];
	size_t size = sizeof plain;
	EVP_PKEY *key = make_rsa_key();
	EVP_PKEY_CTX *context = key ? EVP_PKEY_CTX_new_from_pkey(digest_context(), key, NULL)
	                            : NULL;

	bool done = context && EVP_PKEY_decrypt_init(context) > 0 &&
	            EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) > 0 &&
	            EVP_PKEY_decrypt(context, plain, &size, wrapped, KNOWN_MODULUS_SIZE) > 0 &&
	            size == KNOWN_KEY_SIZE;
	if (done)
		memcpy(out, plain, KNOWN_KEY_SIZE);

	EVP_PKEY_CTX_free(context);
	EVP_PKEY_free(key);
	ERR_clear_error();
	return done;
}
