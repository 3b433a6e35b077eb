#include "store/sql/checkpoint.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/thread_name.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A checkpoint begins when this many pages of the WAL (write-ahead log) are not copied into the
 * database file yet. That is about 8 MB. */
#define PAGES_MAX 2000

/* When the WAL has this many pages, it should be restarted from its beginning. */
#define PAGES_MANY 8000

/* SQLite can restart the WAL from its beginning only when all its pages are copied. So once fewer
 * than one in PART_LEFT of a large WAL's pages are left to copy, the writer copies them itself and
 * waits for the disk. */
#define PART_LEFT 40

/* Tells which file the background thread was last asked to sync: none, the WAL or the database. */
enum checkpoint_step { STEP_IDLE, STEP_WAL, STEP_FILE };

struct checkpoint {
	const char *path;

	/* Only the writer's thread uses the next three fields. */
	struct database reader;
	enum checkpoint_step step;
	int moved; /* the number of WAL pages that were copied, as of the last copy */

	pthread_mutex_t lock;
	pthread_cond_t changed;
	pthread_t thread;
	bool is_running, is_stopping;
	sqlite3_file *forcing; /* the file that the thread is to sync, or NULL if it is done */
	bool has_failed;
};

struct checkpoint *checkpoint_create(const char *path)
{
	struct checkpoint *checkpoint = calloc(1, sizeof *checkpoint);
	if (!checkpoint)
		return NULL;

	checkpoint->path = path;
	pthread_mutex_init(&checkpoint->lock, NULL);
	pthread_cond_init(&checkpoint->changed, NULL);
	return checkpoint;
}

/* ------------------------------------------------------------------ the thread */

static void *force_forever(void *argument)
{
	thread_set_name("checkpoint");
	struct checkpoint *checkpoint = argument;

	pthread_mutex_lock(&checkpoint->lock);
	for (;;) {
		while (!checkpoint->forcing && !checkpoint->is_stopping)
			pthread_cond_wait(&checkpoint->changed, &checkpoint->lock);
		sqlite3_file *file = checkpoint->forcing;
		if (!file)
			break;

		pthread_mutex_unlock(&checkpoint->lock);
		int rv = file->pMethods->xSync(file, SQLITE_SYNC_NORMAL);
		pthread_mutex_lock(&checkpoint->lock);
		checkpoint->forcing = NULL;
		checkpoint->has_failed |= rv != SQLITE_OK;
		pthread_cond_broadcast(&checkpoint->changed);
	}

	pthread_mutex_unlock(&checkpoint->lock);
	return NULL;
}

/* Asks the background thread to sync the WAL or the database file, as `which` selects. Returns
 * false if that is not possible. The thread uses the file handle of the checkpoint's own
 * connection. That is enough, because a sync covers all writes to a file, through any handle. */
static bool force(struct checkpoint *checkpoint, int which)
{
	sqlite3_file *file = NULL;
	if (sqlite3_file_control(checkpoint->reader.db, "main", which, &file) != SQLITE_OK ||
	    !file || !file->pMethods)
		return false;

	pthread_mutex_lock(&checkpoint->lock);
	if (!checkpoint->is_running)
		checkpoint->is_running = pthread_create(&checkpoint->thread, NULL, force_forever,
		                                        checkpoint) == 0;
	bool is_running = checkpoint->is_running;
	if (is_running)
		checkpoint->forcing = file;
	pthread_cond_broadcast(&checkpoint->changed);
	pthread_mutex_unlock(&checkpoint->lock);
	return is_running;
}

/* Returns the result of the background sync, or ERR_BUSY if it is still running and `waits` is
 * false. After a failed sync, the result stays ERR_IO and the sync is not retried, because the
 * kernel may have dropped the pages even if a second sync succeeds. The WAL keeps all those pages
 * until the next start or checkpoint_rewrite. */
static enum err forced(struct checkpoint *checkpoint, bool waits)
{
	pthread_mutex_lock(&checkpoint->lock);
	while (checkpoint->forcing && waits)
		pthread_cond_wait(&checkpoint->changed, &checkpoint->lock);
	enum err err = checkpoint->has_failed ? ERR_IO : checkpoint->forcing ? ERR_BUSY : ERR_OK;
	pthread_mutex_unlock(&checkpoint->lock);
	if (err == ERR_IO)
		log_error("store", "database sync failed file=%s", checkpoint->path);
	return err;
}

static void set_failed(struct checkpoint *checkpoint, bool has_failed)
{
	pthread_mutex_lock(&checkpoint->lock);
	checkpoint->has_failed = has_failed;
	pthread_mutex_unlock(&checkpoint->lock);
}

bool checkpoint_await_failure(struct checkpoint *checkpoint)
{
	pthread_mutex_lock(&checkpoint->lock);
	while (checkpoint->forcing)
		pthread_cond_wait(&checkpoint->changed, &checkpoint->lock);
	bool has_failed = checkpoint->has_failed;
	pthread_mutex_unlock(&checkpoint->lock);
	return has_failed;
}

/* ------------------------------------------------------------------ the writer */

/* Copies pages from the WAL into the database file. The mode PASSIVE never waits for readers, and
 * skips the pages whose copying would disturb a reader. */
static enum err move(struct checkpoint *checkpoint, struct database *writer)
{
	int moved = 0;
	int rv = sqlite3_wal_checkpoint_v2(writer->db, NULL, SQLITE_CHECKPOINT_PASSIVE, NULL,
	                                   &moved);
	if (rv == SQLITE_OK)
		checkpoint->moved = moved;
	if (rv == SQLITE_OK || rv == SQLITE_BUSY)
		return ERR_OK;
	if (sqlite3_extended_errcode(writer->db) == SQLITE_IOERR_FSYNC)
		set_failed(checkpoint, true);
	return database_failure(writer, "checkpoint");
}

static void end_round(struct checkpoint *checkpoint)
{
	if (checkpoint->reader.db && !sqlite3_get_autocommit(checkpoint->reader.db))
		database_exec(&checkpoint->reader, "COMMIT");
	checkpoint->step = STEP_IDLE;
}

/* Begins a checkpoint: opens a read transaction, and starts the background sync of the WAL. If
 * either fails, the writer does the whole checkpoint at once. The transaction is to keep SQLite
 * from overwriting the WAL before the checkpoint ends. It has that effect only if the WAL has an
 * uncopied page when it begins. The WAL always has one here, because this is called right after a
 * commit. */
static enum err begin_round(struct checkpoint *checkpoint, struct database *writer)
{
	struct database *reader = &checkpoint->reader;
	bool is_open = reader->db || database_open_guarded(reader, checkpoint->path, DATABASE_READ,
	                                                   writer->guard, NULL) == ERR_OK;
	if (is_open && database_exec(reader, "BEGIN; SELECT 1 FROM sqlite_master LIMIT 1") &&
	    force(checkpoint, SQLITE_FCNTL_JOURNAL_POINTER)) {
		checkpoint->step = STEP_WAL;
		return ERR_OK;
	}

	end_round(checkpoint);
	return move(checkpoint, writer);
}

static enum err copy(struct checkpoint *checkpoint, struct database *writer)
{
	if (!database_exec(writer, "PRAGMA synchronous = OFF"))
		return database_failure(writer, "checkpoint");

	enum err err = move(checkpoint, writer);
	if (!database_exec(writer, "PRAGMA synchronous = NORMAL"))
		return database_failure(writer, "checkpoint");
	if (err != ERR_OK)
		return err;

	checkpoint->step = STEP_FILE;
	return force(checkpoint, SQLITE_FCNTL_FILE_POINTER) ? ERR_OK : ERR_IO;
}

/* Takes the next step of a checkpoint after a commit, or begins one if the WAL, which has `pages`
 * pages, has grown enough. If commits come faster than the disk can sync, each background
 * checkpoint leaves a newer commit uncopied, and the WAL would grow without end. So once the WAL is
 * large and little is left to copy, the writer copies that rest itself. The next commit then
 * restarts the WAL from its beginning. */
enum err checkpoint_consider(struct checkpoint *checkpoint, struct database *writer, int pages)
{
	enum err err = forced(checkpoint, false);
	if (err != ERR_OK)
		return err == ERR_BUSY ? ERR_OK : err;

	if (checkpoint->step == STEP_WAL)
		return copy(checkpoint, writer);
	if (checkpoint->step == STEP_FILE)
		end_round(checkpoint);

	if (checkpoint->moved > pages) /* SQLite has restarted the WAL */
		checkpoint->moved = 0;
	int left = pages - checkpoint->moved;
	if (pages >= PAGES_MANY && left < pages / PART_LEFT)
		return move(checkpoint, writer);
	return left >= PAGES_MAX || pages >= PAGES_MANY ? begin_round(checkpoint, writer) : ERR_OK;
}

enum err checkpoint_move_all(struct checkpoint *checkpoint, struct database *writer)
{
	enum err err = forced(checkpoint, true);
	if (err != ERR_OK)
		return err;

	end_round(checkpoint);
	return move(checkpoint, writer);
}

static bool rewrite_file(struct database *writer, int which)
{
	sqlite3_file *file = NULL;
	return sqlite3_file_control(writer->db, "main", which, (void *)&file) == SQLITE_OK &&
	       file && file->pMethods && page_guard_rewrite(file) == SQLITE_OK &&
	       file->pMethods->xSync(file, SQLITE_SYNC_FULL) == SQLITE_OK;
}

enum err checkpoint_rewrite(struct checkpoint *checkpoint, struct database *writer)
{
	bool is_durable = rewrite_file(writer, SQLITE_FCNTL_JOURNAL_POINTER) &&
	                  rewrite_file(writer, SQLITE_FCNTL_FILE_POINTER);
	set_failed(checkpoint, !is_durable);
	return is_durable ? ERR_OK : ERR_IO;
}

/* Makes all commits so far durable, by syncing the WAL. That is enough, because each commit is
 * either still in the WAL, or a checkpoint has copied it into the database file and synced that
 * file. */
enum err checkpoint_sync(struct checkpoint *checkpoint)
{
	struct path wal = path_format("%s-wal", checkpoint->path);
	if (forced(checkpoint, false) == ERR_IO)
		return ERR_IO;

	int fd = open(wal.text, O_RDONLY | O_CLOEXEC);
	enum err err = ERR_OK;
	if ((fd < 0 && errno != ENOENT) || (fd >= 0 && fsync(fd) != 0)) {
		log_error("store", "database sync failed file=%s reason=\"%s\"", wal.text,
		          strerror(errno));
		err = ERR_IO;
		if (fd >= 0)
			set_failed(checkpoint, true);
	}

	if (fd >= 0)
		close(fd);
	return err;
}

void checkpoint_destroy(struct checkpoint *checkpoint)
{
	if (!checkpoint)
		return;

	pthread_mutex_lock(&checkpoint->lock);
	checkpoint->is_stopping = true;
	pthread_cond_broadcast(&checkpoint->changed);
	pthread_mutex_unlock(&checkpoint->lock);
	if (checkpoint->is_running)
		pthread_join(checkpoint->thread, NULL);

	end_round(checkpoint);
	database_close(&checkpoint->reader);
	pthread_cond_destroy(&checkpoint->changed);
	pthread_mutex_destroy(&checkpoint->lock);
	free(checkpoint);
}
