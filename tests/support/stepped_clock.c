/* Built without sanitizers and with a lock of its own, so that the clock hides no race from
 * ThreadSanitizer. */
#include "tests/support/stepped_clock.h"
#include "tests/support/thread_rest.h"
#include <errno.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>

#define NS_PER_MS 1000000
#define NO_DEADLINE INT64_MAX
#define WAKE_SIGNAL SIGURG
/* Real time between two looks at the other threads. It doubles while they work. */
#define PAUSE_FIRST_NS 200000
#define PAUSE_LAST_NS 3200000

int __real_clock_gettime(clockid_t clock, struct timespec *time);
int __real_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int __real_pthread_cond_signal(pthread_cond_t *changed);
int __real_pthread_cond_broadcast(pthread_cond_t *changed);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int __wrap___poll_chk(struct pollfd *fds, nfds_t count, int timeout_ms, size_t size);
int __wrap_pthread_cond_clockwait(pthread_cond_t *changed, pthread_mutex_t *lock, clockid_t clock,
                                  const struct timespec *until);
int __wrap_pthread_cond_signal(pthread_cond_t *changed);
int __wrap_pthread_cond_broadcast(pthread_cond_t *changed);
int64_t __wrap_host_load_get_slowdown(void);

/* A thread in a wait with a timeout. */
struct waiter {
	int64_t deadline_ms;           /* since the start of the program */
	const pthread_cond_t *changed; /* NULL in poll */
	pid_t thread;
	atomic_int is_woken; /* the futex of a wait for a condition */
	struct waiter *next;
};

static int64_t monotonic_start_ms, wall_start_ms;
static _Atomic int64_t advanced_ms;
static atomic_flag waiters_lock = ATOMIC_FLAG_INIT;
static struct waiter *waiters;
static atomic_bool is_host_overloaded;
static _Thread_local bool expires_waits;
/* A timeout of poll counts from the reading that it was computed from, even if the clock has
 * advanced since. -1: no reading since the last poll. */
static _Thread_local int64_t last_reading_ms = -1;

static int64_t timespec_to_ms(struct timespec time)
{
	return (int64_t)time.tv_sec * 1000 + time.tv_nsec / NS_PER_MS;
}

static int64_t read_real_ms(clockid_t clock)
{
	struct timespec time;
	__real_clock_gettime(clock, &time);
	return timespec_to_ms(time);
}

static int64_t find_start_ms(clockid_t clock)
{
	return clock == CLOCK_REALTIME ? wall_start_ms : monotonic_start_ms;
}

static void lock_waiters(void)
{
	while (atomic_flag_test_and_set(&waiters_lock))
		sched_yield();
}

static void unlock_waiters(void)
{
	atomic_flag_clear(&waiters_lock);
}

static void reset_in_child(void)
{
	waiters = NULL;
	expires_waits = false;
	unlock_waiters();
}

static void ignore_signal(int number)
{
	(void)number;
}

__attribute__((constructor)) static void stop_clock(void)
{
	monotonic_start_ms = read_real_ms(CLOCK_MONOTONIC);
	wall_start_ms = read_real_ms(CLOCK_REALTIME);
	sigaction(WAKE_SIGNAL, &(struct sigaction){ .sa_handler = ignore_signal }, NULL);
	pthread_atfork(NULL, NULL, reset_in_child);
}

/* ---- the waiters */

static void add_waiter(struct waiter *waiter)
{
	waiter->thread = gettid();
	lock_waiters();
	waiter->next = waiters;
	waiters = waiter;
	unlock_waiters();
}

static void remove_waiter(const struct waiter *waiter)
{
	lock_waiters();
	struct waiter **at = &waiters;
	while (*at != waiter)
		at = &(*at)->next;
	*at = waiter->next;
	unlock_waiters();
}

static void wake_waiter_locked(struct waiter *waiter)
{
	if (atomic_exchange(&waiter->is_woken, true))
		return;
	if (waiter->changed)
		syscall(SYS_futex, &waiter->is_woken, FUTEX_WAKE_PRIVATE, 1);
	else
		syscall(SYS_tgkill, getpid(), waiter->thread, WAKE_SIGNAL);
}

static void wake_waiters_of(const pthread_cond_t *changed)
{
	lock_waiters();
	for (struct waiter *waiter = waiters; waiter; waiter = waiter->next)
		if (waiter->changed == changed)
			wake_waiter_locked(waiter);
	unlock_waiters();
}

static bool has_expired(const struct waiter *waiter)
{
	return advanced_ms >= waiter->deadline_ms;
}

unsigned stepped_clock_waiters(void)
{
	unsigned count = 0;
	lock_waiters();
	for (const struct waiter *waiter = waiters; waiter; waiter = waiter->next)
		count += !waiter->is_woken;
	unlock_waiters();
	return count;
}

/* ---- moving the clock */

static void advance_locked(int64_t ms)
{
	advanced_ms += ms;
	for (struct waiter *waiter = waiters; waiter; waiter = waiter->next)
		if (has_expired(waiter))
			wake_waiter_locked(waiter);
}

void stepped_clock_advance(int64_t ms)
{
	lock_waiters();
	advance_locked(ms);
	unlock_waiters();
}

static void advance_to_next_deadline(void)
{
	int64_t next_ms = NO_DEADLINE;
	lock_waiters();
	for (const struct waiter *waiter = waiters; waiter; waiter = waiter->next)
		next_ms = waiter->deadline_ms < next_ms ? waiter->deadline_ms : next_ms;
	if (next_ms != NO_DEADLINE && next_ms > advanced_ms)
		advance_locked(next_ms - advanced_ms);
	unlock_waiters();
}

void stepped_clock_settle(void)
{
	AWAIT("all other threads to rest", threads_are_at_rest());
}

void stepped_clock_expire_next(void)
{
	stepped_clock_settle();
	advance_to_next_deadline();
}

void stepped_clock_expire_waits(bool is_on)
{
	expires_waits = is_on;
}

void stepped_clock_overload_host(bool is_on)
{
	is_host_overloaded = is_on;
}

/* For a thread that expires its waits. */
static bool look_at_others(struct timespec *pause)
{
	bool are_at_rest = threads_are_at_rest();
	if (are_at_rest)
		pause->tv_nsec = PAUSE_FIRST_NS;
	else if (pause->tv_nsec < PAUSE_LAST_NS)
		pause->tv_nsec *= 2;
	return are_at_rest;
}

/* ---- the replaced functions */

int64_t __wrap_host_load_get_slowdown(void)
{
	return is_host_overloaded ? STEPPED_CLOCK_SLOWDOWN : 1;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *time)
{
	if (clock != CLOCK_MONOTONIC && clock != CLOCK_BOOTTIME && clock != CLOCK_REALTIME)
		return __real_clock_gettime(clock, time);
	last_reading_ms = advanced_ms;
	int64_t now_ms = find_start_ms(clock) + last_reading_ms;
	*time = (struct timespec){ .tv_sec = now_ms / 1000, .tv_nsec = now_ms % 1000 * NS_PER_MS };
	return 0;
}

/* The signal stays blocked, so that a late one interrupts no other system call. Returns the mask
 * for ppoll. */
static sigset_t block_wake_signal(void)
{
	sigset_t wake, mask;
	sigemptyset(&wake);
	sigaddset(&wake, WAKE_SIGNAL);
	pthread_sigmask(SIG_BLOCK, &wake, &mask);
	sigdelset(&mask, WAKE_SIGNAL);
	return mask;
}

/* Goes on after any signal. */
static int poll_until_expired(struct pollfd *fds, nfds_t count, const struct waiter *waiter,
                              const sigset_t *mask)
{
	struct timespec pause = { .tv_nsec = PAUSE_FIRST_NS };
	while (!has_expired(waiter)) {
		int ready = ppoll(fds, count, expires_waits ? &pause : NULL, mask);
		if (ready > 0 || (ready < 0 && errno != EINTR))
			return ready;
		if (expires_waits && look_at_others(&pause) && __real_poll(fds, count, 0) == 0)
			advance_to_next_deadline();
	}
	return __real_poll(fds, count, 0);
}

int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	struct waiter waiter = {
		.deadline_ms = (last_reading_ms < 0 ? advanced_ms : last_reading_ms) + timeout_ms
	};
	last_reading_ms = -1;
	if (timeout_ms <= 0)
		return __real_poll(fds, count, timeout_ms);
	sigset_t mask = block_wake_signal();
	add_waiter(&waiter);
	int ready = poll_until_expired(fds, count, &waiter, &mask);
	remove_waiter(&waiter);
	return ready;
}

int __wrap___poll_chk(struct pollfd *fds, nfds_t count, int timeout_ms, size_t size)
{
	if (size / sizeof *fds < count)
		abort();
	return __wrap_poll(fds, count, timeout_ms);
}

int __wrap_pthread_cond_clockwait(pthread_cond_t *changed, pthread_mutex_t *lock, clockid_t clock,
                                  const struct timespec *until)
{
	struct waiter waiter = { .deadline_ms = timespec_to_ms(*until) - find_start_ms(clock),
		                 .changed = changed };
	struct timespec pause = { .tv_nsec = PAUSE_FIRST_NS };
	add_waiter(&waiter);
	pthread_mutex_unlock(lock);
	while (!waiter.is_woken && !has_expired(&waiter)) {
		syscall(SYS_futex, &waiter.is_woken, FUTEX_WAIT_PRIVATE, false,
		        expires_waits ? &pause : NULL);
		if (expires_waits && !waiter.is_woken && look_at_others(&pause) && !waiter.is_woken)
			advance_to_next_deadline();
	}
	remove_waiter(&waiter);
	pthread_mutex_lock(lock);
	return has_expired(&waiter) ? ETIMEDOUT : 0;
}

int __wrap_pthread_cond_signal(pthread_cond_t *changed)
{
	wake_waiters_of(changed);
	return __real_pthread_cond_signal(changed);
}

int __wrap_pthread_cond_broadcast(pthread_cond_t *changed)
{
	wake_waiters_of(changed);
	return __real_pthread_cond_broadcast(changed);
}
