#include "node/monitor/monitor_private.h"
#include "common/status/view.h"
#include "common/wire/transport/socket.h"
#include <string.h>

#define TURN_MS 2000
#define RECHECK_MS 60000 /* the time until the next probe, after one has passed */
#define FAILURES_MIN 2   /* a peer that just starts or stops can fail one probe */

/* Probes a peer whose link works in one direction only, and counts the probes in a row that confirm
 * this. If this node gets the peer's messages but cannot connect to it, a failed probe counts. If
 * it can connect but gets no messages, an answered probe counts; a peer that does not answer is
 * frozen, which is no fault of the link. Only the leader probes in that second case, because a new
 * node sends messages only to the leader. */
static void check_peer(struct node *node, const struct consensus_peer *peer, bool leads,
                       struct address_check *check)
{
	struct address_check fresh = {
		.id = peer->node.id, .is_heard = view_is_heard(peer->connected, peer->heard_ms_ago)
	};
	bool needs_probe = fresh.is_heard ? !peer->is_reached : peer->is_reached && leads;
	char name[IDENTITY_NAME_MAX + 1];
	address_text(&peer->node.address, fresh.address);

	if (!needs_probe || check->id != fresh.id || check->is_heard != fresh.is_heard ||
	    strcmp(check->address, fresh.address) != 0)
		*check = fresh;
	if (!needs_probe || !deadline_passed(check->due))
		return;

	bool answers = consensus_probe(node->consensus, &peer->node.address, name) == ERR_OK &&
	               strcmp(name, peer->node.name) == 0;
	check->failures = answers == check->is_heard ? 0 : check->failures + 1;
	check->due = deadline_in(check->failures ? 0 : RECHECK_MS);
}

int64_t address_watch_take_turn(void *context)
{
	struct address_watch *watch = context;
	struct consensus_status consensus;
	uint64_t misaddressed_id = 0, unheard_id = 0;
	consensus_status(watch->node->consensus, &consensus);

	for (size_t i = 0; i < consensus.peer_count && !misaddressed_id && node_is_up(watch->node);
	     i++) {
		struct address_check *check = &watch->checks[i];
		check_peer(watch->node, &consensus.peers[i], consensus.role == ROLE_LEADER, check);
		if (check->failures >= FAILURES_MIN)
			*(check->is_heard ? &misaddressed_id : &unheard_id) = check->id;
	}

	watch->node->misaddressed_id = misaddressed_id;
	watch->node->unheard_id = unheard_id;
	return TURN_MS;
}
