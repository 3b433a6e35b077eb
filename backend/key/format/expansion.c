#include "backend/key/format/expansion.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <string.h>

/* The value of OSSL_PKEY_PARAM_ML_DSA_SEED and OSSL_PKEY_PARAM_ML_KEM_SEED, which the headers of
 * OpenSSL before 3.5 lack. */
#define PARAM_SEED "seed"

/* In an ML-KEM private key, the public key is followed by this many bytes: H(ek) and z (FIPS 203,
 * algorithm 16). */
#define ML_KEM_TAIL_SIZE 64

/* Has OpenSSL build a key from `in`, the value of its parameter named `given`. Then reads the key's
 * parameter named `wanted` into `out`, which must yield exactly `size` bytes. */
static CK_RV convert_by_openssl(const struct parameter_set *set, const char *given, struct bytes in,
                                const char *wanted, uint8_t *out, size_t size)
{
	OSSL_PARAM params[] = { OSSL_PARAM_octet_string(given, (void *)(uintptr_t)in.data, in.size),
		                OSSL_PARAM_END };
	EVP_PKEY *key = NULL;
	size_t read = 0;

	ERR_set_mark();
	CK_RV rv = openssl_key_from_params(set->name, EVP_PKEY_KEYPAIR, params, &key);
	if (rv == CKR_OK &&
	    (EVP_PKEY_get_octet_string_param(key, wanted, out, size, &read) != 1 || read != size))
		rv = CKR_FUNCTION_NOT_SUPPORTED;

	EVP_PKEY_free(key);
	ERR_pop_to_mark();
	return rv;
}

CK_RV expansion_compute_private(const struct parameter_set *set, struct bytes seed,
                                struct secret **out)
{
	if (!seed.size || seed.size != set->seed_size)
		return CKR_ATTRIBUTE_VALUE_INVALID;

	struct secret *value = secret_create(NULL, set->private_size);
	CK_RV rv = value ? convert_by_openssl(set, PARAM_SEED, seed, OSSL_PKEY_PARAM_PRIV_KEY,
	                                      value->data, value->size)
	                 : CKR_HOST_MEMORY;

	if (rv == CKR_OK)
		*out = value;
	else
		secret_destroy(value);
	return rv;
}

/* Computes the public key of a post-quantum private key. OpenSSL is tried first, because it also
 * validates the private key. If OpenSSL lacks the algorithm, the public key is copied out of the
 * private value. An ML-KEM value contains it, and an SLH-DSA value ends with it (FIPS 205, 9.1). An
 * ML-DSA value does not contain it, so the result is then CKR_FUNCTION_NOT_SUPPORTED. */
CK_RV expansion_compute_public(const struct parameter_set *set, struct bytes private_value,
                               uint8_t out[PARAMETER_SET_PUBLIC_SIZE_MAX])
{
	if (private_value.size != set->private_size)
		return CKR_ATTRIBUTE_VALUE_INVALID;

	CK_RV rv = convert_by_openssl(set, OSSL_PKEY_PARAM_PRIV_KEY, private_value,
	                              OSSL_PKEY_PARAM_PUB_KEY, out, set->public_size);
	if (rv != CKR_FUNCTION_NOT_SUPPORTED || set->key_type == CKK_ML_DSA)
		return rv;

	size_t end = set->private_size - (set->key_type == CKK_ML_KEM ? ML_KEM_TAIL_SIZE : 0);
	memcpy(out, (const uint8_t *)private_value.data + end - set->public_size, set->public_size);
	return CKR_OK;
}
