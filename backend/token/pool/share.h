/* Shares the session pool of a token fairly between the node's clients.
 *
 * A free session goes to the waiting client that holds the fewest. So a client may use all
 * sessions, but gets no more than half of them while another client waits. A client's processes
 * take turns (fair_queue.h). If the token works on few calls at once, a client also gets only a few
 * sessions for short calls (depth.h).
 *
 * Some work holds a session for long (enum token_hold), and such a session cannot be taken back.
 * These sessions are limited even if no other client waits: to three quarters of the pool in total,
 * and to half of the pool for one client. A client may exceed its half with its first session for
 * each kind of hold.
 *
 * In this file, a generation is a call that generates a key pair or domain parameters. */
#pragma once
#include "backend/queue/fair_queue.h"
#include "backend/queue/progress.h"
#include "backend/token/token.h"

/* A thread that borrows token sessions on behalf of a client. The token's lock guards `is_queued`
 * and `is_abandoned`. */
struct token_borrower {
	/* A number that identifies the client, and is the same in all threads that serve it. It is
	 * never 0, which stands for the node itself. */
	uint64_t client;

	/* A number that identifies the client's process, as far as the node can tell. */
	uint64_t process;

	/* The queue in which the thread waits, or NULL. Any thread may read it. */
	const struct queue_progress *_Atomic queue;

	/* True while the thread waits for a running key generation to end before it may begin its
	 * own. */
	bool is_queued;

	/* True if the client has disconnected (token_cancel_borrower). */
	_Atomic bool is_cancelled;

	/* True if the thread's key generation has exceeded its time limit
	 * (token_watch_generation). */
	bool is_abandoned;
};

/* Names the client for which the calling thread borrows token sessions from here on, so that they
 * count against that client's share of the pool. With NULL they count as the node's own. */
void token_set_borrower(struct token_borrower *borrower);

/* Sets whether all work of the calling thread is optional, so that it borrows only spare sessions
 * (token_need.is_spare). */
void share_want_spare_sessions(bool is_wanted);
bool share_wants_spare_sessions(void);

/* Returns the client and the process for which the calling thread works. */
struct queue_caller share_get_caller(void);

/* Returns true if the calling thread's client has disconnected. */
bool share_is_cancelled(void);

/* Names the deadline of the calling thread's request, or NULL. The time that the thread spends in
 * queues and in tokens is added to it, so that a slow token leaves the request its time for the
 * other nodes. */
void share_set_deadline(deadline_ms *deadline);

/* Marks the calling thread as waiting in `queue`, which must outlive the thread's request. The
 * client gets heartbeats while that queue advances. The result goes to share_end_wait. */
int64_t share_begin_wait(const struct queue_progress *queue);
void share_end_wait(int64_t begun_ms);

/* Notes that the client of `borrower` has disconnected. If the borrower's key generation still
 * waits for a session, it fails with CKR_FUNCTION_CANCELED. Any thread may call this. */
void token_cancel_borrower(struct token *token, struct token_borrower *borrower);

/* The state of a borrower's call that generates a key pair or domain parameters. */
enum generation_state {
	/* The borrower has no key generation that is queued or running. */
	GENERATION_NONE,

	/* The key generation is queued, or is running within its time limit. */
	GENERATION_ACTIVE,

	/* The key generation has exceeded its time limit. Its thread and its session stay in use
	 * until the token's call returns. */
	GENERATION_ABANDONED,
};

/* Returns the state of the call in which `borrower` generates a key pair or domain parameters.
 * Marks the call as abandoned if it has run for more than `limit_ms`. For GENERATION_ACTIVE,
 * `*left_ms` receives the time until the call can exceed that limit at the earliest. Any thread may
 * call this. */
enum generation_state token_watch_generation(struct token *token, struct token_borrower *borrower,
                                             int64_t limit_ms, int64_t *left_ms);

/* Returns true if token_watch_generation has found that the calling thread's key generation
 * exceeded its time limit. The caller must then discard the result of that generation. */
bool token_is_generation_abandoned(struct token *token);
