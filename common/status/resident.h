/* The resident keys (docs/resident.md) in a view of the cluster. The directory lists each key's
 * holders, also those that are down. A *working* holder is one that serves applications as far as
 * the view knows. The functions are pure. */
#pragma once
#include "common/status/render.h"

/* The number of keys that a tally names. */
#define TALLY_NAMES_MAX 3

/* Some resident keys of a view. */
struct key_tally {
	size_t keys;

	/* The first few of them. The view of a node's own status page has none. */
	const Craton__InventoryEntry *examples[TALLY_NAMES_MAX];
	size_t example_count;
};

void key_tally_add(struct key_tally *tally, const Craton__HolderGroup *group);

struct tally_text {
	char text[512];
};

/* Returns a text such as `2 resident keys ("ca" in slot 1, "web" in slot 2)`. */
struct tally_text key_tally_format(const struct key_tally *tally);

/* Returns the same text with another noun, for other kinds of keys. */
struct tally_text key_tally_format_as(const struct key_tally *tally, const char *noun);

struct resident_counts {
	struct key_tally all;

	/* The keys with exactly one working holder, and those with none. */
	struct key_tally with_one_holder, without_holder;
};

struct resident_counts view_count_resident_keys(const struct cluster_view *view);

/* Returns the keys that `node` holds, whether it works or not, and that no other working member
 * holds. With `ignores_draining`, other members that are draining do not count either. */
struct key_tally view_find_sole_keys(const struct cluster_view *view, const char *node,
                                     bool ignores_draining);

/* Returns true if the member `node` counts as working for the keys that it holds. */
bool view_is_working_holder(const struct cluster_view *view, const char *node);

/* Returns the facts about the resident keys of `node`, or NULL if it has neither offers nor a
 * second token. */
const Craton__MemberHoldings *view_find_holdings(const struct cluster_view *view, const char *node);

/* Returns a text such as "2 resident keys in a second token, which calls itself hardware". It is
 * empty for a member with neither resident keys nor a second token. */
struct status_sentence status_describe_holdings(const struct cluster_view *view,
                                                const struct view_member *member);

/* Returns a text such as ` in its second token "tpm"`. It is empty for a member without one. */
struct status_words status_describe_second_token(const Craton__MemberHoldings *holdings);

/* Prints a line for each member with resident keys or a second token. */
void status_print_holdings(FILE *out, const struct cluster_view *view);

/* Returns the field "resident" of `craton status --json`. view->facts->resident must be set. */
json_t *status_resident_to_json(const struct cluster_view *view);
