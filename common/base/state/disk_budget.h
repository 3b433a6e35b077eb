/* Divides the disk space of a node's state folder among the directory (the database of objects),
 * its snapshots and the logs. See docs/disk-format.md.
 *
 * The "space" is the free bytes of the file system plus the size of the folder's own files. This
 * sum does not change when the node writes, so a reported value stays true while clients create
 * objects. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* The free space and the file sizes of a node's state folder, all in bytes. */
struct disk_usage {
	/* The bytes that are available on the file system. */
	uint64_t free;

	/* The size of the database of objects, directory.db. This file never shrinks. */
	uint64_t directory;

	/* The size of the completed snapshots. Normally only the newest exists. */
	uint64_t snapshot;

	/* The size of the snapshots that are still being written or received. */
	uint64_t scratch;

	/* The size of the Raft log, plus the write-ahead logs of both SQLite databases. */
	uint64_t logs;
};

/* Measures the state folder and its file system. Returns false if the folder cannot be opened, or
 * the file system does not report its size. */
bool disk_usage_measure(const char *folder, struct disk_usage *out);

/* Returns the number of bytes that serves as the unit for the size limits of the Raft log and of
 * SQLite's write-ahead logs. The unit is 1/32 of the sum of the free space and the node's files,
 * and at least 256 KiB. Each log may grow to one or two units, so that all logs together take about
 * a quarter of that sum. */
uint64_t disk_budget_unit(const struct disk_usage *usage);

/* Returns how many bytes the database of objects may hold. The limit leaves enough disk space for
 * the logs, for a backup, and for taking or installing a snapshot. */
uint64_t disk_budget_directory(const struct disk_usage *usage);

/* The result of disk_budget_measure_unit if the disk space is unknown. It is so large that it
 * limits nothing. */
#define DISK_UNIT_UNKNOWN (UINT64_C(1) << 30)

/* Measures the state folder and its free space, and returns the unit for the size limits of the
 * Raft log and the write-ahead logs, in bytes (disk_budget_unit). Returns DISK_UNIT_UNKNOWN if the
 * folder cannot be measured. */
uint64_t disk_budget_measure_unit(const char *folder);
