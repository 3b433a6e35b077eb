/* The rules that keep an application from reading a key through C_DeriveKey, whatever the token
 * allows. They are pure, like those of rules.h.
 *
 * PKCS#11 lets an application switch CKA_DERIVE on for any key, and then read that key with the
 * copying mechanisms (common/cryptoki/mechanism/copying.h). So a secret key that cannot be
 * extracted is marked when it gains CKA_DERIVE, and a marked key serves no derivation that could
 * reveal it. A key that was created with CKA_DERIVE has no mark, because its owner may need such
 * derivations. */
#pragma once
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/mechanism/copying.h"

enum derivation_verdict {
	DERIVATION_ALLOWED,

	/* The derivation could reveal the key, so the slot's setting decides
	 * (slot_limits.refuses_copying). */
	DERIVATION_BY_SETTING,

	DERIVATION_REFUSED
};

/* Decides whether `key` may be the base key of `mechanism`, or a key in its parameter. The caller
 * also checks the standard's rules (rules_use). */
enum derivation_verdict derivation_judge_use(const Craton__Object *key,
                                             const Craton__Mechanism *mechanism);

/* Returns true if an application can read this secret key with a copying mechanism although it
 * cannot be extracted, provided that the slot and a token allow the mechanism. */
bool derivation_exposes_key(const Craton__Object *key);

enum derive_change {
	DERIVE_CHANGE_ALLOWED,

	/* The change is allowed if the key also gets CKA_CRATON_GAINED_DERIVE. */
	DERIVE_CHANGE_NEEDS_MARK,

	/* A generated master key or a closed KMIP secret would gain CKA_DERIVE. */
	DERIVE_CHANGE_REFUSED
};

/* Decides about a change or a copy of the object `before` that gives it the attributes `after`. */
enum derive_change derivation_judge_change(const Craton__Object *before,
                                           const struct attribute_list *after);
