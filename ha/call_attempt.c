/* The beginning of an attempt, and its progress: the request is sent, and heartbeats arrive. */
#include "ha/call_private.h"
#include <assert.h>

static int64_t hedge_ms(const struct call *call, const struct member *member)
{
	const struct group_settings *settings = &call->group->settings;
	int64_t slow_ms = settings->hedge_most_ms;
	if (member->latency_at_ms)
		slow_ms = HEDGE_TIMES * member->latency_us / 1000;

	return min_of(max_of(slow_ms, settings->hedge_least_ms), settings->hedge_most_ms);
}

/* Sets the time at which the attempt counts as slow and the next attempt may begin. */
static void plan_next(struct call *call, struct attempt *attempt, int64_t now_ms)
{
	int64_t limit_ms = call->is_hedged ? attempt->hedge_ms : silence_ms(call, attempt);
	attempt->heard_ms = now_ms;
	attempt->slow_at_ms = now_ms + limit_ms;

	/* The replacement of a failed attempt is due earlier, and keeps its time. */
	if (call->is_replacement)
		return;
	call->next_at_ms = timings[call->kind].is_sent_once ? DEADLINE_NEVER : attempt->slow_at_ms;
}

/* Returns the time by which a member at an unknown distance must have connected, or 0 for no limit.
 * Connecting takes three round trips. Without a thread to measure the member, the call has to wait
 * for it. */
static int64_t plan_trial(const struct call *call, const struct member *member, int64_t now_ms)
{
	const struct group *group = call->group;
	if (!group->settings.may_start_threads || call->count > 1 || call->stale ||
	    member->is_lost || member->is_suspect)
		return 0;

	int64_t least_us = distance_find_least(group);
	return least_us ? now_ms + TRIAL_MS + 4 * least_us / 1000 : 0;
}

struct attempt *call_take(struct call *call, const struct call_step *step, int64_t now_us)
{
	struct group *group = call->group;
	struct member *member = step->member;

	assert(call->count < ATTEMPTS_MAX);
	struct attempt *attempt = &call->attempts[call->count++];
	*attempt = (struct attempt){ .member = member,
		                     .taken_us = now_us,
		                     .hedge_ms = hedge_ms(call, member),
		                     .stall_ms = STALL_MS + HEDGE_TIMES * member->latency_us / 1000,
		                     .usual_ms = member->usual_us / 1000,
		                     .timeout_ms = step->timeout_ms,
		                     .duty = member->duty,
		                     .is_probe = member->is_lost,
		                     .is_additional = step->is_additional,
		                     .is_new = step->reuse == REUSE_NONE,
		                     .fd = -1 };

	call->tried |= member->bit;
	call->has_sent = true;
	call->is_replacement = false;
	group->turn++;
	if (step->is_hedge)
		group->hedge_credit -= HEDGE_PRICE;

	attempt->is_unmeasured = !member->distance.least_us;
	if (attempt->is_unmeasured)
		attempt->trial_end_ms = plan_trial(call, member, now_us / 1000);

	if (call->hint) {
		holder_route_take(call, attempt);
	} else {
		member->outstanding++;
		member->outstanding_since_us += now_us;
		attempt->depth = member->outstanding;
		if (call->creation)
			creation_time_note_choice(group->members, group->count, member,
			                          call->creation, now_us);
	}

	if (member->rest_ms)
		/* Only this call tests whether the member can serve again. */
		member->rests_until_ms = now_us / 1000 + member->rest_ms;
	if (!group->has_thread && (member->is_lost || member->is_suspect)) {
		/* This attempt is the member's probe, so no other call sends one. */
		member->probe_at_ms = DEADLINE_NEVER;
		member->sought_at_ms = now_us / 1000;
	}

	attempt->sent_us = now_us;
	plan_next(call, attempt, now_us / 1000);
	return attempt;
}

void call_sent(struct call *call, struct attempt *attempt, enum connection_state state,
               int64_t now_us)
{
	attempt->is_sent = state != CONNECTION_CONNECTING;
	attempt->is_new |= !attempt->is_sent;
	attempt->is_idle = state == CONNECTION_IDLE;

	attempt->sent_us = now_us;
	attempt->own_delay_ms = 0;
	plan_next(call, attempt, now_us / 1000);
}

void call_heartbeat(struct attempt *attempt, int64_t now_ms)
{
	attempt->is_working = true;
	attempt->is_idle = attempt->is_forgotten = false;
	attempt->heard_ms = attempt->member->heard_at_ms = now_ms;
}
