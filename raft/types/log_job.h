/* What the log is told to write, and what it held when it was opened. */
#pragma once
#include "raft/types/configuration.h"
#include "raft/types/entry.h"

enum log_job_kind {
	/* delete everything from `index` on, then append the entries at `index`; one transaction */
	LOG_ENTRIES,
	/* a snapshot of the leader's: `meta` is the snapshot now, the log is empty after
	 * meta.index; one transaction; `file` becomes the snapshot's file */
	LOG_INSTALL,
	/* a snapshot of our own: `meta` is the snapshot now, rows up to and including `trim_to` go;
	 * `file` becomes its file. Rows above stay as they are */
	LOG_SNAPSHOT,
};

/* A durable write. The driver makes it, log_write takes it, driver_written gives it back when it is
 * durable; entries, file and the job itself are then the driver's to let go again.
 *
 * Jobs become durable in the order they were given, with one exception: a LOG_SNAPSHOT may come
 * later than jobs given after it (its file has to be completed first). If by then a snapshot with a
 * higher index is in place, it is skipped: not written, given back all the same. */
struct log_job {
	struct log_job *next; /* the world's, while it has the job */
	enum log_job_kind kind;
	uint64_t index;         /* LOG_ENTRIES: of entries[0] */
	struct entry **entries; /* one reference each, held by the job */
	size_t count;
	struct snapshot_meta meta;
	void *file; /* the world's handle; NULL again once it took it over */
	uint64_t trim_to;
};

/* What the log held when it was opened. */
struct saved_state {
	uint64_t term, vote; /* 0 if never written */
	bool has_snapshot;
	struct snapshot_meta snapshot;
	uint64_t first_index;   /* of entries[0]; if there are none, where the next row goes */
	struct entry **entries; /* contiguous, checked against the chain; one reference each */
	size_t count;
};
