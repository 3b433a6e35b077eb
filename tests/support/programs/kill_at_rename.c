/* Preloaded: kills the process when it renames a file to the name in $KILL_BEFORE_RENAME or
 * $KILL_AFTER_RENAME. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void kill_if_named(const char *variable, const char *path)
{
	const char *name = getenv(variable), *slash = strrchr(path, '/');
	if (name && strcmp(slash ? slash + 1 : path, name) == 0)
		raise(SIGKILL);
}

/* Those of glibc are reserved. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int renameat(int from_fd, const char *from, int to_fd,
                                                    const char *to)
{
	kill_if_named("KILL_BEFORE_RENAME", to);
	int result = (int)syscall(SYS_renameat2, from_fd, from, to_fd, to, 0);
	kill_if_named("KILL_AFTER_RENAME", to);
	return result;
}

__attribute__((visibility("default"))) int rename(const char *from, const char *to)
{
	return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
