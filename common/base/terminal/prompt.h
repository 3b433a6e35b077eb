/* Questions to a person at the terminal. */
#pragma once
#include "common/base/err.h"
#include "common/base/secret.h"

/* A secret, typed unseen. ERR_CONFIG if there is no terminal, or for a length outside [size_min,
 * size_max] bytes. A signal that ends or stops the process turns the echo on again. One thread at a
 * time. */
enum err prompt_secret(const char *question, size_t size_min, size_t size_max, struct secret **out,
                       struct complaint *complaint);
/* A secret that is being chosen: as prompt_secret, but typed twice. ERR_REFUSED if the entries
 * differ. */
enum err prompt_new_secret(const char *question, size_t size_min, size_t size_max,
                           struct secret **out, struct complaint *complaint);
/* ERR_OK if the answer is "yes". ERR_CONFIG if there is no terminal, ERR_REFUSED for any other
 * answer. */
enum err prompt_yes(const char *question, struct complaint *complaint);
/* A line as it was typed, without its end. ERR_CONFIG if there is no terminal; a longer line is
 * cut. */
enum err prompt_line(const char *question, char *out, size_t size, struct complaint *complaint);

/* The operator's word that a token may get the domain's keys although it protects them less than
 * the one that gives them. */

/* A token that asks for the keys at a lower protection level; levels by name. */
struct lower_level {
	const char *applicant; /* the node or spare token */
	const char *level;
	const char *giver; /* the level of the token that gives the keys */
};

/* `accepted`: the level that the command line names; NULL: asked for on the terminal. ERR_REFUSED:
 * another level, or no; ERR_CONFIG: no terminal. The complaint names both levels and the option. */
enum err accept_level_confirm(const char *accepted, const struct lower_level *lower,
                              struct complaint *complaint);
