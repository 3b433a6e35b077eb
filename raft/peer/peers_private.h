/* The state and functions that the files of raft/peer/ share: peers.c (the list of peers), access.c
 * (admission), queue.c (outgoing messages), connect.c and out.c (sending), in.c (receiving) and
 * transfers.c (snapshots).
 *
 * A node sends to a peer on a connection that it opens itself, with one sending thread for each
 * peer. It receives on the connections that it accepts. The greeting is the handshake of a
 * connection (greeting.h). A guest is a node that has passed the handshake but is not in this
 * node's Raft configuration. */
#pragma once
#include "raft/peer/greeting.h"
#include "raft/peer/peers.h"
#include "raft/snapshot/chunk.h"
#include <pthread.h>
#include <stdatomic.h>

/* The greatest number of different peers that a process can know during its whole life. */
#define PEERS_MAX 128

/* The greatest number of accepted connections that have passed the handshake. The same limit
 * applies separately to those that have not. */
#define CONNECTIONS_MAX 128

/* The number of accepted connections that may be in the handshake at once. A further one evicts one
 * of them. */
#define UNKNOWN_MAX 64

/* The time limit for a connection's handshake, in milliseconds. */
#define GREETING_MS 5000

/* The idle time in milliseconds after which a node sends a keepalive frame to a peer. */
#define STILL_MS 500

/* An accepted connection on which nothing arrives for this many milliseconds is closed. */
#define SILENCE_MS 5000

/* A connection on which nothing can be written for this many milliseconds is closed. */
#define STALL_MS 5000

/* The number of bytes that may be queued for a connected peer. Beyond it, the older messages are
 * dropped. */
#define QUEUE_MAX (64u << 20)

/* The number of bytes that may be queued for a peer that is not connected. */
#define QUEUE_LOST_MAX (256u << 10)

/* A message of more bytes than this is sent in several frames of at most this size. */
#define PART_SIZE (128u << 10)

/* One message in the queue for a peer. */
struct packet {
	struct packet *next;

	/* The encoded message. */
	struct buf bytes;
};

/* The address at which the next connection to a peer is tried: the configured one, the one that an
 * administrator gave, or the one that the peer announced. After a failure the next one is tried. */
enum peer_route { ROUTE_CONFIGURED, ROUTE_REDIRECT, ROUTE_SAID, ROUTE_COUNT };

/* The number of refused duplicate processes that are remembered for each peer. */
#define RIVALS_MAX 4

/* A process that was refused because another process already runs as the same node. */
struct peer_rival {
	/* The random id of the refused process. */
	struct id instance;

	/* The monotonic time of the first refusal in milliseconds, or 0 if this entry is unused. */
	int64_t since_ms;
};

/* Another node, with this node's connection and message queue to it. It lives as long as its struct
 * peers. */
struct peer {
	struct peers *peers;
	uint64_t id;

	/* An eventfd that wakes the peer's sending thread. */
	int wake;

	/* The monotonic time in milliseconds at which the peer was last heard from, or 0 if
	 * never. */
	_Atomic int64_t heard_ms;

	/* The number of open connections that this node has accepted from the peer. */
	atomic_int inbound;

	/* True if this node's last attempt to connect to the peer failed, for any reason. */
	atomic_bool has_failed;

	/* True if the last attempt to connect to the peer was refused, or was closed during the
	 * handshake. */
	atomic_bool is_refusing;

	/* True if the peer's host name has failed to resolve since the last connection. Only the
	 * sending thread uses it. */
	bool was_unresolved;

	/* The format level that the peer announced in its last handshake, or 0 before the first. */
	_Atomic uint32_t level;

	/* True if a refusal of the peer has been logged, and no handshake has succeeded since. */
	atomic_bool is_refused;

	/* True if the peer's connections were closed because it is not a member. Nothing is sent to
	 * it. */
	atomic_bool is_barred;

	/* The monotonic time in milliseconds at which a refusal of the peer was last logged, or 0
	 * if never. */
	_Atomic int64_t complained_ms;

	/* ---- peers->lock guards the fields from here to `era`. */

	char name[IDENTITY_NAME_MAX + 1];

	/* The peer's address in the Raft configuration. For a node outside the configuration, it is
	 * the address that the node announced. */
	struct address address;

	/* The address that the peer announced when it last connected. Its port is 0 if there is
	 * none. */
	struct address said;

	/* The address that an administrator has given for the peer. Its port is 0 if there is
	 * none. */
	struct address redirect;

	/* The choice among `address`, `redirect` and `said` for the next connection. */
	enum peer_route route;

	/* The random id of the one process that is admitted as this peer (clones.c). */
	struct id instance;

	/* The [raft] listen setting of the process that is admitted as this peer. */
	struct address listen;

	/* True while this node's own connection to the peer is open. */
	bool is_reached;

	/* The address at which this node last connected to the peer. */
	struct address reached_at;

	/* The latest processes that were refused because another process runs as this peer. */
	struct peer_rival rivals[RIVALS_MAX];

	/* The number of refused processes so far. Modulo RIVALS_MAX, it is the next index in
	 * `rivals`. */
	size_t rival_count;

	/* The time and address at which a clone (a second process with this peer's identity) was
	 * last seen. */
	struct consensus_clone clone;

	/* The monotonic time in milliseconds at which a clone of this peer was last logged, or
	 * 0. */
	int64_t clone_logged_ms;

	/* The certificate that the peer showed on its latest connection. */
	struct certificate_summary certificate;

	/* True if the peer is in this node's Raft configuration. */
	bool belongs;

	/* The era that the peer announced when it last connected. It is checked again for nodes
	 * outside the configuration. */
	uint64_t era;

	/* The lock that guards the fields from here to `thread`. A thread that also needs
	 * peers->lock takes that lock first. */
	pthread_mutex_t lock;

	/* The queue of messages that must keep their order, such as log entries, and the link at
	 * its end. */
	struct packet *first, **last;

	/* The queue of messages that may overtake log entries, and the link at its end. */
	struct packet *urgent, **last_urgent;

	/* The number of bytes in both queues together. */
	size_t queued;

	/* True while the peer is listed in peers->due. */
	bool is_due;

	/* True while the sending thread waits for `wake`. */
	bool sleeps;

	/* The open connection while the sending thread sleeps, and otherwise NULL. Any thread that
	 * holds `lock` may send on it. */
	struct greeted *idle;

	/* The frames for the connection `idle` that its socket has not accepted yet. */
	struct buf *out;

	/* `has_thread` is true once the sending thread is started. `is_connected` is true while
	 * that thread has a connection that has passed the handshake. */
	bool has_thread, is_connected;

	/* The socket of the outgoing connection that is being set up or used, or -1. */
	int fd;

	/* The snapshot that is waiting to be sent or is being sent to the peer, or NULL. */
	struct snapshot_source *snapshot;

	/* The time until which the peer is assumed to be restoring the last snapshot. No further
	 * snapshot is sent before it. */
	int64_t snapshot_restored_ms;

	/* The latest report that the peer has sent about itself. */
	struct peer_report report;

	/* The thread that connects to the peer and sends to it. */
	pthread_t thread;

	/* A snapshot whose transfer was interrupted, kept so that it can resume, or NULL. Only the
	 * sending thread uses it. */
	struct snapshot_source *broken_snapshot;

	/* The time at which the transfer of `broken_snapshot` was interrupted. Only the sending
	 * thread uses it. */
	int64_t broken_ms;

	pthread_mutex_t sink_lock;

	/* The snapshot that is being received from the peer. `sink_lock` guards it. */
	struct snapshot_sink sink;

	/* True while a snapshot from the peer is partly received. */
	atomic_bool sends_snapshot;
};

/* An accepted connection, with the thread that receives from it. */
struct connection {
	struct connection *next;
	struct peers *peers;
	int fd;

	/* The origin of the connection, by which connections are chosen for eviction
	 * (common/wire/eviction.h). */
	uint64_t source;

	/* The peer at the other end, or NULL until the handshake has succeeded. */
	struct peer *peer;

	/* True once the handshake has shown that a node of the cluster is at the other end. */
	bool is_greeted;

	/* `is_ending` is true once the connection has been evicted. `has_ended` is true once its
	 * thread is done and can be joined. */
	bool is_ending, has_ended;

	pthread_t thread;
};

/* All peers of this node, and the connections to and from them. */
struct peers {
	struct peers_config config;
	struct greeter greeter;
	atomic_bool is_stopping;

	/* Each flag is set when a peer first tells this node that it must stop, so that the node
	 * reacts only once. The reasons are, in order: a wrong state folder or a duplicate process,
	 * removal from the cluster, a revoked certificate, and an earlier era. */
	atomic_bool was_forgotten, was_expelled, was_revoked, was_left_behind;

	/* True if nodes outside the Raft configuration may be connected, so that peers_review must
	 * check them. */
	atomic_bool has_guests;

	/* The number of refused handshakes and connections so far. */
	atomic_uint_fast64_t refused;

	/* The monotonic time in milliseconds at which the refusal of an unknown node was last
	 * logged, or 0. */
	_Atomic int64_t complained_ms;

	/* `listening` is the listening socket, or -1 while it cannot be opened. `stop` is an
	 * eventfd that stops the accepting thread. */
	int listening, stop;

	/* The peers for which messages were queued since the last peers_send_now. Only the Raft
	 * thread uses this list. */
	struct peer *due[PEERS_MAX];

	size_t due_count;

	/* The thread that accepts connections. It is valid while `has_accepter` is true. */
	pthread_t accepter;

	bool has_accepter;

	/* The lock that guards all fields below. */
	pthread_mutex_t lock;

	struct peer *all[PEERS_MAX];
	size_t count;

	/* This node's own address in the Raft configuration, or as an administrator gave it. Its
	 * port is 0 until it is known. */
	struct address advertised;

	/* The accepted connections, the newest first. */
	struct connection *connections;

	/* The latest report about this node, which is sent to every peer. */
	struct peer_report report;

	/* The number of reports that this node has published. It may be read without the lock. */
	_Atomic uint64_t report_number;
};

/* Returns the peer with this `id`, or NULL if there is none. A peer lives as long as `peers`. */
struct peer *peers_find(struct peers *peers, uint64_t id);

/* Copies the pointers to all peers into `out`, for work without peers->lock, and returns their
 * number. They stay valid as long as `peers`. */
size_t peers_list(struct peers *peers, struct peer *out[PEERS_MAX]);

/* Returns the peer for a node that has passed the handshake, and records the address and era that
 * it announced. Adds a peer if the node is unknown, even if it is not in the Raft configuration.
 * Returns NULL if no peer can be added. */
struct peer *peers_guest(struct peers *peers, const struct greeted *greeted);

/* Decides whether the node `id`, whose certificate bears `name`, may connect (access.c). It applies
 * access_decide, and refuses an id and name that contradict those of a known node. `context` is the
 * struct peers. */
enum access peers_access(void *context, uint64_t id, const char *name);

/* Returns true if `incarnation` is the state folder id that is known for the node `id`. The first
 * id seen for a node is saved and accepted. Logs an error and returns false for another id, or if
 * saving fails. */
bool peers_is_remembered(void *context, uint64_t id, const struct id *incarnation);

/* Records `err`, the result of a handshake or connection with the node `id`. A refusal is counted,
 * and logged with `reason` when a series of refusals begins. ERR_OK logs the end of such a series.
 * Other errors are ignored. */
void peers_judge(struct peers *peers, const char *reason, uint64_t id, const char *name,
                 enum err err);

/* Reacts when the peer `id` says that it knows this node with another state folder. The first call
 * logs an error and calls config.forgotten. */
void peers_forgotten(struct peers *peers, uint64_t id, const char *name);

/* Reacts when the peer `id` says that this node was removed from the cluster. The first call logs
 * an error and calls config.expelled. */
void peers_expelled(struct peers *peers, uint64_t id, const char *name);

/* Reacts when the peer `id` says that this node's certificate is revoked. The first call logs an
 * error and calls config.revoked. */
void peers_revoked(struct peers *peers, uint64_t id, const char *name);

/* Remembers the certificate that the peer showed on the connection `with`. */
void peer_note_certificate(struct peer *peer, const struct greeted *with);

/* Returns ERR_CLOSED, and records a refusal, if the certificate of the open connection `with` is
 * not accepted any more. The caller then closes the connection. */
enum err peers_review_certificate(struct peers *peers, struct greeted *with);

/* Reacts when the peer `id` shows that the cluster was restored or recovered into the later `era`
 * without this node. The first call logs an error, tells the connected peers, and calls
 * config.left_behind. */
void peers_left_behind(struct peers *peers, uint64_t id, const char *name, uint64_t era);

/* ---- clones.c: second processes that run with a node's identity */

/* Returns true if both addresses have the same port and the same host text, ignoring case. */
bool peer_address_equal(const struct address *a, const struct address *b);

/* Judges whether the process that connects on `with` is admitted as its node, is refused because
 * another process runs as that node, or must exit as a clone. This implements
 * greeter.judge_instance. */
enum instance_verdict peers_judge_instance(void *context, const struct greeted *with);

/* Returns true if the accepted connection `with` comes from the process that is admitted as `peer`.
 * If no process is known yet, that one is admitted. The caller holds peers->lock. */
bool peer_admits_locked(struct peer *peer, const struct greeted *with);

/* Records that this node's connection `with` to the peer at `address` is open. The process that was
 * reached becomes the admitted one, and connections from any other are closed. If `with` is NULL,
 * it records that the connection has ended. */
void peer_note_reached(struct peer *peer, const struct greeted *with,
                       const struct address *address);

/* Reacts when the peer `id` says that this process is a duplicate of a running node. The first call
 * logs an error and calls config.forgotten. */
void peers_end_as_clone(struct peers *peers, uint64_t id, const char *name);

/* ---- queue.c */

/* Frees one packet. */
void packet_drop(struct packet *packet);

/* Frees a whole list of packets. Accepts NULL. */
void packets_drop(struct packet *packets);

/* Tells all connected peers that the cluster has moved on to the later `era`. Any thread may call
 * this. */
void peers_tell_left_behind(struct peers *peers, uint64_t era);

/* Removes the urgent messages from the peer's queue and returns them as a list, which the caller
 * frees. The caller holds peer->lock. */
struct packet *peer_take_urgent_locked(struct peer *peer);

/* Removes all messages from the peer's queues and returns them as a list, the urgent ones first.
 * The caller holds peer->lock, and frees the list. */
struct packet *peer_take_all_locked(struct peer *peer);

/* Discards all messages that are queued for the peer. The caller holds peer->lock. */
void peer_drop_queue_locked(struct peer *peer);

/* Wakes the peer's sending thread if it sleeps. The caller holds peer->lock. */
void peer_wake_locked(struct peer *peer);

/* ---- out.c */

/* Outgoing frames are written to the socket as soon as this many bytes have been collected. */
#define WRITE_SIZE (256u << 10)

/* The capacity in bytes of a connection's buffer for outgoing frames. */
#define OUT_MAX (WRITE_SIZE + LINK_FRAME_OVERHEAD + MESSAGE_SIZE_MAX)

/* Sends the peer's messages and snapshots on the connection `with` until it fails, and returns the
 * error. Returns ERR_OK if the connection is not needed any more or the node stops. `out` must have
 * room for OUT_MAX bytes. */
enum err peer_serve(struct peer *peer, struct greeted *with, struct buf *out);

/* Sends the peer's queued messages. The calling thread sends them itself if they are small and the
 * sending thread sleeps with an open connection. Otherwise it wakes that thread. The caller holds
 * peer->lock. */
void peer_send_now_locked(struct peer *peer);

/* Returns true if a connection to the peer is needed: the peer is in the Raft configuration,
 * something is queued for it, or it is sending a snapshot. Returns false while the node stops. */
bool peer_is_wanted(struct peer *peer);

/* Waits until the peer's sending thread is woken, `fd` is readable, or `timeout_ms` has passed.
 * `fd` is -1 for no socket, and `timeout_ms` is -1 for no limit. */
void peer_sleep(struct peer *peer, int fd, int timeout_ms);

/* ---- transfers.c */

/* Chooses the snapshot to send on the connection `with`, before its first piece. Returns an
 * interrupted snapshot if the peer can resume it, and otherwise `wanted`. The other one is closed.
 * Only the peer's sending thread calls this. */
struct snapshot_source *peer_begin_snapshot(struct peer *peer, struct greeted *with,
                                            struct snapshot_source *wanted);

/* Closes the snapshot after its last piece was sent, and holds back further snapshots while the
 * peer restores it. Only the peer's sending thread calls this. */
void peer_end_snapshot(struct peer *peer);

/* Checks the next piece of `snapshot`, and returns true once all of it has proved sound. A snapshot
 * that fails is closed, and is not sent. */
bool peer_check_snapshot(struct peer *peer, struct snapshot_source *snapshot);

/* Sets aside the snapshot that was being sent when the connection ended, so that its transfer can
 * resume. Only the peer's sending thread calls this. */
void peer_break_snapshot(struct peer *peer);

/* Closes the snapshot of an interrupted transfer if it has been kept for ten minutes, or if
 * `at_once` is set. The peer's sending thread calls this regularly. */
void peer_forget_broken(struct peer *peer, bool at_once);

/* Adds the piece in `frame` to the snapshot that is being received from the peer, on any of its
 * connections. After the last piece, *path names the file and *install is the message that
 * announced it. The caller owns both. Returns the errors of snapshot_sink_add. */
enum err peer_take_piece(struct peer *peer, const struct link_frame *frame, struct message *install,
                         char **path);

/* Returns how much of a snapshot this node has received from the node `id`. This implements
 * greeter.received. */
struct snapshot_place peers_received(void *context, uint64_t id);

/* ---- report.c */

/* Copies this node's latest report about itself to `out`, and sets *number to that report's number.
 * Returns false, and copies nothing, if *number already is that number. */
bool peers_copy_new_report(struct peers *peers, uint64_t *number, struct peer_report *out);

/* Stores the payload of `frame` as the peer's latest report, cut to PEER_REPORT_MAX bytes. */
void peer_take_report(struct peer *peer, const struct link_frame *frame);

/* ---- connect.c */

/* Creates the state for the peer `id`, without starting its thread. Returns ERR_NO_MEMORY or ERR_IO
 * on failure. */
enum err peer_create(struct peers *peers, uint64_t id, struct peer **out);

/* Frees the peer with its queues and snapshots. Its sending thread must have ended. */
void peer_destroy(struct peer *peer);

/* Shuts down the outgoing connection and wakes the peer's sending thread, which then reconnects or
 * stops. */
void peer_interrupt(struct peer *peer);

/* Wakes the peer's sending thread, so that it tries to connect without waiting for its backoff to
 * end. */
void peer_hurry(struct peer *peer);

/* Calls config.lost if the peer refuses connections and has no connection open to this node. Call
 * it after peer->inbound or peer->is_refusing has changed. */
void peer_report_if_lost(struct peer *peer);

/* Starts the peer's sending thread if it has none yet. */
void peer_want(struct peer *peer);

/* ---- in.c */

/* Runs the thread that accepts connections from other nodes, until the node stops. `peers` is the
 * struct peers. */
void *peers_accept_forever(void *peers);

/* Closes all accepted connections, and waits for their threads to end. */
void peers_end_connections(struct peers *peers);
