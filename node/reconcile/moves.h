/* Addresses that change while the cluster has no majority, as when all nodes move at once. `craton member move` then makes the node that it reaches look for
 * the member at its new address (consensus_redirect). That brings the majority back, and the move is recorded as usual. */
#pragma once
#include "node/reconcile/membership.h"

/* Logs the command if this node, which has found no majority, does not listen at its configured address. */
void moves_advise(struct node *node);
/* Without a majority, looks for the member at `address` from now on. */
void moves_begin(struct node *node, const char *name, const struct address *address);
/* Records one move whose command has ended before the majority was back. ERR_OK also if there is none. */
enum err moves_complete(struct node *node, const struct membership_state *state, deadline_ms deadline);
