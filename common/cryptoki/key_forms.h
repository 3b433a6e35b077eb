/* The key hashes of one public key. A key hash is the SHA-256 of a SubjectPublicKeyInfo, and a key
 * can be written in many of those. Stored revocations have only a hash, so the key is written again
 * in each form that programs produce:
 *
 *   EC (RFC 5480)             the curve's name, and the point uncompressed, compressed or hybrid
 *   RSA (RFC 3279, RFC 4055)  rsaEncryption with or without NULL; id-RSASSA-PSS without parameters,
 *                             or with those of TLS for SHA-256, -384 or -512
 *
 * The first of each is the usual form; for other keys it is OpenSSL's. Every form of a key gives
 * the same usual one, and no other key gives it. */
#pragma once
#include "common/base/crypto/digest.h"
#include <openssl/types.h>

#define KEY_FORMS_MAX 7

struct key_forms {
	size_t count;
	/* first that of the usual form, which identifies the key */
	uint8_t hashes[KEY_FORMS_MAX][SHA256_SIZE];
};

/* The forms above, and the one that `info` has, whose hash is also put into `written`. False
 * without memory. */
bool key_forms_hash(const X509_PUBKEY *info, uint8_t written[SHA256_SIZE], struct key_forms *out);
/* The same from DER. Also false if it is no SubjectPublicKeyInfo. */
bool key_forms_parse(struct bytes der, uint8_t written[SHA256_SIZE], struct key_forms *out);

/* Does nothing if the hash is there, or the list is full. */
void key_forms_add(struct key_forms *forms, const uint8_t hash[SHA256_SIZE]);
bool key_forms_has(const struct key_forms *forms, const uint8_t hash[SHA256_SIZE]);
/* Whether both have a hash in common, and so are of one key. */
bool key_forms_match(const struct key_forms *a, const struct key_forms *b);
