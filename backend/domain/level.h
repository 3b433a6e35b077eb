/* The protection level says how well a token protects the domain keys, under which the cluster
 * wraps all other keys. The operator chooses the level by name when the token gets these keys.
 * Later the labels of the keys show the level. See "Protection levels" in docs/protection.md. */
#pragma once
#include <stdbool.h>

/* The ways in which a token can protect the domain keys, under which the cluster wraps all other
 * keys. They are listed from the weakest to the strongest. */
enum domain_level {
	/* The token's user has created the domain keys. A holder of the user PIN can read the
	 * applications' keys. */
	DOMAIN_USER,

	/* The operator has created the domain keys with the vendor's tool. They are as safe as the
	 * attributes that the operator gave them. */
	DOMAIN_ADOPTED,

	/* The SO has created the domain keys, with CKA_TRUSTED and with wrap and unwrap templates.
	 * A holder of the user PIN cannot extract sensitive, unextractable keys, except in the ways
	 * that docs/protection.md lists. */
	DOMAIN_TRUSTED,

	DOMAIN_LEVEL_COUNT,
};

/* Returns the name of `level`: "user", "adopted" or "trusted". */
const char *domain_level_name(enum domain_level level);

/* Sets `*out` to the protection level with this `name`. Returns false if there is no such level. */
bool domain_level_parse(const char *name, enum domain_level *out);
