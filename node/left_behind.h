/* Detects that the cluster was restored or recovered without this node, which is then
 * "left behind". Each restore or recovery begins a new era (store/transfer/refounding.h), so such a
 * node is in an earlier era than the cluster. It exits as a removed node does. */
#pragma once
#include "node/node.h"

/* Sets *era to the later era that left_behind_note has saved in the state folder `folder`, or to 0
 * if none is saved. Returns ERR_IO if the file cannot be read. */
enum err left_behind_read(const char *folder, uint64_t *era, struct complaint *complaint);

/* Calls left_behind_read for the node's own state folder, and stores the result in
 * node->later_era. */
enum err left_behind_open(struct node *node, struct complaint *complaint);

/* Stops the node because a peer is in the later `era`, which means that the cluster was restored or
 * recovered without this node. Saves the era in the state folder first, so that the next start
 * fails too. Any thread may call this. */
void left_behind_note(struct node *node, uint64_t era);

/* Returns ERR_REFUSED if the node has learned that the cluster was restored or recovered without
 * it. The complaint then tells the operator what to do. The node's directory must be open. */
enum err left_behind_check(struct node *node, struct complaint *complaint);

/* Returns true if the `era` that a client reports is later than this node's, so that the client
 * knows of a restore or recovery which the node has missed. The caller then refuses the client. The
 * function logs this at a limited rate. It does not stop the node, because a client's claim is no
 * proof. */
bool left_behind_is_known_to(struct node *node, uint64_t era);
