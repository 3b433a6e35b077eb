/* Imitates a build of SQLite with other defaults than Debian's, for all connections that this
 * process opens later. */
#pragma once
#include <sqlite3.h>

static inline int sqlite_defaults_set(sqlite3 *db, char **message, const sqlite3_api_routines *)
{
	return sqlite3_exec(db,
	                    "PRAGMA secure_delete = OFF; PRAGMA page_size = 8192;"
	                    "PRAGMA mmap_size = 100000000; PRAGMA locking_mode = EXCLUSIVE",
	                    nullptr, nullptr, message);
}

static inline bool sqlite_defaults_change(void)
{
	return sqlite3_auto_extension((void (*)(void))sqlite_defaults_set) == SQLITE_OK;
}
