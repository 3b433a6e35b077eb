/* The parameter sets of ML-KEM (FIPS 203), ML-DSA (FIPS 204) and SLH-DSA (FIPS 205): the values of
 * CKA_PARAMETER_SET. All sizes are in bytes. */
#pragma once
#include "common/cryptoki/attributes.h"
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
	CK_ULONG value;                      /* CKP_ML_DSA_65; each key type counts from 1 */
	const char *name;                    /* "ML-DSA-65", in the standard and in OpenSSL */
	uint8_t oid[PARAMETER_SET_OID_SIZE]; /* DER, with tag and length */
	size_t public_size, private_size;    /* CKA_VALUE of each class */
	size_t seed_size;                    /* CKA_SEED; 0: the type has none */
	size_t signature_size;               /* 0: the type does not sign */
	size_t ciphertext_size;              /* 0: the type does not encapsulate */
};

const struct parameter_set *parameter_sets_all(size_t *count);

/* Each of these returns NULL if there is no such set. */
const struct parameter_set *parameter_set_find(CK_KEY_TYPE key_type, uint64_t value);
/* By a key's CKA_KEY_TYPE and CKA_PARAMETER_SET. */
const struct parameter_set *parameter_set_of(const struct attribute_list *key);
/* In upper or lower case. */
const struct parameter_set *parameter_set_find_name(const char *name);
const struct parameter_set *parameter_set_find_oid(const void *der, size_t size);
