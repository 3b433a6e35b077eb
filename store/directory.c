/* Opening and closing. */
#include "store/directory.h"
#include "common/base/array.h"
#include "common/base/state/sqlite_remains.h"
#include "common/base/terminal/advice.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/state/state_folder.h"
#include "store/object/master_keys.h"
#include "store/parts.h"
#include "store/repair.h"
#include "store/sql/schema.h"
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define READERS_MAX 16 /* connections; questions are short */

/* After each commit. */
static int committed(void *context, sqlite3 *db, const char *name, int pages)
{
	(void)db;
	(void)name;
	struct directory *directory = context;
	page_guard_commit(directory->guard);
	if (size_is_wal_full(directory, pages))
		return checkpoint_move_all(directory->checkpoint, &directory->writer) == ERR_OK ? SQLITE_OK : SQLITE_IOERR;
	/* an error becomes the commit's, and suspends consensus */
	return checkpoint_consider(directory->checkpoint, &directory->writer, pages) == ERR_OK ? SQLITE_OK : SQLITE_IOERR;
}

enum err directory_open_writer(struct directory *directory, struct state_row *state, struct complaint *complaint)
{
	directory->checkpoint = checkpoint_create(directory->path);
	if (!directory->checkpoint)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	enum err err = database_open_guarded(&directory->writer, directory->path, DATABASE_WRITE, directory->guard, complaint);
	if (err != ERR_OK)
		return err == ERR_DAMAGED ? complain_of_damage(complaint, directory->path, "not a database") : err;
	err = schema_check(&directory->writer, directory->path, &directory->key, ADVICE_DAMAGED_FOLDER, state, complaint);
	/* Without its WAL mode a reader would see something else than the writer. */
	if (err == ERR_OK && !database_pragma_is(&directory->writer, "PRAGMA journal_mode", "wal"))
		err = complain_of_damage(complaint, directory->path, "not in WAL mode any more");
	/* One bit in the file's header makes SQLite refuse all writes. */
	if (err == ERR_OK && sqlite3_db_readonly(directory->writer.db, "main") && access(directory->path, W_OK) == 0)
		err = complain_of_damage(complaint, directory->path, "its header was altered");
	if (err != ERR_OK)
		return err;
	directory->writer.is_trusted = true;
	page_guard_commit(directory->guard);
	sqlite3_wal_hook(directory->writer.db, committed, directory);
	return ERR_OK;
}

void directory_close_writer(struct directory *directory)
{
	if (directory->writer.db && (checkpoint_await_failure(directory->checkpoint) || directory_is_damaged(directory, NULL)))
		directory_keep_wal(directory, true);
	checkpoint_destroy(directory->checkpoint);
	directory->checkpoint = NULL;
	if (directory->in_batch)
		(void)database_do(&directory->writer, ROLLBACK); /* closing rolls back too */
	directory->in_batch = false;
	database_close(&directory->writer);
	news_finish(&directory->news);
}

/* It reads without the guard, because a damaged free page does no harm. */
static bool has_remains(const struct directory *directory)
{
	struct database database;
	if (database_open(&database, directory->path, DATABASE_READ, nullptr) != ERR_OK)
		return false;

	bool exist = sqlite_remains_exist(database.db);
	database_close(&database);
	return exist;
}

/* Rewrites the file, which has passed its check, and then opens and checks it again. */
static enum err wipe_remains(struct directory *directory, struct state_row *state, struct complaint *complaint)
{
	struct database database;
	directory_close_writer(directory);
	enum err err = database_open(&database, directory->path, DATABASE_WRITE, complaint);
	if (err != ERR_OK)
		return err;

	if (sqlite_remains_wipe(database.db) != SQLITE_OK) {
		err = complain(complaint, ERR_IO, "%s can't be rewritten without its deleted rows: %s", directory->path, sqlite3_errmsg(database.db));
		sqlite3_db_config(database.db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, (int *)nullptr);
	}
	database_close(&database);

	page_guard_reset(directory->guard);
	return err == ERR_OK ? directory_open_writer(directory, state, complaint) : err;
}

static enum err open_file(struct directory *directory, bool fresh, struct complaint *complaint)
{
	struct state_row state;
	struct stat found;
	if (!sqlite3_threadsafe())
		return complain(complaint, ERR_CONFIG, "this SQLite was built without support for threads; install another build of it");
	if (stat(directory->path, &found) != 0) {
		if (errno != ENOENT)
			return complain(complaint, ERR_IO, "%s can't be accessed: %s", directory->path, strerror(errno));
		if (!fresh)
			return complain_of_damage(complaint, directory->path, "missing, although log.db is there");
		enum err err = schema_create(directory->path, &directory->key, complaint);
		if (err != ERR_OK)
			return err;
	}
	enum err err = directory_open_writer(directory, &state, complaint);
	if (err == ERR_OK && has_remains(directory))
		err = wipe_remains(directory, &state, complaint);
	return err == ERR_OK ? directory_take_state(directory, &state) : err;
}

enum err directory_open(const char *folder, const struct secret *key, bool fresh,
                        struct directory **out, struct complaint *complaint)
{
	struct directory *directory = calloc(1, sizeof *directory);
	*out = NULL;
	if (!directory)
		return ERR_NO_MEMORY;
	row_key_derive(&directory->key, key);
	slot_cache_init(&directory->slot_cache);
	directory->size_max = DIRECTORY_SIZE_MAX;
	directory->path = file_path(folder, DIRECTORY_FILE);
	directory->period_scan = period_scan_create();
	directory->guard = page_guard_create();
	if (directory->path && directory->period_scan && directory->guard)
		directory->readers = readers_create(directory->path, directory->guard, READERS_MAX);
	enum err err = directory->readers ? ERR_OK : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = open_file(directory, fresh, complaint);
	if (err != ERR_OK) {
		directory_close(directory);
		return err;
	}
	atomic_store(&directory->applied, directory->state.applied);
	directory->revoked = directory->state.applied;
	*out = directory;
	return ERR_OK;
}

void directory_close(struct directory *directory)
{
	if (!directory)
		return;
	readers_destroy(directory->readers);
	directory_close_writer(directory);
	page_guard_destroy(directory->guard);
	slot_cache_finish(&directory->slot_cache);
	period_scan_destroy(directory->period_scan);
	row_key_finish(&directory->key);
	free(directory->path);
	free(directory);
}

void directory_set_watch(struct directory *directory, const struct directory_watch *watch)
{
	directory->watch = *watch;
}

enum err news_gone(struct news *news, const struct id *id)
{
	return ARRAY_APPEND(news->gone, news->gone_count, *id) ? ERR_OK : ERR_NO_MEMORY;
}

enum err news_reset(struct news *news, uint32_t slot)
{
	return ARRAY_APPEND(news->reset, news->reset_count, slot) ? ERR_OK : ERR_NO_MEMORY;
}

void news_tell(struct news *news, const struct directory_watch *watch)
{
	for (size_t i = 0; watch->slot_reset && i < news->reset_count; i++)
		watch->slot_reset(watch->context, news->reset[i]);
	for (size_t i = 0; watch->object_gone && i < news->gone_count; i++)
		watch->object_gone(watch->context, &news->gone[i]);
	if (watch->setting_changed && news->has_setting)
		watch->setting_changed(watch->context);
	news->has_setting = false;
	news->gone_count = 0;
	news->reset_count = 0;
}

void news_finish(struct news *news)
{
	free(news->gone);
	free(news->reset);
	*news = (struct news){ 0 };
}

static uint64_t applied(void *machine)
{
	return directory_applied(machine);
}

static uint64_t size(void *machine)
{
	return directory_used(machine);
}

static uint64_t get_log_size_max(void *machine)
{
	return directory_disk_unit(machine);
}

static uint64_t get_revoked(void *machine)
{
	return ((struct directory *)machine)->revoked;
}

static bool is_damaged(void *machine, struct complaint *what)
{
	return directory_is_damaged(machine, what);
}

static enum err check_copy(void *machine, const char *path, uint64_t index, struct complaint *complaint)
{
	return directory_check_copy(machine, path, index, NULL, complaint);
}

const struct machine_ops directory_machine = {
	.applied = applied,
	.apply = directory_apply,
	.flush = directory_flush,
	.size = size,
	.log_size_max = get_log_size_max,
	.snapshot = directory_snapshot,
	.check_copy = check_copy,
	.is_damaged = is_damaged,
	.restore = directory_restore,
	.suspend = directory_suspend,
	.resume = directory_resume,
	.revoked = get_revoked,
	.is_witness = directory_is_witness,
};
