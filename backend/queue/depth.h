/* Decides how many short calls one client may have in a token at once.
 *
 * A token may accept many calls, and still work on only one or two at a time. The others then queue
 * inside it, where a quiet client waits behind all of a busy one's. Calls that wait in the node
 * instead can be served in a fair order.
 *
 * While calls overlap, the token's pace is measured, which is its busy time for each call. If some
 * call was much shorter than the others, they may have queued, and the least limit is tried. A
 * limit stays while the token keeps its pace. Otherwise it is lifted, and the pace is measured
 * again. If the token is still slow, the limit was not the cause, and the least one may be tried
 * again at once. Otherwise a higher limit, or none, applies for a number of calls (the backoff).
 * Nothing here reads a clock or takes a lock. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A token that ends calls faster than this gets no limit, because its queue delays little. */
#define DEPTH_PACE_MIN_US 500

/* The time for which processes count as competing after one has met another's call. */
#define DEPTH_SHARED_US 10000000

/* The number of calls after which a limit has passed its trial. */
#define DEPTH_TRIAL_CALLS 64

/* The number of calls after which any limit is lifted, to measure the pace again. */
#define DEPTH_AGE_CALLS 1024

/* A structure of zeros is an idle token without a limit. */
struct call_depth {
	/* The number of calls that one client may have in the token, or 0 for any number. A limit
	 * of 1 counts as 2 unless processes compete, so that the token never idles. */
	size_t limit;

	/* The number of calls in the token, and the time from which the next end is measured. */
	size_t inside;
	int64_t paced_us;

	/* True if calls were waiting when the last one ended. */
	bool has_waiters;

	/* True if calls have overlapped since the token was last idle. */
	bool has_overlapped;

	/* The time of the last call that had the token alone, or of a shorter call since then. */
	int64_t shortest_us;

	/* The number of calls in the current measurement, or under the current limit. */
	size_t calls;

	/* The sums of the current measurement: of the busy time, and of the calls in the token. */
	int64_t busy_us;
	size_t inside_sum;

	/* The last measurement: the pace, and the mean number of calls in the token. */
	int64_t usual_us;
	size_t usual_inside;

	/* The number of calls under any limit since that measurement, and their recent pace. */
	size_t age;
	int64_t recent_us;

	/* The time that the limit may still cost before it is lifted. */
	int64_t slack_us;

	/* The fewest calls between two trials of the least limit, and how many are left. */
	size_t backoff, backoff_left;

	/* The limit for the backoff. It is used only if it is below usual_inside. */
	size_t raised_limit;

	/* The usual pace at the time when a limit last failed. */
	int64_t backoff_pace_us;

	/* The process that has last asked for the token, and the end of the competition. */
	uint64_t last_process;
	int64_t shared_until_us;
};

/* The end of a call. */
struct depth_call {
	int64_t begun_us, ended_us;

	/* True if other calls are waiting for the token. */
	bool has_waiters;
};

/* Records the beginning of a call. */
static inline void depth_enter(struct call_depth *depth, int64_t now_us)
{
	depth->has_overlapped = depth->inside++ > 0;

	/* The time in which a token idles although calls wait is a cost of the limit. */
	if (!depth->has_overlapped && !depth->has_waiters)
		depth->paced_us = now_us;
}

/* Records the end of a call that depth_enter has counted. May change depth->limit. */
void depth_leave(struct call_depth *depth, const struct depth_call *call);

/* Does the same at less cost for a call that no other one waits for, if it has had the token alone.
 * Otherwise it does nothing, and returns false. */
static inline bool depth_leave_alone(struct call_depth *depth, int64_t call_us)
{
	if (depth->has_overlapped)
		return false;

	depth->inside = 0;
	depth->has_waiters = false;
	depth->shortest_us = call_us;
	return true;
}

/* Records that a client's process asks for the token. */
void depth_note_process(struct call_depth *depth, uint64_t process, int64_t now_us);

/* Returns the number of calls that one client may have in the token now, or SIZE_MAX. */
size_t depth_get_limit(const struct call_depth *depth, int64_t now_us);

/* Returns true if the token has shown that further calls would only queue inside it. */
static inline bool depth_is_proved(const struct call_depth *depth)
{
	return depth->limit && depth->calls >= DEPTH_TRIAL_CALLS;
}
