/* An exposure is a way in which a holder of the token's user PIN, such as root on a node, can
 * extract the domain keys or closed keys (keys that are sensitive and not extractable). Protection
 * level trusted promises that there is none, except those that docs/protection.md states, such as
 * key derivation. disclosure_test.h looks for those exceptions.
 *
 * domain_check.c tests only the three secret domain keys. This search covers the rest of the token.
 * It tries every key that can wrap, including the token owner's own keys, against every domain key.
 * It finds both kinds of keys by their attributes, so it also covers a domain key that a later
 * release adds. The keys of the token's other domains (domain_list.h) may wrap closed keys, but not
 * this domain's keys.
 *
 * If the search finds an exposure, a creation or enrolment of domain keys fails and leaves no keys
 * behind. A token that already has its keys goes on serving, and its node reports the exposure. */
#pragma once
#include "backend/domain/domain_keys.h"

/* A text for messages that states the worst consequence if a token fails to protect the domain
 * keys, under which the cluster wraps all other keys. The RSA wrapping pair that releases 0.2.0 to
 * 0.4.0 created has this consequence. */
#define EXPOSURE_RISK \
	"root on the token's host, or any holder of its user PIN, can export the domain keys and " \
	"read every key"

/* The ways that a search has found to extract protected keys with the user PIN. Each field
 * describes the first such way for one cause, as a clause that names the keys. Its text is empty if
 * there is none. */
struct exposure {
	/* A message on the first way found in which a holder of the user PIN can extract protected
	 * keys by using the cluster's RSA wrapping pair. domain_renew can repair the pair. */
	struct complaint by_pair;

	/* A message on the first way found in which a holder of the user PIN can extract protected
	 * keys without the cluster's RSA wrapping pair. The cause is another key, or the token
	 * itself. */
	struct complaint by_other;
};

/* Returns the text of `exposure->by_pair`, or that of `exposure->by_other` if the first is empty.
 * Returns NULL if both are empty, which means that no way to extract protected keys was found. */
const char *exposure_describe(const struct exposure *exposure);

/* The arguments of a search for ways to extract protected keys from a token. */
struct exposure_search {
	const struct module *module;

	/* A session in which the user is logged in. The search leaves no object in it. */
	CK_SESSION_HANDLE session;

	/* The handles of the token's domain keys (the cluster's shared wrapping and HMAC keys). */
	const struct domain_keys *keys;

	/* An optional callback that is called before each key is tested. A token may hold thousands
	 * of keys, so a caller can use it to restart a timeout. */
	void (*note_progress)(void *context);

	/* The argument of `note_progress`. */
	void *context;
};

/* Tests all keys in the token for ways to extract protected keys, and describes what it finds in
 * `*out`. It changes none of the keys that other programs keep in the token. An error means that
 * the token's keys could not be listed, or that no test key could be generated. */
CK_RV exposure_search_token(const struct exposure_search *search, struct exposure *out);

/* Performs only that part of exposure_search_token which tries the token's wrapping keys. Its
 * findings would also apply to a new domain in this token. */
CK_RV exposure_search_wrapping(const struct exposure_search *search, struct exposure *out);

/* Tests whether one RSA pair, `public_half` and `private_half`, allows protected keys to be
 * extracted, and describes what it finds in `*out`. It tries the pair only against the cluster's
 * shared wrapping and HMAC keys (`search->keys`), and ignores the token's other keys. */
CK_RV exposure_search_pair(const struct exposure_search *search, CK_OBJECT_HANDLE public_half,
                           CK_OBJECT_HANDLE private_half, struct exposure *out);
