/* This library is preloaded into a program under qemu-user. A node starts its workers by running
 * its own file, which the kernel refuses without binfmt_misc. Such a call is repeated through the
 * script in CRATON_EMULATOR, so the tests change no setting of the machine. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))
#define ARGUMENTS_MAX 64

static char *emulator;

/* Native children cannot load this library. The script names it again for the others. */
__attribute__((constructor)) static void read_environment(void)
{
	emulator = getenv("CRATON_EMULATOR");
	unsetenv("LD_PRELOAD");
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

EXPORTED int execve(const char *path, char *const arguments[], char *const environment[])
{
	/* The emulator resolves /proc/self/exe to the emulated program. */
	char program[PATH_MAX];
	if (!realpath(path, program))
		return -1;

	syscall(SYS_execve, program, arguments, environment);
	if (errno != ENOEXEC || !emulator)
		return -1;

	char *words[ARGUMENTS_MAX + 1] = { emulator, "-0", arguments[0], program };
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

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
