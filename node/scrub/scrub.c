#include "node/scrub/scrub.h"
#include "common/base/array.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/routine.h"
#include "node/scrub/rebuild.h"
#include "node/scrub/small_files.h"
#include "raft/repair.h"
#include "store/repair.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* The time until the first scrub, and until the next one after a scrub that did not pass. */
#define SOON_MS (INT64_C(10) * 60 * 1000)
#define DAY_MS (INT64_C(24) * 3600 * 1000)

/* The interval at which the thread looks for small files that were replaced. */
#define LOOK_MS 5000

/* The pause between two attempts at a repair doubles from the first value to the last. */
#define RETRY_FIRST_MS 100
#define RETRY_LAST_MS 60000

#define SNAPSHOT_WAIT_MS 1000
#define LOG_WAIT_MS 60000

/* A scrub in the background works for WORK_US, and then sleeps for REST_US, to limit its load. */
#define WORK_US 1000
#define REST_US 40000

/* SQLite cannot reset the directory's write-ahead log while a check is reading, so that file grows.
 * A check therefore stops sleeping once this many entries have been applied since it began. */
#define RESTING_ENTRIES_MAX 256

static const char *const database_files[] = { "directory.db", "directory.db-wal", "log.db" };

struct scrub {
	struct node *node;
	struct routine *routine;
	struct repairs repairs;
	_Atomic bool is_stopping, is_wanted;

	/* True from a suspicion of damage until a scrub passes. Checks then run at full speed. */
	_Atomic bool is_urgent;

	/* The number of calls of scrub_check_now that wait or run. While there are any, checks run
	 * at full speed. */
	_Atomic unsigned callers;

	/* The thread that checks or repairs holds this lock, and uses the fields below. */
	pthread_mutex_t turn;
	struct small_files *small_files;
	deadline_ms due, retry_due;
	int64_t retry_ms;
	bool has_seen_snapshot;

	/* The applied index when the check began, and the time of its next rest. */
	uint64_t begun_index;
	int64_t rest_due_us;

	/* The descriptors of database_files, or -1. They stay open, because closing any descriptor
	 * of a file drops all of the process's POSIX locks on it, and so SQLite's. */
	int fds[COUNT(database_files)];
};

/* ---- the checks of the parts */

/* A check calls this between its steps. Sleeps if a rest is due, and returns false if the check
 * must end because the node is stopping. */
static bool pause_check(void *context)
{
	struct scrub *scrub = context;
	uint64_t entries = directory_applied(scrub->node->directory) - scrub->begun_index;
	bool is_urgent = scrub->callers || scrub->is_urgent;

	if (!is_urgent && entries < RESTING_ENTRIES_MAX && clock_us() >= scrub->rest_due_us) {
		usleep(REST_US);
		scrub->rest_due_us = clock_us() + WORK_US;
	}
	return !scrub->is_stopping && node_state(scrub->node) != NODE_STOPPING;
}

/* Closes the descriptors of database files that a repair has replaced. A removed file keeps its
 * disk space for as long as it is open. */
static void close_removed_files(struct scrub *scrub)
{
	for (size_t i = 0; i < COUNT(database_files); i++) {
		struct stat about;
		if (scrub->fds[i] < 0 || fstat(scrub->fds[i], &about) != 0 || about.st_nlink)
			continue;

		close(scrub->fds[i]);
		scrub->fds[i] = -1;
	}
}

/* Drops the database files from the kernel's cache, so that the checks read the disk. An intact
 * page in the cache would hide a damaged one on the disk until the next boot. */
static void drop_cached_pages(struct scrub *scrub)
{
	const char *folder = scrub->node->config->state_folder;
	close_removed_files(scrub);

	for (size_t i = 0; i < COUNT(database_files); i++) {
		if (scrub->fds[i] < 0)
			scrub->fds[i] = open(path_join(folder, database_files[i]).text,
			                     O_RDONLY | O_CLOEXEC);
		if (scrub->fds[i] >= 0)
			posix_fadvise(scrub->fds[i], 0, 0, POSIX_FADV_DONTNEED);
	}
}

static enum err check_log(struct scrub *scrub, struct complaint *complaint)
{
	enum err err = consensus_check_log(scrub->node->consensus, deadline_in(LOG_WAIT_MS),
	                                   complaint);
	if (repairs_get_damage(&scrub->repairs, STORED_LOG, complaint))
		return ERR_DAMAGED;
	return err;
}

/* Checks the directory's database file. It need not start a repair: the Raft thread also notices
 * any damage that this check finds, and reports and repairs it. */
static enum err check_directory(struct scrub *scrub, struct complaint *complaint)
{
	struct complaint what = { "" };
	if (repairs_get_damage(&scrub->repairs, STORED_MACHINE, complaint))
		return ERR_DAMAGED;

	enum err err = directory_check(scrub->node->directory,
	                               &(struct check_pace){ pause_check, scrub }, &what);
	return complain(complaint, err, "%s%s", what.text,
	                err == ERR_DAMAGED ? ". " REMEDY_TEXT_BY_NODE : "");
}

static enum err check_copy(void *context, const char *path, uint64_t index,
                           struct complaint *complaint)
{
	struct scrub *scrub = context;
	return directory_check_copy(scrub->node->directory, path, index,
	                            &(struct check_pace){ pause_check, scrub }, complaint);
}

static enum err check_snapshot_with(struct scrub *scrub, copy_checker *check,
                                    struct complaint *complaint)
{
	enum err err = consensus_check_snapshot(scrub->node->consensus, check, scrub, complaint);
	if (err == ERR_OK)
		repairs_note_sound(&scrub->repairs, STORED_SNAPSHOT);
	if (err != ERR_DAMAGED)
		return err;

	enum remedy remedy = scrub->retry_ms < RETRY_LAST_MS ? REMEDY_BY_NODE : REMEDY_MEND_DISK;
	repairs_note_damage(&scrub->repairs, STORED_SNAPSHOT, complaint->text, remedy);
	repairs_get_damage(&scrub->repairs, STORED_SNAPSHOT, complaint);
	return err;
}

static enum err check_snapshot(struct scrub *scrub, struct complaint *complaint)
{
	return check_snapshot_with(scrub, check_copy, complaint);
}

static enum err check_small_files(struct scrub *scrub, struct complaint *complaint)
{
	enum err err = small_files_repair(scrub->small_files, complaint);
	if (err != ERR_OK) {
		enum remedy remedy = err == ERR_IO ? REMEDY_MEND_DISK : REMEDY_BY_NODE;
		repairs_note_damage(&scrub->repairs, STORED_SMALL_FILES, complaint->text, remedy);
		repairs_get_damage(&scrub->repairs, STORED_SMALL_FILES, complaint);
	}

	if (err != ERR_IO)
		repairs_note_sound(&scrub->repairs, STORED_SMALL_FILES);
	return err == ERR_OK ? ERR_OK : ERR_DAMAGED;
}

/* ---- a whole scrub */

/* Checks every part. Returns the first damage, or else the first other error. */
static enum err check_parts(struct scrub *scrub, struct complaint *complaint)
{
	static enum err (*const checks[])(struct scrub *, struct complaint *) = {
		check_log,
		check_directory,
		check_snapshot,
		check_small_files,
	};
	enum err worst = ERR_OK;

	for (size_t i = 0; i < COUNT(checks); i++) {
		struct complaint why = { "" };
		enum err err = checks[i](scrub, &why);

		bool is_worse = err == ERR_DAMAGED ? worst != ERR_DAMAGED : worst == ERR_OK;
		if (err != ERR_OK && is_worse)
			worst = complain(complaint, err, "%s", why.text);
	}
	return worst;
}

static enum err run_scrub(struct scrub *scrub, struct complaint *complaint)
{
	int64_t begun_ms = clock_ms();
	scrub->begun_index = directory_applied(scrub->node->directory);
	log_info("node", "state check started applied=%" PRIu64, scrub->begun_index);

	drop_cached_pages(scrub);
	enum err err = check_parts(scrub, complaint);
	scrub->due = deadline_in(err == ERR_OK ? DAY_MS : SOON_MS);

	if (err == ERR_OK) {
		scrub->is_urgent = false;
		repairs_note_passed(&scrub->repairs);
		log_info("node", "state check passed took_ms=%" PRId64, clock_ms() - begun_ms);
	} else if (err != ERR_DAMAGED) {
		log_info("node", "state check not finished reason=\"%s\"", complaint->text);
	}
	return err;
}

enum err scrub_check_now(struct node *node, struct complaint *complaint)
{
	struct scrub *scrub = node->scrub;

	scrub->callers++;
	pthread_mutex_lock(&scrub->turn);
	enum err err = run_scrub(scrub, complaint);
	pthread_mutex_unlock(&scrub->turn);
	scrub->callers--;

	routine_wake(scrub->routine);
	return err;
}

/* ---- the thread */

/* Tries to repair a damaged snapshot or small file, with a growing pause between the attempts.
 * Returns the time in milliseconds until the thread must run again. */
static int64_t try_repairs(struct scrub *scrub)
{
	struct complaint why;
	bool has_bad_snapshot = repairs_get_damage(&scrub->repairs, STORED_SNAPSHOT, NULL);
	bool has_bad_file = repairs_get_damage(&scrub->repairs, STORED_SMALL_FILES, NULL);
	if (!has_bad_snapshot && !has_bad_file) {
		scrub->retry_ms = RETRY_FIRST_MS;
		scrub->retry_due = 0;
		return LOOK_MS;
	}
	if (!deadline_passed(scrub->retry_due))
		return deadline_left(scrub->retry_due);

	if (has_bad_snapshot && check_snapshot(scrub, &why) == ERR_DAMAGED)
		consensus_renew_snapshot(scrub->node->consensus, deadline_in(SNAPSHOT_WAIT_MS));
	if (has_bad_file)
		(void)check_small_files(scrub, &why); /* it records what it finds */

	scrub->retry_due = deadline_in(scrub->retry_ms);
	if (scrub->retry_ms < RETRY_LAST_MS)
		scrub->retry_ms *= 2;
	return 0;
}

static int64_t take_turn(void *context)
{
	struct scrub *scrub = context;
	struct complaint why;
	pthread_mutex_lock(&scrub->turn);

	small_files_learn(scrub->small_files);
	close_removed_files(scrub);

	/* The snapshot is checked on the thread's first run, because it is the only part that was
	 * not checked when the node started. */
	if (!scrub->has_seen_snapshot)
		(void)check_snapshot_with(scrub, NULL, &why); /* it records what it finds */
	scrub->has_seen_snapshot = true;

	if (atomic_exchange(&scrub->is_wanted, false) || deadline_passed(scrub->due))
		(void)run_scrub(scrub, &why); /* it records what it finds */
	int64_t pause_ms = try_repairs(scrub);

	pthread_mutex_unlock(&scrub->turn);
	return pause_ms;
}

void scrub_wake(struct scrub *scrub)
{
	scrub->is_wanted = true;
	routine_wake(scrub->routine);
}

/* ---- damage that other threads find */

void scrub_report_damage(void *context, enum stored_part part, const char *what)
{
	struct scrub *scrub = ((struct node *)context)->scrub;
	enum remedy remedy = part == STORED_LOG ? REMEDY_REPLACE_NODE : REMEDY_BY_NODE;

	if (!what)
		repairs_note_sound(&scrub->repairs, part);
	else if (!repairs_get_damage(&scrub->repairs, part, NULL))
		repairs_note_damage(&scrub->repairs, part, what, remedy);
}

void scrub_suspect_damage(void *context)
{
	struct scrub *scrub = ((struct node *)context)->scrub;
	scrub->is_urgent = true;
	scrub_wake(scrub);
}

enum err scrub_repair_directory(void *context, struct complaint *complaint)
{
	struct node *node = context;
	return rebuild_running(&node->scrub->repairs, complaint);
}

enum err scrub_open_directory(struct scrub *scrub, bool is_fresh, struct complaint *complaint)
{
	struct node *node = scrub->node;
	enum err err = directory_open(node->config->state_folder, node->cluster_secret, is_fresh,
	                              &node->directory, complaint);

	bool has_log = node->folder->step == STATE_FOLDER_COMPLETE;
	if (err == ERR_DAMAGED && has_log)
		return rebuild_at_start(&scrub->repairs, complaint);
	return err;
}

bool scrub_is_behind(struct scrub *scrub)
{
	return repairs_is_behind(&scrub->repairs);
}

/* Clears the flag which says that a rebuilt directory may lack log entries. A failure to save that
 * to disk is ignored. The node then merely waits to catch up with a leader again after its next
 * start. */
void scrub_note_caught_up(struct scrub *scrub)
{
	/* A mark that stays only makes the next start wait. */
	(void)repairs_set_behind(&scrub->repairs, false, NULL);
}

/* ---- start and end */

struct scrub *scrub_create(struct node *node)
{
	struct scrub *scrub = calloc(1, sizeof *scrub);
	if (!scrub)
		return NULL;

	scrub->node = node;
	scrub->due = deadline_in(SOON_MS);
	scrub->retry_ms = RETRY_FIRST_MS;
	for (size_t i = 0; i < COUNT(database_files); i++)
		scrub->fds[i] = -1;
	pthread_mutex_init(&scrub->turn, NULL);
	repairs_init(&scrub->repairs, node);

	scrub->small_files = small_files_create(node->config);
	scrub->routine = routine_create("scrub", take_turn, scrub);
	if (scrub->small_files && scrub->routine)
		return scrub;

	scrub_destroy(scrub);
	return NULL;
}

bool scrub_start(struct scrub *scrub)
{
	return routine_start(scrub->routine);
}

void scrub_stop(struct scrub *scrub)
{
	if (!scrub)
		return;

	scrub->is_stopping = true;
	routine_stop(scrub->routine);

	/* Repair any damaged small file now, because its copy in memory is lost when the process
	 * ends. */
	struct complaint why;
	pthread_mutex_lock(&scrub->turn);
	(void)check_small_files(scrub, &why); /* it records what it finds */
	pthread_mutex_unlock(&scrub->turn);
}

void scrub_destroy(struct scrub *scrub)
{
	if (!scrub)
		return;

	for (size_t i = 0; i < COUNT(database_files); i++)
		if (scrub->fds[i] >= 0)
			close(scrub->fds[i]);

	routine_destroy(scrub->routine);
	small_files_destroy(scrub->small_files);
	repairs_finish(&scrub->repairs);
	pthread_mutex_destroy(&scrub->turn);
	free(scrub);
}
