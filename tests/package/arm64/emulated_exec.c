/* This library is preloaded into a program under qemu-user. A node starts its workers by running
 * its own file, which the kernel refuses without binfmt_misc. Such a call is repeated through the
 * script in CRATON_EMULATOR, so the tests change no setting of the machine.
 *
 * The library also gives the program the machine's root folder. */
#include <errno.h>
#include <limits.h>
#include <linux/fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))
#define ARGUMENTS_MAX 64
#define OWN_FILE "/proc/self/exe"

static char *emulator;
static char own_path[PATH_MAX];

/* The emulator resolves OWN_FILE to the emulated program. A forked child must not look up a path:
 * qemu-user takes a lock for that, which another thread may have held during the fork. */
__attribute__((constructor)) static void find_own_path(void)
{
	if (!realpath(OWN_FILE, own_path))
		abort();
}

/* Native children cannot load this library. The script names it again for the others. */
__attribute__((constructor)) static void read_environment(void)
{
	emulator = getenv("CRATON_EMULATOR");
	unsetenv("LD_PRELOAD");
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

EXPORTED int execve(const char *path, char *const arguments[], char *const environment[])
{
	const char *program = strcmp(path, OWN_FILE) == 0 ? own_path : path;
	syscall(SYS_execve, program, arguments, environment);
	if (errno != ENOEXEC || !emulator)
		return -1;

	const char *words[ARGUMENTS_MAX + 1] = { emulator, "-0", arguments[0], program };
	size_t count = 4;
	for (size_t i = 1; arguments[i]; i++) {
		if (count == ARGUMENTS_MAX)
			abort();
		words[count++] = arguments[i];
	}

	return (int)syscall(SYS_execve, emulator, words, environment);
}

EXPORTED int execv(const char *path, char *const arguments[])
{
	return execve(path, arguments, environ);
}

/* qemu-user's option -L replaces "/" with the folder of the arm64 libraries. A program that walks a
 * path from there, as common/base/write does, would find none of the test's files. */
int open64(const char *path, int flags, ...);
EXPORTED int open64(const char *path, int flags, ...)
{
	va_list arguments;
	va_start(arguments, flags);
	unsigned mode = flags & (O_CREAT | __O_TMPFILE) ? va_arg(arguments, unsigned) : 0;
	va_end(arguments);

	const char *target = strcmp(path, "/") == 0 ? "/proc/self/root" : path;
	return (int)syscall(SYS_openat, AT_FDCWD, target, flags, mode);
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
