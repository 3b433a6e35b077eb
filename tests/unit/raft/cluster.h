/* Nodes of a cluster in one process: real logs, real TLS on the loopback, a small state machine.
 *
 * They run on the stepped clock, which moves only while the test's thread waits and no node has work to do. So a busy machine causes no election and
 * ends no lease. */
#pragma once
#include "tests/support/certificates.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/raft/cluster_machine.h"
#include "tests/unit/raft/scratch.h"

#define CLUSTER_MAX 5
struct node {
	struct cluster *cluster;
	uint64_t id;
	char name[8];
	bool is_witness;
	uint16_t port;
	struct scratch folder;
	struct state_folder *state; /* NULL: not running */
	struct tls *tls;
	struct secret *secret;
	struct machine machine;
	struct consensus *consensus; /* NULL: not running */
	_Atomic int fatals;
	_Atomic int expelled;    /* told that it was removed */
	_Atomic uint64_t era;
	struct id copy;          /* that its state is of; zero: none */
	_Atomic int left_behind; /* told that others are in a later one */
};

struct cluster {
	struct test_authority *authority;
	struct node nodes[CLUSTER_MAX];
	size_t founders, count;
	uint64_t snapshot_entries, trailing_entries;
	bool ends_hopeless_waits; /* as in consensus_config */
	uint32_t level;          /* the level that a new node knows, and requires of its peers */
	_Atomic uint64_t removed; /* the node of this id was, as all machines know; 0: none */
};

/* `founders` nodes that know each other, and `joiners` that wait to be taken in; none runs yet. Ids from 1. */
void cluster_init(struct cluster *cluster, size_t founders, size_t joiners);
void cluster_finish(struct cluster *cluster);
enum err node_start(struct node *node, struct complaint *complaint);
void node_must_start(struct node *node); /* aborts if it can't */
void node_stop(struct node *node);
void cluster_start(struct cluster *cluster); /* the founders; aborts if one can't */
struct consensus_node node_describe(const struct node *node);
struct consensus_status node_status(struct node *node);

/* These abort with a line that says what did not come about within PATIENCE_MS. */
struct node *cluster_leader(struct cluster *cluster); /* one that all who belong follow */
struct node *cluster_follower(struct cluster *cluster); /* a running voter that isn't the leader */
void node_propose(struct node *node, uint64_t value);
void node_catches_up(struct node *node, uint64_t index);
/* Waits until `is_so` of the node's status. */
void node_becomes(struct node *node, bool (*is_so)(const struct consensus_status *status), const char *what);
void node_refuses(struct node *node); /* somebody, or what somebody said */
/* All that run catch up with all there is; have they applied the same? */
bool cluster_is_equal(struct cluster *cluster);

enum err node_try(struct node *node, const struct id *request, uint64_t value, int64_t ms, uint64_t *index);
