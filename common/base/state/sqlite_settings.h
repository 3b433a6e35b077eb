/* The settings that all our SQLite connections share. Each build of SQLite has its own defaults, so
 * every setting that matters is made explicitly. The caller chooses `synchronous` and the journal.
 *
 * Some defaults cannot matter: our SQL has no foreign keys, triggers or double-quoted strings, and
 * a statement that exceeds one of the build's limits fails with an error. */
#pragma once
#include <sqlite3.h>

/* Configures a new connection, and reads nothing from its file. Returns SQLite's result code. */
[[nodiscard]] int sqlite_settings_apply(sqlite3 *db);
