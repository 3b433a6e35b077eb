/* Detects that the cluster was restored or recovered without this node, which is then
 * "left behind". Each restore or recovery begins a new era (store/transfer/refounding.h), so such a
 * node is in an earlier era than the cluster. It exits as a removed node does. */
#pragma once
#include "node/node.h"

/* Reads from the state folder `folder` whether the node has learned that the cluster was restored
 * or recovered without it. If so, sets *era to the cluster's era (a number that rises with each
 * restore or recovery), as left_behind_note has saved it. Otherwise sets *era to 0. Returns ERR_IO
 * if the file cannot be read. */
enum err left_behind_read(const char *folder, uint64_t *era, struct complaint *complaint);

/* Reads from the node's state folder whether an earlier run has learned that the cluster was
 * restored or recovered without this node. Stores the result of left_behind_read in
 * node->later_era, which is 0 if not. */
enum err left_behind_open(struct node *node, struct complaint *complaint);

/* Stops the node because the cluster was restored or recovered without it. The proof is a peer's
 * `era`, a number that rises with each restore or recovery, and that is higher than this node's.
 * Saves the era in the state folder first, so that the next start fails too. Any thread may call
 * this. */
void left_behind_note(struct node *node, uint64_t era);

/* Returns ERR_REFUSED if the node has learned that the cluster was restored or recovered without
 * it. The message in `complaint` then tells the operator what to do. The node's directory must be
 * open. */
enum err left_behind_check(struct node *node, struct complaint *complaint);

/* Returns true if a client knows of a restore or recovery of the cluster which this node has
 * missed. That is so if the client's `era`, a number that rises with each restore or recovery, is
 * higher than the node's. The caller then refuses the client. The function logs this at a limited
 * rate. It does not stop the node, because a client's claim is no proof. */
bool left_behind_is_known_to(struct node *node, uint64_t era);
