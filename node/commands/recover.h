/* `cratond recover`: a cluster that has lost the majority of its nodes for good goes on from one that is left. */
#pragma once
#include "node/config/config.h"
#include "node/commands/restore.h"

/* The exit status. Of the options it takes ends_logins, is_yes and address; no address: the node has not moved. */
int recover_run(struct node_config *config, struct so_pin_source *so_pin, const struct restore_options *options);
