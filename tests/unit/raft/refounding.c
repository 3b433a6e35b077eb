/* One node of three is left. The cluster goes on from its folder, at an index far above, and takes
 * in new nodes. */
#include "raft/refounding.h"
#include "common/base/state/state_next.h"
#include "tests/check.h"
#include "tests/unit/raft/cluster.h"

#define INDEX (1797926400ull << 16)
#define TRY_MS 300

static struct cluster cluster;
static struct complaint complaint;

static void machine_renew(struct machine *machine)
{
	free(machine->items);
	*machine = (struct machine){ .count = 0 };
	pthread_mutex_init(&machine->lock, NULL);
}

/* `count` values are committed by all; one more is in the survivor's log alone. */
static struct node *lose_two_of_three(uint64_t count)
{
	struct id request = id_random();
	uint64_t index;
	cluster_start(&cluster);
	for (uint64_t value = 0; value < count; value++)
		node_propose(&cluster.nodes[0], value);
	CU_ASSERT(cluster_is_equal(&cluster));
	struct node *survivor = cluster_leader(&cluster);
	for (size_t i = 0; i < 3; i++)
		if (&cluster.nodes[i] != survivor)
			node_stop(&cluster.nodes[i]);
	CU_ASSERT_EQUAL(node_try(survivor, &request, count, TRY_MS, &index), ERR_TIMEOUT);
	node_stop(survivor);
	return survivor;
}

static enum err replay(struct node *node, struct consensus_past *past)
{
	return consensus_replay(node->folder.path, node->id, node->secret, &cluster_machine_ops,
	                        &node->machine, past, &complaint);
}

static void refound(struct node *node, const struct consensus_past *past, uint64_t index)
{
	char *next = NULL;
	struct consensus_node self = node_describe(node);
	struct state_owner owner = { node->id, node->name, node->secret };
	CU_ASSERT_EQUAL(cluster_machine_ops.flush(&node->machine, index), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(state_next_begin(node->folder.path, &next, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(consensus_refound(next, node->secret, &self, &cluster_machine_ops,
	                                  &node->machine, index, past->term, &complaint),
	                ERR_OK);
	CU_ASSERT_EQUAL(state_folder_own(next, &owner, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(state_next_adopt(node->folder.path, &complaint), ERR_OK);
	free(next);
}

static void join(struct node *leader, struct node *joiner)
{
	struct consensus_node described = node_describe(joiner);
	node_must_start(joiner);
	CU_ASSERT_EQUAL(
		consensus_add(leader->consensus, &described, deadline_in(PATIENCE_MS), &complaint),
		ERR_OK);
	CU_ASSERT_EQUAL(consensus_promote(leader->consensus, joiner->id, deadline_in(PATIENCE_MS),
	                                  &complaint),
	                ERR_OK);
}

static void the_survivor_has_all_that_its_log_holds_and_new_nodes_get_it(void)
{
	struct consensus_past past;
	cluster_init(&cluster, 3, 2);
	cluster.snapshot_entries = 30;
	cluster.trailing_entries = 5;
	struct node *survivor = lose_two_of_three(100);
	machine_renew(&survivor->machine); /* so that the snapshot is needed, too */
	CU_ASSERT_EQUAL_FATAL(replay(survivor, &past), ERR_OK);
	CU_ASSERT_EQUAL(machine_count(&survivor->machine), 101);
	CU_ASSERT(machine_has(&survivor->machine, 100));
	CU_ASSERT_EQUAL(past.configuration.count, 3);
	refound(survivor, &past, INDEX);

	node_must_start(survivor);
	CU_ASSERT_PTR_EQUAL(cluster_leader(&cluster), survivor);
	CU_ASSERT(node_status(survivor).term > past.term);
	CU_ASSERT_EQUAL(node_status(survivor).peer_count, 0);
	CU_ASSERT(node_status(survivor).applied_index >= INDEX);
	node_propose(survivor, 101);
	join(survivor, &cluster.nodes[3]);
	join(survivor, &cluster.nodes[4]);
	for (uint64_t value = 102; value < 200; value++)
		node_propose(&cluster.nodes[3 + value % 2], value);
	CU_ASSERT(cluster_is_equal(&cluster));
	CU_ASSERT_EQUAL(machine_count(&cluster.nodes[4].machine), 200);

	node_stop(survivor); /* the others go on without it, and it comes back */
	for (uint64_t value = 200; value < 300; value++)
		node_propose(&cluster.nodes[3 + value % 2], value);
	node_must_start(survivor);
	CU_ASSERT(cluster_is_equal(&cluster));
	CU_ASSERT_EQUAL(machine_count(&survivor->machine), 300);
	CU_ASSERT(node_status(survivor).snapshot_index > INDEX);
	cluster_finish(&cluster);
}

static void a_cluster_can_begin_again_twice(void)
{
	struct consensus_past past;
	cluster_init(&cluster, 3, 0);
	struct node *survivor = lose_two_of_three(10);
	for (uint64_t era = 0; era < 2; era++) {
		CU_ASSERT_EQUAL_FATAL(replay(survivor, &past), ERR_OK);
		refound(survivor, &past, INDEX + (era << 16));
		node_must_start(survivor);
		node_propose(survivor, 11 + era);
		node_stop(survivor);
	}
	CU_ASSERT_EQUAL(machine_count(&survivor->machine), 13);
	CU_ASSERT_EQUAL(replay(survivor, &past), ERR_OK);
	CU_ASSERT(past.index > INDEX + (1u << 16));
	CU_ASSERT_EQUAL(past.configuration.count, 1);
	cluster_finish(&cluster);
}

static void a_damaged_log_is_told_and_changes_nothing(void)
{
	struct consensus_past past;
	cluster_init(&cluster, 3, 0);
	struct node *survivor = lose_two_of_three(10);
	size_t count = machine_count(&survivor->machine);
	char path[300];
	snprintf(path, sizeof path, "%s/log.db", survivor->folder.path);
	CU_ASSERT_EQUAL(truncate(path, 5000), 0);
	CU_ASSERT_EQUAL(replay(survivor, &past), ERR_DAMAGED);
	CU_ASSERT_EQUAL(machine_count(&survivor->machine), count);
	CU_ASSERT_EQUAL(unlink(path), 0);
	CU_ASSERT_EQUAL(replay(survivor, &past), ERR_DAMAGED);
	cluster_finish(&cluster);
}

TESTS("refounding", SAY(the_survivor_has_all_that_its_log_holds_and_new_nodes_get_it),
      SAY(a_cluster_can_begin_again_twice), SAY(a_damaged_log_is_told_and_changes_nothing))
