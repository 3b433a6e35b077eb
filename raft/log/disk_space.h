/* Watches the free space on the disk of the Raft log. A full disk suspends consensus, so the node
 * warns before that happens. */
#pragma once
#include "raft/log/table.h"
#include <stdbool.h>
#include <stdint.h>

/* The number of free bytes below which the node logs a warning. */
#define DISK_SPACE_LOW (64ull << 20)

struct disk_space {
	/* The folder whose disk is watched. The caller owns the string. */
	const char *folder;

	/* The monotonic time in milliseconds before which the disk is not checked again. */
	int64_t next_look_ms;

	/* True if the last check found fewer than DISK_SPACE_LOW bytes free. */
	bool is_low;
};

/* Checks the free disk space, at most every five seconds. Logs one line when space becomes low, and
 * one when it has recovered. Also adapts the size limit of SQLite's write-ahead log for `log` to
 * the disk (common/base/state/disk_budget.h). */
void disk_space_watch(struct disk_space *space, struct log_table *log);
