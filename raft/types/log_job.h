/* The data that the Raft driver (raft/driver/driver.h) exchanges with the log on disk: the writes
 * that the driver requests, and the state that the log held when it was opened. */
#pragma once
#include "raft/types/configuration.h"
#include "raft/types/entry.h"

enum log_job_kind {
	/* The job deletes all entries from `index` on, and then appends `entries` at `index`, in
	 * one transaction. */
	LOG_ENTRIES,

	/* The job installs a snapshot that the leader has sent. In one transaction, the snapshot in
	 * `meta` and `file` becomes the current one, and all log entries are deleted. The log
	 * continues after `meta.index`. */
	LOG_INSTALL,

	/* The job saves a snapshot that this node has taken. The snapshot in `meta` and `file`
	 * becomes the current one. Entries up to and including `trim_to` are deleted, and later
	 * entries stay. */
	LOG_SNAPSHOT,
};

/* One durable write to the Raft log. The driver creates the job and passes it to its `log_write`
 * callback. When the write is durable, driver_written hands the job back, and the driver releases
 * the job with its entries and its file.
 *
 * Jobs become durable in the order in which they were submitted, with one exception. A LOG_SNAPSHOT
 * may finish after later jobs, because its file must be completed first. If a snapshot with a
 * higher index is in place by then, the job is handed back without being written. */
struct log_job {
	/* A list link for the log writer, which may use it while it holds the job. */
	struct log_job *next;

	enum log_job_kind kind;

	/* The log index of `entries[0]`, in a LOG_ENTRIES job. */
	uint64_t index;

	/* The `count` entries that a LOG_ENTRIES job appends. The job holds one reference to each.
	 */
	struct entry **entries;

	size_t count;

	/* The snapshot's index, term and membership, in a LOG_INSTALL or LOG_SNAPSHOT job. */
	struct snapshot_meta meta;

	/* A handle for the snapshot's file, which is opaque to the driver. The log writer sets this
	 * field to NULL when it has taken over the file. */
	void *file;

	/* The index of the last entry that a LOG_SNAPSHOT job deletes. */
	uint64_t trim_to;
};

/* The persistent Raft state that the log held when it was opened. */
struct saved_state {
	/* The current term, and the id of the node that got this node's vote in that term. Both are
	 * 0 if they were never written. */
	uint64_t term, vote;

	bool has_snapshot;
	struct snapshot_meta snapshot;

	/* The log index of `entries[0]`. If there are no entries, it is the index that the next
	 * entry will get. */
	uint64_t first_index;

	/* The `count` entries of the log, without gaps and verified against the log's hash chain.
	 * The structure holds one reference to each. */
	struct entry **entries;

	size_t count;
};
