#include "ha/stamps.h"
#include <sys/stat.h>

static struct stamp take_stamp(const char *path)
{
	struct stat found;
	if (!path || stat(path, &found) != 0)
		return (struct stamp){ .size = 0 };
	return (struct stamp){ found.st_ino, found.st_size, found.st_ctim };
}

struct stamps stamps_take(const struct client_config *config)
{
	return (struct stamps){ { take_stamp(config->file), take_stamp(config->authority_file), take_stamp(config->certificate_file),
		                  take_stamp(config->key_file) } };
}

bool stamps_differ(const struct stamps *before, const struct stamps *now)
{
	for (size_t i = 0; i < STAMPED_FILES; i++) {
		const struct stamp *a = &before->of[i], *b = &now->of[i];
		bool is_same = a->inode == b->inode && a->size == b->size && a->changed.tv_sec == b->changed.tv_sec && a->changed.tv_nsec == b->changed.tv_nsec;
		if (b->inode && !is_same)
			return true;
	}
	return false;
}
