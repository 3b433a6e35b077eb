/* A node's description of itself and its peers: the reply to a status request, from which its own status page and metrics are made, too. Neither function
 * calls the token or waits for another node. */
#pragma once
#include "node/node.h"
#include "wire/craton.pb-c.h"

/* NULL without memory, or if the directory can't be read. craton__status__free_unpacked. */
Craton__Status *node_describe(struct node *node, const struct consensus_status *consensus);
/* All vitals but the load, which the monitor measures. Does not read the directory. */
void node_measure_vitals(struct node *node, const struct consensus_status *consensus, struct vitals *out);
