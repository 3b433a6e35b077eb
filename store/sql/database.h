/* One SQLite connection with its prepared statements; one thread at a time. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include <protobuf-c/protobuf-c.h>
#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#define DATABASE_PAGE_SIZE 4096 /* bytes */

enum statement {
	BEGIN_READ,
	BEGIN_WRITE,
	COMMIT,
	ROLLBACK,
	STATE_READ,
	STATE_WRITE,
	AUDIT_TABLES_FIND,
	AUDIT_BLOCKS_SELECT,
	AUDIT_BLOCKS_ADD,
	AUDIT_BLOCKS_REMOVE,
	AUDIT_CHANGES_SELECT,
	AUDIT_CHANGES_LAST,
	AUDIT_CHANGES_ADD,
	AUDIT_CHANGES_REMOVE,
	AUDIT_USES_SELECT,
	AUDIT_USES_LAST,
	AUDIT_USES_ADD,
	AUDIT_USES_REMOVE,
	OBJECT_READ,
	OBJECT_ROW,
	OBJECT_ADD,
	OBJECT_PUT,
	OBJECT_CHANGE,
	OBJECT_REMOVE,
	OBJECTS_ALL,
	OBJECTS_FROM,
	OBJECTS_OF_SLOT,
	OBJECTS_REMOVE_OF_SLOT,
	OBJECTS_COUNT,
	OBJECT_AT,
	PLACES_ALL,
	PLACES_OF_SLOT,
	OBJECT_USAGE,
	OBJECTS_USAGE,
	PAGES_ALL,
	PAGES_FREE,
	INVENTORY_FROM,
	INVENTORY_SEARCH,
	HISTORY_PLACE,
	HISTORY_READ,
	HISTORY_ADD,
	HISTORY_HASH,
	HISTORY_REMOVE,
	HISTORY_HASHES_OF_SLOT,
	HISTORY_REMOVE_OF_SLOT,
	DESTROYED_READ,
	DESTROYED_HASH,
	DESTROYED_ADD,
	DESTROYED_REMOVE,
	DESTROYED_ALL,
	DESTROYED_COUNT,
	DESTROYED_SLOTS_COUNT,
	DESTROYED_USAGE,
	DESTROYED_OBJECTS_FROM,
	DESTROYED_SLOTS_FROM,
	DESTROYED_OBJECT_SINCE,
	DESTROYED_ON_SHELF,
	DESTROYED_FIRST_DUE,
	DESTROYED_BETWEEN,
	DESTROYED_BETWEEN_OF_SLOT,
	SHELF_VACANT,
	SHELF_FIRST_OBJECT,
	SHELF_OBJECT_AT,
	SHELF_OBJECT_MOVE,
	SHELF_SEARCH_COPY,
	SEARCH_DEFER,
	SEARCH_ADD,
	SEARCH_REMOVE,
	SEARCH_REMOVE_OF_SLOT,
	SEARCH_COUNT,
	SEARCH_FROM,
	SEARCH_PLACES,
	SLOT_READ,
	SLOT_WRITE,
	SLOT_LAST,
	SLOTS_ALL,
	SLOTS_COUNT,
	SETTING_READ,
	SETTING_WRITE,
	SETTING_REMOVE,
	SETTINGS_ALL,
	SETTINGS_FROM,
	SETTINGS_COUNT,
	MEMBERS_ALL,
	REQUEST_FIND,
	REQUEST_CARRIED,
	REQUEST_ADD,
	REQUEST_OLDEST,
	REQUEST_TIME_AFTER,
	REQUEST_REMOVE,
	REQUEST_CARRYING,
	REQUEST_BLANK,
	STATEMENT_COUNT
};

struct database {
	sqlite3 *db;
	sqlite3_stmt *statements[STATEMENT_COUNT];
	/* opened, and checked where that is done: from now on a failure is news, and logged */
	bool is_trusted;
	/* SQLite's code and the system's, of the first database_failure; 0: none */
	int failure, failure_errno;
};

enum database_mode {
	DATABASE_READ,    /* shared with a writer */
	DATABASE_WRITE,   /* the one writer: WAL, synchronous=NORMAL */
	DATABASE_CREATE,  /* a new file; becomes WAL */
	DATABASE_FOREIGN, /* a file nobody else has: a snapshot to look at */
};
enum err database_open(struct database *database, const char *path, enum database_mode mode,
                       struct complaint *complaint);
void database_close(struct database *database); /* also of one that failed to open, or is zero */

/* The value of a parameter. Bytes and text are not copied, so they must outlive the step. Every
 * integer fits SQLite's signed 64 bits, or is only compared for equality. */
struct sql_value {
	int type;        /* SQLITE_INTEGER, SQLITE_BLOB or SQLITE_TEXT; 0 ends a list */
	uint64_t number; /* or the size of a blob */
	const void *data;
};
#define SQL_INT(value) { SQLITE_INTEGER, (uint64_t)(value), NULL }
#define SQL_BLOB(data, size) { SQLITE_BLOB, (size), (data) }
#define SQL_TEXT(text) { SQLITE_TEXT, 0, (text) }
#define SQL_ID(id) SQL_BLOB((id)->bytes, ID_SIZE)
#define SQL_HASH(hash) SQL_BLOB((hash)->bytes, SHA256_SIZE)

/* Reset, and without bindings. NULL (and logged) if it cannot be prepared; the functions that run a
 * statement then return the failure. */
sqlite3_stmt *database_statement(struct database *database, enum statement which);
/* The same with values for ?1, ?2 and so on. Values beyond the statement's last parameter are
 * ignored. */
#define DATABASE_BIND(database, which, ...) \
	database_bind(database, which, (const struct sql_value[]){ __VA_ARGS__, { 0, 0, NULL } })
sqlite3_stmt *database_bind(struct database *database, enum statement which,
                            const struct sql_value *values);
/* Binds and runs a statement that gives no rows. */
#define DATABASE_RUN(database, which, ...) \
	database_run(database, DATABASE_BIND(database, which, __VA_ARGS__))
/* One that gives no rows: run and reset. */
enum err database_run(struct database *database, sqlite3_stmt *statement);
enum err database_do(struct database *database, enum statement which);
/* Runs SQL that has no prepared statement. False: database_failure tells why. */
bool database_exec(struct database *database, const char *sql);
/* ERR_OK: there is a row; ERR_NOT_FOUND: there is none (more). */
enum err database_step(struct database *database, sqlite3_stmt *statement);
/* The first column of the first row, or 0; resets the statement. ERR_NOT_FOUND: there is no row. */
enum err database_read_number(struct database *database, sqlite3_stmt *statement, uint64_t *out);
/* What SQLite says, logged and as an err. */
enum err database_failure(struct database *database, const char *doing);
/* Describes the first database_failure since the last call. ERR_OK: there was none; ERR_IO: the
 * disk's; ERR_DAMAGED: any other. */
enum err database_take_failure(struct database *database, const char *path,
                               struct complaint *complaint);

uint64_t column_u64(sqlite3_stmt *statement, int column);
/* A view, valid until the statement is stepped or reset. */
struct bytes column_bytes(sqlite3_stmt *statement, int column);
/* The caller's message. NULL: malformed, or no memory. */
void *column_unpack(sqlite3_stmt *statement, int column, const ProtobufCMessageDescriptor *type);
/* false unless it is a blob of exactly that size. */
bool column_exactly(sqlite3_stmt *statement, int column, void *out, size_t size);
bool column_id(sqlite3_stmt *statement, int column, struct id *id);

/* readers.c: a pool of read-only connections, each borrowed for one question. */
struct readers;
/* Opened as they are needed, up to count_max; beyond it borrowers wait for one to come back. */
/* borrows `path`; NULL without memory */
struct readers *readers_create(const char *path, size_t count_max);
void readers_destroy(struct readers *readers);
enum err readers_borrow(struct readers *readers, struct database **out);
/* The same with a read transaction, which readers_return ends. *out is NULL, or to be returned,
 * also after an error. */
enum err readers_begin(struct readers *readers, struct database **out);
void readers_return(struct readers *readers, struct database *database); /* accepts NULL */
/* Whether the first row of the pragma has this text. */
bool database_pragma_is(struct database *database, const char *pragma, const char *answer);
