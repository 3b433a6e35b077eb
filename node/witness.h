/* A witness is a node without a token. It votes, and stores the Raft log and the directory, in
 * which all keys are wrapped. With a witness, two tokens make a cluster that survives the loss of
 * either. A witness has the cluster secret, but neither the domain keys nor the key that
 * authenticates login tickets. */
#pragma once
#include "node/node.h"

/* Returns ERR_CONFIG if [node] witness disagrees with this node's record in the directory. */
enum err witness_check_settings(struct node *node, struct complaint *complaint);

/* Hands leadership to another voter if this witness is the leader. A witness must be able to win an
 * election, because its log may be the only complete one. This is the work function of
 * node->witness (common/base/routine.h), and `context` is the node. Returns the number of
 * milliseconds until it should be called again. */
int64_t witness_take_turn(void *context);
