/* The raw value of an ML-DSA, ML-KEM or SLH-DSA private key from a file. A file may hold the key's
 * seed, its expanded form, or both (RFC 9881, 6). With this type, a command can import such a key
 * even if the host's OpenSSL lacks the algorithm. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/key/parameter_set.h"

struct private_value {
	/* The key's algorithm and parameter set, or NULL if the struct holds no key. */
	const struct parameter_set *set;

	/* The key's seed and its expanded form. One of them may be NULL. */
	struct secret *seed, *expanded;
};

/* Parses the content of the privateKey field of PKCS #8, for a post-quantum key that OpenSSL cannot
 * decode. Returns false if the content is not a seed, an expanded key or both, or if memory runs
 * out. */
bool private_value_parse(const struct parameter_set *set, struct bytes content,
                         struct private_value *out);

/* Copies the expanded form, and the seed if there is one, out of a key that OpenSSL has decoded.
 * Returns false if the key is not an ML-DSA, ML-KEM or SLH-DSA private key. For a key of another
 * algorithm, `out` is not written, so the caller must zero it first. */
bool private_value_read_key(const EVP_PKEY *key, struct private_value *out);

bool private_value_is_equal(const struct private_value *a, const struct private_value *b);

/* Wipes and frees the key's secrets. Call it also after private_value_parse or
 * private_value_read_key has failed. */
void private_value_finish(struct private_value *value);
