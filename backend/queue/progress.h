/* Tells a queue that is slow from one that is stuck.
 *
 * A queue advances whenever a call that it has admitted ends. A waiting request gets heartbeats and
 * keeps its place as long as that happens in time. Nothing here reads a clock or takes a lock. The
 * queue's lock guards the structure, but any thread may call progress_get_deadline. */
#pragma once
#include "common/base/clock.h"
#include <stdatomic.h>

/* A call that takes less than this cannot have delayed another one by much. */
#define PROGRESS_SLOW_US 20000

/* The time for which the longest turn is remembered. */
#define PROGRESS_MEMORY_MS 60000

/* A "turn" is the part of a slow call's time that follows the end of the previous slow call. If the
 * calls are served one at a time, it is the time for which this call was served. A structure of
 * zeros is a queue that has never advanced. */
struct queue_progress {
	/* The time at which a call last ended. */
	_Atomic int64_t advanced_ms;

	/* The longest recent turn, and the time at which it ended. */
	_Atomic int64_t turn_ms;
	int64_t turn_at_ms;

	/* The age of the oldest admitted call, if the queue's owner watches its calls. Waiters may
	 * depend on this one call, however many others end. */
	_Atomic int64_t oldest_ms;

	/* A further queue in which the admitted call is now waiting, or NULL. */
	const struct queue_progress *_Atomic behind;

	/* The number of all turns, the sum of their lengths, and the end of the last one. */
	uint64_t turns;
	int64_t turns_us, last_turn_us;
};

/* The queue's counts at the beginning of a call. */
struct progress_mark {
	uint64_t turns;
	int64_t turns_us;
};

/* Records the end of a call that was admitted at `begun_us`. */
void progress_advance(struct queue_progress *progress, int64_t begun_us, int64_t now_us);

/* Returns the time after which the queue counts as stuck, unless it advances again. The queue is
 * given `patience_ms`, or twice its longest recent turn if that is more. */
deadline_ms progress_get_deadline(const struct queue_progress *progress, int64_t patience_ms);

/* Returns the later one of `deadline` and the result of progress_get_deadline. */
deadline_ms progress_extend_deadline(const struct queue_progress *progress, deadline_ms deadline,
                                     int64_t patience_ms);

static inline struct progress_mark progress_make_mark(const struct queue_progress *progress)
{
	return (struct progress_mark){ progress->turns, progress->turns_us };
}

/* Returns how long the call that began at `mark` may have waited for the turns of others. Returns 0
 * after more than `turns_max` of them: such a call is being overtaken, and no longer in line. */
int64_t progress_get_waited_us(const struct queue_progress *progress, struct progress_mark mark,
                               uint64_t turns_max);
