/* A monotonic clock that runs in real time, and that a test can move forward. A test program that
 * links skipping_clock_dep sees it in clock_gettime, and so in common/base/clock.h. It suits tests
 * that wait for another process or for TCP; the others use stepped_clock.h.
 *
 * The kernel does not see a skip, so no sleeping thread wakes up. A deadline that is computed after
 * a skip includes the skipped time, and wait_until waits until the real clock reaches it. */
#pragma once
#include <stdint.h>

/* Moves the clock forward. */
void skipping_clock_skip(int64_t ms);

/* Takes back all skips. No other thread may be using the clock. */
void skipping_clock_reset(void);

/* Sets the clock to 0 and stops it for good, so that no deadline passes in this process. */
void skipping_clock_stop(void);
