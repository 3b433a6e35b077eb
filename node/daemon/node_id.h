/* The id of this node. A founder has it from its settings. A node that joins gets it from the
 * cluster, and keeps it in the file `member` of its state folder; [node] id and [founder] play no
 * part then. */
#pragma once
#include "node/config/config.h"

/* Sets config->id, and config->has_joined if the cluster gave it; 0: this node has none yet.
 * ERR_IO, ERR_NO_MEMORY. */
enum err node_id_find(struct node_config *config, struct complaint *complaint);
/* The cluster has given this node its id. The state folder is there. ERR_IO, ERR_NO_MEMORY. */
enum err node_id_keep(struct node_config *config, uint64_t id, struct complaint *complaint);
/* Records in the state folder whether the cluster has removed this node, or has gone on without it.
 * `cratond join` then sets the folder aside. */
void node_id_note_removed(const struct node_config *config, bool is_removed);
bool node_id_is_removed(const struct node_config *config);
/* Why a node without an id can't start. ERR_CONFIG. */
enum err node_id_require(const struct node_config *config, struct complaint *complaint);
