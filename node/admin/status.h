/* A node's description of itself and its peers: the reply to a status request, from which its own
 * status page and metrics are made, too. Neither function calls the token or waits for another
 * node. */
#pragma once
#include "node/node.h"
#include "node/request/context.h"
#include "common/messages/craton.pb-c.h"

/* NULL without memory, or if the directory can't be read. craton__status__free_unpacked. */
Craton__Status *node_describe(struct node *node, const struct consensus_status *consensus);
/* All vitals but the load, which the monitor measures. Does not read the directory. */
void node_measure_vitals(struct node *node, const struct consensus_status *consensus,
                         struct vitals *out);

/* What a node reports to `craton doctor` and `craton debug`. Both functions return false without
 * memory; the message stays valid. */

/* Adds the node's health to its greeting if `hello` asks for it. For every accepted client, so it
 * has no paths, labels or addresses. */
bool diagnosis_add_health(struct node *node, const struct client *client,
                          const Craton__Hello *hello, Craton__HelloReply *reply);
/* Adds the latest log lines. For administrators only: they name clients, slots and keys. */
bool diagnosis_add_events(Craton__Status *status);
