/* Who may reach a state folder. It is private to the node's user, or it is a volume that was given
 * to one of the process's groups, as Kubernetes does for fsGroup. The node creates all files for
 * its user alone. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <sys/stat.h>

/* Whether it holds `lost+found` and nothing else, or is an empty mount point. */
bool state_access_is_new_volume(const char *path);
/* Whether a group may write to it and its files inherit that group, while all other users may at
 * most list it. */
bool state_access_is_group_volume(const struct stat *folder);
/* A new volume that this user owns is accepted with any mode, and made private if `may_change`.
 * ERR_CONFIG: other users have access; ERR_IO. */
enum err state_access_check(const char *path, bool may_change, struct complaint *complaint);
