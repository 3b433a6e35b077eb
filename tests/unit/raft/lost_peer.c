/* How real nodes find that the leader's process has ended (raft/peer/connect.c), and which leaders
 * are sent a returned lease. */
#include "raft/consensus_private.h"
#include "raft/peer/peers_private.h"
#include "tests/check.h"
#include "tests/unit/raft/cluster.h"
#include "common/wire/transport/socket.h"
#include <errno.h>
#include <unistd.h>

#define BEFORE_TIMEOUT_MS 800 /* of the stepped clock */

static struct cluster cluster;
static pthread_mutex_t reconnect_lock = PTHREAD_MUTEX_INITIALIZER,
		       resolve_lock = PTHREAD_MUTEX_INITIALIZER;
static atomic_uint ended_connections, sent_returns;

static void pass_lock(pthread_mutex_t *lock)
{
	pthread_mutex_lock(lock);
	pthread_mutex_unlock(lock);
}

bool __real_socket_get_peer(int fd, struct place *out);
bool __wrap_socket_get_peer(int fd, struct place *out);
bool __wrap_socket_get_peer(int fd, struct place *out)
{
	ended_connections++;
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

/* A message's second byte is its kind. */
enum err __real_link_seal(struct link *link, enum link_kind kind, const struct bytes *parts,
                          size_t count, int64_t now_ms, struct buf *out);
enum err __wrap_link_seal(struct link *link, enum link_kind kind, const struct bytes *parts,
                          size_t count, int64_t now_ms, struct buf *out);
enum err __wrap_link_seal(struct link *link, enum link_kind kind, const struct bytes *parts,
                          size_t count, int64_t now_ms, struct buf *out)
{
	if (kind == LINK_MESSAGE && ((const uint8_t *)parts[0].data)[1] == MESSAGE_LEASE_RETURN)
		sent_returns++;
	return __real_link_seal(link, kind, parts, count, now_ms, out);
}

/* Returns the leader. Every node has applied an entry, and has reported that over its own
 * connection. */
static struct node *start_cluster(uint32_t level)
{
	cluster_init(&cluster, 3, 0);
	cluster.level = level;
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
	struct node *leader = start_cluster(LEASE_RETURN_LEVEL),
		    *survivor = cluster_follower(&cluster);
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
	struct node *leader = start_cluster(LEASE_RETURN_LEVEL),
		    *survivor = cluster_follower(&cluster);
	uint64_t term = node_status(leader).term;
	int64_t killed_ms = clock_ms();
	pthread_mutex_lock(&reconnect_lock);
	kill_node(leader);
	node_must_start(leader);
	pthread_mutex_unlock(&reconnect_lock);
	check_early_election(survivor, term, killed_ms);
	cluster_finish(&cluster);
}

static void lease_is_returned_only_to_a_leader_that_knows_the_message(void)
{
	for (uint32_t level = LEASE_RETURN_LEVEL - 1; level <= LEASE_RETURN_LEVEL; level++) {
		struct complaint complaint;
		start_cluster(level);
		struct consensus *follower = cluster_follower(&cluster)->consensus;
		CHECK_EQUAL(consensus_return_lease(follower, deadline_in(PATIENCE_MS), &complaint),
		            level < LEASE_RETURN_LEVEL ? ERR_TIMEOUT : ERR_OK);
		CU_ASSERT_FALSE(consensus_has_majority(follower));
		cluster_finish(&cluster);
	}
}

static bool is_queue_empty(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	bool is_empty = peer->queued == 0;
	pthread_mutex_unlock(&peer->lock);
	return is_empty;
}

/* The message is queued while the leader is down. The leader then starts again, with the same
 * program or an older one. */
static void queued_message_is_not_sent_to_a_node_that_went_back(void)
{
	for (uint32_t level = LEASE_RETURN_LEVEL - 1; level <= LEASE_RETURN_LEVEL; level++) {
		struct complaint complaint;
		struct node *leader = start_cluster(LEASE_RETURN_LEVEL);
		struct consensus *follower = cluster_follower(&cluster)->consensus;
		struct peer *peer = peers_find(follower->peers, node_status(leader).self.id);
		ended_connections = sent_returns = 0;
		pthread_mutex_lock(&reconnect_lock);
		kill_node(leader);
		AWAIT("both connections to the leader to end", ended_connections >= 2);
		CHECK_EQUAL(consensus_return_lease(follower, deadline_in(PATIENCE_MS), &complaint),
		            ERR_TIMEOUT);
		cluster.level = level;
		node_must_start(leader);
		pthread_mutex_unlock(&reconnect_lock);
		AWAIT_EXPIRING("the queue to be sent", is_queue_empty(peer));
		cluster_finish(&cluster);
		CHECK_EQUAL(sent_returns > 0, level == LEASE_RETURN_LEVEL);
	}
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
	struct node *leader = start_cluster(LEASE_RETURN_LEVEL);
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
      SAY(lease_is_returned_only_to_a_leader_that_knows_the_message),
      SAY(queued_message_is_not_sent_to_a_node_that_went_back),
      SAY(connection_that_cannot_be_interrupted_is_not_used))
