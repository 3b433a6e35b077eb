#include "node/monitor/monitor_private.h"
#include "status/view.h"
#include "wire/transport/socket.h"
#include <string.h>

#define TURN_MS      2000
#define RECHECK_MS   60000 /* after a probe has passed */
#define FAILURES_MIN 2     /* a peer that starts or stops fails one */

static bool needs_probe(const struct consensus_peer *peer)
{
	return view_is_heard(peer->connected, peer->heard_ms_ago) && !peer->is_reached;
}

static void check_peer(struct node *node, const struct consensus_peer *peer, struct address_check *check)
{
	struct address_check fresh = { .id = peer->node.id };
	char name[IDENTITY_NAME_MAX + 1];
	address_text(&peer->node.address, fresh.address);
	if (!needs_probe(peer) || check->id != fresh.id || strcmp(check->address, fresh.address) != 0)
		*check = fresh;
	if (!needs_probe(peer) || !deadline_passed(check->due))
		return;
	bool answers = consensus_probe(node->consensus, &peer->node.address, name) == ERR_OK && strcmp(name, peer->node.name) == 0;
	check->failures = answers ? 0 : check->failures + 1;
	check->due = deadline_in(answers ? RECHECK_MS : 0);
}

int64_t address_watch_take_turn(void *context)
{
	struct address_watch *watch = context;
	struct consensus_status consensus;
	uint64_t misaddressed_id = 0;
	consensus_status(watch->node->consensus, &consensus);
	for (size_t i = 0; i < consensus.peer_count && !misaddressed_id && node_is_up(watch->node); i++) {
		check_peer(watch->node, &consensus.peers[i], &watch->checks[i]);
		if (watch->checks[i].failures >= FAILURES_MIN)
			misaddressed_id = watch->checks[i].id;
	}
	watch->node->misaddressed_id = misaddressed_id;
	return TURN_MS;
}
