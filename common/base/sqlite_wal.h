/* An SQLite VFS that collects the frames of a transaction, and writes them to the write-ahead log
 * in one system call. SQLite by itself makes two system calls for each page.
 *
 * The files get the same bytes as with the default VFS. All frames are written before the commit
 * becomes visible or is synced, and a failed write fails that commit. A database that uses this VFS
 * must have only one connection that writes.
 *
 * This code is a separate library, so that the library `base` does not have to link SQLite. */
#pragma once
#include <sqlite3.h>
#include <stdint.h>

/* Registers the VFS on first use, and returns its name for sqlite3_open_v2. If SQLite cannot be
 * initialised, returns NULL, which selects the default VFS. Any thread may call it. */
const char *sqlite_wal_get_vfs(void);

/* Returns the database's size in pages after the last commit that this connection has written.
 * Returns 0 if the connection has written no commit through this VFS. This is cheaper than
 * `PRAGMA page_count`, which SQLite compiles again for each use. */
uint32_t sqlite_wal_get_page_count(sqlite3 *db);
