/* For LD_PRELOAD: the wall clock is 200 days ahead. */
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define AHEAD_S (200L * 24 * 60 * 60)

/* glibc's names are reserved. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) int clock_gettime(clockid_t id, struct timespec *now)
{
	int result = (int)syscall(SYS_clock_gettime, id, now);
	if (result == 0 && id == CLOCK_REALTIME)
		now->tv_sec += AHEAD_S;
	return result;
}
