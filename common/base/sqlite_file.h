/* A helper for the modules that keep their data in SQLite. The function is inline, so that the
 * library `base` does not have to link SQLite. */
#pragma once
#include <sqlite3.h>
#include <stdint.h>

/* Reads the whole file and writes the same bytes back, so that the next fsync writes every page.
 * Returns SQLite's result code. No other thread may write to the file during the call.
 *
 * This is needed after a failed fsync. Linux then keeps the unwritten pages readable but marks them
 * clean, so a second fsync would succeed without writing them. */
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
