/* By system calls, which take no lock of the allocator and which sanitizers do not see. */
#include "tests/support/thread_rest.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* The kernel's id of a thread's processor clock, as in pthread_getcpuclockid. */
#define THREAD_CLOCK(thread) ((clockid_t)(~(unsigned)(thread) << 3 | 6))

static bool is_asleep(long tasks, pid_t thread)
{
	char path[32], stat[64] = "";
	snprintf(path, sizeof path, "%d/stat", thread);
	long fd = syscall(SYS_openat, tasks, path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	syscall(SYS_read, fd, stat, sizeof stat - 1);
	syscall(SYS_close, fd);
	const char *name_end = strrchr(stat, ')');
	return name_end && name_end[2] == 'S';
}

static uint64_t read_thread_ns(pid_t thread)
{
	struct timespec used = { 0 };
	syscall(SYS_clock_gettime, THREAD_CLOCK(thread), &used);
	return (uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec;
}

/* The sum changes when one of them runs, starts or ends. False if one is awake. */
static bool sum_sleepers(long tasks, uint64_t *sum)
{
	_Alignas(struct dirent64) char entries[4096];
	pid_t self = gettid();
	long size;
	syscall(SYS_lseek, tasks, 0L, SEEK_SET);
	while ((size = syscall(SYS_getdents64, tasks, entries, sizeof entries)) > 0) {
		for (long at = 0; at < size;) {
			const struct dirent64 *entry = (const void *)(entries + at);
			pid_t thread = (pid_t)strtol(entry->d_name, NULL, 10);
			at += entry->d_reclen;
			if (!thread || thread == self)
				continue;
			if (!is_asleep(tasks, thread))
				return false;
			*sum += (uint64_t)thread + read_thread_ns(thread);
		}
	}
	return size == 0;
}

/* One pass is not enough: a thread that it has not reached yet can wake one that it has passed, and
 * fall asleep. */
bool threads_are_at_rest(void)
{
	uint64_t first = 0, second = 0;
	long tasks = syscall(SYS_openat, AT_FDCWD, "/proc/self/task",
	                     O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (tasks < 0)
		return false;
	bool are_at_rest = sum_sleepers(tasks, &first) && sum_sleepers(tasks, &second) &&
	                   first == second;
	syscall(SYS_close, tasks);
	return are_at_rest;
}
