#include "ha/wake.h"
#include "tests/check.h"
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

static bool is_readable(int fd, int wait_ms)
{
	return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, wait_ms) == 1;
}

static void it_is_readable_from_a_signal_until_it_is_drained(void)
{
	struct wake wake = { 0 };
	CU_ASSERT_EQUAL(wake_fd(&wake), -1);
	CU_ASSERT(wake_open(&wake));
	int fd = wake_fd(&wake);
	CU_ASSERT(wake_open(&wake));
	CU_ASSERT_EQUAL(wake_fd(&wake), fd);
	CU_ASSERT(!is_readable(fd, 0));
	wake_signal(&wake);
	wake_signal(&wake);
	CU_ASSERT(is_readable(fd, 0));
	wake_drain(&wake);
	CU_ASSERT(!is_readable(fd, 0));
	wake_close(&wake);
	CU_ASSERT_EQUAL(wake_fd(&wake), -1);
}

static void nothing_happens_while_it_is_closed(void)
{
	struct wake wake = { 0 };
	wake_signal(&wake);
	wake_drain(&wake);
	wake_close(&wake);
	CU_ASSERT(fcntl(0, F_GETFD) != -1); /* the number in a closed one */
}

/* The only numbers left are those of stdin and stdout. */
static void it_is_not_open_without_a_descriptor(void)
{
	struct wake wake = { 0 };
	struct rlimit limit, none;
	int kept[2] = { dup(0), dup(1) };
	fflush(stdout);
	getrlimit(RLIMIT_NOFILE, &limit);
	none = (struct rlimit){ 3, limit.rlim_max };
	close(0);
	close(1);
	setrlimit(RLIMIT_NOFILE, &none);
	bool is_open = wake_open(&wake);
	wake_close(&wake);
	setrlimit(RLIMIT_NOFILE, &limit);
	for (int i = 0; i < 2; i++) {
		dup2(kept[i], i);
		close(kept[i]);
	}
	CU_ASSERT_FALSE(is_open);
}

/* Sockets of the application have both numbers. */
static void applications_sockets_are_left_alone(void)
{
	struct wake wake = { 0 };
	int ends[2];
	char byte;
	wake_open(&wake);
	int numbers[2] = { wake.fds[0], wake.fds[1] };
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	for (int i = 0; i < 2; i++) {
		CU_ASSERT_EQUAL(dup2(ends[i], numbers[i]), numbers[i]);
		close(ends[i]);
	}
	wake_signal(&wake);
	CU_ASSERT_EQUAL(recv(numbers[0], &byte, 1, MSG_DONTWAIT), -1);
	CU_ASSERT_EQUAL(send(numbers[1], "a", 1, 0), 1);
	wake_drain(&wake);
	CU_ASSERT(wake_open(&wake));
	CU_ASSERT_NOT_EQUAL(wake_fd(&wake), numbers[0]);
	wake_close(&wake);
	CU_ASSERT_EQUAL(recv(numbers[0], &byte, 1, MSG_DONTWAIT), 1);
	CU_ASSERT_EQUAL(close(numbers[0]), 0);
	CU_ASSERT_EQUAL(close(numbers[1]), 0);
}

static void *poll_it(void *fd)
{
	return is_readable(*(int *)fd, PATIENCE_MS) ? fd : NULL;
}

static void thread_that_polls_wakes_up_when_the_application_closes_both(void)
{
	struct wake wake = { 0 };
	pthread_t thread;
	void *woken;
	wake_open(&wake);
	int fd = wake.fds[0];
	pthread_create(&thread, NULL, poll_it, &fd);
	close(wake.fds[0]);
	close(wake.fds[1]);
	AWAIT_THREAD(thread, &woken);
	CU_ASSERT_PTR_NOT_NULL(woken);
	wake_close(&wake);
}

TESTS("ha wake", SAY(it_is_readable_from_a_signal_until_it_is_drained),
      SAY(nothing_happens_while_it_is_closed), SAY(it_is_not_open_without_a_descriptor),
      SAY(applications_sockets_are_left_alone),
      SAY(thread_that_polls_wakes_up_when_the_application_closes_both))
