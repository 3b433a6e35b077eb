/* Helpers that are shared by the files which check a node's settings against its host
 * (node_config_try and node_config_review). */
#pragma once
#include "node/config/config.h"
#include <limits.h>
#include <sys/stat.h>

/* Prints the message in `complaint` to stderr as a warning, clears the message and returns ERR_OK.
 * `cratond --check` uses this for a doubtful setting with which a node can still run well. */
enum err config_warn(struct complaint *complaint);

/* Returns ERR_CONFIG if two of [raft] listen, [listen] tls and [http] listen would need the same
 * socket. Only compares the settings, and looks up no host name. */
enum err config_try_addresses(const struct node_config *config, struct complaint *complaint);

/* Checks that clients and other nodes could find this node, and that the founders (the nodes that
 * start the cluster) could find one another. Returns ERR_CONFIG for mistakes such as port 0 or two
 * founders with the same address. A mistake that may be harmless is only printed as a warning.
 * Looks up no host name. */
enum err config_review_addresses(const struct node_config *config, struct complaint *complaint);

/* Writes to `text` the address at which the other nodes will reach this node. It is the first of
 * these that applies:
 * 1. `wish`, the value of --address, unless that is NULL.
 * 2. The node's own [founder] address, if it fits [raft] listen.
 * 3. [raft] listen, with the host of [listen] advertise in place of a wildcard.
 *
 * Returns ERR_CONFIG if the result is not an address that other hosts can connect to. */
enum err config_find_address(const struct node_config *config, const char *wish,
                             char text[ADDRESS_TEXT_SIZE], struct complaint *complaint);

/* Returns true if `path` does not exist yet and begins with `above`. The caller passes a folder in
 * which systemd creates the node's folders when it starts the service (StateDirectory= and
 * RuntimeDirectory= in the unit). Returns false if `path` is NULL. */
bool config_is_made_later(const char *path, const char *above);

/* Permanently switches a process that runs as root to the node's user, who owns the state folder or
 * else the certificate's key. Checks as root would be misleading, because root may read every file
 * and is not the owner of the node's files. Does nothing for other users, or if root owns the
 * files. Returns ERR_IO if the switch fails. */
enum err config_become_owner(const struct node_config *config, struct complaint *complaint);

/* Calls stat() on the state folder, and returns false if that fails. If the folder is a volume that
 * root owns and shares with a group, out->st_uid is instead the owner of the node's lock file in
 * it, or else the owner of the certificate's key. */
bool config_stat_state_owner(const struct node_config *config, struct stat *out);
