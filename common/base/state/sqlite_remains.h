/* Deleted rows that remain in the free space of an SQLite file. With `secure_delete`, SQLite fills
 * free pages and the free blocks inside pages with zeros. Releases up to 0.6.0 left that setting to
 * the build of SQLite, so their files may hold the seals of keys that were destroyed long ago.
 *
 * The layout is that of sqlite.org/fileformat.html, sections 1.3, 1.5 and 1.6. */
#pragma once
#include <sqlite3.h>

/* Reads the whole file, and returns true if a free page or a free block holds anything but zeros.
 * Returns false if the file is unreadable, or if its write-ahead log is not empty, because the file
 * alone is then not consistent. No connection may write during the call. */
[[nodiscard]] bool sqlite_remains_exist(sqlite3 *db);

/* Rewrites the file without its free space in one transaction, and empties the write-ahead log.
 * That needs disk space for two copies. If the disk lacks it, logs a warning and succeeds, so that
 * the node still starts. Returns SQLite's result code. */
[[nodiscard]] int sqlite_remains_wipe(sqlite3 *db);
