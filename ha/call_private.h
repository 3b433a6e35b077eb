/* The declarations that the four files of a call's state machine (ha/call.h) share:
 *
 *   call.c          begins a call, and settles its result at the end
 *   call_next.c     decides on the next step, and chooses the member
 *   call_attempt.c  begins an attempt, and records its progress
 *   call_outcome.c  judges the reply or the failure that ends an attempt
 *
 * ha/holder_route.c adds the rules for resident keys. The helpers that every call passes through
 * are inline. */
#pragma once
#include "ha/call.h"
#include "common/cryptoki/cryptoki.h"
#include <string.h>

/* The length of the first pause between two rounds, and the limit up to which it doubles. */
#define PAUSE_FIRST_MS 10
#define PAUSE_LAST_MS 250

/* An attempt is slow after this multiple of its member's latency, which includes recent peaks. When
 * many calls wait for one token, earlier hedges would only make the queue longer. */
#define HEDGE_TIMES 3

/* The conditions under which a second member gets the request, for each kind of request. */
static const struct {
	/* A second member gets the request when the first has been silent for this long plus its
	 * usual latency. The sum is limited to SILENCE_MS. */
	int64_t silence_ms;

	/* True if a second member also gets the request when the first is merely slow. */
	bool is_hedged;

	/* True if no second member gets the request once the first may have received it. */
	bool is_sent_once;
} timings[] = {
	[REQUEST_READ] = { .silence_ms = HEARTBEAT_DUE_MS, .is_hedged = true },
	[REQUEST_SHORT_MUTATION] = { .silence_ms = HEARTBEAT_DUE_MS },
	[REQUEST_LONG_MUTATION] = { .silence_ms = SILENCE_MS },
	[REQUEST_ONCE] = { .silence_ms = SILENCE_MS, .is_sent_once = true },
};

static inline int64_t min_of(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static inline int64_t max_of(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

/* ---- Attempts and their time limits */

/* Returns the time without a sign of life after which the attempt's member counts as silent, and
 * not merely as slow. */
static inline int64_t silence_ms(const struct call *call, const struct attempt *attempt)
{
	const struct group_settings *settings = &call->group->settings;

	if (attempt->is_working)
		return HEARTBEAT_MISSED_MS;
	/* Wait longer before accepting a stale reply: a missed key is worse than a delay. */
	if (call->stale && !attempt->member->is_suspect)
		return SILENCE_MS;
	if (attempt->is_idle || call->has_forgotten)
		return min_of(HEARTBEAT_DUE_MS + attempt->usual_ms, SILENCE_MS);
	if (call->bound)
		return SILENCE_MS;

	int64_t limit_ms = SILENCE_MS;
	if (settings->may_hedge)
		limit_ms = min_of(timings[call->kind].silence_ms + attempt->usual_ms, SILENCE_MS);
	return max_of(limit_ms, settings->hedge_most_ms);
}

/* Returns how long the member has had the attempt's request, without the thread's own delay. */
static inline int64_t attempt_took_us(const struct attempt *attempt, int64_t now_us)
{
	return max_of(now_us - attempt->sent_us - attempt->own_delay_ms * 1000, 0);
}

/* Returns the time from which the attempt has stalled. */
static inline int64_t attempt_stalls_at_ms(const struct attempt *attempt)
{
	return attempt->sent_us / 1000 + attempt->own_delay_ms + attempt->stall_ms;
}

/* Removes the attempt from the call and from its member's load. Returns a copy of the attempt. */
static inline struct attempt end_attempt(struct call *call, struct attempt *attempt)
{
	struct attempt ended = *attempt;
	size_t i = (size_t)(attempt - call->attempts);

	call->count--;
	memmove(attempt, attempt + 1, (call->count - i) * sizeof *attempt);

	if (call->hint) {
		ended.member->resident.outstanding--;
		ended.member->resident.outstanding_since_us -= ended.taken_us;
	} else {
		ended.member->outstanding--;
		ended.member->outstanding_since_us -= ended.taken_us;
	}
	return ended;
}

/* Lets the next attempt begin at once, without counting it as a hedge. */
static inline void plan_replacement(struct call *call, int64_t now_ms)
{
	call->is_replacement = true;
	call->next_at_ms = now_ms;
}

/* Gives the call its extra time for an outage, unless it has had it. */
static inline void add_outage_time(struct call *call)
{
	call->deadline_ms += call->outage_ms;
	call->end_ms += call->outage_ms;
	call->outage_ms = 0;
}

/* Gives the call its whole time again after a member has worked on the request and then failed.
 * Each member can cause this only once. */
void call_renew_deadline(struct call *call, const struct attempt *attempt, int64_t now_ms);

/* ---- Members that cannot perform the request */

/* Returns true if no member of the group is left that might be able to perform the request. */
bool call_is_beyond_all(const struct call *call);

/* ---- Refusals and the result */

static inline bool lacks_room(const struct call *call, const Craton__Reply *reply)
{
	return reply && reply->rv == CKR_DEVICE_MEMORY && request_is_mutation(call->kind);
}

/* CKR_DEVICE_MEMORY tells the application that nothing was stored. But free space differs between
 * nodes and over time, so a silent member may still store the object. */
static inline bool is_refusal_in_doubt(const struct call *call)
{
	for (size_t i = 0; i < call->count; i++)
		if (call->attempts[i].is_sent)
			return lacks_room(call, call->refusal);
	return false;
}

/* Drops the refusals that the call has collected, so that their members are tried again. It is
 * called when an attempt with an unknown outcome may have committed the mutation. Members that
 * refused the mutation before would now find its record. */
void call_forget_refusals(struct call *call);

/* Settles the call's result in call->reply or call->err. Returns the CALL_END step. */
struct call_step call_finish(struct call *call);

/* Gives the call another [timeouts] command from now on, but no time beyond call->end_ms. */
void call_restart_deadline(struct call *call, int64_t now_ms);
