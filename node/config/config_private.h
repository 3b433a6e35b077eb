/* What the files behind node_config_try share. */
#pragma once
#include "node/config/config.h"
#include <limits.h>
#include <sys/stat.h>

/* For --check: prints the complaint as a warning, because a node can run well with such a setting,
 * and clears it. Returns ERR_OK. */
enum err config_warn(struct complaint *complaint);
/* config_addresses.c; no name is looked up. Whether this node can listen on all it is to. */
enum err config_try_addresses(const struct node_config *config, struct complaint *complaint);
/* Whether others would find this node, and the founders one another. */
enum err config_review_addresses(const struct node_config *config, struct complaint *complaint);
/* Where the others will reach this node: `wish` if there is one, its [founder] address if that goes
 * with [raft] listen, or that itself, with the host of [listen] advertise in place of a wildcard.
 * ERR_CONFIG. */
enum err config_find_address(const struct node_config *config, const char *wish,
                             char text[ADDRESS_TEXT_SIZE], struct complaint *complaint);

/* Whether the service's manager makes this folder when it starts the node: StateDirectory= and
 * RuntimeDirectory= in the unit. */
bool config_is_made_later(const char *path, const char *above);
/* Root may read anything, and would be told that files of the node's own user are not its own. So a
 * process of root goes on as that user, who owns the state folder, or else the certificate's
 * key. */
enum err config_become_owner(const struct node_config *config, struct complaint *complaint);
/* stat() of the state folder. For root's volume of a group, st_uid is the owner of the node's files
 * in it, or else of the key. */
bool config_stat_state_owner(const struct node_config *config, struct stat *out);
