/* The driver's insides, shared by its files. The order of one turn is in step.c. */
#pragma once
#include "raft/driver/driver.h"
#include "raft/types/engine.h"
#include "raft/driver/guard.h"
#include "raft/driver/id_map.h"
#include "raft/driver/memory_log.h"

/* Entries on their way to one follower that it hasn't acknowledged. */
#define INFLIGHT_ENTRIES_MAX 512
/* What a leader takes without commitment, and what a node keeps for its own proposers; always at least one. */
#define UNCOMMITTED_BYTES_MAX (64u << 20)
#define UNCOMMITTED_ENTRIES_MAX 8192
#define WAITING_BYTES_MAX (64u << 20)
#define WAITING_ENTRIES_MAX 65536
/* What a follower has on its way to the leader at a time. */
#define FORWARD_BYTES_MAX (4u << 20)
#define FORWARD_ENTRIES_MAX 512
/* What even a loaded machine gets across to the leader, in bytes a millisecond: so long a proposal is not missed. */
#define FORWARD_BYTES_PER_MS 4096u
#define RESEND_DOUBLINGS_MAX 4
#define LARGE_BYTES (256u << 10)
/* Between a leader's term and the next one in which a node that has forgotten its promises believes a leader (abstain.c). */
#define TERMS_SKIPPED 1000
/* Applied between two looks at the clock and the network. */
#define APPLY_ENTRIES_MAX 1024
/* A snapshot is also taken after so many bytes of entries. It is a copy of the whole machine: so a large machine is copied after an eighth of its
 * size at the earliest, and after SNAPSHOT_BYTES_MAX at the latest, because the entries since the last snapshot are in memory. */
#define SNAPSHOT_BYTES (64u << 20)
#define SNAPSHOT_BYTES_MAX (128u << 20)
/* Entries behind a snapshot: in memory, too. The second limit is for nodes that are being sent an earlier snapshot and need what follows it. */
#define TRAILING_BYTES (64u << 20)
#define TRAILING_BYTES_HELD (128u << 20)
/* Bytes of memory that an entry takes. */
#define ENTRY_MEMORY(entry) (sizeof *(entry) + (entry)->size + 32)

/* Who belonged as of which entry: kept from the last snapshot on, since the next one is of a place that is not
 * known before it is taken. */
struct configuration_mark {
	uint64_t index;
	struct configuration configuration;
};

struct proposal {
	struct proposal *next, *previous; /* in `waiting` or in `sent`, oldest first */
	struct id request;
	struct entry *entry;     /* the bare data */
	bool sent;
	unsigned times;          /* it was sent, to this leader over this connection */
	int64_t due_ms;          /* sent again then */
};
struct proposal_list {
	struct proposal *first, *last;
	size_t count, bytes;
};

/* What this leader has put into the log and not applied yet, by request: a retry doesn't go in again. */
struct accepted {
	size_t bytes;
};
/* A proposal to be put into the log at the end of the turn. */
struct submission {
	struct id request;
	struct entry *entry;
};

struct heard {
	uint64_t id;
	int64_t ms;
	int64_t snapshot_until_ms; /* no other snapshot goes to it before */
	unsigned snapshot_doublings; /* of the pause until then */
	uint64_t snapshot_index; /* of the first snapshot sent to it since it last followed the log; 0: it does */
	uint64_t snapshot_sent;  /* the index of the last snapshot sent to it */
	uint64_t commit_told;    /* the highest commit index that was sent to it */
	uint64_t large_index, large_term; /* of the last entries sent to it that take long */
	unsigned large_times;
	int64_t large_until_ms;  /* they are not sent again before */
	int64_t declined_ms;     /* it did not take leadership over when asked; 0: it never has */
	int64_t gone_ms;         /* the connection to it ended then, and there is no other; 0: there is one, or never was */
	bool declines;           /* as it said last */
	int64_t abstained_ms;    /* it said that it abstains; 0: it never has */
	int64_t log_told_ms;     /* while we abstain: it said how far its log goes; 0: it never has */
	uint64_t last_index, last_term;
};

enum change_stage { CHANGE_NONE, CHANGE_CATCHING_UP, CHANGE_READY, CHANGE_SUBMITTED };
struct change {
	enum change_stage stage;
	uint64_t ticket;
	int64_t deadline;
	struct configuration wanted;
	uint64_t learner;        /* catching up */
	uint64_t round_index;
	int64_t round_ms;
	struct entry *entry;     /* SUBMITTED, as of `index` */
	uint64_t index;
};

#define TICKET_OWN UINT64_MAX /* The ticket of a transfer that the driver began itself. world->finished is not called for it. */
struct transfer {
	uint64_t ticket;         /* 0: none */
	int64_t deadline;
	int64_t until_ms;        /* no submissions for longer */
	uint64_t to;
	bool any;                /* whoever is fittest: it was not asked for by name */
	bool stepped;
};

struct ticket {
	struct ticket *next;
	uint64_t ticket;
	int64_t deadline;
};

/* A barrier of this node's, or its wish to have an index settled: asks the leader, then waits to have applied what it was told. */
struct barrier {
	struct barrier *next;
	uint64_t ticket;
	int64_t deadline;
	uint64_t number;
	uint64_t settles;        /* 0: it is a barrier */
	uint64_t index;          /* 0: not answered yet */
	int64_t asked_ms;
};
/* A leader's reader, waiting for a round that began after it asked. */
struct reader {
	struct reader *next;
	uint64_t asker, number;
	uint64_t round;          /* 0: not in one yet */
};

/* What a leader knows of a node in its term; of itself too. Times are the leader's. */
struct contact {
	uint64_t id;             /* 0: not used */
	uint64_t applied;        /* as it said */
	uint64_t wanted;         /* it was asked to say so when it has applied this */
	int64_t heard_ms;        /* at this moment, or later, it was in our term; -1: not known to be */
	int64_t granted_ms;      /* the last grant that was not returned; NEVER_MS: none */
	uint32_t life;           /* of the node, that got the last grant (lease_return.c) */
	int64_t others_granted_ms; /* the last grant to any other life */
	bool has_no_earlier_lease; /* from a leader of an earlier term, now or later */
	int64_t parted_ms;       /* at this moment, or before, it was last known to a leader of an earlier term; INT64_MAX: it has not said */
	uint64_t timed;          /* learner.c: this entry was sent to it at timed_ms, and it has not said yet that it applied it; 0: none */
	int64_t timed_ms;
	int64_t smoothed_ms;     /* how long that takes, times SMOOTHING */
	bool was_timed;
	int64_t late_until_ms;   /* a learner gets no lease before */
	unsigned doublings;      /* of the pause until then */
	uint64_t owed;           /* lag.c: the commit index as of owed_ms, which the node has not reported as applied; 0: it has caught up */
	int64_t owed_ms;
	int64_t step_ms;         /* the time that it took for the index that it owed before */
};
/* The leader's disk has stood at `stored` since then, while a majority was ahead (lag.c). */
struct own_lag {
	int64_t since_ms;        /* 0: no majority is ahead */
	uint64_t stored;
};
/* A leader's word, good for contact_ms from from_ms on (our clock), as soon as `commit` is applied. */
struct grant {
	int64_t from_ms;
	uint64_t commit;
};
#define GRANTS_MAX 16
#define NEVER_MS (INT64_MIN / 2)
struct lease {
	int64_t until_ms;        /* in contact until then */
	struct grant grants[GRANTS_MAX]; /* not applied yet, oldest first */
	size_t grant_count;
	int64_t next_ms;         /* when the leader hears of us again */
	uint64_t salt;           /* stamps of another life of this node say nothing */
	uint64_t leader_term, leader_at; /* the leader's clock in its last word, and of which term that was */
	int64_t followed_ms;     /* when that came, or this node granted as a leader; the start of this life: what was before that is forgotten */
	uint64_t applied_told, applied_wanted; /* what the leader has heard that we applied, and would like to hear at once */
	uint64_t commit_heard;   /* the highest that any leader has named */
	int64_t asks_until_ms;   /* until then it is a learner without a lease, but with a leader that has a majority (learner.c) */
	int64_t behind_until_ms; /* until then the leader's last word was that it does not wait for this node (lag.c) */
	bool is_in;              /* as last logged */
	bool is_returned;        /* the node stops, and takes no more grants */
	uint64_t return_ticket;  /* waits until the leader knows that; 0: none */
	int64_t return_deadline;
};
/* The nodes that held no lease when this node's last leadership ended. */
struct ended_leases {
	uint64_t led_term;
	uint64_t ids[NODES_MAX + 1]; /* also LEASE_OF_REMOVED */
	size_t count;
};
/* An apply barrier on the leader, started by node `origin`. */
struct barrier_wait {
	struct barrier_wait *next;
	uint64_t origin, number, index;
	int64_t since_ms;        /* whatever is granted from then on knows of the index; -1: it is not committed yet */
};

/* This node has forgotten what it promised: abstain.c. */
struct abstention {
	bool is_on;
	bool has_majority_forgotten; /* waiting brings nothing more: it votes for the longest log until there is a leader */
	uint64_t term;           /* what it has forgotten was promised in this term or an earlier one; 0: not known yet */
	int64_t forgotten_since_ms; /* it has looked as if a majority had forgotten */
	int64_t next_ms;         /* when the others are told again */
};

/* This node has lost its leader, and stands without waiting for the election timeout: election.c. */
struct early_election {
	bool is_on;
	uint64_t lost_term;
	uint64_t refused_term;   /* the last in which a voter has refused its vote */
	int64_t round_ms, next_ms; /* when the last round began (0: none has), and when the next is due */
	int64_t until_ms;        /* the first round after this is the last */
};

struct driver {
	struct raft raft;
	bool engine_runs;        /* raft_init has been called */
	struct driver_config config;
	struct consensus_node *founders;
	enum err dead;
	struct moment now;

	struct memory_log log;
	struct guard guard;
	uint64_t stored;         /* all up to here is durable, and the log's */
	uint64_t confirmed;      /* the engine knows of all committed configurations up to here */
	uint64_t applied;
	uint64_t machine_floor;  /* the machine had applied this when we started: it isn't given that again */
	size_t bytes_applied;    /* since the last snapshot */

	struct raft_configuration engine_configuration; /* as last told to the world */
	struct configuration configuration;
	struct configuration_mark *marks;
	size_t mark_count;

	struct snapshot_meta snapshot; /* durable; index 0: none */
	bool taking;
	int64_t snapshot_again_ms; /* none is taken unasked before: the last one failed */
	struct ticket *snapshot_tickets;
	uint64_t snapshots_taken, snapshots_installed;

	struct heard heard[NODES_MAX + 1];
	size_t heard_count;

	uint64_t leading_term;   /* we lead in it; 0: we don't */
	uint64_t leader, leader_term; /* whom proposals go to */

	struct id_map proposals;
	struct proposal_list waiting, sent;
	int64_t resend_ms;       /* nothing of what was sent is due before */
	struct id_map accepted;
	size_t accepted_bytes;
	struct submission *submissions;
	size_t submission_count;
	struct applied_request *told;
	size_t told_count;

	struct change change;
	struct transfer transfer;
	bool declines;           /* this node would rather not lead */

	struct barrier *barriers;
	uint64_t barrier_number;
	struct reader *readers;
	uint64_t round;          /* number of the last one begun */
	uint64_t round_index;    /* commit index when it began */
	bool round_runs;
	int64_t round_asked_ms;
	uint64_t round_voters[NODES_MAX];
	size_t round_voter_count;

	struct abstention abstention;
	struct early_election election;

	struct lease lease;
	struct ended_leases ended_leases;
	struct contact contacts[NODES_MAX]; /* on the leader */
	struct own_lag own_lag;
	int64_t led_since_ms;
	int64_t configured_ms;   /* when we learned of the newest configuration; NEVER_MS for the founders' */
	int64_t removed_ms;      /* and of the last one that lacks a node of the one before */
	struct barrier_wait *barrier_waits;
	int64_t barrier_due_ms;  /* when the first of them is complete even without further reports */
};

/* What a step is given besides the engine's event: our own idea of the bytes the engine only sees the terms of. */
struct step {
	struct raft_event event;
	struct message *message; /* RECEIVE */
	struct entry *const *entries;
	uint64_t index;          /* of entries[0] */
	void *batch;             /* RECEIVE: the engine's block, ours to free if the entries were taken */
};

/* step.c */
void driver_step(struct driver *d, struct step *step);
void driver_fail(struct driver *d, enum err err, const char *what);
uint64_t driver_term_of(const struct driver *d, uint64_t index); /* 0: unknown */
bool driver_own_term_committed(const struct driver *d); /* what a leader's own commit index is worth */
bool driver_is_voter(const struct driver *d, uint64_t id);
void driver_note_leader(struct driver *d); /* brings d->leader up to date */
/* receive.c */
void driver_step_message(struct driver *d, struct message *m);
/* send.c */
void driver_send_all(struct driver *d, const struct raft_update *update);
/* Followers that hold all that is committed and have not heard so hear it now. */
void driver_tell_commit(struct driver *d);
void driver_send(struct driver *d, uint64_t to, struct message *message);
/* How long so many bytes are not missed that were sent `times` times before: a node that is busy is not made more so by saying it
 * all again. */
int64_t driver_patience_ms(const struct driver *d, size_t bytes, unsigned times);
struct heard *driver_heard(struct driver *d, uint64_t id);
/* apply.c */
void driver_apply(struct driver *d);
bool driver_has_more_to_apply(const struct driver *d);
bool driver_is_witness(const struct driver *d, uint64_t id);
uint64_t driver_applied(const struct driver *d); /* by the machine, perhaps before we started */
/* snapshot.c */
void driver_snapshot_install(struct driver *d, const struct step *step, struct raft_update *update);
void driver_snapshot_written(struct driver *d, struct log_job *job);
void driver_snapshot_if_due(struct driver *d);
void driver_snapshot_tick(struct driver *d);
enum err driver_mark(struct driver *d, uint64_t index, const struct configuration *configuration);
const struct configuration_mark *driver_mark_at(const struct driver *d, uint64_t index);
enum err driver_engine_meta(const struct snapshot_meta *meta, struct raft_snapshot_metadata *out);
/* propose.c */
void driver_submit(struct driver *d);
void driver_submission(struct driver *d, const struct id *request, struct entry *entry);
void driver_resend(struct driver *d);
void driver_proposals_again(struct driver *d); /* to another leader, or the same in another term */
void driver_proposal_applied(struct driver *d, const struct id *request);
void driver_accepted_forget(struct driver *d);
bool driver_submit_entry(struct driver *d, struct entry *entry);
/* member.c */
void driver_member_chores(struct driver *d);
void driver_member_lost(struct driver *d);
/* Says no for the reasons that all changes and handovers share; true if it said so. */
bool driver_member_refused(struct driver *d, uint64_t ticket);
/* transfer.c */
void driver_transfer_chores(struct driver *d); /* while one is under way */
int64_t driver_transfer_timeout(const struct driver *d);
bool driver_may_submit(const struct driver *d);
bool driver_resign(struct driver *d); /* begins a transfer to the fittest voter; false if that is not possible now */
/* read.c */
void driver_read_receive(struct driver *d, const struct message *message);
void driver_read_chores(struct driver *d);
void driver_read_lost(struct driver *d);
void driver_read_again(struct driver *d); /* what was asked of the leader may be lost */
/* contact.c */
void driver_contact_asked(struct driver *d, const struct message *message); /* MESSAGE_CONTACT */
void driver_contact_parted(struct driver *d, const struct message *message); /* MESSAGE_PARTED */
void driver_grant_self(struct driver *d); /* a leader, as to any other */
void driver_contact_led(struct driver *d); /* leads from now on, or no longer */
/* Before it takes the place of d->configuration. */
void driver_contact_configured(struct driver *d, const struct configuration *next);
struct contact *driver_contact_of(struct driver *d, uint64_t id);
int64_t driver_contact_ms(const struct driver *d);
int64_t driver_contact_over_ms(const struct driver *d); /* after which a grant has ended, whoever keeps the time */
int64_t driver_contact_earlier_ms(struct driver *d); /* no leader of an earlier term has granted anything as of a later moment */
/* lease.c */
void driver_contact_start(struct driver *d);
void driver_contact_receive(struct driver *d, const struct message *message); /* any message: it takes its part */
void driver_contact_chores(struct driver *d);
int64_t driver_contact_timeout(const struct driver *d);
void driver_granted(struct driver *d, int64_t from_ms, uint64_t commit);
/* lease_return.c */
void driver_note_grant(struct driver *d, struct contact *contact, uint64_t stamp);
void driver_send_lease_return(struct driver *d);
void driver_list_ended_leases(struct driver *d, uint64_t led_term); /* when that leadership ends, before driver_contact_led */
void driver_send_ended_leases(struct driver *d);
void driver_lease_return_receive(struct driver *d, const struct message *message); /* any message: it takes its part */
void driver_lease_return_chores(struct driver *d);
/* election.c */
void driver_election_end(struct driver *d); /* there is a leader */
void driver_election_note_reply(struct driver *d, const struct raft_update *update); /* of this node, to a RequestVote */
void driver_election_note_transfer(struct driver *d); /* this node was asked to take over: a refused vote is repeated early, too */
void driver_election_note_refusal(struct driver *d); /* of a vote for this node */
void driver_election_note_write(struct driver *d); /* entries have become durable */
void driver_election_chores(struct driver *d);
int64_t driver_election_timeout(const struct driver *d);
/* abstain.c */
void driver_abstain_start(struct driver *d, bool has_forgotten);
bool driver_may_stand(const struct driver *d); /* for election */
bool driver_abstain_receive(struct driver *d, const struct message *message); /* true: that was all */
void driver_abstain_chores(struct driver *d);
int64_t driver_abstain_timeout(const struct driver *d);
/* learner.c */
/* This entry is on its way to the node; and the node has said what it has applied, and what it has `heard` (message.h). */
void driver_timing_begin(struct driver *d, struct contact *contact, uint64_t index);
void driver_timing_end(struct driver *d, struct contact *contact, uint64_t heard);
void driver_learner_judge(struct driver *d, struct contact *contact); /* before driver_waits_for() */
bool driver_waits_for(const struct driver *d, const struct contact *contact); /* so it may have a lease */
/* lag.c */
void driver_lag_track(struct driver *d, struct contact *contact); /* after its report, and after a commit */
bool driver_lag_is_overdue(const struct driver *d, const struct contact *contact); /* so it gets no lease */
void driver_lag_chores(struct driver *d);
/* apply_barrier.c */
/* In the number of a wish: nodes whose connection to the leader has ended are not waited for. The upper half of a number is drawn at each start,
 * and the lower half counts up from 0. */
#define BARRIER_CONNECTED (1ull << 31)
/* Likewise: witnesses are not waited for. */
#define BARRIER_NO_WITNESS (1ull << 30)
/* In the number of a read: what is settled will do, so a leader in contact answers at once. */
#define READ_SETTLED (1ull << 31)
void driver_apply_barrier_add(struct driver *d, uint64_t origin, uint64_t number, uint64_t index);
void driver_apply_barrier_ask(struct driver *d); /* the other nodes, to say when they have applied all that is in the log */
void driver_apply_barrier_chores(struct driver *d);
void driver_apply_barrier_lost(struct driver *d);
void driver_apply_barrier_done(struct driver *d, uint64_t number, uint64_t index); /* a wish of our own */

void driver_finished(struct driver *d, uint64_t ticket, enum err err, uint64_t index, const char *format, ...)
	__attribute__((format(printf, 5, 6)));
