/* When a session has made several signatures in quick succession with one key and mechanism, the
 * child calls C_SignInit for the next one while its reply is on the way. That hides the time which
 * the node and the application need in between. backend/key/use/preinit.h does the same for the
 * node's own token.
 *
 * Any other request must replace such a session, so this needs a token with several sessions. */
#pragma once
#include "backend/token/key_source.h"

/* The number of like signatures after which the next one is initialised in advance. */
#define SIGN_AHEAD_STREAK 8

/* The longest pause between two of them. It also limits how long an initialised signature is used,
 * because the token's owner may remove the key. */
#define SIGN_AHEAD_PAUSE_MS 100

struct sign_ahead {
	/* The key, the mechanism and the end of the last signature. */
	CK_OBJECT_HANDLE key;
	CK_MECHANISM_TYPE mechanism;
	int64_t ended_ms;

	/* The number of like signatures in a row, up to SIGN_AHEAD_STREAK. */
	unsigned streak;

	/* True if the session has an initialised signature. */
	bool is_begun;
};

/* Returns true if `operation` continues the streak. */
bool sign_ahead_matches(const struct sign_ahead *ahead, CK_OBJECT_HANDLE key,
                        const struct source_operation *operation);

/* Counts an operation that has just succeeded. */
void sign_ahead_count(struct sign_ahead *ahead, CK_OBJECT_HANDLE key,
                      const struct source_operation *operation);

/* Initialises the next signature if the streak is long enough. */
void sign_ahead_begin(struct sign_ahead *ahead, CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session);
