/* Calls with a resident key, step by step and on a clock of their own. */
#include "ha/call.h"
#include "common/base/array.h"
#include "tests/check.h"
#include "tests/unit/ha/holder_replies.h"
#include "tests/unit/ha/requests.h"

#define COMMAND_MS 20000
#define TPM_MS 33
#define CALLERS_MAX 48

enum { A, B, C, MEMBERS };

static struct group group;
static struct member members[MEMBERS];
static struct holder_hint hint;
static struct call one;
static int64_t now_ms;

/* The state of the cluster: the members that serve the key, those that the directory lists, and
 * those that cannot be reached. */
static const char *serving, *listed, *down;
static unsigned requests[MEMBERS];

static void start(const char *holders)
{
	static const char *const names[] = { "a", "b", "c" };

	group = (struct group){ .count = MEMBERS,
		                .lock = PTHREAD_MUTEX_INITIALIZER,
		                .hedge_credit = HEDGE_CREDIT_MAX,
		                .chance = 1 };
	group.settings = (struct group_settings){ .command_ms = COMMAND_MS,
		                                  .may_hedge = true,
		                                  .hedge_least_ms = 20,
		                                  .hedge_most_ms = 200,
		                                  .recovery_retries = -1,
		                                  .recovery_interval_ms = 1000 };
	for (unsigned i = 0; i < MEMBERS; i++) {
		members[i] = (struct member){ .name = names[i], .bit = 1u << i };
		members[i].distance.least_us = 100;
		group.members[i] = &members[i];
		requests[i] = 0;
	}

	now_ms = 1000000;
	serving = listed = holders;
	down = "";

	Craton__KeyHolders *found = make_holders(holders);
	hint = (struct holder_hint){ .members = 0 };
	group_note_holders(&group, &hint, found);
	craton__key_holders__free_unpacked(found, NULL);
}

static void begin(struct call *call, struct request request)
{
	request.hint = &hint;
	call_begin(call, &group, &request, now_ms);
}

static struct attempt *take(struct call *call, const struct call_step *step)
{
	CU_ASSERT_EQUAL_FATAL(step->action, CALL_SEND);
	struct attempt *attempt = call_take(call, step, now_ms * 1000);
	call_sent(call, attempt, CONNECTION_FRESH, now_ms * 1000);
	requests[step->member - members]++;
	return attempt;
}

/* Lets time pass until the call does something else than to wait. */
static struct call_step await_step(void)
{
	struct call_step step = call_next(&one, now_ms * 1000);
	while (step.action == CALL_WAIT) {
		CU_ASSERT_FATAL(step.until > now_ms);
		now_ms = step.until;
		step = call_next(&one, now_ms * 1000);
	}
	return step;
}

static struct attempt *await_attempt(void)
{
	struct call_step step = await_step();
	return take(&one, &step);
}

static Craton__Reply *make_reply(const struct attempt *attempt, Craton__Fault fault)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	craton__reply__init(reply);
	reply->fault = fault;
	reply->duty = attempt->member->duty;
	return reply;
}

/* Ends the attempt as the state of the cluster demands. */
static void answer(struct call *call, struct attempt *attempt)
{
	if (strstr(down, attempt->member->name)) {
		struct connection_poll poll = { .is_unsent = true };
		call_lost(call, attempt, ERR_CLOSED, &poll, now_ms);
		return;
	}

	Craton__Reply *reply = make_reply(attempt, CRATON__FAULT__FAULT_NONE);
	if (!strstr(serving, attempt->member->name)) {
		reply->fault = CRATON__FAULT__FAULT_BUSY;
		set_redirect_body(reply, listed);
	} else if (!request_is_mutation(call->kind)) {
		set_served_body(reply, listed);
	}
	call_replied(call, attempt, reply, false, now_ms * 1000);
}

static void answer_until_end(void)
{
	for (struct call_step step = await_step(); step.action != CALL_END; step = await_step()) {
		struct attempt *attempt = take(&one, &step);
		now_ms++;
		answer(&one, attempt);
	}

	while (one.count)
		call_abandon(&one, &one.attempts[0], now_ms * 1000);
}

/* Runs the call to its end. Returns ERR_BUSY if it ends with a fault. */
static enum err complete(void)
{
	answer_until_end();
	if (!one.reply)
		return one.err;

	bool is_served = one.reply->fault == CRATON__FAULT__FAULT_NONE;
	reply_free(one.reply);
	return is_served ? ERR_OK : ERR_BUSY;
}

static enum err sign(void)
{
	begin(&one, a_read());
	return complete();
}

static void sign_often(unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		CHECK_EQUAL(sign(), ERR_OK);
}

/* ---- the choice of a holder */

static void calls_are_shared_by_the_holders_alone(void)
{
	start("bc");
	sign_often(100);

	CHECK_EQUAL(requests[A], 0);
	CHECK_EQUAL(requests[B], 50);
	CHECK_EQUAL(requests[C], 50);
}

static void first_calls_of_processes_go_to_different_holders(void)
{
	for (uint32_t process = 0; process < MEMBERS; process++) {
		start("abc");
		group.chance = process << 16;
		sign_often(1);
		CHECK_EQUAL(requests[process], 1);
	}
}

static void redirect_corrects_the_list(void)
{
	start("a");
	serving = listed = "c";
	sign_often(10);

	CHECK_EQUAL(requests[A], 1);
	CHECK_EQUAL(requests[B], 0);
}

static void holder_that_no_list_names_is_found_and_remembered(void)
{
	start("");
	serving = "c";
	sign_often(10);

	CHECK_EQUAL(requests[A] + requests[B], 2);
}

static void gained_holder_gets_signatures(void)
{
	start("a");
	sign_often(10);
	serving = listed = "ab";
	sign_often(11);

	CHECK_EQUAL(requests[B], 5);
}

static void gained_holder_gets_derivations(void)
{
	start("a");
	serving = listed = "ac";
	for (unsigned i = 0; i < UNROUTED_MUTATION_PERIOD + 19; i++) {
		begin(&one, a_long_mutation());
		CHECK_EQUAL(complete(), ERR_OK);
	}

	CHECK_EQUAL(requests[B], 1);
	CHECK_EQUAL(requests[C], 10);
}

static void standby_draining_or_distant_holder_serves_if_it_is_the_only_one(void)
{
	static const struct {
		Craton__Duty duty;
		int64_t distance_us;
	} drawbacks[] = {
		{ CRATON__DUTY__DUTY_STANDBY, 100 },
		{ CRATON__DUTY__DUTY_DRAINING, 100 },
		{ CRATON__DUTY__DUTY_ACTIVE, 40000 },
	};

	for (size_t i = 0; i < COUNT(drawbacks); i++) {
		start("bc");
		members[C].duty = drawbacks[i].duty;
		members[C].distance.least_us = drawbacks[i].distance_us;
		sign_often(10);
		CHECK_EQUAL(requests[C], 0);

		serving = listed = "c";
		sign_often(10);
		CHECK_EQUAL(requests[C], 10);
		CHECK_EQUAL(requests[A], 0);
	}
}

static void holders_of_another_key_are_not_learned(void)
{
	start("a");
	hint.key = (struct id){ { 1 } };
	begin(&one, a_long_mutation());

	struct attempt *attempt = await_attempt();
	Craton__Reply *reply = make_reply(attempt, CRATON__FAULT__FAULT_BUSY);
	set_redirect_body(reply, "c");
	reply->holders->key = (ProtobufCBinaryData){ ID_SIZE, calloc(1, ID_SIZE) };
	call_replied(&one, attempt, reply, false, now_ms * 1000);

	CHECK_EQUAL(hint.members, members[A].bit);
	CHECK_EQUAL(complete(), ERR_OK);
}

/* ---- other keys */

static void redirect_leaves_the_member_in_use_for_other_keys(void)
{
	start("a");
	serving = listed = "b";
	sign_often(1);

	CHECK_EQUAL(requests[A], 1);
	CHECK_EQUAL(member_rank(&members[A], 0, now_ms), 0);
}

static void hung_token_is_hedged_and_does_not_affect_other_keys(void)
{
	start("ab");
	sign_often(10);
	int64_t began_ms = now_ms;

	begin(&one, a_read());
	const struct member *hung = await_attempt()->member;
	CHECK_EQUAL(hung->outstanding, 0);
	CHECK_EQUAL(complete(), ERR_OK);

	CHECK_EQUAL(now_ms - began_ms, group.settings.hedge_least_ms + 1);
	CHECK_EQUAL(requests[C], 0);
	CHECK_EQUAL(member_rank(hung, 0, now_ms), 0);
	CHECK_EQUAL(hung->latency_us, 0);
	CHECK_EQUAL(hung->distance.each_us, 0);
	CHECK_EQUAL(hung->resident.outstanding, 0);
}

static void hung_token_gets_few_calls(void)
{
	start("ab");
	for (unsigned i = 0; i < 300; i++) {
		begin(&one, a_read());
		struct attempt *attempt = await_attempt();
		now_ms++;
		if (attempt->member != &members[A])
			answer(&one, attempt);
		CHECK_EQUAL(complete(), ERR_OK);
	}

	CHECK_EQUAL(requests[A], 3);
}

static void silent_holder_becomes_suspect(void)
{
	start("a");
	serving = listed = "ab";
	begin(&one, a_read());
	await_attempt();

	CHECK_EQUAL(complete(), ERR_OK);
	CU_ASSERT_TRUE(members[A].is_suspect);
}

/* ---- no holder */

static void call_without_a_holder_fails_after_one_round(void)
{
	start("");
	CHECK_EQUAL(sign(), ERR_CLOSED);
	CHECK_EQUAL(requests[A] + requests[B] + requests[C], MEMBERS);
	CHECK_EQUAL(group.total_losses, 0);

	serving = listed = "b";
	CHECK_EQUAL(sign(), ERR_OK);
}

static void lost_holder_is_probed_once_before_calls_fail(void)
{
	start("a");
	down = "a";
	CHECK_EQUAL(sign(), ERR_CLOSED);
	CHECK_EQUAL(requests[A], 2);

	CHECK_EQUAL(sign(), ERR_CLOSED);
	CHECK_EQUAL(requests[A], 2);
}

static void holder_that_returned_unnoticed_takes_over(void)
{
	start("ab");
	down = "a";
	sign_often(4);
	CU_ASSERT_TRUE(members[A].is_lost);

	down = "";
	serving = listed = "a";
	CHECK_EQUAL(sign(), ERR_OK);
}

/* Returns the whole seconds after which a signature has failed. */
static int64_t time_failure(void)
{
	int64_t began_ms = now_ms;
	CHECK_EQUAL(sign(), ERR_CLOSED);
	return (now_ms - began_ms) / 1000;
}

static void recovery_wait_counts_from_the_beginning_of_each_outage(void)
{
	start("");
	group.settings.recovery_wait_ms = group.settings.outage_ms = 30000;
	CHECK_EQUAL(time_failure(), 30);
	CHECK_EQUAL(time_failure(), 0);

	serving = "a";
	sign_often(1);
	serving = "";
	CHECK_EQUAL(time_failure(), 30);

	now_ms += 3600000;
	CHECK_EQUAL(time_failure(), 30);
}

static void outage_begins_again_after_a_pause_longer_than_the_recovery_wait(void)
{
	start("");
	group.count = 1; /* the first reply of a call shows the outage */
	group.settings.recovery_wait_ms = group.settings.outage_ms = 30000;
	CHECK_EQUAL(time_failure(), 30);

	const int64_t reply_ms = 1;
	now_ms = hint.outage_seen_ms + 30000 - reply_ms;
	CHECK_EQUAL(time_failure(), 0);
	now_ms = hint.outage_seen_ms + 30001 - reply_ms;
	CHECK_EQUAL(time_failure(), 30);
}

static void member_that_names_itself_is_awaited_until_the_deadline(void)
{
	start("a");
	serving = "";
	CHECK_EQUAL(time_failure(), COMMAND_MS / 1000);
}

static struct member *create_no_member(const struct member_source *source,
                                       const struct client_member *node)
{
	(void)source;
	(void)node;
	return NULL;
}

static void unknown_holder_is_awaited_only_while_a_member_list_is_due(void)
{
	start("d");
	CHECK_EQUAL(time_failure(), 0);

	int64_t planned_ms = now_ms + 900;
	group.membership.source.create = create_no_member;
	group.membership.told = 1;
	group.membership.ask_at_ms = planned_ms;
	CHECK_EQUAL(time_failure(), COMMAND_MS / 1000);
	CU_ASSERT(group.membership.ask_at_ms < planned_ms);
}

static void refusal_or_inability_of_the_only_holder_is_the_result(void)
{
	static const Craton__Fault faults[] = { CRATON__FAULT__FAULT_NONE,
		                                CRATON__FAULT__FAULT_UNABLE };

	for (size_t i = 0; i < COUNT(faults); i++) {
		start("a");
		begin(&one, a_read());
		struct attempt *attempt = await_attempt();
		Craton__Reply *reply = make_reply(attempt, faults[i]);
		reply->rv = CKR_MECHANISM_INVALID;
		reply->may_differ = faults[i] == CRATON__FAULT__FAULT_NONE;
		call_replied(&one, attempt, reply, false, now_ms * 1000);
		answer_until_end();

		CU_ASSERT_PTR_EQUAL_FATAL(one.reply, reply);
		CHECK_EQUAL(reply->fault, faults[i]);
		CHECK_EQUAL(requests[B], 1);
		reply_free(reply);
	}
}

static void refusal_waits_for_a_holder_that_will_serve_soon(void)
{
	start("ab");
	serving = "";
	begin(&one, a_read());

	struct attempt *attempt = await_attempt();
	Craton__Reply *refusal = make_reply(attempt, CRATON__FAULT__FAULT_NONE);
	refusal->rv = CKR_MECHANISM_INVALID;
	refusal->may_differ = true;
	call_replied(&one, attempt, refusal, false, now_ms * 1000);
	while (requests[B] < 3)
		answer(&one, await_attempt());

	serving = "b";
	answer_until_end();
	CHECK_EQUAL(one.reply->rv, CKR_OK);
	reply_free(one.reply);
}

static void redirect_in_a_multipart_operation_counts_as_the_loss_of_its_member(void)
{
	struct multipart multipart = { .member = &members[A], .is_repeatable = true };
	struct request request = a_read();
	request.multipart = &multipart;
	start("ab");
	serving = listed = "b";
	begin(&one, request);

	CHECK_EQUAL(complete(), ERR_CLOSED);
	CHECK_EQUAL(requests[B], 0);
	CHECK_EQUAL(hint.members, members[B].bit);
}

/* ---- tokens that do one slow signature at a time */

/* A thread of the application, and the times at which the tokens finish its attempts. */
struct slow_caller {
	struct call call;
	int64_t done_at_ms[MEMBERS];
};

/* Performs the caller's steps of this millisecond. Returns true if it has got a signature. */
static bool step_caller(struct slow_caller *caller, int64_t free_at_ms[MEMBERS])
{
	struct call *call = &caller->call;
	for (size_t i = 0; i < call->count && !call->is_done; i++) {
		struct attempt *attempt = &call->attempts[i];
		if (now_ms >= caller->done_at_ms[attempt->member - members])
			answer(call, attempt);
		else if (now_ms - attempt->sent_us / 1000 >= HEARTBEAT_FIRST_MS)
			call_heartbeat(attempt, now_ms);
	}

	bool is_done = call->is_done;
	if (is_done) {
		while (call->count)
			call_abandon(call, &call->attempts[0], now_ms * 1000);
		reply_free(call->reply);
		begin(call, a_read());
	}

	struct call_step step = call_next(call, now_ms * 1000);
	if (step.action == CALL_WAIT)
		return is_done;

	/* A signature takes up to 10 ms more or less than usual. */
	size_t token = (size_t)(take(call, &step)->member - members);
	if (free_at_ms[token] < now_ms)
		free_at_ms[token] = now_ms;
	free_at_ms[token] += TPM_MS - 10 + group.turn * group.turn % 1009 % 21;
	caller->done_at_ms[token] = free_at_ms[token];
	return is_done;
}

static void three_slow_tokens_are_kept_busy_without_hedges(void)
{
	static const size_t caller_counts[] = { 3, 4, 8, CALLERS_MAX };
	static struct slow_caller callers[CALLERS_MAX];

	for (size_t n = 0; n < COUNT(caller_counts); n++) {
		int64_t free_at_ms[MEMBERS] = { 0 };
		unsigned signatures = 0;
		start("abc");
		for (size_t i = 0; i < caller_counts[n]; i++)
			begin(&callers[i].call, a_read());

		/* One token makes 100 signatures in this time. */
		for (int64_t end_ms = now_ms + 100 * TPM_MS; now_ms < end_ms; now_ms++)
			for (size_t i = 0; i < caller_counts[n]; i++)
				signatures += step_caller(&callers[i], free_at_ms);

		printf("%zu callers: %u signatures\n", caller_counts[n], signatures);
		CU_ASSERT(signatures >= 285);
		CHECK_EQUAL(requests[A] + requests[B] + requests[C], signatures + caller_counts[n]);
	}
}

/* ---- the object cache */

static void versions_of_a_resident_key_share_one_hint(void)
{
	struct objects *objects = objects_create();
	struct id id = { { 1 } };
	Craton__KeyHolders holders = CRATON__KEY_HOLDERS__INIT;
	Craton__ObjectBrief brief = CRATON__OBJECT_BRIEF__INIT;
	brief.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };

	brief.holders = &holders;
	struct object *first = objects_look_up(objects, objects_learn(objects, &brief, 1));
	brief.holders = NULL;
	struct object *second = objects_look_up(objects, objects_learn(objects, &brief, 2));
	id.bytes[0]++;
	struct object *sealed = objects_look_up(objects, objects_learn(objects, &brief, 2));

	CU_ASSERT_PTR_NOT_NULL(first->hint);
	CU_ASSERT_PTR_EQUAL(second->hint, first->hint);
	CU_ASSERT_PTR_NULL(sealed->hint);

	object_release(first);
	object_release(second);
	object_release(sealed);
	objects_destroy(objects);
}

TESTS("holder_route", SAY(calls_are_shared_by_the_holders_alone),
      SAY(first_calls_of_processes_go_to_different_holders), SAY(redirect_corrects_the_list),
      SAY(holder_that_no_list_names_is_found_and_remembered), SAY(gained_holder_gets_signatures),
      SAY(gained_holder_gets_derivations),
      SAY(standby_draining_or_distant_holder_serves_if_it_is_the_only_one),
      SAY(holders_of_another_key_are_not_learned),
      SAY(redirect_leaves_the_member_in_use_for_other_keys),
      SAY(hung_token_is_hedged_and_does_not_affect_other_keys), SAY(hung_token_gets_few_calls),
      SAY(silent_holder_becomes_suspect), SAY(call_without_a_holder_fails_after_one_round),
      SAY(lost_holder_is_probed_once_before_calls_fail),
      SAY(holder_that_returned_unnoticed_takes_over),
      SAY(recovery_wait_counts_from_the_beginning_of_each_outage),
      SAY(member_that_names_itself_is_awaited_until_the_deadline),
      SAY(unknown_holder_is_awaited_only_while_a_member_list_is_due),
      SAY(refusal_or_inability_of_the_only_holder_is_the_result),
      SAY(refusal_waits_for_a_holder_that_will_serve_soon),
      SAY(redirect_in_a_multipart_operation_counts_as_the_loss_of_its_member),
      SAY(three_slow_tokens_are_kept_busy_without_hedges),
      SAY(versions_of_a_resident_key_share_one_hint),
      SAY(outage_begins_again_after_a_pause_longer_than_the_recovery_wait))
