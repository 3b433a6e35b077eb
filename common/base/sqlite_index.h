/* An SQLite VFS with which a database in WAL mode opens on a full disk.
 *
 * The first process that opens such a database empties the index of its write-ahead log, the file
 * -shm, and needs new disk blocks for it (https://www.sqlite.org/walformat.html). If it gets none,
 * this VFS keeps the index in memory, until the process has closed the database.
 *
 * Other processes can still read the database. They build their own index from the log, and see the
 * commits up to then. While one of them has the database open, a checkpoint gets SQLITE_BUSY. Only
 * one process may write to a database that uses this VFS. */
#pragma once
#include <sqlite3.h>

/* Returns the VFS, which wraps `base` and is not registered. A process calls this only once. */
sqlite3_vfs *sqlite_index_wrap(sqlite3_vfs *base);
