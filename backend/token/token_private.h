/* What token.c (opening) and token_pool.c (sessions) share. Inside backend/ only. */
#pragma once
#include "backend/token/module.h"
#include "backend/token/pool_size.h"
#include "backend/token/share.h"
#include <pthread.h>
#include <stdatomic.h>

enum lease_state {
	LEASE_CLOSED, /* no session behind it */
	LEASE_IDLE,
	LEASE_OUT,   /* a thread is at work with it */
	LEASE_ASIDE, /* its owner has an operation left on it, and will be back with the ticket */
	/* laid aside with an operation that has only been initialised: closed if a borrower finds
	 * no other session */
	LEASE_READY,
	LEASE_ABSENT, /* the token has no such session to give: it said CKR_SESSION_COUNT */
};

/* Who is in the token, and since when. */
struct stay {
	int64_t since_us;
	enum token_work work;
	pthread_t thread;
	struct token_borrower *borrower; /* the thread's; NULL: it works for the node */
	uint64_t client; /* the borrower's, or 0; stays valid while the session is laid aside */
};

/* A place in the pool. */
struct lease {
	enum lease_state state;
	CK_SESSION_HANDLE session;
	uint64_t ticket;      /* of LEASE_ASIDE and LEASE_READY; never another's */
	struct stay stay;     /* of LEASE_OUT */
	enum token_hold hold; /* of LEASE_OUT and LEASE_ASIDE */
	unsigned nested; /* single token: how often its thread has entered the keeper besides */
};

/* A thread that wants a session of the pool. */
struct waiter {
	uint64_t client;
	enum token_hold hold;
	pthread_cond_t woken;
	bool is_listed;
	struct waiter *next, *previous;
};

struct token {
	struct module module;
	char *path, *entry_point, *uri, *init_arguments;
	struct secret *pin;
	bool is_pin_refused; /* never tried again */
	_Atomic uint64_t generation;
	_Atomic bool is_shut;
	pthread_mutex_t lock;    /* guards all below, module.info and module.traits */
	pthread_cond_t returned; /* a single token's session, for the keeper */
	pthread_cond_t keeper_left;
	pthread_cond_t left; /* by one of those who were at work in it when it was shut */
	/* own the loaded keys; the first holds the login (a token forgets it with its last
	 * session) */
	struct lease keepers[TOKEN_KEEPERS_MAX];
	unsigned keeper_waiters[TOKEN_KEEPERS_MAX]; /* threads that wait for just that one */
	/* whoever opens the token, or looks whether it is well; has no session of its own */
	struct lease service;
	struct lease *leases;
	size_t lease_count, lease_max; /* in use, and allocated */
	size_t sessions_max;           /* as configured */
	struct pool_size size;         /* its limit is at most lease_count */
	bool has_used_growth;          /* since token_trim_pool */
	/* The token has one session, or shows session objects only to the session that made them.
	 * So there is one lease, and its session is the keeper's: it is never closed, and keeps the
	 * state LEASE_READY if the token does not end an operation on it, until the token is
	 * restarted. */
	bool is_single;
	struct waiter *waiters; /* the oldest first */
	struct waiter *last_waiter;
	size_t short_waiters; /* with TOKEN_HOLD_NONE */
	/* waiters have differed in client or hold since the queue was last empty */
	bool has_unlike_waiters;
	/* threads in token_recognize; `left` is signalled when the last has returned */
	unsigned info_readers;
	unsigned outside_logins; /* between token_begin_outside_login and token_end_outside_login */
	enum token_pause pause;
	unsigned uses[TOKEN_USE_LONG + 1];
	pthread_cond_t pause_changed; /* or the last use has ended in it */
	uint64_t last_client;         /* that got a session */
	uint64_t last_ticket;
	uint64_t busy_us;     /* of all stays that have ended */
	int64_t long_work_ms; /* when a long call was last seen at work (token_overdue) */
};

/* The pool has its least size, and no lease beyond that is in use. */
void pool_reset_locked(struct token *token);

/* share.c. A borrower makes a waiter, judges and waits in turns, and leaves the queue in any
 * case. */
enum share_turn {
	SHARE_TAKE,  /* a session, if one is free */
	SHARE_YIELD, /* to a client that has fewer */
	SHARE_WAIT,  /* for a generation to end */
	SHARE_FULL,
	SHARE_CANCELLED,
};
struct token_borrower *share_get_borrower(void); /* of the calling thread, or NULL */
struct waiter share_make_waiter(enum token_hold hold);
enum share_turn share_judge_locked(struct token *token, const struct waiter *waiter);
void share_wait_locked(struct token *token, struct waiter *waiter, enum share_turn turn);
void share_leave_locked(struct token *token, struct waiter *waiter);
/* how many more sessions may be lent now */
size_t share_count_free_locked(const struct token *token);
void share_wake_next_locked(struct token *token); /* after a session has become free */
void share_wake_all_locked(struct token *token);
/* Whether this call may exceed its limit without the token counting as hanging. */
bool share_may_overrun_locked(const struct token *token, const struct lease *lease);

/* The thread that sees to the token, and calls it without a borrowed session; there is one. */
void token_service_begin(struct token *token, enum token_work work);
void token_service_end(struct token *token);
/* For whoever is at that. */
CK_SESSION_HANDLE token_keeper(struct token *token);
