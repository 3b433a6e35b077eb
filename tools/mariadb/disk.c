/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/disk.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

int disk_read(const char *path, char *data, size_t capacity, size_t *size)
{
	/* a FIFO must not stop the server */
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return errno;
	ssize_t count = 1;
	*size = 0;
	while (*size < capacity && (count = read(fd, data + *size, capacity - *size)) > 0)
		*size += (size_t)count;
	int error = count < 0 ? errno : count > 0 ? EFBIG : 0;
	close(fd);
	return error;
}

static int open_folder(const char *path)
{
	char folder[PATH_MAX];
	snprintf(folder, sizeof folder, "%.*s/", (int)(strrchr(path, '/') - path), path);
	return open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Takes the result of open. A read-only file system may have no fsync. */
static int sync_and_close(int fd)
{
	if (fd < 0)
		return errno;
	int error = fsync(fd) == 0 || errno == EINVAL ? 0 : errno;
	close(fd);
	return error;
}

static int write_all(int fd, const char *data, size_t size)
{
	for (size_t written = 0; written < size;) {
		ssize_t count = write(fd, data + written, size - written);
		if (count < 0)
			return errno;
		written += (size_t)count;
	}
	return fsync(fd) == 0 ? 0 : errno;
}

static int write_draft(const char *draft, const char *path, const char *data, size_t size)
{
	unlink(draft);
	int fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return errno;
	struct stat old;
	int error = stat(path, &old) == 0 && fchmod(fd, old.st_mode & 0777) != 0
	                    ? errno
	                    : write_all(fd, data, size);
	close(fd);
	return error;
}

int disk_replace(const char *path, const char *data, size_t size)
{
	char draft[PATH_MAX];
	if (snprintf(draft, sizeof draft, "%s.new", path) >= PATH_MAX)
		return ENAMETOOLONG;
	int error = write_draft(draft, path, data, size);
	if (!error && rename(draft, path) != 0)
		error = errno;
	if (!error)
		return sync_and_close(open_folder(path));
	unlink(draft);
	return error;
}

int disk_sync_file(const char *path)
{
	int error = sync_and_close(open(path, O_RDONLY | O_CLOEXEC));
	return error ? error : sync_and_close(open_folder(path));
}

int disk_lock_folder(const char *path, int *folder)
{
	*folder = open_folder(path);
	if (*folder < 0)
		return errno;
	if (flock(*folder, LOCK_EX | LOCK_NB) == 0)
		return 0;
	int error = errno;
	close(*folder);
	return error;
}
