/* Keeps a wrong result of the token from the client (backend/selftest/result_check.h). */
#pragma once
#include "backend/selftest/result_check.h"
#include "node/crypt/key_call.h"

/* Returns false if no result of such a `call` is checked. This spares most calls any further work.
 */
static inline bool result_may_need_check(const struct context *context, const struct key_call *call)
{
	return !call->row.facts || call->row.facts->key_type == CKK_RSA ||
	       context->node->config->checks_results;
}

/* Checks the `result` of `call` with `key`. After an error, the result must not reach the client,
 * and the call is repeated here or on another member. */
CK_RV result_admit(struct context *context, const struct key_call *call, struct loaded_key *key,
                   const struct token_result *result);
