/* The table of the parameter sets of ML-KEM (FIPS 203), ML-DSA (FIPS 204) and SLH-DSA (FIPS 205). A
 * key names its set in CKA_PARAMETER_SET. All sizes are in bytes. */
#pragma once
#include "common/cryptoki/attribute/attributes.h"
#include <stddef.h>
#include <stdint.h>

#define PARAMETER_SET_OID_SIZE 11
#define PARAMETER_SET_PUBLIC_SIZE_MAX 2592
#define PARAMETER_SET_PRIVATE_SIZE_MAX 4896
#define PARAMETER_SET_SIGNATURE_SIZE_MAX 49856
#define PARAMETER_SET_CIPHERTEXT_SIZE_MAX 1568
#define ML_KEM_SECRET_SIZE 32

struct parameter_set {
	CK_KEY_TYPE key_type;

	/* The value of CKA_PARAMETER_SET, such as CKP_ML_DSA_65. The values start at 1 for each key
	 * type, so they identify a set only together with `key_type`. */
	CK_ULONG value;

	/* The set's name in the standard and in OpenSSL, such as "ML-DSA-65". */
	const char *name;

	/* The set's object identifier in DER, with tag and length. */
	uint8_t oid[PARAMETER_SET_OID_SIZE];

	/* The size of CKA_VALUE in a public key and in a private key. */
	size_t public_size, private_size;

	/* The size of CKA_SEED, or 0 if the key type has no seed. */
	size_t seed_size;

	/* The size of a signature, or 0 if the key type does not sign. */
	size_t signature_size;

	/* The size of the ciphertext of an encapsulation, or 0 if the key type does not
	 * encapsulate. */
	size_t ciphertext_size;
};

/* Returns the static table of all `*count` parameter sets. */
const struct parameter_set *parameter_sets_all(size_t *count);

/* Returns the set of `key_type` whose CKA_PARAMETER_SET is `value`, or NULL if there is none. */
const struct parameter_set *parameter_set_find(CK_KEY_TYPE key_type, uint64_t value);

/* Returns the set that CKA_KEY_TYPE and CKA_PARAMETER_SET of `key` name, or NULL if there is
 * none. */
const struct parameter_set *parameter_set_of(const struct attribute_list *key);

/* Returns the set called `name`, ignoring case, or NULL if there is none. */
const struct parameter_set *parameter_set_find_name(const char *name);

/* Returns the set whose object identifier is `der`, with tag and length, or NULL if there is
 * none. */
const struct parameter_set *parameter_set_find_oid(const void *der, size_t size);
