/* CKA_CHECK_VALUE of a secret key, where the token does not tell it (PKCS#11 3.1, 4.11), so that
 * the attribute does not depend on the member.
 *
 * Few applications ask for a session key's check value. So the node may set
 * Object.defers_check_value on a key that is about to be made. If it is still set when the key is
 * sealed, the object lacks the attribute, and any member computes it from the seal when it is
 * needed. */
#pragma once
#include "backend/key/seal.h"

#define CHECK_VALUE_SIZE 3

struct check_plan {
	bool is_given; /* the template has the attribute */
	bool is_trial; /* check_value_try is due when the key is sealed */
};
/* Before a key is made. Clears defers_check_value unless this token has computed the check value of
 * such a key from its seal. */
struct check_plan check_value_plan(struct domain *domain, Craton__Object *object);
/* Finds out whether the token computes from the object's seal the check value that the object has.
 * The result tells only how the session is left. */
CK_RV check_value_try(struct domain *domain, CK_SESSION_HANDLE session,
                      const Craton__Object *object);

/* Whether check_value_complete needs the object sealed: the key may not encrypt, so it is unsealed
 * as one that may. */
bool check_value_needs_seal(const Craton__Object *object);
/* `key` is the key of `object`, which gets the attribute unless that is deferred, and a new MAC if
 * it is sealed. A value from the template is compared: CKR_ATTRIBUTE_VALUE_INVALID; an empty one
 * stays. It is no failure if the token refuses to compute it. */
CK_RV check_value_complete(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                           Craton__Object *object);

/* The flag comes from the client, so it counts only on a key for which the node could have set
 * it. */
bool check_value_is_deferred(const Craton__Object *object);
/* Computes a deferred check value. The caller has checked the seal. CKR_FUNCTION_NOT_SUPPORTED if
 * the token refuses. */
CK_RV check_value_compute(struct domain *domain, const Craton__Object *object,
                          uint8_t out[CHECK_VALUE_SIZE]);
