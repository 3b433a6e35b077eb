/* The public part of a key, for other programs. `object` has the attributes of a public key, a
 * private key or an X.509 certificate. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/cryptoki/attributes.h"
#include "common/cryptoki/parameter_set.h"
#include <openssl/types.h>

#define PUBLIC_KEY_TEXT_SIZE_MAX (1 << 16) /* bytes; enough for any key that a slot takes */

/* The attributes that these functions read. CKA_VALUE is used only of public keys and
 * certificates. */
#define PUBLIC_KEY_ATTRIBUTES \
	CKA_CLASS, CKA_KEY_TYPE, CKA_PUBLIC_KEY_INFO, CKA_MODULUS, CKA_PUBLIC_EXPONENT, \
		CKA_EC_PARAMS, CKA_EC_POINT, CKA_PRIME, CKA_SUBPRIME, CKA_BASE, CKA_PARAMETER_SET, \
		CKA_VALUE

/* NULL if the attributes do not tell it, as those of a private Edwards key may not, or OpenSSL
 * lacks the algorithm (struct public_value). The caller frees it with EVP_PKEY_free. */
EVP_PKEY *public_key_decode(const struct attribute_list *object);
/* Appends a SubjectPublicKeyInfo in PEM form (RFC 7468, 13). ERR_NOT_FOUND if the attributes do not
 * tell it; ERR_NO_MEMORY. */
enum err public_key_write_pem(const struct attribute_list *object, struct buf *out,
                              struct complaint *complaint);
/* Appends a line of authorized_keys (RFC 4253, 6.6; RFC 5656, 3.1; RFC 8709), with the object's
 * CKA_LABEL, escaped, as its comment. As above, and ERR_CONFIG for a type that OpenSSH does not
 * have. */
enum err public_key_write_ssh(const struct attribute_list *object, struct buf *out,
                              struct complaint *complaint);

/* A public key of ML-DSA, ML-KEM or SLH-DSA, which is a parameter set and a string of bytes (RFC
 * 9881, 4). These functions need no algorithm of OpenSSL, so they also work with OpenSSL 3.0. Each
 * reader returns false for a key of another type, and for a value of the wrong size. */

struct public_value {
	const struct parameter_set *set;
	uint8_t bytes[PARAMETER_SET_PUBLIC_SIZE_MAX]; /* set->public_size of them */
};

/* From the attributes of a public key, a private key or an X.509 certificate. */
bool public_value_read_object(const struct attribute_list *object, struct public_value *out);
bool public_value_read_certificate(const X509 *certificate, struct public_value *out);
/* `key` may be NULL. */
bool public_value_read_key(const EVP_PKEY *key, struct public_value *out);
