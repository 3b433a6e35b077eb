/* The beginning of an attempt, and its progress: the request is sent, and heartbeats arrive. */
#include "ha/call_private.h"
#include <assert.h>

/* what a member takes, peaks counted: where many wait for one token, second requests only make the
 * queue longer */
#define HEDGE_TIMES 3

static int64_t hedge_ms(const struct call *call, const struct member *member)
{
	const struct group_settings *settings = &call->group->settings;
	int64_t slow_ms = member->latency_at_ms ? HEDGE_TIMES * member->latency_us / 1000
	                                        : settings->hedge_most_ms;
	return min_of(max_of(slow_ms, settings->hedge_least_ms), settings->hedge_most_ms);
}

static void plan_next(struct call *call, struct attempt *attempt, int64_t now_ms)
{
	attempt->heard_ms = now_ms;
	attempt->slow_at_ms = now_ms +
	                      (call->is_hedged ? attempt->hedge_ms : silence_ms(call, attempt));
	if (!call->is_replacement) /* which is due earlier */
		call->next_at_ms = timings[call->kind].is_sent_once ? DEADLINE_NEVER
		                                                    : attempt->slow_at_ms;
}

/* A connection takes three round trips. Without a thread to measure the member, the call has to
 * wait for it. */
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
		                     .usual_ms = member->usual_us / 1000,
		                     .timeout_ms = step->timeout_ms,
		                     .duty = member->duty,
		                     .is_probe = member->is_lost,
		                     .is_new = step->reuse == REUSE_NONE,
		                     .fd = -1 };
	call->tried |= member->bit;
	call->has_sent = true;
	call->is_replacement = false;
	group->turn++;
	group->hedge_credit -= step->is_hedge ? HEDGE_PRICE : 0;
	attempt->depth = ++member->outstanding;
	attempt->is_unmeasured = !member->distance.least_us;
	if (attempt->is_unmeasured)
		attempt->trial_end_ms = plan_trial(call, member, now_us / 1000);
	call->checked |= member->bit;
	if (call->outdated & member->bit)
		/* one call checks, not all of them */
		member->release_check_at_ms = now_us / 1000 + RELEASE_CHECK_MS;
	member->outstanding_since_us += now_us;
	if (member->rest_ms)
		/* one call tries whether it can serve again, not all of them */
		member->rests_until_ms = now_us / 1000 + member->rest_ms;
	if (!group->has_thread && (member->is_lost || member->is_suspect)) {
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
	plan_next(call, attempt, now_us / 1000);
}

void call_heartbeat(struct attempt *attempt, int64_t now_ms)
{
	attempt->is_working = true;
	attempt->is_idle = attempt->is_forgotten = false;
	attempt->heard_ms = attempt->member->heard_at_ms = now_ms;
}
