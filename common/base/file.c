#include "common/base/file.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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

enum err file_rename(const char *from, const char *to)
{
	return rename(from, to) == 0 && file_sync_folder_of(to) ? ERR_OK : ERR_IO;
}

enum err file_unlink(const char *path)
{
	return (unlink(path) == 0 || errno == ENOENT) && file_sync_folder_of(path) ? ERR_OK : ERR_IO;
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
