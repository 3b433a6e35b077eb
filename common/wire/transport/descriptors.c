#include "common/wire/transport/descriptors.h"
#include <fcntl.h>
#include <stdatomic.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define FD_COUNT 8192 /* sockets with higher numbers stay open in a child until it ends */

/* Identity of the library's socket under each number; 0: none. Needed only in a forked child. */
static _Atomic uint64_t opened[FD_COUNT];

/* The kernel's cookie of a socket is never given out twice. Some sandboxes have no cookies; there
 * the inode number is used. */
static uint64_t cookie_of(int fd)
{
	uint64_t cookie;
	socklen_t size = sizeof cookie;
	struct stat status;
	if (getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &size) == 0)
		return cookie;

	if (fstat(fd, &status) != 0)
		return 0;
	return S_ISSOCK(status.st_mode) ? (uint64_t)status.st_ino : 0;
}

int descriptor_move_up(int fd)
{
	if (fd < 0 || fd > STDERR_FILENO)
		return fd;

	int above = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	close(fd);
	return above;
}

uint64_t descriptor_opened(int fd)
{
	uint64_t cookie = cookie_of(fd);
	if (fd >= 0 && fd < FD_COUNT)
		atomic_store(&opened[fd], cookie);
	return cookie;
}

bool descriptor_is_ours(int fd, uint64_t cookie)
{
	return cookie && cookie_of(fd) == cookie;
}

bool descriptor_closing(int fd, uint64_t cookie)
{
	uint64_t expected = cookie;
	if (cookie && fd >= 0 && fd < FD_COUNT)
		/* the number may belong to a newer socket of ours */
		atomic_compare_exchange_strong(&opened[fd], &expected, 0);
	return descriptor_is_ours(fd, cookie);
}

void descriptors_close_inherited(void)
{
	for (int fd = 0; fd < FD_COUNT; fd++) {
		uint64_t cookie = atomic_exchange(&opened[fd], 0);
		if (descriptor_is_ours(fd, cookie))
			close(fd);
	}
}
