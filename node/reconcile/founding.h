/* A cluster's first agreement: its id, and the domain of its keys. Every node proposes both, under
 * the same request ids, so that exactly one proposal counts. */
#pragma once
#include "common/base/id.h"
#include "node/config/config.h"
#include "raft/consensus.h"
#include "store/transfer/refounding.h"
#include <stdbool.h>

struct node;

struct founding_view {
	/* the directory has SETTING_FOUNDED, SETTING_CLUSTER, SETTING_DOMAIN */
	bool has_level, has_cluster, has_domain;
	bool knows_domain; /* this node's token has been opened */
};
enum founding_step {
	FOUNDING_PROPOSES_LEVEL,
	FOUNDING_PROPOSES_CLUSTER,
	FOUNDING_PROPOSES_DOMAIN,
	FOUNDING_WAITS_FOR_TOKEN,
	FOUNDING_IS_DONE,
};
/* Pure. */
enum founding_step founding_next(const struct founding_view *view);

/* The reconciler's part. True once the cluster has agreed and the token was compared with its
 * domain; no further turn is needed then. */
bool founding_take_turn(struct node *node);

/* [founder NAME] of a running cluster: the nodes know one another by the cluster's configuration,
 * and the settings are only compared with it. */

/* [founder NAME] as consensus takes them: config->founder_count. */
void founders_list(const struct node_config *config, struct consensus_node founders[FOUNDERS_MAX]);
/* ERR_OK, or ERR_CONFIG with what has no effect and which command would change the cluster.
 * Pure. */
enum err founder_compare(const struct node_config *config, const struct node_founder *founder,
                         const struct consensus_status *status, struct complaint *complaint);
/* Logs the differences. */
void founders_compare(const struct node_config *config, const struct consensus_status *status);
