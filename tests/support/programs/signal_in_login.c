/* Preloaded: sends the signal with the number in $SIGNAL_IN_LOGIN to the process when SoftHSM has
 * emptied a token's file, and has not written it again yet. SoftHSM does that at each login. */
#undef _FILE_OFFSET_BITS /* else ftruncate would be another name of ftruncate64 */
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The names of glibc's parameters are reserved identifiers. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int ftruncate(int fd, off_t size)
{
	const char *number = getenv("SIGNAL_IN_LOGIN");
	char link[32], path[PATH_MAX] = "";
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	ssize_t path_size = readlink(link, path, sizeof path - 1);

	int result = (int)syscall(SYS_ftruncate, fd, size);
	if (number && path_size > 0 && strstr(path, "/token.object"))
		kill(getpid(), (int)strtol(number, NULL, 10));
	return result;
}
