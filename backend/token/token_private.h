/* The internal state of a token, shared by the files that open it (token.c), lend its sessions
 * (token_pool.c), queue its borrowers (share.c) and time its calls (token_watch.c). Only backend/
 * uses this header. token.h explains the terms.
 *
 * In these files a lease is one entry of the session pool. It has nothing to do with a node's Raft
 * lease. The caller of a function whose name ends in _locked holds the token's lock. */
#pragma once
#include "backend/queue/depth.h"
#include "backend/token/module.h"
#include "backend/token/pool/pool_size.h"
#include "backend/token/pool/share.h"
#include <pthread.h>
#include <stdatomic.h>

/* The state of an entry in the session pool. */
enum lease_state {
	/* The entry has no open session. */
	LEASE_CLOSED,

	/* The entry's session is open and free to be borrowed. */
	LEASE_IDLE,

	/* A thread is using the entry's session. */
	LEASE_OUT,

	/* The session is reserved for an unfinished operation, which its owner will continue with
	 * token_take_up. */
	LEASE_ASIDE,

	/* The session was set aside with an operation that has only been initialised. The pool
	 * closes it if a borrower finds no other session. */
	LEASE_READY,

	/* The token has refused to open a session for this entry, usually with
	 * CKR_SESSION_COUNT. */
	LEASE_ABSENT,
};

/* One period in which a thread uses a session of the token. */
struct stay {
	/* The value of clock_us when the thread took the session. */
	int64_t since_us;

	/* The time that the thread's earlier calls in this stay have taken (token_note_step), and
	 * the token's progress at the beginning of its present call. */
	int64_t earlier_us;
	struct progress_mark mark;

	/* True if token.depth counts the stay, as it does for short work that is required. */
	bool is_counted;

	/* The expected duration of the thread's work, which selects its time limit. */
	enum token_work work;

	pthread_t thread;

	/* The borrower that the thread has set with token_set_borrower, or NULL if the thread works
	 * for the node itself. */
	struct token_borrower *borrower;

	/* The number of the client that the session is charged to, or 0 for the node. Unlike
	 * `borrower`, it stays valid while the session is set aside. */
	uint64_t client;
};

/* An entry of the session pool, with at most one session. The permanent sessions that own loaded
 * keys (token.keepers) use the same structure. */
struct pool_entry {
	enum lease_state state;
	CK_SESSION_HANDLE session;

	/* The number by which token_take_up finds the session in the states LEASE_ASIDE and
	 * LEASE_READY. No number is given out twice. */
	uint64_t ticket;

	/* The thread that uses the session, and since when. It is valid in the state LEASE_OUT. */
	struct stay stay;

	/* The reason why the session is kept for long. It is valid in the states LEASE_OUT and
	 * LEASE_ASIDE. */
	enum token_hold hold;

	/* The number of times that the borrowing thread has taken this same session again with
	 * token_keeper_enter. It is used only if all calls share one session (token.is_single). */
	unsigned nested;
};

/* A thread that wants a session of the pool. */
struct pool_waiter {
	struct fair_entry entry;

	/* The reason why the thread will keep the session for long, if any. */
	enum token_hold hold;

	/* The condition variable on which the thread waits, with the token's lock. */
	pthread_cond_t woken;

	/* True if the thread is using another session. It is set only where it matters. */
	bool is_inside;

	/* True once the waiter has been added to the token's queue of waiters, and the time of
	 * that. */
	bool is_listed;
	int64_t begun_ms;
};

struct token {
	struct module module;

	/* The token's own copies of the configured strings, to which `module` points. */
	char *path, *entry_point, *uri, *init_arguments;

	/* The token's own copy of the user PIN, or NULL. */
	struct secret *pin;

	/* True if the login has failed because of the PIN. The same PIN is not tried again. */
	bool is_pin_refused;

	/* The number of times that the token has been restarted or stopped. */
	_Atomic uint64_t generation;

	/* True while the token is suspended and lends no sessions. */
	_Atomic bool is_shut;

	/* The lock that guards all following fields, and also module.info and module.traits. */
	pthread_mutex_t lock;

	/* Signalled when the session becomes free on a token with a single session. Threads in
	 * token_keeper_enter wait here. */
	pthread_cond_t returned;

	/* Signalled when a thread releases one of the sessions in `keepers`. */
	pthread_cond_t keeper_left;

	/* Signalled when a thread stops using a suspended token, and when the last thread returns
	 * from token_recognize. */
	pthread_cond_t left;

	/* The keeper sessions, which own the loaded keys. The first one also preserves the login,
	 * because a token logs out when its last session is closed. */
	struct pool_entry keepers[TOKEN_KEEPERS_MAX];

	/* The number of threads that wait for each particular session in `keepers`. */
	unsigned keeper_waiters[TOKEN_KEEPERS_MAX];

	/* A pseudo entry that has no session. It lets the hang detection time the calls of the
	 * thread that opens or checks the token (token_service_begin). */
	struct pool_entry service;

	/* The entries of the session pool. */
	struct pool_entry *leases;

	/* `lease_count` is the number of entries of `leases` that belong to the pool at present,
	 * and `lease_max` is the number allocated. */
	size_t lease_count, lease_max;

	/* The configured size of the pool, before any growth. */
	size_t sessions_max;

	/* The state that decides how many sessions may be lent at once. Its limit is at most
	 * `lease_count`. */
	struct pool_size size;

	/* True if a session beyond the configured size was borrowed since the last
	 * token_trim_pool. */
	bool has_used_growth;

	/* True if the token has only one session, or shows a session object only to the session
	 * that created it. The pool then has one entry, whose session is also the keeper session
	 * and is never closed. If the token fails to end an operation on it, the entry stays in the
	 * state LEASE_READY until the token is restarted. */
	bool is_single;

	/* The queue of threads that wait for a session (struct pool_waiter). */
	struct fair_queue waiters;

	/* The progress of all calls on sessions, and the limit on each client's short calls. */
	struct queue_progress progress;
	struct call_depth depth;

	/* The number of sessions that threads are using, and its peak since it was last 0. */
	size_t stays, stays_peak;

	/* The number of waiting threads that will not keep their session for long
	 * (TOKEN_HOLD_NONE). */
	size_t short_waiters;

	/* True if the waiting threads have differed in `client` or `hold` since the queue was last
	 * empty. While it is false, the first waiter can stand for all. */
	bool has_unlike_waiters;

	/* The state of a pause, in which a healthy token's module is reinitialised between
	 * requests. */
	enum token_pause pause;

	/* The numbers of short and long pieces of work that are between token_begin_use and
	 * token_end_use, indexed by enum token_use. */
	unsigned uses[TOKEN_USE_LONG + 1];

	/* Signalled when token_set_pause changes `pause`, and when token_end_use ends the last
	 * piece of work that a pause waits for. */
	pthread_cond_t pause_changed;

	/* The client that most recently got a session. Clients with equally many sessions take
	 * turns by this field. */
	uint64_t last_client;

	/* The number that was most recently given to a session that was set aside. */
	uint64_t last_ticket;

	/* The total time for which sessions have been in use, without the calls in progress. */
	uint64_t busy_us;

	/* The value of clock_ms when token_overdue last saw a long call running within its
	 * limit. */
	int64_t long_work_ms;
};

/* Resets the pool to its configured size, or to one entry for a token with a single session. No
 * entry beyond that size may be in use. The caller holds the token's lock. */
void pool_reset_locked(struct token *token);

/* ---- Error messages about the token, for module.c and module_login.c */

/* Returns the length of a text field of CK_TOKEN_INFO, for "%.*s". Such fields are padded with
 * blanks, and have no terminating zero. */
int module_text_width(const unsigned char *text, size_t size_max);

/* Reports that the slot of the token with this `info` has no token. Returns ERR_CLOSED. */
enum err module_complain_absent(const CK_TOKEN_INFO *info, struct complaint *complaint);

/* ---- The queue for sessions (share.c)
 *
 * A borrowing thread calls share_make_waiter_locked, and then share_judge_locked and
 * share_wait_locked in turn until it gets a session or fails. It always ends with
 * share_leave_locked. */

/* The decision on what a thread that wants a session does next. */
enum share_turn {
	/* The thread may take a session, if one is free. */
	SHARE_TAKE,

	/* The thread waits, because another waiting client has fewer sessions or is next in
	 * turn, or because its own client has reached the depth limit. */
	SHARE_YIELD,

	/* The thread waits until a running key generation has ended. */
	SHARE_WAIT,

	/* The thread fails, because the quota of sessions that may be kept for long is used up. */
	SHARE_FULL,

	/* The thread fails, because the client that wanted the key generation has disconnected. */
	SHARE_CANCELLED,
};

/* Returns the borrower that the calling thread has set with token_set_borrower, or NULL. */
struct token_borrower *share_get_borrower(void);

/* Returns a waiter for the calling thread and its client. The waiter is not in the queue yet. */
struct pool_waiter share_make_waiter_locked(struct token *token, enum token_hold hold);

/* Decides whether `waiter` may take a session, has to wait, or fails. */
enum share_turn share_judge_locked(struct token *token, const struct pool_waiter *waiter);

/* Adds `waiter` to the queue if necessary, and sleeps until it is woken. The token's lock is
 * released during the wait. `turn` is the last result of share_judge_locked. */
void share_wait_locked(struct token *token, struct pool_waiter *waiter, enum share_turn turn);

/* Removes `waiter` from the queue if it is there, and wakes the next waiter. */
void share_leave_locked(struct token *token, struct pool_waiter *waiter);

/* Waits until the depth limit lets the calling thread's client make another short call, or the
 * token is suspended. It is for threads that take no free session of the pool. The token's lock is
 * released during the wait. */
void share_await_depth_locked(struct token *token);

/* Adds `ms` to the deadline that the calling thread has named with share_set_deadline. */
void share_extend_deadline(int64_t ms);

/* Returns how many more sessions the pool may lend at this moment. */
size_t share_count_free_locked(const struct token *token);

/* Wakes the waiting thread that is next in turn. Call it after a session has become free. */
void share_wake_next_locked(struct token *token);

/* Wakes all threads that wait for a session, so that each checks its situation again. */
void share_wake_all_locked(struct token *token);

/* Returns true if the call on `lease` may exceed its time limit without the token counting as
 * hanging. That holds for a client's key generation, while the token is in service and has a
 * session left for other calls. */
bool share_may_overrun_locked(const struct token *token, const struct pool_entry *lease);

/* Marks the start of token calls that are made without a borrowed session, so that the hang
 * detection times them as `work`. Only the one thread that opens and checks the token may call
 * this. */
void token_service_begin(struct token *token, enum token_work work);

/* Marks the end of the token calls that token_service_begin has announced. */
void token_service_end(struct token *token);

/* Restarts the hang detection's timer for the calling thread, between two of many short calls. */
void token_note_progress(struct token *token);

/* Begins the next call of the calling thread's stays, as token_note_step does. */
void token_note_step_locked(struct token *token);

/* Returns the stay of `thread` in the token, or NULL. */
const struct stay *token_find_stay_locked(const struct token *token, pthread_t thread);

/* Returns the first keeper session, the permanent session that holds the login, without reserving
 * it. Only the thread that opens the token may use it, between token_service_begin and
 * token_service_end. */
CK_SESSION_HANDLE token_keeper(struct token *token);
