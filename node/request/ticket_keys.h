/* The keys with which a node issues and verifies tickets. A ticket is the proof of a login, which
 * the library sends with later requests. The present key belongs to the domain. The old key is the
 * one that release 0.1.0 derived from the cluster secret (store/slot/old_tickets.h). Any thread may
 * call these functions.
 *
 * A cluster that release 0.1.0 founded issues old tickets until the version gate opens, and accepts
 * them until the setting old-tickets is set to refuse. A cluster that was founded later uses them
 * only before its gate first opens, and only if one of its founders runs an older release. */
#pragma once
#include "node/node.h"
#include "node/request/ticket.h"

/* Returns true if the node still accepts login tickets under the old key of release 0.1.0. The
 * function reads the directory, so avoid it on the usual path of a request. */
bool ticket_keys_accept_old(struct node *node);

/* Returns the key for a new login ticket, which the caller only borrows. Returns NULL if the
 * domain's key is needed but the token has not been opened yet. */
const struct secret *ticket_keys_choose(struct node *node);

/* Verifies the login ticket `bytes` with ticket_check, under each key that the node accepts at
 * present. Returns true, with the decoded ticket in `out`, if the ticket is genuine and is valid
 * for `client`. Does not check whether the login has since been ended. */
bool ticket_keys_verify(struct node *node, const struct identity *client,
                        const ProtobufCBinaryData *bytes, struct ticket *out);
