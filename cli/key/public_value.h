/* A public key of ML-DSA, ML-KEM or SLH-DSA, which is a parameter set and a string of bytes (RFC 9881, 4). These functions need no algorithm of OpenSSL,
 * so they also work with OpenSSL 3.0. Each reader returns false for a key of another type, and for a value of the wrong size. */
#pragma once
#include "wire/encoding/parameter_set.h"
#include <openssl/types.h>

struct public_value {
	const struct parameter_set *set;
	uint8_t bytes[PARAMETER_SET_PUBLIC_SIZE_MAX]; /* set->public_size of them */
};

/* From the attributes of a public key, a private key or an X.509 certificate. */
bool public_value_read_object(const struct attribute_list *object, struct public_value *out);
bool public_value_read_certificate(const X509 *certificate, struct public_value *out);
/* `key` may be NULL. */
bool public_value_read_key(const EVP_PKEY *key, struct public_value *out);

/* NULL if the algorithm is none of the three. */
const struct parameter_set *public_value_find_set(const X509_ALGOR *algorithm);
