/* An imported, unwrapped, derived or decapsulated key can be wrong from its first moment, which no
 * check of its seal reveals. So a key that will be stored is made a second time, as a session key,
 * and both must have the same value and attributes. Only backend/ uses this header. */
#pragma once
#include "backend/key/make/made_key.h"

/* A way to make a key from fixed inputs. */
struct key_recipe {
	/* Makes the key, and seals it into `object`. */
	CK_RV (*make)(struct domain *domain, const void *input, enum key_keeping keeping,
	              Craton__Object *object);

	/* Returns true if the key's check value shows that it is right. It may be NULL. */
	bool (*is_evident)(const void *input, const Craton__Object *object);

	const void *input;
	enum key_keeping keeping;

	/* True if a healthy token may give another key each time. */
	bool may_be_random;
};

/* Makes the key `object`. Returns CKR_WRONG_RESULT if the repetition gives another key, or succeeds
 * where the first attempt was refused. The caller must not hold a session. */
CK_RV repetition_make_key(struct domain *domain, const struct key_recipe *recipe,
                          Craton__Object *object);
