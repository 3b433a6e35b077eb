/* Measures the time that a thread loses by itself: a debugger has stopped it, its machine is
 * paused, or the scheduler runs other processes. A timeout must not count that time against a
 * member, so each timeout is extended by the delay.
 *
 * The thread plans each wait, and so knows when it should run again. If it next reads the clock
 * much later, the difference is its own delay. Long waits are cut into slices, because a pause that
 * ends within a wait would not show. These functions read no clock. */
#pragma once
#include "common/base/clock.h"

/* The longest single wait, and so the most of one pause that can go unnoticed. */
#define OWN_DELAY_SLICE_MS 250

/* A shorter delay is ordinary work or scheduling, and is ignored. */
#define OWN_DELAY_LEAST_MS 50

struct own_delay {
	/* The time by which the thread expects to have read the clock again. */
	int64_t due_ms;

	/* The sum of the delays so far. */
	int64_t total_ms;

	/* The factor by which the current wait is stretched, or 0. */
	int64_t slowdown;

	/* The time at which a stretched wait began. */
	int64_t begun_ms;

	/* The part of `total_ms` that comes from stretched waits. */
	int64_t stretched_ms;
};

static inline struct own_delay own_delay_begin(int64_t now_ms)
{
	return (struct own_delay){ .due_ms = now_ms };
}

static inline bool own_delay_is_late(const struct own_delay *delay, int64_t now_ms)
{
	return now_ms - delay->due_ms >= OWN_DELAY_LEAST_MS;
}

/* Records that the thread runs at `now_ms`. Returns the delay since the last call of one of these
 * functions, which is usually 0. */
static inline int64_t own_delay_note(struct own_delay *delay, int64_t now_ms)
{
	int64_t late_ms = own_delay_is_late(delay, now_ms) ? now_ms - delay->due_ms : 0;
	if (delay->slowdown) {
		int64_t waited_ms = now_ms - late_ms - delay->begun_ms;
		int64_t stretched_ms = waited_ms - waited_ms / delay->slowdown;
		delay->stretched_ms += stretched_ms;
		delay->slowdown = 0;
		late_ms += stretched_ms;
	}

	delay->due_ms = now_ms;
	delay->total_ms += late_ms;
	return late_ms;
}

/* Plans a wait that begins right after own_delay_note, and should last until `until`. Returns the
 * time at which the thread must stop waiting, which may be earlier. */
static inline deadline_ms own_delay_plan_wait(struct own_delay *delay, deadline_ms until)
{
	if (until > delay->due_ms + OWN_DELAY_SLICE_MS)
		until = delay->due_ms + OWN_DELAY_SLICE_MS;
	if (until > delay->due_ms)
		delay->due_ms = until;
	return until;
}

/* Plans a wait like own_delay_plan_wait, but lets the time pass `slowdown` times more slowly: the
 * wait is that much longer, and the added time counts as the thread's delay. */
static inline deadline_ms own_delay_plan_stretched_wait(struct own_delay *delay, deadline_ms until,
                                                        int64_t slowdown)
{
	if (slowdown <= 1 || until <= delay->due_ms)
		return own_delay_plan_wait(delay, until);

	delay->slowdown = slowdown < OWN_DELAY_SLICE_MS ? slowdown : OWN_DELAY_SLICE_MS;
	delay->begun_ms = delay->due_ms;
	if (until - delay->due_ms < OWN_DELAY_SLICE_MS)
		until = delay->due_ms + (until - delay->due_ms) * delay->slowdown;
	return own_delay_plan_wait(delay, until);
}
