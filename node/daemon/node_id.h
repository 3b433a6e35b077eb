/* The id of this node. A founder, which is a node that starts a new cluster, has its id from its
 * settings. A node that joins gets its id from the cluster, and keeps it in the file `member` of
 * its state folder. [node] id and the [founder] sections are then ignored. */
#pragma once
#include "node/config/config.h"

/* Sets config->id from the state folder or from the settings, and sets config->has_joined if the
 * cluster assigned the id. The id stays 0 if the node has none yet. Returns ERR_IO or ERR_NO_MEMORY
 * on failure. */
enum err node_id_find(struct node_config *config, struct complaint *complaint);

/* Saves the `id` that the cluster has assigned to this node in the state folder, which must exist.
 * Then sets config->id and config->has_joined. Returns ERR_IO or ERR_NO_MEMORY on failure. */
enum err node_id_keep(struct node_config *config, uint64_t id, struct complaint *complaint);

/* Records in the state folder whether this node has ceased to be a member, because the cluster has
 * removed it, has revoked its certificate, or was restored or recovered without it. If so, `cratond
 * join` later sets the folder aside. A failure to write is ignored. */
void node_id_note_removed(const struct node_config *config, bool is_removed);

/* Returns true if node_id_note_removed has marked the state folder as that of a removed node. */
bool node_id_is_removed(const struct node_config *config);

/* Returns ERR_OK if the node has an id. Otherwise returns ERR_CONFIG with a message in `complaint`
 * that explains how to join or found a cluster. */
enum err node_id_require(const struct node_config *config, struct complaint *complaint);
