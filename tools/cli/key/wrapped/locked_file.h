/*
 * Replaces a wrapped file (the output of `craton key wrap`) safely. The file's folder is locked
 * with flock from reading until renaming. The MariaDB plugin takes the same lock when it adds a
 * key. Complaints refer to the file as "it", so the caller adds the file's name.
 */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include <linux/limits.h>
#include <sys/stat.h>

struct locked_file {
	char folder_path[PATH_MAX];

	/* The file's name within its folder. It points into the buffer `folder_path`. */
	const char *name;

	/* The descriptors of the locked folder and of the file. Each is -1 if it is not open. */
	int folder, fd;

	struct stat status;
};

/*
 * Opens the file at `path`, following symbolic links, and waits for the lock on its folder. The
 * caller calls locked_file_close also after an error.
 */
enum err locked_file_open(const char *path, struct locked_file *file, struct complaint *complaint);

void locked_file_close(struct locked_file *file);

/*
 * Appends the contents of the file `name` in the locked folder to `out`. Returns ERR_NOT_FOUND if
 * there is no such file.
 */
enum err locked_file_read(const struct locked_file *file, const char *name, struct buf *out,
                          struct complaint *complaint);

/*
 * Atomically replaces the file `name` in the locked folder with `text`. The new file gets the owner
 * and the permissions of `file`.
 */
enum err locked_file_write(const struct locked_file *file, const char *name, struct bytes text,
                           struct complaint *complaint);

/* Syncs the locked folder. */
enum err locked_file_sync(const struct locked_file *file, struct complaint *complaint);
