/* How real nodes find that the leader's process has ended (raft/peer/connect.c), and how they
 * treat a peer that is too old. */
#include "common/base/log/log.h"
#include "raft/consensus_private.h"
#include "raft/peer/peers_private.h"
#include "tests/check.h"
#include "tests/unit/raft/cluster.h"
#include "common/wire/transport/socket.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define BEFORE_TIMEOUT_MS 800 /* of the stepped clock */

static struct cluster cluster;
static pthread_mutex_t reconnect_lock = PTHREAD_MUTEX_INITIALIZER,
		       resolve_lock = PTHREAD_MUTEX_INITIALIZER;

static void pass_lock(pthread_mutex_t *lock)
{
	pthread_mutex_lock(lock);
	pthread_mutex_unlock(lock);
}

bool __real_socket_get_peer(int fd, struct place *out);
bool __wrap_socket_get_peer(int fd, struct place *out);
bool __wrap_socket_get_peer(int fd, struct place *out)
{
	pass_lock(&reconnect_lock);
	return __real_socket_get_peer(fd, out);
}

enum err __real_address_connect(const struct address *address, deadline_ms deadline, int *fd);
enum err __wrap_address_connect(const struct address *address, deadline_ms deadline, int *fd);
enum err __wrap_address_connect(const struct address *address, deadline_ms deadline, int *fd)
{
	pass_lock(&resolve_lock);
	return __real_address_connect(address, deadline, fd);
}

static struct peer *_Atomic peer_without_descriptors;
static atomic_uint failed_duplicates;

__typeof__(dup) __real_dup, __wrap_dup;
int __wrap_dup(int fd)
{
	const struct peer *peer = peer_without_descriptors;
	if (!peer || !pthread_equal(peer->thread, pthread_self()))
		return __real_dup(fd);

	failed_duplicates++;
	errno = EMFILE;
	return -1;
}

/* Returns the leader. Every node has applied an entry, and has reported that over its own
 * connection. */
static struct node *start_cluster(void)
{
	cluster_init(&cluster, 3, 0);
	cluster_start(&cluster);
	struct node *leader = cluster_leader(&cluster);
	node_propose(leader, 1);
	CHECK_EQUAL(consensus_settle(leader->consensus, consensus_applied(leader->consensus),
	                             deadline_in(PATIENCE_MS)),
	            ERR_OK);
	return leader;
}

/* Without a handover. */
static void kill_node(struct node *node)
{
	consensus_stop(node->consensus, deadline_in(0));
	node->consensus = NULL;
	node_stop(node);
}

static void check_early_election(struct node *survivor, uint64_t term, int64_t killed_ms)
{
	AWAIT_EXPIRING("an election", node_status(survivor).term > term);
	CU_ASSERT(clock_ms() - killed_ms < BEFORE_TIMEOUT_MS);
}

static void reconnect_waits_for_no_name_server_and_no_other_address(void)
{
	struct node *leader = start_cluster(), *survivor = cluster_follower(&cluster);
	uint64_t term = node_status(leader).term;
	int64_t killed_ms = clock_ms();
	pthread_mutex_lock(&resolve_lock);
	kill_node(leader);
	check_early_election(survivor, term, killed_ms);
	pthread_mutex_unlock(&resolve_lock);
	cluster_finish(&cluster);
}

static void leader_is_lost_when_a_new_process_accepts_the_reconnect(void)
{
	struct node *leader = start_cluster(), *survivor = cluster_follower(&cluster);
	uint64_t term = node_status(leader).term;
	int64_t killed_ms = clock_ms();
	pthread_mutex_lock(&reconnect_lock);
	kill_node(leader);
	node_must_start(leader);
	pthread_mutex_unlock(&reconnect_lock);
	check_early_election(survivor, term, killed_ms);
	cluster_finish(&cluster);
}

static void follower_returns_its_lease_to_the_leader(void)
{
	struct complaint complaint;
	start_cluster();
	struct consensus *follower = cluster_follower(&cluster)->consensus;
	CHECK_EQUAL(consensus_return_lease(follower, deadline_in(PATIENCE_MS), &complaint), ERR_OK);
	CU_ASSERT_FALSE(consensus_has_majority(follower));
	cluster_finish(&cluster);
}

static atomic_bool has_advised_upgrade;

static void note_advice(enum log_level, const char *, const char *text)
{
	if (strstr(text, "id=3 ") && strstr(text, GREETING_TOO_OLD_TEXT))
		has_advised_upgrade = true;
}

static void peer_that_is_too_old_is_absent_until_it_is_upgraded(void)
{
	cluster_init(&cluster, 3, 0);
	struct node *old = &cluster.nodes[2];
	log_set_observer(note_advice);
	node_must_start(old);
	cluster.level++;
	node_must_start(&cluster.nodes[0]);
	node_must_start(&cluster.nodes[1]);

	node_propose(&cluster.nodes[0], 1);
	struct peer *peer = peers_find(cluster.nodes[0].consensus->peers, old->id);
	AWAIT_EXPIRING("the old peer to count as absent", peer->is_refusing);
	AWAIT_EXPIRING("the advice to upgrade", has_advised_upgrade);
	CU_ASSERT_FALSE(consensus_has_majority(old->consensus));
	CHECK_EQUAL(old->fatals + old->expelled + old->left_behind, 0);

	node_stop(old);
	node_must_start(old);
	node_catches_up(old, consensus_applied(cluster.nodes[0].consensus));
	cluster_finish(&cluster);
}

static bool is_connected(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	bool has_connection = peer->is_connected;
	pthread_mutex_unlock(&peer->lock);
	return has_connection;
}

/* Without the duplicate of its socket, peer_interrupt could not end the connection. */
static void connection_that_cannot_be_interrupted_is_not_used(void)
{
	struct node *leader = start_cluster();
	struct consensus *follower = cluster_follower(&cluster)->consensus;
	struct peer *peer = peers_find(follower->peers, node_status(leader).self.id);
	peer_without_descriptors = peer;
	peer_interrupt(peer);

	AWAIT_EXPIRING("an attempt to connect", failed_duplicates > 0);
	AWAIT_EXPIRING("that attempt to end", failed_duplicates > 1 || is_connected(peer));
	CU_ASSERT_FALSE(is_connected(peer));

	peer_without_descriptors = NULL;
	AWAIT_EXPIRING("a new connection", is_connected(peer));
	cluster_finish(&cluster);
}

TESTS("lost peers", SAY(reconnect_waits_for_no_name_server_and_no_other_address),
      SAY(leader_is_lost_when_a_new_process_accepts_the_reconnect),
      SAY(follower_returns_its_lease_to_the_leader),
      SAY(peer_that_is_too_old_is_absent_until_it_is_upgraded),
      SAY(connection_that_cannot_be_interrupted_is_not_used))
