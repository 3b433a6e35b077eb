#include "common/base/log/log.h"
#include "common/base/clock.h"
#include "common/base/log/log_text.h"
#include "common/base/text/format.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

/* bytes, with its newline: a pipe keeps lines this short whole */
#define LINE_MAX_SIZE (LOG_TEXT_SIZE + 64)
#define BURST_WAIT_MS 20 /* for a reader that has kept up until now */

static atomic_int log_fd = -1;
static _Atomic uint64_t log_file; /* identity of the file that CRATON_DEBUG names */
static atomic_int log_level_max = LOG_ERROR_LINE;
static atomic_bool log_to_journal;
static atomic_bool may_drop;
static _Atomic uint64_t dropped, dropped_unreported;
static log_observer *_Atomic observer;

void log_to_stderr(enum log_level level)
{
	log_level_max = (int)level;
	log_to_journal = getenv("JOURNAL_STREAM") != NULL;
	log_fd = STDERR_FILENO;
}

void log_drop_when_stuck(void)
{
	may_drop = true;
}

uint64_t log_dropped(void)
{
	return dropped;
}

enum log_level log_level(void)
{
	return (enum log_level)log_level_max;
}

static int open_as_environment_says(void)
{
	const char *where = secure_getenv("CRATON_DEBUG");
	if (!where || !*where)
		return -1;
	if (strcmp(where, "stderr") == 0)
		return STDERR_FILENO;
	int fd = open(where, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK,
	              0600);
	if (fd < 0 || fd > STDERR_FILENO)
		return fd;
	/* the application may have closed its stdout, and open it again */
	int above = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	close(fd);
	return above;
}

/* Inodes are numbers within a device. */
static uint64_t file_of(int fd)
{
	struct stat status;
	return fstat(fd, &status) == 0 ? (uint64_t)status.st_ino ^ (uint64_t)status.st_dev << 32
	                               : 0;
}

/* An application that becomes a daemon closes all descriptors and then has files of its own under
 * the same numbers. */
static bool is_ours(int fd)
{
	uint64_t file = log_file;
	return fd >= 0 && (fd <= STDERR_FILENO || !file || file == file_of(fd));
}

/* Opened once and kept: another thread may be writing to it right now. Without a lock, which a
 * forked child might find held. */
void log_as_environment_says(void)
{
	int none = -1;
	if (is_ours(log_fd))
		return;
	log_fd = none;
	log_level_max = LOG_DEBUG_LINE;
	log_drop_when_stuck();
	int fd = open_as_environment_says();
	if (atomic_compare_exchange_strong(&log_fd, &none, fd))
		log_file = file_of(fd);
	else if (fd > STDERR_FILENO)
		close(fd); /* another thread was first */
}

/* A library that is unloaded leaves no descriptor behind. */
__attribute__((destructor)) static void log_close(void)
{
	int fd = atomic_exchange(&log_fd, -1);
	if (fd > STDERR_FILENO && is_ours(fd))
		close(fd);
}

const char *log_level_name(enum log_level level)
{
	static const char *const names[] = { "error", "warn", "info", "debug" };
	return names[level];
}

static size_t put_start(char *line, size_t size_max, enum log_level level, const char *module)
{
	static const int priorities[] = { 3, 4, 6, 7 }; /* of syslog(3), as sd-daemon(3) has them */
	if (log_to_journal)
		return (size_t)snprintf(line, size_max, "<%d>%s %s: ", priorities[level],
		                        log_level_name(level), module);
	int64_t now_ms = clock_wall_ms();
	return (size_t)snprintf(line, size_max, "%s.%03dZ %s %s: ",
	                        date_format(now_ms, "%Y-%m-%dT%H:%M:%S", "").text,
	                        (int)(now_ms % 1000), log_level_name(level), module);
}

void log_set_observer(log_observer *function)
{
	observer = function;
}

static bool is_observed(enum log_level level)
{
	return level <= LOG_INFO_LINE && observer;
}

static bool await_room(int fd, int wait_ms)
{
	struct pollfd wanted = { .fd = fd, .events = POLLOUT };
	return poll(&wanted, 1, wait_ms) == 1;
}

/* For a pipe or a terminal. Opened again, it has flags of our own. Where that is not permitted,
 * poll promises room for PIPE_BUF bytes: the write blocks only if other writers take all of it
 * first. */
static ssize_t write_stream(int fd, const char *line, size_t size)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	int own = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
	if (own < 0) {
		errno = EAGAIN;
		return await_room(fd, 0) ? write(fd, line, size) : -1;
	}
	ssize_t written = write(own, line, size);
	int error = errno;
	close(own);
	errno = error;
	return written;
}

static ssize_t write_at_once(int fd, mode_t kind, const char *line, size_t size)
{
	if (S_ISSOCK(kind))
		return send(fd, line, size, MSG_DONTWAIT | MSG_NOSIGNAL);
	return S_ISFIFO(kind) || S_ISCHR(kind) ? write_stream(fd, line, size)
	                                       : write(fd, line, size);
}

/* Writes the line to a file, pipe, socket or terminal. If there is no room, it waits once, for at
 * most wait_ms. False: the line was not written whole. The descriptor keeps its flags, which other
 * processes share. Takes no lock, which a forked child might find held. */
static bool log_write_line(int fd, const char *line, int wait_ms)
{
	struct stat status;
	size_t size = strlen(line);
	if (fstat(fd, &status) != 0)
		return false;
	ssize_t written = write_at_once(fd, status.st_mode, line, size);
	if (written < 0 && errno == EAGAIN && wait_ms && await_room(fd, wait_ms))
		written = write_at_once(fd, status.st_mode, line, size);
	return written == (ssize_t)size;
}

/* One write, so that lines of several threads do not mix. */
static bool write_line(int fd, enum log_level level, const char *module, const char *text,
                       int wait_ms)
{
	char line[LINE_MAX_SIZE];
	size_t size = put_start(line, sizeof line, level, module);
	snprintf(line + size, sizeof line - size, "%s\n", text);
	return may_drop ? log_write_line(fd, line, wait_ms) : write(fd, line, strlen(line)) >= 0;
}

/* False: the log is still stuck. */
static bool report_dropped(int fd)
{
	char text[64];
	uint64_t count = atomic_exchange(&dropped_unreported, 0);
	if (!count)
		return true;
	snprintf(text, sizeof text, LOG_GAP_FORMAT, (unsigned long long)count);
	if (write_line(fd, LOG_WARN_LINE, "log", text, 0))
		return true;
	dropped_unreported += count;
	return false;
}

void log_formatted(enum log_level level, const char *module, const char *text)
{
	int fd = log_fd;
	if (is_observed(level))
		atomic_load (&observer)(level, module, text);
	if ((int)level > log_level_max || !is_ours(fd))
		return;
	int wait_ms = dropped_unreported ? 0 : BURST_WAIT_MS;
	if (report_dropped(fd) && write_line(fd, level, module, text, wait_ms))
		return;
	dropped++;
	dropped_unreported++;
}

void log_line(enum log_level level, const char *module, const char *format, ...)
{
	if (!is_observed(level) && (log_fd < 0 || (int)level > log_level_max))
		return;
	int saved = errno;
	char text[LOG_TEXT_SIZE];
	va_list args;
	va_start(args, format);
	log_text_format(text, format, args);
	va_end(args);
	log_formatted(level, module, text);
	errno = saved;
}
