/* The clock that other tests rely on. */
#include "tests/support/stepped_clock.h"
#include "common/base/wait.h"
#include "tests/check.h"
#include <poll.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

#define HOUR_MS 3600000

/* Waits once, and notes when the wait ended. */
struct sleeper {
	pthread_t thread;
	deadline_ms deadline;
	_Atomic int64_t woke_at_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;

static void *sleep_in_poll(void *argument)
{
	struct sleeper *sleeper = argument;
	poll(NULL, 0, deadline_left(sleeper->deadline));
	sleeper->woke_at_ms = clock_ms();
	return NULL;
}

static void *sleep_on_condition(void *argument)
{
	struct sleeper *sleeper = argument;
	pthread_mutex_lock(&lock);
	wait_until(&changed, &lock, sleeper->deadline);
	pthread_mutex_unlock(&lock);
	sleeper->woke_at_ms = clock_ms();
	return NULL;
}

static void start_sleeper(struct sleeper *sleeper, void *(*run)(void *), int64_t timeout_ms)
{
	*sleeper = (struct sleeper){ .deadline = deadline_in(timeout_ms) };
	CU_ASSERT_EQUAL_FATAL(pthread_create(&sleeper->thread, NULL, run, sleeper), 0);
}

static void work_for_real_ms(int64_t ms)
{
	for (int64_t end_ms = await_real_ms() + ms; await_real_ms() < end_ms;)
		;
}

static void clocks_move_only_when_they_are_advanced(void)
{
	int64_t monotonic_ms = clock_ms(), boot_ms = clock_boot_ms(), wall_ms = clock_wall_ms();
	work_for_real_ms(3);
	stepped_clock_advance(HOUR_MS);
	CHECK_EQUAL(clock_ms() - monotonic_ms, HOUR_MS);
	CHECK_EQUAL(clock_boot_ms() - boot_ms, HOUR_MS);
	CHECK_EQUAL(clock_wall_ms() - wall_ms, HOUR_MS);
}

static void waits_end_at_their_deadline_and_not_before(void)
{
	struct sleeper sleepers[2];
	start_sleeper(&sleepers[0], sleep_in_poll, HOUR_MS);
	start_sleeper(&sleepers[1], sleep_on_condition, HOUR_MS);
	AWAIT("both threads to wait", stepped_clock_waiters() == 2);
	stepped_clock_advance(HOUR_MS - 1);
	stepped_clock_settle();
	CHECK_EQUAL(stepped_clock_waiters(), 2);
	stepped_clock_advance(1);
	for (size_t i = 0; i < 2; i++) {
		AWAIT_THREAD(sleepers[i].thread, NULL);
		CHECK_EQUAL(sleepers[i].woke_at_ms, sleepers[i].deadline);
	}
}

static void signal_ends_a_wait_for_a_condition(void)
{
	struct sleeper sleeper;
	start_sleeper(&sleeper, sleep_on_condition, HOUR_MS);
	stepped_clock_settle();
	pthread_cond_signal(&changed);
	AWAIT_THREAD(sleeper.thread, NULL);
	CHECK_EQUAL(sleeper.woke_at_ms, sleeper.deadline - HOUR_MS);
}

static void timeouts_expire_in_order_until_the_condition_holds(void)
{
	struct sleeper early, middle, late;
	start_sleeper(&late, sleep_in_poll, 300);
	start_sleeper(&early, sleep_in_poll, 100);
	start_sleeper(&middle, sleep_on_condition, 200);
	AWAIT_THREAD_EXPIRING(middle.thread, NULL);
	AWAIT_THREAD(early.thread, NULL);
	CHECK_EQUAL(early.woke_at_ms, early.deadline);
	CHECK_EQUAL(clock_ms(), middle.deadline);
	CHECK_EQUAL(late.woke_at_ms, 0);
	AWAIT_THREAD_EXPIRING(late.thread, NULL);
}

static void *reply_after_work(void *fd)
{
	work_for_real_ms(30);
	eventfd_write(*(int *)fd, 1);
	return NULL;
}

static void own_wait_expires_only_when_no_other_thread_works(void)
{
	struct pollfd reply = { .fd = eventfd(0, EFD_CLOEXEC), .events = POLLIN };
	pthread_t thread;
	int64_t start_ms = clock_ms();
	stepped_clock_expire_waits(true);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, reply_after_work, &reply.fd), 0);
	CHECK_EQUAL(poll(&reply, 1, 1), 1);
	CHECK_EQUAL(clock_ms(), start_ms);
	AWAIT_THREAD(thread, NULL);
	CHECK_EQUAL(poll(NULL, 0, HOUR_MS), 0);
	pthread_mutex_lock(&lock);
	CU_ASSERT_FALSE(wait_until(&changed, &lock, deadline_in(HOUR_MS)));
	pthread_mutex_unlock(&lock);
	CHECK_EQUAL(clock_ms() - start_ms, 2 * HOUR_MS);
	stepped_clock_expire_waits(false);
	close(reply.fd);
}

TESTS("stepped clock", SAY(clocks_move_only_when_they_are_advanced),
      SAY(waits_end_at_their_deadline_and_not_before), SAY(signal_ends_a_wait_for_a_condition),
      SAY(timeouts_expire_in_order_until_the_condition_holds),
      SAY(own_wait_expires_only_when_no_other_thread_works))
