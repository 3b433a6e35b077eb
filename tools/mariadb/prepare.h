/* SPDX-License-Identifier: GPL-2.0-only */
/* `mariadb-backup --prepare` goes on after a plugin has failed to start, and after a key was not
 * found. It then uses up the redo log, and a second run reports success without the tables. So the
 * plugin ends the process instead. */
#pragma once
#include <stdbool.h>

/* Leaves the full backup, which is the current folder, and the increment (an absolute path, or
 * NULL) so that the command can be repeated. `has_merged`: the plugin had started. From any
 * thread. */
_Noreturn void prepare_abandon(const char *increment, bool has_merged);
