/* The beginning and the end of a call: its initial state, and the result that it returns.
 * ha/call_private.h lists the files that handle the steps in between. */
#include "ha/call_private.h"
#include "common/wire/transport/call.h"
#include <stddef.h>
#include <string.h>

/* ---- the beginning */

/* Returns the log index that a member must have applied to serve the request. The use of a key
 * normally needs only the key's own index. But once a member has reported that the key is
 * destroyed, a member that is behind must not find it. While this process destroys the key, a
 * search may already have missed it, so a use needs the highest index that the process has seen. */
static uint64_t find_index_min(const struct group *group, const struct request *request)
{
	struct object *about = request->about;
	bool is_token_object = about && !about->carried;
	uint64_t gone = is_token_object ? atomic_load(&about->gone_by) : 0;

	if (!request->index_min || (is_token_object && atomic_load(&about->mutations))) {
		uint64_t seen = group->index_seen;
		return seen > request->index_min ? seen : request->index_min;
	}
	return request->index_min > gone ? request->index_min : gone;
}

void call_begin(struct call *call, struct group *group, const struct request *request,
                int64_t now_ms)
{
	const struct multipart *multipart = request->multipart;
	int64_t command_ms = group->settings.command_ms;
	bool may_hedge = !multipart && group->settings.may_hedge;

	memset(call, 0, offsetof(struct call, attempts));
	call->group = group;
	call->kind = request_kind(&request->message);
	call->is_hedged = timings[call->kind].is_hedged && may_hedge;
	call->hedges_stalls = may_hedge && !timings[call->kind].is_sent_once &&
	                      (call->is_hedged || !request_seeks_primes(&request->message));
	call->is_search = request_is_search(&request->message);
	call->is_barrier = request_is_barrier(&request->message);
	call->is_look = request->is_look;
	call->bound = multipart ? multipart->member : NULL;
	call->is_repeatable = multipart && multipart->is_repeatable;

	call->index_min = find_index_min(group, request);
	call->doubts_index = group->doubts_index;
	call->preferred = request->about ? object_take_preference(request->about) : 0;
	if (request->continuation) {
		call->preferred |= request->continuation->source;
		call->unlike = request->continuation->unlike;
	}
	call->creation = leader_route_classify(&request->message);
	call->subject = inability_hash_request(request);
	if (request->hint)
		holder_route_begin(call, request);

	call->next_at_ms = now_ms;
	call->pause_ms = PAUSE_FIRST_MS;
	call->end_ms = now_ms + (request->most_ms ? request->most_ms : command_ms * COMMANDS_MAX);
	call->deadline_ms = min_of(now_ms + command_ms, call->end_ms);
	if (!request->is_look && !request->most_ms && !call->bound)
		call->outage_ms = group->settings.outage_ms;
	call->err = ERR_CLOSED;

	/* Each call earns a fraction of a hedge, which limits the share of hedged calls. */
	if (group->hedge_credit < HEDGE_CREDIT_MAX)
		group->hedge_credit++;
}

uint64_t call_take_census_index(struct call *call)
{
	if (!call->index_min)
		call->index_min = call->group->index_seen;
	return call->index_min;
}

void call_postpone(struct call *call, int64_t delay_ms)
{
	call->deadline_ms += delay_ms;
	call->end_ms += delay_ms;
	if (call->next_at_ms != DEADLINE_NEVER)
		call->next_at_ms += delay_ms;
	if (call->hint)
		holder_route_postpone(call, delay_ms);

	for (size_t i = 0; i < call->count; i++) {
		struct attempt *attempt = &call->attempts[i];
		attempt->own_delay_ms += delay_ms;
		attempt->heard_ms += delay_ms;
		attempt->slow_at_ms += delay_ms;
		if (attempt->trial_end_ms)
			attempt->trial_end_ms += delay_ms;
	}
}

/* ---- the result */

void call_forget_refusals(struct call *call)
{
	reply_free(call->refusal);
	call->refusal = NULL;

	call->unable &= ~call->refused;
	call->tried &= ~call->refused;
	call->refused = 0;
}

static void fall_back_on_stale(struct call *call)
{
	bool has_result = call->is_done && call->reply &&
	                  call->reply->fault != CRATON__FAULT__FAULT_REFUSED;
	if (has_result) {
		reply_free(call->stale);
	} else {
		reply_free(call->reply);
		call->reply = call->stale;
	}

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

/* A call whose key no member could serve ends as if all members were lost. */
static void drop_redirect(struct call *call)
{
	if (!call->reply || !holder_route_is_redirect(call, call->reply))
		return;

	reply_free(call->reply);
	call->reply = NULL;
	call->err = ERR_CLOSED;
}

struct call_step call_finish(struct call *call)
{
	if (call->hint)
		drop_redirect(call);
	if (is_refusal_in_doubt(call))
		call_forget_refusals(call);
	if (call->refusal)
		fall_back_on_refusal(call);
	if (call->stale)
		fall_back_on_stale(call);

	for (size_t i = 0; i < call->count && !call->is_done; i++) {
		call->err = ERR_TIMEOUT;
		if (call->kind == REQUEST_ONCE && call->attempts[i].is_sent)
			call->is_ambiguous = true;
	}

	if (call->group->is_stopping)
		call->err = ERR_CLOSED;

	Craton__Reply *reply = call->reply;
	if (reply && reply->fault == CRATON__FAULT__FAULT_UNABLE) {
		bool is_beyond_holders = call->hint && holder_route_is_beyond_holders(call);
		if (!is_beyond_holders && !call_is_beyond_all(call)) {
			/* A member that may be able did not reply. */
			reply->fault = CRATON__FAULT__FAULT_NOT_SERVING;
		} else if (reply->may_differ) {
			/* Each member has tried its format of a wrapped key, or has given other
			 * output. */
			reply->fault = CRATON__FAULT__FAULT_NONE;
		}
	}

	return (struct call_step){ .action = CALL_END };
}
