/* How a node divides the space of its state folder (docs/disk-format.md). The space is the free
 * bytes of the file system plus the folder's own files, so it does not change when the node writes:
 * a report of it stays true while clients fill the directory. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* Bytes. */
struct disk_usage {
	uint64_t free;
	uint64_t directory; /* its file, which never shrinks */
	uint64_t snapshot;  /* the newest one */
	uint64_t scratch;   /* snapshots that are being written or received */
	uint64_t logs;      /* the Raft log and both write-ahead logs */
};

/* False if the file system does not tell its size. */
bool disk_usage_measure(const char *folder, struct disk_usage *out);

/* A 32nd of the space, and at least 256 KiB. Each log may grow to one or two of these, so that all
 * logs together take about a quarter. */
uint64_t disk_budget_unit(const struct disk_usage *usage);
/* Bytes that the directory may hold, so that the logs, a backup, and taking or installing a
 * snapshot still fit. */
uint64_t disk_budget_directory(const struct disk_usage *usage);

/* disk_budget_unit of the folder now; DISK_UNIT_UNKNOWN, which limits nothing, if its space is not
 * known. */
#define DISK_UNIT_UNKNOWN (UINT64_C(1) << 30)
uint64_t disk_budget_measure_unit(const char *folder);
