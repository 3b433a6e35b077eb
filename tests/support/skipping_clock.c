#include "tests/support/skipping_clock.h"
#include <stdbool.h>
#include <time.h>

#define NS_PER_MS 1000000
#define NS_PER_SECOND 1000000000

int __real_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time);

static _Atomic int64_t skipped_ms;
static _Atomic bool is_stopped;

void skipping_clock_skip(int64_t ms)
{
	skipped_ms += ms;
}

void skipping_clock_reset(void)
{
	skipped_ms = 0;
}

void skipping_clock_stop(void)
{
	is_stopped = true;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *time)
{
	int result = __real_clock_gettime(clock, time);
	if (result != 0 || clock != CLOCK_MONOTONIC)
		return result;

	if (is_stopped) {
		*time = (struct timespec){ 0 };
		return 0;
	}

	int64_t ns = time->tv_nsec + (skipped_ms * NS_PER_MS);
	time->tv_sec += ns / NS_PER_SECOND;
	time->tv_nsec = ns % NS_PER_SECOND;
	return 0;
}
