#include "node/health/test_schedule.h"

/* An extra round follows a wrong result or a failed test. The pause before it is at least
 * PAUSE_MS_MIN, and at least PAUSE_FACTOR times as long as the last round took. */
#define PAUSE_MS_MIN 5000
#define PAUSE_FACTOR 4

static int64_t choose_later(int64_t a_ms, int64_t b_ms)
{
	return a_ms > b_ms ? a_ms : b_ms;
}

struct planned_round test_schedule_next(const struct test_schedule *schedule, bool is_wanted,
                                        bool is_failing)
{
	int64_t took_ms = schedule->ended_ms - schedule->begun_ms;

	/* A periodic round begins `interval_ms` after the start of the last complete round. But the
	 * pause after a round is at least as long as that round took, so slow rounds do not run
	 * back to back. */
	struct planned_round periodic = { DEADLINE_NEVER, true };
	if (schedule->interval_ms)
		periodic.at_ms = choose_later(schedule->whole_begun_ms + schedule->interval_ms,
		                              schedule->ended_ms + took_ms);
	if (!is_wanted && !is_failing)
		return periodic;

	struct planned_round extra = { 0, is_wanted };
	if (schedule->ended_ms)
		extra.at_ms = schedule->ended_ms +
		              choose_later(PAUSE_MS_MIN, PAUSE_FACTOR * took_ms);
	return extra.at_ms < periodic.at_ms ? extra : periodic;
}
