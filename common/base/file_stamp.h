/* Detects that a file has changed, without opening it. The caller takes a stamp of the file's
 * metadata, and compares it with an earlier stamp. Symbolic links are followed, so a link that was
 * pointed at another file counts as a change. */
#pragma once
#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

/* The metadata that shows whether a file has changed. All fields are zero if the file does not
 * exist or cannot be reached. */
struct file_stamp {
	ino_t inode;
	off_t size;

	/* The time when the file's content, owner or mode last changed (st_ctim). */
	struct timespec changed;
};

/* Returns the file's current stamp. The stamp is all zero if `path` is NULL or stat(2) fails. */
struct file_stamp file_stamp_take(const char *path);

bool file_stamp_equal(const struct file_stamp *a, const struct file_stamp *b);
