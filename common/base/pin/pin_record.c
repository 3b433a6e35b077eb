#include "common/base/pin/pin_record.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define OPEN_FLAGS (O_RDWR | O_CLOEXEC | O_NOFOLLOW)

/* The node must be able to use a file that a command of root has created. */
static bool give_to_folder_owner(int fd, const char *path)
{
	struct stat folder;
	if (geteuid() != 0)
		return true;

	if (stat(path_parent(path).text, &folder) != 0)
		return false;
	return folder.st_uid == 0 || fchown(fd, folder.st_uid, folder.st_gid) == 0;
}

static int close_failed(int fd)
{
	int saved = errno;
	close(fd);
	errno = saved;
	return -1;
}

static int load_record(int fd, int lock, void *data, size_t *size)
{
	if (fd < 0)
		return -1;

	ssize_t got = flock(fd, lock) == 0 ? pread(fd, data, *size, 0) : -1;
	if (got < 0)
		return close_failed(fd);

	*size = (size_t)got;
	return fd;
}

int pin_record_open(const char *path, void *data, size_t *size)
{
	int fd = open(path, OPEN_FLAGS | O_CREAT | O_EXCL, 0600);
	if (fd >= 0 && !give_to_folder_owner(fd, path))
		return close_failed(fd);

	if (fd < 0 && errno == EEXIST)
		fd = open(path, OPEN_FLAGS);
	return load_record(fd, LOCK_EX, data, size);
}

int pin_record_open_existing(const char *path, void *data, size_t *size)
{
	return load_record(open(path, OPEN_FLAGS), LOCK_EX | LOCK_NB, data, size);
}

bool pin_record_write(int fd, const void *data, size_t size)
{
	return pwrite(fd, data, size, 0) == (ssize_t)size && fdatasync(fd) == 0;
}

int pin_record_reserve(int fd, const char *path, const void *data, size_t size)
{
	if (!file_sync_folder_of(path) || !pin_record_write(fd, data, size))
		return close_failed(fd);
	return fd;
}
