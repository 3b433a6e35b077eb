/* Proves which key an object of a token is, by having the token use it on a test value. This is the
 * one list of the mechanisms that can do so, with their parameters and test values.
 *
 * The caller walks through the methods that a key permits, and prepares and runs a call until the
 * token performs one. It then checks the output with a public key, or compares it with the output
 * of another key.
 *
 * No call reveals a key, changes it, or leaves an object behind. A value that a private key signs
 * has a fixed prefix, so that its signature means nothing elsewhere. */
#pragma once
#include "common/base/buf.h"
#include "common/base/secret.h"
#include "common/cryptoki/arithmetic/signature_check.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

/* Sizes in bytes. The longest input is a ciphertext of RSA-16384, and the longest shared secret is
 * that of a curve with 571 bits. A shorter output than the minimum could be equal by chance. */
#define PROOF_SEED_SIZE 32
#define PROOF_BLOCK_SIZE 16
#define PROOF_INPUT_SIZE_MAX 2048
#define PROOF_SECRET_SIZE_MAX 72
#define PROOF_OUTPUT_SIZE_MIN 8

/* The function of a secret key whose output identifies it. ResidentRecord.test stores these
 * numbers, so neither they nor the first block of their output for a seed ever change. */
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

	KEY_TEST_AES_KEY_WRAP = 10,
	KEY_TEST_AES_KEY_WRAP_KWP = 11,
	KEY_TEST_AES_KEY_WRAP_PAD = 12,
	KEY_TEST_HMAC_SHA512_224 = 13,
	KEY_TEST_HMAC_SHA512_256 = 14,
	KEY_TEST_HMAC_SHA3_224 = 15,
	KEY_TEST_HMAC_SHA3_256 = 16,
	KEY_TEST_HMAC_SHA3_384 = 17,
	KEY_TEST_HMAC_SHA3_512 = 18,
	KEY_TEST_HMAC_MD5 = 19,
};

/* Returns true if only an AES key passes `test`. */
bool proof_test_is_aes(enum key_test test);

/* One way to use a key. */
struct proof_method {
	CK_MECHANISM_TYPE mechanism;

	/* CKA_SIGN, CKA_ENCRYPT, CKA_DECRYPT, CKA_DERIVE, CKA_WRAP or CKA_UNWRAP. */
	CK_ATTRIBUTE_TYPE use;

	/* Methods with the same number give the same first block, so tokens that allow different
	 * cipher modes still agree. KEY_TEST_ANY stands for no number. */
	enum key_test test;

	/* The hash of RSA-OAEP, or that of which a signed digest has the form. 0 stands for none,
	 * or for SHA-256 in a digest. */
	CK_MECHANISM_TYPE hash;
};

/* A position among the methods. A walk begins zeroed. */
struct proof_walk {
	size_t next;
	struct proof_method method;

	/* True for the methods that most tokens have, which come first. */
	bool is_common;

	/* The caller sets this to get the methods of AES after those of a generic secret, if
	 * proof_key_may_be_aes is true. */
	bool suspects_aes;
};

/* Returns true if `key` calls itself a generic secret, but has the size and a use of an AES key.
 * Some modules show all their AES keys so. */
bool proof_key_may_be_aes(const struct attribute_list *key);

/* Advances to the next method for the class and type of `key`. Returns false after the last. */
bool proof_walk_next(struct proof_walk *walk, const struct attribute_list *key);

/* Returns true if the uses and the allowed mechanisms of `key` permit `method`. */
bool proof_method_is_permitted(const struct proof_method *method, const struct attribute_list *key);

/* Returns true if a call with this `use` needs a session object, which it destroys again. */
bool proof_use_makes_object(CK_ATTRIBUTE_TYPE use);

/* Returns true if proof_call_check can judge the output of `method`. */
bool proof_method_is_checkable(const struct proof_method *method);

/* `mechanism` points into the struct, which therefore must not be copied. */
struct proof_call {
	CK_ATTRIBUTE_TYPE use;
	CK_MECHANISM mechanism;
	union {
		CK_RSA_PKCS_PSS_PARAMS pss;
		CK_RSA_PKCS_OAEP_PARAMS oaep;
		CK_GCM_PARAMS gcm;
		CK_AES_CTR_PARAMS ctr;
		CK_ECDH1_DERIVE_PARAMS ecdh;
		CK_KEY_DERIVATION_STRING_DATA string;
		CK_AES_CBC_ENCRYPT_DATA_PARAMS cbc_data;
	} parameter;
	uint8_t iv[PROOF_BLOCK_SIZE];

	uint8_t input[PROOF_INPUT_SIZE_MAX];
	size_t input_size;

	/* The length in bytes of a derived secret. */
	CK_ULONG derived_size;

	/* The plaintext of RSA or the secret of ECDH, if the public key has given it. For an
	 * unwrapping, the block of zeros as the unwrapped AES key encrypts it. */
	uint8_t expected[PROOF_SECRET_SIZE_MAX];
	size_t expected_size;

	/* True once a token has changed the IV, or demanded a parameter for EdDSA, which may select
	 * a variant. Unequal outputs then do not show that two keys differ. */
	bool may_vary;
};

/* Chooses the parameter and the test value. Returns false if `method` cannot prove this key.
 *
 * `public_key` is the expected one, or NULL. RSA needs it to decrypt or unwrap. A secret key's call
 * depends only on `seed`, which has PROOF_SEED_SIZE random bytes. NULL stands for a fresh seed. */
bool proof_call_prepare(const struct proof_method *method, const struct attribute_list *key,
                        EVP_PKEY *public_key, const uint8_t *seed, struct proof_call *out);

/* A private or secret key in a token. */
struct proof_key {
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE handle;
	struct attribute_list attributes;

	/* The PIN for a key with CKA_ALWAYS_AUTHENTICATE, or NULL. */
	const struct secret *pin;

	/* If this is not NULL, it performs the call in place of `p11`. */
	CK_RV (*operate)(const void *context, struct proof_call *call, struct buf *out);
	const void *context;
};

/* Performs `call`, and returns the token's code. The output replaces `out`, which may be all zeros.
 * The caller wipes and frees it with buf_finish, also after an error. */
CK_RV proof_call_run(struct proof_call *call, const struct proof_key *key, struct buf *out);

/* Checks in software that `output` comes from the private half of `public_key`. Unless the call
 * signs, that must be the key with which it was prepared. */
enum signature_verdict proof_call_check(const struct proof_call *call, EVP_PKEY *public_key,
                                        struct bytes output);
