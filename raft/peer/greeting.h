/* The greeting is the handshake with which two nodes begin a connection. After the TLS handshake,
 * each side sends a hello, and then a frame that proves that it holds the cluster secret.
 *
 * A peer must have the name in its certificate, the id that is bound to that name, and the same
 * incarnation (the random id of its state folder) as before. A node that returns with another state
 * folder has forgotten its votes, and must be refused. A node that was removed from the cluster is
 * told so.
 *
 * Both sides also send the era of their state, which each restore or recovery raises
 * (store/transfer/refounding.h). A node of an earlier era is told that it was left behind,
 * whichever id it tried to reach. Nothing that it says is believed, including its verdict on this
 * node. A cluster and a rehearsal copy of it refuse each other, but no node stops because of
 * that.
 *
 * A peer whose program is too old is refused after the eras have been compared. It gets no verdict,
 * because it would take an unknown one for the loss of its state, and stop. Its own verdict is
 * ignored. */
#pragma once
#include "common/base/clock.h"
#include "common/base/id.h"
#include "raft/peer/link.h"
#include "raft/peer/stream.h"
#include "raft/snapshot/chunk.h"
#include "raft/types/node.h"
#include "common/wire/transport/address.h"
#include "common/wire/transport/tls.h"

/* The decision whether a node that has identified itself may connect. */
enum access {
	ACCESS_REFUSED,
	ACCESS_GRANTED,

	/* The node is refused because it was removed from the cluster. It is told so once it has
	 * proved that it holds the cluster secret. */
	ACCESS_REMOVED,

	/* The node is refused because its certificate is revoked. It is told so once it has proved
	 * that it holds the cluster secret. */
	ACCESS_REVOKED,
};

/* Decides whether another node may connect (access.c). A node that `belongs` to this node's Raft
 * configuration may. Otherwise a removed node gets ACCESS_REMOVED. Any other node is admitted only
 * while this node holds no lease (`is_in_contact` is false), because its configuration may then be
 * out of date. */
enum access access_decide(bool belongs, bool is_removed, bool is_in_contact);

/* The peer's era compared with this node's. An era is a cluster's life between two restores or
 * recoveries. */
enum era_order { ERA_SAME, ERA_EARLIER, ERA_LATER };

/* Returns whether the era `theirs` is earlier or later than `ours`. Returns ERA_SAME if they are
 * equal, or if either is ERA_UNKNOWN because that node has no state of the cluster yet. */
enum era_order era_compare(uint64_t ours, uint64_t theirs);

/* The verdict on the process at the other end of a connection (clones.c). A refused process may try
 * again. A clone, a second process that runs with a node's identity, is told so and exits. */
enum instance_verdict { INSTANCE_ADMITTED, INSTANCE_REFUSED, INSTANCE_CLONE };

struct greeted;

/* This node's identity for handshakes with peers, and the callbacks that decide which peers are
 * admitted. */
struct greeter {
	/* The id of this node. */
	uint64_t self;

	/* The random id of this node's state folder. */
	struct id incarnation;

	/* The random id of this process. */
	struct id instance;

	/* This node's [raft] listen setting. */
	struct address listen;

	struct tls *tls;

	/* The cluster secret, from which the keys that authenticate frames are derived. */
	const struct secret *secret;

	/* The greatest allowed difference between a frame's timestamp and this node's clock, in
	 * milliseconds. */
	int64_t age_ms_max;

	bool is_witness;

	/* The greatest size of a frame's payload after the handshake, in bytes. */
	size_t payload_max;

	/* The highest version of the cluster's formats that this program knows
	 * (consensus_config). */
	uint32_t level;

	/* A peer whose program knows less than this level is too old. */
	uint32_t level_min;

	/* Returns the era of this node's state, or ERA_UNKNOWN if it has no state of the cluster
	 * yet. */
	uint64_t (*era)(void *context);

	/* Returns the cluster's id if this node belongs to a rehearsal copy of a cluster, and
	 * otherwise zero. A NULL callback counts as zero. */
	struct id (*copy)(void *context);

	/* Returns the address that this node announces to its peers. */
	struct address (*address)(void *context);

	/* Returns how much this node has received of a snapshot that the node `id` was sending. A
	 * NULL callback means that it has nothing. */
	struct snapshot_place (*received)(void *context, uint64_t id);

	/* Decides whether the node `id`, whose certificate bears `name`, may connect. */
	enum access (*access)(void *context, uint64_t id, const char *name);

	/* Judges whether the certificate of the node `id` is revoked, as in consensus_config. If
	 * the callback is NULL, every certificate is accepted. */
	enum peer_standing (*judge_certificate)(void *context, uint64_t id,
	                                        const struct certificate_summary *certificate);

	/* Returns a counter of revocations. When it changes, the certificates of open connections
	 * are judged again. The callback may be NULL. */
	uint64_t (*revocations)(void *context);

	/* Returns true if `incarnation` is the state folder id that is known for the node `id`, or
	 * the first one seen for it. */
	bool (*is_remembered)(void *context, uint64_t id, const struct id *incarnation);

	/* Judges whether a connecting process is a duplicate of a running node. It is called after
	 * all other checks have passed. If the callback is NULL, every process is admitted. */
	enum instance_verdict (*judge_instance)(void *context, const struct greeted *with);

	/* The first argument of every callback. */
	void *context;
};

/* A connection to a peer, with what the handshake revealed about the peer. After a failed
 * handshake, the flags give the reason. */
struct greeted {
	/* The part of an interrupted snapshot transfer that the peer already has from this node. */
	struct snapshot_place received;

	struct stream stream;

	/* The authentication state of the frames from the peer (`in`) and to the peer (`out`). */
	struct link in, out;

	/* The peer's node id. */
	uint64_t id;

	/* The node name in the peer's certificate. */
	char name[IDENTITY_NAME_MAX + 1];

	/* The address that the peer announces. Its port is 0 if the peer announces none. */
	struct address address;

	/* The random id of the peer's process. */
	struct id instance;

	/* The peer's [raft] listen setting. */
	struct address listen;

	/* True if the peer refused this process as a duplicate of a node that is already
	 * running. */
	bool is_clone;

	/* The highest version of the cluster's formats that the peer's program knows. */
	uint32_t level;

	/* True if the handshake was refused because `level` is below greeter.level_min. */
	bool is_too_old;

	/* The era of the peer's state, which each restore or recovery raises. */
	uint64_t era;

	/* The peer's era compared with this node's. The handshake fails with ERR_REFUSED unless it
	 * is ERA_SAME. */
	enum era_order era_order;

	/* True if the handshake was refused because one of the two nodes belongs to a rehearsal
	 * copy of the other's cluster. */
	bool is_foreign;

	/* True if the handshake was refused because the two nodes have different cluster
	 * secrets. */
	bool has_other_secret;

	/* True if the peer refused this node because it knows this node with another state folder.
	 * This node has then lost its earlier state. */
	bool is_forgetful;

	/* True if the peer refused this node because this node was removed from the cluster. */
	bool is_expelled;

	/* True if the peer refused this node because this node's certificate is revoked. */
	bool is_revoked;

	/* This node's decision whether the peer may connect. */
	enum access access;

	struct peer_certificate certificate;

	/* This node's verdict on the peer's certificate. */
	enum peer_standing standing;

	/* The generation of the TLS files and the count of revocations when the peer's certificate
	 * was last judged. */
	uint64_t tls_generation, revocations;

	/* True if the handshake ended with ERR_BUSY because the caller wanted to enrol a host that
	 * waits to join. A caller that is not refused is told that a node already runs here. */
	bool is_introduction;
};

/* Runs the handshake on an outgoing connection to the node with the id `to` and this `name`. It
 * takes over the connected socket `fd`, also on failure. On success the caller releases `out` with
 * greeted_finish.
 *
 * Returns ERR_REFUSED if either side rejects the other's certificate, id, secret, state folder, era
 * or level. Other errors include ERR_MALFORMED, ERR_CLOSED and ERR_TIMEOUT. After an error, `out`
 * gives the reason and need not be finished. */
enum err greeting_open(const struct greeter *greeter, int fd, uint64_t to, const char *name,
                       deadline_ms deadline, struct greeted *out);

/* Runs the handshake on the accepted socket `fd`. Ownership and errors are as for greeting_open. It
 * also returns ERR_BUSY if the caller wanted to enrol this host (out->is_introduction). */
enum err greeting_accept(const struct greeter *greeter, int fd, deadline_ms deadline,
                         struct greeted *out);

/* The reason that is logged when a peer is refused because its program is too old. */
#define GREETING_TOO_OLD_TEXT "its cratond is too old for this one: upgrade that node"

/* Closes the connection and frees what `greeted` holds. */
void greeted_finish(struct greeted *greeted);

/* ---- standing.c */

/* The reason that is logged when a peer is refused because its certificate is revoked. */
#define STANDING_REVOKED_TEXT \
	"its certificate is revoked, or is not recorded under a name that was; see craton " \
	"certificate list"

/* Checks the peer's certificate against the revocations, and stores the verdict in
 * with->standing. */
void standing_judge(const struct greeter *greeter, struct greeted *with);

/* Returns true if a peer with this verdict on its certificate may be connected, even if only
 * provisionally. */
bool standing_is_good(enum peer_standing standing);

/* Judges the peer's certificate again after a revocation or a reload of the TLS files, and while it
 * is accepted only provisionally. Returns NULL if the connection may stay open, and otherwise a
 * constant text for the log. */
const char *standing_review(const struct greeter *greeter, struct greeted *with);
