/* Whether a file has changed, without opening it. Symbolic links are followed, so a link that
 * points elsewhere counts as a change. */
#pragma once
#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

/* All zeros: the file does not exist, or cannot be reached. */
struct file_stamp {
	ino_t inode;
	off_t size;
	struct timespec changed; /* its contents, owner or mode */
};

/* `path` may be NULL. */
struct file_stamp file_stamp_take(const char *path);
bool file_stamp_equal(const struct file_stamp *a, const struct file_stamp *b);
