/* A wrapped file that is being replaced. Its folder is locked (flock) from reading to renaming, as
 * the MariaDB plugin locks it to add a key. Complaints call the file "it". */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include <linux/limits.h>
#include <sys/stat.h>

struct locked_file {
	char folder_path[PATH_MAX];
	const char *name; /* within folder_path's bytes */
	int folder, fd;
	struct stat status;
};

/* Follows symbolic links, and waits for the lock. Close the file after an error, too. */
enum err locked_file_open(const char *path, struct locked_file *file, struct complaint *complaint);
void locked_file_close(struct locked_file *file);
/* Appends a file of the same folder. ERR_NOT_FOUND if there is none of this name. */
enum err locked_file_read(const struct locked_file *file, const char *name, struct buf *out,
                          struct complaint *complaint);
/* Replaces a file of the same folder atomically, with the owner and rights of `file`. The folder is
 * the caller's to sync. */
enum err locked_file_write(const struct locked_file *file, const char *name, struct bytes text,
                           struct complaint *complaint);
