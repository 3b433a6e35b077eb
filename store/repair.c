#include "store/repair.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "store/parts.h"
#include "store/sql/schema.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

/* The number of SQLite's instructions between two calls of check_pace.pause. */
#define PACE_STEPS 200

/* The longest time for which directory_replace waits until running reads have ended. */
#define READERS_WAIT_MS 2000

bool directory_is_damaged(struct directory *directory, struct complaint *what)
{
	struct complaint damage;
	if (!page_guard_has_damage(directory->guard, what ? &damage : NULL))
		return false;

	if (what)
		complaint_set(what, "%s %s", directory->path, damage.text);
	return true;
}

bool directory_take_failed_read(void)
{
	return database_take_damaged_read();
}

/* ---- checks */

struct paced_check {
	struct directory *directory;
	const struct check_pace *pace;
	bool is_interrupted;
};

/* SQLite's progress handler during a check. A result other than 0 interrupts the check. It is
 * interrupted once the directory is known to be damaged, because the repair has to wait until all
 * readers are done. */
static int pause_check(void *context)
{
	struct paced_check *check = context;
	if (directory_is_damaged(check->directory, NULL) ||
	    !check->pace->pause(check->pace->context))
		check->is_interrupted = true;
	return check->is_interrupted;
}

static enum err check_database(struct directory *directory, struct database *database,
                               const char *path, const struct check_pace *pace,
                               struct state_row *state, struct complaint *complaint)
{
	struct paced_check check = { .directory = directory, .pace = pace };

	/* The first read opens the write-ahead log, which can fail for lack of file descriptors. It
	 * is made before the check, so that such a failure is not taken for damage. */
	enum err err = database_do(database, BEGIN_READ);
	if (err == ERR_OK)
		err = state_read(database, state);
	if (err != ERR_OK)
		return complain(complaint, err, "%s cannot be read", path);

	if (pace)
		sqlite3_progress_handler(database->db, PACE_STEPS, pause_check, &check);
	err = schema_check(database, path, &directory->key, NULL, state, complaint);
	sqlite3_progress_handler(database->db, 0, NULL, NULL);

	if (check.is_interrupted)
		return complain(complaint, ERR_CLOSED, "the check of %s was interrupted", path);
	return err;
}

/* Checks all rows and indexes of the directory's file for damage. It opens a new connection,
 * because a connection from the pool would answer from its page cache instead of reading the
 * file. */
enum err directory_check(struct directory *directory, const struct check_pace *pace,
                         struct complaint *complaint)
{
	struct database reader;
	struct state_row state;
	struct complaint what = { "" };
	if (!directory_is_damaged(directory, NULL) && file_is_missing(directory->path))
		page_guard_note_damage(directory->guard, "is missing");
	if (directory_is_damaged(directory, complaint))
		return ERR_DAMAGED;

	enum err err = readers_open_own(directory->readers, &reader, &what);
	if (err != ERR_OK)
		return complain(complaint, err, "%s", what.text);

	err = check_database(directory, &reader, "fails its check: it", pace, &state, &what);
	if (err == ERR_DAMAGED)
		page_guard_note_damage(directory->guard, what.text);

	if (directory_is_damaged(directory, complaint))
		err = ERR_DAMAGED;
	else if (err != ERR_OK)
		complaint_set(complaint, "the check of %s was not finished (%s)", directory->path,
		              err_name(err));

	readers_close_own(directory->readers, &reader);
	return err;
}

enum err directory_check_copy(struct directory *directory, const char *path, uint64_t index,
                              const struct check_pace *pace, struct complaint *complaint)
{
	struct database copy;
	struct state_row state = { .applied = 0 };

	enum err err = database_open(&copy, path, DATABASE_FOREIGN, complaint);
	if (err == ERR_OK)
		err = check_database(directory, &copy, "the directory in it", pace, &state,
		                     complaint);
	database_close(&copy);

	if (err == ERR_OK && state.applied != index)
		return complain(complaint, ERR_DAMAGED,
		                "the directory in it is of another log index");
	return err;
}

/* ---- replacement */

uint64_t directory_salvage_applied(const char *folder, const struct secret *secret)
{
	struct database database;
	struct complaint ignored;
	struct state_row state;

	enum err err = database_open(&database, path_join(folder, DIRECTORY_FILE).text,
	                             DATABASE_READ, &ignored);
	if (err == ERR_OK)
		err = state_read(&database, &state);
	database_close(&database);
	if (err != ERR_OK)
		return 0;

	struct row_key key;
	struct hash seal;
	row_key_derive(&key, secret);
	state_row_seal(&key, &state, &seal);
	row_key_finish(&key);

	return memcmp(&seal, &state.stored_seal, sizeof seal) == 0 ? state.applied : 0;
}

static bool remove_durably(const char *path, const char *suffix)
{
	bool is_gone = unlink(path_format("%s%s", path, suffix).text) == 0 || errno == ENOENT;
	return is_gone && file_sync_folder_of(path);
}

/* Moves the directory's file from the folder `from` to the folder `to`, in place of the old one
 * there. The old file is removed before its write-ahead log. In the other order, a crash could
 * leave the file without its log, and it would pass for an intact directory with older contents. */
enum err directory_move(const char *from, const char *to, struct complaint *complaint)
{
	struct path source = path_join(from, DIRECTORY_FILE);
	struct path target = path_join(to, DIRECTORY_FILE);

	/* A remaining write-ahead log means that the new file is incomplete. SQLite keeps that log
	 * if it could not copy it into the file on closing. */
	if (path_exists(path_format("%s-wal", source.text)))
		return complain(complaint, ERR_IO,
		                "%s was not written completely; is the disk full?", source.text);

	if (remove_durably(target.text, "") && remove_durably(target.text, "-wal") &&
	    remove_durably(target.text, "-shm") && file_rename(source.text, target.text) == ERR_OK)
		return ERR_OK;
	return complain(complaint, ERR_IO, "%s cannot be replaced: %s", target.text,
	                strerror(errno));
}

enum err directory_replace(struct directory *directory, const char *from,
                           struct complaint *complaint)
{
	struct state_row state;
	if (!readers_suspend(directory->readers, deadline_in(READERS_WAIT_MS)))
		return complain(complaint, ERR_BUSY, "%s is still being read", directory->path);

	directory_close_writer(directory);
	enum err err = directory_move(from, path_parent(directory->path).text, complaint);
	if (err == ERR_OK) {
		page_guard_reset(directory->guard);
		err = directory_open_writer(directory, &state, complaint);
	}
	readers_resume(directory->readers, err == ERR_OK);

	slot_cache_suspend(&directory->slot_cache);
	if (err == ERR_OK)
		err = directory_take_state(directory, &state);
	if (err != ERR_OK) {
		page_guard_note_damage(directory->guard, "was rebuilt, but cannot be opened");
		return err;
	}

	directory_publish_state(directory);
	return ERR_OK;
}
