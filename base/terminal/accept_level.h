/* The operator's word that a token may get the domain's keys although it protects them less than the one that gives them. */
#pragma once
#include "base/err.h"

/* A token that asks for the keys at a lower protection level; levels by name. */
struct lower_level {
	const char *applicant; /* the node or spare token */
	const char *level;
	const char *giver;  /* the level of the token that gives the keys */
};

/* `accepted`: the level that the command line names; NULL: asked for on the terminal. ERR_REFUSED: another level, or no; ERR_CONFIG: no terminal. The
 * complaint names both levels and the option. */
enum err accept_level_confirm(const char *accepted, const struct lower_level *lower, struct complaint *complaint);
