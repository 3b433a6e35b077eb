/* Routes a call that uses a resident key (docs/resident.md) to the key's holders.
 *
 * The object cache keeps the list of holders that a node has last sent (struct holder_hint). A call
 * goes to the listed members first. The list may be outdated, so if none of them serves, the call
 * tries all others.
 *
 * A member that cannot serve the key sends a "redirect": a reply whose body is its own list of
 * holders. If that list names the member itself, it expects to serve the key soon. A redirect
 * concerns one key, and so does not change the member's rank.
 *
 * A key has an "outage" while each member that was named as a holder is lost or has denied holding
 * it. Its calls then behave as if all members were lost: they end with ERR_CLOSED, once each lost
 * holder has failed a new probe and the outage has lasted for group_settings.recovery_wait_ms.
 *
 * These functions read no clock and never wait. The caller holds the group's lock, and calls them
 * only for a call whose `hint` is set. */
#pragma once
#include "ha/request.h"

/* The reply to a mutation, such as deriving a key, names no holders. So one mutation in this many
 * ignores the list, and may find a member that has gained the key. The number is prime, so that
 * keys which an application uses in turn all get such a call. */
#define UNROUTED_MUTATION_PERIOD 251

struct attempt;
struct call;

/* The knowledge of one call about the holders of its key. Each set of members is a bit mask. */
struct holder_route {
	/* The members that any list has named during this call. */
	uint32_t named;

	/* The members whose latest reply was a redirect that did not name them. */
	uint32_t denied;

	/* The members whose latest reply was a redirect that named them. */
	uint32_t pending;

	/* True if a redirect has named a holder that the group is about to learn from the cluster's
	 * member list. */
	bool awaits_member;

	/* The time at which the key's outage began, or 0 if the latest redirect showed none. */
	int64_t outage_since_ms;

	/* The time before which the call is not hedged, because its token is usually that slow. */
	int64_t hedge_at_ms;

	/* How much of the outage's time the calling thread has lost by itself. */
	int64_t own_delay_ms;
};

/* Sets call->hint, call->unlisted and call->route for a request with a resident key. */
void holder_route_begin(struct call *call, const struct request *request);

/* Counts the new `attempt` in its member's resident load, and sets its time limits from that. */
void holder_route_take(struct call *call, struct attempt *attempt);

/* Returns true if `reply` is a redirect for the call's key, whatever its fault and code are. */
bool holder_route_is_redirect(const struct call *call, const Craton__Reply *reply);

/* Updates the key's holders and the member's resident load from the reply that has ended `attempt`.
 * If the reply shows an outage of the key, the function has its lost holders probed. */
void holder_route_learn(struct call *call, const struct attempt *attempt,
                        const Craton__Reply *reply, int64_t now_us);

/* Returns true if a reachable member expects to serve the key soon. Its token may accept a request
 * that the other holders have refused. */
bool holder_route_has_pending(const struct call *call);

/* Returns true if the key has holders, and each of them was unable to perform the request. */
bool holder_route_is_beyond_holders(const struct call *call);

/* Returns true if the key has an outage, and the call has waited long enough for it to end. */
bool holder_route_is_wait_over(const struct call *call, int64_t now_ms);

/* Does the part of call_postpone that concerns the search for a holder. */
void holder_route_postpone(struct call *call, int64_t delay_ms);
