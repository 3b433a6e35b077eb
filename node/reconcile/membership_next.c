/* Decides the next change of the Raft configuration, by comparing it with the members' records. */
#include "node/reconcile/membership.h"
#include <string.h>

/* The most log entries that a learner may lack when its promotion to a voter begins. The learner
 * must be able to fetch them within moments, because other changes of the configuration wait for
 * the promotion. */
#define ENTRIES_CLOSE 1000

size_t membership_view_find(const struct membership_view *view, uint64_t id)
{
	size_t index = 0;
	while (index < view->count && view->nodes[index].id != id)
		index++;
	return index;
}

/* Adds a Raft peer to the view. `last_index` is the index of the last log entry if this node is the
 * leader, and otherwise 0. */
static void add_peer(struct membership_view *view, const struct consensus_peer *peer,
                     uint64_t last_index)
{
	view->nodes[view->count++] = (struct membership_node){
		.id = peer->node.id,
		.configured = &peer->node,
		.is_connected = peer->connected,
		.is_far_behind = peer->match_index + ENTRIES_CLOSE < last_index,
		.match_index = peer->match_index
	};
}

/* Adds a member's record to the view. A removed member is left out once it has left the Raft
 * configuration. */
static void add_record(struct membership_view *view, const Craton__Member *member)
{
	size_t index = membership_view_find(view, member->id);
	if (index == view->count && !member_is_removed(member) &&
	    view->count < MEMBERSHIP_NODES_MAX)
		view->nodes[view->count++] = (struct membership_node){ .id = member->id };
	if (index < view->count)
		view->nodes[index].member = member;
}

void membership_view_init(struct membership_view *view, uint64_t self,
                          const struct members *records, const struct consensus_status *status)
{
	*view = (struct membership_view){ .self = self, .leader = status->leader };

	if (status->self.id)
		view->nodes[view->count++] = (struct membership_node){ .id = status->self.id,
			                                               .configured = &status->self,
			                                               .is_connected = true };
	for (size_t i = 0; i < status->peer_count; i++)
		add_peer(view, &status->peers[i],
		         status->role == ROLE_LEADER ? status->last_index : 0);

	for (size_t i = 0; i < records->count; i++)
		add_record(view, records->list[i]->member);
}

static bool has_moved(const struct membership_node *node)
{
	struct address wanted;
	const struct address *address = &node->configured->address;
	return address_parse(&wanted, node->member->address, NULL) == ERR_OK &&
	       (strcmp(wanted.host, address->host) != 0 || wanted.port != address->port);
}

static size_t count_voters(const struct membership_view *view)
{
	size_t voters = 0;
	for (size_t i = 0; i < view->count; i++)
		voters += view->nodes[i].configured && view->nodes[i].configured->voter;
	return voters;
}

static bool is_better_successor(const struct membership_node *node,
                                const struct membership_node *rival)
{
	return node->member->is_witness == rival->member->is_witness
	               ? node->match_index > rival->match_index
	               : rival->member->is_witness;
}

const struct membership_node *membership_successor(const struct membership_view *view)
{
	const struct membership_node *best = NULL;
	for (size_t i = 0; i < view->count; i++) {
		const struct membership_node *node = &view->nodes[i];
		bool is_fit = node->configured && node->configured->voter && node->is_connected &&
		              node->id != view->leader && node->member &&
		              !member_is_removed(node->member);
		if (is_fit && (!best || is_better_successor(node, best)))
			best = node;
	}
	return best;
}

/* Returns the next step for a member that is marked as removed. If that member is the leader, it
 * hands over leadership only when a successor exists and there are enough voters for the successor
 * to remove it. Otherwise two removed members could pass leadership back and forth. */
static enum membership_step step_of_removed(const struct membership_view *view,
                                            const struct membership_node *node)
{
	if (!node->configured)
		return MEMBERSHIP_IS_SETTLED;
	if (node->id != view->leader)
		return MEMBERSHIP_REMOVES;
	return membership_successor(view) && count_voters(view) > MEMBER_VOTERS_MIN
	               ? MEMBERSHIP_HANDS_OVER
	               : MEMBERSHIP_WAITS;
}

enum membership_step membership_step_of(const struct membership_view *view,
                                        const struct membership_node *node)
{
	const Craton__Member *member = node->member;
	if (!member)
		return MEMBERSHIP_RECORDS;
	if (member_is_removed(member))
		return step_of_removed(view, node);

	if (!node->configured)
		return member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED
		               ? MEMBERSHIP_ADDS
		               : MEMBERSHIP_IS_SETTLED;

	if (has_moved(node))
		return MEMBERSHIP_MOVES;
	if (node->configured->voter || member->learner || count_voters(view) >= VOTERS_MAX)
		return MEMBERSHIP_IS_SETTLED;
	return node->is_connected && !node->is_far_behind ? MEMBERSHIP_PROMOTES : MEMBERSHIP_WAITS;
}

struct membership_next membership_next(const struct membership_view *view)
{
	struct membership_next next = { .step = MEMBERSHIP_IS_SETTLED };
	for (size_t i = 0; i < view->count; i++) {
		const struct membership_node *node = &view->nodes[i];
		enum membership_step step = membership_step_of(view, node);
		if (step < MEMBERSHIP_WAITS && view->now_ms < node->retry_ms)
			step = MEMBERSHIP_WAITS;
		if (step < next.step)
			next = (struct membership_next){ step, node };
	}
	return next;
}
