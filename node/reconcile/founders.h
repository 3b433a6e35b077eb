/* [founder NAME] of a running cluster: the nodes know one another by the cluster's configuration, and the settings are only compared with it. */
#pragma once
#include "node/config/config.h"
#include "raft/consensus.h"

/* [founder NAME] as consensus takes them: config->founder_count. */
void founders_list(const struct node_config *config, struct consensus_node founders[FOUNDERS_MAX]);
/* ERR_OK, or ERR_CONFIG with what has no effect and which command would change the cluster. Pure. */
enum err founder_compare(const struct node_config *config, const struct node_founder *founder, const struct consensus_status *status,
                         struct complaint *complaint);
/* Logs the differences. */
void founders_compare(const struct node_config *config, const struct consensus_status *status);
