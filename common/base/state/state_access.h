/* Checks the permissions of a node's state folder. The folder must be private to the node's user,
 * or be a volume that was given to one of the process's groups, as Kubernetes does for fsGroup. In
 * both cases the node creates its files for its own user alone. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <sys/stat.h>

/* Returns true if the folder looks like a newly mounted volume: it contains only `lost+found`, or
 * it is an empty mount point. */
bool state_access_is_new_volume(const char *path);

/* Returns true if the folder has the mode of a volume that was given to a group. That group has
 * full access, new files inherit the group (setgid), and other users cannot write to the folder. */
bool state_access_is_group_volume(const struct stat *folder);

/* Checks that other users have no access to the state folder at `path`. A new, empty volume that
 * this user owns is accepted with any mode, and gets mode 0700 if `may_change` is true.
 *
 * Returns ERR_CONFIG if other users have access or `path` is not a folder, and ERR_IO if the folder
 * cannot be examined. */
enum err state_access_check(const char *path, bool may_change, struct complaint *complaint);
