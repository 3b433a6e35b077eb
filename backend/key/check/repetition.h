/* An imported, unwrapped, derived or decapsulated key can be wrong from its first moment, which no
 * check of its seal reveals. So the key is made a second time, as a session key, and both must have
 * the same value and attributes. On a slow token the two are made at once. A session key is made
 * only once if the domain does not check results. Only backend/ uses this header. */
#pragma once
#include "backend/key/make/made_key.h"

/* A way to make a key from fixed inputs. */
struct key_recipe {
	/* Makes the key, and seals it into `object`. Two threads may call it at once. */
	CK_RV (*make)(struct domain *domain, const void *input, enum key_keeping keeping,
	              Craton__Object *object);

	/* Returns true if the key's check value shows that it is right. It may be NULL. */
	bool (*is_evident)(const void *input, const Craton__Object *object);

	const void *input;
	enum key_keeping keeping;

	/* True if a healthy token may give another key each time. Such a session key is made once.
	 * A stored one is always made three times, and passes if all are equal or all differ. So
	 * neither the result nor the time tells which of the two it was. */
	bool may_be_random;
};

/* Makes the key `object`. Returns CKR_WRONG_RESULT if the repetition gives another key, or succeeds
 * where the first attempt was refused. The caller must not hold a session. */
CK_RV repetition_make_key(struct domain *domain, const struct key_recipe *recipe,
                          Craton__Object *object);
