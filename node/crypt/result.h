/* Keeps a wrong result of the token from the client. Each result that carries bytes gets the
 * cheapest check that is sound for it (docs/damage.md). */
#pragma once
#include "backend/selftest/result_check.h"
#include "node/crypt/key_call.h"

enum check_method {
	CHECK_NOTHING,

	/* The result is verified with the public key (backend/selftest/result_check.h). */
	CHECK_PUBLICLY,

	/* The token computes the result twice. If it chooses the IV, it reverses the operation. */
	CHECK_TWICE,

	/* An encryption to a public key. The token decides whether the call is allowed, but the
	 * client gets a ciphertext that the node has computed. */
	CHECK_IN_SOFTWARE,

	/* A randomised result for a public key, of which only length and range can be checked. */
	CHECK_FORM,
};

enum check_method result_choose_check(const struct context *context, const struct key_call *call);

/* A single-part call to the token. */
struct token_operation {
	const struct key_call *call;

	/* The mechanism for the token. Its type may differ from the call's. */
	CK_MECHANISM *mechanism;

	struct loaded_key *key;

	/* The key that is wrapped, or NULL unless the call is C_WrapKey. */
	const struct loaded_key *target;
};

/* Performs `operation`, and appends its result to the empty `out`. It makes any check but
 * CHECK_PUBLICLY. Returns the token's code or CKR_WRONG_RESULT, which result_judge takes. */
CK_RV result_compute(struct context *context, const struct token_operation *operation,
                     struct buf *out);

/* Translates the code `rv` of a call or of its check, as key_call_judge does. After a wrong result
 * the call is repeated here or on another member. */
CK_RV result_judge(struct context *context, const struct key_call *call,
                   const struct call_keys *keys, CK_RV rv);

/* Makes a copy of `mechanism`, the form for the token of the call's mechanism, for a second
 * computation. It has the client's IV. The caller frees `*out`. */
CK_RV result_copy_mechanism(const struct key_call *call, const CK_MECHANISM *mechanism,
                            CK_MECHANISM **out);

/* Returns true if the token has replaced the IV in the `mechanism` of `call`. */
bool result_has_own_iv(const struct key_call *call, const CK_MECHANISM *mechanism);
