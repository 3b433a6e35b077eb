/* Passes the other voters' disk budgets from their reports on to node/space.h. */
#pragma once
#include "node/node.h"

void peer_disks_update(struct node *node, const struct consensus_status *consensus);
