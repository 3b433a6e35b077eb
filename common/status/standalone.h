/* Decides which safeguards of a cluster a standalone server (docs/standalone.md) can do without.
 * All results are false or 0 for a cluster, and if the view has no facts. */
#pragma once
#include "common/status/view.h"

struct hsm_counts {
	size_t all, working;
};

/* Counts the server's second tokens. One works if its node does, and it serves at least one key. */
struct hsm_counts standalone_count_second_tokens(const struct cluster_view *view);

/* Returns true if the server has only one node with a token. That counts as the owner's choice. */
bool standalone_has_one_token(const struct cluster_view *view);

/* Returns true if the server stores only the records of keys that are in its second tokens.
 * `cratond standalone` makes those again, so there is nothing to back up. */
bool standalone_needs_no_backup(const struct cluster_view *view);

/* Returns true if two of the nodes' own tokens are separate devices, and no node has a second
 * token. Each is assumed to outlive the host, and to open a backup after the loss of the other, as
 * a spare token would. */
bool standalone_has_two_devices(const struct cluster_view *view);
