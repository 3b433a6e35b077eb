/* Decides from the results of its tests whether a token fails an algorithm. The functions read no
 * clock and call no token.
 *
 * A single wrong result is no lasting fault, so an algorithm fails at the third. It passes again
 * after several rounds in a row without one. Each relapse makes that number four times as large, so
 * that an intermittent fault does not move the token in and out of service. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* The history of one algorithm. A zeroed structure is that of a sound one. */
struct test_record {
	bool is_failing;

	/* The recent wrong results, and the time of the last one. */
	unsigned wrong_count;
	int64_t wrong_ms;

	/* The rounds that have passed since then, and the number after which a failure ends. */
	unsigned passed_rounds, needed_rounds;
};

void test_record_add_wrong(struct test_record *record, int64_t now_ms);

/* Makes the algorithm fail without further wrong results. */
void test_record_fail(struct test_record *record);

/* Notes a round in which the algorithm's tests gave right results, and no wrong one. */
void test_record_add_pass(struct test_record *record);
