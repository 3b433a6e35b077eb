/* Checks a call with keys before it goes to the token, and translates the token's return code
 * afterwards. The aim is that the same input gets the same code on every member, whatever its
 * token. See docs/architecture.md, "When a token fails". */
#pragma once
#include "backend/key/use/key_cache.h"
#include "common/cryptoki/key/parameter_set.h"
#include "node/request/context.h"
#include "node/rules/input.h"

/* The keys and the mechanism that a call passes to the token. */
struct call_keys {
	/* The keys that the call has borrowed from the key cache. The first one performs the
	 * operation. */
	struct loaded_key *const *list;

	size_t count;

	/* The call's mechanism, in the form in which the token receives it. */
	CK_MECHANISM *mechanism;
};

/* Describes the operation `use` with the request's mechanism `wire`. `key` performs the operation,
 * and `other` is a second object, such as the key to be wrapped. Both may be NULL. The result
 * points to their attributes, so they must outlive it. */
struct key_call key_call_make(const struct context *context, CK_FLAGS use,
                              const Craton__Mechanism *wire, const struct loaded_key *key,
                              const Craton__Object *other);

/* Returns the parameter set of the call's key, or NULL. Most mechanisms take no such key, which
 * saves a search through all its attributes. */
static inline const struct parameter_set *key_call_find_set(const struct key_call *call)
{
	if (call->row.facts && call->row.facts->result != RESULT_PARAMETER_SET)
		return NULL;
	return parameter_set_of(&call->key);
}

/* Checks a call before it goes to the token, and returns CKR_OK or the code for the application.
 * Refuses a call that exceeds the client's rights. Also refuses a wrong input if the members have
 * different token models, or if the input is of a kind that some tokens mishandle. Sets a fault if
 * the token fails its self-test in the call's algorithm. */
CK_RV key_call_admit(struct context *context, const struct key_call *call);

/* Translates `rv`, the token's code for the call, into the code for the application. If the token
 * itself may have failed, it sets a fault in the reply (node/request/token_failure.h). If the token
 * has lost a key, the call's keys are removed from the key cache. */
CK_RV key_call_judge(struct context *context, const struct key_call *call,
                     const struct call_keys *keys, CK_RV rv);

/* Returns true if this call must go to the token in a single part. That is so if the survey found
 * that the token refuses the multi-part form, or gives another result for it. */
bool key_call_needs_whole(const struct context *context, const struct key_call *call);

/* Returns true if the survey has found that the node's own token has the mechanism of `call`, for
 * this use. */
bool key_call_is_surveyed(const struct context *context, const struct key_call *call);
