#include "backend/queue/depth.h"

/* A measurement of the token's pace (its busy time per call) covers at least this many calls, and
 * at least as many as are in the token at once. It also covers at least this much busy time, so
 * that a pause of the machine does not make a fast token seem slow. */
#define MEASURED_CALLS_MIN 16
#define MEASURED_US_MIN 100000

/* A limit on concurrent calls may raise the token's time per call by 1/8 while several processes
 * compete for the token, and by 1/32 otherwise. */
#define TOLERANCE_SHARED 8
#define TOLERANCE_ALONE 32

/* The slack is the total time that a limit on concurrent calls may lose, beyond the tolerated
 * slowdown, before the limit is lifted. These are the slack's initial and greatest value, as
 * multiples of the usual time per call. */
#define SLACK_FIRST 8
#define SLACK_MAX 32

/* If a limit on concurrent calls has slowed the token too much, the lowest limit, 1, is tried again
 * only after a backoff. These are the initial and the greatest backoff, in calls. */
#define BACKOFF_FIRST 32
#define BACKOFF_MAX 4096

/* The backoff is reset once the limit of 1 has lasted for this many calls. Fewer would prove
 * nothing: if a limit costs only a few percent of the throughput, it takes this long until the lost
 * time adds up to enough to lift the limit. */
#define BACKOFF_RESET_CALLS 512

/* If the time per call rises or falls by this factor, the token is taken to do another kind of
 * work. */
#define OTHER_WORK_FACTOR 4

/* The recent time per call is a moving average, in which each new call has the weight 1/32. */
#define RECENT_CALLS 32

/* Returns true if several processes have recently competed for the token. */
static bool is_shared(const struct call_depth *depth, int64_t now_us)
{
	return now_us < depth->shared_until_us;
}

static void set_limit(struct call_depth *depth, size_t limit)
{
	depth->limit = limit;
	depth->calls = depth->inside_sum = 0;
	depth->busy_us = 0;
	depth->slack_us = SLACK_FIRST * depth->usual_us;
}

/* Returns a limit on concurrent calls that keeps the token busy: twice the number of calls that the
 * token works on at once. `call_us` is the duration of a call that did not wait in the token.
 * Dividing it by the usual time between the ends of two calls gives that number. */
static size_t estimate_limit(const struct call_depth *depth, int64_t call_us)
{
	int64_t parallel = (call_us + (depth->usual_us / 2)) / depth->usual_us;
	return parallel > 1 ? 2 * (size_t)parallel : 2;
}

/* ---- without a limit */

/* Returns true if the backoff should be dropped, so that a limit on concurrent calls may be tried
 * again at once. That is so if the newly measured time per call, `pace_us`, shows that the last
 * limit did not cause the slowdown, or that the token now does another kind of work. */
static bool is_backoff_stale(const struct call_depth *depth, int64_t pace_us)
{
	/* If the token stays slow after the limit was lifted, the limit has not caused the
	 * slowdown. */
	if (depth->age && pace_us > depth->usual_us + (depth->usual_us / TOLERANCE_SHARED))
		return true;

	return pace_us > OTHER_WORK_FACTOR * depth->backoff_pace_us ||
	       OTHER_WORK_FACTOR * pace_us < depth->backoff_pace_us;
}

/* Returns the limit to apply after a measurement, or 0 for none. A fast token gets none. During a
 * backoff, the raised limit applies if it is below the measured number of calls in the token.
 * Otherwise the limit is 1 if calls seem to queue there. */
static size_t choose_limit(const struct call_depth *depth)
{
	if (depth->usual_us < DEPTH_PACE_MIN_US)
		return 0;
	if (depth->backoff_left)
		return depth->raised_limit < depth->usual_inside ? depth->raised_limit : 0;
	return estimate_limit(depth, depth->shortest_us) < depth->usual_inside ? 1 : 0;
}

/* Adds a finished call to the measurement of the token's time per call, and chooses a limit once
 * the measurement is complete. */
static void measure_call(struct call_depth *depth, size_t inside, int64_t busy_us)
{
	depth->busy_us += busy_us;
	depth->inside_sum += inside;
	depth->calls++;
	if (depth->calls < MEASURED_CALLS_MIN || depth->calls < inside)
		return;
	if (depth->busy_us < MEASURED_US_MIN)
		return;

	int64_t pace_us = depth->busy_us / (int64_t)depth->calls;
	if (is_backoff_stale(depth, pace_us))
		depth->backoff = depth->backoff_left = 0;

	depth->usual_us = depth->recent_us = pace_us;
	depth->usual_inside = depth->inside_sum / depth->calls;
	depth->age = 0;
	set_limit(depth, choose_limit(depth));
}

/* ---- under a limit */

/* Lifts a limit on concurrent calls under which the token has become too slow. The cause may be the
 * limit or slower work, and only a new measurement tells which. This function prepares a raised
 * limit and a doubled backoff for the first case. In the second case, measure_call cancels the
 * backoff, so the raised limit is never used. */
static void fail_limit(struct call_depth *depth, const struct depth_call *call)
{
	size_t estimate = estimate_limit(depth, call->ended_us - call->begun_us);
	depth->raised_limit = estimate > 2 * depth->limit ? estimate : 2 * depth->limit;

	depth->backoff = depth->backoff ? 2 * depth->backoff : BACKOFF_FIRST;
	if (depth->backoff > BACKOFF_MAX)
		depth->backoff = BACKOFF_MAX;
	depth->backoff_left = depth->backoff;
	depth->backoff_pace_us = depth->usual_us;

	set_limit(depth, 0);
}

/* Accounts for one call in the slack, which is the time that the current limit may still lose
 * before it is lifted. If `busy_us` is above the tolerated time per call, the difference is
 * subtracted from the slack. If it is below, the difference is added. */
static void charge_call(struct call_depth *depth, int64_t busy_us, int64_t now_us)
{
	int64_t usual_us = depth->usual_us;
	int64_t tolerance = is_shared(depth, now_us) ? TOLERANCE_SHARED : TOLERANCE_ALONE;

	/* Once the limit has lasted for DEPTH_TRIAL_CALLS calls, `busy_us` is capped, so that a
	 * single pause of the machine does not lift the limit. The cap grows with the limit.
	 * `busy_us` is the time since the previous call ended, so if all calls in the token end
	 * together, the first one is charged with the time of all. */
	int64_t most_us = 2 * ((int64_t)depth->limit + 2) * usual_us;
	if (depth_is_proved(depth) && busy_us > most_us)
		busy_us = most_us;

	depth->calls++;
	depth->age++;
	depth->recent_us += (busy_us - depth->recent_us) / RECENT_CALLS;
	depth->slack_us += usual_us + (usual_us / tolerance) - busy_us;
	if (depth->slack_us > SLACK_MAX * usual_us)
		depth->slack_us = SLACK_MAX * usual_us;
}

static void judge_limit(struct call_depth *depth, const struct depth_call *call)
{
	/* If calls have become much faster, the kind of work has changed. The token may do the new
	 * work in parallel, so the limit is lifted for a new measurement. */
	bool is_faster = 5 * depth->recent_us < 3 * depth->usual_us;

	if (depth->slack_us < 0) {
		fail_limit(depth, call);
	} else if (is_faster || depth->age >= DEPTH_AGE_CALLS) {
		depth->backoff_left = 0;
		set_limit(depth, 0);
	} else if (depth->limit > 1 && !depth->backoff_left) {
		set_limit(depth, 1);
	} else if (depth->limit == 1 && depth->calls >= BACKOFF_RESET_CALLS) {
		depth->backoff = 0;
	}
}

/* ---- calls */

void depth_leave(struct call_depth *depth, const struct depth_call *call)
{
	size_t inside = depth->inside--;
	int64_t busy_us = call->ended_us - depth->paced_us;
	depth->paced_us = call->ended_us;
	depth->has_waiters = call->has_waiters;

	int64_t call_us = call->ended_us - call->begun_us;
	if (!depth->has_overlapped || call_us < depth->shortest_us)
		depth->shortest_us = call_us;
	if (depth->backoff_left)
		depth->backoff_left--;

	if (depth->limit && call->has_waiters) {
		charge_call(depth, busy_us, call->ended_us);
		judge_limit(depth, call);
	} else if (!depth->limit && inside > 1) {
		measure_call(depth, inside, busy_us);
	}
}

void depth_note_process(struct call_depth *depth, uint64_t process, int64_t now_us)
{
	bool has_met = depth->inside && depth->last_process && process != depth->last_process;
	depth->last_process = process;
	if (!has_met)
		return;

	/* While processes compete for the token, a limit on concurrent calls may slow it down more
	 * than for a single process. A limit that was too slow before may therefore be acceptable
	 * now. So when competition begins, drop the backoff, which lets that limit be tried
	 * again. */
	if (!is_shared(depth, now_us))
		depth->backoff = depth->backoff_left = 0;
	depth->shared_until_us = now_us + DEPTH_SHARED_US;
}

size_t depth_get_limit(const struct call_depth *depth, int64_t now_us)
{
	if (!depth->limit)
		return SIZE_MAX;
	if (depth->limit == 1 && !is_shared(depth, now_us))
		return 2;
	return depth->limit;
}
