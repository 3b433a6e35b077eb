/*
 * Exports the public part of a key in the formats of other programs. The parameter `object` holds
 * the attributes of a public key, a private key or an X.509 certificate.
 */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/key/parameter_set.h"
#include <openssl/types.h>

/* A buffer size in bytes that is enough for the text of any public key in a slot. */
#define PUBLIC_KEY_TEXT_SIZE_MAX (1 << 16)

/*
 * The attributes from which this header's functions take a public key. They use CKA_VALUE only for
 * public keys and certificates.
 */
#define PUBLIC_KEY_ATTRIBUTES \
	CKA_CLASS, CKA_KEY_TYPE, CKA_PUBLIC_KEY_INFO, CKA_MODULUS, CKA_PUBLIC_EXPONENT, \
		CKA_EC_PARAMS, CKA_EC_POINT, CKA_PRIME, CKA_SUBPRIME, CKA_BASE, CKA_PARAMETER_SET, \
		CKA_VALUE

/*
 * Returns the public key of `object`, which the caller frees with EVP_PKEY_free. Returns NULL if
 * the attributes do not contain it, as may happen for a private Edwards key, or if OpenSSL lacks
 * the algorithm (see struct public_value).
 */
EVP_PKEY *public_key_decode(const struct attribute_list *object);

/*
 * Appends the public key of `object` to `out` as a SubjectPublicKeyInfo in PEM (RFC 7468, 13).
 * Returns ERR_NOT_FOUND if the attributes do not contain the public key, or ERR_NO_MEMORY.
 */
enum err public_key_write_pem(const struct attribute_list *object, struct buf *out,
                              struct complaint *complaint);

/*
 * Appends the public key of `object` to `out` as a line for authorized_keys (RFC 4253, 6.6; RFC
 * 5656, 3.1; RFC 8709). The line's comment is the escaped CKA_LABEL. Returns the errors of
 * public_key_write_pem, or ERR_CONFIG for a key type that OpenSSH does not support.
 */
enum err public_key_write_ssh(const struct attribute_list *object, struct buf *out,
                              struct complaint *complaint);

/*
 * A public key of ML-DSA, ML-KEM or SLH-DSA, which consists of a parameter set and a string of
 * bytes (RFC 9881, 4). The functions that read it do not need these algorithms in OpenSSL, so they
 * also work with OpenSSL 3.0.
 */

struct public_value {
	const struct parameter_set *set;

	/* The key's value, in the first set->public_size bytes. */
	uint8_t bytes[PARAMETER_SET_PUBLIC_SIZE_MAX];
};

/*
 * Reads a post-quantum public key from the attributes of a public key, a private key or an X.509
 * certificate. Returns false for another key type, or a value of the wrong size.
 */
bool public_value_read_object(const struct attribute_list *object, struct public_value *out);

/*
 * Reads the post-quantum public key of `certificate`. Returns false for another key type, or a
 * value of the wrong size.
 */
bool public_value_read_certificate(const X509 *certificate, struct public_value *out);

/*
 * Reads the post-quantum public key of an OpenSSL key. Returns false if `key` is NULL, has another
 * type, or has a value of the wrong size.
 */
bool public_value_read_key(const EVP_PKEY *key, struct public_value *out);
