/* A node of the cluster, and what is known of all of them. */
#pragma once
#include "common/wire/transport/address.h"
#include "common/wire/transport/peer_certificate.h"
#include "common/wire/transport/tls.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VOTERS_MAX 7
#define NODES_MAX 32

/* In place of an era (store/transfer/refounding.h): this node has no state of the cluster yet. */
#define ERA_UNKNOWN UINT64_MAX

struct consensus_node {
	uint64_t id; /* never reused, 1.. */
	char name[IDENTITY_NAME_MAX + 1];
	struct address address; /* where its peers reach it */
	bool voter;
};

/* What a node tells all others about itself. Consensus carries it and does not look inside. */
#define PEER_REPORT_MAX 4096
struct peer_report {
	int64_t received_ms; /* clock_ms() */
	size_t size;
	uint8_t data[PEER_REPORT_MAX];
};

/* A second process that has connected as a node while that node ran. */
#define CLONE_SHOWN_MS 300000 /* for so long after its last attempt it is warned of */
struct consensus_clone {
	int64_t seen_ms;        /* clock_ms() of its last attempt; 0: there was none */
	struct address address; /* its [raft] listen */
};

/* The verdict of the cluster's revocations on another node's certificate. */
enum peer_standing {
	PEER_ACCEPTED,
	PEER_PROVISIONAL, /* accepted until this node knows more */
	PEER_REFUSED,
	PEER_REVOKED, /* refused for certain: the other node is told, and ends */
};

enum consensus_role { ROLE_FOLLOWER, ROLE_CANDIDATE, ROLE_LEADER, ROLE_LEARNER };
struct consensus_peer {
	struct consensus_node node;
	bool connected;       /* in either direction */
	bool is_reached;      /* our connection to it is open, and was made to node.address */
	bool is_suspended;    /* it says that it cannot write to its disk */
	uint64_t match_index; /* known to the leader only */
	struct consensus_clone clone; /* within CLONE_SHOWN_MS */
	struct address redirect;      /* consensus_redirect; port 0: none */
	int64_t heard_ms_ago;         /* -1: never */
	/* what its program knows, as of its last connection; 0: none since this process started */
	uint32_t level;
	/* the certificate that it showed then; without an identity if there was no connection */
	struct certificate_summary certificate;
};
struct consensus_status {
	enum consensus_role role;
	uint64_t term, last_index, commit_index, applied_index, snapshot_index;
	uint64_t leader; /* id, 0 if none is known */
	bool abstains;   /* it has forgotten what it promised, and does not vote yet */
	/* this node as the configuration has it; id 0: it is not in it */
	struct consensus_node self;
	/* if the last attempt to connect to the leader has failed, also outside the configuration;
	 * else id 0 */
	struct consensus_node unreached_leader;
	struct consensus_peer peers[NODES_MAX]; /* all nodes of the configuration but ourselves */
	size_t peer_count;
	uint64_t frames_refused; /* did not verify, too old, replayed */
	uint64_t snapshots_taken, snapshots_installed, log_syncs;
};
