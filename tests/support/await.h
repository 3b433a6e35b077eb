/* The one way in which a test waits for another thread or process:
 *
 *     AWAIT("the node to lead", node_leads(node));
 *
 * It evaluates the condition until it holds. After PATIENCE_MS of real time it prints what it
 * waited for and ends the program. It works on any thread, without CUnit, and with a stepped clock
 * (stepped_clock.h). */
#pragma once
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* The limit of every wait that is expected to end, also as a timeout for the code under test. It
 * only ends a test that has failed. */
#ifndef PATIENCE_FACTOR /* meson sets it for builds with a sanitizer */
#define PATIENCE_FACTOR 1
#endif
#define PATIENCE_MS (60000 * PATIENCE_FACTOR)

/* By system call, because tests replace clock_gettime. */
static inline int64_t await_real_ms(void)
{
	struct timespec now;
	syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static inline void await_check_patience(int64_t start_ms, const char *what, const char *file,
                                        int line)
{
	if (await_real_ms() - start_ms <= (int64_t)PATIENCE_MS)
		return;
	fprintf(stderr, "%s:%d: FAILED: waited %d s for %s\n", file, line, PATIENCE_MS / 1000,
	        what);
	abort();
}

/* The pause grows with the wait, so that short waits end early and long ones cost little. */
static inline void await_pause(int64_t start_ms, const char *what, const char *file, int line)
{
	int64_t waited_ms = await_real_ms() - start_ms;
	await_check_patience(start_ms, what, file, line);
	nanosleep(&(struct timespec){ .tv_nsec = waited_ms < 5     ? 50000
	                                         : waited_ms < 200 ? 1000000
	                                                           : 5000000 },
	          NULL);
}

#define AWAIT(what, condition) \
	do { \
		for (int64_t await_start = await_real_ms(); !(condition);) \
			await_pause(await_start, what, __FILE__, __LINE__); \
	} while (0)

/* pthread_join with the same limit. */
#define AWAIT_THREAD(thread, result) \
	AWAIT("the end of " #thread, pthread_tryjoin_np(thread, result) == 0)
