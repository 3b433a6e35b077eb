/* The decisions about a failing token, on a clock that the test keeps. */
#include "backend/token/recovery.h"
#include "tests/check.h"

#define INTERVAL_MS 5000

static struct token_recovery recovery;
static int64_t now_ms;

static void begin_with(enum recovery_step first_step, int64_t interval_ms)
{
	recovery = (struct token_recovery){ .first_step = first_step, .interval_ms = interval_ms };
	now_ms = 1000;
	token_recovery_note(&recovery, RECOVERY_OPENED, now_ms);
}

/* Waits for the planned step, reports its outcome, and returns the step. */
static enum recovery_step take_step(enum recovery_event outcome)
{
	struct recovery_plan plan = token_recovery_plan(&recovery);
	CU_ASSERT_NOT_EQUAL_FATAL(plan.at_ms, DEADLINE_NEVER);
	if (plan.at_ms > now_ms)
		now_ms = plan.at_ms;

	token_recovery_note(&recovery, outcome, now_ms);
	return plan.step;
}

static void healthy_token_is_tested_at_its_interval_or_never(void)
{
	begin_with(RECOVERY_NEW_SESSION, INTERVAL_MS);
	CHECK_EQUAL(take_step(RECOVERY_PASSED), RECOVERY_TEST);
	CHECK_EQUAL(now_ms, 1000 + INTERVAL_MS);

	begin_with(RECOVERY_NEW_SESSION, 0);
	CHECK_EQUAL(token_recovery_plan(&recovery).at_ms, DEADLINE_NEVER);
}

static void failures_of_clients_cause_only_tests_at_a_bounded_rate(void)
{
	begin_with(RECOVERY_NEW_SESSION, 0);
	for (int i = 0; i < 50; i++) {
		token_recovery_note(&recovery, RECOVERY_SUSPECTED, now_ms);
		token_recovery_note(&recovery, RECOVERY_SUSPECTED, now_ms);
		CHECK_EQUAL(take_step(RECOVERY_PASSED), RECOVERY_TEST);
	}

	CHECK_EQUAL(now_ms, 1000 + (50 * RECOVERY_TEST_PAUSE_MS));
	CHECK_EQUAL(token_recovery_plan(&recovery).at_ms, DEADLINE_NEVER);
}

static void recovery_takes_each_step_in_order_and_never_gives_up(void)
{
	begin_with(RECOVERY_NEW_SESSION, INTERVAL_MS);
	enum recovery_step last = take_step(RECOVERY_FAILED);
	int64_t failed_ms = now_ms;

	for (int i = 0; i < 100000; i++) {
		int64_t before_ms = now_ms;
		enum recovery_step step = take_step(RECOVERY_FAILED);
		CU_ASSERT_FATAL(step == last || step == last + 1);
		CU_ASSERT_FATAL(now_ms - before_ms <= RECOVERY_PAUSE_MAX_MS);
		last = step;
	}

	CHECK_EQUAL(last, RECOVERY_NEW_PROCESS);
	CHECK_EQUAL(recovery.failing_since_ms, failed_ms);
}

static void only_a_passed_test_ends_the_recovery(void)
{
	begin_with(RECOVERY_NEW_SESSION, INTERVAL_MS);
	take_step(RECOVERY_FAILED);
	CHECK_EQUAL(take_step(RECOVERY_FAILED), RECOVERY_NEW_SESSION);

	CHECK_EQUAL(take_step(RECOVERY_OPENED), RECOVERY_NEW_LOGIN);
	CHECK_EQUAL(take_step(RECOVERY_FAILED), RECOVERY_TEST);
	CHECK_EQUAL(take_step(RECOVERY_OPENED), RECOVERY_NEW_INITIALIZE);
	CHECK_EQUAL(take_step(RECOVERY_PASSED), RECOVERY_TEST);

	take_step(RECOVERY_FAILED);
	CHECK_EQUAL(token_recovery_plan(&recovery).step, RECOVERY_NEW_SESSION);
}

static void steps_below_the_first_are_skipped(void)
{
	begin_with(RECOVERY_NEW_PROCESS, INTERVAL_MS);
	take_step(RECOVERY_FAILED);
	CHECK_EQUAL(take_step(RECOVERY_FAILED), RECOVERY_NEW_PROCESS);
}

TESTS("backend: recovery", SAY(healthy_token_is_tested_at_its_interval_or_never),
      SAY(failures_of_clients_cause_only_tests_at_a_bounded_rate),
      SAY(recovery_takes_each_step_in_order_and_never_gives_up),
      SAY(only_a_passed_test_ends_the_recovery), SAY(steps_below_the_first_are_skipped))
