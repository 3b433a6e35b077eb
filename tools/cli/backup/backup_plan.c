#include "tools/cli/backup/backup_plan.h"
#include <stdlib.h>

#define REST_FACTOR 9
#define RETRY_MS 5000
#define MINUTE_MS (INT64_C(60) * 1000)
#define HOUR_MS (60 * MINUTE_MS)

/* ---- when to save */

bool backup_plan_is_due(const struct backup_plan *plan, uint64_t era, uint64_t change_index,
                        int64_t now_ms)
{
	return now_ms >= plan->rest_until &&
	       (now_ms >= plan->due || era != plan->era || change_index > plan->index);
}

struct backup_plan backup_plan_next(const Craton__BackupHead *saved, int64_t work_ms,
                                    int64_t now_ms)
{
	int64_t least_ms = saved ? BACKUP_REST_MIN_MS : RETRY_MS;
	deadline_ms rest_until = now_ms + (REST_FACTOR * work_ms > least_ms ? REST_FACTOR * work_ms
	                                                                    : least_ms);
	if (!saved)
		return (struct backup_plan){ .rest_until = rest_until };
	return (struct backup_plan){ saved->era, saved->index,
		                     now_ms + BACKUP_DAY_MS - saved->taken_ms % BACKUP_DAY_MS,
		                     rest_until };
}

/* ---- which backups to keep */

static int compare_numbers(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

/* The order of the cluster's history, which no clock affects. */
static int compare_history(const void *left, const void *right)
{
	const struct backup_entry *a = left, *b = right;
	if (a->era != b->era)
		return compare_numbers(a->era, b->era);
	return a->index != b->index ? compare_numbers(a->index, b->index)
	                            : compare_numbers((uint64_t)a->taken_ms, (uint64_t)b->taken_ms);
}

static int compare_times(const void *left, const void *right)
{
	const struct backup_entry *a = left, *b = right;
	return a->taken_ms != b->taken_ms
	               ? compare_numbers((uint64_t)a->taken_ms, (uint64_t)b->taken_ms)
	               : compare_history(a, b);
}

/* Each period divides the next, so a day's first backup is the first of every period. Times of the
 * future are thinned like those of the past. */
static int64_t choose_period_ms(int64_t age_ms)
{
	if (llabs(age_ms) < MINUTE_MS)
		return 1;
	if (llabs(age_ms) < HOUR_MS)
		return 5 * MINUTE_MS;
	return llabs(age_ms) < BACKUP_DAY_MS ? HOUR_MS : BACKUP_DAY_MS;
}

/* A backup from a clock that was set back never stands for one that was saved before it. */
static bool stands_for(const struct backup_entry *kept, const struct backup_entry *entry,
                       int64_t wall_ms)
{
	int64_t period_ms = choose_period_ms(wall_ms - entry->taken_ms);
	return kept->taken_ms / period_ms == entry->taken_ms / period_ms &&
	       compare_history(kept, entry) <= 0;
}

/* The place of the first backup within the newest `days` days. A day counts if it has begun, and
 * the day before has a backup too. */
static size_t find_unexpired(const struct backup_entry *list, size_t count, int64_t wall_ms,
                             uint64_t days)
{
	for (size_t i = count - 1; days && i > 0; i--)
		if (list[i].taken_ms <= wall_ms &&
		    list[i].taken_ms / BACKUP_DAY_MS == list[i - 1].taken_ms / BACKUP_DAY_MS + 1 &&
		    --days == 0)
			return i;
	return 0;
}

void backup_plan_thinning(struct backup_entry *list, size_t count, int64_t wall_ms, uint64_t days)
{
	const struct backup_entry *kept = NULL;
	if (!count)
		return;
	qsort(list, count, sizeof *list, compare_history);
	for (size_t i = 0; i < count; i++)
		list[i].is_kept = i + 1 == count || list[i].era != list[i + 1].era;
	qsort(list, count, sizeof *list, compare_times);
	for (size_t i = 0, first = find_unexpired(list, count, wall_ms, days); i < count; i++) {
		if (i < first && wall_ms - list[i].taken_ms >= BACKUP_DAY_MS)
			continue;
		list[i].is_kept |= !kept || !stands_for(kept, &list[i], wall_ms);
		if (list[i].is_kept)
			kept = &list[i];
	}
}
