#include "store/sql/schema.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "store/parts.h"
#include "store/level.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define APPLICATION_ID "1129464904" /* "CRDH" */

/* The tables that every directory has. requests.applied is the log index of the request's entry, so
 * the first row is the oldest request. The table `state` is created last, so that it lies at the
 * end of a new file. It is never empty, so a truncated file is noticed. The loss of an empty index
 * at the end could go unnoticed. */
static const char schema[] = "CREATE TABLE objects(slot INTEGER NOT NULL, id BLOB NOT NULL, "
			     "private INTEGER NOT NULL, version INTEGER NOT NULL,"
			     " hash BLOB NOT NULL, body BLOB NOT NULL, UNIQUE(slot, id)) STRICT;"
			     "CREATE TABLE search(slot INTEGER NOT NULL, type INTEGER NOT NULL, "
			     "value INTEGER NOT NULL, id BLOB NOT NULL,"
			     " PRIMARY KEY(slot, type, value, id)) STRICT, WITHOUT ROWID;"
			     "CREATE TABLE slots(slot INTEGER PRIMARY KEY, body BLOB NOT NULL, "
			     "hash BLOB NOT NULL) STRICT;"
			     "CREATE TABLE settings(name TEXT NOT NULL UNIQUE, value BLOB NOT "
			     "NULL, hash BLOB NOT NULL) STRICT;"
			     "CREATE TABLE requests(applied INTEGER PRIMARY KEY, id BLOB NOT NULL "
			     "UNIQUE, time INTEGER NOT NULL,"
			     " slot INTEGER NOT NULL, outcome INTEGER NOT NULL, objects BLOB NOT "
			     "NULL, carried BLOB NOT NULL, hash BLOB NOT NULL) STRICT;"
			     "CREATE INDEX carrying ON requests(applied) WHERE carried <> x'';"
			     "CREATE TABLE state(one INTEGER PRIMARY KEY, applied INTEGER NOT "
			     "NULL, time INTEGER NOT NULL,"
			     " objects INTEGER NOT NULL, requests INTEGER NOT NULL, digest BLOB "
			     "NOT NULL, seal BLOB NOT NULL) STRICT;";

/* The tables that are created only when the cluster reaches ADDED_TABLES_LEVEL. Until then, a node
 * can be downgraded to a release that does not know them. */
static const char added_schema[] =
	"CREATE TABLE IF NOT EXISTS audit_blocks(number INTEGER PRIMARY KEY, body BLOB NOT NULL, "
	"tag INTEGER NOT NULL) STRICT;"
	"CREATE TABLE IF NOT EXISTS audit_changes(number INTEGER PRIMARY KEY, body BLOB NOT NULL, "
	"tag INTEGER NOT NULL) STRICT;"
	"CREATE TABLE IF NOT EXISTS audit_uses(number INTEGER PRIMARY KEY, body BLOB NOT NULL, tag "
	"INTEGER NOT NULL) STRICT;"
	"CREATE TABLE IF NOT EXISTS destroyed(number INTEGER PRIMARY KEY, slot INTEGER NOT NULL, "
	"is_slot INTEGER NOT NULL, shelf INTEGER NOT NULL,"
	" expires INTEGER NOT NULL, objects INTEGER NOT NULL, bytes INTEGER NOT NULL, hash BLOB "
	"NOT NULL, body BLOB NOT NULL) STRICT;"
	"CREATE INDEX IF NOT EXISTS destroyed_by_slot ON destroyed(slot);"
	"CREATE INDEX IF NOT EXISTS destroyed_by_expiry ON destroyed(expires);"
	"CREATE INDEX IF NOT EXISTS destroyed_slots ON destroyed(is_slot) WHERE is_slot = 1;"
	"CREATE TABLE IF NOT EXISTS history(place INTEGER PRIMARY KEY, body BLOB NOT NULL, hash "
	"BLOB NOT NULL) STRICT;"
	"";

enum err schema_add_tables(struct database *database, uint32_t level)
{
	if (level < ADDED_TABLES_LEVEL || database_exec(database, added_schema))
		return ERR_OK;
	return database_failure(database, "add tables");
}

enum err schema_set_version(struct database *database, uint32_t level)
{
	char text[64];
	snprintf(text, sizeof text, "PRAGMA user_version = %u", level);
	return database_exec(database, text) ? ERR_OK
	                                     : database_failure(database, "set the version");
}

static enum err fill(struct database *database, const struct row_key *key)
{
	if (!database_exec(database, schema) ||
	    !database_exec(database, "PRAGMA application_id = " APPLICATION_ID))
		return database_failure(database, "create");

	enum err err = schema_set_version(database, LEVEL_FIRST);
	if (err == ERR_OK)
		err = state_write(database, key, &(struct state_row){ .applied = 0 });
	if (err == ERR_OK && !database_exec(database, "PRAGMA journal_mode = WAL"))
		err = database_failure(database, "create");
	return err;
}

static enum err remove_if_there(const char *path, const char *suffix)
{
	return unlink(path_format("%s%s", path, suffix).text) == 0 || errno == ENOENT ? ERR_OK
	                                                                              : ERR_IO;
}

/* Creates an empty file with the mode 0600, which SQLite then fills. SQLite gives its -wal and -shm
 * files the same mode. */
static enum err make_file(const char *path)
{
	int fd = open(path, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
	return fd >= 0 && close(fd) == 0 ? ERR_OK : ERR_IO;
}

static enum err create_beside(const char *path, const struct row_key *key)
{
	struct database database = { 0 };
	enum err err = remove_if_there(path, "");
	if (err == ERR_OK)
		err = remove_if_there(path, "-wal");
	if (err == ERR_OK)
		err = make_file(path);
	if (err == ERR_OK)
		err = database_open(&database, path, DATABASE_CREATE, NULL);
	if (err == ERR_OK)
		err = fill(&database, key);

	database_close(&database);
	return err;
}

enum err schema_create(const char *path, const struct row_key *key, struct complaint *complaint)
{
	struct path beside = path_format("%s.new", path);
	enum err err = create_beside(beside.text, key);

	/* Remove any write-ahead log left by an earlier file of this name, or SQLite would apply it
	 * to the new file. */
	if (err == ERR_OK)
		err = remove_if_there(path, "-wal");
	if (err == ERR_OK)
		err = file_rename(beside.text, path);

	if (err != ERR_OK)
		complaint_set(
			complaint,
			"%s can't be made: %s; is the folder there, writable, and the disk not "
			"full?",
			path, strerror(errno));
	return err;
}

/* Returns the definitions of all tables and indexes in `db` as one text, or NULL on failure. The
 * caller frees it with sqlite3_free. */
static char *describe(sqlite3 *db)
{
	sqlite3_stmt *statement = NULL;
	char *text = NULL;
	if (sqlite3_prepare_v2(db,
	                       "SELECT group_concat(x, ';') FROM (SELECT type || ' ' || name || ' "
	                       "' || tbl_name || ' '"
	                       " || ifnull(sql, '') AS x FROM sqlite_master ORDER BY name)",
	                       -1, &statement, NULL) == SQLITE_OK &&
	    sqlite3_step(statement) == SQLITE_ROW)
		text = sqlite3_mprintf("%s", sqlite3_column_text(statement, 0));

	sqlite3_finalize(statement);
	return text;
}

/* The texts that describe() must return for a directory without and with the tables of
 * `added_schema`. They are NULL if memory ran out. */
static char *first_model, *added_model;

static void describe_models(void)
{
	sqlite3 *model = NULL;
	if (sqlite3_open(":memory:", &model) == SQLITE_OK &&
	    sqlite3_exec(model, schema, NULL, NULL, NULL) == SQLITE_OK)
		first_model = describe(model);
	if (first_model && sqlite3_exec(model, added_schema, NULL, NULL, NULL) == SQLITE_OK)
		added_model = describe(model);
	sqlite3_close(model);
}

static bool is_like_model(struct database *database, char *const *model)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, describe_models);

	char *text = describe(database->db);
	bool same = *model && text && !strcmp(*model, text);
	sqlite3_free(text);
	return same;
}

bool schema_has_added_tables(struct database *database)
{
	return is_like_model(database, &added_model);
}

/* Returns true if the file has exactly the expected tables. The tables of `added_schema` are
 * allowed from the format level ADDED_TABLES_LEVEL on, but are never required. If they were lost
 * together with rows, the check of the digest over all rows detects that. */
static bool tables_are_ours(struct database *database, uint32_t level)
{
	return (level >= ADDED_TABLES_LEVEL && schema_has_added_tables(database)) ||
	       is_like_model(database, &first_model);
}

/* Enlarges the page cache to about 16 MB for SQLite's integrity check. For each row, the check
 * looks up the index of ids, whose pages it needs in random order. With the 2 MiB that a connection
 * for reading normally has, it would read those pages from the file again and again. */
#define CHECK_CACHE "PRAGMA cache_size = -16000"

bool schema_is_intact(struct database *database)
{
	return database_exec(database, CHECK_CACHE) &&
	       database_pragma_is(database, "PRAGMA integrity_check(1)", "ok");
}

static bool read_version(struct database *database, uint32_t *version)
{
	sqlite3_stmt *statement = NULL;
	bool ok = sqlite3_prepare_v2(database->db, "PRAGMA user_version", -1, &statement, NULL) ==
	                  SQLITE_OK &&
	          sqlite3_step(statement) == SQLITE_ROW;
	*version = ok ? (uint32_t)sqlite3_column_int64(statement, 0) : 0;
	sqlite3_finalize(statement);
	return ok;
}

/* Returns true if `version`, the file's user_version, equals the cluster's format level in its
 * settings. */
static bool is_of_its_level(struct database *database, uint32_t version)
{
	uint32_t level;
	return level_read(database, &level) == ERR_OK && level == version;
}

enum err schema_check(struct database *database, const char *path, const struct row_key *key,
                      const char *advice, struct state_row *state, struct complaint *complaint)
{
	const char *wrong = NULL;
	char detail[160] = "";
	uint32_t version = 0;

	/* The rows can be checked in parallel through a second connection, but not inside a
	 * transaction, whose state that connection would not see. */
	const char *shared = sqlite3_get_autocommit(database->db) ? path : NULL;

	if (!database_pragma_is(database, "PRAGMA application_id", APPLICATION_ID))
		wrong = "is not a Craton database";
	else if (!read_version(database, &version) || !is_of_its_level(database, version))
		wrong = "has a schema version that does not match its settings";
	else if (version > LEVEL_KNOWN)
		return complain(complaint, ERR_REFUSED,
		                "%s was written by a newer cratond: it has level %u, and this "
		                "program knows %u. "
		                "Install the newer version on this node again",
		                path, version, LEVEL_KNOWN);
	else if (!tables_are_ours(database, version))
		wrong = "has unexpected tables";
	else if (!check_rows(database, shared, key, state, detail, sizeof detail))
		wrong = detail;

	if (!wrong)
		return ERR_OK;
	if (!advice)
		return complain(complaint, ERR_DAMAGED, "%s %s", path, wrong);
	return complain(complaint, ERR_DAMAGED, "%s %s. %s", path, wrong, advice);
}
