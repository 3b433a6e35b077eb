/* A thin layer over SQLite: a connection with its prepared statements, helpers to bind parameters
 * and read columns, and a pool of read-only connections. Only one thread at a time may use a
 * connection. */
#pragma once
#include "common/base/clock.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "store/sql/page_guard.h"
#include <protobuf-c/protobuf-c.h>
#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

/* The size in bytes of a page of the directory's SQLite file. */
#define DATABASE_PAGE_SIZE 4096

/* The names of all prepared statements. store/sql/statements.h has the SQL of each. */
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
	PLACE_LAST,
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
	DESTROYED_FIRST_EXPIRING,
	DESTROYED_COUNT_EXPIRING,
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
	SEARCH_HAS,
	SEARCH_ALL_SLOTS,
	SEARCH_PRIVATE,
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
	REQUEST_FIND_BOUND,
	REQUEST_CARRIED,
	REQUEST_ADD,
	REQUEST_OLDEST,
	REQUEST_TIME_AFTER,
	REQUEST_REMOVE,
	REQUEST_CARRYING,
	REQUEST_BLANK,
	STATEMENT_COUNT
};

/* One SQLite connection. Only one thread at a time may use it. */
struct database {
	sqlite3 *db;

	/* The guard that checks each page that the connection reads, or NULL. */
	struct page_guard *guard;

	/* The prepared statements, indexed by enum statement. Each is NULL until its first use. */
	sqlite3_stmt *statements[STATEMENT_COUNT];

	/* True if failures on this connection are logged. It is false while a newly opened file is
	 * still being checked, because the caller then reports the failure itself. */
	bool is_trusted;

	/* The SQLite result code and the errno of the first failure since the last call of
	 * database_take_failure. `failure` is 0 if there was none. `failure_errno` is 0 except for
	 * I/O errors. */
	int failure, failure_errno;
};

enum database_mode {
	/* Opens the file read-only. Another connection may write it at the same time. */
	DATABASE_READ,

	/* Opens an existing file as its only writer. The file is in WAL mode. Commits are not
	 * synced (synchronous=NORMAL), and SQLite makes no automatic checkpoints. */
	DATABASE_WRITE,

	/* Opens the file for writing, and creates it if necessary. The caller switches it to WAL
	 * mode. */
	DATABASE_CREATE,

	/* Opens read-only a file that no other connection writes, such as a received snapshot. */
	DATABASE_FOREIGN,
};

/* Opens the SQLite file `path`. On failure `database` is left closed, and `complaint` says why. If
 * `complaint` is NULL, all later failures of the connection are logged. Otherwise they are logged
 * only after the caller has set database->is_trusted, so that the caller can first check the file
 * and report a failure itself. */
enum err database_open(struct database *database, const char *path, enum database_mode mode,
                       struct complaint *complaint);

/* Works like database_open, and lets `guard` check all pages. Once a file has a guard, every
 * connection that writes it must use that guard. */
enum err database_open_guarded(struct database *database, const char *path, enum database_mode mode,
                               struct page_guard *guard, struct complaint *complaint);

/* Notes that a read by the calling thread has met damage, and returns ERR_DAMAGED. */
enum err database_note_damaged_read(void);

/* Returns true if the calling thread has such a note, and removes the note. */
bool database_take_damaged_read(void);

/* Finalises the prepared statements and closes the connection. It is safe to call this after
 * database_open has failed, and on a struct that is all zero. */
void database_close(struct database *database);

/* The value for one parameter of a statement, made with the SQL_ macros below. Blobs and texts are
 * not copied, so they must stay valid while the statement runs. SQLite's integers are signed, so a
 * number above INT64_MAX may only be compared for equality. */
struct sql_value {
	/* SQLITE_INTEGER, SQLITE_BLOB or SQLITE_TEXT. The value 0 marks the end of a list. */
	int type;

	/* The value of an integer, or the size in bytes of a blob. */
	uint64_t number;

	/* The bytes of a blob, or a text that ends with a NUL. */
	const void *data;
};

#define SQL_INT(value) { SQLITE_INTEGER, (uint64_t)(value), NULL }
#define SQL_BLOB(data, size) { SQLITE_BLOB, (size), (data) }
#define SQL_TEXT(text) { SQLITE_TEXT, 0, (text) }
#define SQL_ID(id) SQL_BLOB((id)->bytes, ID_SIZE)
#define SQL_HASH(hash) SQL_BLOB((hash)->bytes, SHA256_SIZE)

/* Returns the prepared statement `which`, reset and without bindings. The connection owns it.
 * Returns NULL if it cannot be prepared. The caller need not check for that, because database_step
 * and the other functions that run a statement return an error for NULL. */
sqlite3_stmt *database_statement(struct database *database, enum statement which);

/* Returns the prepared statement `which` with the SQL_ values bound to ?1, ?2 and so on. Values
 * beyond the statement's last parameter are ignored. The result is NULL if the statement cannot be
 * prepared. */
#define DATABASE_BIND(database, which, ...) \
	database_bind(database, which, (const struct sql_value[]){ __VA_ARGS__, { 0, 0, NULL } })

/* Implements DATABASE_BIND. The array `values` ends with an element whose type is 0. */
sqlite3_stmt *database_bind(struct database *database, enum statement which,
                            const struct sql_value *values);

/* Binds the SQL_ values to the statement `which`, which returns no rows, and runs it. The result is
 * an enum err. */
#define DATABASE_RUN(database, which, ...) \
	database_run(database, DATABASE_BIND(database, which, __VA_ARGS__))

/* Runs `statement`, which returns no rows, and resets it. */
enum err database_run(struct database *database, sqlite3_stmt *statement);

/* Runs the statement `which`, which has no parameters and returns no rows, such as COMMIT. */
enum err database_do(struct database *database, enum statement which);

/* Runs `sql`, for which no prepared statement exists. Returns false on failure. The caller can then
 * get the error from database_failure. */
bool database_exec(struct database *database, const char *sql);

/* Advances `statement` to its next row. Returns ERR_OK if there is a row, ERR_NOT_FOUND if no row
 * is left, and otherwise the error from database_failure. */
enum err database_step(struct database *database, sqlite3_stmt *statement);

/* Runs `statement`, stores the first column of its first row in *out, and resets the statement.
 * Returns ERR_NOT_FOUND if there is no row. *out is 0 unless the result is ERR_OK. */
enum err database_read_number(struct database *database, sqlite3_stmt *statement, uint64_t *out);

/* Converts the connection's last SQLite error to ERR_NO_MEMORY, ERR_DAMAGED or ERR_IO, and
 * remembers it for database_take_failure. If `is_trusted` is set, it also logs the error, with
 * `doing` as the name of the failed operation. */
enum err database_failure(struct database *database, const char *doing);

/* Returns and clears the first failure that the connection has had since the last call. The result
 * is ERR_OK if there was none, ERR_IO if the disk or the file system caused it, and ERR_DAMAGED for
 * any other failure. `complaint` gets a description that begins with `path`. */
enum err database_take_failure(struct database *database, const char *path,
                               struct complaint *complaint);

/* Returns the integer in `column` of the current row. An SQL NULL reads as 0. */
uint64_t column_u64(sqlite3_stmt *statement, int column);

/* Returns the bytes in `column` of the current row without copying them. They are valid until
 * `statement` is stepped again or reset. */
struct bytes column_bytes(sqlite3_stmt *statement, int column);

/* Unpacks `column` of the current row as a protobuf message of `type`. The caller frees the result.
 * Returns NULL if the bytes are malformed or memory runs out. */
void *column_unpack(sqlite3_stmt *statement, int column, const ProtobufCMessageDescriptor *type);

/* Copies `column` of the current row to `out` if it is a blob of exactly `size` bytes. Returns
 * false otherwise, and for an empty blob. */
bool column_exactly(sqlite3_stmt *statement, int column, void *out, size_t size);

/* Copies `column` of the current row to `id`. Returns false unless it is a blob of ID_SIZE
 * bytes. */
bool column_id(sqlite3_stmt *statement, int column, struct id *id);

/* A pool of read-only connections to one file (store/sql/readers.c). Any thread may borrow a
 * connection for one short query. */
struct readers;

/* Creates a pool for the file `path`. The string is borrowed, and must outlive the pool.
 * Connections are opened on demand, up to `count_max`. Returns NULL if memory runs out. */
struct readers *readers_create(const char *path, struct page_guard *guard, size_t count_max);

/* Closes all connections and frees the pool. No connection may still be borrowed. `readers` may be
 * NULL. */
void readers_destroy(struct readers *readers);

/* Borrows a read-only connection, which the caller gives back with readers_return. If the pool is
 * at its limit and all connections are in use, the call waits for one. After an error *out is
 * unchanged. */
enum err readers_borrow(struct readers *readers, struct database **out);

/* Borrows a read-only connection and begins a read transaction on it, so that several queries see
 * the same state. The caller passes *out to readers_return in every case. After an error *out may
 * be NULL. */
enum err readers_begin(struct readers *readers, struct database **out);

/* Gives a borrowed connection back to the pool. Its statements are reset, and its read transaction
 * is ended. `database` may be NULL. */
void readers_return(struct readers *readers, struct database *database);

/* Opens a read-only connection outside the pool's limit, for a long read. After ERR_OK the caller
 * must close it with readers_close_own, which also accepts a closed `database`. */
enum err readers_open_own(struct readers *readers, struct database *database,
                          struct complaint *complaint);
void readers_close_own(struct readers *readers, struct database *database);

/* Makes new readers wait, and closes all connections, so that the file can be replaced. Returns
 * false, and changes nothing, if a connection is still in use at the deadline. */
bool readers_suspend(struct readers *readers, deadline_ms deadline);

/* Lets the readers go on. Unless `is_usable` is true, they get ERR_DAMAGED from now on. */
void readers_resume(struct readers *readers, bool is_usable);

/* Runs the SQL `pragma`, and returns true if the first column of its first row is the text
 * `answer`. Returns false after an error. */
bool database_pragma_is(struct database *database, const char *pragma, const char *answer);
