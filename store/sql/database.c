#include "store/sql/database.h"
#include "common/base/log/log.h"
#include "common/base/state/sqlite_settings.h"
#include "store/sql/statements.h"
#include <assert.h>
#include <string.h>

#define WAIT_MS 10000 /* for a lock of another connection of this process; only a restore holds one so long */

static _Thread_local bool has_read_damage;

enum err database_note_damaged_read(void)
{
	has_read_damage = true;
	return ERR_DAMAGED;
}

bool database_take_damaged_read(void)
{
	bool has_note = has_read_damage;
	has_read_damage = false;
	return has_note;
}

/* SQLITE_PROTOCOL comes from a damaged index of the write-ahead log. */
static bool is_damage(int code)
{
	return code == SQLITE_CORRUPT || code == SQLITE_NOTADB || code == SQLITE_PROTOCOL;
}

enum err database_failure(struct database *database, const char *doing)
{
	int code = database->db ? sqlite3_errcode(database->db) & 0xff : SQLITE_NOMEM;
	if (code == SQLITE_IOERR && sqlite3_extended_errcode(database->db) == SQLITE_IOERR_CORRUPTFS)
		code = SQLITE_CORRUPT; /* a read has failed with EIO */
	if (!database->failure) {
		database->failure = code;
		database->failure_errno = code == SQLITE_IOERR ? sqlite3_system_errno(database->db) : 0;
	}
	if (database->guard && is_damage(code)) {
		page_guard_note_damage(database->guard, "is malformed or unreadable");
		return database_note_damaged_read();
	}
	if (database->is_trusted)
		log_error("store", "database failure doing=\"%s\" code=%d reason=\"%s\"", doing, code,
		          database->db ? sqlite3_errmsg(database->db) : "out of memory");
	if (code == SQLITE_NOMEM)
		return ERR_NO_MEMORY;
	/* SQLITE_ERROR: a format or tables that the statements do not fit. */
	return code == SQLITE_CORRUPT || code == SQLITE_NOTADB || code == SQLITE_ERROR ? ERR_DAMAGED : ERR_IO;
}

enum err database_take_failure(struct database *database, const char *path, struct complaint *complaint)
{
	int code = database->failure, error = database->failure_errno;
	database->failure = 0;
	if (!code)
		return ERR_OK;
	bool is_of_disk = code == SQLITE_FULL || code == SQLITE_IOERR || code == SQLITE_READONLY || code == SQLITE_CANTOPEN || code == SQLITE_PERM ||
	                  code == SQLITE_BUSY;
	return complain(complaint, is_of_disk ? ERR_IO : ERR_DAMAGED, "%s: %s", path, error ? strerror(error) : sqlite3_errstr(code));
}

bool database_exec(struct database *database, const char *sql)
{
	return sqlite3_exec(database->db, sql, NULL, NULL, NULL) == SQLITE_OK;
}

/* synchronous=NORMAL: a commit is not forced to the disk, only checkpoints are, in order. The raft log is what
 * must not be lost; a directory that a power failure sets back by some commits gets them again from there. */
static bool configure(struct database *database, enum database_mode mode)
{
	page_guard_attach(database->guard, database->db);
	sqlite3_busy_timeout(database->db, WAIT_MS);
	/* A file somebody else wrote gets no say in what runs. */
	sqlite3_db_config(database->db, SQLITE_DBCONFIG_DEFENSIVE, 1, (int *)NULL);
	sqlite3_db_config(database->db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, (int *)NULL);
	bool ok = sqlite_settings_apply(database->db) == SQLITE_OK;
	if (mode == DATABASE_WRITE)
		ok = ok && database_exec(database, "PRAGMA synchronous = NORMAL")
		     && database_exec(database, "PRAGMA cache_size = -16000")
		     && database_exec(database, "PRAGMA journal_size_limit = 67108864")
		     && database_exec(database, "PRAGMA wal_autocheckpoint = 0"); /* checkpoint.h */
	if (mode == DATABASE_CREATE)
		ok = ok && database_exec(database, "PRAGMA auto_vacuum = NONE; PRAGMA synchronous = FULL");
	return ok;
}

enum err database_open(struct database *database, const char *path, enum database_mode mode,
                       struct complaint *complaint)
{
	return database_open_guarded(database, path, mode, NULL, complaint);
}

enum err database_open_guarded(struct database *database, const char *path, enum database_mode mode,
                               struct page_guard *guard, struct complaint *complaint)
{
	int flags = SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE;
	memset(database, 0, sizeof *database);
	database->guard = guard;
	if (mode == DATABASE_CREATE)
		flags |= SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE;
	else
		flags |= mode == DATABASE_WRITE ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY;
	if (sqlite3_open_v2(path, &database->db, flags, page_guard_get_vfs()) != SQLITE_OK || !configure(database, mode)) {
		enum err err = database_failure(database, "open");
		complaint_set(complaint, "%s can't be opened: %s", path,
		              database->db ? sqlite3_errmsg(database->db) : "out of memory");
		database_close(database);
		return err;
	}
	database->is_trusted = !complaint; /* whoever wants to complain checks it first */
	return ERR_OK;
}

void database_close(struct database *database)
{
	for (size_t i = 0; i < STATEMENT_COUNT; i++)
		sqlite3_finalize(database->statements[i]);
	int rv = sqlite3_close(database->db);
	assert(rv == SQLITE_OK); /* every statement is ours */
	memset(database, 0, sizeof *database);
}

sqlite3_stmt *database_statement(struct database *database, enum statement which)
{
	sqlite3_stmt **statement = &database->statements[which];
	if (!*statement && sqlite3_prepare_v3(database->db, statement_text[which], -1, SQLITE_PREPARE_PERSISTENT,
	                                      statement, NULL) != SQLITE_OK) {
		(void)database_failure(database, "prepare"); /* NULL tells the caller */
		return NULL;
	}
	sqlite3_reset(*statement);
	sqlite3_clear_bindings(*statement);
	return *statement;
}

static void bind_value(sqlite3_stmt *statement, int place, const struct sql_value *value)
{
	if (value->type == SQLITE_INTEGER)
		sqlite3_bind_int64(statement, place, (sqlite3_int64)value->number);
	else if (value->type == SQLITE_TEXT)
		sqlite3_bind_text(statement, place, value->data, -1, SQLITE_STATIC);
	else if (value->number)
		sqlite3_bind_blob64(statement, place, value->data, value->number, SQLITE_STATIC);
	else
		sqlite3_bind_zeroblob(statement, place, 0); /* an empty value, not NULL */
}

sqlite3_stmt *database_bind(struct database *database, enum statement which, const struct sql_value *values)
{
	sqlite3_stmt *statement = database_statement(database, which);
	int count = statement ? sqlite3_bind_parameter_count(statement) : 0;
	for (int i = 0; i < count && values[i].type; i++)
		bind_value(statement, i + 1, &values[i]);
	return statement;
}

enum err database_step(struct database *database, sqlite3_stmt *statement)
{
	int rv = statement ? sqlite3_step(statement) : SQLITE_ERROR;
	if (rv == SQLITE_ROW)
		return ERR_OK;
	if (rv == SQLITE_DONE)
		return ERR_NOT_FOUND;
	if (rv == SQLITE_ERROR)
		sqlite3_reset(statement); /* only then is the code of a failed checkpoint known */
	return database_failure(database, statement ? sqlite3_sql(statement) : "step");
}

enum err database_run(struct database *database, sqlite3_stmt *statement)
{
	enum err err = database_step(database, statement);
	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err database_do(struct database *database, enum statement which)
{
	return database_run(database, database_statement(database, which));
}

enum err database_read_number(struct database *database, sqlite3_stmt *statement, uint64_t *out)
{
	enum err err = database_step(database, statement);
	*out = err == ERR_OK ? column_u64(statement, 0) : 0;
	sqlite3_reset(statement);
	return err;
}

uint64_t column_u64(sqlite3_stmt *statement, int column)
{
	return (uint64_t)sqlite3_column_int64(statement, column);
}

struct bytes column_bytes(sqlite3_stmt *statement, int column)
{
	const void *data = sqlite3_column_blob(statement, column);
	return (struct bytes){ data, (size_t)sqlite3_column_bytes(statement, column) };
}

void *column_unpack(sqlite3_stmt *statement, int column, const ProtobufCMessageDescriptor *type)
{
	struct bytes packed = column_bytes(statement, column);
	return protobuf_c_message_unpack(type, NULL, packed.size, packed.data);
}

bool column_exactly(sqlite3_stmt *statement, int column, void *out, size_t size)
{
	const void *data = sqlite3_column_blob(statement, column);
	if (!data || sqlite3_column_type(statement, column) != SQLITE_BLOB
	    || (size_t)sqlite3_column_bytes(statement, column) != size)
		return false;
	memcpy(out, data, size);
	return true;
}

bool column_id(sqlite3_stmt *statement, int column, struct id *id)
{
	return column_exactly(statement, column, id->bytes, ID_SIZE);
}

bool database_pragma_is(struct database *database, const char *pragma, const char *answer)
{
	sqlite3_stmt *statement = NULL;
	bool same = sqlite3_prepare_v2(database->db, pragma, -1, &statement, NULL) == SQLITE_OK
	            && sqlite3_step(statement) == SQLITE_ROW
	            && !strcmp((const char *)sqlite3_column_text(statement, 0), answer);
	sqlite3_finalize(statement);
	return same;
}
