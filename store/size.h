/* Measures the size of the directory (the replicated SQLite database), and limits its growth. A
 * copy of the directory must fit into a Raft snapshot. Otherwise no snapshot could be taken, and
 * the log could never be shortened again. */
#pragma once
#include "common/base/err.h"
#include <stdbool.h>
#include <stdint.h>

/* The size in bytes of the largest snapshot that all nodes accept. For comparison, a million
 * objects take about 2.3 GiB if half of them are RSA keys of 2048 bits. */
#define DIRECTORY_SIZE_MAX (64ull << 30)

struct directory;

/* Returns the size in bytes of the directory's file, or 0 if it cannot be determined. The call
 * costs one stat(). */
uint64_t directory_size(struct directory *directory);

/* Returns the bytes of the database pages that are in use. Free pages, which destroyed objects
 * leave behind, do not count, because SQLite reuses them and a snapshot omits them. The call only
 * reads an atomic variable. */
uint64_t directory_used(struct directory *directory);

/* Returns a fixed share of the disk's space, in bytes (common/base/state/disk_budget.h). The node
 * derives the size limits of its Raft log and of SQLite's write-ahead log from this number. The
 * space was measured at most a second before the last commit. The call only reads an atomic
 * variable. */
uint64_t directory_disk_unit(struct directory *directory);

/* Returns true if applying a log entry with the wall clock time `now_ms` would free space, because
 * the result of an old request, which the directory stores to answer retries, would be pruned.
 * Returns false after an error. */
bool directory_has_expired_records(struct directory *directory, int64_t now_ms);

/* Returns true, and logs a warning, if the directory is so large that no object may be created.
 * That is the case from 15/16 of DIRECTORY_SIZE_MAX. The last sixteenth is left for writes that are
 * still allowed: logins, changes of objects, and the results of requests. */
bool directory_is_full(struct directory *directory);

/* Checks that a snapshot of the directory would be small enough for the cluster's nodes to accept.
 * If not, logs an error with advice and returns ERR_TOO_BIG. */
enum err size_check_copy(struct directory *directory);

/* Updates the values that directory_used and directory_disk_unit return. The thread that writes the
 * directory calls this, or size_commit, whenever the contents have changed. */
enum err size_measure(struct directory *directory);

/* Commits the writer's open transaction, and updates the values that directory_used and
 * directory_disk_unit return. This is faster than a commit followed by size_measure. */
enum err size_commit(struct directory *directory);

/* Returns true if SQLite's write-ahead log, with `pages` pages, has reached its share of the disk.
 * That share is twice directory_disk_unit. */
bool size_is_wal_full(struct directory *directory, int pages);
