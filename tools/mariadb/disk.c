/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/disk.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ACL_ATTRIBUTE "system.posix_acl_access"
#define LINKS_MAX 40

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

static int copy_acl(int fd, const char *path)
{
	char *acl = malloc(XATTR_SIZE_MAX);
	if (!acl)
		return ENOMEM;

	/* The file may have got the default list of its folder. */
	fremovexattr(fd, ACL_ATTRIBUTE);
	ssize_t size = getxattr(path, ACL_ATTRIBUTE, acl, XATTR_SIZE_MAX);
	int error = size > 0 && fsetxattr(fd, ACL_ATTRIBUTE, acl, (size_t)size, 0) != 0 ? errno : 0;
	free(acl);
	return error;
}

/* A server that cannot keep the owner must still be able to store a new key. */
static int copy_access(int fd, const char *path)
{
	struct stat old;
	if (stat(path, &old) != 0)
		return 0;

	if (fchown(fd, old.st_uid, old.st_gid) != 0 && fchown(fd, (uid_t)-1, old.st_gid) != 0 &&
	    errno == EDQUOT)
		return errno;

	int error = copy_acl(fd, path);
	if (!error && fchmod(fd, old.st_mode & 0777) != 0)
		error = errno;
	return error;
}

static int write_draft(const char *draft, const char *path, const char *data, size_t size)
{
	unlink(draft);
	int fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return errno;

	int error = copy_access(fd, path);
	if (!error)
		error = write_all(fd, data, size);
	close(fd);
	return error;
}

/* Writes the target of the link `path` to `out`. Returns false if `path` is no link. */
static bool read_link(const char *path, char out[PATH_MAX])
{
	char text[PATH_MAX] = "";
	if (readlink(path, text, sizeof text - 1) < 0)
		return false;

	int folder_size = *text == '/' ? 0 : (int)(strrchr(path, '/') + 1 - path);
	return snprintf(out, PATH_MAX, "%.*s%s", folder_size, path, text) < PATH_MAX;
}

/* Returns EPERM if a link in `path` is not root's, and leads to anything but its owner's file. */
static int check_links_for_root(const char *path, unsigned *link_count)
{
	char at[PATH_MAX], next[PATH_MAX];
	int error = 0;
	for (snprintf(at, sizeof at, "%s", path); !error && *at; *strrchr(at, '/') = '\0') {
		struct stat link, target;
		if (lstat(at, &link) != 0 || !read_link(at, next))
			continue;
		if (link.st_uid != 0 && (stat(at, &target) != 0 || target.st_uid != link.st_uid))
			return EPERM;
		error = ++*link_count > LINKS_MAX ? ELOOP : check_links_for_root(next, link_count);
	}
	return error;
}

int disk_resolve(const char *path, char out[PATH_MAX])
{
	char next[PATH_MAX];
	unsigned link_count = 0;
	int error = geteuid() == 0 ? check_links_for_root(path, &link_count) : 0;

	snprintf(out, PATH_MAX, "%s", path);
	for (link_count = 0; !error && read_link(out, next); link_count++) {
		memcpy(out, next, sizeof next);
		error = link_count < LINKS_MAX ? 0 : ELOOP;
	}
	return error;
}

int disk_replace(const char *given, const char *data, size_t size)
{
	char path[PATH_MAX], draft[PATH_MAX];
	int error = disk_resolve(given, path);
	if (error)
		return error;

	if (snprintf(draft, sizeof draft, "%s.craton-draft", path) >= PATH_MAX)
		return ENAMETOOLONG;

	error = write_draft(draft, path, data, size);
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
