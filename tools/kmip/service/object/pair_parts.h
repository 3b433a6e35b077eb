/* One half of an RSA or EC key pair, as the PKCS#11 attributes that hold its numbers (its "parts").
 * The functions convert between these and OpenSSL's keys. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"

/* The sizes of the RSA keys that the service stores, in bits. */
#define PAIR_RSA_BITS_MIN 1024
#define PAIR_RSA_BITS_MAX 16384

/* The size in bytes of the longest part, and of the longest signature or RSA ciphertext. */
#define PAIR_PART_SIZE_MAX (PAIR_RSA_BITS_MAX / 8)

/* The positions of the parts in pair_parts.list. An RSA public key has only the first two. */
enum {
	PAIR_MODULUS,
	PAIR_PUBLIC_EXPONENT,
	PAIR_PRIVATE_EXPONENT,
	PAIR_PRIME_1,
	PAIR_PRIME_2,
	PAIR_EXPONENT_1,
	PAIR_EXPONENT_2,
	PAIR_COEFFICIENT,
	PAIR_PARTS_MAX,
};

/* The positions of an EC key's parts. The value is CKA_VALUE or CKA_EC_POINT. */
enum { PAIR_CURVE, PAIR_EC_VALUE };

struct pair_curve {
	/* The curve's value in KMIP's enumeration Recommended Curve. */
	int64_t number;

	int bits;

	/* The curve's name in OpenSSL. */
	const char *name;

	/* The curve's CKA_EC_PARAMS. */
	struct bytes params;
};

struct pair_parts {
	bool is_rsa, is_private;

	/* The parts, whose values lie in `memory`. Those of an RSA key have the order of PKCS#1. */
	CK_ATTRIBUTE list[PAIR_PARTS_MAX];
	size_t count;

	struct secret *memory;
};

/* Returns the curve with the Recommended Curve `number`. If `number` is 0, returns the NIST curve
 * of `bits` bits. Returns NULL if the service lacks the curve. */
const struct pair_curve *pair_curve_find(int64_t number, int64_t bits);

/* Prepares `parts` as a template for C_GetAttributeValue. Returns false if memory runs out. In both
 * cases the caller releases it with pair_parts_finish. */
bool pair_parts_init(struct pair_parts *parts, bool is_rsa, bool is_private);

/* Wipes and frees the values. It accepts a `parts` that is all zero. */
void pair_parts_finish(struct pair_parts *parts);

/* Returns a view of the part at `position`. It is empty if the slot has withheld the part. */
struct bytes pair_parts_get(const struct pair_parts *parts, size_t position);

/* Copies `value` into the part at `position`. Returns false if it is empty or too long. */
bool pair_parts_set(struct pair_parts *parts, size_t position, struct bytes value);

/* Sets both parts of an EC key. `value` is the private number, or the public point in any form.
 * Returns false if `curve` is NULL, or if `value` is not valid on it. */
bool pair_parts_set_on_curve(struct pair_parts *parts, const struct pair_curve *curve,
                             struct bytes value);

/* Returns the curve of an EC key, or NULL for an RSA key or an unsupported curve. */
const struct pair_curve *pair_parts_get_curve(const struct pair_parts *parts);

/* Fills the initialised `parts` from `key`. Returns false if `key` lacks a part, or if a part is
 * too long or on an unsupported curve. */
bool pair_parts_take_key(struct pair_parts *parts, const EVP_PKEY *key);

/* Returns the key that `parts` describe, which the caller frees with EVP_PKEY_free. Returns NULL if
 * a part is missing, if the key's size is unsupported, or if its numbers do not belong together. It
 * makes no costly check such as a test for primes. */
EVP_PKEY *pair_parts_build_key(const struct pair_parts *parts);
