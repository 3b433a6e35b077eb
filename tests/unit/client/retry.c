/* The decisions of the retry loop. */
#include "tools/admin/retry.h"
#include "tests/check.h"

static const struct retry_result lost = { .err = ERR_CLOSED }, busy = { .err = ERR_BUSY },
				 too_old = { .err = ERR_REFUSED };

static void expect_attempt(const struct retry *retry, int64_t now_ms, size_t member)
{
	struct retry_step step = retry_next(retry, now_ms);
	CHECK_EQUAL(step.action, RETRY_ATTEMPT);
	CHECK_EQUAL(step.member, member);
}

static void round_tries_each_member_once_from_the_first(void)
{
	struct retry retry = { .count = 3, .first = 5 };
	for (size_t i = 0; i < 3; i++) {
		expect_attempt(&retry, 1000, (2 + i) % 3);
		retry_note_result(&retry, lost, 1000);
	}
	CHECK_EQUAL(retry_next(&retry, 1000).action, RETRY_END);
}

static void success_and_final_refusal_end_the_round(void)
{
	const struct retry_result results[] = { { .err = ERR_OK },
		                                { .err = ERR_REFUSED, .is_final = true } };
	for (size_t i = 0; i < 2; i++) {
		struct retry retry = { .count = 3, .deadline = 9000 };
		retry_note_result(&retry, busy, 1000);
		CU_ASSERT(retry_note_result(&retry, results[i], 1000));
		CHECK_EQUAL(retry_next(&retry, 1000).action, RETRY_END);
		CHECK_EQUAL(retry.result.err, results[i].err);
	}
}

static void reply_is_reported_before_silence(void)
{
	struct retry retry = { .count = 5 };
	CU_ASSERT(retry_note_result(&retry, lost, 1000));
	CU_ASSERT(retry_note_result(&retry, too_old, 1000));
	CU_ASSERT_FALSE(retry_note_result(&retry, lost, 1000));
	CU_ASSERT(retry_note_result(&retry, busy, 1000));
	CU_ASSERT_FALSE(retry_note_result(&retry, too_old, 1000));
	CHECK_EQUAL(retry.result.err, ERR_BUSY);
}

static void transient_error_is_retried_after_a_pause_until_the_deadline(void)
{
	struct retry retry = { .count = 1, .deadline = 1300 };
	retry_note_result(&retry, busy, 1000);
	CHECK_EQUAL(retry_next(&retry, 1000).action, RETRY_WAIT);
	CHECK_EQUAL(retry_next(&retry, 1000).until, 1000 + RETRY_PAUSE_MS);
	expect_attempt(&retry, 1000 + RETRY_PAUSE_MS, 0);
	CU_ASSERT(retry_note_result(&retry, lost, 1300));
	CHECK_EQUAL(retry_next(&retry, 1300).action, RETRY_END);
}

static void lasting_error_is_not_retried(void)
{
	struct retry retry = { .count = 2, .deadline = 9000 };
	retry_note_result(&retry, too_old, 1000);
	expect_attempt(&retry, 1000, 1);
	retry_note_result(&retry, too_old, 1000);
	CHECK_EQUAL(retry_next(&retry, 1000).action, RETRY_END);
}

TESTS("retry", SAY(round_tries_each_member_once_from_the_first),
      SAY(success_and_final_refusal_end_the_round), SAY(reply_is_reported_before_silence),
      SAY(transient_error_is_retried_after_a_pause_until_the_deadline),
      SAY(lasting_error_is_not_retried))
