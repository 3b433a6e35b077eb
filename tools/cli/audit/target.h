/*
 * The output of `craton audit export`, and the head (head.h) that records how far the export has
 * come. Lines are written in batches. The head is saved only after a batch is on the disk, or has
 * been read from the pipe.
 *
 * Every error is ERR_CONFIG. After an error the caller may only call target_close.
 */
#pragma once
#include "tools/cli/audit/head.h"

struct export_target {
	/* The path of the output file, or NULL for stdout. */
	const char *path;

	/* The path of the head's file, or NULL if no head is saved. */
	const char *head_path;

	enum line_format format;

	/* The export's position after the last line that was added. */
	struct audit_head head;

	/* The export's position after the last line that was committed. */
	struct audit_head saved;

	/*
	 * The descriptors of the output and of the head's lock file. Each is -1 while it is closed.
	 */
	int fd, lock_fd;

	/* True once target_commit has run, so that a pipe gets the titles of CSV only once. */
	bool has_committed;

	/* The memory stream that collects the uncommitted lines, or NULL if there are none. */
	FILE *batch;

	/* The buffer of the stream `batch`, which holds `size` bytes. */
	char *text;

	size_t size;
};

/*
 * Prepares an export to `path`, or to stdout if `path` is NULL. If `head_path` is not NULL, it
 * locks the head, and loads it unless the file is missing or empty. Lines that an interrupted
 * export has left in `path` beyond that head count as exported. Call target_close also after an
 * error.
 */
enum err target_open(struct export_target *target, const char *path, const char *head_path,
                     enum line_format format, struct complaint *complaint);

/* Closes the files and releases the lock. Lines that were not committed are dropped. */
void target_close(struct export_target *target);

/* Adds a record or a notice to the batch, and commits the batch if it is full. */
enum err target_add(struct export_target *target, enum line_type type,
                    const Craton__AuditRecord *record, struct complaint *complaint);

/*
 * Writes the batch to the output, and then saves the head. A regular file is opened again for each
 * batch, so it may be rotated at any time. SIGINT, SIGTERM and SIGHUP are deferred until the commit
 * is complete, unless the same signal arrives twice.
 */
enum err target_commit(struct export_target *target, struct complaint *complaint);
