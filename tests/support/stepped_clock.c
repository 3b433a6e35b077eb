#include "tests/support/stepped_clock.h"
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#define NS_PER_MS 1000000
#define SLICE_MS 1 /* real time between two looks of a waiting thread at the stepped clock */

int __real_clock_gettime(clockid_t clock, struct timespec *time);
int __real_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int __real_pthread_cond_clockwait(pthread_cond_t *changed, pthread_mutex_t *lock, clockid_t clock, const struct timespec *until);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int __wrap___poll_chk(struct pollfd *fds, nfds_t count, int timeout_ms, size_t size);
int __wrap_pthread_cond_clockwait(pthread_cond_t *changed, pthread_mutex_t *lock, clockid_t clock, const struct timespec *until);

static int64_t monotonic_start_ms, wall_start_ms;
static _Atomic int64_t advanced_ms;
static atomic_uint waiters;
static _Thread_local bool expires_waits;
/* A timeout of poll counts from the reading that it was computed from, even if the clock has advanced since. -1: no reading since the last poll. */
static _Thread_local int64_t last_reading_ms = -1;

static int64_t timespec_to_ms(struct timespec time)
{
	return (int64_t)time.tv_sec * 1000 + time.tv_nsec / NS_PER_MS;
}

static struct timespec timespec_from_ms(int64_t ms)
{
	return (struct timespec){ .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * NS_PER_MS };
}

static int64_t read_real_ms(clockid_t clock)
{
	struct timespec time;
	__real_clock_gettime(clock, &time);
	return timespec_to_ms(time);
}

__attribute__((constructor)) static void stop_clock(void)
{
	monotonic_start_ms = read_real_ms(CLOCK_MONOTONIC);
	wall_start_ms = read_real_ms(CLOCK_REALTIME);
}

/* Relaxed, so that the clock hides no race from ThreadSanitizer. */
static int64_t read_advanced_ms(void)
{
	return atomic_load_explicit(&advanced_ms, memory_order_relaxed);
}

void stepped_clock_advance(int64_t ms)
{
	atomic_fetch_add_explicit(&advanced_ms, ms, memory_order_relaxed);
}

unsigned stepped_clock_waiters(void)
{
	return waiters;
}

void stepped_clock_expire_waits(bool is_on)
{
	expires_waits = is_on;
}

static bool reach_deadline(int64_t deadline_ms)
{
	int64_t left_ms = deadline_ms - read_advanced_ms();
	if (left_ms > 0 && expires_waits)
		stepped_clock_advance(left_ms);
	return left_ms <= 0 || expires_waits;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *time)
{
	if (clock != CLOCK_MONOTONIC && clock != CLOCK_BOOTTIME && clock != CLOCK_REALTIME)
		return __real_clock_gettime(clock, time);
	last_reading_ms = read_advanced_ms();
	*time = timespec_from_ms((clock == CLOCK_REALTIME ? wall_start_ms : monotonic_start_ms) + last_reading_ms);
	return 0;
}

int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	int64_t deadline_ms = (last_reading_ms < 0 ? read_advanced_ms() : last_reading_ms) + timeout_ms;
	last_reading_ms = -1;
	if (timeout_ms <= 0)
		return __real_poll(fds, count, timeout_ms);
	int ready = __real_poll(fds, count, 0);
	waiters++;
	while (ready == 0 && !reach_deadline(deadline_ms))
		ready = __real_poll(fds, count, SLICE_MS);
	waiters--;
	return ready;
}

int __wrap___poll_chk(struct pollfd *fds, nfds_t count, int timeout_ms, size_t size)
{
	if (size / sizeof *fds < count)
		abort();
	return __wrap_poll(fds, count, timeout_ms);
}

/* Returns after one slice, as a spurious wake-up: a signal that arrives between two slices would be lost otherwise. */
int __wrap_pthread_cond_clockwait(pthread_cond_t *changed, pthread_mutex_t *lock, clockid_t clock, const struct timespec *until)
{
	if (reach_deadline(timespec_to_ms(*until) - (clock == CLOCK_REALTIME ? wall_start_ms : monotonic_start_ms)))
		return ETIMEDOUT;
	struct timespec slice_end = timespec_from_ms(read_real_ms(CLOCK_MONOTONIC) + 1 + SLICE_MS);
	waiters++;
	__real_pthread_cond_clockwait(changed, lock, CLOCK_MONOTONIC, &slice_end);
	waiters--;
	return 0;
}
