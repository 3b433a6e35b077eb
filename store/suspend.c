#include "store/parts.h"
#include "store/repair.h"

/* If `keeps` is true, makes SQLite leave the write-ahead log as it is when the writer's connection
 * is closed. Normally, closing copies the log into the database file and removes it. After a failed
 * sync, that could lose data. */
void directory_keep_wal(struct directory *directory, bool keeps)
{
	sqlite3_db_config(directory->writer.db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, (int)keeps,
	                  (int *)NULL);
}

/* Discards the uncommitted batch of log entries. The transaction is rolled back only if it is still
 * open, because SQLite rolls back by itself after most errors of the disk. */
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

/* Discards the failed batch of log entries, and loads the directory's state from the file again.
 * The file may have a higher applied index than the other threads have been told. That happens if a
 * batch or a snapshot was committed, and its error came only from the checkpoint after the commit.
 * The newer state is then published to those threads. */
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

	/* A damaged directory will be rebuilt, and directory_replace then drops the batch. */
	if (directory_is_damaged(directory, complaint))
		return ERR_OK;

	enum err err = database_take_failure(&directory->writer, directory->path, complaint);
	directory_keep_wal(directory, true);
	return err == ERR_OK || err == ERR_IO ? reload_state(directory) : err;
}

/* Writes the directory's files again after a failed sync. The kernel may have dropped pages that it
 * could not write, so every row is then checked, as at a start. */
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
