/* Preloaded by scripts/benchmarks/instructions.py into a process that runs under callgrind. It
 * takes commands of one byte from the socket $CALLGRIND_CONTROL_FD:
 *
 *   s    stop the clocks and start to count
 *   d    write the profile since the last one
 *
 * A stopped clock advances by a microsecond for each reading, and no timeout expires. So no
 * heartbeat, health check or other periodic work is counted, and the token seems fast, however slow
 * callgrind and the host are. */
#undef _FORTIFY_SOURCE /* it defines poll */
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include <valgrind/callgrind.h>

#define EXPORTED __attribute__((visibility("default")))
#define CLOCK_COUNT (CLOCK_BOOTTIME + 1)
#define SECOND_NS INT64_C(1000000000)
#define STEP_NS 1000

static int control_fd;
static atomic_bool is_stopped;
static int64_t stopped_at_ns[CLOCK_COUNT];
static _Atomic int64_t elapsed_ns;

/* ---- time */

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): those of glibc are reserved */

static int64_t convert_to_ns(const struct timespec *time)
{
	return time->tv_sec * SECOND_NS + time->tv_nsec;
}

EXPORTED int clock_gettime(clockid_t clock, struct timespec *time)
{
	if (!is_stopped || clock < 0 || clock >= CLOCK_COUNT)
		return (int)syscall(SYS_clock_gettime, clock, time);
	int64_t now_ns = stopped_at_ns[clock] + atomic_fetch_add(&elapsed_ns, STEP_NS);
	*time = (struct timespec){ now_ns / SECOND_NS, now_ns % SECOND_NS };
	return 0;
}

static void stop_clocks(void)
{
	for (clockid_t clock = 0; clock < CLOCK_COUNT; clock++) {
		struct timespec now = { 0 };
		clock_gettime(clock, &now);
		stopped_at_ns[clock] = convert_to_ns(&now);
	}
	is_stopped = true;
}

/* A wait that began before the stop goes on without its timeout. */
EXPORTED int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	struct timespec timeout = { timeout_ms / 1000, timeout_ms % 1000 * 1000000L };
	int ready = ppoll(fds, count,
	                  timeout_ms < 0 || (is_stopped && timeout_ms) ? NULL : &timeout, NULL);
	return !ready && is_stopped && timeout_ms ? ppoll(fds, count, NULL, NULL) : ready;
}

/* The name of poll in a program built with _FORTIFY_SOURCE. */
EXPORTED int poll_checked(struct pollfd *fds, nfds_t count, int timeout_ms,
                          size_t size) __asm__("__poll_chk");
int poll_checked(struct pollfd *fds, nfds_t count, int timeout_ms, size_t size)
{
	(void)size;
	return poll(fds, count, timeout_ms);
}

/* A wait that began before the stop ends as a spurious wake-up. */
EXPORTED int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *lock,
                                    clockid_t clock, const struct timespec *until)
{
	if (is_stopped)
		return convert_to_ns(until) <= stopped_at_ns[clock] + elapsed_ns
		               ? ETIMEDOUT
		               : pthread_cond_wait(condition, lock);
	__typeof__(pthread_cond_clockwait) *wait = dlsym(RTLD_NEXT, "pthread_cond_clockwait");
	int result = wait(condition, lock, clock, until);
	return is_stopped ? 0 : result;
}

/* ---- workers */

/* A node starts its workers through /proc/self/exe, which is valgrind's own program. Valgrind gives
 * the node's path to readlink. */
EXPORTED int execve(const char *path, char *const arguments[], char *const environment[])
{
	char program[PATH_MAX] = "";
	bool is_own = strcmp(path, "/proc/self/exe") == 0 &&
	              readlink(path, program, sizeof program - 1) > 0;
	/* NOLINTNEXTLINE(clang-analyzer-optin.taint.GenericTaint): the program is this one */
	return execvpe(is_own ? program : path, arguments, environment);
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* ---- commands */

static void *serve_commands(void *unused)
{
	for (char command; read(control_fd, &command, 1) == 1;) {
		if (command == 's') {
			stop_clocks();
			CALLGRIND_START_INSTRUMENTATION;
		} else {
			CALLGRIND_DUMP_STATS;
		}
		if (write(control_fd, &command, 1) != 1)
			break;
	}
	/* the harness has gone, and with stopped clocks the process could not end in order */
	kill(getpid(), SIGKILL);
	return unused;
}

/* Valgrind's launcher and the node's workers load this library too, but do not run under
 * valgrind. */
__attribute__((constructor)) static void start_control_thread(void)
{
	const char *fd = getenv("CALLGRIND_CONTROL_FD");
	sigset_t all, before;
	pthread_t thread;
	if (!RUNNING_ON_VALGRIND || !fd)
		return;
	control_fd = (int)strtol(fd, NULL, 10);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&thread, NULL, serve_commands, NULL) != 0)
		abort();
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}
