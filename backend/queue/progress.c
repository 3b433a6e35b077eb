#include "backend/queue/progress.h"

/* Records the turn of a slow call that has just ended, and returns its length in milliseconds. The
 * turn is the time for which the call was served rather than waiting. It is counted from the call's
 * start, or from the end of the previous slow call if that is later. */
static int64_t count_turn(struct queue_progress *progress, int64_t begun_us, int64_t now_us)
{
	if (begun_us < progress->last_turn_us)
		begun_us = progress->last_turn_us;

	progress->turns++;
	progress->turns_us += now_us - begun_us;
	progress->last_turn_us = now_us;
	return (now_us - begun_us) / 1000;
}

void progress_advance(struct queue_progress *progress, int64_t begun_us, int64_t now_us)
{
	int64_t now_ms = now_us / 1000;
	atomic_store_explicit(&progress->advanced_ms, now_ms, memory_order_relaxed);

	int64_t turn_ms = 0;
	if (now_us - begun_us >= PROGRESS_SLOW_US)
		turn_ms = count_turn(progress, begun_us, now_us);

	if (turn_ms > progress->turn_ms || now_ms - progress->turn_at_ms > PROGRESS_MEMORY_MS) {
		progress->turn_ms = turn_ms;
		progress->turn_at_ms = now_ms;
	}
}

/* Returns the time from which this queue counts as stuck, unless another call ends before then. The
 * further queues in `behind` are not considered. Returns 0 if no call has ever ended, or if the
 * oldest running call has already taken too long. */
static deadline_ms get_own_deadline(const struct queue_progress *progress, int64_t patience_ms)
{
	int64_t allowed_ms = 2 * progress->turn_ms;
	if (allowed_ms < patience_ms)
		allowed_ms = patience_ms;

	int64_t advanced_ms = progress->advanced_ms;
	if (!advanced_ms || progress->oldest_ms > allowed_ms)
		return 0;
	return advanced_ms + allowed_ms;
}

deadline_ms progress_get_deadline(const struct queue_progress *progress, int64_t patience_ms)
{
	deadline_ms latest = 0;
	for (; progress; progress = progress->behind) {
		deadline_ms deadline = get_own_deadline(progress, patience_ms);
		if (deadline > latest)
			latest = deadline;
	}
	return latest;
}

deadline_ms progress_extend_deadline(const struct queue_progress *progress, deadline_ms deadline,
                                     int64_t patience_ms)
{
	if (deadline == DEADLINE_NEVER)
		return deadline;

	deadline_ms extended = progress_get_deadline(progress, patience_ms);
	return extended > deadline ? extended : deadline;
}

int64_t progress_get_waited_us(const struct queue_progress *progress, struct progress_mark mark,
                               uint64_t turns_max)
{
	if (progress->turns - mark.turns > turns_max)
		return 0;
	return progress->turns_us - mark.turns_us;
}
