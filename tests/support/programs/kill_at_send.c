/* Preloaded: kills the process before it sends on a socket for the nth time, where n is
 * $KILL_AT_SEND. */
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>

/* Those of glibc are reserved. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t send(int fd, const void *data, size_t size,
                                                    int flags)
{
	static atomic_long count;
	const char *fatal = getenv("KILL_AT_SEND");
	if (fatal && ++count == strtol(fatal, NULL, 10))
		raise(SIGKILL);
	return sendto(fd, data, size, flags, NULL, 0);
}
