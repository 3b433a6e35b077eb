/* Preloaded: acts when SoftHSM has emptied a token's file, and has not written it again yet.
 * SoftHSM does that at each login.
 *
 * $SIGNAL_IN_LOGIN       The process sends itself the signal with this number.
 * $KILL_PARENT_IN_LOGIN  A process of this name kills its parent, and waits for the parent's end.
 */
#undef _FILE_OFFSET_BITS /* else ftruncate would be another name of ftruncate64 */
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The process that started this one. The process that later adopts an orphan must not be killed. */
static pid_t first_parent;

__attribute__((constructor)) static void remember_parent(void)
{
	first_parent = getppid();
}

static void kill_parent_of(const char *name)
{
	char own_name[16] = "";
	prctl(PR_GET_NAME, own_name);
	if (strcmp(own_name, name) != 0 || getppid() != first_parent)
		return;

	kill(first_parent, SIGKILL);
	while (getppid() == first_parent)
		sched_yield();
}

/* The names of glibc's parameters are reserved identifiers. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int ftruncate(int fd, off_t size)
{
	const char *number = getenv("SIGNAL_IN_LOGIN");
	const char *name = getenv("KILL_PARENT_IN_LOGIN");
	char link[32], path[PATH_MAX] = "";
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	bool is_token = readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/token.object");

	int result = (int)syscall(SYS_ftruncate, fd, size);
	if (is_token && number)
		kill(getpid(), (int)strtol(number, NULL, 10));
	if (is_token && name)
		kill_parent_of(name);
	return result;
}
