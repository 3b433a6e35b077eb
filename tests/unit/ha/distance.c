/* The choice of a site, step by step on a clock of its own. */
#include "ha/call.h"
#include "tests/check.h"
#include "tests/unit/ha/requests.h"

#define NEAR_US 200
#define FAR_US 40000
#define SECOND_US 1000000
#define THREADS_MAX 32

enum { FAR, FAR_TOO, NEAR, NEAR_TOO, MEMBERS };

static struct group group;
static struct member members[MEMBERS];
static int64_t now_us;
static unsigned served[MEMBERS];

/* The far members come first. */
static void start_group(size_t count)
{
	group = (struct group){ .count = count,
		                .has_thread = true,
		                .hedge_credit = HEDGE_CREDIT_MAX,
		                .measure_at_ms = DEADLINE_NEVER };
	group.settings = (struct group_settings){ .command_ms = 20000,
		                                  .may_hedge = true,
		                                  .hedge_least_ms = 20,
		                                  .hedge_most_ms = 200,
		                                  .recovery_retries = -1,
		                                  .recovery_interval_ms = 1000,
		                                  .may_start_threads = true };
	now_us = 1000LL * SECOND_US;
	for (unsigned i = 0; i < MEMBERS; i++) {
		members[i] = (struct member){ .name = "m",
			                      .bit = 1U << i,
			                      .distance.least_us = i < NEAR ? FAR_US : NEAR_US };
		group.members[i] = &members[i];
		served[i] = 0;
	}
}

static long send_attempt(struct call *call, enum connection_state state)
{
	struct call_step step = call_next(call, now_us);
	CU_ASSERT_EQUAL_FATAL(step.action, CALL_SEND);
	call_sent(call, call_take(call, &step, now_us), state, now_us);
	return step.member - members;
}

static long begin_call(struct call *call, struct request request, enum connection_state state)
{
	call_begin(call, &group, &request, now_us / 1000);
	return send_attempt(call, state);
}

static void end_call(struct call *call)
{
	Craton__Reply reply = CRATON__REPLY__INIT;
	served[call->attempts[0].member - members]++;
	call_replied(call, &call->attempts[0], &reply, false, now_us);
}

static long read_in(int64_t near_token_us, int64_t far_token_us)
{
	struct call call;
	long member = begin_call(&call, a_read(), CONNECTION_FRESH);
	now_us += member < NEAR ? FAR_US + far_token_us : NEAR_US + near_token_us;
	end_call(&call);
	return member;
}

static unsigned count_far(void)
{
	return served[FAR] + served[FAR_TOO];
}

/* For ten seconds. A serial token does one operation at a time. */
static void run_threads(size_t threads, int64_t token_us, bool is_serial)
{
	static struct call calls[THREADS_MAX];
	int64_t ends_us[THREADS_MAX] = { 0 }, free_us[MEMBERS] = { 0 };
	for (int64_t until_us = now_us + 10LL * SECOND_US; now_us < until_us; now_us += 100)
		for (size_t i = 0; i < threads; i++) {
			if (ends_us[i] > now_us)
				continue;
			if (ends_us[i])
				end_call(&calls[i]);
			long member = begin_call(&calls[i], a_read(), CONNECTION_FRESH);
			free_us[member] = (is_serial && free_us[member] > now_us ? free_us[member]
			                                                         : now_us) +
			                  token_us;
			ends_us[i] = free_us[member] + (member < NEAR ? FAR_US : NEAR_US);
		}
}

static void near_members_share_all_calls_at_any_rate(void)
{
	for (int64_t pause_us = 1; pause_us <= 100LL * SECOND_US; pause_us *= 10) {
		start_group(MEMBERS);
		for (int i = 0; i < 100; i++, now_us += pause_us)
			read_in(100, 100);
		CHECK_EQUAL(count_far(), 0);
		CU_ASSERT(served[NEAR] > 0 && served[NEAR_TOO] > 0);
	}
}

static void few_late_replies_send_no_call_far_away(void)
{
	start_group(NEAR + 1);
	for (int i = 0; i < 100; i++)
		read_in(i % 10 < 3 ? 150000 : 100, 100);
	CHECK_EQUAL(count_far(), 0);
}

static void slow_near_member_spills_over_and_is_tried_again(void)
{
	start_group(NEAR + 1);
	for (int i = 0; i < 200; i++)
		read_in(150000, 100);
	CU_ASSERT(count_far() > 170);
	now_us += 3LL * SECOND_US;
	for (int i = 0; i < 10; i++)
		CHECK_EQUAL(read_in(100, 100), NEAR);
}

static void slow_tokens_at_both_sites_do_not_take_turns(void)
{
	start_group(NEAR + 1);
	for (int i = 0; i < 1000; i++)
		read_in(100000, 100000);
	CU_ASSERT(count_far() <= 4);
}

static void full_near_member_spills_over(void)
{
	start_group(NEAR + 1);
	run_threads(THREADS_MAX, 5000, true);
	for (size_t i = 0; i <= NEAR; i++)
		CU_ASSERT(served[i] >= 1800); /* of 2000 that a token can do */
}

static void parallel_token_keeps_many_threads(void)
{
	start_group(NEAR + 1);
	run_threads(THREADS_MAX, 5000, false);
	/* only in the first burst, before its replies show that the token is parallel */
	CU_ASSERT(count_far() < THREADS_MAX);
}

static void long_operation_moves_calls_far_away_only_after_a_while(void)
{
	struct call generation;
	start_group(NEAR + 1);
	CHECK_EQUAL(begin_call(&generation, a_long_mutation(), CONNECTION_FRESH), NEAR);
	now_us += 3LL * FAR_US;
	CHECK_EQUAL(read_in(100, 100), NEAR);
	now_us += 5LL * FAR_US;
	CU_ASSERT(read_in(100, 100) < NEAR);
}

static void duty_and_fitness_come_before_distance(void)
{
	start_group(NEAR + 1);
	members[NEAR].duty = CRATON__DUTY__DUTY_STANDBY;
	CU_ASSERT(read_in(100, 100) < NEAR);
	members[NEAR].duty = CRATON__DUTY__DUTY_ACTIVE;
	members[NEAR].is_suspect = true;
	CU_ASSERT(read_in(100, 100) < NEAR);
	members[NEAR].is_suspect = false;
	group.index_seen = 7;
	member_index_heard(&members[NEAR], 6, now_us / 1000);
	CHECK_EQUAL(read_in(100, 100), NEAR);
}

static void far_leader_gets_no_creation(void)
{
	struct call call;
	struct request request = a_long_mutation();
	start_group(MEMBERS);
	members[FAR].quick_creation = leader_route_classify(&request.message);
	members[FAR].quick_until_ms = DEADLINE_NEVER;
	CU_ASSERT(members[FAR].quick_creation != 0);
	CU_ASSERT(begin_call(&call, request, CONNECTION_FRESH) >= NEAR);
}

static void silent_near_member_is_hedged_far_away(void)
{
	struct call call;
	start_group(NEAR + 1);
	read_in(100, 100);
	CHECK_EQUAL(begin_call(&call, a_read(), CONNECTION_FRESH), NEAR);
	now_us += 1000 * group.settings.hedge_least_ms;
	CU_ASSERT(send_attempt(&call, CONNECTION_FRESH) < NEAR);
}

static void unmeasured_member_is_left_to_a_probe(void)
{
	struct call call;
	start_group(NEAR + 1);
	members[FAR].distance.least_us = 0;
	CHECK_EQUAL(begin_call(&call, a_long_mutation(), CONNECTION_CONNECTING), FAR);
	CHECK_EQUAL(call_next(&call, now_us).until, now_us / 1000 + TRIAL_MS);
	now_us += TRIAL_MS * 1000LL;
	CU_ASSERT_EQUAL_FATAL(call_next(&call, now_us).action, CALL_ABANDON);
	CHECK_EQUAL(call_abandon(&call, &call.attempts[0], now_us).what, CHANGE_SUSPECT);
	CHECK_EQUAL(send_attempt(&call, CONNECTION_FRESH), NEAR);
}

static void member_that_proves_far_gets_no_request(void)
{
	struct call call;
	start_group(NEAR + 1);
	group.settings.may_start_threads = false;
	members[FAR].distance.least_us = 0;
	CHECK_EQUAL(begin_call(&call, a_read(), CONNECTION_CONNECTING), FAR);
	distance_note_round_trip(&members[FAR].distance, FAR_US);
	CU_ASSERT_FALSE(call_connected(&call, &call.attempts[0], now_us / 1000));
	CHECK_EQUAL(send_attempt(&call, CONNECTION_FRESH), NEAR);
}

static void far_members_are_measured_again(void)
{
	start_group(MEMBERS);
	group.measure_at_ms = 0;
	read_in(100, 100);
	CU_ASSERT_FALSE(members[FAR].distance.is_probe_due);
	now_us += SECOND_US;
	read_in(100, 100);
	CU_ASSERT(members[FAR].distance.is_probe_due);
	CU_ASSERT_FALSE(members[NEAR].distance.is_probe_due);
}

static void search_with_stale_reply_skips_only_absent_members(void)
{
	struct call call;
	Craton__Reply stale = CRATON__REPLY__INIT;
	start_group(NEAR + 1);
	members[FAR].is_suspect = members[FAR].is_absent = members[FAR_TOO].is_suspect = true;
	CHECK_EQUAL(begin_call(&call, a_read(), CONNECTION_FRESH), NEAR);
	call.is_search = true;
	stale.may_be_stale = true;
	call_replied(&call, &call.attempts[0], &stale, false, now_us);
	CU_ASSERT_PTR_EQUAL(call_next(&call, now_us).member, &members[FAR_TOO]);
	members[FAR_TOO].is_absent = true;
	CHECK_EQUAL(call_next(&call, now_us).action, CALL_END);
	CU_ASSERT_PTR_EQUAL(call.reply, &stale);
}

TESTS("ha: distance", SAY(near_members_share_all_calls_at_any_rate),
      SAY(few_late_replies_send_no_call_far_away),
      SAY(slow_near_member_spills_over_and_is_tried_again),
      SAY(slow_tokens_at_both_sites_do_not_take_turns), SAY(full_near_member_spills_over),
      SAY(parallel_token_keeps_many_threads),
      SAY(long_operation_moves_calls_far_away_only_after_a_while),
      SAY(duty_and_fitness_come_before_distance), SAY(far_leader_gets_no_creation),
      SAY(silent_near_member_is_hedged_far_away), SAY(unmeasured_member_is_left_to_a_probe),
      SAY(member_that_proves_far_gets_no_request), SAY(far_members_are_measured_again),
      SAY(search_with_stale_reply_skips_only_absent_members))
