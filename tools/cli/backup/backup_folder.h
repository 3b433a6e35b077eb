/* A folder of backups, a file each, named by cluster and time:
 * craton-CLUSTER-YYYYMMDDTHHMMSSZ.backup, where CLUSTER is the first 8 digits of its id. Those of
 * `craton backup follow` end in Z-follow.backup, so neither command removes the files of the
 * other. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "tools/cli/backup/backup_plan.h"
#include <limits.h>
#include <stdint.h>

void backup_name(char name[BACKUP_NAME_SIZE], const struct id *cluster, int64_t time_ms);

/* Where the next backup goes: to a file that an interrupted command has left unfinished within the
 * last hour, or to a new one. Unfinished ones that are older than a day are removed. ERR_IO. */
enum err backup_folder_next(const char *folder, const struct id *cluster, int64_t time_ms,
                            char path[PATH_MAX], struct complaint *complaint);
/* Removes the oldest backups of this cluster beyond `keep`; how many goes to *removed. Leaves every
 * file alone that has another name, or is no backup of this cluster. `saved`, the path of the
 * latest one, stays whatever its name says: the clock may have been set back. ERR_IO. */
enum err backup_folder_rotate(const char *folder, const struct id *cluster, const char *saved,
                              uint64_t keep, unsigned *removed, struct complaint *complaint);

/* ---- for `craton backup follow` */

/* Until *fd is closed. ERR_BUSY: another follower has the lock. ERR_IO. */
enum err backup_folder_lock(const char *folder, int *fd, struct complaint *complaint);
/* The path of a backup that was taken at this time. ERR_CONFIG. */
enum err backup_folder_name_followed(const char *folder, const struct id *cluster, int64_t time_ms,
                                     char path[PATH_MAX], struct complaint *complaint);
/* Removes the follower's backups of this cluster that backup_plan_thinning does not keep, and no
 * other file. ERR_IO. */
enum err backup_folder_thin(const char *folder, const struct id *cluster, uint64_t days,
                            struct complaint *complaint);
