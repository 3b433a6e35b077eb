/* The connections that carry Raft messages between this node and the other nodes, its peers. Each
 * connection carries messages in one direction. This node sends on the connections that it opens,
 * and receives on those that its peers open. A message may be lost without notice to the sender. A
 * broken connection is opened again.
 *
 * The module runs one thread for each peer to which it sends, one thread for each accepted
 * connection, and one thread that accepts connections. */
#pragma once
#include "common/base/id.h"
#include "common/base/secret.h"
#include "raft/peer/incarnations.h"
#include "raft/types/configuration.h"
#include "raft/types/message.h"
#include "common/wire/transport/tls.h"

/* A message that was received from a peer, as an element of a linked list. */
struct arrival {
	struct arrival *next;

	/* The decoded message, with `from` set to the sender's id. The owner of the list frees its
	 * contents with message_release. */
	struct message message;

	/* The size in bytes that the message had on the connection. */
	size_t size;
};

/* The settings and callbacks for peers_create. Each callback gets `context` as its first argument.
 * Callbacks run on the threads of this module, unless their comment says more. */
struct peers_config {
	/* The id of this node. */
	uint64_t self;

	/* The random id of this node's state folder. By it, peers notice if the folder is
	 * replaced. */
	struct id incarnation;

	struct address listen;

	/* If true, peers_create succeeds even if it cannot listen at `listen` yet, for example
	 * because the host still lacks the address. Listening then begins as soon as possible. */
	bool is_patient;

	/* True if the state folder was copied since the node's last run, so that this process may
	 * be a clone. The node then announces only the address that the cluster's configuration has
	 * for it, and not `listen`. */
	bool folder_is_copied;

	struct tls *tls;

	/* The cluster secret, which authenticates every frame. */
	const struct secret *secret;

	/* A received frame is refused if its timestamp differs from this node's clock by more than
	 * this. */
	int64_t message_age_ms_max;

	/* True if this node is a witness: it votes, but has no token. */
	bool is_witness;

	/* The highest format level (store/level.h) that this program knows. The node announces it
	 * to its peers. */
	uint32_t level;

	/* A peer whose program knows less than this level is refused. */
	uint32_t level_min;

	struct incarnations *incarnations;

	/* The snapshot folder in which snapshots from other nodes are stored as they arrive. */
	struct snapshots *snapshots;

	/* Delivers a list of received messages. The callback takes ownership of the list. */
	void (*arrived)(void *context, struct arrival *first);

	/* Delivers a complete snapshot from a peer. `install` is the MESSAGE_INSTALL, and `path`
	 * names the file with the snapshot, which has not been verified yet. The callback takes
	 * ownership of `install` and of `path`, which comes from malloc. */
	void (*snapshot_arrived)(void *context, struct arrival *install, char *path);

	/* Reports that this node's snapshot was not sent, because it failed to open or to verify.
	 */
	void (*snapshot_unusable)(void *context);

	/* Reports a change of the outgoing connection to the node `id`. If `is_connected` is true,
	 * a new connection is open, and messages that were sent earlier may be lost. If it is
	 * false, the connection has ended, or an attempt to connect was refused. */
	void (*connected)(void *context, uint64_t id, bool is_connected);

	/* Reports that the process of the node `id` has most likely ended. Either its connections
	 * in both directions have closed and a new connection was refused, or a new connection has
	 * reached a different process. The report is repeated after each refusal. */
	void (*lost)(void *context, uint64_t id);

	/* Reports that a peer rejects this node: the peer knows it with a different state folder,
	 * or this process is a clone of a running node. The node must stop. This callback is called
	 * at most once. */
	void (*forgotten)(void *context);

	/* Reports that, according to a peer, this node was removed from the cluster. This callback
	 * is called at most once. */
	void (*expelled)(void *context);

	/* Reports that, according to a peer, the cluster was restored or recovered without this
	 * node, and has thereby begun the later `era`. This callback is called at most once. */
	void (*left_behind)(void *context, uint64_t era);

	/* Returns the era of this node's state, or ERA_UNKNOWN if it has no state yet. Each restore
	 * or recovery of the cluster begins a new era. Any thread may call it. */
	uint64_t (*era)(void *context);

	/* Returns the id of the cluster copy (`cratond restore --copy`) to which this node's state
	 * belongs, or zero if the cluster is no copy. Any thread may call it. */
	struct id (*copy)(void *context);

	/* Checks the certificate of the node `id` against the cluster's revocations. It is called
	 * when that node connects, and again whenever the result of `revocations` has changed. */
	enum peer_standing (*judge_certificate)(void *context, uint64_t id,
	                                        const struct certificate_summary *certificate);

	/* Returns a counter that changes whenever the cluster's certificate revocations change. It
	 * must be cheap. */
	uint64_t (*revocations)(void *context);

	/* Reports that, according to a peer, this node's own certificate is revoked. This callback
	 * is called at most once. */
	void (*revoked)(void *context);

	/* Returns true if the entries that this node has applied say that the node `id` was removed
	 * for good. Any thread may call it, including the one in peers_configure. */
	bool (*is_removed)(void *context, uint64_t id);

	/* Returns true if this node holds a lease from a leader that has a majority, as
	 * consensus_in_contact does. Any thread may call it, including the one in
	 * peers_configure. */
	bool (*is_in_contact)(void *context);

	void *context;
};

struct peers;

/* Creates the module's state and opens the listening socket, but does not yet accept or open
 * connections. `config` is copied. The objects that it points to stay the caller's, and must
 * outlive the result. Returns ERR_CONFIG if it cannot listen, ERR_IO or ERR_NO_MEMORY. */
enum err peers_create(const struct peers_config *config, struct peers **out,
                      struct complaint *complaint);

/* Starts the thread that accepts connections. Returns ERR_NO_MEMORY if that fails. */
enum err peers_start(struct peers *peers, struct complaint *complaint);

/* Ends all threads of the module and waits for them. Queued messages are lost. No message is
 * delivered after this function has returned. */
void peers_stop(struct peers *peers);

/* Frees `peers`. If peers_start was called, the caller must call peers_stop first. Accepts NULL. */
void peers_destroy(struct peers *peers);

/* Sets the nodes that belong to the cluster. The module connects to these nodes, and stops keeping
 * connections to nodes that have left. Only the raft thread may call it. */
void peers_configure(struct peers *peers, const struct configuration *configuration);

/* Closes the connections of nodes that would be refused if they connected again, such as removed
 * members. The raft thread calls it after it has applied entries. */
void peers_review(struct peers *peers);

/* Encodes `message` and queues it for the node `to`, until peers_send_now is called. The message is
 * dropped if that node is unknown or not admitted. If the queue is full, the messages that were
 * queued earlier are dropped. Only the raft thread may call it. */
void peers_send(struct peers *peers, uint64_t to, const struct message *message);

/* Sends the messages that peers_send has queued, and never waits. If a connection does not take all
 * bytes at once, that peer's own thread sends the rest. */
void peers_send_now(struct peers *peers);

/* Starts sending the snapshot file at `path` to the node `to`. The message `install` goes first,
 * and the file follows in pieces between other messages. If that node already has part of an
 * earlier snapshot, the rest of the earlier snapshot is sent instead. The call is ignored while
 * another snapshot is being sent to that node, or is probably still being restored there. */
void peers_send_snapshot(struct peers *peers, uint64_t to, const struct message *install,
                         const char *path);

/* Discards the partly received snapshots whose log index is at most `index`. */
void peers_forget_received(struct peers *peers, uint64_t index);

/* Makes this process also try `address` when it connects to the node `id`, until the configured
 * address of that node changes. If `id` is this node's own, the node announces `address` to its
 * peers instead, until the next change of the configuration. */
void peers_redirect(struct peers *peers, uint64_t id, const struct address *address);

/* Connects to `address`, and writes the name of the node that listens there for peers into `name`.
 * After an error, `name` is empty. The call can block for a few seconds, plus the time that the
 * name server takes. */
enum err peers_probe(struct peers *peers, const struct address *address,
                     char name[IDENTITY_NAME_MAX + 1]);

/* The state of this node's connections with one peer. */
struct peer_state {
	/* A second process that has tried to connect as this peer within the last CLONE_SHOWN_MS.
	 * All fields are zero if there was none. */
	struct consensus_clone clone;

	/* The peer's id, name and address if the last attempt to connect to it has failed.
	 * Otherwise `unreached.id` is 0. */
	struct consensus_node unreached;

	/* The additional address that peers_redirect has set for the peer. Its port is 0 if there
	 * is none. */
	struct address redirect;

	/* True if a connection to or from the peer is open. */
	bool connected;

	/* True if this node's outgoing connection is open, and was made to the peer's configured
	 * address. */
	bool is_reached;

	/* The time since the peer last sent anything, or -1 if it never has. */
	int64_t heard_ms_ago;

	/* The highest format level (store/level.h) that the peer's program knew when it last
	 * connected, or 0 if it has not connected yet. */
	uint32_t level;

	/* The certificate that the peer showed on its latest connection. */
	struct certificate_summary certificate;
};

/* Returns the state of the connections with the node `id`. For an unknown node, `heard_ms_ago` is
 * -1 and all other fields are zero. */
struct peer_state peers_state(struct peers *peers, uint64_t id);

/* Replaces this node's status report with a copy of `report`. The module sends it to every
 * connected peer, and to each peer that connects later. The call never waits. */
void peers_publish_report(struct peers *peers, const struct peer_report *report);

/* Copies the latest status report of the node `id` to `out`, however old it is. Returns false if no
 * report has arrived from that node. */
bool peers_get_report(struct peers *peers, uint64_t id, struct peer_report *out);

/* Returns how many connections and frames this node has refused, for example because they were
 * malformed, not authentic or too old. */
uint64_t peers_refused(struct peers *peers);
