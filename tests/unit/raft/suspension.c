/* A failed write suspends consensus, which resumes when the disk works again. Whole nodes on a disk
 * that fails on command. */
#include "tests/check.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/raft/cluster.h"

#define MINUTE_MS 60000

static struct cluster cluster;

static void start_cluster(size_t count)
{
	cluster_init(&cluster, count, 0);
	cluster_start(&cluster);
	node_propose(cluster_leader(&cluster), 1);
	CU_ASSERT_FATAL(cluster_is_equal(&cluster));
}

static void finish_cluster(void)
{
	for (size_t i = 0; i < cluster.count; i++)
		CHECK_EQUAL(cluster.nodes[i].fatals, 0);
	cluster_finish(&cluster);
	CHECK_EQUAL(disk_count_retried_syncs(), 0);
}

static bool is_suspended(const struct node *node)
{
	return consensus_is_suspended(node->consensus, NULL);
}

static void await_suspension(const struct node *node)
{
	AWAIT_EXPIRING("the node to be suspended", is_suspended(node));
}

static void repair_disk(const struct node *node)
{
	disk_set(node->folder.path, "", DISK_WORKS);
	AWAIT_EXPIRING("the node to resume", !is_suspended(node));
}

static enum err try_proposal(struct node *node, uint64_t value)
{
	struct id request = id_random();
	uint64_t index;
	return node_try(node, &request, value, PATIENCE_MS, &index);
}

static void let_time_pass(int64_t ms)
{
	deadline_ms until = deadline_in(ms);
	AWAIT_EXPIRING("time to pass", deadline_passed(until));
}

static struct node *find_third(const struct node *one, const struct node *other)
{
	return &cluster.nodes[6 - one->id - other->id - 1];
}

/* A follower that has failed to write the entry 2, which the others have committed. */
static struct node *suspend_follower(void)
{
	struct node *leader = cluster_leader(&cluster), *follower = cluster_follower(&cluster);
	disk_set(follower->folder.path, "", DISK_FULL);
	node_propose(leader, 2);
	await_suspension(follower);
	return follower;
}

static void single_node_suspends_on_a_full_disk_and_resumes(void)
{
	struct complaint why;
	struct node *node = &cluster.nodes[0];
	start_cluster(1);
	disk_set(node->folder.path, "", DISK_FULL);
	CHECK_EQUAL(try_proposal(node, 2), ERR_TIMEOUT);
	CU_ASSERT(consensus_is_suspended(node->consensus, &why));
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "log.db: the disk is full"));
	CU_ASSERT_FALSE(consensus_has_majority(node->consensus));
	CU_ASSERT_FALSE(consensus_defers(node->consensus));
	CHECK_EQUAL(node_status(node).leader, 0);
	CHECK_EQUAL(try_proposal(node, 2), ERR_TIMEOUT);
	repair_disk(node);
	node_propose(node, 3);
	CU_ASSERT(machine_has(&node->machine, 1));
	finish_cluster();
}

static void single_node_starts_suspended_on_a_full_disk(void)
{
	struct node *node = &cluster.nodes[0];
	start_cluster(1);
	node_stop(node);
	disk_set(node->folder.path, "", DISK_FULL);
	node_must_start(node);
	CU_ASSERT(is_suspended(node));
	CU_ASSERT_FALSE(consensus_defers(node->consensus));
	CHECK_EQUAL(node_status(node).self.id, node->id);
	repair_disk(node);
	node_propose(node, 2);
	finish_cluster();
}

static void node_does_not_resume_from_a_copy_of_its_log(void)
{
	char path[PATH_MAX];
	struct node *node = &cluster.nodes[0];
	start_cluster(1);
	disk_set(node->folder.path, "", DISK_FULL);
	CHECK_EQUAL(try_proposal(node, 2), ERR_TIMEOUT);
	stepped_clock_settle();
	snprintf(path, sizeof path, "%s/log.db", node->folder.path);
	struct bytes_of copy = scratch_read(path);
	CHECK_EQUAL(unlink(path), 0);
	scratch_write(path, copy.data, copy.size);
	free(copy.data);
	disk_set(node->folder.path, "", DISK_WORKS);
	AWAIT_EXPIRING("the node to stop or resume", node->fatals || !is_suspended(node));
	CHECK_EQUAL(node->fatals, 1);
	cluster_finish(&cluster);
}

static void broken_log_is_tried_seldom_and_rewritten_before_each_sync(void)
{
	struct node *node = &cluster.nodes[0];
	start_cluster(1);
	disk_set(node->folder.path, "log.db-wal", DISK_SYNC_FAILS);
	CHECK_EQUAL(try_proposal(node, 2), ERR_TIMEOUT);
	unsigned before = disk_count_failures();
	let_time_pass(MINUTE_MS);
	unsigned attempts = disk_count_failures() - before;
	CU_ASSERT(is_suspended(node));
	CU_ASSERT(attempts >= 10 && attempts <= 20);
	repair_disk(node);
	node_propose(node, 3);
	finish_cluster();
}

static void failed_checkpoint_of_the_log_suspends(void)
{
	static uint8_t large[ENTRY_SIZE_MAX];
	struct node *node = &cluster.nodes[0];
	struct id request = id_random();
	uint64_t index;
	start_cluster(1);
	disk_set(node->folder.path, "log.db", DISK_SYNC_FAILS);
	CHECK_EQUAL(consensus_propose(node->consensus, &request, large, sizeof large,
	                              deadline_in(PATIENCE_MS), &index),
	            ERR_TIMEOUT);
	CU_ASSERT(is_suspended(node));
	finish_cluster();
}

static void failed_snapshot_suspends_and_is_postponed(void)
{
	struct node *node = &cluster.nodes[0];
	cluster_init(&cluster, 1, 0);
	cluster.snapshot_entries = 2;
	disk_set(node->folder.path, ".tmp", DISK_FULL);
	cluster_start(&cluster);
	await_suspension(node);
	repair_disk(node);
	node_propose(node, 1);
	let_time_pass(MINUTE_MS / 10);
	CHECK_EQUAL(node_status(node).snapshot_index, 0);
	AWAIT_EXPIRING("a snapshot", node_status(node).snapshot_index > 0);
	finish_cluster();
}

static void machine_error_suspends_only_if_it_is_of_the_disk(void)
{
	struct node *node = &cluster.nodes[0];
	start_cluster(1);
	node->machine.next_error = ERR_IO;
	CHECK_EQUAL(try_proposal(node, 2), ERR_TIMEOUT);
	CHECK_EQUAL(consensus_heard(node->consensus), consensus_applied(node->consensus));
	AWAIT_EXPIRING("the entry to be applied", machine_has(&node->machine, 2));
	node->machine.next_error = ERR_DAMAGED;
	CHECK_EQUAL(try_proposal(node, 3), ERR_CLOSED);
	AWAIT("the node to stop", node->fatals);
	cluster_finish(&cluster);
}

static void suspended_node_defers_until_it_is_in_contact_again(void)
{
	start_cluster(3);
	struct node *leader = cluster_leader(&cluster), *full = suspend_follower();
	let_time_pass(MINUTE_MS / 20);
	CU_ASSERT(consensus_defers(full->consensus));
	CU_ASSERT_FALSE(consensus_in_contact(full->consensus));
	struct consensus_status status = node_status(leader);
	for (size_t i = 0; i < status.peer_count; i++)
		CHECK_EQUAL(status.peers[i].is_suspended, status.peers[i].node.id == full->id);
	repair_disk(full);
	AWAIT_EXPIRING("the node to serve", !consensus_defers(full->consensus));
	CU_ASSERT(machine_has(&full->machine, 2));
	finish_cluster();
}

static void suspended_node_defers_to_a_peer_out_of_contact_only_after_a_revocation(void)
{
	start_cluster(3);
	struct node *leader = cluster_leader(&cluster), *full = suspend_follower();
	node_stop(find_third(leader, full));
	AWAIT_EXPIRING("the node to serve", !consensus_defers(full->consensus));
	leader->machine.revoked = consensus_applied(leader->consensus);
	AWAIT_EXPIRING("the node to defer", consensus_defers(full->consensus));
	node_stop(leader);
	AWAIT_EXPIRING("the node to serve", !consensus_defers(full->consensus));
	finish_cluster();
}

/* Otherwise no node would serve: a witness cannot. */
static void suspended_node_does_not_defer_to_a_witness_out_of_contact(void)
{
	cluster_init(&cluster, 3, 0);
	for (size_t i = 0; i < cluster.count; i++)
		cluster.nodes[i].is_witness = true; /* any of them may be elected */
	cluster_start(&cluster);
	struct node *leader = cluster_leader(&cluster), *full = suspend_follower();
	leader->machine.revoked = consensus_applied(leader->consensus);
	CU_ASSERT(leader->machine.revoked > consensus_applied(full->consensus));
	node_stop(find_third(leader, full));
	AWAIT_EXPIRING("the witness to lose contact", !consensus_has_majority(leader->consensus));
	AWAIT_EXPIRING("the node to serve", !consensus_defers(full->consensus));
	finish_cluster();
}

static void all_nodes_serve_while_all_disks_are_full(void)
{
	start_cluster(3);
	struct node *leader = cluster_leader(&cluster);
	for (size_t i = 0; i < cluster.count; i++)
		disk_set(cluster.nodes[i].folder.path, "", DISK_FULL);
	CHECK_EQUAL(try_proposal(leader, 2), ERR_TIMEOUT);
	for (size_t i = 0; i < cluster.count; i++) {
		await_suspension(&cluster.nodes[i]);
		AWAIT_EXPIRING("the node to serve", !consensus_defers(cluster.nodes[i].consensus));
	}
	for (size_t i = 0; i < cluster.count; i++)
		repair_disk(&cluster.nodes[i]);
	node_propose(leader, 3);
	CU_ASSERT(cluster_is_equal(&cluster));
	finish_cluster();
}

TESTS("suspension", SAY(single_node_suspends_on_a_full_disk_and_resumes),
      SAY(single_node_starts_suspended_on_a_full_disk),
      SAY(node_does_not_resume_from_a_copy_of_its_log),
      SAY(broken_log_is_tried_seldom_and_rewritten_before_each_sync),
      SAY(failed_checkpoint_of_the_log_suspends), SAY(failed_snapshot_suspends_and_is_postponed),
      SAY(machine_error_suspends_only_if_it_is_of_the_disk),
      SAY(suspended_node_defers_until_it_is_in_contact_again),
      SAY(suspended_node_defers_to_a_peer_out_of_contact_only_after_a_revocation),
      SAY(suspended_node_does_not_defer_to_a_witness_out_of_contact),
      SAY(all_nodes_serve_while_all_disks_are_full))
