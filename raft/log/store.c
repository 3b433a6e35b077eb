#include "common/base/state/sqlite_remains.h"
#include "common/base/thread_name.h"
#include "raft/log/log_private.h"
#include "common/base/array.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/state/state_folder.h"
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SLOW_MS 500          /* for one commit */
#define SLOW_EVERY_MS 10000  /* one line at most */

/* ------------------------------------------------------------------ one commit */

static enum err write_transaction(struct log_store *store, struct log_job *jobs, const struct vote *vote)
{
	int result = log_table_begin(&store->table);
	if (result != SQLITE_OK)
		return log_store_fail(store, result);
	for (struct log_job *job = jobs; job; job = job->next) {
		enum err err = log_store_job(store, job);
		if (err != ERR_OK)
			return err;
	}
	if (vote->is_pending) {
		store->record.term = vote->term;
		store->record.vote = vote->vote;
	}
	store->record.generation++;
	result = log_table_put_record(&store->table, &store->record);
	if (result == SQLITE_OK)
		result = log_table_commit(&store->table);
	return result == SQLITE_OK ? ERR_OK : log_store_fail(store, result);
}

static bool replaced_snapshot(const struct log_job *jobs)
{
	for (; jobs; jobs = jobs->next)
		if (jobs->kind != LOG_ENTRIES)
			return true;
	return false;
}

/* Whoever creates a key waits for this; a disk that takes its time is what the operator will want to know. */
static void note_duration(struct log_store *store, int64_t started_ms)
{
	int64_t now = clock_ms(), took = now - started_ms;
	if (took < SLOW_MS || (store->slow_ms && now - store->slow_ms < SLOW_EVERY_MS))
		return;
	store->slow_ms = now;
	log_warn("raft", "slow disk folder=%s commit_ms=%" PRId64, store->config.folder, took);
}

/* The order is what makes a promise one: commit, then the watermark, then whoever waits. */
static enum err commit(struct log_store *store, struct log_job *jobs, const struct vote *vote)
{
	int64_t started_ms = clock_ms();
	enum err err = write_transaction(store, jobs, vote);
	if (err != ERR_OK)
		return err;
	note_duration(store, started_ms);
	atomic_fetch_add(&store->syncs, 1);
	struct watermark_mark mark = log_mark(&store->record);
	err = watermark_put(store->watermark, &mark);
	if (err != ERR_OK) {
		const char *reason = strerror(errno);
		log_error("raft", "watermark write failed folder=%s reason=\"%s\"", store->config.folder, reason);
		return complain(&store->failure, err, "%s/watermark: %s", store->config.folder, reason);
	}
	if (replaced_snapshot(jobs))
		snapshots_keep_only(store->config.snapshots, store->snapshot_index, store->snapshot_term);
	return ERR_OK;
}

/* Writes to an open file succeed even after it was deleted. The watermark is written again here, and the WAL when the log is reopened. */
static enum err check_presence(struct log_store *store)
{
	static const char *const names[] = { "log.db", "watermark", "log.db-wal" };
	for (size_t i = 0; i < COUNT(names); i++) {
		struct path path = path_join(store->config.folder, names[i]);
		if (!file_is_missing(path.text))
			continue;

		struct watermark_mark mark = log_mark(&store->record);
		if (strcmp(names[i], "watermark") == 0 && watermark_create(path.text, store->config.chain, &mark, NULL) == ERR_OK)
			file_sync_folder_of(path.text);
		return complain_of_damage(&store->failure, path.text, "missing");
	}
	return ERR_OK;
}

/* Runs after a commit, which has written one slot of the watermark. The checkpoint moves all rows to the main file. Another commit
 * writes the other slot and begins a new WAL. So all that the next start needs has just been written, or is read here. */
static enum err check_files(struct log_store *store)
{
	const struct vote no_vote = { .is_pending = false };
	struct log_loaded loaded;
	int result = sqlite3_wal_checkpoint(store->table.db, NULL);
	enum err err = result == SQLITE_OK ? check_presence(store) : log_store_fail(store, result);
	if (err == ERR_OK)
		err = commit(store, NULL, &no_vote);
	if (err != ERR_OK)
		return err;

	result = log_table_drop_cache(&store->table);
	if (result != SQLITE_OK)
		return log_store_fail(store, result);
	struct watermark_mark mark = log_mark(&store->record);
	err = log_load(&store->table, &mark, &loaded, &store->failure);
	if (err == ERR_OK)
		log_loaded_release(&loaded);
	return err;
}

/* ------------------------------------------------------------------ the writer */

static void set_busy(struct log_store *store, bool is_busy)
{
	if (store->config.busy_since_ms)
		*store->config.busy_since_ms = is_busy ? clock_ms() : 0;
}

/* Takes all there is; false when there is nothing and never will be. */
static bool take_work(struct log_store *store, struct log_job **jobs, struct vote *vote, uint64_t *check_ticket)
{
	pthread_mutex_lock(&store->lock);
	while (!store->first && !store->vote.is_pending && !store->check_ticket && !store->is_closing)
		pthread_cond_wait(&store->work, &store->lock);
	*jobs = store->first;
	*vote = store->vote;
	*check_ticket = store->check_ticket;
	store->check_ticket = 0;
	store->first = NULL;
	store->last = &store->first;
	pthread_mutex_unlock(&store->lock);
	return *jobs || vote->is_pending || *check_ticket;
}

static void end_vote(struct log_store *store, bool failed)
{
	pthread_mutex_lock(&store->lock);
	store->vote.is_pending = false;
	store->has_failed = failed;
	pthread_cond_broadcast(&store->voted);
	pthread_mutex_unlock(&store->lock);
}

static void report_failure(struct log_store *store, enum err err)
{
	log_table_abandon(&store->table);
	if (err == ERR_IO && store->config.write_failed)
		store->config.write_failed(store->config.context, store->failure.text);
	else if (err == ERR_DAMAGED && store->config.damaged)
		store->config.damaged(store->config.context, store->failure.text);
	else
		store->config.fatal(store->config.context);
}

static void *write_forever(void *context)
{
	thread_set_name("log-writer");
	struct log_store *store = context;
	struct log_job *jobs;
	struct vote vote;
	uint64_t check_ticket;
	while (take_work(store, &jobs, &vote, &check_ticket)) {
		set_busy(store, true);
		enum err err = commit(store, jobs, &vote);
		if (err == ERR_OK && check_ticket)
			err = check_files(store);
		if (vote.is_pending || err != ERR_OK)
			end_vote(store, err != ERR_OK);
		if (err != ERR_OK) {
			log_jobs_release(jobs);
			report_failure(store, err);
			break; /* fail-stop: what comes later is neither written nor given back */
		}
		if (jobs)
			store->config.written(store->config.context, jobs);
		if (check_ticket)
			store->config.checked(store->config.context, check_ticket);
		disk_space_watch(&store->space, &store->table);
		log_table_extend_wal(&store->table);
		set_busy(store, false);
	}
	set_busy(store, false);
	return NULL;
}

void log_store_write(struct log_store *store, struct log_job *job)
{
	job->next = NULL;
	pthread_mutex_lock(&store->lock);
	*store->last = job;
	store->last = &job->next;
	pthread_mutex_unlock(&store->lock);
	pthread_cond_signal(&store->work);
}

enum err log_store_vote(struct log_store *store, uint64_t term, uint64_t vote)
{
	pthread_mutex_lock(&store->lock);
	if (!store->has_failed) {
		store->vote = (struct vote){ true, term, vote };
		pthread_cond_signal(&store->work);
	}
	while (store->vote.is_pending)
		pthread_cond_wait(&store->voted, &store->lock);
	enum err err = store->has_failed ? ERR_IO : ERR_OK;
	pthread_mutex_unlock(&store->lock);
	return err;
}

void log_store_check(struct log_store *store, uint64_t ticket)
{
	pthread_mutex_lock(&store->lock);
	store->check_ticket = ticket;
	pthread_cond_signal(&store->work);
	pthread_mutex_unlock(&store->lock);
}

uint64_t log_store_syncs(struct log_store *store)
{
	return atomic_load(&store->syncs);
}

/* ------------------------------------------------------------------ open and close */

static enum err create_tables(const char *path, const struct chain *chain, const struct snapshot_meta *snapshot, struct log_record *record,
                              struct complaint *complaint)
{
	struct log_table table;
	enum err err = log_table_make(path, chain, &table, complaint);
	if (err != ERR_OK)
		return err;
	record->generation = 1;
	if (snapshot) {
		record->term = snapshot->term;
		record->base_index = record->last_index = snapshot->index;
	}
	chain_anchor(chain, record->base_index, record->term, record->base_hash);
	memcpy(record->head, record->base_hash, CHAIN_SIZE);
	int result = snapshot ? log_table_put_snapshot(&table, snapshot, record) : SQLITE_OK;
	if (result == SQLITE_OK)
		result = log_table_put_record(&table, record);
	if (result != SQLITE_OK)
		err = log_table_complain(&table, result, complaint);
	log_table_close(&table);
	return err;
}

enum err log_store_create(const char *folder, const struct chain *chain, const struct snapshot_meta *snapshot, struct complaint *complaint)
{
	struct log_record record = { 0 };
	char *log = file_path(folder, "log.db"), *watermark = file_path(folder, "watermark");
	enum err err = ERR_NO_MEMORY;
	if (log && watermark)
		err = create_tables(log, chain, snapshot, &record, complaint);
	if (err == ERR_OK) {
		struct watermark_mark mark = log_mark(&record);
		err = watermark_create(watermark, chain, &mark, complaint);
	}
	free(log);
	free(watermark);
	return err;
}

static enum err open_watermark(struct log_store *store, const char *path, struct watermark_mark *mark,
                               struct complaint *complaint)
{
	struct complaint detail = { "" };
	enum err err = watermark_open(path, store->config.chain, &store->watermark, mark, &detail);
	if (err == ERR_NOT_FOUND)
		return complain_of_damage(complaint, path, "missing");
	if (err == ERR_DAMAGED)
		return complain_of_damage(complaint, path, "it holds no valid mark");
	return err == ERR_OK ? err : complain(complaint, err, "%s", detail.text);
}

/* Frees `loaded` if it fails. */
static enum err wipe_remains(struct log_table *table, struct log_loaded *loaded, struct complaint *complaint)
{
	int result = sqlite_remains_exist(table->db) ? sqlite_remains_wipe(table->db) : SQLITE_OK;
	if (result == SQLITE_OK)
		return ERR_OK;

	log_loaded_release(loaded);
	log_table_abandon(table);
	return log_table_complain(table, result, complaint);
}

static enum err load(struct log_store *store, struct log_loaded *loaded, struct complaint *complaint)
{
	char *log = file_path(store->config.folder, "log.db"), *watermark = file_path(store->config.folder, "watermark");
	struct watermark_mark mark;
	enum err err = log && watermark ? open_watermark(store, watermark, &mark, complaint) : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = log_table_open(log, store->config.chain, &store->table, complaint);
	if (err == ERR_OK)
		err = log_load(&store->table, &mark, loaded, complaint);
	if (err == ERR_OK)
		err = wipe_remains(&store->table, loaded, complaint);
	free(log);
	free(watermark);
	return err;
}

/* The entries' references go from `loaded` to `saved`. */
static void hand_out(struct log_store *store, struct log_loaded *loaded, struct saved_state *saved)
{
	const struct log_record *record = &loaded->record;
	store->record = *record;
	store->has_snapshot = record->has_snapshot;
	store->snapshot_index = loaded->snapshot.index;
	store->snapshot_term = loaded->snapshot.term;
	*saved = (struct saved_state){
		.term = record->term,
		.vote = record->vote,
		.has_snapshot = record->has_snapshot,
		.snapshot = loaded->snapshot,
		.first_index = record->base_index + 1,
		.entries = loaded->entries,
		.count = record->last_index - record->base_index,
	};
	loaded->entries = NULL;
}

static enum err start_writer(struct log_store *store, struct complaint *complaint)
{
	store->has_writer = pthread_create(&store->writer, NULL, write_forever, store) == 0;
	return store->has_writer ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "the log's thread can't be started");
}

enum err log_store_open(const struct log_store_config *config, struct log_store **out,
                        struct saved_state *saved, struct complaint *complaint)
{
	struct log_store *store = calloc(1, sizeof *store);
	struct log_loaded loaded = { .entries = NULL };
	if (!store)
		return complain(complaint, ERR_NO_MEMORY, "no memory to open the log");
	store->config = *config;
	store->last = &store->first;
	pthread_mutex_init(&store->lock, NULL);
	pthread_cond_init(&store->work, NULL);
	pthread_cond_init(&store->voted, NULL);
	store->space.folder = config->folder;
	enum err err = load(store, &loaded, complaint);
	if (err == ERR_OK) {
		hand_out(store, &loaded, saved);
		snapshots_set_newest(config->snapshots, &saved->snapshot);
		snapshots_keep_only(config->snapshots, store->snapshot_index, store->snapshot_term);
		err = start_writer(store, complaint);
		if (err != ERR_OK)
			saved_state_release(saved);
	}
	if (err == ERR_OK)
		*out = store;
	else
		log_store_close(store);
	return err;
}

void log_store_close(struct log_store *store)
{
	if (!store)
		return;
	pthread_mutex_lock(&store->lock);
	store->is_closing = true;
	pthread_cond_signal(&store->work);
	pthread_mutex_unlock(&store->lock);
	if (store->has_writer)
		pthread_join(store->writer, NULL);
	log_jobs_release(store->first);
	if (store->table.path)
		log_table_close(&store->table);
	watermark_close(store->watermark);
	pthread_cond_destroy(&store->voted);
	pthread_cond_destroy(&store->work);
	pthread_mutex_destroy(&store->lock);
	free(store);
}

void log_jobs_release(struct log_job *jobs)
{
	while (jobs) {
		struct log_job *next = jobs->next;
		for (size_t i = 0; i < jobs->count; i++)
			entry_drop(jobs->entries[i]);
		free(jobs->entries);
		free(jobs->file);
		free(jobs);
		jobs = next;
	}
}

void saved_state_release(struct saved_state *saved)
{
	for (size_t i = 0; saved->entries && i < saved->count; i++)
		entry_drop(saved->entries[i]);
	free(saved->entries);
	saved->entries = NULL;
	saved->count = 0;
}
