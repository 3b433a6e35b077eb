/*
 * Names and removes the files in a folder of backups. Each backup is one file, named
 * craton-CLUSTER-YYYYMMDDTHHMMSSZ.backup, where CLUSTER is the first 8 hex digits of the cluster's
 * id. The files of `craton backup follow` end in Z-follow.backup instead, so that this command and
 * `craton backup save` never remove each other's files.
 */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "tools/cli/backup/backup_plan.h"
#include <limits.h>
#include <stdint.h>

/* Writes the file name for a backup of `cluster` at `time_ms`, in milliseconds since 1970. */
void backup_name(char name[BACKUP_NAME_SIZE], const struct id *cluster, int64_t time_ms);

/*
 * Chooses the path for the next backup in `folder`. If an interrupted command has left a partial
 * file within the last hour, its path is used again. Otherwise the path is named after `time_ms`.
 * Partial files that are older than a day are removed. Returns ERR_IO if the folder cannot be read.
 */
enum err backup_folder_next(const char *folder, const struct id *cluster, int64_t time_ms,
                            char path[PATH_MAX], struct complaint *complaint);

/*
 * Removes the oldest backups of `cluster` until `keep` sound ones are left, and sets `*removed` to
 * the number of files removed. Files with other names or other contents are not touched. `saved` is
 * the path of the backup that was just saved. It always stays, even if its name is not the newest,
 * because the clock may have been set back. So does the last backup of each other era. Returns
 * ERR_IO if the folder cannot be read or a file cannot be removed. */
enum err backup_folder_rotate(const char *folder, const struct id *cluster, const char *saved,
                              uint64_t keep, unsigned *removed, struct complaint *complaint);

/*
 * Returns the latest backup of `cluster` in `folder` that can be read whole, whichever command has
 * saved it. The result is all zero if there is none, or if the folder cannot be read.
 */
struct backup_entry backup_folder_find_sound(const char *folder, const struct id *cluster);

/* The following functions serve `craton backup follow`. */

/*
 * Locks `folder` for one `craton backup follow`, until the caller closes `*fd`. Returns ERR_BUSY if
 * another process has the lock, and ERR_IO if the folder is missing or not writable.
 */
enum err backup_folder_lock(const char *folder, int *fd, struct complaint *complaint);

/*
 * Writes the path under which `craton backup follow` saves a backup taken at `time_ms`. Returns
 * ERR_CONFIG if the path is too long.
 */
enum err backup_folder_name_followed(const char *folder, const struct id *cluster, int64_t time_ms,
                                     char path[PATH_MAX], struct complaint *complaint);

/*
 * Removes the backups of `cluster` that `craton backup follow` has saved and that
 * backup_plan_thinning does not keep. No other file is touched. Returns ERR_IO if the folder cannot
 * be read or a file cannot be removed. Returns ERR_DAMAGED if it has kept another backup in place
 * of a damaged one.
 */
enum err backup_folder_thin(const char *folder, const struct id *cluster, uint64_t days,
                            struct complaint *complaint);
