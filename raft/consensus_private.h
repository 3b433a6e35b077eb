/* What the files of consensus share: consensus.c (threads, beginning and end), consensus_world.c (what the driver asks of
 * the world), consensus_calls.c (what others ask of consensus), consensus_waiter.c (how they wait), consensus_status.c,
 * consensus_snapshot.c (the snapshot thread), consensus_suspend.c and consensus_defer.c (after a failed write), consensus_stall.c (a disk that
 * hangs, and waits that cannot succeed). */
#pragma once
#include "common/base/log/reminder.h"
#include "raft/peer/incarnations.h"
#include "raft/log/chain.h"
#include "raft/consensus.h"
#include "raft/driver/driver.h"
#include "raft/log/store.h"
#include "raft/peer/peers.h"
#include "raft/repair.h"
#include "raft/snapshot/file.h"
#include <pthread.h>
#include <stdatomic.h>

/* Something for the raft thread to do. Runs once there; when consensus has ended it is run with `driver` NULL and only
 * lets go of what it holds. Frees itself. */
struct event {
	struct event *next;
	void (*run)(struct consensus *consensus, struct driver *driver, struct moment now, struct event *event);
	size_t size;             /* bytes it holds, if it came from a peer */
};

/* Somebody who waits, on their own stack. */
struct waiter {
	struct waiter *next;
	struct id request;       /* in the table of proposals */
	uint64_t ticket;         /* in the list of tickets */
	uint64_t least;          /* in the list of those who wait for an index */
	bool needs_majority;     /* it may end early: consensus_config.ends_hopeless_waits */
	pthread_cond_t told;
	bool done;
	enum err err;
	uint64_t index;
	struct complaint *complaint; /* may be NULL */
};

/* For the snapshot thread. */
enum task_kind { TASK_TAKE, TASK_WRAP, TASK_CHECK, TASK_REWRITE };
struct task {
	struct task *next;
	enum task_kind kind;
	struct log_job *job;     /* WRAP */
	struct arrival *install; /* CHECK */
	char *path;              /* CHECK */
};

/* The raft thread's. Times are of clock_boot_ms(). */
struct suspension {
	struct consensus_status status; /* as the last driver left it */
	int64_t attempt_ms, announce_ms; /* when the next one is due */
	int64_t pause_ms, resumed_ms;
	struct reminder reminder;
	int log_fd;              /* O_PATH: the file log.db that this process started with; -1: none */
};

/* The last word of a peer on whether it serves. */
struct peer_service {
	uint64_t id, revoked;
	deadline_ms until_ms;    /* it counts until then */
	bool is_in_contact, is_suspended;
};

#define PROPOSAL_BUCKETS 1024
/* Bytes of peers' messages that wait for the raft thread; what comes beyond is lost. */
#define ARRIVALS_MAX (128u << 20)

struct consensus {
	struct consensus_config config;
	struct consensus_node founders[NODES_MAX]; /* config.founders points to this copy, because the caller's list may be gone when the driver restarts */
	struct chain *chain;
	struct snapshots *snapshots;
	uint64_t unchecked_snapshot; /* the index of the snapshot that the start found, until its contents are checked (raft/repair.h) */
	struct incarnations *incarnations;
	struct log_store *log;
	struct peers *peers;
	struct driver *driver;   /* the raft thread's; NULL while suspended, as is `log` */
	atomic_uint_fast64_t applied, heard;
	atomic_int_fast64_t contact_until, asks_until, behind_until;
	/* Of clock_ms(): when the log's writer and the raft thread began their present work; 0: it has none. */
	atomic_int_fast64_t write_since_ms, turn_since_ms;
	atomic_bool has_failed, declines, leads, is_expelled;
	bool abstains;           /* the raft thread's: votes_again is still to be called */

	struct suspension suspension;
	atomic_bool has_write_failed; /* and the raft thread has not suspended consensus yet */
	atomic_bool is_suspended;     /* changed under waiter_lock */
	struct complaint write_failure; /* under waiter_lock; empty: none */
	atomic_bool may_defer, is_log_damaged;
	pthread_mutex_t service_lock;
	struct peer_service services[NODES_MAX];

	pthread_t raft_thread, snapshot_thread;
	bool has_raft_thread, has_snapshot_thread;

	pthread_mutex_t queue_lock;
	pthread_cond_t queue_changed;
	struct event *first, **last;
	size_t arrivals;         /* bytes */
	bool is_ending;

	pthread_mutex_t task_lock;
	pthread_cond_t task_changed;
	struct task *first_task, **last_task;
	bool no_more_tasks;

	pthread_mutex_t waiter_lock;
	pthread_cond_t nobody_inside, status_changed;
	struct waiter *proposals[PROPOSAL_BUCKETS];
	struct waiter *tickets, *indexes;
	uint64_t last_ticket;
	unsigned inside;         /* callers */
	bool is_closed;
	struct consensus_status status;
	uint64_t status_wanted, status_given;
};

/* consensus.c */
/* What the driver goes by: clock_boot_ms(), and the wall's. */
struct moment consensus_moment(void);
/* By which it is ahead of clock_ms(): the time in which the machine was suspended. (Below 0 only where somebody has
 * set one of the two apart, as a time namespace may.) */
int64_t consensus_slept_ms(void);
void consensus_post(struct consensus *consensus, struct event *event);
/* It can't go on. From any thread; the first call counts. */
void consensus_fail(struct consensus *consensus);
/* Opens the log, and starts a driver and the snapshot thread. After an error some of them may be there. */
enum err consensus_restart_driver(struct consensus *consensus, struct complaint *complaint);

/* consensus_suspend.c. The raft thread's, except the first. An error ends the process. */
void consensus_note_failed_write(void *context, const char *reason);
void suspension_remember_log(struct consensus *consensus); /* once, when the log is open */
enum err suspension_begin(struct consensus *consensus);
/* Before suspension_begin, if no driver has run yet. */
void suspension_take_members(struct consensus *consensus, const struct configuration *members);
int64_t suspension_timeout(const struct consensus *consensus);
enum err suspension_tick(struct consensus *consensus); /* may resume */

/* consensus_repair.c. From any thread. */
bool repair_is_due(struct consensus *consensus, struct complaint *what); /* machine_ops.is_damaged */
void repair_report(struct consensus *consensus, enum stored_part part, const char *what); /* consensus_config.report_damage */
void repair_ask_for_check(struct consensus *consensus); /* consensus_config.suspect_damage */
/* Unpacks the snapshot in `path`, which is not in place yet, and lets the machine check it. */
enum err repair_check_new_snapshot(struct consensus *consensus, const char *path, const struct snapshot_meta *meta, struct complaint *complaint);

/* consensus_defer.c. From any thread, except the last two. */
bool deferral_owns(const struct message *message); /* the driver does not get it */
void deferral_note(struct consensus *consensus, const struct message *message); /* every message that arrives */
void deferral_await_peers(struct consensus *consensus); /* defers until the peers have had time to connect */
bool deferral_is_suspended(struct consensus *consensus, uint64_t id);
void deferral_announce(struct consensus *consensus);
void deferral_answer(struct consensus *consensus, uint64_t to);

/* consensus_stall.c. From any thread. A wait for the majority looks at intervals whether it can still succeed. */
deadline_ms stall_plan_look(const struct consensus *consensus);
bool stall_is_hopeless(struct consensus *consensus, unsigned looks); /* `looks` includes this one */
bool stall_holds_raft_thread(struct consensus *consensus);

/* consensus_calls.c. As driver_return_lease; only consensus_stop calls it. */
enum err consensus_return_lease(struct consensus *consensus, deadline_ms deadline, struct complaint *complaint);

/* consensus_world.c */
extern const struct world_ops consensus_world;
struct peers_config consensus_peers_config(struct consensus *consensus);
void consensus_written(void *consensus, struct log_job *jobs);
void consensus_arrive(struct consensus *consensus, struct arrival *first);

/* consensus_snapshot.c */
void *consensus_snapshot_forever(void *consensus);
void consensus_task(struct consensus *consensus, enum task_kind kind, struct log_job *job, struct arrival *install,
                    char *path);
/* Waits for the task that the thread is at. The others are dropped, as are new ones until the thread starts again. */
void consensus_end_snapshot_thread(struct consensus *consensus);

/* consensus_waiter.c: the lists are guarded by waiter_lock. */
void consensus_calls_init(struct consensus *consensus);
void consensus_calls_finish(struct consensus *consensus);
void waiter_init(struct waiter *waiter, struct complaint *complaint);
/* Puts it on the list; false (and it is finished with) when consensus is closed. */
bool waiter_enter(struct consensus *consensus, struct waiter **list, struct waiter *waiter);
/* Waits for the result, the deadline, or the loss of the majority that the waiter needs. The waiter is then off the list and destroyed. */
enum err waiter_wait(struct consensus *consensus, struct waiter **list, struct waiter *waiter, deadline_ms deadline);
void waiter_leave(struct consensus *consensus); /* after this `consensus` may be gone */
void waiter_leave_locked(struct consensus *consensus);
struct waiter **waiter_bucket(struct consensus *consensus, const struct id *request);
void waiter_tell_locked(struct waiter *waiter, enum err err, uint64_t index);
void waiter_tell_request_locked(struct consensus *consensus, const struct id *request, enum err err, uint64_t index);
void consensus_tell_applied(struct consensus *consensus, uint64_t index, const struct applied_request *requests,
                            size_t count);
void consensus_tell_finished(struct consensus *consensus, uint64_t ticket, enum err err, uint64_t index,
                             const struct complaint *complaint);
/* Everybody who waits gets ERR_CLOSED, as will all who come; returns when the last has left. */
void consensus_close_calls(struct consensus *consensus);
/* The same without waiting for them. */
void consensus_tell_closed(struct consensus *consensus);
/* While consensus is suspended, all waiters get ERR_TIMEOUT at once. */
void consensus_tell_suspended(struct consensus *consensus, bool is_suspended);
