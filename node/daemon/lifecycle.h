/* Opens, starts, stops and closes a node. These functions create the node's parts in the order in
 * which they depend on each other, and release them again. */
#pragma once
#include "node/node.h"

/* Loads and checks everything that can fail before peers or applications see the node: secrets,
 * certificate, token, domain keys and directory. A node that has been a member before also opens
 * without a working token, because its vote counts and the token may recover.
 *
 * Returns ERR_NOT_YET if the problem may go away by itself, as node_load_tls does. The caller
 * passes *out to node_close also after an error, when it may be NULL. `config` must outlive the
 * node. */
enum err node_open(const struct node_config *config, struct node **out,
                   struct complaint *complaint);

/* Starts consensus and the background threads, and catches up with the cluster. The node can then
 * serve all requests that need no token. If a signal tells the process to stop first, this function
 * returns ERR_CLOSED, as node_open does, and the node's state is NODE_STOPPING. */
enum err node_start(struct node *node, struct complaint *complaint);

/* Waits until the token either serves or is known to be unavailable, and returns true. Returns
 * false at the deadline, or if the node is told to stop. A witness has no token and returns true at
 * once. */
bool node_await_token(struct node *node, deadline_ms deadline);

/* Returns ERR_REFUSED, with advice in `complaint`, if this node may not take part in the cluster
 * any more. That is so if it was removed, if its certificate is revoked, or if the cluster was
 * restored or recovered without it. */
enum err node_check_removed(struct node *node, struct complaint *complaint);

/* Stops the background threads and consensus. A leader first tries until `deadline` to hand
 * leadership over. No client request may be in progress. */
void node_stop(struct node *node, deadline_ms deadline);

/* Saves the usage counts and hands leadership over, until `deadline`. It replaces node_stop when
 * client requests are still running and cannot be waited for. The process must exit right
 * afterwards. */
void node_hand_over(struct node *node, deadline_ms deadline);

/* Frees the node, after stopping it if necessary. Accepts NULL. Returns false if a call into the
 * token does not return, and then frees nothing that the call may use. The process must then end
 * with _exit, because the exit handlers of the vendor's module may wait for that call. */
bool node_close(struct node *node);
