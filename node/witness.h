/* A witness is a node without a token. It votes, and stores the log and the sealed directory, so
 * that two tokens make a cluster that survives the loss of either. It has the cluster secret, but
 * neither the domain keys nor the key of tickets. */
#pragma once
#include "node/node.h"

/* May this cluster give its secret to a witness? ERR_REFUSED below WITNESS_LEVEL, and while that
 * secret is enough to forge a login (store/old_tickets.h). */
enum err witness_check_cluster(struct node *node, struct complaint *complaint);
/* ERR_CONFIG if [node] witness disagrees with this node's record in the directory. */
enum err witness_check_settings(struct node *node, struct complaint *complaint);

/* A routine (common/base/routine.h) of the node. A witness may be elected, since its log may be the
 * only complete one. It then hands leadership to a voter that would take it. */
int64_t witness_take_turn(void *context);
