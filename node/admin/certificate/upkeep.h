/* Reports the certificates that are in use (common/status/expiry.h), for the node's status and for
 * `craton checkup`. */
#pragma once
#include "node/request/context.h"

/* Adds the certificates that need renewal, and the contested ones, to `status`. Its approvals must
 * be filled in already. Returns false if the directory cannot be read or memory runs out. */
bool upkeep_add_due_certificates(struct node *node, Craton__Status *status);

/* Sets reply->upkeep. Returns false as the function above does. */
bool upkeep_describe(struct node *node, Craton__ClientListReply *reply);
