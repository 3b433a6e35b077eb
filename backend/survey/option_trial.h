/* Tries whether a token obeys an option (option.h), for the keys that the survey does not cover:
 * resident keys, and public keys of a type that the token cannot seal. A trial uses the
 * application's mechanism on a fresh test value. Its output never leaves the node. The caller must
 * hold no session of the token. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "backend/survey/option.h"

struct option_trial {
	struct token *token;

	/* The application's mechanism, its use as one CKF_ flag, and one of its options. */
	const Craton__Mechanism *mechanism;
	CK_FLAGS use;
	enum parameter_option option;

	/* Output: true if the token has computed as if the option were not there. */
	bool is_ignored;
};

/* Runs the trial with the resident `key`, in at most two operations. The use is signing, decrypting
 * with CKM_RSA_PKCS_OAEP, or encrypting with GCM. Any code but CKR_OK is the token's, and leaves
 * the question open. */
CK_RV option_try_resident_key(struct option_trial *trial, const struct loaded_key *key);

/* Runs the trial with the survey's fixed key of the same type and curve as `like`, whose public
 * half it loads into `cache` for that time. The use is verifying with EdDSA or PSS, or encrypting
 * with CKM_RSA_PKCS_OAEP. Any code but CKR_OK leaves the question open. */
CK_RV option_try_public_key(struct option_trial *trial, struct key_cache *cache,
                            const struct attribute_list *like);
