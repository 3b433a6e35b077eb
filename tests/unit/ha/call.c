/* call_next step by step, on a clock of its own. */
#include "ha/call.h"
#include "tests/check.h"
#include "tests/unit/ha/requests.h"
#include "common/cryptoki/cryptoki.h"
#include "common/cryptoki/key/kmip_head.h"
#include <stdlib.h>
#include <string.h>

#define COMMAND_MS 20000

static struct group group;
static struct member members[3];
static struct call one;
static int64_t now_ms;

/* Of `count` members the first is asked first. Each usually replies within a millisecond. */
static void start(size_t count)
{
	memset(&group, 0, sizeof group);
	memset(members, 0, sizeof members);
	now_ms = 1000000;
	group.settings = (struct group_settings){ .command_ms = COMMAND_MS,
		                                  .may_hedge = true,
		                                  .hedge_least_ms = 20,
		                                  .hedge_most_ms = 200,
		                                  .recovery_retries = -1,
		                                  .recovery_interval_ms = 1000 };
	group.count = count;
	group.hedge_credit = HEDGE_CREDIT_MAX;
	group.chance = 1;
	for (unsigned i = 0; i < count; i++) {
		members[i] = (struct member){ .name = "m",
			                      .bit = 1u << i,
			                      .latency_us = 1000 + i,
			                      .usual_us = 1000,
			                      .latency_at_ms = now_ms };
		group.members[i] = &members[i];
	}
}

static void begin(struct request request)
{
	call_begin(&one, &group, &request, now_ms);
}

static struct call_step next(void)
{
	return call_next(&one, now_ms * 1000);
}

/* The next attempt, sent on a connection in this state. */
static struct attempt *sends_to(struct member *member, enum connection_state state)
{
	struct call_step step = next();
	CU_ASSERT_EQUAL_FATAL(step.action, CALL_SEND);
	CU_ASSERT_PTR_EQUAL_FATAL(step.member, member);
	struct attempt *attempt = call_take(&one, &step, now_ms * 1000);
	call_sent(&one, attempt,
	          step.reuse == REUSE_ANY || state == CONNECTION_CONNECTING ? state
	                                                                    : CONNECTION_FRESH,
	          now_ms * 1000);
	return attempt;
}

/* Nothing happens until call_next wants something else than to wait. Gives how long that took. */
static int64_t waits(void)
{
	int64_t began_ms = now_ms;
	struct call_step step;
	while ((step = next()).action == CALL_WAIT) {
		CU_ASSERT_FATAL(step.until > now_ms && step.until < DEADLINE_NEVER);
		now_ms = step.until;
	}
	return now_ms - began_ms;
}

static void replies(struct attempt *attempt, Craton__Fault fault)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	craton__reply__init(reply);
	reply->fault = fault;
	call_replied(&one, attempt, reply, false, now_ms * 1000);
}

static void finish(void)
{
	while (one.count) {
		struct member *member = one.attempts[0].member;
		unsigned outstanding = member->outstanding;
		call_abandon(&one, &one.attempts[0], now_ms * 1000);
		CU_ASSERT_EQUAL(member->outstanding, outstanding - 1);
	}
	reply_free(one.reply);
}

/* Heartbeats come for so long. */
static void works(struct attempt *attempt, int64_t ms)
{
	for (int64_t end = now_ms + ms; now_ms < end; now_ms += 2000)
		call_heartbeat(attempt, now_ms);
	call_heartbeat(attempt, now_ms);
}

/* ---- when a second member is asked */

static void each_kind_of_request_has_its_time(void)
{
	static const struct {
		struct request (*make)(void);
		int64_t least_ms, most_ms;
	} kinds[] = {
		{ a_read, 20, 20 },
		{ a_short_mutation, HEARTBEAT_DUE_MS, HEARTBEAT_DUE_MS + 1 },
		{ a_long_mutation, SILENCE_MS, SILENCE_MS },
		{ a_stateful_signature, COMMAND_MS, COMMAND_MS },
	};
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		start(2);
		begin(kinds[i].make());
		sends_to(&members[0], CONNECTION_FRESH);
		int64_t waited_ms = waits();
		CU_ASSERT(waited_ms >= kinds[i].least_ms && waited_ms <= kinds[i].most_ms);
		CU_ASSERT_EQUAL(next().action,
		                kinds[i].make == a_stateful_signature ? CALL_END : CALL_SEND);
		finish();
	}
}

static void only_the_first_of_two_slow_connections_carries_the_request(void)
{
	start(2);
	group.hedge_credit = 0;
	begin(a_read());
	sends_to(&members[0], CONNECTION_CONNECTING);
	waits();
	sends_to(&members[1], CONNECTION_CONNECTING);

	CU_ASSERT_TRUE(call_connected(&one, &one.attempts[0], now_ms));
	call_sent(&one, &one.attempts[0], CONNECTION_FRESH, now_ms * 1000);
	CU_ASSERT_FALSE(call_connected(&one, &one.attempts[1], now_ms));
	CHECK_EQUAL(one.count, 1);

	/* The second member still takes over when the first is silent. */
	CHECK_EQUAL(waits(), HEARTBEAT_DUE_MS + 1);
	sends_to(&members[1], CONNECTION_FRESH);
	finish();
}

static void hedge_is_sent_on_its_new_connection(void)
{
	start(2);
	begin(a_read());
	sends_to(&members[0], CONNECTION_FRESH);
	waits();
	CU_ASSERT_TRUE(call_connected(&one, sends_to(&members[1], CONNECTION_CONNECTING), now_ms));
	finish();
}

static void busy_member_is_not_retried_while_another_works(void)
{
	start(2);
	begin(a_short_mutation());
	replies(sends_to(&members[0], CONNECTION_FRESH), CRATON__FAULT__FAULT_BUSY);
	call_heartbeat(sends_to(&members[1], CONNECTION_FRESH), now_ms);
	CU_ASSERT(waits() >= HEARTBEAT_MISSED_MS);
	finish();
}

/* Returns the time for which the call retries. */
static int64_t retry_at_busy_member(bool is_advancing)
{
	start(1);
	begin(a_read());
	int64_t begun_ms = now_ms;
	while (next().action == CALL_SEND) {
		Craton__Reply *reply = malloc(sizeof *reply);
		craton__reply__init(reply);
		reply->fault = CRATON__FAULT__FAULT_BUSY;
		reply->is_advancing = is_advancing;
		call_replied(&one, sends_to(&members[0], CONNECTION_FRESH), reply, false,
		             now_ms * 1000);
		waits();
	}
	finish();
	return now_ms - begun_ms;
}

static void busy_member_that_advances_is_retried_for_thirty_times_as_long(void)
{
	CHECK_EQUAL(retry_at_busy_member(false), COMMAND_MS);
	CHECK_EQUAL(retry_at_busy_member(true), 30 * COMMAND_MS);
}

/* Where many requests wait for one token, a second request only makes the queue longer. */
static void recent_slow_replies_delay_a_hedge(void)
{
	start(2);
	members[0].latency_us = 40000;
	members[1].latency_us = 50000;
	begin(a_read());
	sends_to(&members[0], CONNECTION_FRESH);
	CU_ASSERT_EQUAL(waits(), 120);
	finish();
}

static void distance_is_no_silence(void)
{
	start(2);
	members[0].usual_us = 150000;
	begin(a_short_mutation());
	sends_to(&members[0], CONNECTION_FRESH);
	CU_ASSERT_EQUAL(waits(), HEARTBEAT_DUE_MS + 150);
	finish();
	start(2);
	members[0].usual_us = 150000000; /* that was work */
	begin(a_short_mutation());
	sends_to(&members[0], CONNECTION_FRESH);
	CU_ASSERT_EQUAL(waits(), SILENCE_MS);
	finish();
}

static void connecting_is_no_silence(void)
{
	start(2);
	begin(a_short_mutation());
	struct attempt *attempt = sends_to(&members[0], CONNECTION_CONNECTING);
	now_ms += 200;
	CU_ASSERT(call_connected(&one, attempt, now_ms));
	call_sent(&one, attempt, CONNECTION_FRESH, now_ms * 1000);
	CU_ASSERT(waits() >= HEARTBEAT_DUE_MS);
	finish();
}

static struct request an_rsa_generation(void)
{
	static Craton__Mechanism mechanism;
	static Craton__GenerateKeyPair body = CRATON__GENERATE_KEY_PAIR__INIT;
	struct request request = REQUEST_INIT;

	craton__mechanism__init(&mechanism);
	mechanism.type = CKM_RSA_PKCS_KEY_PAIR_GEN;
	body.mechanism = &mechanism;
	request.message.body_case = CRATON__REQUEST__BODY_GENERATE_KEY_PAIR;
	request.message.generate_key_pair = &body;
	return request;
}

static void heartbeat_is_a_sign_of_life_for_two_and_a_half_seconds(void)
{
	start(2);
	begin(an_rsa_generation());
	struct attempt *attempt = sends_to(&members[0], CONNECTION_FRESH);
	now_ms += HEARTBEAT_FIRST_MS;
	call_heartbeat(attempt, now_ms);
	CU_ASSERT_EQUAL(waits(), HEARTBEAT_MISSED_MS);
	sends_to(&members[1], CONNECTION_FRESH);
	finish();
}

/* Sends `request` to the first member, whose token hangs. Returns the time until the next step. */
static int64_t wait_for_hung_token(struct request request)
{
	begin(request);
	struct attempt *attempt = sends_to(&members[0], CONNECTION_FRESH);
	now_ms += HEARTBEAT_FIRST_MS;
	call_heartbeat(attempt, now_ms);
	return HEARTBEAT_FIRST_MS + waits();
}

static void stalled_request_goes_to_a_standby_member_despite_heartbeats(void)
{
	struct request (*const kinds[])(void) = { a_read, a_short_mutation, a_long_mutation };
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		start(2);
		members[1].duty = CRATON__DUTY__DUTY_STANDBY;
		CHECK_EQUAL(wait_for_hung_token(kinds[i]()), STALL_MS + 3);
		replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NONE);
		finish();

		begin(kinds[i]());
		sends_to(&members[1], CONNECTION_FRESH);
		finish();
	}
}

static void stalled_request_is_not_hedged_without_credit_or_with_hedging_off(void)
{
	for (int is_off = 0; is_off <= 1; is_off++) {
		start(2);
		group.settings.may_hedge = !is_off;
		group.hedge_credit = is_off ? HEDGE_CREDIT_MAX : 0;
		CHECK_EQUAL(wait_for_hung_token(a_short_mutation()),
		            HEARTBEAT_FIRST_MS + HEARTBEAT_MISSED_MS);
		finish();
	}
}

/* ---- connections that were idle */

static void silent_idle_connection_is_replaced_for_every_kind_of_request(void)
{
	static struct request (*const kinds[])(void) = { a_read, a_short_mutation,
		                                         a_long_mutation };
	for (size_t i = 0; i < 3; i++) {
		start(1);
		begin(kinds[i]());
		sends_to(&members[0], CONNECTION_IDLE);
		CU_ASSERT(waits() <= HEARTBEAT_DUE_MS + 1);
		/* on a new connection */
		struct attempt *second = sends_to(&members[0], CONNECTION_IDLE);
		CU_ASSERT_FALSE(second->is_idle);
		CU_ASSERT(waits() > SILENCE_MS); /* and no third one at once */
		finish();
	}
}

static void once_only_request_does_not_go_out_on_an_idle_connection(void)
{
	start(1);
	begin(a_stateful_signature());
	CU_ASSERT_EQUAL(next().reuse, REUSE_FRESH);
	finish();
}

static void first_call_after_all_connections_were_forgotten_takes_less_than_a_second(void)
{
	static struct request (*const kinds[])(void) = { a_read, a_short_mutation,
		                                         a_long_mutation };
	for (size_t i = 0; i < 3; i++) {
		start(3);
		int64_t began_ms = now_ms;
		begin(kinds[i]());
		sends_to(&members[0], CONNECTION_IDLE);
		waits();
		struct call_step step = next();
		CU_ASSERT_EQUAL_FATAL(step.action, CALL_SEND);
		CU_ASSERT_NOT_EQUAL(step.reuse, REUSE_ANY);
		CU_ASSERT(now_ms - began_ms < SILENCE_MS / 2);
		finish();
	}
}

/* A firewall that fails over forgets connections that were just in use. */
static void call_gets_a_new_connection_when_all_fresh_ones_are_silent(void)
{
	static struct request (*const kinds[])(void) = { a_read, a_short_mutation,
		                                         a_long_mutation };
	for (size_t i = 0; i < 3; i++) {
		start(3);
		int64_t began_ms = now_ms;
		begin(kinds[i]());
		struct call_step step;
		while ((step = next()).action == CALL_SEND && step.reuse != REUSE_NONE) {
			sends_to(step.member, CONNECTION_FRESH);
			waits();
		}
		CU_ASSERT_EQUAL(step.action, CALL_SEND);
		CU_ASSERT(now_ms - began_ms <= 2 * SILENCE_MS);
		finish();
	}
}

/* An overloaded node may take too long to accept a connection while it works on others. */
static void member_heard_on_another_connection_is_not_lost_by_a_timeout(void)
{
	for (int is_heard = 0; is_heard < 2; is_heard++) {
		start(2);
		begin(a_read());
		struct attempt *attempt = sends_to(&members[0], CONNECTION_CONNECTING);
		now_ms += 2000;
		members[0].heard_at_ms = is_heard ? now_ms - 1 : 0;
		call_lost(&one, attempt, ERR_TIMEOUT, &(struct connection_poll){ 0 }, now_ms);
		CU_ASSERT_EQUAL(members[0].is_lost, !is_heard);
		finish();
	}
}

/* On a fast network, the previous reply often arrives in the millisecond of the next request. */
static void reply_before_the_request_does_not_excuse_a_timeout(void)
{
	for (int64_t later_ms = 0; later_ms < 2; later_ms++) {
		start(2);
		begin(a_read());
		struct attempt *attempt = sends_to(&members[0], CONNECTION_FRESH);
		members[0].heard_at_ms = now_ms + later_ms;
		now_ms += 2000;
		call_lost(&one, attempt, ERR_TIMEOUT, &(struct connection_poll){ 0 }, now_ms);
		CHECK_EQUAL(members[0].is_lost, !later_ms);
		finish();
	}
}

/* ---- until when */

static void long_work_that_fails_leaves_the_whole_time_once(void)
{
	start(1);
	begin(a_long_mutation());
	struct attempt *attempt = sends_to(&members[0], CONNECTION_FRESH);
	works(attempt, 3 * COMMAND_MS);
	replies(attempt, CRATON__FAULT__FAULT_NOT_SERVING);
	int64_t renewed_ms = now_ms + COMMAND_MS;
	CU_ASSERT_EQUAL(one.deadline_ms, renewed_ms);
	waits();
	attempt = sends_to(&members[0], CONNECTION_FRESH);
	works(attempt, COMMAND_MS / 2);
	replies(attempt, CRATON__FAULT__FAULT_NOT_SERVING);
	CU_ASSERT_EQUAL(one.deadline_ms, renewed_ms);
	finish();
}

static void worker_that_dies_or_falls_silent_leaves_the_whole_time(void)
{
	for (int is_silent = 0; is_silent < 2; is_silent++) {
		start(2);
		begin(a_long_mutation());
		struct attempt *attempt = sends_to(&members[0], CONNECTION_FRESH);
		works(attempt, 3 * COMMAND_MS);
		if (is_silent)
			now_ms += HEARTBEAT_MISSED_MS;
		else
			call_lost(&one, attempt, ERR_CLOSED, &(struct connection_poll){ 0 },
			          now_ms);
		sends_to(&members[1], CONNECTION_FRESH);
		CU_ASSERT_EQUAL(one.deadline_ms, now_ms + COMMAND_MS);
		finish();
	}
}

/* A member that is cut off sends heartbeats while it waits, but for that it was given its share of
 * the time. */
static void waiting_for_a_majority_wins_no_time(void)
{
	start(1);
	int64_t began_ms = now_ms;
	begin(a_long_mutation());
	for (int i = 0; i < 100 && next().action != CALL_END; i++) {
		struct attempt *attempt = sends_to(&members[0], CONNECTION_FRESH);
		works(attempt, attempt->timeout_ms);
		replies(attempt, CRATON__FAULT__FAULT_NO_MAJORITY);
		waits();
	}
	CU_ASSERT_EQUAL(next().action, CALL_END);
	CU_ASSERT(now_ms - began_ms <= COMMAND_MS + 2000);
	CU_ASSERT_PTR_NOT_NULL(one.reply);
	finish();
}

static void call_ends_after_thirty_times_its_time(void)
{
	start(2);
	int64_t began_ms = now_ms;
	begin(a_long_mutation());
	struct attempt *attempt = sends_to(&members[0], CONNECTION_FRESH);
	works(attempt, COMMANDS_MAX * COMMAND_MS);
	CU_ASSERT_EQUAL(next().action, CALL_END);
	CU_ASSERT_EQUAL(one.err, ERR_TIMEOUT);
	CU_ASSERT(now_ms - began_ms >= COMMANDS_MAX * COMMAND_MS);
	finish();
}

/* ---- which member */

static void one_call_at_a_time_probes_a_lost_member_where_there_is_no_thread(void)
{
	static struct call first;
	start(2);
	member_lose(&group, &members[1], ERR_CLOSED, now_ms);
	now_ms += 10 * group.settings.recovery_interval_ms;
	begin(a_read());
	sends_to(&members[1], CONNECTION_FRESH);
	first = one;
	recovery_hurry(&group, now_ms);
	begin(a_read());
	sends_to(&members[0], CONNECTION_FRESH);
	finish();
	one = first;
	finish();
}

/* Two that did so could give way to each other for ever. */
static void member_is_given_up_after_connecting_only_for_what_is_new(void)
{
	start(2);
	members[0].rest_ms = 1000; /* and now it is tried again */
	begin(a_read());
	struct attempt *attempt = sends_to(&members[0], CONNECTION_CONNECTING);
	CU_ASSERT(call_connected(&one, attempt, now_ms));
	members[0].duty = CRATON__DUTY__DUTY_STANDBY;
	CU_ASSERT_FALSE(call_connected(&one, attempt, now_ms));
	sends_to(&members[1], CONNECTION_FRESH);
	finish();
}

static void lost_member_that_is_due_replaces_one_that_failed_where_there_is_no_thread(void)
{
	start(3);
	member_lose(&group, &members[2], ERR_CLOSED, now_ms);
	members[2].probe_at_ms = now_ms + 1;
	begin(a_long_mutation());
	sends_to(&members[0], CONNECTION_FRESH);
	waits();
	struct attempt *second = sends_to(&members[1], CONNECTION_FRESH);
	call_heartbeat(&one.attempts[0], now_ms);
	replies(second, CRATON__FAULT__FAULT_NOT_SERVING);
	sends_to(&members[2], CONNECTION_FRESH);
	finish();
}

/* Of the member it tells nothing. */
static void stale_connection_is_no_probe_of_a_lost_member(void)
{
	start(1);
	member_lose(&group, &members[0], ERR_CLOSED, now_ms);
	begin(a_read());
	struct attempt *attempt = sends_to(&members[0], CONNECTION_IDLE);
	call_lost(&one, attempt, ERR_CLOSED, &(struct connection_poll){ .is_stale = true }, now_ms);
	sends_to(&members[0], CONNECTION_FRESH);
	finish();
}

/* ---- members out of contact */

static void begin_search(size_t member_count)
{
	static Craton__Find body = CRATON__FIND__INIT;
	struct request request = REQUEST_INIT;
	request.message.body_case = CRATON__REQUEST__BODY_FIND;
	request.message.find = &body;
	start(member_count);
	begin(request);
}

static void replies_stale(struct attempt *attempt, uint64_t index)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	craton__reply__init(reply);
	reply->may_be_stale = true;
	reply->index = index;
	call_replied(&one, attempt, reply, false, now_ms * 1000);
}

static void expect_result(bool may_be_stale, uint64_t index)
{
	CU_ASSERT_EQUAL_FATAL(next().action, CALL_END);
	CU_ASSERT_EQUAL(one.reply->fault, CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(one.reply->may_be_stale, may_be_stale);
	CU_ASSERT_EQUAL(one.reply->index, index);
	finish();
}

static void stale_reply_to_a_hedge_does_not_end_a_search(void)
{
	begin_search(2);
	struct attempt *slow = sends_to(&members[0], CONNECTION_FRESH);
	waits();
	replies_stale(sends_to(&members[1], CONNECTION_FRESH), 0);
	CU_ASSERT_EQUAL(next().action, CALL_WAIT);
	replies(slow, CRATON__FAULT__FAULT_NONE);
	expect_result(false, 0);
}

static void search_without_a_member_in_contact_takes_the_newest_reply(void)
{
	begin_search(3);
	replies_stale(sends_to(&members[0], CONNECTION_FRESH), 5);
	replies_stale(sends_to(&members[1], CONNECTION_FRESH), 7);
	replies_stale(sends_to(&members[2], CONNECTION_FRESH), 6);
	expect_result(true, 7);
}

static void search_takes_a_stale_reply_when_other_members_fail(void)
{
	begin_search(3);
	replies_stale(sends_to(&members[0], CONNECTION_FRESH), 5);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NOT_SERVING);
	sends_to(&members[2], CONNECTION_CONNECTING);
	CU_ASSERT_EQUAL(waits(), SILENCE_MS);
	expect_result(true, 5);
}

static void read_of_a_kmip_record_prefers_a_member_in_contact(void)
{
	Craton__GetAttributes body = CRATON__GET_ATTRIBUTES__INIT;
	struct request request = REQUEST_INIT;
	body.types = &(uint64_t){ CKA_CRATON_KMIP };
	body.n_types = 1;
	request.message.body_case = BODY(GET_ATTRIBUTES);
	request.message.get_attributes = &body;
	start(2);
	begin(request);
	replies_stale(sends_to(&members[0], CONNECTION_FRESH), 0);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NONE);
	expect_result(false, 0);
}

static void use_of_a_key_takes_a_stale_reply_at_once(void)
{
	start(2);
	begin(a_read());
	replies_stale(sends_to(&members[0], CONNECTION_FRESH), 5);
	expect_result(true, 5);
}

static void begin_barrier(size_t member_count, bool is_look)
{
	static Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;
	struct request request = REQUEST_INIT;
	body.is_barrier = true;
	request.message.body_case = CRATON__REQUEST__BODY_SLOT_INFO;
	request.message.slot_info = &body;
	request.is_look = is_look;
	start(member_count);
	begin(request);
}

static void barrier_waits_for_a_member_in_contact(void)
{
	begin_barrier(1, false);
	replies_stale(sends_to(&members[0], CONNECTION_FRESH), 0);
	CU_ASSERT(waits() > 0);
	replies(sends_to(&members[0], CONNECTION_FRESH), CRATON__FAULT__FAULT_NONE);
	expect_result(false, 0);
}

static void barrier_that_does_not_wait_tries_each_member_once(void)
{
	begin_barrier(3, true);
	replies_stale(sends_to(&members[0], CONNECTION_FRESH), 0);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_BEHIND);
	replies(sends_to(&members[2], CONNECTION_FRESH), CRATON__FAULT__FAULT_NO_MAJORITY);
	CU_ASSERT_EQUAL_FATAL(next().action, CALL_END);
	CU_ASSERT_EQUAL(one.reply->fault, CRATON__FAULT__FAULT_NO_MAJORITY);
	finish();
}

/* ---- tokens that differ */

static void member_whose_token_is_unable_is_asked_once(void)
{
	start(2);
	begin(a_read());
	replies(sends_to(&members[0], CONNECTION_FRESH), CRATON__FAULT__FAULT_UNABLE);
	CU_ASSERT_EQUAL(members[0].rests_until_ms, 0);
	CU_ASSERT_EQUAL(members[0].latency_us, 1000);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NOT_SERVING);
	waits();
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(next().action, CALL_END);
	CU_ASSERT_EQUAL(one.reply->fault, CRATON__FAULT__FAULT_NONE);
	finish();
}

static void call_ends_at_once_when_no_member_is_able(void)
{
	start(2);
	begin(a_long_mutation());
	int64_t began_ms = now_ms;
	replies(sends_to(&members[0], CONNECTION_FRESH), CRATON__FAULT__FAULT_UNABLE);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_UNABLE);
	CU_ASSERT_EQUAL(next().action, CALL_END);
	CU_ASSERT_EQUAL(now_ms, began_ms);
	CU_ASSERT_EQUAL(one.reply->fault, CRATON__FAULT__FAULT_UNABLE);
	finish();
}

static void reply_with_refusal(struct member *member, CK_RV rv)
{
	struct attempt *attempt = sends_to(member, CONNECTION_FRESH);
	Craton__Reply *reply = malloc(sizeof *reply);
	craton__reply__init(reply);
	reply->rv = rv;
	reply->may_differ = true;
	call_replied(&one, attempt, reply, false, now_ms * 1000);
}

static void expect_end_with(CK_RV rv)
{
	CU_ASSERT_EQUAL_FATAL(next().action, CALL_END);
	CHECK_EQUAL(one.reply->fault, CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(one.reply->rv, rv);
	finish();
}

static void call_that_one_token_refuses_goes_to_another(void)
{
	start(3);
	begin(a_read());
	reply_with_refusal(&members[0], CKR_MECHANISM_PARAM_INVALID);
	CHECK_EQUAL(members[0].rests_until_ms, 0);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NONE);
	expect_end_with(CKR_OK);
}

static void code_of_unable_members_is_the_result_once_all_have_replied(void)
{
	start(2);
	begin(a_read());
	for (size_t i = 0; i < 2; i++) {
		struct attempt *attempt = sends_to(&members[i], CONNECTION_FRESH);
		Craton__Reply *reply = malloc(sizeof *reply);
		craton__reply__init(reply);
		reply->fault = CRATON__FAULT__FAULT_UNABLE;
		reply->rv = CKR_WRAPPED_KEY_INVALID;
		reply->may_differ = true;
		call_replied(&one, attempt, reply, false, now_ms * 1000);
	}
	expect_end_with(CKR_WRAPPED_KEY_INVALID);
}

static void most_telling_refusal_is_the_result_in_any_order(void)
{
	static const CK_RV codes[] = { CKR_GENERAL_ERROR, CKR_MECHANISM_PARAM_INVALID,
		                       CKR_KEY_SIZE_RANGE };
	for (size_t first = 0; first < 3; first++) {
		start(3);
		begin(a_long_mutation());
		for (size_t i = 0; i < 3; i++)
			reply_with_refusal(&members[i], codes[(first + i) % 3]);
		expect_end_with(CKR_KEY_SIZE_RANGE);
	}
}

static void reply_without_room(struct attempt *attempt)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	craton__reply__init(reply);
	reply->rv = CKR_DEVICE_MEMORY;
	call_replied(&one, attempt, reply, false, now_ms * 1000);
}

static void lack_of_room_waits_for_the_other_attempt(void)
{
	start(2);
	begin(a_long_mutation());
	sends_to(&members[0], CONNECTION_FRESH);
	now_ms += 1000;
	sends_to(&members[1], CONNECTION_FRESH);
	reply_without_room(&one.attempts[0]);
	CU_ASSERT_FATAL(next().action != CALL_END);
	replies(&one.attempts[0], CRATON__FAULT__FAULT_NONE);
	expect_end_with(CKR_OK);
}

/* The first of two members is silent, and the second has no room. */
static void begin_without_room(enum connection_state first)
{
	start(2);
	begin(a_short_mutation());
	sends_to(&members[0], first)->is_new = true;
	waits();
	reply_without_room(sends_to(&members[1], CONNECTION_FRESH));
}

static void lack_of_room_waits_for_a_silent_member(void)
{
	begin_without_room(CONNECTION_FRESH);
	CU_ASSERT_EQUAL_FATAL(next().action, CALL_WAIT);
	replies(&one.attempts[0], CRATON__FAULT__FAULT_NONE);
	expect_end_with(CKR_OK);
	begin_without_room(CONNECTION_FRESH);
	CU_ASSERT_EQUAL_FATAL(next().action, CALL_WAIT);
	reply_without_room(&one.attempts[0]);
	expect_end_with(CKR_DEVICE_MEMORY);
}

static void lack_of_room_waits_for_no_member_without_the_request(void)
{
	begin_without_room(CONNECTION_CONNECTING);
	expect_end_with(CKR_DEVICE_MEMORY);
}

static void member_without_room_is_asked_again_while_another_is_silent(void)
{
	begin_without_room(CONNECTION_FRESH);
	waits();
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NONE);
	expect_end_with(CKR_OK);
}

static void outcome_is_unknown_if_a_member_stays_silent_beside_one_without_room(void)
{
	begin_without_room(CONNECTION_FRESH);
	for (waits(); next().action == CALL_SEND; waits()) {
		reply_without_room(sends_to(&members[1], CONNECTION_FRESH));
		now_ms += 1000; /* the time is up with a refusal at hand */
	}
	CU_ASSERT_EQUAL(next().action, CALL_END);
	CU_ASSERT_PTR_NULL(one.reply);
	CHECK_EQUAL(one.err, ERR_TIMEOUT);
	finish();
}

static void lack_of_room_is_no_result_after_the_other_attempt_has_failed(void)
{
	begin_without_room(CONNECTION_FRESH);
	replies(&one.attempts[0], CRATON__FAULT__FAULT_NOT_SERVING);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NONE);
	expect_end_with(CKR_OK);
}

static void refusal_waits_for_no_member_that_cannot_serve(void)
{
	start(3);
	begin(a_read());
	reply_with_refusal(&members[0], CKR_DEVICE_ERROR);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NOT_SERVING);
	replies(sends_to(&members[2], CONNECTION_FRESH), CRATON__FAULT__FAULT_UNABLE);
	expect_end_with(CKR_DEVICE_ERROR);
}

static void refusal_is_no_result_of_a_mutation_that_may_have_been_committed_since(void)
{
	start(2);
	begin(a_long_mutation());
	reply_with_refusal(&members[0], CKR_ATTRIBUTE_VALUE_INVALID);
	replies(sends_to(&members[1], CONNECTION_FRESH), CRATON__FAULT__FAULT_NO_MAJORITY);
	replies(sends_to(&members[0], CONNECTION_FRESH), CRATON__FAULT__FAULT_NONE);
	expect_end_with(CKR_OK);
}

static void loss_of_all_members_extends_the_deadline_once(void)
{
	start(1);
	group.has_thread = true;
	group.settings.outage_ms = 3600000;
	begin(a_read());
	CU_ASSERT_EQUAL(next().action, CALL_SEND);
	CU_ASSERT_EQUAL(one.deadline_ms, now_ms + COMMAND_MS);
	members[0].is_lost = true;
	group.lost_count = 1;
	CU_ASSERT_EQUAL(next().action, CALL_RECOVER);
	CU_ASSERT_EQUAL(next().until, now_ms + COMMAND_MS + 3600000);
	now_ms += 3600000;
	members[0].is_lost = false;
	group.lost_count = 0;
	call_recovered(&one, true, now_ms);
	CU_ASSERT_EQUAL(next().action, CALL_SEND);
	finish();
}

static enum err welcome_member(struct id cluster, uint64_t era)
{
	Craton__HelloReply hello = CRATON__HELLO_REPLY__INIT;
	Craton__Reply reply = CRATON__REPLY__INIT;
	struct member_change change = { 0 };
	hello.cluster = (ProtobufCBinaryData){ ID_SIZE, cluster.bytes };
	hello.era = era;
	reply.index = era;
	reply.hello = &hello;
	return member_welcome(&group, &members[0], &(struct connection_poll){ .reply = &reply },
	                      now_ms, &change);
}

static void member_of_an_earlier_era_or_with_another_cluster_id_is_refused(void)
{
	const struct id cluster = { { 7, 7 } };
	start(1);
	CU_ASSERT_EQUAL(welcome_member(cluster, 2), ERR_OK);
	CU_ASSERT_EQUAL(welcome_member(cluster, 1), ERR_REFUSED);
	for (size_t i = 0; i < ID_SIZE; i++) {
		struct id other = cluster;
		other.bytes[i] ^= 1;
		CU_ASSERT_EQUAL(welcome_member(other, 3), ERR_REFUSED);
	}
	CU_ASSERT_EQUAL(welcome_member(cluster, 2), ERR_OK);
}

static void only_an_index_of_a_single_member_is_taken_back(void)
{
	start(3);
	members[2].index = group.index_seen = 1000;
	members[1].index = 7;

	members_refute_index(&group, 7);
	CHECK_EQUAL(group.index_seen, 1000);

	members_refute_index(&group, 1000);
	CHECK_EQUAL(group.index_seen, 7);
	CU_ASSERT_TRUE(members[2].has_false_index);
}

static void era_above_the_index_of_its_member_is_not_adopted(void)
{
	Craton__HelloReply hello = CRATON__HELLO_REPLY__INIT;
	Craton__Reply reply = CRATON__REPLY__INIT;
	struct connection_poll welcome = { .reply = &reply };
	struct member_change change = { 0 };
	hello.era = 5;
	reply.index = 4;
	reply.hello = &hello;

	start(1);
	CHECK_EQUAL(member_welcome(&group, &members[0], &welcome, now_ms, &change), ERR_MALFORMED);
	CHECK_EQUAL(group.era, 0);
}

TESTS("ha call", SAY(era_above_the_index_of_its_member_is_not_adopted),
      SAY(only_an_index_of_a_single_member_is_taken_back),
      SAY(loss_of_all_members_extends_the_deadline_once),
      SAY(stale_reply_to_a_hedge_does_not_end_a_search),
      SAY(search_without_a_member_in_contact_takes_the_newest_reply),
      SAY(search_takes_a_stale_reply_when_other_members_fail),
      SAY(barrier_waits_for_a_member_in_contact),
      SAY(barrier_that_does_not_wait_tries_each_member_once),
      SAY(use_of_a_key_takes_a_stale_reply_at_once),
      SAY(read_of_a_kmip_record_prefers_a_member_in_contact),
      SAY(member_whose_token_is_unable_is_asked_once),
      SAY(call_ends_at_once_when_no_member_is_able), SAY(each_kind_of_request_has_its_time),
      SAY(recent_slow_replies_delay_a_hedge), SAY(distance_is_no_silence),
      SAY(code_of_unable_members_is_the_result_once_all_have_replied),
      SAY(call_that_one_token_refuses_goes_to_another),
      SAY(most_telling_refusal_is_the_result_in_any_order),
      SAY(lack_of_room_waits_for_the_other_attempt),
      SAY(refusal_waits_for_no_member_that_cannot_serve),
      SAY(lack_of_room_waits_for_a_silent_member),
      SAY(lack_of_room_waits_for_no_member_without_the_request),
      SAY(member_without_room_is_asked_again_while_another_is_silent),
      SAY(outcome_is_unknown_if_a_member_stays_silent_beside_one_without_room),
      SAY(lack_of_room_is_no_result_after_the_other_attempt_has_failed),
      SAY(refusal_is_no_result_of_a_mutation_that_may_have_been_committed_since),
      SAY(connecting_is_no_silence), SAY(heartbeat_is_a_sign_of_life_for_two_and_a_half_seconds),
      SAY(stalled_request_goes_to_a_standby_member_despite_heartbeats),
      SAY(stalled_request_is_not_hedged_without_credit_or_with_hedging_off),
      SAY(silent_idle_connection_is_replaced_for_every_kind_of_request),
      SAY(once_only_request_does_not_go_out_on_an_idle_connection),
      SAY(first_call_after_all_connections_were_forgotten_takes_less_than_a_second),
      SAY(call_gets_a_new_connection_when_all_fresh_ones_are_silent),
      SAY(member_heard_on_another_connection_is_not_lost_by_a_timeout),
      SAY(long_work_that_fails_leaves_the_whole_time_once),
      SAY(worker_that_dies_or_falls_silent_leaves_the_whole_time),
      SAY(waiting_for_a_majority_wins_no_time), SAY(call_ends_after_thirty_times_its_time),
      SAY(one_call_at_a_time_probes_a_lost_member_where_there_is_no_thread),
      SAY(member_is_given_up_after_connecting_only_for_what_is_new),
      SAY(lost_member_that_is_due_replaces_one_that_failed_where_there_is_no_thread),
      SAY(stale_connection_is_no_probe_of_a_lost_member),
      SAY(only_the_first_of_two_slow_connections_carries_the_request),
      SAY(hedge_is_sent_on_its_new_connection), SAY(busy_member_is_not_retried_while_another_works),
      SAY(busy_member_that_advances_is_retried_for_thirty_times_as_long),
      SAY(member_of_an_earlier_era_or_with_another_cluster_id_is_refused),
      SAY(reply_before_the_request_does_not_excuse_a_timeout))
