/* Agreement among the nodes, whatever engine brings it about. Nothing above this
 * header sees the engine. One instance per process: a raft thread that owns
 * consensus and feeds the state machine, a writer thread for the log, a snapshot thread while
 * one is taken, and threads for the peers.
 *
 * An entry's data is wrapped here with request id, leader's wall clock and SHA-256
 * (driver/envelope.h). At most ENTRY_SIZE_MAX bytes, checked before memory is taken. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/secret.h"
#include "common/base/state/state_folder.h"
#include "raft/types/machine.h"
#include "raft/types/node.h"
#include "common/wire/transport/tls.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The parts of the state folder that consensus uses. Damage in an earlier one is graver. */
enum stored_part { STORED_LOG, STORED_MACHINE, STORED_SNAPSHOT, STORED_PART_COUNT };

struct consensus_config {
	struct state_folder *folder; /* claimed by this node; it stays the caller's and must outlast consensus */
	uint64_t self;           /* id */
	struct address listen;
	const struct consensus_node *founders; /* the cluster's first configuration, the same on every founder */
	size_t founder_count;    /* 1..NODES_MAX, of which the VOTERS_MAX lowest ids vote; 0 for a node that joins a running cluster */
	struct tls *tls;
	const struct secret *secret; /* the cluster's, 32 bytes */
	int64_t election_ms, heartbeat_ms;
	int64_t message_age_ms_max;  /* 30000 */
	bool is_witness;             /* told to a node that admits this one (peer/introduction.h); see also consensus_defer.c */
	uint32_t level;              /* what this program knows (store/level.h), told to the peers */
	uint32_t level_min;          /* a peer whose program knows less is refused (peer/greeting.h) */
	int64_t contact_ms;          /* how long contact with the leader counts once it was confirmed (a lease); the same on every
	                              * node; 0: election_ms */
	/* Proposals, barriers and apply barriers end with ERR_TIMEOUT before their deadlines when they can no longer succeed: when the node has no
	 * majority after two election timeouts or later, and at once if it was removed, or if its disk hangs and it defers. */
	bool ends_hopeless_waits;
	uint64_t snapshot_entries;   /* take one after so many entries */
	uint64_t trailing_entries;   /* kept in the log behind a snapshot */
	/* The folder is not the one this node last ran with, or may not be: it does not vote before it is safe (driver/abstain.c). */
	bool has_forgotten;
	bool folder_is_copied;       /* since its last run: the node tells its peers no other address than the configured one */
	/* On the raft thread, once: it votes again. Until then the next start has_forgotten, too. */
	void (*votes_again)(void *context);
	/* Has the cluster removed the node of this id for good, as far as is applied here? Then it is refused, once the configuration has it no
	 * more; open connections of it end. From any thread, also between two applies. NULL: none was removed. */
	bool (*is_removed)(void *context, uint64_t id);
	/* Once, from any thread: another node says that this one was removed. It is refused everywhere, and should end. NULL: fatal. */
	void (*expelled)(void *context);
	/* Judges the certificate of the node with this id, when it connects and whenever `revocations`, which is cheap, has changed. From any thread. NULL: all
	 * are accepted. */
	enum peer_standing (*judge_certificate)(void *context, uint64_t id, const struct certificate_summary *certificate, bool is_in_contact);
	uint64_t (*revocations)(void *context);
	/* From any thread: another node says that this one's certificate is revoked. It should end. NULL: fatal. */
	void (*revoked)(void *context);
	/* The era of the state that is applied here (store/transfer/refounding.h), ERA_UNKNOWN while there is none. From any thread. NULL: 0. */
	uint64_t (*era)(void *context);
	/* The id of the copy of a cluster (cratond restore --copy) that this state is of; zero: it is of none. From any thread. NULL: zero. */
	struct id (*copy)(void *context);
	/* Once, from any thread: another node's state is of a later era, so this one was left behind when the cluster was restored or recovered. It is
	 * refused everywhere, and must end. NULL: fatal. */
	void (*left_behind)(void *context, uint64_t era);
	const struct machine_ops *machine_ops;
	void *machine;
	/* Reports damage, from any thread. `what` names the file, or is NULL if the log has proved sound. Consensus stays suspended while the
	 * log or the machine is damaged. This pointer may be NULL. */
	void (*report_damage)(void *context, enum stored_part part, const char *what);
	/* Asks for a check of all files (raft/repair.h), because a snapshot could not be taken or sent. From any thread. This pointer may be NULL. */
	void (*suspect_damage)(void *context);
	/* Repairs the machine if machine_ops.is_damaged says so. It runs on the raft thread while the log is closed, and again after an error. */
	enum err (*repair_machine)(void *context, struct complaint *complaint);
	/* Called once, from any thread, when consensus can't go on (a second leader, an entry of a newer release …): the
	 * process must end. The complaint is already logged. */
	void (*fatal)(void *context);
	void *context;
};

struct consensus;

/* Opens and checks the log against watermark, chain and the machine, then starts. ERR_DAMAGED, ERR_CONFIG, ERR_IO with a complaint
 * that says what to do. */
enum err consensus_start(const struct consensus_config *config, struct consensus **out,
                         struct complaint *complaint);
/* Until the deadline, hands leadership over if it leads and returns its lease. So the node must have stopped serving. Then ends all threads, and closes the
 * log. Calls that wait end with ERR_CLOSED; none may begin any more. */
void consensus_stop(struct consensus *consensus, deadline_ms deadline);

/* After a failed write, or damage in the log or the machine, consensus is *suspended*: the node neither votes nor applies entries, and holds no lease. Calls that wait for other nodes give
 * ERR_TIMEOUT at once. When the disk works again, consensus resumes from the disk by itself, as after a restart. consensus_start may succeed in this
 * state. `why` gets the write that failed; cheap if it is NULL. */
bool consensus_is_suspended(struct consensus *consensus, struct complaint *why);
/* True if this node must not serve, because it reaches a peer that is in contact, or one with a token that has applied a revocation that this node
 * lacks. Only from a suspension until the node is in contact again, and while its disk hangs and it has no lease; cheap at other times. */
bool consensus_defers(struct consensus *consensus);
/* For how long the disk has held up a write of the log or of the machine, if that is an election timeout or more. Otherwise 0. Never waits. */
int64_t consensus_get_disk_stall_ms(struct consensus *consensus);

/* On any node: gets the entry committed, through the leader whoever that is, and returns once it is applied
 * here (its index in *index). Sent again when leaders change, so the machine must recognise
 * request ids. ERR_TIMEOUT (it may yet be applied), ERR_TOO_BIG, ERR_CLOSED when stopping. */
enum err consensus_propose(struct consensus *consensus, const struct id *request,
                           const void *data, size_t size, deadline_ms deadline, uint64_t *index);
/* Waits until `index` is applied here. */
enum err consensus_wait(struct consensus *consensus, uint64_t index, deadline_ms deadline);
uint64_t consensus_applied(struct consensus *consensus); /* cheap: an atomic */
bool consensus_leads(struct consensus *consensus);        /* cheap, too; it may be over at any moment */
/* The highest index of which this node has heard that it is committed, applied here or not: of any leader, in the first word that it
 * hears of one. Never below consensus_applied, and equal to it while suspended. Cheap. */
uint64_t consensus_heard(struct consensus *consensus);
/* An index such that everything acknowledged before this call is at or below it, applied here
 * (linearizable reads; Raft dissertation §6.4). */
enum err consensus_barrier(struct consensus *consensus, deadline_ms deadline, uint64_t *index);

/* Contact: what stands between a deed and a node that could not hear of it. A node is in contact while a leader with a majority
 * behind it has confirmed, no longer than contact_ms ago, that it heard from this node, and everything the leader had committed
 * by then is applied here. Cheap: an atomic and the clock. Ask first, look into the directory after that: then what you find is not
 * older than anything that was settled when your call began. driver/contact.c says why. */
bool consensus_in_contact(struct consensus *consensus);
/* In contact; or a learner that is slow or far away, of a leader with a majority. The others don't wait until such a learner has applied
 * what they change, and it has no contact: it asks before it acts (consensus_read_settled). driver/learner.c says why. Cheap, too. */
bool consensus_has_majority(struct consensus *consensus);
/* True if a leader with a majority has just refused this node a lease, because it is overdue with committed entries (driver/lag.c). Once its
 * last lease has ended, changes do not wait for it, and it may hear of one only after that has returned. Cheap, too. */
bool consensus_is_behind(struct consensus *consensus);
/* Such a learner, or a node that is behind, asks for an index such that everything settled before this call is at or below it, applied here. Where
 * the leader is in contact that takes one round trip to it, and costs it one message. */
enum err consensus_read_settled(struct consensus *consensus, deadline_ms deadline, uint64_t *index);
/* On any node, after `index` was committed: waits until every node has applied it or can no longer be in contact without having
 * done so. So nobody in contact acts on what was before `index` once this returns. At most about contact_ms after the commit (a
 * little more where the leader changed meanwhile), and no time at all for nodes that were out of contact already. ERR_TIMEOUT,
 * ERR_CLOSED when stopping. */
enum err consensus_settle(struct consensus *consensus, uint64_t index, deadline_ms deadline);
/* The same for a change or destruction of an object. Witnesses are not waited for, because they neither use objects nor show them. */
enum err consensus_settle_object(struct consensus *consensus, uint64_t index, deadline_ms deadline);
/* The same, and a node whose connection to the leader has ended is not waited for: its process has most likely ended, and it applies what it
 * missed before it serves again. Enough where nothing old may be found, but nothing is forbidden either: a new object. */
enum err consensus_spread(struct consensus *consensus, uint64_t index, deadline_ms deadline);

/* Membership (Raft dissertation §4, one server at a time), on the leader only: ERR_NOT_LEADER elsewhere. The complaint says
 * why not, in a sentence. */
enum err consensus_add(struct consensus *consensus, const struct consensus_node *node,
                       deadline_ms deadline, struct complaint *complaint);   /* as learner */
enum err consensus_promote(struct consensus *consensus, uint64_t id, deadline_ms deadline,
                           struct complaint *complaint);                     /* catches up, then votes */
enum err consensus_remove(struct consensus *consensus, uint64_t id, deadline_ms deadline,
                          struct complaint *complaint);
/* The node's peers reach it at `address` from now on: any node, this one and one that is away included. Connections that are open stay. ERR_OK at
 * once where that is its address already. */
enum err consensus_move(struct consensus *consensus, uint64_t id, const struct address *address, deadline_ms deadline,
                        struct complaint *complaint);
/* On any node, also without a majority: this process looks for that peer at `address`, too, until the peer's configured address changes.
 * With its own id: it names that address to its peers, until the next change of the configuration. */
void consensus_redirect(struct consensus *consensus, uint64_t id, const struct address *address);
/* Connects to the address, and gives the name of the node whose [raft] listen it is; empty after an error. Waits for seconds, and for the name server. */
enum err consensus_probe(struct consensus *consensus, const struct address *address, char name[IDENTITY_NAME_MAX + 1]);
enum err consensus_transfer(struct consensus *consensus, uint64_t to, deadline_ms deadline,
                            struct complaint *complaint); /* to 0: whoever is there and furthest, and has
                               * not declined lately, and the next if that one goes; ERR_REFUSED at once if there is nobody, or the one
                               * named has gone. Costs nothing where this node doesn't
                               * lead, and may be asked again and again */
/* This node would rather not lead (what it leads for is out of order), or would again. From any thread, as often as one likes. The leader
 * hears of it within a heartbeat, and leadership is not handed over to it while there is anybody else; consensus_transfer to 0 on a
 * leader that declines itself refuses where all others do, too, rather than have it passed round. It may be elected all the same. */
void consensus_decline(struct consensus *consensus, bool declines);
enum err consensus_snapshot(struct consensus *consensus, deadline_ms deadline, uint64_t *index);
void consensus_status(struct consensus *consensus, struct consensus_status *out);

/* Has `report` sent to every connected node within half a second, and to each that connects later, in place of the one before. Never waits. */
void consensus_publish_report(struct consensus *consensus, const struct peer_report *report);
/* The latest report of that node, however old. False if none has come. */
bool consensus_get_report(struct consensus *consensus, uint64_t id, struct peer_report *out);
