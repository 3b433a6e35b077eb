#include "ha/call.h"
#include "common/cryptoki/cryptoki.h"
#include "common/wire/transport/call.h"
#include <assert.h>
#include <stddef.h>
#include <string.h>

#define PAUSE_FIRST_MS 10
#define PAUSE_LAST_MS 250
/* what a member takes, peaks counted: where many wait for one token, second requests only make the
 * queue longer */
#define HEDGE_TIMES 3

/* When a second member is asked, for each kind of request. */
static const struct {
	/* once the first is silent for so long, and for the way to it, up to SILENCE_MS; */
	int64_t silence_ms;
	/* once it is slow: HEDGE_TIMES what it takes, within [hedge] least and most; */
	bool is_hedged;
	bool is_sent_once; /* never, if it may have the request */
} timings[] = {
	[REQUEST_READ] = { .silence_ms = HEARTBEAT_DUE_MS, .is_hedged = true },
	[REQUEST_SHORT_MUTATION] = { .silence_ms = HEARTBEAT_DUE_MS },
	[REQUEST_LONG_MUTATION] = { .silence_ms = SILENCE_MS },
	[REQUEST_ONCE] = { .silence_ms = SILENCE_MS, .is_sent_once = true },
};

static int64_t min_of(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int64_t max_of(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

/* The use of a key asks for no more than its creation. But once a member has told that the key is
 * gone, one that is behind must not find it. While this process destroys the key, a search may
 * already have missed it, so a use asks for all that the process has seen. */
static uint64_t find_index_min(const struct group *group, const struct request *request)
{
	uint64_t gone = request->about && !request->about->carried
	                        ? atomic_load(&request->about->gone_by)
	                        : 0;
	if (!request->index_min ||
	    (request->about && !request->about->carried && atomic_load(&request->about->mutations)))
		return group->index_seen > request->index_min ? group->index_seen
		                                              : request->index_min;
	return request->index_min > gone ? request->index_min : gone;
}

void call_begin(struct call *call, struct group *group, const struct request *request,
                int64_t now_ms)
{
	const struct multipart *multipart = request->multipart;
	int64_t command_ms = group->settings.command_ms;
	memset(call, 0, offsetof(struct call, attempts));
	call->group = group;
	call->kind = request_kind(&request->message);
	call->is_hedged = timings[call->kind].is_hedged && !multipart && group->settings.may_hedge;
	call->is_search = request_is_search(&request->message);
	call->is_barrier = request_is_barrier(&request->message);
	call->is_look = request->is_look;
	call->bound = multipart ? multipart->member : NULL;
	call->is_repeatable = multipart && multipart->is_repeatable;
	call->index_min = find_index_min(group, request);
	call->preferred = request->about ? object_take_preference(request->about) : 0;
	call->preferred |= request->continuation ? request->continuation->source : 0;
	call->unlike = request->continuation ? request->continuation->unlike : 0;
	call->creation = leader_route_classify(&request->message);
	call->demand = demand_of(request);
	call->next_at_ms = now_ms;
	call->pause_ms = PAUSE_FIRST_MS;
	call->end_ms = now_ms + (request->most_ms ? request->most_ms : command_ms * COMMANDS_MAX);
	call->deadline_ms = min_of(now_ms + command_ms, call->end_ms);
	call->outage_ms = request->is_look || request->most_ms || call->bound
	                          ? 0
	                          : group->settings.outage_ms;
	call->err = ERR_CLOSED;
	if (group->hedge_credit < HEDGE_CREDIT_MAX)
		group->hedge_credit++;
}

uint64_t call_take_census_index(struct call *call)
{
	if (!call->index_min)
		call->index_min = call->group->index_seen;
	return call->index_min;
}

/* ---- how long a member may take */

/* No sign of life for so long: the member is silent, not only slow. */
static int64_t silence_ms(const struct call *call, const struct attempt *attempt)
{
	const struct group_settings *settings = &call->group->settings;
	if (attempt->is_working)
		return HEARTBEAT_MISSED_MS;
	/* a key that is not found is worse than a stall */
	if (call->stale && !attempt->member->is_suspect)
		return SILENCE_MS;
	if (attempt->is_idle || call->has_forgotten)
		return min_of(HEARTBEAT_DUE_MS + attempt->usual_ms, SILENCE_MS);
	if (call->bound)
		return SILENCE_MS;
	int64_t limit_ms = settings->may_hedge
	                           ? min_of(timings[call->kind].silence_ms + attempt->usual_ms,
	                                    SILENCE_MS)
	                           : SILENCE_MS;
	return max_of(limit_ms, settings->hedge_most_ms);
}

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

/* The attempts that may yet end well: their members are slow, not silent. */
struct alive {
	int64_t until_ms;  /* without another sign of life; 0: there is none */
	unsigned rank_end; /* members of higher ranks are not asked because these are slow */
	bool is_working;   /* one has sent heartbeats */
};

static struct alive find_alive(const struct call *call, int64_t now_ms)
{
	struct alive alive = { .rank_end = RANK_ANY };
	for (size_t i = 0; i < call->count; i++) {
		const struct attempt *attempt = &call->attempts[i];
		int64_t until_ms = attempt->heard_ms + silence_ms(call, attempt);
		if (until_ms <= now_ms)
			continue;
		alive.until_ms = max_of(alive.until_ms, until_ms);
		alive.rank_end =
			(member_rank(attempt->member, call->index_min, now_ms) / RANKS_PER_DUTY +
		         1) *
			RANKS_PER_DUTY;
		alive.is_working |= attempt->is_working;
	}
	return alive;
}

/* A member that was at work and failed leaves the call its whole time again, once. */
static void renew_deadline(struct call *call, const struct attempt *attempt, int64_t now_ms)
{
	uint32_t bit = attempt->member->bit;
	if (!attempt->is_working || call->renewed & bit || call->bound ||
	    call->kind == REQUEST_ONCE)
		return;
	call->renewed |= bit;
	call->deadline_ms = min_of(
		max_of(call->deadline_ms, now_ms + call->group->settings.command_ms), call->end_ms);
}

static void renew_deadline_for_silent(struct call *call, int64_t now_ms)
{
	for (size_t i = 0; i < call->count; i++)
		if (call->attempts[i].is_working &&
		    now_ms >= call->attempts[i].heard_ms + HEARTBEAT_MISSED_MS)
			renew_deadline(call, &call->attempts[i], now_ms);
}

static void extend_deadline_for_outage(struct call *call)
{
	if (call->group->lost_count < call->group->count)
		return;
	call->deadline_ms += call->outage_ms;
	call->end_ms += call->outage_ms;
	call->outage_ms = 0;
}

/* ---- outdated members (ha/demand.h) */

static bool is_at_work(const struct call *call, const struct member *member, int64_t now_ms)
{
	for (size_t i = 0; i < call->count; i++)
		if (call->attempts[i].member == member &&
		    now_ms < call->attempts[i].heard_ms + silence_ms(call, &call->attempts[i]))
			return true;
	return false;
}

/* Whether the call waits for this member instead of turning to an outdated one. */
static bool is_worth_waiting(const struct call *call, const struct member *member, int64_t now_ms)
{
	if (member->release == MEMBER_OUTDATED) /* it may have been upgraded */
		return !member->is_lost && !member->is_suspect && !(call->checked & member->bit) &&
		       now_ms >= member->release_check_at_ms;
	if (call->demand.level == DEMAND_REQUIRED)
		return member->release == MEMBER_CURRENT || !member->is_lost;
	return !member->is_lost && !member->is_suspect &&
	       (!(call->tried & member->bit) || is_at_work(call, member, now_ms));
}

static bool has_current_member(const struct call *call, int64_t now_ms)
{
	for (size_t i = 0; i < call->group->count; i++)
		if (is_worth_waiting(call, call->group->members[i], now_ms))
			return true;
	return false;
}

static void bar_outdated(struct call *call, int64_t now_ms)
{
	const struct group *group = call->group;
	call->outdated = call->barred = 0;
	if (call->demand.level == DEMAND_NONE ||
	    (call->demand.refusal == CKR_OK && !has_current_member(call, now_ms)))
		return;
	for (size_t i = 0; i < group->count; i++) {
		const struct member *member = group->members[i];
		call->outdated |= member->release == MEMBER_OUTDATED ? member->bit : 0;
		call->barred |= member->release == MEMBER_OUTDATED &&
		                                now_ms < member->release_check_at_ms
		                        ? member->bit
		                        : 0;
	}
}

/* Some member can be reached, all that can are outdated, and no lost one is known to be current. */
static bool is_all_outdated(const struct call *call, int64_t now_ms)
{
	const struct group *group = call->group;
	for (size_t i = 0; i < group->count; i++)
		if (!group->members[i]->is_lost && !(call->barred & group->members[i]->bit))
			return false;
	return group->lost_count < group->count && !has_current_member(call, now_ms);
}

/* ---- the next member */

/* Without a thread for it, a call now and then is the probe of a lost member. */
static struct member *pick_probe(const struct call *call, int64_t now_ms)
{
	const struct group *group = call->group;
	for (size_t i = 0; i < group->count && !group->has_thread; i++) {
		struct member *member = group->members[i];
		bool is_due = (member->is_lost || member->is_suspect) && !member->is_probed &&
		              member->probe_at_ms <= now_ms;
		if (is_due && !((call->tried | call->barred) & member->bit))
			return member;
	}
	return NULL;
}

static uint32_t members_at_it(const struct call *call)
{
	uint32_t members = 0;
	for (size_t i = 0; i < call->count; i++)
		members |= call->attempts[i].is_forgotten ? 0 : call->attempts[i].member->bit;
	return members;
}

static struct member *pick_best(const struct call *call, const struct picking *picking)
{
	const struct group *group = call->group;
	struct picking at_site = *picking;
	at_site.tried |= distance_find_elsewhere(group->members, group->count, picking);
	if (call->creation)
		return leader_route_pick(group->members, group->count, &at_site, call->creation);
	return cluster_choice_pick_member(group, &at_site, call->kind);
}

/* A call that has a stale reply does not wait again for the members that the census has just waited
 * for. */
static uint32_t find_absent(const struct call *call)
{
	uint32_t absent = 0;
	for (size_t i = 0; i < call->group->count; i++)
		absent |= call->group->members[i]->is_absent ? call->group->members[i]->bit : 0;
	return absent;
}

/* A member that was lately unable comes last, and gets no hedge. */
static struct member *pick_able(const struct call *call, const struct picking *picking,
                                bool is_hedge)
{
	struct picking able = *picking;
	able.tried |= call->unlike | demand_find_unable(call->group->members, call->group->count,
	                                                &call->demand, picking->now_us / 1000);
	struct member *member = pick_best(call, &able);
	return member || is_hedge || able.tried == picking->tried ? member
	                                                          : pick_best(call, picking);
}

static struct member *pick_member(const struct call *call, const struct alive *alive,
                                  int64_t now_us)
{
	const struct group *group = call->group;
	bool is_hedge = alive->until_ms && !call->is_replacement;
	struct picking picking = {
		call->index_min, call->tried | call->barred | members_at_it(call),
		alive->rank_end, group->turn,
		now_us,          call->preferred
	};
	if (call->bound)
		return call->has_sent ? NULL : call->bound;
	if (is_hedge && (!call->is_hedged || group->hedge_credit < HEDGE_PRICE))
		return NULL;
	if (call->stale)
		picking.tried |= find_absent(call);
	struct member *member = call->count ? NULL : pick_probe(call, now_us / 1000);
	if (!member)
		member = pick_able(call, &picking, is_hedge);
	return member || is_hedge ? member : pick_probe(call, now_us / 1000);
}

/* While others are left, no member gets all the time there is. */
static uint32_t share_ms(const struct call *call, const struct member *member, int64_t now_us)
{
	const struct group *group = call->group;
	struct picking others = { 0,        call->tried | call->outdated | member->bit,
		                  RANK_ANY, 0,
		                  now_us,   0 };
	int64_t all = group->settings.command_ms, left = call->deadline_ms - now_us / 1000;
	int64_t share = max_of(all / max_of((int64_t)group->count, 4),
	                       min_of(all / 2, HEARTBEAT_MISSED_MS));
	bool has_others = call->bound ? call->is_repeatable
	                              : members_pick(group->members, group->count, &others) != NULL;
	return (uint32_t)(has_others ? share : max_of(left, share));
}

static struct call_step send_step(const struct call *call, struct member *member,
                                  const struct alive *alive, int64_t now_us)
{
	bool needs_hello = call->has_forgotten || call->outdated & member->bit;
	return (struct call_step){
		.action = CALL_SEND,
		.member = member,
		.timeout_ms = share_ms(call, member, now_us),
		.is_hedge = alive->until_ms && !call->is_replacement,
		.reuse = needs_hello                                    ? REUSE_NONE
		         : call->has_sent || call->kind == REQUEST_ONCE ? REUSE_FRESH
		                                                        : REUSE_ANY,
	};
}

/* ---- when there is none */

/* All but those that are at it, or unable, get another turn. */
static void begin_round(struct call *call)
{
	call->tried = members_at_it(call) | call->unable;
}

/* A firewall or NAT on the way may have forgotten the connections that were made before: silence on
 * one tells nothing of its member, which may be asked once more, on a new one. Where something came
 * within the last second it is more likely that the member is overloaded: that is given a
 * second. */
static void forget_silent_connections(struct call *call, int64_t now_ms)
{
	for (size_t i = 0; i < call->count; i++) {
		struct attempt *attempt = &call->attempts[i];
		int64_t limit_ms = attempt->is_idle ? silence_ms(call, attempt)
		                                    : max_of(silence_ms(call, attempt), SILENCE_MS);
		if (attempt->is_new || attempt->is_forgotten ||
		    now_ms < attempt->heard_ms + limit_ms)
			continue;
		attempt->is_forgotten = call->has_forgotten = true;
		begin_round(call);
	}
}

static struct call_step wait_step(const struct call *call, const struct alive *alive,
                                  int64_t now_ms)
{
	int64_t until = now_ms < call->deadline_ms ? min_of(call->next_at_ms, call->deadline_ms)
	                                           : alive->until_ms;
	if (call->bound)
		until = call->is_repeatable ? alive->until_ms
		                            : max_of(call->deadline_ms, alive->until_ms);
	return (struct call_step){ .action = CALL_WAIT, .until = min_of(until, call->end_ms) };
}

/* Members that could not serve may soon be able to. */
static struct call_step pause_before_round(struct call *call, const struct alive *alive,
                                           int64_t now_ms)
{
	begin_round(call);
	call->is_replacement = true;
	call->next_at_ms = now_ms + call->pause_ms;
	call->pause_ms = min_of(call->pause_ms * 2, PAUSE_LAST_MS);
	struct call_step step = wait_step(call, alive, now_ms);
	step.is_urgent = call->count && !alive->until_ms;
	return step;
}

static struct call_step wait_for_member(struct call *call, const struct alive *alive,
                                        int64_t now_ms)
{
	const struct group *group = call->group;
	if (!call->count && group->lost_count == group->count)
		return (struct call_step){ .action = CALL_RECOVER, .until = call->deadline_ms };
	if (!alive->until_ms || (alive->is_working && call->reply))
		return pause_before_round(call, alive, now_ms);
	call->next_at_ms = alive->until_ms;
	return wait_step(call, alive, now_ms);
}

/* ---- what to do now */

/* No member of the group is left that might be able. */
static bool is_beyond_all(const struct call *call)
{
	const struct group *group = call->group;
	for (size_t i = 0; i < group->count; i++) {
		const struct member *member = group->members[i];
		bool is_excluded = call->demand.level == DEMAND_REQUIRED &&
		                   (member->is_lost ? call->outdated : call->barred) & member->bit;
		if (!is_excluded && !(call->unable & member->bit))
			return false;
	}
	return true;
}

static bool is_over(const struct call *call, const struct alive *alive, int64_t now_ms)
{
	if (call->is_done || call->group->is_stopping || now_ms >= call->end_ms)
		return true;
	if (call->outdated && !call->count &&
	    ((call->unable && is_beyond_all(call)) || is_all_outdated(call, now_ms)))
		return true;
	if (call->bound && call->has_sent)
		return !call->count ||
		       (call->is_repeatable ? !alive->until_ms
		                            : now_ms >= call->deadline_ms && !alive->is_working);
	return now_ms >= call->deadline_ms && !alive->is_working;
}

/* An attempt with an unknown outcome may have committed the mutation. Members that refused it
 * before would now find its record. */
static void forget_refusals(struct call *call)
{
	reply_free(call->refusal);
	call->refusal = NULL;
	call->unable &= ~call->refused;
	call->tried &= ~call->refused;
	call->refused = 0;
}

static bool lacks_room(const struct call *call, const Craton__Reply *reply)
{
	return reply && reply->rv == CKR_DEVICE_MEMORY && request_is_mutation(call->kind);
}

/* CKR_DEVICE_MEMORY says that nothing was stored. But room differs between nodes and over time, so
 * a silent member may still store the object. */
static bool is_refusal_in_doubt(const struct call *call)
{
	for (size_t i = 0; i < call->count; i++)
		if (call->attempts[i].is_sent)
			return lacks_room(call, call->refusal);
	return false;
}

static void fall_back_on_stale(struct call *call)
{
	bool has_result = call->is_done && call->reply &&
	                  call->reply->fault != CRATON__FAULT__FAULT_REFUSED;
	reply_free(has_result ? call->stale : call->reply);
	if (!has_result)
		call->reply = call->stale;
	call->stale = NULL;
	call->is_done = true;
}

static void fall_back_on_refusal(struct call *call)
{
	bool has_result = call->is_done && call->reply &&
	                  fault_rule(call->reply->fault)->action != FAULT_RETRY;
	if (has_result) {
		reply_free(call->refusal);
	} else {
		reply_free(call->reply);
		call->reply = call->refusal;
		call->is_done = true;
	}
	call->refusal = NULL;
}

static struct call_step end_step(struct call *call, int64_t now_ms)
{
	if (is_refusal_in_doubt(call))
		forget_refusals(call);
	if (call->refusal)
		fall_back_on_refusal(call);
	if (call->stale)
		fall_back_on_stale(call);
	for (size_t i = 0; i < call->count && !call->is_done; i++) {
		call->err = ERR_TIMEOUT;
		call->is_ambiguous |= call->kind == REQUEST_ONCE && call->attempts[i].is_sent;
	}
	if (call->group->is_stopping)
		call->err = ERR_CLOSED;
	else if (call->outdated && !call->is_done && !call->reply &&
	         call->group->lost_count < call->group->count)
		call->rv = is_all_outdated(call, now_ms) ? call->demand.refusal : CKR_DEVICE_ERROR;
	if (call->reply && call->reply->fault == CRATON__FAULT__FAULT_UNABLE &&
	    call->reply->may_differ && is_beyond_all(call))
		/* each member has tried its format of a wrapped key, or has given other output */
		call->reply->fault = CRATON__FAULT__FAULT_NONE;
	if (call->reply && call->reply->fault == CRATON__FAULT__FAULT_UNABLE &&
	    !is_beyond_all(call))
		/* a member that may be able did not reply */
		call->reply->fault = CRATON__FAULT__FAULT_NOT_SERVING;
	return (struct call_step){ .action = CALL_END };
}

static bool is_on_trial(const struct call *call)
{
	return call->count == 1 && call->attempts[0].trial_end_ms && !call->attempts[0].is_sent;
}

/* The member becomes suspect, so a probe measures it while calls go to the others. */
static struct call_step trial_step(struct call *call, int64_t now_ms)
{
	struct attempt *attempt = &call->attempts[0];
	if (now_ms < attempt->trial_end_ms)
		return (struct call_step){ .action = CALL_WAIT,
			                   .until = min_of(attempt->trial_end_ms,
			                                   call->deadline_ms) };
	attempt->slow_at_ms = call->next_at_ms = now_ms;
	call->tried &= ~attempt->member->bit;
	call->is_replacement = true;
	return (struct call_step){ .action = CALL_ABANDON };
}

struct call_step call_next(struct call *call, int64_t now_us)
{
	int64_t now_ms = now_us / 1000;
	renew_deadline_for_silent(call, now_ms);
	extend_deadline_for_outage(call);
	bar_outdated(call, now_ms);
	struct alive alive = find_alive(call, now_ms);
	if (is_over(call, &alive, now_ms))
		return end_step(call, now_ms);
	if (is_on_trial(call))
		return trial_step(call, now_ms);
	if (now_ms < call->next_at_ms || now_ms >= call->deadline_ms)
		return wait_step(call, &alive, now_ms);
	forget_silent_connections(call, now_ms);
	struct member *member = pick_member(call, &alive, now_us);
	if (!member && !alive.until_ms && is_refusal_in_doubt(call))
		forget_refusals(call); /* their members are asked again after a pause */
	if (!member && (call->stale || call->refusal) && !alive.until_ms)
		return end_step(call, now_ms);
	return member ? send_step(call, member, &alive, now_us)
	              : wait_for_member(call, &alive, now_ms);
}

/* ---- what came of it */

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

/* Takes it out of the call. */
static struct attempt end_attempt(struct call *call, struct attempt *attempt)
{
	struct attempt ended = *attempt;
	size_t i = (size_t)(attempt - call->attempts);
	memmove(attempt, attempt + 1, (--call->count - i) * sizeof *attempt);
	ended.member->outstanding--;
	ended.member->outstanding_since_us -= ended.taken_us;
	return ended;
}

/* Another member is asked at once. */
static void plan_replacement(struct call *call, int64_t now_ms)
{
	call->is_replacement = true;
	call->next_at_ms = now_ms;
}

static bool has_proved_far(const struct call *call, const struct attempt *attempt, int64_t now_ms)
{
	const struct group *group = call->group;
	struct picking picking = {
		0, call->tried & ~attempt->member->bit, RANK_ANY, 0, now_ms * 1000, 0
	};
	return attempt->is_unmeasured && !attempt->is_probe &&
	       distance_find_elsewhere(group->members, group->count, &picking) &
	               attempt->member->bit;
}

bool call_connected(struct call *call, struct attempt *attempt, int64_t now_ms)
{
	const struct group *group = call->group;
	struct member *member = attempt->member;
	unsigned rank = member_rank(member, call->index_min, now_ms);
	bar_outdated(call, now_ms);
	struct picking picking = { call->index_min,
		                   call->tried | call->outdated,
		                   rank / RANKS_PER_DUTY * RANKS_PER_DUTY,
		                   0,
		                   now_ms * 1000,
		                   0 };
	bool is_as_known = member->duty <= attempt->duty;
	bool is_wanted = is_as_known || member->is_lost || member->is_suspect || call->bound ||
	                 !members_pick(group->members, group->count, &picking);
	if (is_wanted && !(call->outdated & member->bit) && !has_proved_far(call, attempt, now_ms))
		return true;
	end_attempt(call, attempt);
	call->tried &= ~member->bit;
	member_probe_again(call->group, member, now_ms);
	plan_replacement(call, now_ms);
	return false;
}

/* A member that can't serve at all is left alone for longer each time, up to the interval between
 * probes. */
static void rest_member(const struct group *group, struct member *member, Craton__Fault fault,
                        int64_t rest_ms, int64_t now_ms)
{
	int64_t interval_ms = group->settings.recovery_interval_ms;
	if (fault == CRATON__FAULT__FAULT_NOT_SERVING) {
		member->rest_ms = member->rest_ms ? member->rest_ms * 2 : rest_ms;
		rest_ms = member->rest_ms = min_of(member->rest_ms, max_of(interval_ms, rest_ms));
	}
	member->rests_until_ms = now_ms + rest_ms;
}

static void measure_attempt(const struct attempt *attempt, int64_t now_us)
{
	member_measured(attempt->member, now_us - attempt->sent_us, now_us);
	distance_note_reply(&attempt->member->distance, now_us - attempt->sent_us, attempt->depth,
	                    now_us);
}

/* What a reply tells of its member. */
static struct member_change learn_from_reply(struct call *call, const struct attempt *attempt,
                                             const Craton__Reply *reply, bool is_refused,
                                             int64_t now_us)
{
	struct group *group = call->group;
	struct member *member = attempt->member;
	int64_t rest_ms = fault_rule(reply->fault)->rest_ms;
	if (!is_refused)
		member_told(group, member, reply, now_us / 1000);
	if (call->creation)
		leader_route_learn(member, call->creation, reply, now_us / 1000);
	demand_learn(member, &call->demand, reply, now_us / 1000);
	if (rest_ms)
		rest_member(group, member, reply->fault, rest_ms, now_us / 1000);
	else if (reply->fault == CRATON__FAULT__FAULT_NONE)
		member->rests_until_ms = member->rest_ms = 0;
	if (!rest_ms && !request_is_mutation(call->kind) &&
	    reply->fault != CRATON__FAULT__FAULT_UNABLE)
		measure_attempt(attempt, now_us);
	if (member->distance.least_us)
		distance_note_round_trip(&member->distance, now_us - attempt->taken_us);
	if (now_us / 1000 >= group->measure_at_ms)
		distance_plan_probes(group, now_us / 1000);
	/* A reply that was on its way before the member was lost is no sign of life. */
	bool is_recovered = member->is_suspect ||
	                    (member->is_lost && attempt->sent_us / 1000 >= member->failed_at_ms);
	return is_recovered ? member_recover(group, member)
	                    : (struct member_change){ .what = CHANGE_NONE };
}

/* Heartbeats also come while a member waits for a majority, but for that it was given its share of
 * the time. */
static bool was_only_waiting(const struct attempt *attempt, const Craton__Reply *reply,
                             int64_t now_us)
{
	return reply->fault == CRATON__FAULT__FAULT_NO_MAJORITY &&
	       now_us - attempt->sent_us < 2000 * (int64_t)attempt->timeout_ms;
}

static struct member_change keep_stale(struct call *call, const struct attempt *ended,
                                       Craton__Reply *reply, int64_t now_us)
{
	struct member_change change = learn_from_reply(call, ended, reply, false, now_us);
	bool is_newer = !call->stale || reply->index > call->stale->index;
	reply_free(is_newer ? call->stale : reply);
	if (is_newer)
		call->stale = reply;
	plan_replacement(call, now_us / 1000);
	return change;
}

/* Lower is more telling. The order is total, so the result does not depend on which member was
 * tried first. */
static uint64_t rank_refusal(const Craton__Reply *reply)
{
	uint64_t rv = reply->rv;
	bool has_no_reason = rv == CKR_GENERAL_ERROR || rv == CKR_FUNCTION_FAILED ||
	                     rv == CKR_DEVICE_ERROR || rv == CKR_HOST_MEMORY ||
	                     rv >= CKR_VENDOR_DEFINED;
	return (uint32_t)rv | (uint64_t)has_no_reason << 32;
}

static struct member_change keep_refusal(struct call *call, const struct attempt *ended,
                                         Craton__Reply *reply, int64_t now_us)
{
	struct member_change change = learn_from_reply(call, ended, reply, false, now_us);
	bool is_better = !call->refusal || rank_refusal(reply) < rank_refusal(call->refusal);
	reply_free(is_better ? call->refusal : reply);
	if (is_better)
		call->refusal = reply;
	call->refused |= ended->member->bit;
	call->unable |= ended->member->bit;
	renew_deadline(call, ended, now_us / 1000);
	plan_replacement(call, now_us / 1000);
	return change;
}

struct member_change call_replied(struct call *call, struct attempt *attempt, Craton__Reply *reply,
                                  bool is_refused, int64_t now_us)
{
	struct attempt ended = end_attempt(call, attempt);
	if (call->is_barrier &&
	    (reply->may_be_stale || reply->fault == CRATON__FAULT__FAULT_BEHIND))
		reply->fault = CRATON__FAULT__FAULT_NO_MAJORITY;
	if (call->is_barrier && call->is_look && reply->fault == CRATON__FAULT__FAULT_NO_MAJORITY)
		return keep_stale(call, &ended, reply, now_us);
	const struct fault_rule *rule = fault_rule(reply->fault);
	if (call->is_search && reply->may_be_stale && reply->fault == CRATON__FAULT__FAULT_NONE)
		return keep_stale(call, &ended, reply, now_us);
	/* One node may have no room for an object while another attempt, still under way, stores
	 * it. */
	bool may_differ = reply->may_differ || (lacks_room(call, reply) && call->count);
	if (may_differ && reply->fault == CRATON__FAULT__FAULT_NONE && !call->bound &&
	    call->kind != REQUEST_ONCE)
		return keep_refusal(call, &ended, reply, now_us);
	if (request_is_mutation(call->kind) && reply->fault == CRATON__FAULT__FAULT_NO_MAJORITY)
		forget_refusals(call);
	/* the member may have failed after its proposal */
	if (rule->action == FAULT_RETRY && lacks_room(call, call->refusal))
		forget_refusals(call);
	reply_free(call->reply);
	call->reply = reply;
	call->unable |= reply->fault == CRATON__FAULT__FAULT_UNABLE ? ended.member->bit : 0;
	call->is_done = rule->action != FAULT_RETRY || call->bound ||
	                (call->kind == REQUEST_ONCE && !rule->is_before_token) ||
	                is_beyond_all(call);
	if (!call->is_done && !was_only_waiting(&ended, reply, now_us))
		renew_deadline(call, &ended, now_us / 1000);
	plan_replacement(call, now_us / 1000);
	return learn_from_reply(call, &ended, reply, is_refused, now_us);
}

struct member_change call_lost(struct call *call, struct attempt *attempt, enum err err,
                               const struct connection_poll *poll, int64_t now_ms)
{
	struct group *group = call->group;
	struct attempt ended = end_attempt(call, attempt);
	struct member *member = ended.member;
	call->err = err;
	plan_replacement(call, now_ms);
	/* about the request: no member would fare better */
	if (err == ERR_TOO_BIG || err == ERR_NO_MEMORY) {
		reply_free(call->reply);
		call->reply = NULL;
		call->is_done = true;
		member_probe_again(group, member, now_ms);
		return (struct member_change){ .what = CHANGE_NONE };
	}
	if (request_is_mutation(call->kind) && ended.is_sent && !poll->is_unsent)
		forget_refusals(call);
	call->is_ambiguous = call->kind == REQUEST_ONCE && ended.is_sent && !poll->is_unsent;
	call->is_done = call->is_ambiguous;
	if (poll->is_stale && !call->bound) {
		call->tried &= ~member->bit; /* it may be asked on a new connection, */
		if (!group->has_thread && member->probe_at_ms == DEADLINE_NEVER)
			member->probe_at_ms = now_ms; /* also if this was to be its probe */
		return (struct member_change){ .what = CHANGE_NONE };
	}
	renew_deadline(call, &ended, now_ms);
	member->loss = err;
	if (member->is_lost && ended.is_probe)
		/* it may have begun before the last loss */
		return member_probe_failed(group, member, member->loss_seen, now_ms);
	if (err == ERR_TIMEOUT && member->heard_at_ms > ended.taken_us / 1000)
		/* overloaded, but there: another connection tells */
		return (struct member_change){ .what = CHANGE_NONE };
	return group->is_stopping ? (struct member_change){ .what = CHANGE_NONE }
	                          : member_lose(group, member, err, now_ms);
}

struct member_change call_abandon(struct call *call, struct attempt *attempt, int64_t now_us)
{
	struct group *group = call->group;
	struct attempt ended = end_attempt(call, attempt);
	struct member *member = ended.member;
	int64_t took_us = now_us - ended.sent_us;
	bool is_slow = now_us / 1000 >= ended.slow_at_ms;
	struct member_change change = { .what = CHANGE_NONE };
	if (is_slow && !ended.is_idle && (ended.is_sent || !ended.trial_end_ms) &&
	    !request_is_mutation(call->kind) && took_us > member->latency_us)
		measure_attempt(&ended, now_us); /* so long at least */
	if (is_slow && !ended.is_working && !group->is_stopping)
		change = member_suspect(group, member);
	member_probe_again(group, member, now_us / 1000);
	return change;
}

void call_recovered(struct call *call, bool is_recovered, int64_t now_ms)
{
	call->tried = call->unable;
	plan_replacement(call, now_ms);
	if (is_recovered)
		return;
	reply_free(call->reply); /* that no member is left is the later news */
	call->reply = NULL;
	call->is_done = true;
}
