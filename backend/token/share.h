/* How the sessions of a token are shared between clients.
 *
 * A free session goes to the waiting client that has the fewest. So a client may use all sessions,
 * but gets no more than half of them while another one waits.
 *
 * A session that is held for long (enum token_hold) cannot be taken back. Such sessions are limited
 * even if no other client waits: three quarters of the pool in all, and half of it for one client,
 * which may exceed that by its first of each kind. */
#pragma once
#include "backend/token/token.h"

/* A thread that borrows sessions for a client. All fields but the first are guarded by the token's
 * lock. */
struct token_borrower {
	/* the same for all threads of one client; not 0, which stands for the node itself */
	uint64_t client;
	bool is_queued; /* it waits for a running generation to end */
	bool is_cancelled;
	bool is_abandoned;
};

/* The calling thread borrows for this client from now on; NULL: for the node itself. */
void token_set_borrower(struct token_borrower *borrower);
/* The client has gone: a generation that has not begun gives CKR_FUNCTION_CANCELED. From any
 * thread. */
void token_cancel_borrower(struct token *token, struct token_borrower *borrower);

enum generation_state {
	GENERATION_NONE,
	GENERATION_ACTIVE, /* queued, or running within the limit */
	/* it has exceeded the limit; its thread and its session stay in use until the token
	 * returns */
	GENERATION_ABANDONED,
};
/* The state of the borrower's generation of a key pair or parameters. Abandons it if it has run for
 * more than limit_ms. If it is active, that happens in *left_ms at the earliest. From any
 * thread. */
enum generation_state token_watch_generation(struct token *token, struct token_borrower *borrower,
                                             int64_t limit_ms, int64_t *left_ms);
/* Whether a generation of the calling thread was abandoned. Its result must then be dropped. */
bool token_is_generation_abandoned(struct token *token);
