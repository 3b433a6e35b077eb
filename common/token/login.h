/* Opens a session on a chosen token, and logs in (PKCS#11 3.1, 5.6). A PIN is sent once, or once in
 * each form with `tries_both_forms`. The caller words the token's code, because the remedy differs
 * between a slot and a maker's token. */
#pragma once
#include "common/base/pin/pin_guard.h"
#include "common/cryptoki/cryptoki.h"

/* The flags by which a token shows that it has refused a user PIN. */
#define TOKEN_WRONG_PIN_FLAGS \
	(CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY | CKF_USER_PIN_LOCKED)

enum token_access {
	TOKEN_READ_ONLY,
	TOKEN_READ_WRITE,

	/* Read-only if the token has such sessions. CloudHSM has none. */
	TOKEN_PREFER_READ_ONLY,
};

CK_RV token_open_session(const CK_FUNCTION_LIST *p11, CK_SLOT_ID slot, enum token_access access,
                         CK_SESSION_HANDLE *out);

/* Returns true if a token with these flags needs a login, and has no PIN pad. */
bool token_needs_pin(CK_FLAGS flags);

/* Returns true if this code of C_Login means that the PIN is wrong. */
bool token_is_wrong_pin(CK_RV rv);

struct token_login {
	const CK_FUNCTION_LIST *p11;
	CK_SLOT_ID slot;
	CK_SESSION_HANDLE session;
	CK_USER_TYPE user;

	/* NULL for a PIN pad. */
	const struct secret *pin;

	/* True for a slot's PIN in PIN_FORM_EXACT, which pin_input_try_forms then sends. */
	bool tries_both_forms;

	/* Unless this is NULL, it receives a copy of the form that the token has accepted. */
	struct secret **accepted_pin;

	/* Some tokens answer a wrong PIN with a vague code. Any failure counts as a refusal if the
	 * token shows one of these flags afterwards. */
	CK_FLAGS refusal_flags;

	/* The memory of refused PINs, or NULL. token_log_in sets its `pin`. */
	struct pin_guard *guard;

	/* The results. If the user was logged in already, they are CKR_OK and
	 * PIN_OUTCOME_UNJUDGED. */
	CK_RV rv;
	enum pin_outcome outcome;
};

/* Sends the PIN, and returns ERR_OK whatever the token answers. Only a guard causes ERR_CONFIG and
 * a complaint: it has held the PIN back, which gives CKR_PIN_INCORRECT, or cannot record a refusal.
 */
enum err token_log_in(struct token_login *login, struct complaint *complaint);
