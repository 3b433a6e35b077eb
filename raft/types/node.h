/* The types that describe a node of the Raft cluster, and the status that consensus reports about
 * this node and the other nodes, its peers. */
#pragma once
#include "common/wire/transport/address.h"
#include "common/wire/transport/peer_certificate.h"
#include "common/wire/transport/tls.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VOTERS_MAX 7
#define NODES_MAX 32

/* The era of a node that has not received the cluster's state yet. An era is the cluster's life
 * between two restores or recoveries (store/transfer/refounding.h). */
#define ERA_UNKNOWN UINT64_MAX

/* A node as the Raft membership configuration lists it. */
struct consensus_node {
	/* The node's id. Ids start at 1 and are never reused. */
	uint64_t id;

	char name[IDENTITY_NAME_MAX + 1];

	/* The address at which the other nodes connect to this node. */
	struct address address;

	/* True if the node counts towards the majority, and false if it is a learner. */
	bool voter;
};

/* The size of the largest status report of a node, in bytes. */
#define PEER_REPORT_MAX 4096

/* A status report that a node sends to all other nodes. Consensus carries the bytes and does not
 * interpret them. */
struct peer_report {
	/* The value of clock_ms() when the report arrived. */
	int64_t received_ms;

	size_t size;
	uint8_t data[PEER_REPORT_MAX];
};

/* The status warns of a clone (a second process with the identity of a running node) for this long
 * after the clone's last attempt to connect. */
#define CLONE_SHOWN_MS 300000

/* A second process that has connected with the identity of a node while that node was running. */
struct consensus_clone {
	/* The value of clock_ms() at the clone's last attempt to connect, or 0 if no clone was
	 * seen. */
	int64_t seen_ms;

	/* The address in the clone's setting `[raft] listen`. */
	struct address address;
};

/* The result of checking another node's certificate against the cluster's revocations. */
enum peer_standing {
	/* The certificate is not revoked. */
	PEER_ACCEPTED,

	/* The certificate's name is revoked, but this node's list of revocations may be out of
	 * date, and the peer may be a new node that has since joined under that name. The peer is
	 * accepted for the time being, and checked again. */
	PEER_PROVISIONAL,

	/* The peer is refused, but is not told to stop, because this node is not certain that the
	 * certificate is revoked. */
	PEER_REFUSED,

	/* The certificate is certainly revoked. The peer is refused and told so, and then stops. */
	PEER_REVOKED,
};

enum consensus_role { ROLE_FOLLOWER, ROLE_CANDIDATE, ROLE_LEADER, ROLE_LEARNER };

/* The status of another node, as this node sees it. */
struct consensus_peer {
	struct consensus_node node;

	/* True if a connection to or from the peer is open. */
	bool connected;

	/* True if this node's outgoing connection is open, and was made to `node.address`. */
	bool is_reached;

	/* True if the peer reports that it cannot write to its disk. */
	bool is_suspended;

	/* The highest log index that the peer is known to have stored. It is 0 unless this node is
	 * the leader. */
	uint64_t match_index;

	/* A second process that has tried to connect as this peer within the last CLONE_SHOWN_MS.
	 * All fields are zero if there was none. */
	struct consensus_clone clone;

	/* A second address at which this node also tries to reach the peer, as set by
	 * consensus_redirect. Its port is 0 if there is none. */
	struct address redirect;

	/* The time since the peer last sent anything, or -1 if it never has. */
	int64_t heard_ms_ago;

	/* The highest version of the cluster's data formats (store/level.h) that the peer's program
	 * knew when it last connected. It is 0 if there has been no connection since this process
	 * started. */
	uint32_t level;

	/* The certificate that the peer showed on its latest connection. Its `identity` is empty if
	 * there has been no connection. */
	struct certificate_summary certificate;
};

/* The Raft status of this node, as consensus_status returns it. */
struct consensus_status {
	enum consensus_role role;
	uint64_t term, last_index, commit_index, applied_index, snapshot_index;

	/* The id of the leader, or 0 if no leader is known. */
	uint64_t leader;

	/* True while this node does not vote, because its state folder may have lost earlier votes
	 * and acknowledged entries (raft/driver/abstain.c). */
	bool abstains;

	/* This node's entry in the membership configuration. `self.id` is 0 if the configuration
	 * does not list this node. */
	struct consensus_node self;

	/* The leader's id, name and address if the last attempt to connect to it has failed, even
	 * if this node's configuration does not list it. Otherwise the id is 0. */
	struct consensus_node unreached_leader;

	/* All nodes of the membership configuration except this node. */
	struct consensus_peer peers[NODES_MAX];

	size_t peer_count;

	/* The number of frames from other nodes that were refused, because they were not authentic,
	 * too old or replayed. */
	uint64_t frames_refused;

	uint64_t snapshots_taken, snapshots_installed, log_syncs;
};
