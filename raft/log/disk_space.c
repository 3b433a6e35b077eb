#include "raft/log/disk_space.h"
#include "common/base/clock.h"
#include "common/base/state/disk_budget.h"
#include "common/base/log/log.h"
#include <inttypes.h>
#include <stdio.h>
#include <sys/statvfs.h>

#define LOOK_EVERY_MS 5000
/* Proposals wait while a checkpoint runs, so checkpoints should be rare. */
#define CHECKPOINT_BYTES_MAX (UINT64_C(16) << 20)
#define PAGE_BYTES 4096

/* If the pragma fails, the file keeps its size until the next look. */
static void limit_wal(struct log_table *log, uint64_t unit)
{
	char pragma[64];
	uint64_t bytes = unit / 2 < CHECKPOINT_BYTES_MAX ? unit / 2 : CHECKPOINT_BYTES_MAX;
	log->checkpoint_pages = (int)(bytes / PAGE_BYTES);

	snprintf(pragma, sizeof pragma, "PRAGMA journal_size_limit = %" PRIu64, 4 * bytes);
	sqlite3_exec(log->db, pragma, NULL, NULL, NULL);
}

void disk_space_watch(struct disk_space *space, struct log_table *log)
{
	struct statvfs about;
	int64_t now = clock_ms();
	if (now < space->next_look_ms)
		return;
	space->next_look_ms = now + LOOK_EVERY_MS;

	limit_wal(log, disk_budget_measure_unit(space->folder));

	if (statvfs(space->folder, &about) != 0)
		return;
	uint64_t free_bytes = (uint64_t)about.f_bavail * about.f_frsize;
	bool is_low = free_bytes < DISK_SPACE_LOW;

	if (is_low && !space->is_low)
		log_warn("raft",
		         "disk nearly full folder=%s free_mib=%" PRIu64
		         " do=\"free disk space: a node with a full disk takes no changes\"",
		         space->folder, free_bytes >> 20);
	if (!is_low && space->is_low)
		log_info("raft", "disk space recovered folder=%s free_mib=%" PRIu64, space->folder,
		         free_bytes >> 20);
	space->is_low = is_low;
}
