/* The keys for the test calls of the token survey (question.h). They are imported, sealed (wrapped
 * under a domain key), unsealed and cached in the same way as applications' keys. Only one thread
 * may use these functions, and it must hold no token session. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "backend/survey/question/question_input.h"
#include "backend/survey/survey_private.h"

/* A secret key or key pair for test calls. */
struct question_key {
	/* The type, curve and size that were requested for this key. */
	struct key_request request;

	/* The operations that the key allows, as CKF_ flags. 0 means that the key only serves to be
	 * wrapped. */
	CK_FLAGS uses;

	/* CKR_OK if the token has the key, and otherwise the error that prevented its creation. */
	CK_RV rv;

	/* True if the key has the known value in `fixed`. False if the token generated the key.
	 * `fixed` then holds only the key's size, and its own public value as the other party of
	 * key agreements. */
	bool is_fixed;

	/* True after question_keys_retire. */
	bool is_retired;

	struct fixed_key fixed;

	/* The objects of the secret or private key and of its public key. `public_object` is NULL
	 * for a secret key, and for a key that only serves to be wrapped. */
	Craton__Object *object, *public_object;

	struct question_key *next;
};

/* All keys that the survey uses while it tests one kind of key. */
struct question_keys {
	struct survey *survey;
	struct key_cache *cache;

	/* The kind of key under test: a key type with its size or curve. */
	const struct trial_key *kind;

	/* A key of the kind under test that the token has generated itself. */
	struct question_key *sample;

	/* All keys that were requested so far, including `sample`. */
	struct question_key *list;

	/* The number of token restarts while this kind of key was tested. It is set to its limit
	 * after a restart has failed. */
	unsigned restarts;

	/* The buffers for exchange.signature, which hold the post-quantum signatures of the usual
	 * call and of the other test cases. */
	struct buf plain_signature, other_signature;
};

/* Initialises `keys` with copies of `object` and `public_object`, the sample key that the token has
 * generated, and, except in a self-test, unseals that key into the token. Returns the token's code,
 * or CKR_HOST_MEMORY. The caller calls question_keys_finish, also after an error. */
CK_RV question_keys_init(struct question_keys *keys, struct survey *survey,
                         const struct trial_key *kind, CK_FLAGS uses, const Craton__Object *object,
                         const Craton__Object *public_object);

void question_keys_finish(struct question_keys *keys);

/* Makes the next question_keys_find import the fixed key `used` again. `used` stays valid. Does
 * nothing for NULL, or for a key that the token has generated. */
void question_keys_retire(struct question_keys *keys, const struct question_key *used);

/* Returns the key for `request` and `uses`, which `keys` owns. The first request for a key imports
 * its fixed value, as a step of the survey. If the token refuses that, a key that the token
 * generates is used where possible. The caller checks the key's `rv`. Returns NULL if memory runs
 * out. */
const struct question_key *question_keys_find(struct question_keys *keys,
                                              struct key_request request, CK_FLAGS uses);

/* Borrows the key of `object` from keys->cache, and first unseals it into the token if it is not
 * loaded. The caller gives it back with key_cache_return. */
CK_RV question_keys_borrow(struct question_keys *keys, const Craton__Object *object,
                           struct loaded_key **out);

/* Removes the key of `object`, which may be NULL, from `cache` and from the token. */
void question_keys_unload(struct key_cache *cache, const Craton__Object *object);

/* Removes a key that a test call has unwrapped or derived from the token, and frees `object`, which
 * may be NULL. */
void question_keys_discard(struct question_keys *keys, Craton__Object *object);

/* Creates the object for a key that a test call will unwrap or derive: a readable secret key, or a
 * private key that can sign. `size` is its CKA_VALUE_LEN, or 0 for none. The caller frees the
 * object. Returns NULL if memory runs out. */
Craton__Object *question_create_template(CK_KEY_TYPE type, size_t size);

/* Checks the token if `rv`, the result of a test call, may mean that the token itself has failed.
 * Restarts the token if it has stopped working, as a token in FIPS mode does after an unexpected
 * error. Returns true if the token was restarted and works again. If the restart fails, or there
 * were too many, the survey's results are marked as doubtful. */
bool question_restore_token(struct question_keys *keys, CK_RV rv);

/* Builds the fixed RSA or Edwards key of `question` in the zeroed `fixed`, and returns its public
 * key as a new object, or NULL on failure. The caller calls fixed_key_finish in either case. */
Craton__Object *question_create_public_key(const struct question *question,
                                           struct fixed_key *fixed);
