/* For the modules that keep their data in SQLite. It has no object file, so that `base` does not
 * depend on SQLite. */
#pragma once
#include <sqlite3.h>
#include <stdint.h>

/* Writes the file's contents over themselves, and returns SQLite's result. No other thread may
 * write to the file.
 *
 * After a failed fsync, Linux keeps the unwritten pages readable and marks them clean. A second
 * fsync then succeeds without writing them. It covers them only after this call. */
static inline int sqlite_file_rewrite(sqlite3_file *file)
{
	uint8_t piece[32 << 10];
	sqlite3_int64 size = 0, step = sizeof piece;
	int result = file->pMethods->xFileSize(file, &size);
	for (sqlite3_int64 at = 0; result == SQLITE_OK && at < size; at += step) {
		int amount = (int)(size - at < step ? size - at : step);
		result = file->pMethods->xRead(file, piece, amount, at);
		if (result == SQLITE_OK)
			result = file->pMethods->xWrite(file, piece, amount, at);
	}
	return result;
}
