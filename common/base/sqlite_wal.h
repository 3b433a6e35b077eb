/* An SQLite VFS that writes the frames of a transaction to the write-ahead log in one system call.
 * SQLite by itself makes two for each page.
 *
 * The files get the same bytes. All frames are written before the commit becomes visible or is
 * synced, and a failed write fails that commit. A database that is opened with it must have only
 * one connection that writes. This is a library of its own, so that `base` does not depend on
 * SQLite. */
#pragma once
#include <sqlite3.h>
#include <stdint.h>

/* The name for sqlite3_open_v2; NULL, the default VFS, if SQLite cannot be initialised. For any
 * thread. */
const char *sqlite_wal_get_vfs(void);
/* Pages of the database as of the last commit that this connection has written; 0 if there is none.
 * PRAGMA page_count is compiled for each use. */
uint32_t sqlite_wal_get_page_count(sqlite3 *db);
