/* The next step of a call: whether it sends, waits or ends, and which member gets the request. */
#include "ha/call_private.h"

/* ---- how long a member may take */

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

void call_renew_deadline(struct call *call, const struct attempt *attempt, int64_t now_ms)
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
			call_renew_deadline(call, &call->attempts[i], now_ms);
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

bool call_is_all_outdated(const struct call *call, int64_t now_ms)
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

bool call_is_beyond_all(const struct call *call)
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
	    ((call->unable && call_is_beyond_all(call)) || call_is_all_outdated(call, now_ms)))
		return true;
	if (call->bound && call->has_sent)
		return !call->count ||
		       (call->is_repeatable ? !alive->until_ms
		                            : now_ms >= call->deadline_ms && !alive->is_working);
	return now_ms >= call->deadline_ms && !alive->is_working;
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
		return call_finish(call, now_ms);
	if (is_on_trial(call))
		return trial_step(call, now_ms);
	if (now_ms < call->next_at_ms || now_ms >= call->deadline_ms)
		return wait_step(call, &alive, now_ms);
	forget_silent_connections(call, now_ms);
	struct member *member = pick_member(call, &alive, now_us);
	if (!member && !alive.until_ms && is_refusal_in_doubt(call))
		call_forget_refusals(call); /* their members are asked again after a pause */
	if (!member && (call->stale || call->refusal) && !alive.until_ms)
		return call_finish(call, now_ms);
	return member ? send_step(call, member, &alive, now_us)
	              : wait_for_member(call, &alive, now_ms);
}

/* ---- reviewing the choice after the handshake */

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
