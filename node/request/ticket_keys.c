#include "node/request/ticket_keys.h"
#include "store/slot/old_tickets.h"

/* Returns true if the cluster's format level is still below TICKET_LEVEL, and a peer runs a release
 * below OLD_TICKETS_LEVEL. This occurs in a new cluster that has such a node among its founders.
 * That node issues login tickets under the old key, which is derived from the cluster secret. */
static bool has_older_founder(struct node *node)
{
	struct consensus_status status;
	if (directory_level(node->directory) >= TICKET_LEVEL)
		return false;

	consensus_status(node->consensus, &status);
	for (size_t i = 0; i < status.peer_count; i++)
		if (status.peers[i].level && status.peers[i].level < OLD_TICKETS_LEVEL)
			return true;
	return false;
}

bool ticket_keys_accept_old(struct node *node)
{
	return directory_has_old_tickets(node->directory) || has_older_founder(node);
}

const struct secret *ticket_keys_choose(struct node *node)
{
	bool needs_old = directory_level(node->directory) < TICKET_LEVEL &&
	                 ticket_keys_accept_old(node);
	return needs_old ? node->ticket_key : domain_ticket_key(node->domain);
}

bool ticket_keys_verify(struct node *node, const struct identity *client,
                        const ProtobufCBinaryData *bytes, struct ticket *out)
{
	const struct secret *key = domain_ticket_key(node->domain);
	if (key && ticket_check(key, client, bytes->data, bytes->len, out) == ERR_OK)
		return true;

	if (ticket_check(node->ticket_key, client, bytes->data, bytes->len, out) != ERR_OK)
		return false;
	return ticket_keys_accept_old(node);
}
