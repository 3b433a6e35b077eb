/* What peers.c (who there is), access.c (who is let in), queue.c (what is to be sent), connect.c
 * and out.c (sending), in.c (receiving) and transfers.c (snapshots) share. */
#pragma once
#include "raft/peer/greeting.h"
#include "raft/peer/peers.h"
#include "raft/snapshot/chunk.h"
#include <pthread.h>
#include <stdatomic.h>

#define PEERS_MAX 128 /* nodes ever heard of while this process runs */
/* accepted at a time, of nodes; and as many that are not greeted, or about to end */
#define CONNECTIONS_MAX 128
#define UNKNOWN_MAX 64 /* not greeted; beyond it one is evicted */
#define GREETING_MS 5000
#define STILL_MS 500                /* something is said at least this often */
#define SILENCE_MS 5000             /* an accepted connection that says nothing so long is closed */
#define STALL_MS 5000               /* a connection that takes nothing so long is closed */
#define QUEUE_MAX (64u << 20)       /* bytes waiting for a node that is connected */
#define QUEUE_LOST_MAX (256u << 10) /* and for one that isn't */

/* Messages above this go in parts of it. */
#define PART_SIZE (128u << 10)

struct packet {
	struct packet *next;
	struct buf bytes; /* an encoded message */
	uint32_t level;   /* the level that a program needs to know its kind */
};

/* Where the next connection to a node goes. Those that fail take turns. */
enum peer_route { ROUTE_CONFIGURED, ROUTE_REDIRECT, ROUTE_SAID, ROUTE_COUNT };

/* An instance of a node that was refused because another one runs. */
#define RIVALS_MAX 4
struct peer_rival {
	struct id instance;
	int64_t since_ms; /* 0: this place is free */
};

struct peer {
	struct peers *peers;
	uint64_t id;
	int wake;                 /* an eventfd: there is something to do */
	_Atomic int64_t heard_ms; /* 0: never */
	atomic_int inbound;       /* accepted connections of it */
	atomic_bool has_failed;   /* our last attempt to connect, for any reason */
	atomic_bool is_refusing;  /* our last attempt to connect was refused */
	/* it named when it last connected, or was connected to; 0: not yet */
	_Atomic uint32_t level;
	atomic_bool is_refused;        /* and that has been said */
	atomic_bool is_barred;         /* its connections were ended: nothing is sent to it */
	_Atomic int64_t complained_ms; /* when; 0: never */

	/* under peers->lock */
	char name[IDENTITY_NAME_MAX + 1];
	struct address address;  /* as configured; a guest's, as it says */
	struct address said;     /* as it said when it last connected; port 0: nothing */
	struct address redirect; /* as an administrator said; port 0: nothing */
	enum peer_route route;
	struct id instance;    /* of the process that is listened to (clones.c) */
	struct address listen; /* of that process */
	bool is_reached;       /* our connection to that process is open */
	struct address reached_at;
	struct peer_rival rivals[RIVALS_MAX];
	size_t rival_count; /* so far */
	struct consensus_clone clone;
	int64_t clone_logged_ms;
	struct certificate_summary certificate; /* the certificate of its latest connection */
	bool belongs;                           /* to the configuration */
	uint64_t era;                           /* a guest's, as it said when it last connected */

	pthread_mutex_t lock; /* guards what follows; taken after peers->lock if both */
	struct packet *first, **last;
	struct packet *urgent, **last_urgent;
	size_t queued; /* bytes, of both */
	bool is_due;   /* in peers->due */
	bool sleeps;   /* the thread waits for `wake` */
	/* the connection while the thread sleeps: any thread may send on it with the lock held */
	struct greeted *idle;
	struct buf *out; /* of that connection: frames that it has not taken yet */
	bool has_thread, is_connected;
	int fd;                           /* of the connection being made or used, -1 */
	struct snapshot_source *snapshot; /* to be sent, or being sent */
	int64_t snapshot_restored_ms;     /* until then the node is busy with the last one */
	struct peer_report report;        /* its latest */
	pthread_t thread;

	/* the thread's own */
	struct snapshot_source *broken_snapshot; /* the last connection ended while it was sent */
	int64_t broken_ms;

	pthread_mutex_t sink_lock;
	struct snapshot_sink sink;  /* what comes from it; under sink_lock */
	atomic_bool sends_snapshot; /* a part of one has come */
};

struct connection {
	struct connection *next;
	struct peers *peers;
	int fd;
	uint64_t source;   /* common/wire/eviction.h */
	struct peer *peer; /* at the other end; NULL until it is greeted */
	bool is_greeted;   /* a node of the cluster is at the other end */
	bool is_ending, has_ended;
	pthread_t thread;
};

struct peers {
	struct peers_config config;
	struct greeter greeter;
	atomic_bool is_stopping;
	atomic_bool was_forgotten, was_expelled, was_revoked, was_left_behind;
	atomic_bool has_guests; /* connections of nodes that are not in the configuration */
	atomic_uint_fast64_t refused;
	_Atomic int64_t complained_ms;
	int listening, stop; /* a socket, -1 as long as it can't listen; an eventfd */
	/* the raft thread's: these have something queued since the last peers_send_now() */
	struct peer *due[PEERS_MAX];
	size_t due_count;
	pthread_t accepter;
	bool has_accepter;

	pthread_mutex_t lock; /* guards what follows */
	struct peer *all[PEERS_MAX];
	size_t count;
	struct address advertised;      /* as configured; port 0: not yet */
	struct connection *connections; /* the newest first */
	struct peer_report report;      /* ours */
	_Atomic uint64_t report_number; /* grows with each; also read without the lock */
};

/* NULL if there is none. A peer lives as long as `peers`. */
struct peer *peers_find(struct peers *peers, uint64_t id);
/* All of them, for work that is done without peers->lock; they last as long as `peers`. */
size_t peers_list(struct peers *peers, struct peer *out[PEERS_MAX]);
/* Somebody not in the configuration, by certificate and secret a node of the cluster all the same.
 * NULL if there are too many. */
struct peer *peers_guest(struct peers *peers, const struct greeted *greeted);
/* access.c */
enum access peers_access(void *context, uint64_t id, const char *name);
/* Is this the incarnation known of it, or the first? */
bool peers_is_remembered(void *context, uint64_t id, const struct id *incarnation);
/* If that is how it ended: counts a refusal, and says so when it begins; and again when it is
 * over. */
void peers_judge(struct peers *peers, const char *reason, uint64_t id, const char *name,
                 enum err err);

/* They know this node, but not with the folder it has now. */
void peers_forgotten(struct peers *peers, uint64_t id, const char *name);

/* This node was removed from the cluster, they say. */
void peers_expelled(struct peers *peers, uint64_t id, const char *name);

/* This node's certificate is revoked, they say. */
void peers_revoked(struct peers *peers, uint64_t id, const char *name);
/* Remembers the certificate of a connection that was accepted or made. */
void peer_note_certificate(struct peer *peer, const struct greeted *with);
/* ERR_CLOSED, with a line in the log, once the certificate of an open connection is no longer
 * accepted. */
enum err peers_review_certificate(struct peers *peers, struct greeted *with);

/* This node's state is of an earlier era than that node's. */
void peers_left_behind(struct peers *peers, uint64_t id, const char *name, uint64_t era);

/* clones.c */
bool peer_address_equal(const struct address *a, const struct address *b);
/* greeter.judge_instance */
enum instance_verdict peers_judge_instance(void *context, const struct greeted *with);
/* Whether an accepted connection is of the instance that is listened to. With peers->lock held. */
bool peer_admits_locked(struct peer *peer, const struct greeted *with);
/* Our connection to `address` is open, and connections of other instances end. `with` NULL: it has
 * ended. */
void peer_note_reached(struct peer *peer, const struct greeted *with,
                       const struct address *address);
/* That node says that this process is a clone. */
void peers_end_as_clone(struct peers *peers, uint64_t id, const char *name);

/* queue.c; _locked: with the peer's lock held */
void packet_drop(struct packet *packet);
void packets_drop(struct packet *packets);
/* To all that are connected, from any thread. */
void peers_tell_left_behind(struct peers *peers, uint64_t era);
struct packet *peer_take_urgent_locked(struct peer *peer);
struct packet *peer_take_all_locked(struct peer *peer); /* the urgent ones first */
void peer_drop_queue_locked(struct peer *peer);
void peer_wake_locked(struct peer *peer);
/* out.c */
#define WRITE_SIZE (256u << 10)
#define OUT_MAX (WRITE_SIZE + LINK_FRAME_OVERHEAD + MESSAGE_SIZE_MAX)
/* Until the connection ends, or nobody wants it any more (ERR_OK). `out` has room for OUT_MAX. */
enum err peer_serve(struct peer *peer, struct greeted *with, struct buf *out);
/* On the calling thread if the peer's own sleeps beside an open connection and there isn't much;
 * else that is woken. */
void peer_send_now_locked(struct peer *peer);
bool peer_is_wanted(struct peer *peer);
/* Waits until woken or for timeout_ms; `fd` (-1: none) may become readable meanwhile. */
void peer_sleep(struct peer *peer, int fd, int timeout_ms);
/* transfers.c. The peer's thread: before the first piece of `wanted` on this connection; the one to
 * send. After the last one. When the connection has ended. And now and then: a file that was broken
 * off is not kept for ever. */
struct snapshot_source *peer_begin_snapshot(struct peer *peer, struct greeted *with,
                                            struct snapshot_source *wanted);
void peer_end_snapshot(struct peer *peer);
void peer_break_snapshot(struct peer *peer);
void peer_forget_broken(struct peer *peer, bool at_once);
/* snapshot_sink_add, for any connection of that node. */
enum err peer_take_piece(struct peer *peer, const struct link_frame *frame, struct message *install,
                         char **path);
struct snapshot_place peers_received(void *context, uint64_t id); /* greeter.received */
/* report.c. False if *number is that of the latest report; else sets it to that. */
bool peers_copy_new_report(struct peers *peers, uint64_t *number, struct peer_report *out);
void peer_take_report(struct peer *peer, const struct link_frame *frame);
/* connect.c */
enum err peer_create(struct peers *peers, uint64_t id, struct peer **out);
void peer_destroy(struct peer *peer);
void peer_interrupt(struct peer *peer);      /* look again: it may be time to stop */
void peer_hurry(struct peer *peer);          /* it is there: don't wait any longer before trying */
void peer_report_if_lost(struct peer *peer); /* after `inbound` or `is_refusing` has changed */
void peer_want(struct peer *peer);           /* starts its thread if it has none */
/* in.c */
void *peers_accept_forever(void *peers);
void peers_end_connections(struct peers *peers);
