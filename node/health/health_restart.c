/* The last resort for recovering a token is to load its module in a new process. For the node's own
 * token, that means a restart of the node. */
#include "common/base/log/log.h"
#include "common/status/view.h"
#include "node/health/health_private.h"
#include "node/health/reach_worker.h"
#include "node/pin/pin_watch.h"
#include "node/restart.h"
#include "store/cluster/members.h"

static bool is_witness(struct node *node, uint64_t id)
{
	struct members members;
	if (members_read(node->directory, &members) != ERR_OK)
		return false;

	const Craton__MemberRecord *record = members_find_id(&members, id);
	bool lacks_token = record && !member_has_token(record->member);
	members_finish(&members);
	return lacks_token;
}

/* Returns true if `peer` has a token that serves. A peer that has sent no report on its token is
 * assumed to have one, unless it is a witness. */
static bool has_serving_token(struct node *node, const struct consensus_peer *peer)
{
	struct peer_report report;
	struct vitals vitals;
	if (is_witness(node, peer->node.id))
		return false;
	if (!consensus_get_report(node->consensus, peer->node.id, &report) ||
	    !vitals_unpack(report.data, report.size, &vitals))
		return true;
	return vitals.numbers[VITAL_STATE] == NODE_SERVING;
}

/* Returns true if the cluster keeps its majority without this node, or if no other member has a
 * token that serves. */
static bool can_spare_vote(struct node *node)
{
	struct consensus_status status;
	consensus_status(node->consensus, &status);

	size_t voters = status.self.voter, working_peers = 0;
	bool serves_elsewhere = false;
	for (size_t i = 0; i < status.peer_count; i++) {
		const struct consensus_peer *peer = &status.peers[i];
		bool is_heard = view_is_heard(peer->connected, peer->heard_ms_ago);
		voters += peer->node.voter;
		working_peers += peer->node.voter && is_heard && !peer->is_suspended;
		serves_elsewhere |= is_heard && has_serving_token(node, peer);
	}

	/* This node's vote matters only if the other voters are exactly one short of a majority. */
	bool decides = status.self.voter && working_peers == voters / 2;
	return !decides || !serves_elsewhere;
}

static bool may_restart(struct health *health)
{
	struct node *node = health->node;
	if (!node->config->restart_after_ms || !restart_is_prepared() || !node_is_up(node))
		return false;
	if (!node->token_pin || token_has_refused_pin(node->token))
		return false;
	return can_spare_vote(node);
}

static bool is_wanted(void *context)
{
	struct health *health = context;
	return node_state(health->node) != NODE_STOPPING && health_rest(health, NULL, 0);
}

static bool is_reached_by_worker(struct health *health)
{
	struct node *node = health->node;
	if (token_stop(node->token) != ERR_OK)
		return false;

	enum token_reach reach = reach_worker_run(node, is_wanted, health);
	if (reach == TOKEN_REFUSES_PIN) {
		token_note_refused_pin(node->token);
		pin_watch_note_login(node->pin_watch, node->token_pin, false);
	}
	return reach == TOKEN_REACHED;
}

enum err health_open_or_restart(struct health *health, struct complaint *why)
{
	enum err err = health_open_token(health, true, why);
	if (err == ERR_OK || !may_restart(health) || !is_reached_by_worker(health))
		return err;

	/* A worker process has reached the token, but this process has not. Try once more before
	 * restarting, because the device may have come back between the two attempts. */
	err = health_open_token(health, true, why);
	if (err == ERR_OK || !may_restart(health) || !is_wanted(health))
		return err;

	log_warn("node", "restarting to reload token module reason=\"%s\"", why->text);
	restart_process();
	return err;
}
