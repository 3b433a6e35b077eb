/* Leaves a call to other members, or gives the token another mechanism for it, as the cluster's
 * meanings demand (node/agreement/agreement.h).
 *
 * The check follows that of the key's attributes. The fault is FAULT_UNABLE if other members serve
 * the call, and FAULT_BUSY while its meaning is not recorded yet. The request id of a change of the
 * meanings is derived from their version, so of several changes to one version only the first takes
 * effect. */
#pragma once
#include "node/agreement/judge.h"
#include "node/request/context.h"
#include "node/rules/input.h"

/* CKR_OK if this node serves the call: `mechanism`, the native form, then has the type that the
 * token is to get. Otherwise a fault, or the code for a call that no member serves. `out` may be
 * NULL. */
CK_RV routing_check(struct context *context, const struct key_call *call, CK_MECHANISM *mechanism,
                    struct route *out);
/* The request's unwrap_key, in each of the route's formats until one opens. The token's code. */
CK_RV routing_unwrap(struct context *context, const struct route *route, CK_MECHANISM *mechanism,
                     const struct loaded_key *key, Craton__Object *object);
/* After an unwrap that has failed with `rv` in each of the route's formats: FAULT_UNABLE if another
 * member knows a further one. */
CK_RV routing_pass_unwrap(struct context *context, const struct route *route, CK_RV rv);
