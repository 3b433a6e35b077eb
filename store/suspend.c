#include "store/parts.h"
#include "store/repair.h"

/* Closing the writer copies the WAL into the file and removes it. That must not rest on a sync that
 * has failed before. */
void directory_keep_wal(struct directory *directory, bool keeps)
{
	sqlite3_db_config(directory->writer.db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, (int)keeps,
	                  (int *)NULL);
}

/* SQLite has rolled back by itself after most errors of the disk. */
static enum err drop_batch(struct directory *directory)
{
	struct database *writer = &directory->writer;
	for (size_t i = 0; i < STATEMENT_COUNT; i++)
		sqlite3_reset(writer->statements[i]);
	page_guard_roll_back(directory->guard);
	news_finish(&directory->news);
	directory->in_batch = false;
	return sqlite3_get_autocommit(writer->db) ? ERR_OK : database_do(writer, ROLLBACK);
}

/* A batch or a snapshot is committed although it failed, if the error came from the checkpoint
 * after the commit. */
static enum err reload_state(struct directory *directory)
{
	struct state_row state;
	enum err err = drop_batch(directory);
	if (err == ERR_OK)
		err = state_read(&directory->writer, &state);
	if (err == ERR_OK && state.applied < directory_applied(directory))
		err = ERR_DAMAGED;
	if (err == ERR_OK)
		err = directory_take_state(directory, &state);
	if (err == ERR_OK && state.applied > directory_applied(directory))
		directory_publish_state(directory);
	return err;
}

enum err directory_suspend(void *machine, struct complaint *complaint)
{
	struct directory *directory = machine;
	if (directory_is_damaged(directory, complaint))
		return ERR_OK; /* directory_replace drops the batch */

	enum err err = database_take_failure(&directory->writer, directory->path, complaint);
	directory_keep_wal(directory, true);
	return err == ERR_OK || err == ERR_IO ? reload_state(directory) : err;
}

/* The kernel may have dropped pages that it could not write. So every row is checked, as at a
 * start. */
static enum err repair_files(struct directory *directory, struct complaint *complaint)
{
	if (checkpoint_rewrite(directory->checkpoint, &directory->writer) != ERR_OK)
		return complain(complaint, ERR_IO, "%s cannot be flushed to disk", directory->path);
	sqlite3_db_release_memory(directory->writer.db);
	return directory_check(directory, NULL, complaint);
}

enum err directory_resume(void *machine, struct complaint *complaint)
{
	struct directory *directory = machine;
	enum err err = reload_state(directory);
	if (err != ERR_OK)
		return complain(complaint, err, "%s cannot be read", directory->path);
	if (checkpoint_await_failure(directory->checkpoint))
		err = repair_files(directory, complaint);
	directory_keep_wal(directory, err != ERR_OK);
	return err;
}
