/* SPDX-License-Identifier: GPL-2.0-only */
/* Ends `mariadb-backup --prepare` safely when a key is missing. By itself, that command continues
 * after a plugin has failed to start or a key was not found. It then consumes the redo log, and a
 * second run reports success although tables are missing. So the plugin ends the process
 * instead. */
#pragma once
#include <stdbool.h>

/* Logs an error and ends `mariadb-backup --prepare` with a failure status. It first moves new
 * tables back from the full backup (the current folder) to the incremental backup, so that the
 * command can be repeated. `increment` is the absolute path of the incremental backup, or NULL if
 * there is none. `has_merged` is true if the plugin had started, so that mariadb-backup may have
 * merged data already. Any thread may call this function. */
_Noreturn void prepare_abandon(const char *increment, bool has_merged);
