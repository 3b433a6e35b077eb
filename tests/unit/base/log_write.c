/* A log that is not read. Each case would hang if a line were waited for. */
#include "common/base/log/log.h"
#include "tests/check.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LINES 20000 /* more than any of these streams holds */

static bool is_reopening_refused;

int __real_open64(const char *path, int flags, mode_t mode);
int __wrap_open64(const char *path, int flags, mode_t mode);
int __wrap_open64(const char *path, int flags, mode_t mode)
{
	errno = EACCES;
	return is_reopening_refused ? -1 : __real_open64(path, flags, mode);
}

/* Reads all that has come, and returns it. Valid until the next call. */
static const char *read_log(int reader)
{
	static char text[4 << 20];
	size_t size = 0;
	ssize_t got = 0;
	while ((got = read(reader, text + size, sizeof text - 1 - size)) > 0)
		size += (size_t)got;
	text[size] = '\0';
	return text;
}

static uint64_t count_lines(const char *text)
{
	uint64_t count = 0;
	for (; *text; text++)
		count += *text == '\n' ? 1 : 0;
	return count;
}

static void log_lines(int writer, int count)
{
	int real = dup(STDERR_FILENO);
	dup2(writer, STDERR_FILENO);
	log_to_stderr(LOG_INFO_LINE);
	log_drop_when_stuck();
	for (int i = 0; i < count; i++)
		log_info("test", "a line number=%d", i);
	dup2(real, STDERR_FILENO);
	close(real);
}

static void check_stream(int reader, int writer)
{
	char expected[64];
	uint64_t before = log_dropped();
	fcntl(reader, F_SETFL, O_NONBLOCK);
	log_lines(writer, LINES);
	uint64_t dropped = log_dropped() - before;
	CU_ASSERT(dropped > 0);
	CHECK_EQUAL(count_lines(read_log(reader)) + dropped, LINES);
	CHECK_EQUAL(fcntl(writer, F_GETFL) & O_NONBLOCK, 0);

	log_lines(writer, 2);
	const char *text = read_log(reader);
	snprintf(expected, sizeof expected, "warn log: log lines dropped count=%llu\n",
	         (unsigned long long)dropped);
	CU_ASSERT_PTR_NOT_NULL(strstr(text, expected));
	CHECK_EQUAL(count_lines(text), 3);
	CHECK_EQUAL(log_dropped() - before, dropped);
	close(reader);
	close(writer);
}

static void full_pipe_drops_and_counts_lines(void)
{
	int ends[2];
	CU_ASSERT_EQUAL_FATAL(pipe2(ends, O_CLOEXEC), 0);
	check_stream(ends[0], ends[1]);
}

static void full_pipe_of_another_user_drops_and_counts_lines(void)
{
	is_reopening_refused = true;
	full_pipe_drops_and_counts_lines();
	is_reopening_refused = false;
}

static void stuck_journal_drops_and_counts_lines(void)
{
	int ends[2];
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	check_stream(ends[0], ends[1]);
}

TESTS("base/log/log_write", SAY(full_pipe_drops_and_counts_lines),
      SAY(full_pipe_of_another_user_drops_and_counts_lines),
      SAY(stuck_journal_drops_and_counts_lines))
