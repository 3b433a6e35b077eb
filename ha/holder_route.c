#include "ha/holder_route.h"
#include "ha/call_private.h"

/* ---- lists of holders */

/* Returns the bit of the member with this name, or 0 if the group has no such member. */
static uint32_t find_bit(const struct group *group, const char *name)
{
	for (size_t i = 0; i < group->count; i++)
		if (strcmp(group->members[i]->name, name) == 0)
			return group->members[i]->bit;
	return 0;
}

static uint32_t find_listed(const struct group *group, const Craton__KeyHolders *holders)
{
	uint32_t listed = 0;
	for (size_t i = 0; i < holders->n_nodes; i++)
		listed |= find_bit(group, holders->nodes[i]);
	return listed;
}

static bool has_unknown_member(const struct group *group, const Craton__KeyHolders *holders)
{
	for (size_t i = 0; i < holders->n_nodes; i++)
		if (!find_bit(group, holders->nodes[i]))
			return true;
	return false;
}

void group_note_holders(struct group *group, struct holder_hint *hint,
                        const Craton__KeyHolders *holders)
{
	pthread_mutex_lock(&group->lock);
	hint->members = find_listed(group, holders);
	pthread_mutex_unlock(&group->lock);
}

/* Returns true if `member` was named as a holder during the call, and has not denied it. */
static bool may_hold(const struct call *call, const struct member *member)
{
	return call->route.named & ~call->route.denied & member->bit;
}

/* ---- the beginning of a call and of an attempt */

void holder_route_begin(struct call *call, const struct request *request)
{
	call->hint = request->hint;
	call->route = (struct holder_route){ .named = call->hint->members };
	call->unlisted = ~call->hint->members;

	if (!request_is_mutation(call->kind))
		return;
	call->group->resident_mutations++;
	if (call->group->resident_mutations % UNROUTED_MUTATION_PERIOD == 0)
		call->unlisted = 0;
}

void holder_route_take(struct call *call, struct attempt *attempt)
{
	const struct group_settings *settings = &call->group->settings;
	struct member *member = attempt->member;
	struct resident_load *load = &member->resident;

	load->outstanding++;
	load->outstanding_since_us += attempt->taken_us;
	load->taken_at_us = attempt->taken_us;
	attempt->depth = load->outstanding;

	/* A slow token's queue may take longer than [hedge] most. To hedge its requests would only
	 * lengthen the other holders' queues. */
	int64_t usual_us = member->distance.least_us + load->usual_us * attempt->depth;
	int64_t slow_ms = settings->hedge_most_ms * attempt->depth;
	if (load->usual_us)
		slow_ms = max_of(HEDGE_TIMES * usual_us / 1000, settings->hedge_least_ms);

	attempt->usual_ms = usual_us / 1000;
	attempt->hedge_ms = min_of(slow_ms, settings->hedge_most_ms);
	call->route.hedge_at_ms = attempt->taken_us / 1000 + slow_ms;

	/* The only holder is worth waiting for, however far away it is. */
	if (call->unlisted == ~member->bit)
		attempt->trial_end_ms = 0;
}

/* ---- outages */

static bool has_outage(const struct call *call)
{
	const struct group *group = call->group;
	for (size_t i = 0; i < group->count; i++)
		if (may_hold(call, group->members[i]) && !group->members[i]->is_lost)
			return false;
	return !call->route.awaits_member;
}

/* A lost holder may have returned since its last probe, so each outage begins with a new one. */
static void probe_lost_holders(const struct call *call, int64_t now_ms)
{
	struct group *group = call->group;
	for (size_t i = 0; i < group->count; i++) {
		struct member *member = group->members[i];
		bool is_sought = member->sought_at_ms >= call->route.outage_since_ms;
		if (!may_hold(call, member) || member->is_probed || is_sought)
			continue;

		member->sought_at_ms = now_ms;
		member->probe_at_ms = 0;
		recovery_start(group);
	}

	recovery_hurry(group, now_ms);
}

static void note_outage(struct call *call, int64_t now_ms)
{
	const struct group_settings *settings = &call->group->settings;
	struct holder_hint *hint = call->hint;

	/* Only calls observe an outage. If no call has run for a while, the outage may have ended
	 * and begun again. */
	int64_t pause_max_ms = max_of(settings->recovery_wait_ms, settings->recovery_interval_ms);
	bool is_observed = call->route.outage_since_ms ||
	                   now_ms - hint->outage_seen_ms <= pause_max_ms;
	if (!hint->outage_since_ms || !is_observed)
		hint->outage_since_ms = now_ms;

	hint->outage_seen_ms = now_ms;
	call->route.outage_since_ms = hint->outage_since_ms;

	add_outage_time(call);
	probe_lost_holders(call, now_ms);
}

bool holder_route_is_wait_over(const struct call *call, int64_t now_ms)
{
	const struct group *group = call->group;
	int64_t since_ms = call->route.outage_since_ms;
	if (!since_ms || !has_outage(call))
		return false;

	for (size_t i = 0; i < group->count; i++)
		if (may_hold(call, group->members[i]) && group->members[i]->missed_at_ms < since_ms)
			return false;

	int64_t waited_ms = now_ms - since_ms - call->route.own_delay_ms;
	return call->is_look || max_of(waited_ms, 0) >= group->settings.recovery_wait_ms;
}

void holder_route_postpone(struct call *call, int64_t delay_ms)
{
	call->route.hedge_at_ms += delay_ms;
	if (call->route.outage_since_ms)
		call->route.own_delay_ms += delay_ms;
}

/* ---- replies */

/* A mechanism's parameter may name a second resident key, whose holders are not this key's. */
static bool is_about_key(const struct call *call, const Craton__KeyHolders *holders)
{
	struct id key;
	if (!id_from_bytes(&key, holders->key.data, holders->key.len))
		return true;
	return id_equal(&key, &call->hint->key);
}

bool holder_route_is_redirect(const struct call *call, const Craton__Reply *reply)
{
	return reply->body_case == CRATON__REPLY__BODY_HOLDERS &&
	       is_about_key(call, reply->holders);
}

static void follow_redirect(struct call *call, const struct member *member,
                            const Craton__KeyHolders *holders, int64_t now_ms)
{
	struct holder_route *route = &call->route;
	uint32_t listed = find_listed(call->group, holders);

	route->named |= listed;
	route->denied |= member->bit & ~listed;
	route->pending |= member->bit & listed;
	call->hint->members = listed & ~route->denied;
	call->unlisted = ~route->named | route->denied;

	if (route->awaits_member || has_unknown_member(call->group, holders))
		route->awaits_member = membership_hurry(call->group, now_ms);

	if (has_outage(call))
		note_outage(call, now_ms);
	else
		route->outage_since_ms = 0;
}

/* A member that has served the key is a holder, even if the directory does not list it yet. */
static void note_success(struct call *call, const struct member *member, const Craton__Reply *reply)
{
	struct holder_hint *hint = call->hint;
	if (reply->body_case == CRATON__REPLY__BODY_CRYPT && reply->crypt->holders)
		hint->members = find_listed(call->group, reply->crypt->holders);

	hint->members |= member->bit;
	hint->outage_since_ms = 0;
}

void holder_route_learn(struct call *call, const struct attempt *attempt,
                        const Craton__Reply *reply, int64_t now_us)
{
	struct member *member = attempt->member;
	int64_t took_us = attempt_took_us(attempt, now_us);
	call->route.denied &= ~member->bit;
	call->route.pending &= ~member->bit;

	if (holder_route_is_redirect(call, reply)) {
		follow_redirect(call, member, reply->holders, now_us / 1000);
		if (attempt->is_working)
			resident_load_note_delay(member, took_us, attempt->depth, now_us);
	} else if (reply->fault == CRATON__FAULT__FAULT_NONE && reply->rv == CKR_OK) {
		note_success(call, member, reply);
		resident_load_note_reply(member, took_us, attempt->depth, now_us);
	}
}

bool holder_route_has_pending(const struct call *call)
{
	const struct group *group = call->group;
	for (size_t i = 0; i < group->count; i++)
		if (call->route.pending & group->members[i]->bit && !group->members[i]->is_lost)
			return true;
	return false;
}

bool holder_route_is_beyond_holders(const struct call *call)
{
	uint32_t holders = call->route.named & ~call->route.denied;
	return holders && !(holders & ~call->unable) && !call->route.awaits_member;
}
