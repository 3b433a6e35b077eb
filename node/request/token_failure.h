/* A failure of the token during a request: the token's own, a passing one, or the operation's.
 *
 * A code that may be about the token (backend/token/answer.h) is followed by a health check. If
 * that fails, the reply is FAULT_NOT_SERVING. If it passes, the handler runs again, on new sessions
 * and with lost keys loaded again. A code that comes again belongs to the operation: it is the
 * reply's result, and the library may try each other member once. Running a handler again is safe
 * because the library does the same after FAULT_NOT_SERVING.
 *
 * The libraries 0.1.0 and 0.2.0 ignore Reply.may_differ. In place of CKR_DEVICE_ERROR, and of any
 * refusal among unlike tokens, they first get FAULT_NOT_SERVING, so that they try the other
 * members. They get the code when they repeat the request on the same connection: a mutation at any
 * time, another request within 200 ms. A code other than CKR_DEVICE_ERROR is held back at most six
 * times in a row. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stdint.h>

struct context;

/* Of one request. */
struct token_failure {
	unsigned repeats;    /* of the handler, so far */
	CK_RV doubtful_rv;   /* the code that has caused the last repeat */
	uint64_t generation; /* of the token at that time */
	bool is_repeat_due;  /* the reply has a fault for now */
	/* the handler's error comes from the token, so another token may succeed */
	bool is_refused;
	/* set by a handler that has found the cause in the call: it is no token error */
	bool is_explained;
	bool is_last_try; /* set by a handler that can't run again */
	bool is_bound;    /* set by a handler whose request no other member can take */
	/* node/crypt/key_call.c */
	enum { CONTROL_NOT_RUN, CONTROL_PASSED, CONTROL_FAILED } control;
};

/* Of one connection: the last request that an older library was told to take elsewhere. */
struct deferred_request {
	uint8_t digest[SHA256_SIZE];
	int64_t at_ms;
	unsigned count; /* in a row */
};

/* Runs the handler, again if a failure is in doubt, and marks a refusal that other members may not
 * share. */
CK_RV token_failure_run(struct context *context, CK_RV (*handler)(struct context *));
/* Takes a code as doubtful, whatever its class. Sets a fault unless the code belongs to the
 * operation. The result is then `rv`, or CKR_DEVICE_ERROR for a code that an application would
 * relate to its own session, login or key. */
CK_RV token_failure_doubt(struct context *context, CK_RV rv);
