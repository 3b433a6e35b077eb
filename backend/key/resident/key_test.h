/* Finds the identity of a key in a token, with the calls of common/cryptoki/proof/proof_call.h.
 *
 * A private key's identity is the SHA-256 of its SubjectPublicKeyInfo. A secret key's is a hash of
 * its output for a given input. The output itself is wiped. */
#pragma once
#include "backend/key/resident/owner_objects.h"
#include "common/cryptoki/proof/proof_call.h"

/* A private or secret key as a search of its token has found it. */
struct found_key {
	struct key_source *source;
	struct source_object object;
	struct attribute_list attributes;
	struct companions companions;

	/* The session of a key that has no `source`, and so is not resident. */
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE session;
};

/* Performs a single-part operation with `key`, and appends the result to `out`. `signature` is used
 * only for verification. Returns the token's code. */
CK_RV found_key_operate(const struct found_key *key, Craton__CryptKind kind,
                        CK_MECHANISM *mechanism, struct bytes data, struct bytes signature,
                        struct buf *out);

/* Returns why the resident `key` cannot be tested or served, as a sentence for the operator.
 * Returns NULL if its attributes show no reason. */
const char *key_test_explain_refusal(const struct found_key *key);

/* Finds the public key of the private `key`. `likely` is tried first, and may be NULL. The caller
 * frees *out with EVP_PKEY_free. Returns CKR_SIGNATURE_INVALID if the token's result fits no public
 * key that is known or can be computed, and otherwise the token's code. */
CK_RV key_test_private(const struct found_key *key, EVP_PKEY *likely, EVP_PKEY **out);

/* Like key_test_private, for a key that is tested many times. `*position` is 0 at first, and then
 * remembers the method that has worked. A failing token is not tried with all the others. */
CK_RV key_test_private_again(const struct found_key *key, EVP_PKEY *likely, size_t *position,
                             EVP_PKEY **out);

/* Computes the identity of the secret `key` for `input`. If *test is KEY_TEST_ANY, it is replaced
 * by the first test that the token performs. Returns the token's code. */
CK_RV key_test_secret(const struct found_key *key, enum key_test *test,
                      const uint8_t input[PROOF_SEED_SIZE],
                      uint8_t identity[RESIDENT_IDENTITY_SIZE]);

/* Like key_test_secret, for a secret or Diffie-Hellman key that permits no numbered test. The
 * result may change between releases, so it must not be stored. */
CK_RV key_test_further(const struct found_key *key, const uint8_t input[PROOF_SEED_SIZE],
                       uint8_t digest[SHA256_SIZE]);
