/* The test keys of the survey, which finds out what a token can do (backend/survey/survey.h). This
 * file lists one example for each kind of key, and builds the objects from which such a key is
 * generated. Only backend/ uses this header. */
#pragma once
#include "backend/key/seal.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

/* The description of one kind of key that a token is tested with, such as an EC key on P-256. */
struct trial_key {
	/* The name of this kind of key in log lines, such as "EC P-256". */
	const char *name;

	/* The mechanism that generates such a key. */
	CK_MECHANISM_TYPE generation;

	CK_KEY_TYPE key_type;

	/* True for a key pair, and false for a secret key. */
	bool is_pair;

	/* The key's size: in bits for a key pair, and in bytes for a secret key. */
	CK_ULONG size;

	/* The key's CKA_EC_PARAMS, of `curve_size` bytes. That size is 0 if the key has no
	 * curve. */
	CK_BYTE curve[16];

	size_t curve_size;

	/* The key's CKA_PARAMETER_SET, or 0 if its type has none. */
	CK_ULONG parameter_set;
};

/* The maximum number of entries that trial_keys returns. */
#define TRIAL_KEYS_MAX 64

/* Returns the static table of the kinds of keys that a token is tested with, and sets `*count` to
 * its length. It has the examples of all key types in common/cryptoki/key/key_types.h. */
const struct trial_key *trial_keys(size_t *count);

/* Builds the objects for generating a test key of the kind `key`, as an application would ask for
 * it. The key is sensitive and not extractable, and has this `size` and these `uses` (CKF_SIGN and
 * so on). `*object` is the private or secret key, and `*public_object` is NULL for a secret key.
 * The caller frees both, even after a failure. */
enum err trial_objects(const struct trial_key *key, CK_ULONG size, CK_FLAGS uses,
                       Craton__Object **object, Craton__Object **public_object);

/* Sets CKA_EXTRACTABLE true on a test key's `object`, and CKA_SENSITIVE to `is_sensitive`. Returns
 * false if memory runs out. */
bool trial_make_extractable(Craton__Object *object, bool is_sensitive);

/* Builds the object for generating domain parameters of this `key_type` with a prime of `bits`
 * bits. The caller frees `*out`, even after a failure. */
enum err trial_parameters(CK_KEY_TYPE key_type, CK_ULONG bits, Craton__Object **out);
