/* Opens the seal of a stored object, and checks that the token has done so correctly. Nothing here
 * signs with the key.
 *
 * AES key wrap is deterministic, so a key that wraps to its seal again is the sealed key. A token
 * may encode or pad a key differently from the token that has sealed it. The seal is then opened a
 * second time, and both copies must wrap alike. */
#pragma once
#include "backend/key/seal.h"
#include "backend/token/new_keys.h"

enum seal_verdict {
	/* The seal opens, or the object has none. */
	SEAL_SOUND,

	/* The MAC is wrong, the wrapped key fails its integrity check, or the key contradicts its
	 * attributes. No token will do better with this copy of the object. */
	SEAL_DAMAGED,

	/* This token or node refuses the key's type, size or format. Another member may open it. */
	SEAL_UNSUPPORTED,

	/* The token has failed or computed wrongly, so the result is not about this object. */
	SEAL_TOKEN_FAILED,
};

/* Opens the stored `object` without the key cache, checks it, and removes it from the token again.
 * Of a resident key only the record's MAC is checked. `*rv` gets the code behind the verdict. The
 * function borrows a session, so the caller must not hold one. */
enum seal_verdict opening_verify(struct domain *domain, const Craton__Object *object, CK_RV *rv);

/* ---- Only backend/ uses the rest. The caller has verified or just computed the object's MAC. */

/* A sealed key, and a borrowed session for the calls that check it. */
struct sealed_key {
	struct domain *domain;
	CK_SESSION_HANDLE session;
	const Craton__Object *object;
};

/* The hash of a key's wrapping under a domain key. */
struct key_print {
	/* False if the token does not wrap this key. */
	bool is_known;

	uint8_t hash[SHA256_SIZE];
};

/* Returns true if both prints are known, and are not those of the same key. */
bool key_prints_differ(const struct key_print *first, const struct key_print *second);

/* Returns false if the key, as it is loaded for use, cannot be wrapped. */
bool key_print_is_possible(const Craton__Object *object);

/* Returns the print that the seal itself shows. It is unknown for RSA-OAEP and for a value. */
struct key_print key_print_of_seal(const Craton__Object *object);

/* Computes the print of `key`, which has the protection of the sealed key. */
CK_RV key_print_compute(const struct sealed_key *sealed, CK_OBJECT_HANDLE key,
                        struct key_print *out);

/* Computes the print of a temporary copy of the sealed key. */
CK_RV key_print_unseal(const struct sealed_key *sealed, struct key_print *out);

/* Unseals the key for use, as an object of a keeper session. A refusal is tried once more. Returns
 * CKR_ENCRYPTED_DATA_INVALID only for a damaged seal. `*is_padded` is as for unseal_for_use. */
CK_RV opening_unseal(const struct sealed_key *sealed, struct token_key *out, bool *is_padded);

/* Finds out why the token has refused to open the seal. Returns CKR_ENCRYPTED_DATA_INVALID if the
 * seal is damaged, a transient code if the token is at fault, and otherwise a refusal. */
CK_RV opening_explain_refusal(const struct sealed_key *sealed, CK_RV refusal);

/* Returns CKR_WRONG_RESULT if `key`, which the token has just unsealed, is not the sealed key. */
CK_RV opening_confirm(const struct sealed_key *sealed, CK_OBJECT_HANDLE key);

/* Calls opening_unseal and opening_confirm, and repeats both once after a wrong result. After a
 * success the caller destroys `*out` with token_key_destroy. */
CK_RV opening_load(const struct sealed_key *sealed, struct token_key *out, bool *is_padded);

/* Returns CKR_ENCRYPTED_DATA_INVALID if the confirmed `key` contradicts the check value or the
 * modulus in its object. */
CK_RV opening_compare_attributes(const struct sealed_key *sealed, CK_OBJECT_HANDLE key);
