/* What the leader does next to make the configuration follow the members' records. */
#include "node/reconcile/membership.h"
#include "tests/check.h"
#include <stdio.h>
#include <string.h>

#define ADMITTED CRATON__MEMBER_STAGE__MEMBER_ADMITTED
#define INVITED CRATON__MEMBER_STAGE__MEMBER_INVITED
#define REMOVED CRATON__MEMBER_STAGE__MEMBER_REMOVED

/* Nodes 1 to `count`, of which node 1 leads, each with a record that agrees with the
 * configuration. */
struct cluster {
	struct consensus_status status;
	Craton__Member members[MEMBERSHIP_NODES_MAX];
	Craton__MemberRecord records[MEMBERSHIP_NODES_MAX], *list[MEMBERSHIP_NODES_MAX];
	char names[MEMBERSHIP_NODES_MAX][8], addresses[MEMBERSHIP_NODES_MAX][16];
	size_t count; /* of records */
	struct membership_view view;
};
static struct cluster cluster;

static struct consensus_node configured_node(uint64_t id, bool votes)
{
	struct consensus_node node = { .id = id, .voter = votes, .address = { .port = 7410 } };
	snprintf(node.name, sizeof node.name, "n%u", (unsigned)id);
	snprintf(node.address.host, sizeof node.address.host, "h%u", (unsigned)id);
	return node;
}

static Craton__Member *add_record(uint64_t id, Craton__MemberStage stage)
{
	size_t i = cluster.count++;
	Craton__Member *member = &cluster.members[i];
	craton__member__init(member);
	craton__member_record__init(&cluster.records[i]);
	snprintf(cluster.names[i], sizeof cluster.names[i], "n%u", (unsigned)id);
	snprintf(cluster.addresses[i], sizeof cluster.addresses[i], "h%u:7410", (unsigned)id);
	member->id = id;
	member->name = cluster.names[i];
	member->address = cluster.addresses[i];
	member->stage = stage;
	cluster.records[i].member = member;
	cluster.list[i] = &cluster.records[i];
	return member;
}

static void begin(size_t count)
{
	cluster = (struct cluster){
		.status = { .role = ROLE_LEADER, .leader = 1, .self = configured_node(1, true) }
	};
	for (uint64_t id = 1; id <= count; id++) {
		add_record(id, ADMITTED);
		if (id > 1)
			cluster.status.peers[cluster.status.peer_count++] = (struct consensus_peer){
				.node = configured_node(id, id <= VOTERS_MAX), .connected = true
			};
	}
}

static struct membership_next next_with(size_t record_count)
{
	struct members records = { .list = cluster.list, .count = record_count };
	membership_view_init(&cluster.view, 1, &records, &cluster.status);
	return membership_next(&cluster.view);
}

static struct membership_next next(void)
{
	return next_with(cluster.count);
}

#define CHECK_NEXT(wanted_step, wanted_id) \
	do { \
		struct membership_next next_ = next(); \
		CU_ASSERT_EQUAL(next_.step, wanted_step); \
		CU_ASSERT_PTR_NOT_NULL_FATAL(next_.node); \
		CU_ASSERT_EQUAL(next_.node->id, (uint64_t)(wanted_id)); \
	} while (0)

static void nothing_is_done_while_records_and_configuration_agree(void)
{
	begin(3);
	CU_ASSERT_EQUAL(next().step, MEMBERSHIP_IS_SETTLED);
}

static void founders_get_records_first(void)
{
	begin(3);
	add_record(4, ADMITTED);
	cluster.list[1] = cluster.list[3];
	struct membership_next step = next_with(2);
	CU_ASSERT_EQUAL(step.step, MEMBERSHIP_RECORDS);
	CU_ASSERT_EQUAL(step.node->id, 2);
}

static void admitted_node_is_added_then_votes(void)
{
	begin(3);
	Craton__Member *member = add_record(4, INVITED);
	CU_ASSERT_EQUAL(next().step, MEMBERSHIP_IS_SETTLED);
	member->stage = ADMITTED;
	CHECK_NEXT(MEMBERSHIP_ADDS, 4);
	cluster.status.peers[cluster.status.peer_count++] =
		(struct consensus_peer){ .node = configured_node(4, false) };
	CHECK_NEXT(MEMBERSHIP_WAITS, 4);
	cluster.status.peers[2].connected = true;
	CHECK_NEXT(MEMBERSHIP_PROMOTES, 4);
	cluster.status.last_index = 100000;
	CHECK_NEXT(MEMBERSHIP_WAITS, 4);
	cluster.status.peers[2].match_index = 99990;
	CHECK_NEXT(MEMBERSHIP_PROMOTES, 4);
	member->learner = true;
	CU_ASSERT_EQUAL(next().step, MEMBERSHIP_IS_SETTLED);
	member->learner = false;
	cluster.status.peers[2].node.voter = true;
	CU_ASSERT_EQUAL(next().step, MEMBERSHIP_IS_SETTLED);
}

static void learner_votes_when_one_of_seven_voters_leaves(void)
{
	begin(8);
	CU_ASSERT_EQUAL(next().step, MEMBERSHIP_IS_SETTLED);
	cluster.members[2].stage = REMOVED;
	CHECK_NEXT(MEMBERSHIP_REMOVES, 3);
	cluster.status.peers[1] = cluster.status.peers[--cluster.status.peer_count];
	CHECK_NEXT(MEMBERSHIP_PROMOTES, 8);
}

static void moved_node_gets_its_new_address(void)
{
	begin(3);
	cluster.members[1].address = (char *)(uintptr_t)"h2:7411";
	CHECK_NEXT(MEMBERSHIP_MOVES, 2);
	cluster.status.peers[0].node.address.port = 7411;
	CU_ASSERT_EQUAL(next().step, MEMBERSHIP_IS_SETTLED);
	cluster.members[0].address = (char *)(uintptr_t)"[::1]:7410";
	CHECK_NEXT(MEMBERSHIP_MOVES, 1);
}

static void leader_that_is_removed_hands_over_first(void)
{
	begin(3);
	cluster.members[0].stage = REMOVED;
	CHECK_NEXT(MEMBERSHIP_HANDS_OVER, 1);
	cluster.status.leader = 2;
	CHECK_NEXT(MEMBERSHIP_REMOVES, 1);
}

static void two_leaders_that_are_removed_do_not_pass_leadership_to_and_fro(void)
{
	begin(2);
	cluster.members[0].stage = cluster.members[1].stage = REMOVED;
	add_record(3, ADMITTED);
	CHECK_NEXT(MEMBERSHIP_REMOVES, 2);
	cluster.view.nodes[1].retry_ms = 1000;
	CU_ASSERT_EQUAL(membership_next(&cluster.view).step, MEMBERSHIP_ADDS);
	cluster.status.peers[cluster.status.peer_count++] =
		(struct consensus_peer){ .node = configured_node(3, false) };
	next();
	cluster.view.nodes[1].retry_ms = 1000;
	CU_ASSERT_EQUAL(membership_next(&cluster.view).step, MEMBERSHIP_WAITS);
}

static void namesake_is_added_after_the_removed_one_is_out(void)
{
	begin(3);
	cluster.members[2].stage = REMOVED;
	add_record(4, ADMITTED)->name = cluster.names[2];
	CHECK_NEXT(MEMBERSHIP_REMOVES, 3);
	cluster.status.peer_count--;
	CHECK_NEXT(MEMBERSHIP_ADDS, 4);
}

static void refused_step_lets_others_go_first(void)
{
	begin(4);
	cluster.members[2].stage = REMOVED;
	cluster.status.peers[2].node.voter = false;
	CHECK_NEXT(MEMBERSHIP_REMOVES, 3);
	for (size_t i = 0; i < cluster.view.count; i++)
		cluster.view.nodes[i].retry_ms = cluster.view.nodes[i].id == 3 ? 1000 : 0;
	CU_ASSERT_EQUAL(membership_next(&cluster.view).step, MEMBERSHIP_PROMOTES);
	cluster.view.now_ms = 1000;
	CU_ASSERT_EQUAL(membership_next(&cluster.view).step, MEMBERSHIP_REMOVES);
}

TESTS("node: membership", SAY(nothing_is_done_while_records_and_configuration_agree),
      SAY(founders_get_records_first), SAY(admitted_node_is_added_then_votes),
      SAY(learner_votes_when_one_of_seven_voters_leaves), SAY(moved_node_gets_its_new_address),
      SAY(leader_that_is_removed_hands_over_first),
      SAY(two_leaders_that_are_removed_do_not_pass_leadership_to_and_fro),
      SAY(namesake_is_added_after_the_removed_one_is_out), SAY(refused_step_lets_others_go_first))
