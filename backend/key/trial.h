/* What the probe tries: sample keys, and a parameter and data that suit each mechanism. Inside
 * backend/ only. */
#pragma once
#include "backend/key/seal.h"
#include "common/cryptoki/mechanism_table.h"

/* A kind of key, by example. */
struct trial_key {
	const char *name; /* for the log: "EC P-256" */
	CK_MECHANISM_TYPE generation;
	CK_KEY_TYPE key_type;
	bool is_pair;
	CK_ULONG size;     /* bits of pairs, bytes of secrets */
	CK_BYTE curve[16]; /* CKA_EC_PARAMS */
	size_t curve_size;
	CK_ULONG parameter_set; /* CKA_PARAMETER_SET; 0: the type has none */
};
#define TRIAL_KEYS_MAX 64
/* The examples of all key types (common/cryptoki/key_types.h). */
const struct trial_key *trial_keys(size_t *count);

/* The objects of such a key as an application would ask for it: not extractable, with these uses
 * (CKF_SIGN …). *public_object is NULL for a secret key. Both are the caller's, also after an
 * error. */
enum err trial_objects(const struct trial_key *key, CK_ULONG size, CK_FLAGS uses,
                       Craton__Object **object, Craton__Object **public_object);
bool trial_make_extractable(Craton__Object *object, bool is_sensitive); /* false without memory */
/* Domain parameters to be generated. */
enum err trial_parameters(CK_KEY_TYPE key_type, CK_ULONG bits, Craton__Object **out);
