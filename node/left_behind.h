/* A node of an earlier era than the cluster (store/transfer/refounding.h): the cluster was restored
 * or recovered without it. It ends as a removed node does. */
#pragma once
#include "node/node.h"

/* The later era that a node's state folder has noted; 0: none. ERR_IO. */
enum err left_behind_read(const char *folder, uint64_t *era, struct complaint *complaint);
/* The same for the node's own. */
enum err left_behind_open(struct node *node, struct complaint *complaint);
/* Another node is of a later era. Notes that in the state folder, so that the next start ends, too,
 * and ends the process. From any thread. */
void left_behind_note(struct node *node, uint64_t era);
/* ERR_REFUSED: the node was left behind; the complaint says what to do. The directory is open. */
enum err left_behind_check(struct node *node, struct complaint *complaint);
/* Does an application know a later era than this node's? Then it is refused, and now and then the
 * log says so: its word alone ends no node. */
bool left_behind_is_known_to(struct node *node, uint64_t era);
