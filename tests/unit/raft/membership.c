/* Who belongs, and who leads. */
#include "tests/check.h"
#include "tests/support/reserved_port.h"
#include "tests/unit/raft/cluster.h"

static struct cluster cluster;

static bool leads_three(const struct consensus_status *status)
{
	return status->role == ROLE_LEADER && status->peer_count == 2;
}

static void a_node_joins_as_learner_votes_and_leaves(void)
{
	struct complaint complaint;
	cluster_init(&cluster, 3, 1);
	cluster_start(&cluster);
	struct node *joiner = &cluster.nodes[3];
	node_must_start(joiner);
	struct node *leader = cluster_leader(&cluster);
	for (uint64_t value = 0; value < 20; value++)
		node_propose(leader, value);
	struct consensus_node described = node_describe(joiner);
	enum err err = consensus_add(leader->consensus, &described, deadline_in(PATIENCE_MS),
	                             &complaint);
	CU_ASSERT_EQUAL(err, ERR_OK);
	node_catches_up(joiner, consensus_applied(leader->consensus));
	CU_ASSERT_EQUAL(node_status(joiner).role, ROLE_LEARNER);
	node_propose(joiner, 20);
	CU_ASSERT_EQUAL(
		consensus_promote(leader->consensus, 4, deadline_in(PATIENCE_MS), &complaint),
		ERR_OK);
	CU_ASSERT(cluster_is_equal(&cluster));
	CU_ASSERT_EQUAL(machine_count(&joiner->machine), 21);
	CU_ASSERT_EQUAL(
		consensus_transfer(leader->consensus, 4, deadline_in(PATIENCE_MS), &complaint),
		ERR_OK);
	CU_ASSERT_PTR_EQUAL(cluster_leader(&cluster), joiner);
	CU_ASSERT_EQUAL(
		consensus_transfer(joiner->consensus, 0, deadline_in(PATIENCE_MS), &complaint),
		ERR_OK);
	leader = cluster_leader(&cluster);
	CU_ASSERT_PTR_NOT_EQUAL(leader, joiner);
	CU_ASSERT_EQUAL(
		consensus_remove(leader->consensus, 4, deadline_in(PATIENCE_MS), &complaint),
		ERR_OK);
	node_stop(joiner);
	node_becomes(leader, leads_three, "a configuration of three");
	node_propose(leader, 21);
	CU_ASSERT(cluster_is_equal(&cluster));
	cluster_finish(&cluster);
}

static void membership_is_the_leaders_business(void)
{
	struct complaint complaint;
	cluster_init(&cluster, 3, 1);
	cluster_start(&cluster);
	struct node *follower = cluster_follower(&cluster);
	struct consensus_node described = node_describe(&cluster.nodes[3]);
	CU_ASSERT_EQUAL(consensus_add(follower->consensus, &described, deadline_in(PATIENCE_MS),
	                              &complaint),
	                ERR_NOT_LEADER);
	CU_ASSERT(complaint.text[0] != '\0');
	CU_ASSERT_EQUAL(
		consensus_remove(follower->consensus, 1, deadline_in(PATIENCE_MS), &complaint),
		ERR_NOT_LEADER);
	cluster_finish(&cluster);
}

static void move(struct node *node, uint16_t port)
{
	struct complaint complaint = { "" };
	struct address address = { .host = "127.0.0.1", .port = port };
	enum err err;
	AWAIT_EXPIRING("a leader that stays for the move",
	               (err = consensus_move(cluster_leader(&cluster)->consensus, node->id,
	                                     &address, deadline_in(PATIENCE_MS), &complaint)) !=
	                       ERR_NOT_LEADER);
	CU_ASSERT_EQUAL(err, ERR_OK);
	CU_ASSERT_STRING_EQUAL(complaint.text, "");
}

static void restart_at(struct node *node, uint16_t port)
{
	node_stop(node);
	node->port = port;
	node_must_start(node);
}

static void a_node_comes_back_at_another_address(void)
{
	cluster_init(&cluster, 3, 0);
	cluster_start(&cluster);
	struct node *node = cluster_follower(&cluster);
	node_propose(node, 1);
	node_stop(node);
	node->port = reserve_port();
	move(node, node->port);
	node_must_start(node);
	node_propose(node, 2);
	uint16_t port = reserve_port();
	node = cluster_leader(&cluster);
	move(node, port);
	node_propose(node, 3); /* connections that are open stay */
	restart_at(node, port);
	node_propose(node, 4);
	CU_ASSERT(cluster_is_equal(&cluster));
	cluster_finish(&cluster);
}

static void a_node_that_was_away_finds_the_others_at_their_new_addresses(void)
{
	cluster_init(&cluster, 3, 0);
	cluster_start(&cluster);
	struct node *away = cluster_follower(&cluster);
	node_propose(away, 1);
	node_stop(away);
	for (size_t i = 0; i < 3; i++) {
		struct node *node = &cluster.nodes[i];
		uint16_t port = reserve_port();
		if (node == away)
			continue;
		move(node, port);
		restart_at(node, port);
	}
	node_must_start(away);
	node_propose(away, 2);
	CU_ASSERT(cluster_is_equal(&cluster));
	cluster_finish(&cluster);
}

static void remove_member(struct node *node)
{
	struct complaint complaint = { "" };
	cluster.removed = node->id;
	CU_ASSERT_EQUAL(consensus_remove(cluster_leader(&cluster)->consensus, node->id,
	                                 deadline_in(PATIENCE_MS), &complaint),
	                ERR_OK);
	CU_ASSERT_STRING_EQUAL(complaint.text, "");
}

static void becomes_expelled(const struct node *node)
{
	AWAIT_EXPIRING("the node to hear of its removal", node->expelled);
	node_propose(&cluster.nodes[node == &cluster.nodes[0]], 1);
	CU_ASSERT_EQUAL(node->expelled, 1);
	CU_ASSERT_EQUAL(node->fatals, 0);
}

static void a_removed_node_is_cut_off_at_once_and_told_why(void)
{
	cluster_init(&cluster, 3, 0);
	cluster_start(&cluster);
	struct node *node = cluster_follower(&cluster);
	node_propose(node, 1);
	remove_member(node);
	becomes_expelled(node);
	struct consensus_status status = node_status(node);
	for (size_t i = 0; i < status.peer_count; i++)
		CU_ASSERT_FALSE(status.peers[i].connected);
	node_stop(node);
	cluster_finish(&cluster);
}

static void a_node_that_was_removed_while_it_was_away_is_told_when_it_comes_back(void)
{
	cluster_init(&cluster, 3, 0);
	cluster_start(&cluster);
	struct node *node = cluster_follower(&cluster);
	node_propose(node, 1);
	node_stop(node);
	remove_member(node);
	node_must_start(node);
	becomes_expelled(node);
	node_stop(node);
	cluster_finish(&cluster);
}

TESTS("membership", SAY(a_node_joins_as_learner_votes_and_leaves),
      SAY(membership_is_the_leaders_business), SAY(a_node_comes_back_at_another_address),
      SAY(a_node_that_was_away_finds_the_others_at_their_new_addresses),
      SAY(a_removed_node_is_cut_off_at_once_and_told_why),
      SAY(a_node_that_was_removed_while_it_was_away_is_told_when_it_comes_back))
