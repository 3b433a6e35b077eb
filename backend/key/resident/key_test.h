/* Finds out which key an object of a token is, by having the token use it on a test value.
 *
 * A private key signs or decrypts a fresh value, and the result is checked in software. The value
 * has a fixed prefix, so that its signature means nothing elsewhere. The key's identity is the
 * SHA-256 of its SubjectPublicKeyInfo.
 *
 * A secret key encrypts, decrypts or authenticates a given input. Its identity is a hash of the
 * output. The output itself is wiped. */
#pragma once
#include "backend/key/resident/owner_objects.h"

/* The size in bytes of the input for a secret key. */
#define KEY_TEST_INPUT_SIZE 32

/* The function of a secret key whose output identifies it. ResidentRecord.test stores these
 * numbers, so they never change. */
enum key_test {
	KEY_TEST_ANY = 0,
	KEY_TEST_AES_ENCRYPT = 1,
	KEY_TEST_AES_DECRYPT = 2,
	KEY_TEST_AES_CMAC = 3,
	KEY_TEST_AES_GCM = 4,
	KEY_TEST_HMAC_SHA256 = 5,
	KEY_TEST_HMAC_SHA384 = 6,
	KEY_TEST_HMAC_SHA512 = 7,
	KEY_TEST_HMAC_SHA224 = 8,
	KEY_TEST_HMAC_SHA1 = 9,
};

/* A private or secret key as a search of its token has found it. */
struct found_key {
	struct key_source *source;
	struct source_object object;
	struct attribute_list attributes;
	struct companions companions;
};

/* Performs a single-part operation with `key`, and appends the result to `out`. `signature` is used
 * only for verification. Returns the token's code. */
CK_RV found_key_operate(const struct found_key *key, Craton__CryptKind kind,
                        CK_MECHANISM *mechanism, struct bytes data, struct bytes signature,
                        struct buf *out);

/* Returns why a key with these `attributes` cannot be tested or served, as a sentence for the
 * operator. Returns NULL if the attributes show no reason. */
const char *key_test_explain_refusal(const struct attribute_list *attributes);

/* Finds the public key of the private `key`. `likely` is tried first, and may be NULL. The caller
 * frees *out with EVP_PKEY_free. Returns CKR_SIGNATURE_INVALID if the token's result fits no public
 * key that is known or can be computed, and otherwise the token's code. */
CK_RV key_test_private(const struct found_key *key, EVP_PKEY *likely, EVP_PKEY **out);

/* Computes the identity of the secret `key` for `input`. If *test is KEY_TEST_ANY, it is replaced
 * by the first test that the token performs. Returns the token's code. */
CK_RV key_test_secret(const struct found_key *key, enum key_test *test,
                      const uint8_t input[KEY_TEST_INPUT_SIZE],
                      uint8_t identity[RESIDENT_IDENTITY_SIZE]);
