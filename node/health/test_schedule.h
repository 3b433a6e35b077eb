/* Decides when the next round of the token's self-test begins. The functions read no clock. */
#pragma once
#include "common/base/clock.h"

struct test_schedule {
	/* The time between two periodic rounds, or 0 if there are none. */
	int64_t interval_ms;

	/* The start of the last round of all tests. At first it is the start of the token's
	 * service. */
	int64_t whole_begun_ms;

	/* The start and the end of the last round of any kind, or 0 before the first. */
	int64_t begun_ms, ended_ms;
};

struct planned_round {
	/* DEADLINE_NEVER if no round is to come. */
	deadline_ms at_ms;

	/* False if the round tests only the failing algorithms. */
	bool is_whole;
};

/* Plans the next round. `is_wanted` says that a result has failed a check. A client can cause that
 * at will, so such rounds are seconds apart, and use one session for at most a fifth of the time.
 */
struct planned_round test_schedule_next(const struct test_schedule *schedule, bool is_wanted,
                                        bool is_failing);
