/* How well a token protects the domain's keys. Chosen by name when a token gets them, and told by
 * the labels under which it holds them. */
#pragma once
#include <stdbool.h>

/* From the weakest. */
enum domain_level {
	/* keys that the token's user made: a holder of its PIN can read the applications' keys */
	DOMAIN_USER,
	/* keys that the operator made with the maker's tool: as safe as that made them */
	DOMAIN_ADOPTED,
	/* trusted keys with templates, made by the SO: no holder of the user PIN gets a closed key
	 * out */
	DOMAIN_TRUSTED,
	DOMAIN_LEVEL_COUNT,
};

const char *domain_level_name(enum domain_level level); /* "trusted" */
bool domain_level_parse(const char *name, enum domain_level *out);
