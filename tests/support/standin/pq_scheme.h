/* ML-DSA, ML-KEM and SLH-DSA for the stand-in: OpenSSL's where it has the algorithm at run time,
 * otherwise a toy scheme with the same sizes and encodings. The toy scheme has no security: the
 * public key is enough to sign and to decapsulate. No code or table is the product's. */
#pragma once
#include "tests/support/standin/switches.h"
#include <stdint.h>

#define PQ_SEED_MAX 96
#define PQ_PUBLIC_MAX 2592
#define PQ_PRIVATE_MAX 4896
#define PQ_PKCS8_MAX (PQ_PRIVATE_MAX + PQ_SEED_MAX + 64)
#define PQ_SECRET_SIZE 32
#define PQ_CONTEXT_MAX 255

struct pq_set {
	const char *name; /* OpenSSL's */
	CK_KEY_TYPE type;
	CK_ULONG number;  /* CKA_PARAMETER_SET */
	uint8_t last_arc; /* the OID's last number */
	size_t seed_size, public_size, private_size;
	size_t output_size; /* bytes of a signature or ciphertext */
};
struct pq_key {
	const struct pq_set *set;
	bool has_seed, has_private;
	uint8_t seed[PQ_SEED_MAX], public[PQ_PUBLIC_MAX], private[PQ_PRIVATE_MAX];
};
struct pq_message {
	uint8_t *data;
	size_t size;
	uint8_t context[PQ_CONTEXT_MAX];
	size_t context_size;
	bool is_deterministic;
};
/* The forms of a private key in PKCS#8. SLH-DSA has only one. */
enum pq_form { PQ_FORM_SEED = 1, PQ_FORM_EXPANDED, PQ_FORM_BOTH };

/* NULL if the type has no such set. */
const struct pq_set *pq_find_set(CK_KEY_TYPE type, CK_ULONG number);
/* Computes the other values from the seed, or else from the private value. False if these are
 * invalid or contradict each other. */
bool pq_complete_key(struct pq_key *key);
/* Returns the size. A key without a seed gets the expanded form. */
size_t pq_encode_key(const struct pq_key *key, enum pq_form form, uint8_t out[PQ_PKCS8_MAX]);
/* `pkcs8` may be padded to a multiple of 8 bytes. The key is complete. */
bool pq_decode_key(CK_KEY_TYPE type, const uint8_t *pkcs8, size_t size, struct pq_key *out);

/* Signatures and ciphertexts have the set's output_size. */
bool pq_sign_message(const struct pq_key *key, const struct pq_message *message,
                     uint8_t *signature);
bool pq_verify_message(const struct pq_key *key, const struct pq_message *message,
                       const uint8_t *signature);
bool pq_encapsulate_secret(const struct pq_key *key, uint8_t *ciphertext,
                           uint8_t secret[PQ_SECRET_SIZE]);
bool pq_decapsulate_secret(const struct pq_key *key, const uint8_t *ciphertext,
                           uint8_t secret[PQ_SECRET_SIZE]);
