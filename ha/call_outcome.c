/* The outcome of an attempt: a reply, a failure, or no reply in time. This file judges what the
 * outcome means for the call and for the member. */
#include "ha/call_private.h"
#include "common/cryptoki/cryptoki.h"
#include "common/wire/transport/call.h"

/* ---- replies */

/* Makes calls avoid the member for `rest_ms`. If the member cannot serve at all, the time doubles
 * with each such reply, up to the interval between probes. */
static void rest_member(const struct group *group, struct member *member, Craton__Fault fault,
                        int64_t rest_ms, int64_t now_ms)
{
	int64_t interval_ms = group->settings.recovery_interval_ms;
	if (fault == CRATON__FAULT__FAULT_NOT_SERVING) {
		member->rest_ms = member->rest_ms ? member->rest_ms * 2 : rest_ms;
		member->rest_ms = min_of(member->rest_ms, max_of(interval_ms, rest_ms));
		rest_ms = member->rest_ms;
	}

	member->rests_until_ms = now_ms + rest_ms;
}

static void measure_attempt(const struct attempt *attempt, int64_t now_us)
{
	int64_t took_us = attempt_took_us(attempt, now_us);
	member_measured(attempt->member, took_us, now_us);
	distance_note_reply(&attempt->member->distance, took_us, attempt->depth, now_us);
}

static bool is_served_below(const Craton__Reply *reply, uint64_t index)
{
	return reply->fault == CRATON__FAULT__FAULT_NONE && !reply->may_be_stale &&
	       reply->index < index;
}

/* Updates the member's state and measurements from its reply. */
static struct member_change learn_from_reply(struct call *call, const struct attempt *attempt,
                                             const Craton__Reply *reply, bool is_refused,
                                             int64_t now_us)
{
	struct group *group = call->group;
	struct member *member = attempt->member;
	int64_t rest_ms = fault_rule(reply->fault)->rest_ms;

	if (!is_refused)
		member_told(group, member, reply, now_us / 1000);
	if (call->doubts_index && is_served_below(reply, call->index_min))
		members_refute_index(group, call->index_min);
	if (call->creation)
		leader_route_learn(member, call->creation, reply, now_us / 1000);
	inability_learn(member, call->subject, reply, now_us / 1000);

	if (rest_ms)
		rest_member(group, member, reply->fault, rest_ms, now_us / 1000);
	else if (reply->fault == CRATON__FAULT__FAULT_NONE)
		member->rests_until_ms = member->rest_ms = 0;

	if (call->hint)
		holder_route_learn(call, attempt, reply, now_us);
	else if (!rest_ms && !request_is_mutation(call->kind) &&
	         reply->fault != CRATON__FAULT__FAULT_UNABLE)
		measure_attempt(attempt, now_us);
	else if (call->creation)
		creation_time_note_reply(member, call->creation, attempt_took_us(attempt, now_us),
		                         reply->fault != CRATON__FAULT__FAULT_NONE ||
		                                 reply->rv != CKR_OK);
	if (member->distance.least_us)
		distance_note_round_trip(&member->distance, now_us - attempt->taken_us);
	if (now_us / 1000 >= group->measure_at_ms)
		distance_plan_probes(group, now_us / 1000);
	if (now_us / 1000 >= group->duty_check_at_ms)
		members_check_duties(group, now_us / 1000);

	/* A reply that was on its way before the member was lost is no sign of life. */
	bool is_recovered = member->is_suspect ||
	                    (member->is_lost && attempt->sent_us / 1000 >= member->failed_at_ms);
	if (is_recovered)
		return member_recover(group, member);
	return (struct member_change){ .what = CHANGE_NONE };
}

/* A member also sends heartbeats while it waits for a majority. That wait does not renew the
 * deadline, because the member was given its share of the time for it. */
static bool was_only_waiting(const struct attempt *attempt, const Craton__Reply *reply,
                             int64_t now_us)
{
	return reply->fault == CRATON__FAULT__FAULT_NO_MAJORITY &&
	       attempt_took_us(attempt, now_us) < 2000 * (int64_t)attempt->timeout_ms;
}

/* Keeps the most up-to-date of the stale replies, and lets the call try another member. */
static struct member_change keep_stale(struct call *call, const struct attempt *ended,
                                       Craton__Reply *reply, int64_t now_us)
{
	struct member_change change = learn_from_reply(call, ended, reply, false, now_us);

	bool is_newer = !call->stale || reply->index > call->stale->index;
	if (is_newer) {
		reply_free(call->stale);
		call->stale = reply;
	} else {
		reply_free(reply);
	}

	plan_replacement(call, now_us / 1000);
	return change;
}

/* A refusal with a lower rank is more informative. The order is total, so the call's result does
 * not depend on which member was tried first. */
static uint64_t rank_refusal(const Craton__Reply *reply)
{
	uint64_t rv = reply->rv;
	bool has_no_reason = rv == CKR_GENERAL_ERROR || rv == CKR_FUNCTION_FAILED ||
	                     rv == CKR_DEVICE_ERROR || rv == CKR_HOST_MEMORY ||
	                     rv >= CKR_VENDOR_DEFINED;
	return (uint32_t)rv | (uint64_t)has_no_reason << 32;
}

/* Keeps the most informative of the refusals, and lets the call try another member. */
static struct member_change keep_refusal(struct call *call, const struct attempt *ended,
                                         Craton__Reply *reply, int64_t now_us)
{
	struct member_change change = learn_from_reply(call, ended, reply, false, now_us);

	bool is_better = !call->refusal || rank_refusal(reply) < rank_refusal(call->refusal);
	if (is_better) {
		reply_free(call->refusal);
		call->refusal = reply;
	} else {
		reply_free(reply);
	}

	call->refused |= ended->member->bit;
	call->unable |= ended->member->bit;
	call_renew_deadline(call, ended, now_us / 1000);
	plan_replacement(call, now_us / 1000);
	return change;
}

/* Lets the call try another member, after this one could not serve its resident key. The member is
 * tried again in the next round, because it may gain the key. */
static struct member_change keep_redirect(struct call *call, const struct attempt *ended,
                                          Craton__Reply *reply, int64_t now_us)
{
	/* The node's fault is meant for a call without a hint. The member stays in use for other
	 * keys. */
	reply->fault = CRATON__FAULT__FAULT_UNABLE;
	struct member_change change = learn_from_reply(call, ended, reply, false, now_us);

	/* A holder's fault says more than a redirect. */
	if (call->reply)
		reply_free(reply);
	else
		call->reply = reply;

	call_renew_deadline(call, ended, now_us / 1000);
	plan_replacement(call, now_us / 1000);
	return change;
}

struct member_change call_replied(struct call *call, struct attempt *attempt, Craton__Reply *reply,
                                  bool is_refused, int64_t now_us)
{
	struct attempt ended = end_attempt(call, attempt);
	if (reply->fault == CRATON__FAULT__FAULT_BEHIND)
		call->doubts_index = true;

	if (call->hint && holder_route_is_redirect(call, reply))
		return keep_redirect(call, &ended, reply, now_us);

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
		call_forget_refusals(call);
	/* The member may have failed after it proposed the mutation. */
	if (rule->action == FAULT_RETRY && lacks_room(call, call->refusal))
		call_forget_refusals(call);

	reply_free(call->reply);
	call->reply = reply;
	if (reply->fault == CRATON__FAULT__FAULT_UNABLE)
		call->unable |= ended.member->bit;

	call->is_done = rule->action != FAULT_RETRY || call->bound ||
	                (call->kind == REQUEST_ONCE && !rule->is_before_token) ||
	                call_is_beyond_all(call);
	if (!call->is_done && !was_only_waiting(&ended, reply, now_us))
		call_renew_deadline(call, &ended, now_us / 1000);
	if (reply->fault == CRATON__FAULT__FAULT_BUSY && reply->is_advancing)
		call_restart_deadline(call, now_us / 1000);
	plan_replacement(call, now_us / 1000);

	return learn_from_reply(call, &ended, reply, is_refused, now_us);
}

/* ---- failures */

struct member_change call_lost(struct call *call, struct attempt *attempt, enum err err,
                               const struct connection_poll *poll, int64_t now_ms)
{
	struct group *group = call->group;
	struct attempt ended = end_attempt(call, attempt);
	struct member *member = ended.member;

	call->err = err;
	plan_replacement(call, now_ms);

	/* These errors concern the request, so another member would fail in the same way. */
	if (err == ERR_TOO_BIG || err == ERR_NO_MEMORY) {
		reply_free(call->reply);
		call->reply = NULL;
		call->is_done = true;
		member_probe_again(group, member, now_ms);
		return (struct member_change){ .what = CHANGE_NONE };
	}

	bool may_have_arrived = ended.is_sent && !poll->is_unsent;
	if (request_is_mutation(call->kind) && may_have_arrived)
		call_forget_refusals(call);
	call->is_ambiguous = call->kind == REQUEST_ONCE && may_have_arrived;
	call->is_done = call->is_ambiguous;

	/* Only the connection was stale. The member may be tried on a new connection, even if this
	 * attempt was its probe. */
	if (poll->is_stale && !call->bound) {
		call->tried &= ~member->bit;
		if (!group->has_thread && member->probe_at_ms == DEADLINE_NEVER)
			member->probe_at_ms = now_ms;
		return (struct member_change){ .what = CHANGE_NONE };
	}

	call_renew_deadline(call, &ended, now_ms);
	member->loss = err;

	if (member->is_lost && ended.is_probe)
		/* The probe may have begun before the last loss, so `loss_seen` stays. */
		return member_probe_failed(group, member, member->loss_seen, now_ms);
	if (err == ERR_TIMEOUT && member->heard_at_ms > ended.taken_us / 1000)
		/* The member has answered on another connection, so it is only overloaded. */
		return (struct member_change){ .what = CHANGE_NONE };
	if (group->is_stopping)
		return (struct member_change){ .what = CHANGE_NONE };
	return member_lose(group, member, err, now_ms);
}

struct member_change call_abandon(struct call *call, struct attempt *attempt, int64_t now_us)
{
	struct group *group = call->group;
	struct attempt ended = end_attempt(call, attempt);
	struct member *member = ended.member;
	int64_t took_us = attempt_took_us(&ended, now_us);
	bool is_slow = now_us / 1000 >= ended.slow_at_ms;

	/* The time that a slow attempt has taken is a lower bound on the member's latency. */
	bool is_measurable = !ended.is_idle && (ended.is_sent || !ended.trial_end_ms);
	if (is_slow && call->hint)
		resident_load_note_delay(member, took_us, ended.depth, now_us);
	else if (is_slow && is_measurable && !request_is_mutation(call->kind) &&
	         took_us > member->latency_us)
		measure_attempt(&ended, now_us);

	/* Another member has answered while this one has stalled, so this one's token may hang. It
	 * is rested instead of marked suspect, because it would answer a probe. A call with a
	 * resident key is exempt, because that key's token says nothing about other keys. */
	bool has_stalled = ended.is_working && now_us / 1000 >= attempt_stalls_at_ms(&ended);
	if (has_stalled && call->hedges_stalls && call->is_done && !call->hint)
		rest_member(group, member, CRATON__FAULT__FAULT_NOT_SERVING, STALL_MS,
		            now_us / 1000);

	/* Until a heartbeat is overdue, the delay may concern only the resident key's token. */
	if (call->hint && ended.is_sent)
		is_slow = now_us / 1000 >= ended.heard_ms + silence_ms(call, &ended);

	struct member_change change = { .what = CHANGE_NONE };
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

	/* The loss of all members is more recent than any reply that the call has kept. */
	reply_free(call->reply);
	call->reply = NULL;
	call->is_done = true;
}
