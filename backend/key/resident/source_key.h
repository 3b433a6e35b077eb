/* A source key is one of the owner's keys in a token, together with all that the node has proved
 * about it. A proof is a test (key_test.h) which shows that the object is the key of a record in
 * the directory. Results are kept, because an HSM's own log counts each use.
 *
 * A source key never comes to stand for another key. If its handle does, or its offer ends, it is
 * dropped, which means that the node does not use it again. Dropping changes nothing in the token.
 *
 * Source keys are counted references. Any thread may use them, but not while it holds a session of
 * the token. */
#pragma once
#include "backend/key/resident/key_test.h"
#include <stdatomic.h>

struct source_key;

/* Creates a source key from a copy of `found`. Returns NULL if memory runs out. */
struct source_key *source_key_create(const struct found_key *found, bool is_in_second_token);

/* Adds a reference, and returns `key`. */
struct source_key *source_key_retain(struct source_key *key);

/* Removes a reference, and frees the memory with the last one. Accepts NULL. */
void source_key_release(struct source_key *key);

/* Returns the key's handle, attributes and companions, which never change. */
const struct found_key *source_key_get_found(const struct source_key *key);

bool source_key_is_in_second_token(const struct source_key *key);

void source_key_drop(struct source_key *key);
bool source_key_is_dropped(const struct source_key *key);

/* Returns true unless the key is dropped, or its token is out of service or has been reopened. */
bool source_key_is_current(const struct source_key *key);

/* Returns true if the key has an attribute that another key of the same name would not share: a
 * modulus, a public key, a check value or CKA_UNIQUE_ID. */
bool source_key_has_fingerprint(const struct source_key *key);

/* Reads the key's attributes again, in one token call. If the object has changed or is gone, the
 * key is dropped and the result is CKR_KEY_CHANGED. Other errors are the token's. */
CK_RV source_key_compare(struct source_key *key);

/* ---- Proofs */

/* How likely it is that a source key is the key of a record, judged without a token call. */
enum key_likeness {
	/* The two differ, so no proof is tried. */
	LIKENESS_NONE,

	/* The two have the same type, and no public value that could be compared. */
	LIKENESS_TYPE,

	/* The two have the same label and id. */
	LIKENESS_NAME,

	/* The two have the same public key or check value. */
	LIKENESS_VALUE,
};

/* Compares `key` with the directory's key that has this `record` and these `attributes`. */
enum key_likeness source_key_liken(struct source_key *key, const Craton__ResidentRecord *record,
                                   const struct attribute_list *attributes);

/* The value of `age_max_ms` that accepts a proof of any age. */
#define PROOF_AGE_ANY INT64_MAX

/* Proves that `key` is the key of `record`, whose MAC the caller has verified. An earlier result
 * counts if it is younger than `age_max_ms`. *was_tested tells whether the token was called.
 *
 * Returns CKR_KEY_CHANGED if it is another key, if the token refuses the test, or if tests have
 * kept failing for seconds. Any other error is the token's, and may be transient. After such an
 * error the token is tried again only with growing pauses. */
CK_RV source_key_prove(struct source_key *key, const Craton__ResidentRecord *record,
                       int64_t age_max_ms, bool *was_tested);

/* Returns true if the token has been asked for a proof of `key`. */
bool source_key_was_tested(const struct source_key *key);

/* Returns true if `key`, provided that it has fitted no record, deserves a new test. The caller
 * then replaces it with a new source key. */
bool source_key_is_retest_due(const struct source_key *key);

/* Returns true if the last test has failed with a code that may be transient. */
bool source_key_is_paused(const struct source_key *key);

/* Lets the new `key` continue the pause between the failed tests of `earlier`, which looks the
 * same. Returns true if there is such a pause. */
bool source_key_inherit_pause(struct source_key *key, const struct source_key *earlier);

/* Tests a key that is to be attached, which counts as its proof. It fills in `identity`, and
 * `public_key` or `test` and `test_input`, of the empty record `out`. `input` is the input for a
 * secret key. The errors are those of key_test.h, and CKR_KEY_CHANGED. */
CK_RV source_key_identify(struct source_key *key, const uint8_t input[PROOF_SEED_SIZE],
                          Craton__ResidentRecord *out);

/* Returns the public key that a test has shown for a private key, or NULL. It belongs to `key`. */
EVP_PKEY *source_key_get_public_key(const struct source_key *key);

/* Returns the RESIDENT_IDENTITY_SIZE bytes that identify a private key, as a test has shown them or
 * else as the token's public attributes claim. Returns NULL if they are not known. */
const uint8_t *source_key_get_identity(const struct source_key *key);

/* The results of the trials that node/crypt/option_check.c makes with a key. A token may obey an
 * option in one kind of call and ignore it in another, so each kind has its own word. */
struct option_results {
	atomic_uint crypt, secret_decrypt, oaep_unwrap, rsa_aes_unwrap;

	/* Hashes of whole parameters of OAEP with which the key has decrypted, or zeros. */
	_Atomic uint64_t opened[16];
};

struct option_results *source_key_get_option_results(struct source_key *key);
