#include "base/log/log_write.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static bool await_room(int fd, int wait_ms)
{
	struct pollfd wanted = { .fd = fd, .events = POLLOUT };
	return poll(&wanted, 1, wait_ms) == 1;
}

/* For a pipe or a terminal. Opened again, it has flags of our own. Where that is not permitted, poll promises room for PIPE_BUF bytes: the write
 * blocks only if other writers take all of it first. */
static ssize_t write_stream(int fd, const char *line, size_t size)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	int own = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
	if (own < 0) {
		errno = EAGAIN;
		return await_room(fd, 0) ? write(fd, line, size) : -1;
	}
	ssize_t written = write(own, line, size);
	int error = errno;
	close(own);
	errno = error;
	return written;
}

static ssize_t write_at_once(int fd, mode_t kind, const char *line, size_t size)
{
	if (S_ISSOCK(kind))
		return send(fd, line, size, MSG_DONTWAIT | MSG_NOSIGNAL);
	return S_ISFIFO(kind) || S_ISCHR(kind) ? write_stream(fd, line, size) : write(fd, line, size);
}

bool log_write_line(int fd, const char *line, int wait_ms)
{
	struct stat status;
	size_t size = strlen(line);
	if (fstat(fd, &status) != 0)
		return false;
	ssize_t written = write_at_once(fd, status.st_mode, line, size);
	if (written < 0 && errno == EAGAIN && wait_ms && await_room(fd, wait_ms))
		written = write_at_once(fd, status.st_mode, line, size);
	return written == (ssize_t)size;
}
