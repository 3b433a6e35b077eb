/* `craton backup follow`: saves a backup after each change to a key, a slot or a PIN. */
#pragma once
#include "base/err.h"
#include <stdint.h>

/* `conf`: as for admin_conf_open. `days`: as for backup_plan_thinning. A signal may end the process at any point. It returns only for unusable
 * settings or folder at its start, or if the cluster's version gate is closed. Any other error is printed, and retried. */
enum err backup_follow(const char *conf, const char *folder, uint64_t days, struct complaint *complaint);
