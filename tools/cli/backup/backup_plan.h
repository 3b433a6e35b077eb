/*
 * Decides when `craton backup follow` saves a backup, and which backups it keeps. The functions are
 * pure. They use no clock, no file and no socket.
 */
#pragma once
#include "common/backup/backup.pb-c.h"
#include "common/base/clock.h"

#define BACKUP_NAME_SIZE 48

/*
 * The shortest pause before a backup, also before the first one. It keeps file names distinct,
 * because they give the time only to the second.
 */
#define BACKUP_REST_MIN_MS 1000

#define BACKUP_DAY_MS (INT64_C(24) * 60 * 60 * 1000)

/* A backup file in a folder. The era, the index and the time come from the backup's header. */
struct backup_entry {
	char name[BACKUP_NAME_SIZE];

	/*
	 * The cluster's era (which each restore or recovery raises) and Raft log index at the
	 * backup.
	 */
	uint64_t era, index;

	/* The time of the backup in milliseconds since 1970. It is never negative. */
	int64_t taken_ms;

	/* True if backup_plan_thinning has decided to keep the file. */
	bool is_kept;

	/* True once the whole file has been read and found undamaged. */
	bool is_sound;
};

/* The schedule of the next backup. If all fields are zero, a backup is due at once. */
struct backup_plan {
	/* The cluster's era and Raft log index in the last backup that was saved. */
	uint64_t era, index;

	/* The time at which the next backup is due even if nothing changes in the cluster. */
	deadline_ms due;

	/* The end of the pause after the last attempt. No backup begins earlier. */
	deadline_ms rest_until;
};

/*
 * Returns true if the pause is over, and either the cluster has changed since the last backup or
 * the daily backup is due. `era` and `change_index` come from a member's status.
 */
bool backup_plan_is_due(const struct backup_plan *plan, uint64_t era, uint64_t change_index,
                        int64_t now_ms);

/*
 * Returns the plan after an attempt that took `work_ms` and ended at `now_ms`. `saved` is the
 * header of the new backup, or NULL if the attempt failed. The pause is chosen so that backups take
 * at most a tenth of the time.
 */
struct backup_plan backup_plan_next(const Craton__BackupHead *saved, int64_t work_ms,
                                    int64_t now_ms);

/*
 * Sorts `list` by time, and sets `is_kept` for the backups to keep:
 *
 * - By age: all backups of the last minute, the first of every five minutes for an hour, the first
 *   of every hour for a day, and the first of every day (UTC).
 * - The last backup of each era (the time between two restores or recoveries). It is either the
 *   newest backup, or it holds the changes that a restore has lost.
 *
 * If `days` is above 0, backups are kept by age only for that many days. The days are counted from
 * the backups in the list, so a jump of the clock cannot expire backups early.
 */
void backup_plan_thinning(struct backup_entry *list, size_t count, int64_t wall_ms, uint64_t days);
