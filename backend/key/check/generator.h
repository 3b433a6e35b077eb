/* Finds a stuck generator before its first key is used. That key looks like any other. So the token
 * generates a control key of the same kind just after it, and the two must differ. A pair that
 * takes long to generate, such as one of RSA, gets two random numbers as its control. Only backend/
 * uses this header. */
#pragma once
#include "backend/key/check/opening.h"

struct generator_check {
	struct domain *domain;
	CK_MECHANISM mechanism;

	/* The objects of the control key, before its generation. `public_object` is NULL for a
	 * secret key, and `object` is NULL if there is no check. */
	Craton__Object *object, *public_object;

	bool is_slow;
	struct overlap overlap;

	/* The hash of the control key's wrapping, or of its public value. */
	struct key_print print;
};

/* Prepares the check of the key that `mechanism` is about to generate into `object`, or of the pair
 * if `public_object` is not NULL. `is_slow` says that such a pair takes long. There is no check
 * unless the domain checks results, nor for a key that a sound token may repeat. Returns
 * CKR_HOST_MEMORY or CKR_OK. The caller calls generator_check_end after either. */
CK_RV generator_check_init(struct generator_check *check, struct domain *domain,
                           const CK_MECHANISM *mechanism, const Craton__Object *object,
                           const Craton__Object *public_object, bool is_slow);

/* Starts to generate the control key on a slow token. Call it once the real key exists. */
void generator_check_begin(struct generator_check *check);

/* Returns `rv`, the result of the generation, if that is a failure. Otherwise it returns
 * CKR_WRONG_RESULT if the generator is stuck. `made` is the sealed secret key, or the public key.
 * The caller must hold no session. */
CK_RV generator_check_end(struct generator_check *check, const Craton__Object *made, CK_RV rv);

/* Returns the public value of a generated public key, or nothing for another object. */
struct bytes generator_find_public_value(const Craton__Object *key);

/* Returns true if a sound token may generate this secret or public `key` twice, because it is short
 * or depends on the parameter of `mechanism`. */
bool generator_may_repeat(const CK_MECHANISM *mechanism, const Craton__Object *key);
