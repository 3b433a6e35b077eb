/* The next step of a call: whether it sends, waits or ends, and which member gets the request. */
#include "ha/call_private.h"
#include "common/wire/transport/call.h"

/* ---- how long a member may take */

/* A summary of the attempts that may still succeed, because their members are not silent. */
struct alive {
	/* The time at which all of them will count as silent, unless a sign of life arrives. It is
	 * 0 if no attempt is alive. */
	int64_t until_ms;

	/* The time from which all of them have stalled. */
	int64_t stalled_at_ms;

	/* Until then, a hedge goes only to a member whose rank is below this one. */
	unsigned rank_end;

	/* True if at least one of their members has sent a heartbeat. */
	bool is_working;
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
		alive.stalled_at_ms = max_of(alive.stalled_at_ms, attempt_stalls_at_ms(attempt));
		unsigned rank = member_rank(attempt->member, call->index_min, now_ms);
		alive.rank_end = (rank / RANKS_PER_DUTY + 1) * RANKS_PER_DUTY;
		alive.is_working |= attempt->is_working;
	}
	return alive;
}

void call_restart_deadline(struct call *call, int64_t now_ms)
{
	int64_t renewed_ms = now_ms + call->group->settings.command_ms;
	call->deadline_ms = min_of(max_of(call->deadline_ms, renewed_ms), call->end_ms);
}

void call_renew_deadline(struct call *call, const struct attempt *attempt, int64_t now_ms)
{
	uint32_t bit = attempt->member->bit;
	if (!attempt->is_working || call->renewed & bit || call->bound ||
	    call->kind == REQUEST_ONCE)
		return;

	call->renewed |= bit;
	call_restart_deadline(call, now_ms);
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
	if (call->group->lost_count == call->group->count)
		add_outage_time(call);
}

/* ---- the next member */

/* Returns a lost or suspect member whose probe is due, or NULL. If the group has no recovery
 * thread, calls serve as the probes. The members in `excluded` are not considered. */
static struct member *pick_probe(const struct call *call, uint32_t excluded, int64_t now_ms)
{
	const struct group *group = call->group;
	for (size_t i = 0; i < group->count && !group->has_thread; i++) {
		struct member *member = group->members[i];
		bool is_due = (member->is_lost || member->is_suspect) && !member->is_probed &&
		              member->probe_at_ms <= now_ms;
		if (is_due && !((call->tried | excluded) & member->bit))
			return member;
	}
	return NULL;
}

/* Returns the members that have an attempt in flight, not counting forgotten connections. */
static uint32_t members_at_it(const struct call *call)
{
	uint32_t members = 0;
	for (size_t i = 0; i < call->count; i++)
		if (!call->attempts[i].is_forgotten)
			members |= call->attempts[i].member->bit;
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
		if (call->group->members[i]->is_absent)
			absent |= call->group->members[i]->bit;
	return absent;
}

/* A member that was recently unable to perform such a request comes last, and gets no hedge. */
static struct member *pick_able(const struct call *call, const struct picking *picking,
                                bool is_hedge)
{
	const struct group *group = call->group;
	uint32_t unable = inability_find_members(group->members, group->count, call->subject,
	                                         picking->now_us / 1000);
	struct picking able = *picking;
	able.tried |= call->unlike | unable;

	struct member *member = pick_best(call, &able);
	if (member || is_hedge || able.tried == picking->tried)
		return member;
	return pick_best(call, picking);
}

/* Chooses a member outside `excluded` for a call with a resident key. */
static struct member *pick_for_resident(const struct call *call, struct picking picking,
                                        uint32_t excluded, bool is_hedge)
{
	struct member *probed = pick_probe(call, excluded, picking.now_us / 1000);
	if (probed && !call->count)
		return probed;

	picking.tried |= excluded;
	struct member *member = resident_load_pick(call->group, &picking);
	if (member || is_hedge)
		return member;
	return probed;
}

/* The listed holders come first. The other members are tried when those have failed, or have kept
 * the call waiting for so long that their tokens may hang. */
static struct member *pick_holder(const struct call *call, const struct alive *alive,
                                  struct picking picking, bool is_hedge)
{
	if (is_hedge && picking.now_us / 1000 < call->route.hedge_at_ms)
		return NULL;

	uint32_t tried_last = call->unlisted | call->unlike;
	struct member *member = pick_for_resident(call, picking, tried_last, is_hedge);
	if (member)
		return member;

	if (alive->until_ms && (picking.now_us - call->attempts[0].taken_us) / 1000 < SILENCE_MS)
		return NULL;
	return pick_for_resident(call, picking, 0, is_hedge);
}

/* Returns the member for the next attempt, or NULL if no attempt should begin now. */
static struct member *pick_member(const struct call *call, const struct alive *alive,
                                  int64_t now_us)
{
	const struct group *group = call->group;
	bool is_hedge = alive->until_ms && !call->is_replacement;
	bool has_stalled = is_hedge && call->hedges_stalls && now_us / 1000 >= alive->stalled_at_ms;
	struct picking picking = {
		.index_min = call->index_min,
		.tried = call->tried | members_at_it(call),
		.rank_end = has_stalled ? RANK_ANY : alive->rank_end,
		.turn = group->turn,
		.now_us = now_us,
		.preferred = call->preferred,
	};

	if (call->bound)
		return call->has_sent ? NULL : call->bound;
	if (is_hedge && (!(call->is_hedged || has_stalled) || group->hedge_credit < HEDGE_PRICE))
		return NULL;
	if (call->hint)
		return pick_holder(call, alive, picking, is_hedge);
	if (call->stale)
		picking.tried |= find_absent(call);

	struct member *member = NULL;
	if (!call->count)
		member = pick_probe(call, 0, now_us / 1000);
	if (!member)
		member = pick_able(call, &picking, is_hedge);
	if (!member && !is_hedge)
		member = pick_probe(call, 0, now_us / 1000);
	return member;
}

/* Returns the timeout to send with the request. While other members remain to be tried, a member
 * gets only a share of the call's time. */
static uint32_t share_ms(const struct call *call, const struct member *member, int64_t now_us)
{
	const struct group *group = call->group;
	struct picking others = {
		.tried = call->tried | call->unlisted | member->bit,
		.rank_end = RANK_ANY,
		.now_us = now_us,
	};

	int64_t all = group->settings.command_ms;
	int64_t left = call->deadline_ms - now_us / 1000;
	int64_t share = max_of(all / max_of((int64_t)group->count, 4),
	                       min_of(all / 2, HEARTBEAT_MISSED_MS));

	bool has_others;
	if (call->bound)
		has_others = call->is_repeatable;
	else
		has_others = members_pick(group->members, group->count, &others) != NULL;

	return (uint32_t)(has_others ? share : max_of(left, share));
}

static struct call_step send_step(const struct call *call, struct member *member,
                                  const struct alive *alive, int64_t now_us)
{
	enum connection_reuse reuse = REUSE_ANY;
	if (call->has_forgotten)
		reuse = REUSE_NONE;
	else if (call->has_sent || call->kind == REQUEST_ONCE)
		reuse = REUSE_FRESH;

	return (struct call_step){
		.action = CALL_SEND,
		.member = member,
		.timeout_ms = share_ms(call, member, now_us),
		.is_hedge = alive->until_ms && !call->is_replacement,
		.is_additional = alive->until_ms != 0,
		.reuse = reuse,
	};
}

/* ---- when no member is available */

/* Gives each member another turn, unless it has an attempt in flight or is unable. */
static void begin_round(struct call *call)
{
	call->tried = members_at_it(call) | call->unable;
}

/* A firewall or NAT may have dropped the pooled connections. Silence on such a connection says
 * nothing about its member, so the member may be tried once more on a new connection. If the
 * connection was in use within the last second, the member is more likely overloaded, and gets at
 * least SILENCE_MS. */
static void forget_silent_connections(struct call *call, int64_t now_ms)
{
	for (size_t i = 0; i < call->count; i++) {
		struct attempt *attempt = &call->attempts[i];
		int64_t limit_ms = silence_ms(call, attempt);
		if (!attempt->is_idle)
			limit_ms = max_of(limit_ms, SILENCE_MS);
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
	int64_t until = alive->until_ms;
	if (call->bound && !call->is_repeatable)
		until = max_of(call->deadline_ms, alive->until_ms);
	else if (!call->bound && now_ms < call->deadline_ms)
		until = min_of(call->next_at_ms, call->deadline_ms);

	return (struct call_step){ .action = CALL_WAIT, .until = min_of(until, call->end_ms) };
}

/* Pauses and then tries the members again, because a member that could not serve may soon be able
 * to. */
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

	/* While one member works on the request, one that was busy is not tried again. */
	bool may_serve_soon = call->reply && call->reply->fault != CRATON__FAULT__FAULT_BUSY;
	if (!alive->until_ms || (alive->is_working && may_serve_soon))
		return pause_before_round(call, alive, now_ms);

	call->next_at_ms = alive->until_ms;
	if (call->hedges_stalls && now_ms < alive->stalled_at_ms)
		call->next_at_ms = min_of(call->next_at_ms, alive->stalled_at_ms);
	if (call->hint && now_ms < call->route.hedge_at_ms)
		call->next_at_ms = min_of(call->next_at_ms, call->route.hedge_at_ms);
	return wait_step(call, alive, now_ms);
}

/* ---- what to do now */

bool call_is_beyond_all(const struct call *call)
{
	const struct group *group = call->group;
	for (size_t i = 0; i < group->count; i++)
		if (!(call->unable & group->members[i]->bit))
			return false;
	return true;
}

static bool is_over(const struct call *call, const struct alive *alive, int64_t now_ms)
{
	if (call->is_done || call->group->is_stopping || now_ms >= call->end_ms)
		return true;

	/* A request of a multi-part operation gets only one attempt. */
	if (call->bound && call->has_sent) {
		if (!call->count)
			return true;
		if (call->is_repeatable)
			return !alive->until_ms;
	}

	return now_ms >= call->deadline_ms && !alive->is_working;
}

static bool is_on_trial(const struct call *call)
{
	return call->count == 1 && call->attempts[0].trial_end_ms && !call->attempts[0].is_sent;
}

/* Waits for a member at an unknown distance to connect, and abandons the attempt when its time is
 * up. The member then becomes suspect, so a probe measures it while calls go to the others. */
static struct call_step trial_step(struct call *call, int64_t now_ms)
{
	struct attempt *attempt = &call->attempts[0];
	if (now_ms < attempt->trial_end_ms) {
		int64_t until = min_of(attempt->trial_end_ms, call->deadline_ms);
		return (struct call_step){ .action = CALL_WAIT, .until = until };
	}

	attempt->slow_at_ms = call->next_at_ms = now_ms;
	call->tried &= ~attempt->member->bit;
	call->is_replacement = true;
	return (struct call_step){ .action = CALL_ABANDON };
}

/* Ends a call whose resident key has no holder left. A fault that another member has reported is
 * not the reason, and is dropped. */
static struct call_step finish_without_holder(struct call *call)
{
	reply_free(call->reply);
	call->reply = NULL;
	call->err = ERR_CLOSED;
	return call_finish(call);
}

struct call_step call_next(struct call *call, int64_t now_us)
{
	int64_t now_ms = now_us / 1000;
	renew_deadline_for_silent(call, now_ms);
	extend_deadline_for_outage(call);

	struct alive alive = find_alive(call, now_ms);
	if (is_over(call, &alive, now_ms))
		return call_finish(call);
	if (is_on_trial(call))
		return trial_step(call, now_ms);
	if (now_ms < call->next_at_ms || now_ms >= call->deadline_ms)
		return wait_step(call, &alive, now_ms);

	forget_silent_connections(call, now_ms);
	struct member *member = pick_member(call, &alive, now_us);
	if (member)
		return send_step(call, member, &alive, now_us);

	if (!alive.until_ms) {
		/* The members whose refusals are dropped get another attempt after a pause. */
		if (is_refusal_in_doubt(call))
			call_forget_refusals(call);
		if (call->hint && holder_route_has_pending(call))
			return wait_for_member(call, &alive, now_ms);
		if (call->stale || call->refusal)
			return call_finish(call);

		if (call->hint && holder_route_is_beyond_holders(call))
			return call_finish(call);
		if (call->hint && holder_route_is_wait_over(call, now_ms))
			return finish_without_holder(call);
	}
	return wait_for_member(call, &alive, now_ms);
}

/* ---- reviewing the choice after the handshake */

static bool has_proved_far(const struct call *call, const struct attempt *attempt, int64_t now_ms)
{
	const struct group *group = call->group;
	if (!attempt->is_unmeasured || attempt->is_probe)
		return false;

	struct picking picking = {
		.tried = (call->tried | call->unlisted) & ~attempt->member->bit,
		.rank_end = RANK_ANY,
		.now_us = now_ms * 1000,
	};
	uint32_t elsewhere = distance_find_elsewhere(group->members, group->count, &picking);
	return elsewhere & attempt->member->bit;
}

/* Returns an attempt whose member has the request and is not silent, or NULL. */
static const struct attempt *find_sent_and_alive(const struct call *call, int64_t now_ms)
{
	for (size_t i = 0; i < call->count; i++) {
		const struct attempt *attempt = &call->attempts[i];
		if (attempt->is_sent && now_ms < attempt->heard_ms + silence_ms(call, attempt))
			return attempt;
	}
	return NULL;
}

/* Ends the attempt, and returns true, if another member already has the request. Otherwise each of
 * several slow connections would send it, and bypass the limit on hedges. */
static bool end_if_needless(struct call *call, struct attempt *attempt, int64_t now_ms)
{
	const struct attempt *other = find_sent_and_alive(call, now_ms);
	if (!other || attempt->is_additional)
		return false;

	if (!call->is_replacement)
		call->next_at_ms = other->slow_at_ms;

	struct member *member = end_attempt(call, attempt).member;
	call->tried &= ~member->bit;
	member_probe_again(call->group, member, now_ms);
	return true;
}

bool call_connected(struct call *call, struct attempt *attempt, int64_t now_ms)
{
	if (end_if_needless(call, attempt, now_ms))
		return false;

	const struct group *group = call->group;
	struct member *member = attempt->member;
	unsigned rank = member_rank(member, call->index_min, now_ms);

	/* If the member's duty is worse than was known, look for a member with a better duty. */
	struct picking picking = {
		.index_min = call->index_min,
		.tried = call->tried | call->unlisted,
		.rank_end = rank / RANKS_PER_DUTY * RANKS_PER_DUTY,
		.now_us = now_ms * 1000,
	};
	bool is_as_known = member->duty <= attempt->duty;
	bool is_wanted = is_as_known || member->is_lost || member->is_suspect || call->bound;
	if (!is_wanted)
		is_wanted = !members_pick(group->members, group->count, &picking);

	if (is_wanted && !has_proved_far(call, attempt, now_ms))
		return true;

	end_attempt(call, attempt);
	call->tried &= ~member->bit;
	member_probe_again(call->group, member, now_ms);
	plan_replacement(call, now_ms);
	return false;
}
