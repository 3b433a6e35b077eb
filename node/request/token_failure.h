/* Finds out what a token's error during a request means: a broken token, a transient failure, or an
 * error of the operation itself.
 *
 * After a code that may concern the token (backend/token/answer.h), the node checks the token's
 * health. If the check fails, the reply is FAULT_NOT_SERVING. If it passes, the request's handler
 * runs again, on new sessions and with lost keys loaded again. If the same code comes again, it
 * belongs to the operation and becomes the reply's result. The library may then try each other
 * member once. Running a handler again is safe, because the library also repeats a request after
 * FAULT_NOT_SERVING.
 *
 * A failing device may also give a code that blames the call, such as CKR_ENCRYPTED_DATA_INVALID.
 * Such a code takes the same path unless the token computes an HMAC right afterwards. A code that
 * blames the data must also come twice.
 *
 * CKR_WRONG_RESULT takes the same path, and also starts the token's self-test. Only that test
 * judges the token. If every member's result is wrong, the application gets CKR_DEVICE_ERROR.
 *
 * While the token fails that test, requests that need a failing algorithm get FAULT_NOT_SERVING.
 * Other requests get it once, so that the token serves them only if no other member does. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stdint.h>

struct context;

/* The state of the handling of token errors during one request. */
struct token_failure {
	/* The number of times that the request's handler has been run again. */
	unsigned repeats;

	/* The token's code that caused the last repetition of the handler. */
	CK_RV doubtful_rv;

	/* The token's generation when it returned `doubtful_rv`. Another generation means that the
	 * token has been reopened since. */
	uint64_t generation;

	/* The token's generation when the handler last began. */
	uint64_t begun_generation;

	/* True if the handler must run again. Until then the reply holds a provisional fault. */
	bool is_repeat_due;

	/* True if the handler's error comes from this token, so that another member's token may
	 * succeed. */
	bool is_refused;

	/* Set by a handler that has found the cause of the failure in the call itself. The failure
	 * is then not counted as a token error. */
	bool is_explained;

	/* True if the token was failing its self-test when the request arrived. */
	bool fails_self_test;

	/* True if a result of the token has failed a check during this request. */
	bool has_wrong_result;

	/* True if the token has decrypted the data, and the node has found its padding wrong. The
	 * token then gets no further call, whose time would tell an observer about the padding. */
	bool has_wrong_padding;

	/* True if the request's resident key has passed a proof after a failed call. */
	bool has_key_passed;

	/* Set by a handler whose wrong result may be due to an inconsistent key of the client's. */
	bool has_imported_key;

	/* Set by a handler that cannot be run again for this request. */
	bool is_last_try;

	/* Set by a handler whose request no other member can take over, such as a step of a
	 * multi-part operation. */
	bool is_bound;

	/* The result of the control call, in which the node sends the token a correct input of its
	 * own. If it passes, the token's error is blamed on the application's input
	 * (node/crypt/key_call.c). */
	enum { CONTROL_NOT_RUN, CONTROL_PASSED, CONTROL_FAILED } control;
};

/* The last request on a connection for which the library got a fault only so that it would try
 * other members. */
struct deferred_request {
	/* The digest by which the node recognises the request when the library repeats it. */
	uint8_t digest[SHA256_SIZE];

	/* The monotonic time at which the fault was given, in milliseconds. */
	int64_t at_ms;

	/* True until the node has served a further request in its place. */
	bool is_awaited;
};

/* Runs `handler`, and runs it again, at most twice, while the cause of a token error is in doubt.
 * Returns the handler's last result. If that is a refusal by the token, the reply tells the library
 * that other members may succeed. */
CK_RV token_failure_run(struct context *context, CK_RV (*handler)(struct context *));

/* Has the token compute an HMAC. Returns true if that works, and the token has not been reopened
 * since the handler began. */
bool token_failure_passes_test(const struct context *context);

/* Asks for a second run of the request's handler, and sets a provisional fault. Returns false if
 * this run is a repetition already, or must be the last. */
bool token_failure_ask_for_repeat(struct context *context);

/* Treats the token's code `rv` as a possible failure of the token, whatever its class. Sets a fault
 * in the reply if the health check fails or the handler is to run again. Otherwise the error
 * belongs to the operation, and the function returns `rv`. A code that an application would wrongly
 * relate to its own session, login or key is returned as CKR_DEVICE_ERROR. */
CK_RV token_failure_doubt(struct context *context, CK_RV rv);

/* Sets FAULT_NOT_SERVING if the token fails its self-test in one of the `needed` algorithms
 * (backend/selftest/algorithm.h). */
CK_RV token_failure_check_algorithms(struct context *context, uint64_t needed);
