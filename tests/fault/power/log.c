/* The Raft log with its votes, watermark and snapshots across a power failure. */
#include "common/base/file.h"
#include "raft/log/store.h"
#include "tests/check.h"
#include "tests/fault/power/scenario.h"
#include <stdatomic.h>

#define TERM 3
#define VOTE 2
#define ENTRY_COUNT 2
#define INSTALLED_INDEX 50

enum log_step {
	STEP_CREATED = 1,
	STEP_VOTED,
	STEP_APPENDED,
	STEP_SNAPSHOT_TAKEN,
	STEP_SNAPSHOT_INSTALLED
};

static struct {
	struct secret *secret;
	struct chain *chain;
	struct snapshots *snapshots;
	struct log_store *store;
	struct saved_state saved;
	atomic_bool is_written;
} node;

static void note_written(void *context, struct log_job *jobs)
{
	(void)context;
	log_jobs_release(jobs);
	node.is_written = true;
}

static void end_on_failure(void *context)
{
	(void)context;
	abort();
}

static void open_folder(void)
{
	node.secret = secret_create("the cluster's secret, 32 bytes..", 32);
	node.chain = chain_create(node.secret, 1);
	REQUIRE_OK(snapshots_open(scenario_path("snapshots"), node.secret, &node.snapshots,
	                          &scenario_complaint));
}

static void open_log(void)
{
	struct log_store_config config = {
		.folder = scenario_root,
		.chain = node.chain,
		.snapshots = node.snapshots,
		.written = note_written,
		.fatal = end_on_failure,
	};
	REQUIRE_OK(log_store_open(&config, &node.store, &node.saved, &scenario_complaint));
}

static void close_all(void)
{
	saved_state_release(&node.saved);
	log_store_close(node.store);
	node.store = NULL;
	snapshots_close(node.snapshots);
	chain_destroy(node.chain);
	secret_destroy(node.secret);
}

/* ------------------------------------------------------------------ writing */

static void write_job(struct log_job job)
{
	struct log_job *queued = malloc(sizeof *queued);
	if (!queued)
		abort();
	*queued = job;
	node.is_written = false;
	log_store_write(node.store, queued);
	AWAIT("the log to write a job", node.is_written);
}

static void append_entries(void)
{
	struct entry **entries = calloc(ENTRY_COUNT, sizeof(struct entry *));
	if (!entries)
		abort();
	for (size_t i = 0; i < ENTRY_COUNT; i++)
		entries[i] = entry_create(TERM, ENTRY_COMMAND, "key", 3);
	write_job((struct log_job){
		.kind = LOG_ENTRIES, .index = 1, .entries = entries, .count = ENTRY_COUNT });
}

static struct log_job wrap_snapshot(enum log_job_kind kind, uint64_t index)
{
	struct log_job job = { .kind = kind,
		               .meta = { .index = index,
		                         .term = TERM,
		                         .configuration_index = 1,
		                         .configuration.count = 1 } };
	job.meta.configuration.nodes[0] =
		(struct consensus_node){ .id = 1,
		                         .name = "a",
		                         .address = { .host = "127.0.0.1", .port = 7410 },
		                         .voter = true };
	job.file = snapshots_scratch(node.snapshots);
	scenario_write("plain", "the directory");
	REQUIRE_OK(snapshots_wrap(node.snapshots, &job.meta, scenario_path("plain"), job.file,
	                          &scenario_complaint));
	return job;
}

static void take_snapshot(void)
{
	struct log_job job = wrap_snapshot(LOG_SNAPSHOT, ENTRY_COUNT);
	job.trim_to = ENTRY_COUNT;
	write_job(job);
}

/* As from the network: a new file that has not been synced. */
static void receive_file(const char *path)
{
	struct buf bytes;
	buf_init(&bytes, 1U << 16);
	REQUIRE(file_read(path, &bytes) == ERR_OK && unlink(path) == 0);
	FILE *file = fopen(path, "we");
	REQUIRE(file && fwrite(bytes.data, bytes.size, 1, file) == 1 && fclose(file) == 0);
	buf_finish(&bytes);
}

static void install_snapshot(void)
{
	struct log_job job = wrap_snapshot(LOG_INSTALL, INSTALLED_INDEX);
	receive_file(job.file);
	REQUIRE_OK(snapshots_check_received(node.snapshots, job.file, INSTALLED_INDEX, TERM,
	                                    &scenario_complaint));
	write_job(job);
}

/* The file `state` completes a first start, as in state_folder_complete. */
static void create_log(void)
{
	open_folder();
	REQUIRE_OK(log_store_create(scenario_root, node.chain, NULL, &scenario_complaint));
	REQUIRE_OK(file_write(scenario_path("state"), "ready", 5, 0600));
	scenario_acknowledge(STEP_CREATED);
}

static void prepare_log(void)
{
	create_log();
	close_all();
}

static void vote_and_append(void)
{
	open_folder();
	open_log();
	REQUIRE_OK(log_store_vote(node.store, TERM, VOTE));
	scenario_acknowledge(STEP_VOTED);
	append_entries();
	scenario_acknowledge(STEP_APPENDED);
}

static void write_all_kinds(void)
{
	vote_and_append();
	take_snapshot();
	scenario_acknowledge(STEP_SNAPSHOT_TAKEN);
	install_snapshot();
	scenario_acknowledge(STEP_SNAPSHOT_INSTALLED);
	close_all();
}

/* ------------------------------------------------------------------ checking */

static enum log_step find_last_step(const struct saved_state *saved)
{
	if (saved->term != TERM || saved->vote != VOTE)
		return STEP_CREATED;
	if (saved->has_snapshot)
		return saved->snapshot.index == INSTALLED_INDEX ? STEP_SNAPSHOT_INSTALLED
		                                                : STEP_SNAPSHOT_TAKEN;
	return saved->count == ENTRY_COUNT ? STEP_APPENDED : STEP_VOTED;
}

static void check_log(unsigned acknowledged)
{
	if (!acknowledged && access(scenario_path("state"), F_OK) != 0)
		return; /* the next start creates the log again */
	open_folder();
	open_log();
	unsigned found = find_last_step(&node.saved);
	if (found != acknowledged + 1) /* the step that was under way may have reached the disk */
		CHECK_EQUAL(found, acknowledged);

	/* The log opens without reading the snapshot's file. */
	if (node.saved.has_snapshot)
		REQUIRE_OK(snapshots_check_stored(node.snapshots, &node.saved.snapshot,
		                                  &scenario_complaint));
	close_all();
}

static void created_log_opens(void)
{
	scenario_cut_everywhere(&(struct scenario){ .work = create_log, .check = check_log });
}

static void acknowledged_vote_entries_and_snapshots_survive(void)
{
	scenario_cut_everywhere(&(struct scenario){
		.prepare = prepare_log, .work = write_all_kinds, .check = check_log });
}

/* A node tells the leader of all entries that it finds at its start. */
static void acknowledge_loaded(void)
{
	open_folder();
	open_log();
	scenario_acknowledge(find_last_step(&node.saved));
}

static void commit_of_killed_process_survives_once_loaded(void)
{
	scenario_cut_everywhere(&(struct scenario){ .prepare = prepare_log,
	                                            .work = vote_and_append,
	                                            .restart = acknowledge_loaded,
	                                            .check = check_log });
}

TESTS_WITH("power: log", scenario_set_up, scenario_tear_down, SAY(created_log_opens),
           SAY(acknowledged_vote_entries_and_snapshots_survive),
           SAY(commit_of_killed_process_survives_once_loaded))
