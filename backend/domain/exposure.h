/* An exposure is a way in which a holder of the token's user PIN, such as root on a node, gets at
 * the domain keys or at closed keys. Level trusted promises that there is none, but for those that
 * docs/security.md states, such as derivation. This search does not look for those.
 *
 * domain_check.c tests the three secret domain keys by themselves. This search covers the rest of
 * the token: every key that can wrap, including the owner's own keys, against every domain key. It
 * finds both by their attributes, so a domain key that a later release adds is covered too.
 *
 * A creation or an enrolment fails on an exposure, and leaves no keys behind. A token that has its
 * keys already goes on serving, and its node reports the exposure. */
#pragma once
#include "backend/domain/domain_keys.h"

/* The worst that an exposure allows, for messages. The RSA pair of releases 0.2.0 to 0.4.0 allows
 * all of it. */
#define EXPOSURE_RISK \
	"root on the token's host, or any holder of its user PIN, can export the domain keys and " \
	"read every key"

/* The first exposure of each cause, as a clause that names the keys. Empty: there is none. */
struct exposure {
	struct complaint by_pair;  /* the domain's RSA pair causes it, so domain_renew repairs it */
	struct complaint by_other; /* another key or the token itself causes it */
};

/* The text of by_pair, or else that of by_other. NULL if both are empty. */
const char *exposure_describe(const struct exposure *exposure);

struct exposure_search {
	const struct module *module;
	CK_SESSION_HANDLE session; /* with CKU_USER logged in; the search leaves no object in it */
	const struct domain_keys *keys;
	/* May be NULL. It is called before each key is tried, because a token may hold
	 * thousands. */
	void (*note_progress)(void *context);
	void *context;
};

/* Searches the whole token, and changes none of the owner's keys. An error means that the token's
 * keys could not be listed, or that no key could be generated to test with. */
CK_RV exposure_search_token(const struct exposure_search *search, struct exposure *out);

/* Tries only these two halves of an RSA pair against the domain keys, whatever else the token
 * holds. */
CK_RV exposure_search_pair(const struct exposure_search *search, CK_OBJECT_HANDLE public_half,
                           CK_OBJECT_HANDLE private_half, struct exposure *out);
