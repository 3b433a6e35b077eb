#include "backend/selftest/test_record.h"

#define WRONG_RESULTS_TO_FAIL 3
#define NEEDED_ROUNDS_MIN 3
#define NEEDED_ROUNDS_MAX 192
#define RELAPSE_FACTOR 4

/* An algorithm's wrong results are forgotten after WRONG_MEMORY_MS without a new one. Each time the
 * algorithm is marked as failing, it must pass more rounds of tests to recover. That increase is
 * forgotten after FAILURE_MEMORY_MS without a wrong result. */
#define WRONG_MEMORY_MS INT64_C(600000)
#define FAILURE_MEMORY_MS INT64_C(86400000)

void test_record_fail(struct test_record *record)
{
	if (record->is_failing)
		return;

	record->is_failing = true;
	if (!record->needed_rounds)
		record->needed_rounds = NEEDED_ROUNDS_MIN;
	else if (record->needed_rounds < NEEDED_ROUNDS_MAX)
		record->needed_rounds *= RELAPSE_FACTOR;
}

void test_record_add_wrong(struct test_record *record, int64_t now_ms)
{
	if (now_ms - record->wrong_ms > WRONG_MEMORY_MS)
		record->wrong_count = 0;
	if (now_ms - record->wrong_ms > FAILURE_MEMORY_MS && !record->is_failing)
		record->needed_rounds = 0;

	record->wrong_ms = now_ms;
	record->passed_rounds = 0;
	record->wrong_count++;
	if (record->wrong_count >= WRONG_RESULTS_TO_FAIL)
		test_record_fail(record);
}

void test_record_add_pass(struct test_record *record)
{
	record->passed_rounds++;
	if (record->passed_rounds >= record->needed_rounds)
		record->is_failing = false;
}
