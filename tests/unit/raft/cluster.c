#include "tests/unit/raft/cluster.h"
#include "raft/consensus_private.h"
#include "common/base/buf.h"
#include "tests/support/reserved_port.h"
#include <stdlib.h>
#include <string.h>

#define ELECTION_MS  1000
#define HEARTBEAT_MS 100

/* ------------------------------------------------------------------ nodes */

static void node_init(struct node *node, struct cluster *cluster, uint64_t id)
{
	static const uint8_t key[32] = "the cluster's secret, 32 bytes.";
	*node = (struct node){ .cluster = cluster, .id = id, .port = reserve_port() };
	snprintf(node->name, sizeof node->name, "%c", (char)('a' + id - 1));
	scratch_make(&node->folder);
	node->tls = test_authority_tls(cluster->authority, IDENTITY_NODE, node->name);
	node->secret = secret_create(key, sizeof key);
	pthread_mutex_init(&node->machine.lock, NULL);
}

void cluster_init(struct cluster *cluster, size_t founders, size_t joiners)
{
	*cluster = (struct cluster){ .founders = founders, .count = founders + joiners, .snapshot_entries = 100000,
		                     .trailing_entries = 1000, .level = 1 };
	cluster->authority = test_authority_create();
	for (size_t i = 0; i < cluster->count; i++)
		node_init(&cluster->nodes[i], cluster, i + 1);
}

/* Nobody hands leadership over to those that are about to be stopped, too. */
void cluster_finish(struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->count; i++) {
		struct node *node = &cluster->nodes[i];
		consensus_stop(node->consensus, deadline_in(0));
		state_folder_unlock(node->state);
		tls_destroy(node->tls);
		secret_destroy(node->secret);
		free(node->machine.items);
		pthread_mutex_destroy(&node->machine.lock);
		scratch_remove(&node->folder);
	}
	test_authority_destroy(cluster->authority);
}

struct consensus_node node_describe(const struct node *node)
{
	struct consensus_node described = { .id = node->id, .address = { .host = "127.0.0.1", .port = node->port },
		                            .voter = true };
	snprintf(described.name, sizeof described.name, "%s", node->name);
	return described;
}

static void on_fatal(void *context)
{
	struct node *node = context;
	node->fatals++;
}

static void on_expelled(void *context)
{
	struct node *node = context;
	node->expelled++;
}

static uint64_t get_era(void *context)
{
	const struct node *node = context;
	return node->era;
}

static struct id get_copy(void *context)
{
	const struct node *node = context;
	return node->copy;
}

static void on_left_behind(void *context, uint64_t era)
{
	struct node *node = context;
	(void)era;
	node->left_behind++;
}

static bool is_removed(void *context, uint64_t id)
{
	const struct node *node = context;
	return id == node->cluster->removed;
}

static enum err open_state(struct node *node, struct complaint *complaint)
{
	struct state_owner owner = { node->id, node->name, node->secret };
	enum err err = state_folder_lock(node->folder.path, &node->state, complaint);
	if (err == ERR_OK)
		err = state_folder_identify(node->state, &owner, complaint);
	return err == ERR_OK && node->state->step == STATE_FOLDER_EMPTY ? state_folder_claim(node->state, complaint) : err;
}

static void close_state(struct node *node)
{
	state_folder_unlock(node->state);
	node->state = NULL;
}

enum err node_start(struct node *node, struct complaint *complaint)
{
	struct cluster *cluster = node->cluster;
	struct consensus_node founders[CLUSTER_MAX];
	stepped_clock_expire_waits(true); /* also in a forked child */
	enum err err = open_state(node, complaint);
	for (size_t i = 0; i < cluster->founders; i++)
		founders[i] = node_describe(&cluster->nodes[i]);
	struct consensus_config config = {
		.folder = node->state,
		.self = node->id,
		.is_witness = node->is_witness,
		.listen = { .host = "127.0.0.1", .port = node->port },
		.founders = founders,
		.founder_count = node->id <= cluster->founders ? cluster->founders : 0,
		.tls = node->tls,
		.secret = node->secret,
		.election_ms = ELECTION_MS,
		.heartbeat_ms = HEARTBEAT_MS,
		.message_age_ms_max = 30000,
		.level = cluster->level,
		.level_min = cluster->level,
		.ends_hopeless_waits = cluster->ends_hopeless_waits,
		.snapshot_entries = cluster->snapshot_entries,
		.trailing_entries = cluster->trailing_entries,
		.machine_ops = &cluster_machine_ops,
		.machine = &node->machine,
		.is_removed = is_removed,
		.expelled = on_expelled,
		.era = get_era,
		.copy = get_copy,
		.left_behind = on_left_behind,
		.fatal = on_fatal,
		.context = node,
	};
	if (err == ERR_OK)
		err = consensus_start(&config, &node->consensus, complaint);
	if (err != ERR_OK)
		close_state(node);
	return err;
}

void node_stop(struct node *node)
{
	consensus_stop(node->consensus, deadline_in(3000));
	node->consensus = NULL;
	close_state(node);
}

void node_must_start(struct node *node)
{
	struct complaint complaint = { "" };
	if (node_start(node, &complaint) == ERR_OK)
		return;
	fprintf(stderr, "node %s does not start: %s\n", node->name, complaint.text);
	abort();
}

void cluster_start(struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->founders; i++)
		node_must_start(&cluster->nodes[i]);
}

static bool has_answered(struct consensus *consensus)
{
	pthread_mutex_lock(&consensus->waiter_lock);
	bool has = consensus->status_given == consensus->status_wanted || consensus->is_closed;
	pthread_mutex_unlock(&consensus->waiter_lock);
	return has;
}

/* Of a raft thread that is busy others make do with what was last known; a story doesn't. */
struct consensus_status node_status(struct node *node)
{
	struct consensus_status status = { 0 };
	AWAIT("a fresh status", (consensus_status(node->consensus, &status), has_answered(node->consensus)));
	return status;
}

/* ------------------------------------------------------------------ waiting */

static void give_up(const char *what)
{
	fprintf(stderr, "did not come about: %s\n", what);
	abort();
}

static struct node *newest_leader(struct cluster *cluster, struct consensus_status *status)
{
	struct node *leader = NULL;
	for (size_t i = 0; i < cluster->count; i++) {
		struct node *node = &cluster->nodes[i];
		struct consensus_status now = { 0 };
		if (node->consensus)
			now = node_status(node);
		if (now.role != ROLE_LEADER || (leader && now.term <= status->term))
			continue;
		leader = node;
		*status = now;
	}
	return leader;
}

/* A node that hasn't been taken in yet need not follow. */
static bool follows(struct node *node, const struct node *leader, const struct consensus_status *status)
{
	for (size_t i = 0; i < status->peer_count; i++)
		if (status->peers[i].node.id == node->id) {
			struct consensus_status own = node_status(node);
			return own.leader == leader->id && own.term == status->term;
		}
	return true;
}

static struct node *find_followed_leader(struct cluster *cluster)
{
	struct consensus_status status = { 0 };
	struct node *leader = newest_leader(cluster, &status);
	for (size_t i = 0; leader && i < cluster->count; i++)
		if (cluster->nodes[i].consensus && !follows(&cluster->nodes[i], leader, &status))
			return NULL;
	return leader;
}

struct node *cluster_leader(struct cluster *cluster)
{
	struct node *leader;
	AWAIT_EXPIRING("a leader that all follow", (leader = find_followed_leader(cluster)));
	return leader;
}

static struct node *find_follower(struct cluster *cluster)
{
	struct node *leader = find_followed_leader(cluster);
	for (size_t i = 0; leader && i < cluster->count; i++) {
		struct node *node = &cluster->nodes[i];
		if (node->consensus && node != leader && node_status(node).role == ROLE_FOLLOWER)
			return node;
	}
	return NULL;
}

struct node *cluster_follower(struct cluster *cluster)
{
	struct node *follower;
	AWAIT_EXPIRING("a follower", (follower = find_follower(cluster)));
	return follower;
}

enum err node_try(struct node *node, const struct id *request, uint64_t value, int64_t ms, uint64_t *index)
{
	struct buf bytes;
	buf_init(&bytes, 64);
	buf_add_u64(&bytes, value);
	enum err err = consensus_propose(node->consensus, request, bytes.data, bytes.size, deadline_in(ms), index);
	buf_finish(&bytes);
	return err;
}

void node_propose(struct node *node, uint64_t value)
{
	struct id request = id_random();
	uint64_t index;
	if (node_try(node, &request, value, PATIENCE_MS, &index) != ERR_OK)
		give_up("a proposal");
}

void node_catches_up(struct node *node, uint64_t index)
{
	if (consensus_wait(node->consensus, index, deadline_in(PATIENCE_MS)) != ERR_OK)
		give_up("a node that catches up");
}

void node_becomes(struct node *node, bool (*is_so)(const struct consensus_status *status), const char *what)
{
	struct consensus_status status;
	AWAIT_EXPIRING(what, (status = node_status(node), is_so(&status)));
}

static bool has_refused(const struct consensus_status *status)
{
	return status->frames_refused > 0;
}

void node_refuses(struct node *node)
{
	node_becomes(node, has_refused, "a refusal");
}

bool cluster_is_equal(struct cluster *cluster)
{
	uint64_t index = 0;
	struct node *first = NULL;
	bool equal = consensus_barrier(cluster_leader(cluster)->consensus, deadline_in(PATIENCE_MS), &index) == ERR_OK;
	for (size_t i = 0; i < cluster->count; i++) {
		struct node *node = &cluster->nodes[i];
		if (!node->consensus)
			continue;
		node_catches_up(node, index);
		first = first ? first : node;
		equal = equal && machine_equal(&first->machine, &node->machine);
	}
	return equal;
}
