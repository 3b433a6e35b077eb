/* The hashes by which a public key is recognised, whatever its encoding. A key hash is the SHA-256
 * of a SubjectPublicKeyInfo, and one key has many such encodings, called its forms. A stored
 * revocation has only one hash. To compare a key with it, the key is encoded and hashed in each
 * form that programs produce:
 *
 *   EC (RFC 5480)             the curve's name, and the point uncompressed, compressed or hybrid
 *   RSA (RFC 3279, RFC 4055)  rsaEncryption with or without NULL; id-RSASSA-PSS without parameters,
 *                             or with those of TLS for SHA-256, -384 or -512
 *
 * The first form in each row is called the usual form. For other key types, the usual form is the
 * one that OpenSSL writes. Every form of a key leads to the same usual form, and no other key
 * does. */
#pragma once
#include "common/base/crypto/digest.h"
#include <openssl/types.h>

#define KEY_FORMS_MAX 7

/* The SHA-256 hashes of the different SubjectPublicKeyInfo encodings of one public key. */
struct key_forms {
	size_t count;

	/* The `count` hashes. The first is the hash of the key's most common encoding (for an EC
	 * key, a named curve and an uncompressed point), and identifies the key. */
	uint8_t hashes[KEY_FORMS_MAX][SHA256_SIZE];
};

/* Fills `out` with the hashes of all common encodings of the public key `info`, and of the encoding
 * that `info` itself has. The latter hash is also stored in `written`. Returns false if memory runs
 * out. */
bool key_forms_hash(const X509_PUBKEY *info, uint8_t written[SHA256_SIZE], struct key_forms *out);

/* Parses `der` as a SubjectPublicKeyInfo, and hashes it as key_forms_hash does. `written` gets the
 * SHA-256 of the given encoding, and `out` also gets the hashes of the key's other common
 * encodings. Returns false if `der` is malformed or memory runs out. */
bool key_forms_parse(struct bytes der, uint8_t written[SHA256_SIZE], struct key_forms *out);

/* Adds `hash` to `forms`, unless the list already has it or is full. */
void key_forms_add(struct key_forms *forms, const uint8_t hash[SHA256_SIZE]);

bool key_forms_has(const struct key_forms *forms, const uint8_t hash[SHA256_SIZE]);

/* Returns true if `a` and `b` have a hash in common, which means that they describe the same
 * key. */
bool key_forms_match(const struct key_forms *a, const struct key_forms *b);
