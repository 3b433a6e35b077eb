/* Reviews the removal of domain keys from a token, for `cratond domain retire` and `cratond
 * extract`. The review finds what still needs the keys, which other tokens can be relied on
 * afterwards, and what it could not check. It asks the running cluster if it can. */
#pragma once
#include "backend/domain/domain_list.h"
#include "common/base/text/json_result.h"
#include "store/cluster/domain_history.h"
#include "tools/commands/removal/live_cluster.h"

/* The tokens that a backup or a status names. */
struct token_roster {
	Craton__Member *const *members;
	size_t member_count;
	Craton__SpareToken *const *spares;
	size_t spare_count;
};

struct removal {
	/* The settings of the token, and its label and serial number. */
	const struct node_config *config;
	const char *label, *serial;

	/* The cluster and its domains, according to the node's state or to a backup. */
	const struct domain_history *history;

	/* The domains to retire. It is NULL for an extraction, which is meant to remove the keys
	 * that the cluster uses. */
	const struct domain_list *retired;

	/* True if the operator has named the domain to retire. */
	bool is_named;

	/* The tokens of an extraction's backup. */
	struct token_roster recorded;
};

struct removal_review {
	/* The reason why the removal is refused, or an empty text. */
	struct complaint objection;

	/* True if --force may not override the objection. */
	bool is_final;

	/* A JSON array of the other tokens that have the domain history->present, such as "node a"
	 * or "spare safe-1". It leaves out each token that is known to lack that domain. */
	json_t *holders;

	/* A JSON array of the things that could not be checked, as noun phrases. */
	json_t *unchecked;

	struct live_cluster live;
};

/* Fills `out`, which the caller finishes. For a node's token, call it as the node's user. It prints
 * a warning for each state that needs the keys. */
void removal_review(const struct removal *removal, struct removal_review *out);

/* Prints the holders after `title` unless that is NULL, and then the things that were not checked.
 * Adds both lists to json_result(). */
void removal_print_review(const struct removal_review *review, const char *title);

/* Accepts a review that is all zero. */
void removal_finish_review(struct removal_review *review);

/* Returns true if `member` had a token of the domain when it was recorded. */
bool removal_has_token(const Craton__Member *member);
