/* The state folder of a former member whose host joins again. The folder is never erased. It is
 * renamed to STATE.old-TIME, because it may hold changes that the cluster lacks. */
#pragma once
#include "common/base/path.h"
#include "node/config/config.h"

/* Returns ERR_CONFIG if `cratond domain replace` has converted this state, and no other node has
 * joined since. Setting it aside would leave no cluster to join. */
enum err former_state_check(const struct node_config *config, struct complaint *complaint);

/* Renames the state folder of a node that does not run, and tells the operator. Returns ERR_IO if
 * that fails, as it does for a mount point. */
enum err former_state_set_aside(const struct node_config *config, struct complaint *complaint);

/* Returns the folder that was set aside last, or an empty path if there is none. */
struct path former_state_find(const struct node_config *config);

/* Appends ".old" to the names of the cluster secret and the three TLS files that `cratond init` or
 * `join` has written beside the settings, and tells the operator. Returns ERR_IO on failure. */
enum err former_state_set_credentials_aside(const struct node_config *config,
                                            struct complaint *complaint);

/* Puts those files back, if a `cratond join --again` has not replaced them and the operator has put
 * the former state back. Otherwise it does nothing. Returns ERR_IO on failure. */
enum err former_state_undo_join(const struct node_config *config, struct complaint *complaint);

/* Removes the marker of an unfinished `cratond join`. With it, a later `join --again` would take
 * the present state for the new member's, and not set it aside. A failure gives a warning. */
void former_state_forget_join(const struct node_config *config);

/* ---- `cratond -c FILE join --again`
 *
 * The file STATE.rejoining exists until the host has joined. It keeps a repeated command from
 * setting aside the state of the new member. */

/* Returns true between former_state_begin_rejoin and former_state_end_rejoin. */
bool former_state_is_rejoining(const struct node_config *config);

/* Sets the former member's state folder aside, unless an interrupted command has done so.
 * Returns ERR_BUSY if the former member runs, and the errors of the functions above. */
enum err former_state_begin_rejoin(struct node_config *config, struct complaint *complaint);

/* Copies the TLS files that the former member has renewed into the new state folder, because the
 * configured ones may have expired. Call it as the node's user. */
enum err former_state_copy_tls(const struct node_config *config, struct complaint *complaint);

void former_state_end_rejoin(const struct node_config *config);
