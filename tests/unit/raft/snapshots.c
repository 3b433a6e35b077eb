/* Snapshots of whole nodes: taken, sent to one that was away, started from. */
#include "tests/check.h"
#include "raft/consensus_private.h"
#include "raft/peer/peers_private.h"
#include "raft/snapshot/chunk.h"
#include "tests/unit/raft/cluster.h"
#include <stdatomic.h>
#include <sys/socket.h>

#define BALLAST (4u << 20)
#define CHUNKS_PER_CONNECTION (BALLAST / CHUNK_SIZE / 4)

static struct cluster cluster;

/* The linker puts this before each chunk that a node sends, so a test can act at a fixed place of a
 * transfer. */
static void (*_Atomic before_chunk)(void);
static atomic_uint chunks;

enum err __real_snapshot_source_next(struct snapshot_source *source, struct buf *piece,
                                     bool *is_last);
enum err __wrap_snapshot_source_next(struct snapshot_source *source, struct buf *piece,
                                     bool *is_last);
enum err __wrap_snapshot_source_next(struct snapshot_source *source, struct buf *piece,
                                     bool *is_last)
{
	void (*act)(void) = before_chunk;
	chunks++;
	if (act)
		act();
	return __real_snapshot_source_next(source, piece, is_last);
}

/* The others go on to `count` proposals, and forget what came before their snapshot. */
static uint64_t leave_behind(struct node *away, uint64_t count)
{
	uint64_t index = 0;
	node_propose(away, 0);
	node_stop(away);
	for (uint64_t value = 1; value < count; value++)
		node_propose(cluster_leader(&cluster), value);
	CU_ASSERT(cluster_is_equal(&cluster));
	for (size_t i = 0; i < 3; i++) {
		struct node *node = &cluster.nodes[i];
		if (node == away)
			continue;
		CU_ASSERT_EQUAL(
			consensus_snapshot(node->consensus, deadline_in(PATIENCE_MS), &index),
			ERR_OK);
		CU_ASSERT_EQUAL(node_status(node).snapshot_index, index);
		node_stop(node); /* with it goes what it had queued for the one that is away */
	}
	return index;
}

static void a_node_that_was_away_too_long_gets_a_snapshot(void)
{
	cluster_init(&cluster, 3, 0);
	cluster.trailing_entries = 5;
	cluster_start(&cluster);
	struct node *away = cluster_follower(&cluster);
	uint64_t index = leave_behind(away, 200);
	cluster_start(&cluster);
	node_catches_up(away, index);
	CU_ASSERT(node_status(away).snapshots_installed > 0);
	node_propose(away, 200);
	CU_ASSERT(cluster_is_equal(&cluster));
	CU_ASSERT_EQUAL(machine_count(&away->machine), 201);
	node_stop(away);
	node_must_start(away);
	CU_ASSERT(cluster_is_equal(&cluster));
	cluster_finish(&cluster);
}

static struct node *_Atomic sender, *_Atomic receiver;

/* Starts a node that needs a large snapshot. Returns the snapshot's index. */
static uint64_t begin_large_transfer(void (*act)(void))
{
	cluster_init(&cluster, 3, 0);
	cluster.trailing_entries = 5;
	for (size_t i = 0; i < 3; i++)
		cluster.nodes[i].machine.ballast = BALLAST;
	cluster_start(&cluster);
	receiver = cluster_follower(&cluster);
	uint64_t index = leave_behind(receiver, 20);
	for (size_t i = 0; i < 3; i++)
		if (&cluster.nodes[i] != receiver)
			node_must_start(&cluster.nodes[i]);
	sender = cluster_leader(&cluster);
	chunks = 0;
	before_chunk = act;
	node_must_start(receiver);
	return index;
}

static void hold_transfer(void)
{
	AWAIT("the proposals during the transfer", chunks < CHUNKS_PER_CONNECTION || !before_chunk);
}

static void work_goes_on_while_a_large_snapshot_is_on_its_way(void)
{
	uint64_t index = begin_large_transfer(hold_transfer);
	AWAIT_EXPIRING("a part of the snapshot to be sent", chunks >= CHUNKS_PER_CONNECTION);
	for (uint64_t value = 20; value < 23; value++)
		node_propose(sender, value);
	CU_ASSERT_EQUAL(node_status(receiver).snapshots_installed, 0);
	before_chunk = NULL;
	AWAIT("the transfer to go on", chunks > CHUNKS_PER_CONNECTION);
	node_catches_up(receiver, index);
	CU_ASSERT(node_status(receiver).snapshots_installed > 0);
	CU_ASSERT(cluster_is_equal(&cluster));
	cluster_finish(&cluster);
}

/* Ends the connection on which `from` sends to `to`. */
static void cut_connection(struct node *from, const struct node *to)
{
	struct peer *peer = peers_find(from->consensus->peers, to->id);
	pthread_mutex_lock(&peer->lock);
	if (peer->is_connected)
		shutdown(peer->fd, SHUT_RDWR);
	pthread_mutex_unlock(&peer->lock);
}

static void cut_transfer(void)
{
	if (chunks % CHUNKS_PER_CONNECTION == 0)
		cut_connection(sender, receiver);
}

static void a_snapshot_arrives_though_no_connection_lasts_for_all_of_it(void)
{
	uint64_t index = begin_large_transfer(cut_transfer);
	node_catches_up(receiver, index);
	before_chunk = NULL;
	CU_ASSERT(chunks > 2 * CHUNKS_PER_CONNECTION);
	CU_ASSERT_EQUAL(node_status(receiver).snapshots_installed, 1);
	CU_ASSERT(cluster_is_equal(&cluster));
	cluster_finish(&cluster);
}

static bool has_taken_a_snapshot(const struct consensus_status *status)
{
	return status->snapshots_taken > 1;
}

static void snapshots_are_taken_by_log_length(void)
{
	cluster_init(&cluster, 3, 0);
	cluster.snapshot_entries = 50;
	cluster.trailing_entries = 10;
	cluster_start(&cluster);
	struct node *leader = cluster_leader(&cluster);
	for (uint64_t value = 0; value < 200; value++)
		node_propose(leader, value);
	for (size_t i = 0; i < 3; i++)
		node_becomes(&cluster.nodes[i], has_taken_a_snapshot, "snapshots by length");
	for (size_t i = 0; i < 3; i++)
		node_stop(&cluster.nodes[i]);
	/* a state machine that lost what it had: it comes back from snapshot and log */
	cluster.nodes[0].machine.count = cluster.nodes[0].machine.visible = 0;
	cluster.nodes[0].machine.applied = cluster.nodes[0].machine.reached = 0;
	cluster_start(&cluster);
	CU_ASSERT(cluster_is_equal(&cluster));
	CU_ASSERT_EQUAL(machine_count(&cluster.nodes[0].machine), 200);
	cluster_finish(&cluster);
}

TESTS("snapshots", SAY(a_node_that_was_away_too_long_gets_a_snapshot),
      SAY(work_goes_on_while_a_large_snapshot_is_on_its_way),
      SAY(snapshots_are_taken_by_log_length),
      SAY(a_snapshot_arrives_though_no_connection_lasts_for_all_of_it))
