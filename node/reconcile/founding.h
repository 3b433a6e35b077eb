/* The first entries of a new cluster, which record the format level at which it was founded, its
 * grace period, its id, and the domain of its keys. Every node proposes them under the same request
 * ids, so exactly one proposal of each takes effect. */
#pragma once
#include "common/base/id.h"
#include "node/config/config.h"
#include "raft/consensus.h"
#include "store/transfer/refounding.h"
#include <stdbool.h>

struct node;

/* The facts from which founding_next decides. */
struct founding_view {
	/* True if the directory has, respectively, the format version at which the cluster was
	 * founded (SETTING_FOUNDED), the cluster's id (SETTING_CLUSTER), and the id of the wrapping
	 * keys that its tokens share (SETTING_DOMAIN). */
	bool has_level, has_cluster, has_domain;

	/* True if the directory has the setting keep-destroyed. */
	bool has_grace;

	/* True if this node has opened its token, and so knows the id of the domain keys (the
	 * shared wrapping keys) in that token. */
	bool knows_domain;
};

enum founding_step {
	/* The node proposes to record its release's format version as the version at which the
	 * cluster is founded. */
	FOUNDING_PROPOSES_LEVEL,

	/* The node proposes the default grace period for destroyed keys. */
	FOUNDING_PROPOSES_GRACE,

	/* The node proposes a random id for the cluster. */
	FOUNDING_PROPOSES_CLUSTER,

	/* The node proposes the id of the shared wrapping keys in its token (the domain id) as the
	 * id of the keys that all the cluster's tokens must hold. */
	FOUNDING_PROPOSES_DOMAIN,

	/* The node cannot propose the id of the cluster's shared wrapping keys (the domain id),
	 * because it has not opened a token yet. */
	FOUNDING_WAITS_FOR_TOKEN,

	/* The directory has the cluster's id, and the id of the wrapping keys that its tokens
	 * share. */
	FOUNDING_IS_DONE,
};

/* Returns the next step in founding the cluster. The function is pure. */
enum founding_step founding_next(const struct founding_view *view);

/* Proposes those first entries of a new cluster that are still missing and can be proposed at
 * present. A background thread calls this repeatedly until it returns true. That happens once the
 * cluster has recorded its id and the id of its shared wrapping keys (the domain id), and the node
 * has compared the keys in its token with that id. */
bool founding_take_turn(struct node *node);

/* ---- The sections [founder NAME] of the settings.
 *
 * In a running cluster the nodes know one another from the Raft configuration. The sections then
 * have no effect, and are only compared with that configuration. */

/* Converts the [founder] sections to the form that consensus_start takes. Fills the first
 * config->founder_count entries of `founders`. */
void founders_list(const struct node_config *config, struct consensus_node founders[FOUNDERS_MAX]);

/* Compares one [founder] section with the cluster's Raft configuration in `status`. Returns
 * ERR_CONFIG if the cluster has no such node, or has another address for it. The message in
 * `complaint` then names the command that would change the cluster. Changes nothing. */
enum err founder_compare(const struct node_config *config, const struct node_founder *founder,
                         const struct consensus_status *status, struct complaint *complaint);

/* Logs a warning for each [founder] section that differs from the cluster's Raft configuration.
 * Does nothing on a node that has joined the cluster later. */
void founders_compare(const struct node_config *config, const struct consensus_status *status);
