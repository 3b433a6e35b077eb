/* Decides whether this node serves a call, leaves it to other members, or gives its token another
 * mechanism for it. Where tokens differ, the cluster records which result counts (the call's
 * meaning), and a node serves only calls for which its token gives that result
 * (node/agreement/agreement.h).
 *
 * This check comes after the check of the key's attributes. The fault is FAULT_UNABLE if other
 * members serve the call, and FAULT_BUSY while its meaning is not yet recorded. A change of the
 * meanings has a request id that is derived from their version. So if several nodes change the same
 * version, only the first change takes effect. */
#pragma once
#include "node/agreement/judge.h"
#include "node/request/context.h"
#include "node/rules/input.h"

/* Returns CKR_OK if this node serves `call`, and then sets the type in `mechanism` to the one that
 * the token must receive. Otherwise it sets a fault in the reply, so that the library retries, or
 * returns the code for a call that no member serves. On success *out receives the route, unless
 * `out` is NULL. */
CK_RV routing_check(struct context *context, const struct key_call *call, CK_MECHANISM *mechanism,
                    struct route *out);

/* Unwraps the key of the current unwrap_key request with `key` into `object`. Tries each mechanism
 * of `route`, one for each wrapping format, until one succeeds. Returns the token's code. */
CK_RV routing_unwrap(struct context *context, const struct route *route, CK_MECHANISM *mechanism,
                     const struct loaded_key *key, Craton__Object *object);

/* Sets FAULT_UNABLE if an unwrap or a decryption has failed with `rv` in every format of `route`,
 * and another member's token knows a further format. The library then tries the other members.
 * Always returns `rv`. */
CK_RV routing_pass_on(struct context *context, const struct route *route, CK_RV rv);
