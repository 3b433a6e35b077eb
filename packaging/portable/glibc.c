/* Functions that the portable library and its static libraries call, and that glibc 2.17 lacks.
 * None is exported. For x86-64 and AArch64, where glibc's struct stat and struct flock are the
 * kernel's. The library for musl has them too. */
#include "packaging/portable/provide.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* ---- memory */

static void wipe_checked(void *memory, size_t size, size_t capacity)
{
	if (size > capacity)
		abort();
	memset(memory, 0, size);
	__asm__ volatile("" : : "r"(memory) : "memory");
}
PROVIDE(__explicit_bzero_chk, wipe_checked);

static void wipe_memory(void *memory, size_t size)
{
	wipe_checked(memory, size, size);
}
PROVIDE(explicit_bzero, wipe_memory);

/* ---- random bytes */

/* Linux has the system call since 3.17. */
static ssize_t read_random(void *buffer, size_t size, unsigned flags)
{
	ssize_t count = syscall(SYS_getrandom, buffer, size, flags);
	if (count >= 0 || errno != ENOSYS)
		return count;
	int fd = open("/dev/urandom", O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -1;
	count = read(fd, buffer, size);
	close(fd);
	return count;
}
PROVIDE(getrandom, read_random);

/* After ENOSYS, OpenSSL waits until the kernel's generator is seeded and then reads the device
 * itself. */
static int read_entropy(void *buffer, size_t size)
{
	return syscall(SYS_getrandom, buffer, size, 0) == (long)size ? 0 : -1;
}
PROVIDE(getentropy, read_entropy);

/* ---- files */

static int stat_path(const char *path, struct stat *status)
{
	return (int)syscall(SYS_newfstatat, AT_FDCWD, path, status, 0);
}
PROVIDE(stat, stat_path);
PROVIDE(stat64, stat_path);

static int stat_link(const char *path, struct stat *status)
{
	return (int)syscall(SYS_newfstatat, AT_FDCWD, path, status, AT_SYMLINK_NOFOLLOW);
}
PROVIDE(lstat, stat_link);
PROVIDE(lstat64, stat_link);

static int stat_descriptor(int fd, struct stat *status)
{
	return (int)syscall(SYS_fstat, fd, status);
}
PROVIDE(fstat, stat_descriptor);
PROVIDE(fstat64, stat_descriptor);

static int control_descriptor(int fd, int command, void *argument)
{
	return (int)syscall(SYS_fcntl, fd, command, argument);
}
PROVIDE(fcntl64, control_descriptor);

/* ---- condition variables */

int old_cond_init(pthread_cond_t *condition, const pthread_condattr_t *attributes)
	SYMBOL(__real_pthread_cond_init);

/* An old glibc takes the clock when a condition variable is initialised, not at each wait. So one
 * with timed waits must be initialised by this function, not by PTHREAD_COND_INITIALIZER. */
static int init_condition(pthread_cond_t *condition, const pthread_condattr_t *attributes)
{
	pthread_condattr_t monotonic;
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	int error = old_cond_init(condition, attributes ? attributes : &monotonic);
	pthread_condattr_destroy(&monotonic);
	return error;
}
PROVIDE(__wrap_pthread_cond_init, init_condition);

static int wait_for_condition(pthread_cond_t *condition, pthread_mutex_t *lock, clockid_t clock,
                              const struct timespec *deadline)
{
	return clock == CLOCK_MONOTONIC ? pthread_cond_timedwait(condition, lock, deadline)
	                                : EINVAL;
}
PROVIDE(pthread_cond_clockwait, wait_for_condition);

/* ---- numbers: the headers of glibc 2.38 select variants that also accept the prefix 0b */

long old_strtol(const char *text, char **end, int base) SYMBOL(strtol);
unsigned long old_strtoul(const char *text, char **end, int base) SYMBOL(strtoul);
int old_vsscanf(const char *text, const char *format, va_list arguments) SYMBOL(__isoc99_vsscanf);

static long parse_signed(const char *text, char **end, int base)
{
	return old_strtol(text, end, base);
}
PROVIDE(__isoc23_strtol, parse_signed);
PROVIDE(__isoc23_strtoll, parse_signed);

static unsigned long parse_unsigned(const char *text, char **end, int base)
{
	return old_strtoul(text, end, base);
}
PROVIDE(__isoc23_strtoul, parse_unsigned);
PROVIDE(__isoc23_strtoull, parse_unsigned);

static int scan_text(const char *text, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	int count = old_vsscanf(text, format, arguments);
	va_end(arguments);
	return count;
}
PROVIDE(__isoc23_sscanf, scan_text);
