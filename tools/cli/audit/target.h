/* The output of an export, and the head that goes with it. Lines are written in batches. The head
 * is saved only when a batch is on the disk, or has been read from the pipe. All errors are
 * ERR_CONFIG; only target_close may follow one. */
#pragma once
#include "tools/cli/audit/head.h"

struct export_target {
	const char *path;      /* NULL: stdout */
	const char *head_path; /* NULL: no head is kept */
	enum line_format format;
	struct audit_head head;  /* after the last line that was added */
	struct audit_head saved; /* after the last line that was committed */
	int fd, lock_fd;
	bool has_committed;
	FILE *batch; /* NULL: it is empty */
	char *text;
	size_t size;
};

/* Locks and loads the head, unless its file is missing or empty.
 * Lines that an interrupted export has left in `path` after that head count as exported. */
enum err target_open(struct export_target *target, const char *path, const char *head_path,
                     enum line_format format, struct complaint *complaint);
void target_close(struct export_target *target);
/* Commits when the batch is full. */
enum err target_add(struct export_target *target, enum line_type type,
                    const Craton__AuditRecord *record, struct complaint *complaint);
/* A regular file is opened for each batch, so it may be rotated at any time. SIGINT, SIGTERM and
 * SIGHUP take effect afterwards, unless they come twice. */
enum err target_commit(struct export_target *target, struct complaint *complaint);
