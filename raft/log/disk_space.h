/* A full disk suspends consensus, so it is announced before it happens. */
#pragma once
#include "raft/log/table.h"
#include <stdbool.h>
#include <stdint.h>

#define DISK_SPACE_LOW (64ull << 20) /* bytes free */

struct disk_space {
	const char *folder; /* stays the caller's */
	int64_t next_look_ms;
	bool is_low;
};

/* Looks every few seconds at most; logs one line when space becomes low and one when it no longer
 * is. Fits the write-ahead log of `log` to the disk (common/base/state/disk_budget.h). */
void disk_space_watch(struct disk_space *space, struct log_table *log);
