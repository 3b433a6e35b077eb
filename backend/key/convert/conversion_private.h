/* The steps of one object's conversion (seal_conversion.h). Only this folder uses the header. */
#pragma once
#include "backend/key/convert/seal_conversion.h"
#include "backend/key/seal_private.h"

/* The maximum number of session objects that one conversion makes. */
#define CONVERSION_KEYS_MAX 10

struct seal_conversion {
	struct domain *old_domain;

	/* NULL during a check, which omits the steps that need the new domain. */
	struct domain *new_domain;

	const struct module *module;
	CK_SESSION_HANDLE session;
	const Craton__Object *object;

	/* A shallow copy of `object`, which owns only the new seal. */
	Craton__Object converted;

	enum seal_change change;

	/* The session objects that are destroyed at the end. */
	CK_OBJECT_HANDLE keys[CONVERSION_KEYS_MAX];
	size_t key_count;

	/* The reason for the latest failure, or NULL. */
	const char *reason;
};

/* The code of a failure that the node has found itself, after the token's calls have succeeded. */
#define CONVERSION_REFUSED CKR_CANCEL

#define REASON_DIFFERS "the proof has failed: this token changes it when it wraps or unwraps it"
#define REASON_NEW_SEAL "the proof has failed: its new seal does not open"

/* Returns `rv`, and records `reason` if that is a failure. */
static inline CK_RV conversion_explain(struct seal_conversion *conversion, CK_RV rv,
                                       const char *reason)
{
	if (rv != CKR_OK)
		conversion->reason = reason;
	return rv;
}

static inline CK_RV conversion_refuse(struct seal_conversion *conversion, const char *reason)
{
	return conversion_explain(conversion, CONVERSION_REFUSED, reason);
}

/* ---- rewrap.c */

/* Converts a seal of SEAL_ROUTE_TOKEN whose MAC has been verified. */
CK_RV rewrap_seal(struct seal_conversion *conversion);

/* ---- evidence.c: comparing keys without reading them */

/* Returns `rv`, the result of a call that makes `*key`. After a success, the key is registered for
 * destruction at the end of the conversion. */
CK_RV conversion_own_key(struct seal_conversion *conversion, CK_RV rv, const CK_OBJECT_HANDLE *key);

/* Generates a random sensitive key, which is an AES key or a generic secret of `length` bytes. */
CK_RV evidence_generate_key(struct seal_conversion *conversion, CK_KEY_TYPE type, CK_ULONG length,
                            CK_OBJECT_HANDLE *out);

/* Hashes the wrapping of `key` under the AES key of `domain` for this `kind`. RFC 5649 is
 * deterministic, so equal keys have equal hashes. */
CK_RV evidence_hash_wrapping(struct seal_conversion *conversion, struct domain *domain,
                             enum seal_kind kind, CK_OBJECT_HANDLE key, uint8_t out[SHA256_SIZE]);

/* Fails unless both keys have the same value, apart from zeros with which the token pads them. */
CK_RV evidence_compare_keys(struct seal_conversion *conversion, CK_OBJECT_HANDLE first,
                            CK_OBJECT_HANDLE second);

/* Fails if the token's digests of two generic secrets differ, which also reveals padding. */
CK_RV evidence_compare_digests(struct seal_conversion *conversion, CK_OBJECT_HANDLE first,
                               CK_OBJECT_HANDLE second);

/* Fails if the generic secret `key` contradicts the object's CKA_CHECK_VALUE. `*is_confirmed` is
 * false also if the object has none, or the token cannot compute it. */
CK_RV evidence_test_check_value(struct seal_conversion *conversion, CK_OBJECT_HANDLE key,
                                bool *is_confirmed);

/* Fails if the object's private key, as this token unseals it, contradicts its public key. */
CK_RV evidence_test_public_key(struct seal_conversion *conversion);

/* Fails unless the new seal, which is that of a plain value, holds `value`. */
CK_RV evidence_compare_value(struct seal_conversion *conversion, struct bytes value);
