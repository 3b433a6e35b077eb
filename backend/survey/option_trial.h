/* Tries whether a token obeys the options of a call (option.h), for the keys that the survey does
 * not cover: resident keys, and public keys of a type that the token cannot seal. A trial uses the
 * application's mechanism on a fresh test value. Its output never leaves the node. The caller must
 * hold no session of the token. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "backend/survey/option.h"

struct option_trial {
	struct domain *domain;
	struct key_cache *cache;

	/* The application's mechanism, and the use to try as one CKF_ flag. */
	const Craton__Mechanism *mechanism;
	CK_FLAGS use;

	/* Output: the set of the mechanism's options that the token has ignored. */
	unsigned ignored;

	/* Output: true if the result says nothing about other calls with one of these options. */
	bool is_for_this_call_only;
};

/* Runs the trial with the resident `key`. The use is signing, decrypting or unwrapping with OAEP,
 * or encrypting with AES. A token that obeys performs at most two operations. Any code but CKR_OK
 * means that the trial is incomplete. `ignored` then has the options found so far. */
CK_RV option_try_resident_key(struct option_trial *trial, const struct loaded_key *key);

/* Runs the trial with the survey's fixed key of the same type and curve as `like`, whose public
 * half it loads into the cache for that time. The use is verifying with EdDSA or PSS, or encrypting
 * with CKM_RSA_PKCS_OAEP. Any code but CKR_OK means that the trial is incomplete. */
CK_RV option_try_public_key(struct option_trial *trial, const struct attribute_list *like);
