/* A monotonic clock that runs in real time, and that a test can move forward. A test program that
 * links skipping_clock_dep sees it in clock_gettime, and so in common/base/clock.h. It suits tests
 * that wait for another process or for TCP; the others use stepped_clock.h.
 *
 * The kernel's timeouts stay on the real clock. A skip therefore wakes no thread, and a wait_until
 * that begins after it lasts longer by the skipped time. */
#pragma once
#include <stdint.h>

/* Moves the clock forward. */
void skipping_clock_skip(int64_t ms);

/* Takes back all skips. No other thread may be using the clock. */
void skipping_clock_reset(void);

/* Makes the clock read 0 for the rest of the process. */
void skipping_clock_stop(void);
