/* Opening and closing. */
#include "store/directory.h"
#include "common/base/array.h"
#include "common/base/terminal/advice.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/state/state_folder.h"
#include "store/master_keys.h"
#include "store/parts.h"
#include "store/sql/schema.h"
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define READERS_MAX 16 /* connections; questions are short */

/* After each commit. */
static int committed(void *context, sqlite3 *db, const char *name, int pages)
{
	(void)db;
	(void)name;
	struct directory *directory = context;
	if (size_is_wal_full(directory, pages))
		return checkpoint_move_all(directory->checkpoint, &directory->writer) == ERR_OK ? SQLITE_OK : SQLITE_IOERR;
	/* an error becomes the commit's, and suspends consensus */
	return checkpoint_consider(directory->checkpoint, &directory->writer, pages) == ERR_OK ? SQLITE_OK : SQLITE_IOERR;
}

static enum err open_file(struct directory *directory, bool fresh, struct complaint *complaint)
{
	struct state_row state;
	struct stat found;
	if (stat(directory->path, &found) != 0) {
		if (errno != ENOENT)
			return complain(complaint, ERR_IO, "%s can't be accessed: %s", directory->path, strerror(errno));
		if (!fresh)
			return complain_of_damage(complaint, directory->path, "missing, although log.db is there");
		enum err err = schema_create(directory->path, &directory->key, complaint);
		if (err != ERR_OK)
			return err;
	}
	enum err err = database_open(&directory->writer, directory->path, DATABASE_WRITE, complaint);
	if (err != ERR_OK)
		return err == ERR_DAMAGED ? complain_of_damage(complaint, directory->path, "not a database") : err;
	err = schema_check(&directory->writer, directory->path, &directory->key, ADVICE_DAMAGED_FOLDER, &state, complaint);
	/* Without its WAL mode a reader would see something else than the writer. */
	if (err == ERR_OK && !database_pragma_is(&directory->writer, "PRAGMA journal_mode", "wal"))
		err = complain_of_damage(complaint, directory->path, "not in WAL mode any more");
	if (err == ERR_OK)
		err = directory_take_state(directory, &state);
	directory->writer.is_trusted = err == ERR_OK;
	return err;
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
	directory->size_limits = SIZE_LIMITS;
	directory->path = file_path(folder, DIRECTORY_FILE);
	directory->period_scan = period_scan_create();
	if (directory->path && directory->period_scan) {
		directory->readers = readers_create(directory->path, READERS_MAX);
		directory->checkpoint = checkpoint_create(directory->path);
	}
	enum err err = directory->readers && directory->checkpoint ? ERR_OK : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = open_file(directory, fresh, complaint);
	if (err != ERR_OK) {
		directory_close(directory);
		return err;
	}
	sqlite3_wal_hook(directory->writer.db, committed, directory);
	atomic_store(&directory->applied, directory->state.applied);
	directory->revoked = directory->state.applied;
	*out = directory;
	return ERR_OK;
}

void directory_close(struct directory *directory)
{
	if (!directory)
		return;
	if (directory->writer.db && checkpoint_await_failure(directory->checkpoint))
		directory_keep_wal(directory, true);
	checkpoint_destroy(directory->checkpoint);
	readers_destroy(directory->readers);
	if (directory->in_batch)
		database_do(&directory->writer, ROLLBACK);
	database_close(&directory->writer);
	news_finish(&directory->news);
	slot_cache_finish(&directory->slot_cache);
	period_scan_destroy(directory->period_scan);
	row_key_finish(&directory->key);
	free(directory->path);
	free(directory);
}

enum err directory_check(struct directory *directory, struct complaint *complaint)
{
	struct database reader = { 0 };
	struct state_row state;
	char wrong[160];
	enum err err = database_open(&reader, directory->path, DATABASE_READ, complaint);
	if (err == ERR_OK && sqlite3_exec(reader.db, "BEGIN", NULL, NULL, NULL) != SQLITE_OK)
		err = ERR_IO;
	if (err == ERR_OK && !check_rows(&reader, NULL, &directory->key, &state, wrong, sizeof wrong))
		err = complain(complaint, ERR_DAMAGED, "%s %s", directory->path, wrong);
	database_close(&reader);
	return err;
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

const struct machine_ops directory_machine = {
	.applied = applied,
	.apply = directory_apply,
	.flush = directory_flush,
	.size = size,
	.log_size_max = get_log_size_max,
	.snapshot = directory_snapshot,
	.restore = directory_restore,
	.suspend = directory_suspend,
	.resume = directory_resume,
	.revoked = get_revoked,
	.is_witness = directory_is_witness,
};
