/* The fixed keys and inputs of the survey, the node's test of what its token accepts and computes.
 * They are the same for every token, so that results can be compared. They are public and protect
 * nothing. No function here calls a token. */
#pragma once
#include "backend/survey/question/question_private.h"
#include "common/cryptoki/key/parameter_set.h"
#include <openssl/types.h>

/* The capacity of a struct blob in bytes. It exceeds 4 KiB, because a vendor's mechanism may fill
 * the whole output buffer of that size. */
#define BLOB_SIZE_MAX 4352

/* A byte string with its own storage, of which the first `size` bytes are in use. */
struct blob {
	size_t size;
	uint8_t data[BLOB_SIZE_MAX];
};

/* Appends `size` bytes to `blob`. Returns false, and appends nothing, if they do not fit. */
bool blob_add(struct blob *blob, const void *data, size_t size);

bool blob_equal(const struct blob *a, const struct blob *b);

/* Fills `out` with `size` pseudorandom bytes that depend only on `label` (HKDF-SHA256 of a constant
 * seed). */
void fixed_bytes(const char *label, uint8_t *out, size_t size);

/* Gives each byte of `value` odd parity, as DES keys require. */
void fixed_set_parity(struct blob *value);

/* The other party of a key agreement with a fixed key. */
struct fixed_peer {
	/* The other party's public value, without DER encoding. */
	struct blob value;

	/* The shared secret that the agreement must give, including its leading zeros. */
	struct blob secret;
};

/* A test key whose value is known, so that software can check a token's results. */
struct fixed_key {
	CK_KEY_TYPE type;

	/* The value of a secret or private key. For RSA this is the first prime, and for a
	 * post-quantum key the seed. */
	struct blob value;

	/* The key's secret attributes, in the form that seal_import takes. */
	struct attribute_list secret_parts;

	/* The attributes that both keys of a pair have, such as the modulus or the curve. */
	struct attribute_list shared_parts;

	/* The attributes that only the public key has, such as CKA_EC_POINT. */
	struct attribute_list public_parts;

	/* The key pair for OpenSSL. It is NULL for a secret key, and if OpenSSL does not accept the
	 * key. */
	EVP_PKEY *pair;

	/* Two other parties for key agreement. The shared secret with peers[1] begins with a zero
	 * byte, and that with peers[0] does not. X25519 and X448 keys have only peers[0]. */
	struct fixed_peer peers[2];
};

/* Builds the fixed key of `type`, on the curve or parameter set of `example`. `size` is the length
 * of a secret in bytes, or of an RSA modulus in bits. Different values of `label` give different
 * secrets. `group` is a public key from which a DSA or DH key takes its domain parameters. Returns
 * false if there is no such fixed key. The caller calls fixed_key_finish in either case. */
bool fixed_key_init(struct fixed_key *key, const struct key_type *type,
                    const struct key_example *example, size_t size, const char *label,
                    const struct attribute_list *group);

/* Builds the fixed post-quantum key of the parameter set `set`, on behalf of fixed_key_init
 * (question_set_keys.c). Returns false if OpenSSL lacks the algorithm. */
bool fixed_key_init_set(struct fixed_key *key, const struct parameter_set *set);

void fixed_key_finish(struct fixed_key *key);
