/*
 * Watches the latest backup of `craton backup follow`, which is the only one that has the latest
 * changes. The file is read again as soon as its size or times change. A disk can damage it without
 * such a sign, so it is also read each minute, or less often if reading would take over 1 % of the
 * time.
 */
#pragma once
#include "common/backup/backup.pb-c.h"
#include "common/base/clock.h"
#include "common/base/path.h"
#include "common/base/err.h"
#include <sys/stat.h>

/* A watch begins as all zero, and watches nothing then. */
struct backup_watch {
	struct path path;

	/* These fields of the backup's header tell it from another backup under its name. */
	uint64_t era, index;
	int64_t taken_ms;

	/* The file's status when it was last known to be sound, and its folder's file system. */
	struct stat status;
	dev_t folder_device;

	/* The time at which the backup was saved (clock_ms). */
	int64_t saved_ms;

	/* The file is read at `read_due`, and after a change no earlier than at `rest_until`. */
	deadline_ms read_due, rest_until;

	/* True once backup_watch_check has returned an error for this file. */
	bool is_lost;

	/* The number of backups in a row that were damaged soon after they were saved. */
	unsigned losses;
};

/*
 * Watches the backup with the header `head`, which was just saved at `path`. If the backup that was
 * watched so far is damaged, and the new one continues its era, it is removed. Otherwise a disk
 * that damages every backup would fill up.
 */
void backup_watch_begin(struct backup_watch *watch, const char *path,
                        const Craton__BackupHead *head);

/* Returns an error, once for each backup, if it is gone, damaged or unreadable. */
enum err backup_watch_check(struct backup_watch *watch, struct complaint *complaint);

/* Returns the pause in milliseconds before the lost backup is replaced. It is 0 at first, and grows
 * up to an hour while backups keep getting damaged. */
int64_t backup_watch_choose_pause_ms(const struct backup_watch *watch);

/*
 * Returns ERR_CONFIG if `folder` has come to be on another file system, which lacks the backup. New
 * backups would then lie below a missing mount, where no restore would look.
 */
enum err backup_watch_check_mount(const struct backup_watch *watch, const char *folder,
                                  struct complaint *complaint);
