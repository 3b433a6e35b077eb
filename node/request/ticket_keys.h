/* The keys under which a node issues and accepts tickets: the domain's, and the old one that
 * release 0.1.0 derived from the cluster secret (store/old_tickets.h). Any thread.
 *
 * A cluster that 0.1.0 founded issues old tickets until the version gate opens, and accepts them
 * until old-tickets is set to refuse. A later cluster uses them only before its gate first opens,
 * and only if a founder runs an older release. */
#pragma once
#include "node/node.h"
#include "node/request/ticket.h"

/* Reads the directory, so it is not for the usual path of a request. */
bool ticket_keys_accept_old(struct node *node);
/* The key for a new ticket; NULL if the domain is not known yet. */
const struct secret *ticket_keys_choose(struct node *node);
/* ticket_check under each key that is accepted now. */
bool ticket_keys_verify(struct node *node, const struct identity *client,
                        const ProtobufCBinaryData *bytes, struct ticket *out);
