/* The other nodes: a connection to each that we open and send on, and the connections they open and
 * we receive on. Messages may be lost and nobody is told; a lost connection is opened again.
 * Threads: one for each node we send to, one for each connection that was accepted, one that
 * accepts. */
#pragma once
#include "common/base/id.h"
#include "common/base/secret.h"
#include "raft/peer/incarnations.h"
#include "raft/types/configuration.h"
#include "raft/types/message.h"
#include "common/wire/transport/tls.h"

struct arrival {
	struct arrival *next;
	struct message message; /* `from` is filled in; message_release */
	size_t size;            /* bytes it came in */
};

struct peers_config {
	uint64_t self;
	struct id incarnation;
	struct address listen;
	bool is_patient;       /* the address may be missing still: then it listens once it can */
	bool folder_is_copied; /* as in consensus_config */
	struct tls *tls;
	const struct secret *secret;
	int64_t message_age_ms_max;
	bool is_witness;
	uint32_t level; /* consensus_config.level */
	struct incarnations *incarnations;
	struct snapshots *snapshots; /* where what is received is put */
	/* These come on threads of the peers. The list is the callee's. */
	void (*arrived)(void *context, struct arrival *first);
	/* A MESSAGE_INSTALL whose body is in the file at `path` (malloc), not yet checked; both are
	 * the callee's. */
	void (*snapshot_arrived)(void *context, struct arrival *install, char *path);
	/* There is a new connection to that node, and what was sent before it may be lost; or the
	 * one there was has ended, or a new one was refused. */
	void (*connected)(void *context, uint64_t id, bool is_connected);
	/* That node's process has most likely ended: its connections in both directions have closed
	 * and a new one was refused, or the new one has reached another process. Comes again with
	 * each refusal. */
	void (*lost)(void *context, uint64_t id);
	/* The others know this node with another folder: it has lost its memory. Or it is a clone.
	 * It must not go on. Once. */
	void (*forgotten)(void *context);
	/* Another node says that this one was removed from the cluster. Once. */
	void (*expelled)(void *context);
	/* Another node, of a later era, says that this one was left behind. Once. */
	void (*left_behind)(void *context, uint64_t era);
	uint64_t (*era)(void *context);   /* consensus_config.era, from any thread */
	struct id (*copy)(void *context); /* and copy */
	/* As in consensus_config; `revoked` comes once. */
	enum peer_standing (*judge_certificate)(void *context, uint64_t id,
	                                        const struct certificate_summary *certificate);
	uint64_t (*revocations)(void *context);
	void (*revoked)(void *context);
	/* consensus_config.is_removed, consensus_in_contact: from any thread, also
	 * peers_configure's. */
	bool (*is_removed)(void *context, uint64_t id);
	bool (*is_in_contact)(void *context);
	void *context;
};

struct peers;

/* Listens, but neither accepts nor connects yet. The config's pointers stay the caller's and must
 * last. ERR_CONFIG, ERR_NO_MEMORY. */
enum err peers_create(const struct peers_config *config, struct peers **out,
                      struct complaint *complaint);
enum err peers_start(struct peers *peers, struct complaint *complaint);
/* Ends all threads; what is queued is lost. Nothing arrives after it. */
void peers_stop(struct peers *peers);
/* after peers_stop, or if it was never started; accepts NULL */
void peers_destroy(struct peers *peers);

/* From one thread: who belongs. These are connected to; those that no longer belong are let go. */
void peers_configure(struct peers *peers, const struct configuration *configuration);
/* From the same thread, when entries have been applied: ends the connections of nodes that would
 * not be let in any more. */
void peers_review(struct peers *peers);
/* From the same thread. Queues the message's bytes until peers_send_now(); drops it if there is no
 * room, if no node of that id is known, or if its program does not know that kind of message. */
void peers_send(struct peers *peers, uint64_t to, const struct message *message);
/* Never waits: what the connections don't take at once is sent by the peers' threads. */
void peers_send_now(struct peers *peers);
/* The file at `path` in pieces between other messages, with `install` before the first; or the rest
 * of an earlier one, if the node has a part of that. Ignored while another is under way or is being
 * restored there. */
void peers_send_snapshot(struct peers *peers, uint64_t to, const struct message *install,
                         const char *path);
/* Parts of snapshots that came from other nodes, up to that index, are of no use any more. */
void peers_forget_received(struct peers *peers, uint64_t index);

/* As consensus_redirect. */
void peers_redirect(struct peers *peers, uint64_t id, const struct address *address);
/* As consensus_probe. */
enum err peers_probe(struct peers *peers, const struct address *address,
                     char name[IDENTITY_NAME_MAX + 1]);

struct peer_state {
	struct consensus_clone clone;
	/* the peer, if the last attempt to connect to it has failed; else id 0 */
	struct consensus_node unreached;
	struct address redirect;
	bool connected;       /* in either direction */
	bool is_reached;      /* consensus_peer.is_reached */
	int64_t heard_ms_ago; /* -1: never */
	uint32_t level;       /* consensus_peer.level */
	struct certificate_summary certificate;
};
struct peer_state peers_state(struct peers *peers, uint64_t id);
/* As consensus_publish_report and consensus_get_report. */
void peers_publish_report(struct peers *peers, const struct peer_report *report);
bool peers_get_report(struct peers *peers, uint64_t id, struct peer_report *out);
uint64_t peers_refused(struct peers *peers);
