/* libhold-backup.so, for LD_PRELOAD: `craton backup save` stops as by SIGSTOP, once, when it has
 * written the first bytes of its partial file. */
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SUFFIX ".part"

static bool is_partial_file(int fd)
{
	char link[32], path[PATH_MAX];
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	ssize_t size = readlink(link, path, sizeof path), suffix_size = sizeof SUFFIX - 1;
	return size > suffix_size &&
	       memcmp(path + size - suffix_size, SUFFIX, (size_t)suffix_size) == 0;
}

__attribute__((visibility("default"))) ssize_t write(int fd, const void *buf, size_t n)
{
	static bool was_held;
	ssize_t written = syscall(SYS_write, fd, buf, n);
	if (written > 0 && is_partial_file(fd) && !was_held) {
		was_held = true;
		raise(SIGSTOP);
	}
	return written;
}
