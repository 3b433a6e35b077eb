/* How large the directory is, and may grow. A copy of it has to fit a snapshot, or the log would
 * never be shortened again. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stdint.h>

/* Bytes of a copy that all nodes take. A million objects, half of them RSA keys of 2048 bits, are
 * about 2.3 GiB. */
struct size_limits {
	uint64_t first; /* while the cluster is at LEVEL_FIRST */
	uint64_t now;
};
#define SIZE_LIMITS ((struct size_limits){ .first = 1ull << 30, .now = 64ull << 30 })

struct directory;

/* Bytes of the file. Cheap: one system call. 0: not known. */
uint64_t directory_size(struct directory *directory);
/* Bytes of the pages in use. Those that destroyed objects have left behind are used again, and a
 * copy is without them. Cheap: an atomic. */
uint64_t directory_used(struct directory *directory);
/* The disk's unit (common/base/state/disk_budget.h), at most a second older than the last commit.
 * Cheap: an atomic. */
uint64_t directory_disk_unit(struct directory *directory);
/* Whether a log entry of this wall clock time would make room by pruning the record of a
 * request. */
bool directory_has_expired_records(struct directory *directory, int64_t now_ms);
/* No object may be created any more. The last sixteenth is left to what is not refused: logins,
 * changes, records of requests. */
bool directory_is_full(struct directory *directory);

/* ERR_TOO_BIG, logged with what to do: a copy would be larger than the cluster's nodes take. */
enum err size_check_copy(struct directory *directory);

/* On the writer's thread, whenever the contents have changed: updates the two cheap numbers. */
enum err size_measure(struct directory *directory);
/* The same for a batch, which it commits. Faster. */
enum err size_commit(struct directory *directory);
/* Whether a write-ahead log of so many pages has used up its part of the disk. */
bool size_is_wal_full(struct directory *directory, int pages);
