/* The directory as a file of its own, and back. */
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "store/audit/audit_trail.h"
#include "store/parts.h"
#include "store/repair.h"
#include "store/transfer/refounding.h"
#include "store/sql/schema.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ADVICE "Another snapshot is needed"

/* An empty file of mode 0600, as VACUUM INTO accepts it. */
static enum err make_file(const char *path)
{
	int fd = open(path, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
	if (fd >= 0 && close(fd) == 0)
		return ERR_OK;
	log_error("store", "snapshot file not created file=%s reason=\"%s\"", path, strerror(errno));
	return ERR_IO;
}

/* VACUUM INTO reads as of one moment, so the copy's own state row tells its index. The writer goes on meanwhile. */
static enum err copy_out(const char *from, struct page_guard *guard, const char *path)
{
	struct database reader = { 0 };
	sqlite3_stmt *statement = NULL;
	enum err err = make_file(path);
	if (err == ERR_OK)
		err = database_open_guarded(&reader, from, DATABASE_READ, guard, NULL);
	if (err == ERR_OK) {
		if (sqlite3_prepare_v2(reader.db, "VACUUM INTO ?1", -1, &statement, NULL) != SQLITE_OK
		    || sqlite3_bind_text(statement, 1, path, -1, SQLITE_STATIC) != SQLITE_OK
		    || sqlite3_step(statement) != SQLITE_DONE)
			err = database_failure(&reader, "snapshot");
		sqlite3_finalize(statement);
	}
	database_close(&reader);
	return err;
}

static enum err force_file(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	enum err err = fd >= 0 && fsync(fd) == 0 ? ERR_OK : ERR_IO;
	if (err != ERR_OK)
		log_error("store", "snapshot sync failed file=%s reason=\"%s\"", path, strerror(errno));
	if (fd >= 0)
		close(fd);
	return err;
}

static enum err read_index(const char *path, uint64_t *index)
{
	struct database copy = { 0 };
	struct state_row state;
	enum err err = database_open(&copy, path, DATABASE_FOREIGN, NULL);
	if (err == ERR_OK)
		err = state_read(&copy, &state);
	if (err == ERR_OK)
		*index = state.applied;
	database_close(&copy);
	return err;
}

/* The log may be cut behind a snapshot, so what it has been told is forced to the disk here, too. */
enum err directory_snapshot(void *machine, const char *path, uint64_t *index)
{
	struct directory *directory = machine;
	enum err err = directory_is_damaged(directory, NULL) ? ERR_DAMAGED : size_check_copy(directory);
	if (err == ERR_OK)
		err = copy_out(directory->path, directory->guard, path);
	if (err == ERR_OK)
		err = force_file(path);
	if (err == ERR_OK)
		err = read_index(path, index);
	return err == ERR_OK ? checkpoint_sync(directory->checkpoint) : err;
}

enum err directory_copy(const char *from, const char *to, struct complaint *complaint)
{
	struct database copy = { 0 };
	char *from_path = file_path(from, DIRECTORY_FILE), *to_path = file_path(to, DIRECTORY_FILE);
	bool is_missing = from_path && access(from_path, F_OK) != 0 && errno == ENOENT;
	enum err err = is_missing ? ERR_DAMAGED : from_path && to_path ? copy_out(from_path, NULL, to_path) : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = database_open(&copy, to_path, DATABASE_CREATE, NULL);
	if (err == ERR_OK && !database_exec(&copy, "PRAGMA journal_mode = WAL"))
		err = database_failure(&copy, "copy");
	database_close(&copy);
	if (err != ERR_OK)
		complaint_set(complaint, is_missing ? "%s: missing" : err == ERR_IO ? "%s: can't be copied, is the disk full?" : "%s: can't be read",
		              from_path ? from_path : from);
	free(from_path);
	free(to_path);
	return err;
}

/* As one transaction of the live file: readers see the old or the new whole, and so does the next start. */
static enum err copy_in(struct directory *directory, struct database *from)
{
	slot_cache_suspend(&directory->slot_cache);
	sqlite3_backup *backup = sqlite3_backup_init(directory->writer.db, "main", from->db, "main");
	if (!backup)
		return database_failure(&directory->writer, "restore");
	sqlite3_backup_step(backup, -1);
	if (sqlite3_backup_finish(backup) != SQLITE_OK)
		return database_failure(&directory->writer, "restore");
	page_guard_commit(directory->guard);
	return checkpoint_sync(directory->checkpoint);
}

enum err directory_restore(void *machine, const char *path, uint64_t index)
{
	struct directory *directory = machine;
	struct state_row state;
	struct database from;
	struct complaint complaint = { "" };
	assert(!directory->in_batch); /* the raft thread ends a batch before it does anything else */
	struct page_guard *guard = page_guard_create(); /* so that the pages that are copied are those that were checked */
	if (!guard)
		return ERR_NO_MEMORY;
	enum err err = database_open_guarded(&from, path, DATABASE_FOREIGN, guard, &complaint);
	if (err == ERR_OK)
		err = schema_check(&from, path, &directory->key, ADVICE, &state, &complaint);
	if (err == ERR_OK && state.applied != index)
		err = complain(&complaint, ERR_DAMAGED, "%s is of index %llu, not %llu. %s", path,
		               (unsigned long long)state.applied, (unsigned long long)index, ADVICE);
	if (err == ERR_OK)
		err = copy_in(directory, &from);
	if (err == ERR_OK)
		err = checkpoint_move_all(directory->checkpoint, &directory->writer); /* the WAL holds all of it */
	database_close(&from);
	page_guard_destroy(guard);
	if (err != ERR_OK) {
		log_error("store", "snapshot not restored err=%s reason=\"%s\"", err_name(err), complaint.text);
		return err;
	}
	err = directory_take_state(directory, &state);
	if (err == ERR_OK)
		directory_publish_state(directory);
	return err;
}

enum err directory_take_state(struct directory *directory, const struct state_row *state)
{
	slot_cache_resume(&directory->slot_cache);
	enum err err = directory_take_level(directory);
	if (err == ERR_OK)
		err = directory_take_members(directory);
	if (err == ERR_OK)
		err = directory_take_era(directory);
	if (err == ERR_OK)
		err = directory_take_certificates(directory);
	if (err == ERR_OK)
		err = directory_take_audit(directory);
	if (err == ERR_OK)
		err = size_measure(directory);
	if (err == ERR_OK)
		directory->state = *state;
	return err;
}

void directory_publish_state(struct directory *directory)
{
	directory->revoked = directory->state.applied;
	atomic_store(&directory->applied, directory->state.applied);
	if (directory->watch.everything)
		directory->watch.everything(directory->watch.context);
}
