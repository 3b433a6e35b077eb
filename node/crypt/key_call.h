/* Before and after the token's part in a call with keys: the same input gets the same code on every
 * member (docs/architecture.md, "When a token fails"). */
#pragma once
#include "backend/key/use/key_cache.h"
#include "node/request/context.h"
#include "node/rules/input.h"

/* The borrowed keys of a call, its own first, and its mechanism in the native form. */
struct call_keys {
	struct loaded_key *const *list;
	size_t count;
	CK_MECHANISM *mechanism;
};

/* For the request's mechanism. `key` and `other` may be NULL. The result has views of their
 * attributes. */
struct key_call key_call_make(const struct context *context, CK_FLAGS use,
                              const Craton__Mechanism *wire, const struct loaded_key *key,
                              const Craton__Object *other);
/* Refuses a call that exceeds the client's rights and, among unlike tokens, a wrong input that some
 * of them would accept. */
CK_RV key_call_admit(const struct context *context, const struct key_call *call);
/* The result for the token's code, or a fault (node/request/token_failure.h). Keys that the token
 * has lost are removed from the cache. */
CK_RV key_call_judge(struct context *context, const struct key_call *call,
                     const struct call_keys *keys, CK_RV rv);
/* Whether the survey has found that the token fails this call in parts, or gives another result. */
bool key_call_needs_whole(const struct context *context, const struct key_call *call);
