/* The survey's fixed keys and inputs, which are the same for every token. They are public and
 * protect nothing. No token is involved. */
#pragma once
#include "backend/survey/question/question_private.h"
#include "common/cryptoki/parameter_set.h"
#include <openssl/types.h>

/* a vendor's mechanism may fill the 4 KiB that an operation is given for its result */
#define BLOB_SIZE_MAX 4352
struct blob {
	size_t size;
	uint8_t data[BLOB_SIZE_MAX];
};
/* Appends; false if it does not fit. */
bool blob_add(struct blob *blob, const void *data, size_t size);
bool blob_equal(const struct blob *a, const struct blob *b);

/* Bytes that depend only on the label: HKDF-SHA256 of a constant seed. */
void fixed_bytes(const char *label, uint8_t *out, size_t size);
/* Gives each byte odd parity, as in DES keys. */
void fixed_set_parity(struct blob *value);

/* The other side of a key agreement. */
struct fixed_peer {
	struct blob value;  /* its public value, raw */
	struct blob secret; /* the shared one, with its leading zeros */
};

struct fixed_key {
	CK_KEY_TYPE type;
	/* a secret or private key's value; RSA's first prime; with a parameter set, the seed */
	struct blob value;
	struct attribute_list secret_parts; /* as seal_import takes them */
	struct attribute_list shared_parts; /* of both keys of a pair */
	struct attribute_list public_parts; /* of the public key alone */
	EVP_PKEY *pair;                     /* NULL if OpenSSL does not take it */
	/* the second gives a secret with a leading zero; the first does not */
	struct fixed_peer peers[2];
};

/* `size`: bytes of a secret or bits of an RSA modulus. `label` tells secrets of one size apart.
 * `group`: a public key whose domain parameters a DSA or DH key takes. False if there is no such
 * fixed key. To be finished in any case. */
bool fixed_key_init(struct fixed_key *key, const struct key_type *type,
                    const struct key_example *example, size_t size, const char *label,
                    const struct attribute_list *group);
/* The part of that for a key with a parameter set (question_set_keys.c). False if OpenSSL lacks the
 * algorithm. */
bool fixed_key_init_set(struct fixed_key *key, const struct parameter_set *set);
void fixed_key_finish(struct fixed_key *key);
