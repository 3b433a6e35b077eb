/* Computes the CKA_CHECK_VALUE of a secret key (PKCS#11 3.1, 4.11) when the token does not report
 * it. A key then has the attribute whichever member has created it.
 *
 * Few applications ask for the check value of a session key, so its computation can be deferred.
 * The node sets Object.defers_check_value on a key that it is about to create. If the flag is still
 * set when the key is sealed (wrapped under a domain key), the object lacks the attribute. Any
 * member then computes it from the sealed key when it is needed. */
#pragma once
#include "backend/key/seal.h"
#include "backend/token/module.h"

/* The size in bytes of a CKA_CHECK_VALUE. */
#define CHECK_VALUE_SIZE 3

/* The decisions about a new key's CKA_CHECK_VALUE that are made before the key is created. */
struct check_plan {
	/* True if the application's template contains CKA_CHECK_VALUE. */
	bool is_given;

	/* True if the caller must call check_value_try once the new key has been wrapped for
	 * storage. It is not yet known whether this token can compute the check value of such a key
	 * later, from its wrapped form. */
	bool is_trial;
};

/* Decides how the key `object`, which is about to be created, gets its check value. It clears
 * `object->defers_check_value` unless this token has already shown that it can compute the check
 * value of such a key later, from the sealed (wrapped) key. */
struct check_plan check_value_plan(struct domain *domain, Craton__Object *object);

/* Tests whether the token can compute the check value of `object` from the sealed (wrapped) key, by
 * comparing the result with the object's CKA_CHECK_VALUE. The outcome is remembered for
 * check_value_plan. The return code is not the outcome of the test. The caller passes it to
 * token_return, which decides by it whether `session` can be reused. */
CK_RV check_value_try(struct domain *domain, CK_SESSION_HANDLE session,
                      const Craton__Object *object);

/* Returns true if the key `object` must be sealed (wrapped for storage) before check_value_complete
 * is called. That holds for a cipher's key without CKA_ENCRYPT. Its check value needs an
 * encryption, so a temporary copy that may encrypt is unwrapped from the sealed key. */
bool check_value_needs_seal(const Craton__Object *object);

/* Computes the check value of the secret key `key`, and adds it to the key's `object`, unless
 * `object->defers_check_value` postpones that. If the object already has a MAC, this
 * call renews it. If the object has a check value from the template, a
 * mismatch returns CKR_ATTRIBUTE_VALUE_INVALID, and an empty value stays empty. Returns CKR_OK if
 * the token refuses the computation. */
CK_RV check_value_complete(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                           Craton__Object *object);

/* Returns true if `object` lacks CKA_CHECK_VALUE because its computation was deferred. A client can
 * forge `object->defers_check_value`, so that flag is believed only for AES and generic secret keys
 * of the lengths for which a node defers the computation. */
bool check_value_is_deferred(const Craton__Object *object);

/* Computes the CKA_CHECK_VALUE that was left out when the key `object` was created, from the key's
 * wrapped value. The call borrows a token session. The caller must have verified the object's MAC
 * (seal_check). Returns CKR_FUNCTION_NOT_SUPPORTED if the token refuses the computation. */
CK_RV check_value_compute(struct domain *domain, const Craton__Object *object,
                          uint8_t out[CHECK_VALUE_SIZE]);

/* Computes the check value of `key`, a generic secret in the token. Returns the token's code. */
CK_RV check_value_digest_key(const struct module *module, CK_SESSION_HANDLE session,
                             CK_OBJECT_HANDLE key, uint8_t out[CHECK_VALUE_SIZE]);

/* The outcome of comparing a key in the token with the public attributes of its object. */
enum key_match { KEY_UNTESTED, KEY_MATCHES, KEY_DIFFERS };

/* Computes the check value with `key` itself, and compares it with that of `object`. The key stays
 * untested if the object has none, or if the key or the token does not allow the computation. */
CK_RV check_value_compare(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                          const Craton__Object *object, enum key_match *out);

/* Returns CKR_WRONG_RESULT if `key` has another check value than a new copy from the seal. */
CK_RV check_value_compare_copy(struct domain *domain, CK_SESSION_HANDLE session,
                               CK_OBJECT_HANDLE key, const Craton__Object *object);

/* Returns CKR_WRONG_RESULT if `object` has a check value that is neither the one that
 * the token reports for `key`, nor the one that it computes. */
CK_RV check_value_confirm(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                          const Craton__Object *object);

/* Returns true if the token reports and computes the same check value for a new AES key. */
bool check_value_is_reliable(struct domain *domain, CK_SESSION_HANDLE session);

/* Returns true if `object` is an AES key or a generic secret with the check value of `value`, as
 * the node computes it. */
bool check_value_fits(const Craton__Object *object, struct bytes value);

/* Returns CKR_WRONG_RESULT if the token has made the AES key `key` from `value`, but encrypts with
 * another key. A repetition would miss a token that damages every value alike. */
CK_RV check_value_compare_import(struct domain *domain, CK_SESSION_HANDLE session,
                                 CK_OBJECT_HANDLE key, const Craton__Object *object,
                                 struct bytes value);
