#include "common/base/file_stamp.h"
#include <sys/stat.h>

struct file_stamp file_stamp_take(const char *path)
{
	struct stat found;
	if (!path || stat(path, &found) != 0)
		return (struct file_stamp){ .size = 0 };
	return (struct file_stamp){ found.st_ino, found.st_size, found.st_ctim };
}

bool file_stamp_equal(const struct file_stamp *a, const struct file_stamp *b)
{
	return a->inode == b->inode && a->size == b->size &&
	       a->changed.tv_sec == b->changed.tv_sec && a->changed.tv_nsec == b->changed.tv_nsec;
}
