#include "node/reconcile/membership.h"
#include "common/base/log/log.h"
#include "node/reconcile/member.h"
#include "node/node.h"
#include "common/wire/transport/socket.h"
#include <string.h>
#include <strings.h>

void moves_advise(struct node *node)
{
	const struct node_config *config = node->config;
	struct consensus_status status;
	char known[ADDRESS_TEXT_SIZE];
	consensus_status(node->consensus, &status);
	if (!status.self.id ||
	    (status.self.address.port == config->raft_listen.port &&
	     strcasecmp(status.self.address.host, config->raft_listen.host) == 0))
		return;

	address_text(&status.self.address, known);
	log_warn("node",
	         "node may have moved address=%s do=\"if the others no longer reach it there, run: "
	         "craton member move %s --address %s\"",
	         known, config->name,
	         address_is_wildcard(&config->raft_listen) ? "HOST:PORT"
	                                                   : config->raft_listen_text);
}

void moves_begin(struct node *node, const char *name, const struct address *address)
{
	struct consensus_status status;
	consensus_status(node->consensus, &status);

	if (status.self.id && strcmp(status.self.name, name) == 0 &&
	    !consensus_has_majority(node->consensus))
		consensus_redirect(node->consensus, status.self.id, address);

	for (size_t i = 0; i < status.peer_count; i++) {
		const struct consensus_peer *peer = &status.peers[i];
		if (strcmp(peer->node.name, name) == 0 &&
		    (!consensus_has_majority(node->consensus) || peer->redirect.port))
			consensus_redirect(node->consensus, peer->node.id, address);
	}
}

static bool is_address_taken(const struct members *records, const char *address)
{
	for (size_t i = 0; i < records->count; i++)
		if (!member_is_removed(records->list[i]->member) &&
		    strcmp(records->list[i]->member->address, address) == 0)
			return true;
	return false;
}

enum err moves_complete(struct node *node, const struct membership_state *state,
                        deadline_ms deadline)
{
	char configured[ADDRESS_TEXT_SIZE], wanted[ADDRESS_TEXT_SIZE];
	for (size_t i = 0; i < state->status.peer_count; i++) {
		const struct consensus_peer *peer = &state->status.peers[i];
		const Craton__MemberRecord *record = members_find_id(&state->records,
		                                                     peer->node.id);
		if (!peer->redirect.port || !record || member_is_removed(record->member))
			continue;

		address_text(&peer->node.address, configured);
		address_text(&peer->redirect, wanted);
		/* Skip a member whose record has changed already, or whose new address is taken. */
		if (strcmp(record->member->address, configured) != 0 ||
		    is_address_taken(&state->records, wanted))
			continue;

		Craton__Member member = *record->member;
		member.address = wanted;
		return consensus_has_majority(node->consensus)
		               ? member_write(node, &member, record->version, deadline)
		               : ERR_TIMEOUT;
	}
	return ERR_OK;
}
