/* The decisions of `craton backup follow`: when to save, and which backups to keep. Pure: no clock,
 * no file, no socket. */
#pragma once
#include "common/backup/backup.pb-c.h"
#include "common/base/clock.h"

#define BACKUP_NAME_SIZE 48
#define BACKUP_REST_MIN_MS 1000 /* also at the start: a name tells only the second */
#define BACKUP_DAY_MS (INT64_C(24) * 60 * 60 * 1000)

/* A backup in a folder. The numbers are those of its head. */
struct backup_entry {
	char name[BACKUP_NAME_SIZE];
	uint64_t era, index;
	int64_t taken_ms; /* at least 0 */
	bool is_kept;
};

/* All zero: a backup is due at once. */
struct backup_plan {
	uint64_t era, index;    /* of the last backup */
	deadline_ms due;        /* of the next one, if nothing changes */
	deadline_ms rest_until; /* none begins earlier */
};

/* `era` and `change_index` are from a member's status. */
bool backup_plan_is_due(const struct backup_plan *plan, uint64_t era, uint64_t change_index,
                        int64_t now_ms);
/* The plan after an attempt that has just ended after `work_ms`. `saved` is NULL if it failed. The
 * rest keeps the work to a tenth of the time. */
struct backup_plan backup_plan_next(const Craton__BackupHead *saved, int64_t work_ms,
                                    int64_t now_ms);

/* Sorts the list by time, and sets is_kept for:
 *   - all of the last minute; the first of every five minutes for an hour, of every hour for a day,
 *     and of every day (UTC);
 *   - the last of each era, which is the newest backup, or has what a restore has lost.
 * With `days` above 0, the first group ends after so many days. These are counted in the list, so
 * no step of a clock ends them sooner. */
void backup_plan_thinning(struct backup_entry *list, size_t count, int64_t wall_ms, uint64_t days);
