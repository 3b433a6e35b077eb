/* Preloaded: kills the process when it renames a file to the name in $KILL_BEFORE_RENAME or
 * $KILL_AFTER_RENAME. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void kill_if_named(const char *variable, const char *path)
{
	const char *name = getenv(variable), *slash = strrchr(path, '/');
	if (name && strcmp(slash ? slash + 1 : path, name) == 0)
		raise(SIGKILL);
}

/* Those of glibc are reserved. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int rename(const char *from, const char *to)
{
	kill_if_named("KILL_BEFORE_RENAME", to);
	int result = renameat(AT_FDCWD, from, AT_FDCWD, to);
	kill_if_named("KILL_AFTER_RENAME", to);
	return result;
}
