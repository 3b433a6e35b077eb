#include "common/base/file.h"
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ACL_ATTRIBUTE "system.posix_acl_access"

#define BESIDE "XXXXXX"
#define BESIDE_SIZE (sizeof BESIDE - 1)

enum err file_read_all(int fd, struct buf *out)
{
	uint8_t piece[4096];
	ssize_t got;
	enum err err = ERR_OK;
	while (err == ERR_OK && (got = read(fd, piece, sizeof piece)) != 0) {
		if (got < 0 && errno != EINTR)
			err = ERR_IO;
		if (got > 0)
			buf_add(out, piece, (size_t)got);
		if (out->failed)
			err = out->size_max - out->size < (size_t)got ? ERR_TOO_BIG : ERR_NO_MEMORY;
	}
	explicit_bzero(piece, sizeof piece);
	return err;
}

enum err file_read(const char *path, struct buf *out)
{
	/* Non-blocking, so that a FIFO put in the file's place can't hold us up. */
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return errno == ENOENT || errno == ENOTDIR ? ERR_NOT_FOUND : ERR_IO;
	enum err err = file_read_all(fd, out);
	int saved = errno;
	close(fd);
	errno = saved;
	return err;
}

bool file_write_all(int fd, const uint8_t *data, size_t size)
{
	while (size) {
		ssize_t put = write(fd, data, size);
		if (put < 0 && errno != EINTR)
			return false;
		if (put > 0) {
			data += put;
			size -= (size_t)put;
		}
	}
	return true;
}

/* The name itself is durable only once its folder is. */
bool file_sync_folder_of(const char *path)
{
	char *folder = strdup(path);
	if (!folder)
		return false;
	char *slash = strrchr(folder, '/');
	if (slash)
		slash[slash == folder] = '\0';
	int fd = open(slash ? folder : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	free(folder);
	if (fd < 0)
		return false;
	bool synced = fsync(fd) == 0;
	close(fd);
	return synced;
}

bool file_fill(int fd, const void *data, size_t size, unsigned mode, uid_t user, gid_t group)
{
	bool keeps_owner = user == (uid_t)-1 && group == (gid_t)-1;
	return (keeps_owner || fchown(fd, user, group) == 0) && fchmod(fd, (mode_t)mode) == 0 && file_write_all(fd, data, size) && fsync(fd) == 0;
}

enum err file_write(const char *path, const void *data, size_t size, unsigned mode)
{
	return file_write_owned(path, data, size, mode, (uid_t)-1, (gid_t)-1);
}

/* `acl` is the value of ACL_ATTRIBUTE, or empty. */
static enum err write_beside(const char *path, const void *data, size_t size, unsigned mode, uid_t user, gid_t group, const void *acl, size_t acl_size)
{
	char *beside = NULL;
	if (asprintf(&beside, "%s." BESIDE, path) < 0)
		return ERR_NO_MEMORY;
	int fd = mkostemp(beside, O_CLOEXEC);
	bool written = fd >= 0 && (!acl_size || fsetxattr(fd, ACL_ATTRIBUTE, acl, acl_size, 0) == 0) && file_fill(fd, data, size, mode, user, group);
	int saved = errno;
	if (fd >= 0 && close(fd) < 0 && written) {
		written = false;
		saved = errno;
	}
	if (written && (rename(beside, path) < 0 || !file_sync_folder_of(path))) {
		written = false;
		saved = errno;
	}
	if (!written && fd >= 0)
		unlink(beside);
	free(beside);
	errno = saved;
	return written ? ERR_OK : ERR_IO;
}

enum err file_write_owned(const char *path, const void *data, size_t size, unsigned mode, uid_t user, gid_t group)
{
	return write_beside(path, data, size, mode, user, group, NULL, 0);
}

enum err file_replace(const char *path, const void *data, size_t size)
{
	struct stat before;
	uint8_t acl[4096];
	if (stat(path, &before) != 0)
		return ERR_IO;
	ssize_t acl_size = getxattr(path, ACL_ATTRIBUTE, acl, sizeof acl);
	bool is_root = geteuid() == 0; /* another user may be unable to give the file away, and need not where that changes no reader's access */
	uid_t user = is_root || !(before.st_mode & S_IROTH) ? before.st_uid : (uid_t)-1;
	gid_t group = is_root || !(before.st_mode & S_IRGRP) != !(before.st_mode & S_IROTH) ? before.st_gid : (gid_t)-1;
	return write_beside(path, data, size, before.st_mode & ACCESSPERMS, user, group, acl, acl_size > 0 ? (size_t)acl_size : 0);
}

enum err file_rename(const char *from, const char *to)
{
	return rename(from, to) == 0 && file_sync_folder_of(to) ? ERR_OK : ERR_IO;
}

enum err file_unlink(const char *path)
{
	return (unlink(path) == 0 || errno == ENOENT) && file_sync_folder_of(path) ? ERR_OK : ERR_IO;
}

/* `name`.XXXXXX, as mkostemp fills it in */
static bool is_beside(const char *entry, const char *name)
{
	size_t size = strlen(name);
	if (strncmp(entry, name, size) != 0 || entry[size] != '.' || strlen(entry + size + 1) != BESIDE_SIZE)
		return false;
	for (const char *at = entry + size + 1; *at; at++)
		if (!isalnum((unsigned char)*at))
			return false;
	return true;
}

static void sweep_folder(const char *folder, const char *name)
{
	DIR *entries = opendir(folder);
	struct dirent *entry;
	while (entries && (entry = readdir(entries)))
		if (is_beside(entry->d_name, name))
			unlinkat(dirfd(entries), entry->d_name, 0);
	if (entries)
		closedir(entries);
}

void file_sweep(const char *path)
{
	char *folder = strdup(path);
	char *slash = folder ? strrchr(folder, '/') : NULL;
	if (slash) {
		*slash = '\0';
		sweep_folder(slash == folder ? "/" : folder, slash + 1);
	}
	free(folder);
}

/* Through "..", which is right for any spelling of the path. A parent that may not be read, or whose file system syncs no folders, is no error. */
static bool sync_parent(const char *folder)
{
	char *entry = file_path(folder, "../.");
	bool synced = entry && (file_sync_folder_of(entry) || errno == EACCES || errno == EINVAL || errno == EROFS);
	free(entry);
	return synced;
}

static bool make_one(const char *path, unsigned mode)
{
	struct stat st;
	if (mkdir(path, (mode_t)mode) == 0)
		return sync_parent(path);
	if (stat(path, &st) < 0)
		return false;
	if (!S_ISDIR(st.st_mode))
		errno = ENOTDIR;
	return S_ISDIR(st.st_mode);
}

enum err file_make_folder(const char *path, unsigned mode)
{
	char *copy = strdup(path);
	if (!copy)
		return ERR_NO_MEMORY;
	bool made = true;
	for (char *slash = copy + 1; made && *copy && (slash = strchr(slash, '/')); slash++) {
		*slash = '\0';
		made = make_one(copy, mode);
		*slash = '/';
	}
	/* Also for a folder that exists: the process that created it may not have synced its name. */
	made = made && make_one(copy, mode) && sync_parent(copy);
	free(copy);
	return made ? ERR_OK : ERR_IO;
}

char *file_path(const char *folder, const char *name)
{
	char *path = NULL;
	if (*name == '/' || !*folder)
		return strdup(name);
	const char *between = folder[strlen(folder) - 1] == '/' ? "" : "/";
	return asprintf(&path, "%s%s%s", folder, between, name) < 0 ? NULL : path;
}

bool file_is_missing(const char *path)
{
	return access(path, F_OK) != 0 && errno == ENOENT;
}
