/* Wrong decisions. The linker puts these functions before those of ha/call.h (--wrap). */
#include "tests/unit/ha/call_simulation.h"

enum {
	SENDS_ONCE_AGAIN,
	TRUSTS_IDLE,
	DRAWS_NEW_ID,
	WAITS_FOR_SILENT,
	NEVER_ENDS,
	IGNORES_HEARTBEATS,
	FORGETS_ATTEMPT,
	FREES_TOO_SOON,
	ASKS_DROPPED,
	TRUSTS_HOLDERS,
	IGNORES_OUTAGE,
	COUNTS_OWN_DELAY
};
const char *const mistake_names[] = {
	[SENDS_ONCE_AGAIN] = "sends-once-again",
	[TRUSTS_IDLE] = "trusts-idle-connection",
	[DRAWS_NEW_ID] = "draws-new-id",
	[WAITS_FOR_SILENT] = "waits-for-silent-member",
	[NEVER_ENDS] = "never-ends",
	[IGNORES_HEARTBEATS] = "ignores-heartbeats",
	[FORGETS_ATTEMPT] = "forgets-attempt",
	[FREES_TOO_SOON] = "frees-member-too-soon",
	[ASKS_DROPPED] = "asks-dropped-member",
	[TRUSTS_HOLDERS] = "asks-only-listed-holders",
	[IGNORES_OUTAGE] = "ignores-outage-of-key",
	[COUNTS_OWN_DELAY] = "counts-own-delay",
	NULL,
};
int mistake = -1;

struct call_step __real_call_next(struct call *call, int64_t now_us);
struct call_step __wrap_call_next(struct call *call, int64_t now_us);
struct attempt *__real_call_take(struct call *call, const struct call_step *step, int64_t now_us);
struct attempt *__wrap_call_take(struct call *call, const struct call_step *step, int64_t now_us);
void __real_call_heartbeat(struct attempt *attempt, int64_t now_ms);
void __wrap_call_heartbeat(struct attempt *attempt, int64_t now_ms);
struct member_change __real_call_lost(struct call *call, struct attempt *attempt, enum err err,
                                      const struct connection_poll *poll, int64_t now_ms);
struct member_change __wrap_call_lost(struct call *call, struct attempt *attempt, enum err err,
                                      const struct connection_poll *poll, int64_t now_ms);
struct member_change __real_call_abandon(struct call *call, struct attempt *attempt,
                                         int64_t now_us);
struct member_change __wrap_call_abandon(struct call *call, struct attempt *attempt,
                                         int64_t now_us);
void __real_call_postpone(struct call *call, int64_t delay_ms);
void __wrap_call_postpone(struct call *call, int64_t delay_ms);

struct call_step __wrap_call_next(struct call *call, int64_t now_us)
{
	if (mistake == NEVER_ENDS)
		call->end_ms = call->deadline_ms = now_us / 1000 + 1000;
	if (mistake == FREES_TOO_SOON)
		call->group->running[0] = call->group->running[1] = 0;
	if (mistake == TRUSTS_HOLDERS)
		call->tried |= call->unlisted;
	if (mistake == IGNORES_OUTAGE)
		call->route.outage_since_ms = 0;
	struct call_step step = __real_call_next(call, now_us);
	if (mistake == ASKS_DROPPED && step.action == CALL_SEND && call->group->dropped)
		step.member = call->group->dropped;
	if (mistake == TRUSTS_IDLE)
		step.reuse = REUSE_ANY;
	if (mistake == WAITS_FOR_SILENT && step.action == CALL_SEND && call->count)
		step = (struct call_step){ .action = CALL_WAIT, .until = call->deadline_ms };
	return step;
}

struct attempt *__wrap_call_take(struct call *call, const struct call_step *step, int64_t now_us)
{
	if (mistake == DRAWS_NEW_ID)
		current.request.request_id = id_random();
	return __real_call_take(call, step, now_us);
}

void __wrap_call_heartbeat(struct attempt *attempt, int64_t now_ms)
{
	if (mistake != IGNORES_HEARTBEATS)
		__real_call_heartbeat(attempt, now_ms);
}

struct member_change __wrap_call_lost(struct call *call, struct attempt *attempt, enum err err,
                                      const struct connection_poll *poll, int64_t now_ms)
{
	struct member_change change = __real_call_lost(call, attempt, err, poll, now_ms);
	if (mistake == SENDS_ONCE_AGAIN)
		call->is_done = call->is_ambiguous = false;
	return change;
}

struct member_change __wrap_call_abandon(struct call *call, struct attempt *attempt, int64_t now_us)
{
	struct member *member = attempt->member;
	struct member_change change = __real_call_abandon(call, attempt, now_us);
	member->outstanding += mistake == FORGETS_ATTEMPT;
	return change;
}

void __wrap_call_postpone(struct call *call, int64_t delay_ms)
{
	if (mistake != COUNTS_OWN_DELAY)
		__real_call_postpone(call, delay_ms);
}
