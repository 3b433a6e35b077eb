#include "common/base/write/overwrite.h"
#include "common/base/file.h"
#include "common/base/write/place.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static bool is_full(int error)
{
	return error == ENOSPC || error == EDQUOT;
}

bool file_overwrite(int fd, const void *data, size_t size)
{
	size_t done = 0;
	while (done < size) {
		ssize_t count = pwrite(fd, (const char *)data + done, size - done, (off_t)done);
		if (count < 0 && errno != EINTR)
			return false;
		if (count > 0)
			done += (size_t)count;
	}
	return true;
}

enum err file_write_sector(const char *path, const void *data, size_t size, unsigned mode)
{
	assert(size <= FILE_SECTOR_SIZE);
	enum err err = file_write(path, data, size, mode);
	int error = errno;
	if (err == ERR_OK || !is_full(error))
		return err;

	int fd = file_open(path, O_WRONLY | O_CLOEXEC, 0);
	bool is_written = fd >= 0 && file_overwrite(fd, data, size) &&
	                  ftruncate(fd, (off_t)size) == 0 && fdatasync(fd) == 0;
	if (fd >= 0)
		close(fd);

	errno = error;
	return is_written ? ERR_OK : ERR_IO;
}

bool file_write_pid(int fd)
{
	char text[32];
	int size = snprintf(text, sizeof text, "%ld\n", (long)getpid());
	if (file_overwrite(fd, text, (size_t)size))
		return ftruncate(fd, size) == 0;

	return is_full(errno) && ftruncate(fd, 0) == 0;
}
