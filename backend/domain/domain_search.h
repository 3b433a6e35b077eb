/* Finds the domains of a token (domain_list.h) on a session that the caller holds. Only backend/
 * uses this header.
 *
 * PKCS#11 cannot search for a part of a label, and removed domains leave gaps in the numbers. So
 * a full search reads the labels of all secret keys, and of all public keys that wrap. That is slow
 * if the token's owner has many keys in it. A quick search then tries the numbers one by one. */
#pragma once
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_list.h"

struct domain_search {
	const struct module *module;

	/* A session in which the user is logged in. */
	CK_SESSION_HANDLE session;

	/* The token whose hang detection times the session, or NULL. */
	struct token *token;
};

/* Lists the domains by their labels alone, so `is_complete` and `has_id` stay false. */
enum err domain_search_labels(const struct domain_search *search, struct domain_list *out,
                              struct complaint *complaint);

/* Lists the domains with all fields. */
enum err domain_search_all(const struct domain_search *search, struct domain_list *out,
                           struct complaint *complaint);

/* Does the same as domain_search_labels, with a number of calls that does not grow with the owner's
 * keys. The list may be partial. It then lacks domains without an HMAC key, and those after a gap
 * in the numbers. If it would be empty, a full search follows. */
enum err domain_search_quickly(const struct domain_search *search, struct domain_list *out,
                               struct complaint *complaint);

/* Lists the domains for domain_search_choose. The list is partial only if it has the complete
 * domain `id`, which may be NULL. */
enum err domain_search_for(const struct domain_search *search, const uint8_t *id,
                           struct domain_list *out, struct complaint *complaint);

/* Finds the keys of the domain `id` in `list`, which needs all fields if it has several entries. If
 * `id` is NULL, it takes the complete domain with the highest number. It does so too if the list
 * lacks `id`, so a caller that needs that very domain must compare the ids. Returns ERR_NOT_FOUND
 * if there are no domain keys, ERR_CONFIG if no domain is complete, and ERR_TOKEN if the token
 * fails. */
enum err domain_search_choose(const struct domain_search *search, const struct domain_list *list,
                              const uint8_t *id, struct domain_keys *out,
                              struct complaint *complaint);

/* Returns true if a few searches by label show that `list` is still true: no domain has been
 * added, and each domain except `own` still has an object. */
bool domain_search_confirm(const struct domain_search *search, const struct domain_list *list,
                           const struct domain_keys *own);
