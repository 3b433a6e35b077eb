/* Functions of glibc that the library and its static libraries call, and that musl lacks or defines
 * in another way. None is exported. musl-imports lists those that come from musl itself. */

/* With these macros, glibc's headers would redirect the calls below back to this file. */
#undef _FILE_OFFSET_BITS
#undef _FORTIFY_SOURCE
#undef _TIME_BITS

#include "packaging/portable/provide.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/select.h>
#include <sys/vfs.h>
#include <unistd.h>

/* ---- _FORTIFY_SOURCE: the compiler passes the capacity of the target */

static void require_capacity(size_t size, size_t capacity)
{
	if (size > capacity)
		abort();
}

static void *copy_memory(void *target, const void *source, size_t size, size_t capacity)
{
	require_capacity(size, capacity);
	return memmove(target, source, size);
}
PROVIDE(__memcpy_chk, copy_memory);
PROVIDE(__memmove_chk, copy_memory);

static void *fill_memory(void *target, int byte, size_t size, size_t capacity)
{
	require_capacity(size, capacity);
	return memset(target, byte, size);
}
PROVIDE(__memset_chk, fill_memory);

static char *copy_text(char *target, const char *source, size_t capacity)
{
	return copy_memory(target, source, strlen(source) + 1, capacity);
}
PROVIDE(__strcpy_chk, copy_text);

static char *append_text(char *target, const char *source, size_t capacity)
{
	size_t used = strnlen(target, capacity);
	copy_text(target + used, source, capacity - used);
	return target;
}
PROVIDE(__strcat_chk, append_text);

static ssize_t read_descriptor(int fd, void *target, size_t size, size_t capacity)
{
	require_capacity(size, capacity);
	return read(fd, target, size);
}
PROVIDE(__read_chk, read_descriptor);

static ssize_t read_link(const char *path, char *target, size_t size, size_t capacity)
{
	require_capacity(size, capacity);
	return readlink(path, target, size);
}
PROVIDE(__readlink_chk, read_link);

static int read_host_name(char *target, size_t size, size_t capacity)
{
	require_capacity(size, capacity);
	return gethostname(target, size);
}
PROVIDE(__gethostname_chk, read_host_name);

/* The compiler calls this for an open without a mode, which must not create a file. */
static int open_existing(const char *path, int flags)
{
	if ((flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE)
		abort();
	return open(path, flags);
}
PROVIDE(__open64_2, open_existing);

static int poll_descriptors(struct pollfd *fds, nfds_t count, int timeout_ms, size_t capacity)
{
	require_capacity(count, capacity / sizeof *fds);
	return poll(fds, count, timeout_ms);
}
PROVIDE(__poll_chk, poll_descriptors);

static long locate_in_fd_set(long fd)
{
	require_capacity((size_t)fd, FD_SETSIZE - 1);
	return fd / (long)NFDBITS;
}
PROVIDE(__fdelt_chk, locate_in_fd_set);

static void jump_back(sigjmp_buf place, int value)
{
	siglongjmp(place, value);
}
PROVIDE(__longjmp_chk, jump_back);

/* ---- _FORTIFY_SOURCE for formats. glibc uses `level` to refuse %n, which musl cannot do. */

static int format_list(char *target, size_t size, int level, size_t capacity, const char *format,
                       va_list arguments)
{
	(void)level;
	require_capacity(size, capacity);
	return vsnprintf(target, size, format, arguments);
}
PROVIDE(__vsnprintf_chk, format_list);

static int format_limited(char *target, size_t size, int level, size_t capacity, const char *format,
                          ...)
{
	va_list arguments;
	va_start(arguments, format);
	int length = format_list(target, size, level, capacity, format, arguments);
	va_end(arguments);
	return length;
}
PROVIDE(__snprintf_chk, format_limited);

static int format_whole(char *target, int level, size_t capacity, const char *format, ...)
{
	/* An unknown capacity is SIZE_MAX, and musl refuses a size above INT_MAX. */
	size_t size = MIN(capacity, INT_MAX);

	va_list arguments;
	va_start(arguments, format);
	int length = format_list(target, size, level, capacity, format, arguments);
	va_end(arguments);

	if (length >= 0)
		require_capacity((size_t)length + 1, size);
	return length;
}
PROVIDE(__sprintf_chk, format_whole);

static int print_list(FILE *stream, int level, const char *format, va_list arguments)
{
	(void)level;
	return vfprintf(stream, format, arguments);
}
PROVIDE(__vfprintf_chk, print_list);

static int print_text(FILE *stream, int level, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	int length = print_list(stream, level, format, arguments);
	va_end(arguments);
	return length;
}
PROVIDE(__fprintf_chk, print_text);

/* ---- large files: musl 1.2.4 has dropped these names from its symbol table */

static int open_file(const char *path, int flags, mode_t mode)
{
	return open(path, flags, mode);
}
PROVIDE(open64, open_file);

static int open_temporary(char *pattern, int flags)
{
	return mkostemp(pattern, flags);
}
PROVIDE(mkostemp64, open_temporary);

static FILE *open_stream(const char *path, const char *mode)
{
	return fopen(path, mode);
}
PROVIDE(fopen64, open_stream);

static struct dirent *read_folder(DIR *folder)
{
	return readdir(folder);
}
PROVIDE(readdir64, read_folder);

static int stat_file_system(int fd, struct statfs *status)
{
	return fstatfs(fd, status);
}
PROVIDE(fstatfs64, stat_file_system);

static void *map_memory(void *address, size_t size, int protection, int flags, int fd, off_t offset)
{
	return mmap(address, size, protection, flags, fd, offset);
}
PROVIDE(mmap64, map_memory);

/* ---- other functions */

/* musl's basename is that of POSIX, which may write to its argument. */
static const char *find_file_name(const char *path)
{
	const char *slash = strrchr(path, '/');
	return slash ? slash + 1 : path;
}
PROVIDE(basename, find_file_name);

/* On AArch64, libgcc calls this to choose its atomic instructions. */
static unsigned long read_auxiliary_value(unsigned long type)
{
	return getauxval(type);
}
PROVIDE(__getauxval, read_auxiliary_value);

/* Only OpenSSL's asynchronous jobs need contexts. The library starts no such job. */
static int refuse_context(void)
{
	errno = ENOSYS;
	return -1;
}
PROVIDE(getcontext, refuse_context);
PROVIDE(makecontext, refuse_context);
PROVIDE(setcontext, refuse_context);
PROVIDE(swapcontext, refuse_context);
