/* Disks that hang, and waits that can no longer succeed: raft/consensus_stall.c. Whole nodes on the
 * stepped clock, so all times here are exact. */
#include "tests/check.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/raft/cluster.h"

#define ELECTION_MS 1000
#define COMMAND_MS 300000

static struct cluster cluster;

static void start_cluster(size_t count)
{
	cluster_init(&cluster, count, 0);
	cluster.ends_hopeless_waits = true;
	cluster_start(&cluster);
	node_propose(cluster_leader(&cluster), 1);
	CU_ASSERT_FATAL(cluster_is_equal(&cluster));

	for (struct node *node = cluster.nodes; node < cluster.nodes + count; node++)
		AWAIT_EXPIRING("the node's lease", consensus_in_contact(node->consensus));
}

static void finish_cluster(void)
{
	for (size_t i = 0; i < cluster.count; i++)
		disk_set(cluster.nodes[i].folder.path, "", DISK_WORKS);
	cluster_finish(&cluster);
}

static enum err try_proposal(struct node *node, uint64_t value, int64_t ms)
{
	struct id request = id_random();
	uint64_t index;
	return node_try(node, &request, value, ms, &index);
}

static enum err settle(struct node *node)
{
	uint64_t index = consensus_applied(node->consensus);
	return consensus_settle(node->consensus, index, deadline_in(COMMAND_MS));
}

/* A leader that stops may hand over to the survivor, which then has to step down. */
static void stop_others(struct node *survivor)
{
	for (struct node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++)
		if (node != survivor)
			node_stop(node);
	AWAIT_EXPIRING("the survivor not to lead", !consensus_leads(survivor->consensus));
}

static void check_elections_since(int64_t begun_ms, int64_t elections)
{
	CHECK_EQUAL((clock_ms() - begun_ms) / ELECTION_MS, elections);
}

static void waits_without_a_majority_end_after_two_election_timeouts(void)
{
	uint64_t index;
	start_cluster(3);
	struct node *node = cluster_follower(&cluster);
	stop_others(node);

	int64_t begun_ms = clock_ms();
	CHECK_EQUAL(settle(node), ERR_TIMEOUT);
	check_elections_since(begun_ms, 2);

	begun_ms = clock_ms();
	CHECK_EQUAL(consensus_barrier(node->consensus, deadline_in(COMMAND_MS), &index),
	            ERR_TIMEOUT);
	check_elections_since(begun_ms, 2);

	begun_ms = clock_ms();
	CHECK_EQUAL(try_proposal(node, 2, COMMAND_MS), ERR_TIMEOUT);
	check_elections_since(begun_ms, 2);
	finish_cluster();
}

static void removed_node_does_not_wait_at_the_barrier(void)
{
	struct complaint why;
	start_cluster(3);
	struct node *leader = cluster_leader(&cluster), *node = cluster_follower(&cluster);
	cluster.removed = node->id;
	CHECK_EQUAL(consensus_remove(leader->consensus, node->id, deadline_in(COMMAND_MS), &why),
	            ERR_OK);
	AWAIT_EXPIRING("the node to hear of its removal", node->expelled);

	int64_t begun_ms = clock_ms();
	CHECK_EQUAL(settle(node), ERR_TIMEOUT);
	check_elections_since(begun_ms, 0);
	finish_cluster();
}

static void slow_disk_of_a_single_node_is_awaited_until_the_deadline(void)
{
	struct node *node = &cluster.nodes[0];
	start_cluster(1);
	disk_set(node->folder.path, "", DISK_SYNC_HANGS);

	int64_t begun_ms = clock_ms();
	CHECK_EQUAL(try_proposal(node, 2, 5 * ELECTION_MS), ERR_TIMEOUT);
	check_elections_since(begun_ms, 5);
	CHECK_EQUAL(consensus_get_disk_stall_ms(node->consensus) / ELECTION_MS, 5);
	CU_ASSERT_FALSE(consensus_defers(node->consensus));
	finish_cluster();
}

/* The node's own change fails early. The other nodes' changes wait once, and no longer. */
static void check_hang(struct node *node)
{
	struct node *other = &cluster.nodes[node->id % cluster.count];
	disk_set(node->folder.path, "", DISK_SYNC_HANGS);

	int64_t begun_ms = clock_ms();
	CHECK_EQUAL(try_proposal(node, 2, COMMAND_MS), ERR_TIMEOUT);
	CHECK_EQUAL(settle(other), ERR_OK);
	check_elections_since(begun_ms, 1);

	begun_ms = clock_ms();
	node_propose(other, 3);
	CHECK_EQUAL(settle(other), ERR_OK);
	check_elections_since(begun_ms, 0);

	CU_ASSERT_FALSE(consensus_in_contact(node->consensus));
	CU_ASSERT_TRUE(consensus_defers(node->consensus));

	disk_set(node->folder.path, "", DISK_WORKS);
	AWAIT_EXPIRING("the node's lease", consensus_in_contact(node->consensus));
	CU_ASSERT_TRUE(machine_has(&node->machine, 3));
	CU_ASSERT_FALSE(consensus_defers(node->consensus));
	CHECK_EQUAL(consensus_get_disk_stall_ms(node->consensus), 0);
}

static void hung_disk_of_a_follower_delays_changes_once(void)
{
	start_cluster(3);
	check_hang(cluster_follower(&cluster));
	finish_cluster();
}

static void hung_disk_of_the_leader_delays_changes_once(void)
{
	start_cluster(3);
	check_hang(cluster_leader(&cluster));
	finish_cluster();
}

/* Its raft thread waits for the disk to store the successor's term. */
static void former_leader_with_a_hung_disk_gives_its_status_at_once(void)
{
	start_cluster(3);
	struct node *node = cluster_leader(&cluster);
	disk_set(node->folder.path, "", DISK_SYNC_HANGS);
	CHECK_EQUAL(try_proposal(node, 2, COMMAND_MS), ERR_TIMEOUT);
	AWAIT_EXPIRING("the disk to hang for long",
	               consensus_get_disk_stall_ms(node->consensus) > 3 * ELECTION_MS);

	struct consensus_status status;
	int64_t begun_ms = clock_ms();
	consensus_status(node->consensus, &status);
	CHECK_EQUAL(status.role, ROLE_FOLLOWER);
	CHECK_EQUAL(clock_ms(), begun_ms);
	finish_cluster();
}

TESTS("raft stall", SAY(waits_without_a_majority_end_after_two_election_timeouts),
      SAY(removed_node_does_not_wait_at_the_barrier),
      SAY(slow_disk_of_a_single_node_is_awaited_until_the_deadline),
      SAY(hung_disk_of_a_follower_delays_changes_once),
      SAY(hung_disk_of_the_leader_delays_changes_once),
      SAY(former_leader_with_a_hung_disk_gives_its_status_at_once))
