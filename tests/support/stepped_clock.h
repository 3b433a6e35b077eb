/* A clock that moves only when the test says so. A test program that links stepped_clock_dep sees it in clock_gettime, and so in all of base/clock.h,
 * and in the timeouts of poll and wait_until. No timeout expires because the machine is busy, and none has to be sat out.
 *
 * The clock stands still from the start of the program. It is not shared with other processes. */
#pragma once
#include "tests/support/await.h"
#include <stdbool.h>
#include <stdint.h>

/* Moves the monotonic, boot and wall clocks forward. Threads whose timeout has expired wake up. */
void stepped_clock_advance(int64_t ms);

/* The number of threads that are in poll or wait_until with a timeout. */
unsigned stepped_clock_waiters(void);

/* While on, a wait with a timeout that finds nothing ready moves the clock to its own deadline and times out. For a call on the test's own thread that is
 * meant to time out. Applies to the calling thread only. */
void stepped_clock_expire_waits(bool is_on);

/* AWAIT for a condition that needs time to pass: the clock advances by step_ms after each look. */
#define AWAIT_STEPPING(what, step_ms, condition) AWAIT(what, (condition) || (stepped_clock_advance(step_ms), 0))
