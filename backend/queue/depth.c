#include "backend/queue/depth.h"

/* A measurement takes this many calls, and at least as many as overlap. It also takes this long, so
 * that a pause of the machine does not make a fast token seem slow. */
#define MEASURED_CALLS_MIN 16
#define MEASURED_US_MIN 100000

/* A limit may slow the pace by one part in this many, with and without competing processes. */
#define TOLERANCE_SHARED 8
#define TOLERANCE_ALONE 32

/* The first and the greatest slack, in calls at the usual pace. */
#define SLACK_FIRST 8
#define SLACK_MAX 32

/* The first and the greatest backoff, in calls. */
#define BACKOFF_FIRST 32
#define BACKOFF_MAX 4096

/* The backoff is reset after this many calls at the least limit. A limit that costs only a few
 * percent of the rate needs that long to use up its slack. */
#define BACKOFF_RESET_CALLS 512

/* A pace that is this many times faster or slower shows that the kind of work has changed. */
#define OTHER_WORK_FACTOR 4

/* The weight of one call in the recent pace is one part in this many. */
#define RECENT_CALLS 32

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

/* Returns twice the number of calls that the token works on at once, if one of them takes `call_us`
 * without any wait. */
static size_t estimate_limit(const struct call_depth *depth, int64_t call_us)
{
	int64_t parallel = (call_us + (depth->usual_us / 2)) / depth->usual_us;
	return parallel > 1 ? 2 * (size_t)parallel : 2;
}

/* ---- without a limit */

/* Returns true if a new measurement shows that the last failure of a limit no longer applies. */
static bool is_backoff_stale(const struct call_depth *depth, int64_t pace_us)
{
	/* If the token is slower without a limit too, the limit was not the reason. */
	if (depth->age && pace_us > depth->usual_us + (depth->usual_us / TOLERANCE_SHARED))
		return true;

	return pace_us > OTHER_WORK_FACTOR * depth->backoff_pace_us ||
	       OTHER_WORK_FACTOR * pace_us < depth->backoff_pace_us;
}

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

	bool is_due = depth->usual_us >= DEPTH_PACE_MIN_US && !depth->backoff_left;
	bool may_queue = is_due && estimate_limit(depth, depth->shortest_us) < depth->usual_inside;
	set_limit(depth, may_queue ? 1 : 0);
}

/* ---- under a limit */

static void raise_limit(struct call_depth *depth, const struct depth_call *call)
{
	size_t limit = estimate_limit(depth, call->ended_us - call->begun_us);
	if (limit < 2 * depth->limit)
		limit = 2 * depth->limit;

	depth->backoff = depth->backoff ? 2 * depth->backoff : BACKOFF_FIRST;
	if (depth->backoff > BACKOFF_MAX)
		depth->backoff = BACKOFF_MAX;
	depth->backoff_left = depth->backoff;
	depth->backoff_pace_us = depth->usual_us;

	set_limit(depth, limit < depth->usual_inside ? limit : 0);
}

static void charge_call(struct call_depth *depth, int64_t busy_us, int64_t now_us)
{
	int64_t usual_us = depth->usual_us;
	int64_t tolerance = is_shared(depth, now_us) ? TOLERANCE_SHARED : TOLERANCE_ALONE;

	/* After the trial, one pause of the machine does not raise the limit. All calls in the
	 * token may end together, so the first of them can take the time of the others. */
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
	/* A much faster pace shows other work, which the token may do in parallel. */
	bool is_faster = 5 * depth->recent_us < 3 * depth->usual_us;

	if (depth->slack_us < 0) {
		raise_limit(depth, call);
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

	/* A limit that has cost a lone process too much may be acceptable now. */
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
