/* The log on disk: SQLite in WAL mode with synchronous=FULL, written by one thread that takes all that is queued
 * into one transaction, so many proposals share one fsync.
 *
 * Each row carries a hash chained to the row before (chain.h). One sealed record says what the log has to hold: how many
 * commits it has seen, term and vote, where the rows begin and end, the hash of the last. It is part of every
 * transaction, and its gist goes to the watermark after each, before anybody hears of the commit. So a lost tail, a lost
 * vote, a row changed, dropped or moved, is found when the log is opened.
 *
 * Any error is the end of this store: `write_failed`, `damaged` or `fatal` is called once, and nothing is written any more, also not when it is closed. */
#pragma once
#include "raft/log/chain.h"
#include "raft/snapshot/file.h"
#include "raft/types/log_job.h"
#include <stdatomic.h>

struct log_store;

struct log_store_config {
	const char *folder;            /* of log.db and watermark */
	const struct chain *chain;     /* chain and snapshots outlive the store */
	struct snapshots *snapshots;
	/* On the writer's thread: these are durable, in this order, linked by `next`. */
	void (*written)(void *context, struct log_job *jobs);
	void (*write_failed)(void *context, const char *reason); /* an error of the disk; NULL: fatal */
	void (*damaged)(void *context, const char *what);        /* NULL: fatal */
	void (*checked)(void *context, uint64_t ticket);
	void (*fatal)(void *context);
	void *context;
	/* Holds the clock_ms() at which the writer took its present work, and 0 while it has none. May be NULL. */
	atomic_int_fast64_t *busy_since_ms;
};

/* Makes log.db and watermark, empty. For a folder that is_fresh. The log goes on after `snapshot`, which is in place; NULL: there is none.
 * ERR_IO, ERR_NO_MEMORY. */
enum err log_store_create(const char *folder, const struct chain *chain, const struct snapshot_meta *snapshot, struct complaint *complaint);
/* Opens the log, checks all of it against chain and watermark, and starts the writer. What it holds goes to
 * *saved (the entries' references and the array are the caller's). ERR_DAMAGED with the file and what to do, ERR_IO,
 * ERR_NO_MEMORY. */
enum err log_store_open(const struct log_store_config *config, struct log_store **out,
                        struct saved_state *saved, struct complaint *complaint);
/* Writes what is queued (unless it failed), ends the thread. Jobs nobody took back are let go. Accepts NULL. */
void log_store_close(struct log_store *store);

/* Queues a job, which comes back by `written`. A job's file is a path in the snapshots' folder, of a wrapped and checked
 * snapshot (a char * from malloc): the writer puts it in place and sets it to NULL. A LOG_SNAPSHOT that is no newer than
 * the snapshot in place keeps its file. */
void log_store_write(struct log_store *store, struct log_job *job);
/* Waits until term and vote, and all that was queued before, are durable. ERR_IO. */
enum err log_store_vote(struct log_store *store, uint64_t term, uint64_t vote);
/* Has the writer check the files as log_store_open does. If they are sound, it calls `checked` with `ticket`, which is not 0. */
void log_store_check(struct log_store *store, uint64_t ticket);
uint64_t log_store_syncs(struct log_store *store); /* commits since it was opened */

/* For those that nobody will take any more: the jobs (linked by `next`) with their entries and files, a saved state's
 * entries. */
void log_jobs_release(struct log_job *jobs);
void saved_state_release(struct saved_state *saved);
