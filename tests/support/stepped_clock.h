/* A clock that moves only when the test says so. A test program that links stepped_clock_dep sees
 * it in clock_gettime, and so in all of common/base/clock.h, and in the timeouts of poll and
 * wait_until. No timeout expires because the machine is busy, and none has to be sat out.
 *
 * The clock stands still from the start of the program. It is not shared with other processes. It
 * uses SIGURG to wake threads in poll.
 *
 * A thread is at rest while it sleeps in the kernel: in any wait, on a lock, or in the pause of
 * AWAIT. When all are, only time can change anything, unless another process or a TCP connection is
 * involved. One thread at a time should move the clock. */
#pragma once
#include "tests/support/await.h"
#include <stdbool.h>
#include <stdint.h>

/* Moves the monotonic, boot and wall clocks forward. Threads whose timeout has expired wake up. */
void stepped_clock_advance(int64_t ms);

/* The number of threads that are in poll or wait_until with a timeout. */
unsigned stepped_clock_waiters(void);

/* Waits until all other threads are at rest: they have done all that they can do at the present
 * time. */
void stepped_clock_settle(void);

/* Settles, and moves the clock to the earliest timeout of any thread, if there is one. */
void stepped_clock_expire_next(void);

/* While on, the calling thread moves the clock during its own waits with a timeout: to the earliest
 * timeout of any thread, each time that all others are at rest. So a reply that can come does come
 * in time, and a timeout that has to expire costs no real time. Off in a forked child. */
void stepped_clock_expire_waits(bool is_on);

/* The real load of the host has no effect on timeouts either (ha/timing/host_load.h). The host
 * counts as overloaded, by the factor STEPPED_CLOCK_SLOWDOWN, only while this is on. */
#define STEPPED_CLOCK_SLOWDOWN 10
void stepped_clock_overload_host(bool is_on);

/* AWAIT for a condition that other threads bring about after their timeouts. These expire in order,
 * and none after the condition holds. */
#define AWAIT_EXPIRING(what, condition) \
	do { \
		for (int64_t await_start = await_real_ms(); stepped_clock_settle(), !(condition); \
		     stepped_clock_expire_next()) \
			await_check_patience(await_start, what, __FILE__, __LINE__); \
	} while (0)
#define AWAIT_THREAD_EXPIRING(thread, result) \
	AWAIT_EXPIRING("the end of " #thread, pthread_tryjoin_np(thread, result) == 0)

/* AWAIT for a condition that needs time to pass while no thread waits, or while some never rest:
 * the clock advances by step_ms after each look. */
#define AWAIT_STEPPING(what, step_ms, condition) \
	AWAIT(what, (condition) || (stepped_clock_advance(step_ms), 0))
