/* The limit on calls in flight. Each thread makes a series of quick calls, and then one that lasts
 * until the member replies. */
#include "tests/unit/ha/two.h"

#define SEATS WINDOW_SEATS_EACH /* for one processor */
#define CROWD (WINDOW_CROWD * SEATS)
#define WAITERS (SEATS + 2)
#define THREADS (CROWD + WAITERS)

static struct member_ops ops;
static struct group *group;
static pthread_t threads[THREADS];
static pthread_barrier_t series_done;
static atomic_uint processors, series_calls, failures;
static atomic_bool has_slept;

static enum err poll_with_pace(struct member *member, struct member_connection **at,
                               int64_t wait_ms, struct connection_poll *out)
{
	enum err err = fake_poll(member, at, wait_ms, out);
	if (err == ERR_OK && out->event == CONNECTION_REPLY) {
		out->reply->processors = member == &a.member ? processors : 0;
		out->reply->has_slept = has_slept;
	}
	return err;
}

static void run_reads(unsigned count)
{
	while (count--)
		failures += read_once(group) != ERR_OK;
}

static void open_group(struct group *(*make_group)(const struct group_settings *))
{
	start(SAYS(LATE), SAYS(LATE));
	ops = fake_ops;
	ops.poll = poll_with_pace;
	a.member.ops = b.member.ops = &ops;
	a.speaks = b.speaks = true;
	processors = 1;
	has_slept = false;
	failures = 0;
	series_calls = WINDOW_TURN_CALLS;
	group = make_group(&patient);
}

static void *run_thread(void *argument)
{
	run_reads(series_calls);
	pthread_barrier_wait(&series_done);
	pthread_barrier_wait(&series_done);
	run_reads(1);
	return argument;
}

static unsigned count_in_flight(void)
{
	stepped_clock_settle();
	pthread_mutex_lock(&group->lock);
	unsigned count = a.member.outstanding + b.member.outstanding;
	pthread_mutex_unlock(&group->lock);
	return count;
}

/* Returns the number of calls in flight. */
static unsigned begin_calls(int64_t pause_ms)
{
	pthread_barrier_init(&series_done, NULL, THREADS + 1);
	for (size_t i = 0; i < THREADS; i++) {
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, run_thread, NULL), 0);
		stepped_clock_settle();
	}
	pthread_barrier_wait(&series_done);
	a.speaks = b.speaks = false;
	stepped_clock_advance(pause_ms);
	pthread_barrier_wait(&series_done);
	return count_in_flight();
}

static void close_group(void)
{
	fake_speak(&a);
	fake_speak(&b);
	for (size_t i = 0; i < THREADS; i++)
		AWAIT_THREAD_EXPIRING(threads[i], NULL);
	pthread_barrier_destroy(&series_done);
	group_destroy(group);
}

static void threads_beyond_a_crowd_wait_and_go_on_when_calls_end(void)
{
	open_group(group_of_one);
	CHECK_EQUAL(begin_calls(0), CROWD);
	unsigned calls = a.calls;
	fake_speak(&a);
	CHECK_EQUAL(count_in_flight(), 0);
	CHECK_EQUAL(a.calls, calls + WAITERS);
	close_group();
	CHECK_EQUAL(failures, 0);
}

static void silent_calls_lose_their_seats(void)
{
	open_group(group_of_one);
	CHECK_EQUAL(begin_calls(0), CROWD);
	stepped_clock_advance(WINDOW_SEAT_US / 1000);
	CHECK_EQUAL(count_in_flight(), CROWD + SEATS);
	stepped_clock_advance(WINDOW_SEAT_US / 1000);
	CHECK_EQUAL(count_in_flight(), THREADS);
	close_group();
	CHECK_EQUAL(failures, 0);
}

static void waiting_calls_end_when_the_group_stops(void)
{
	open_group(group_of_one);
	CHECK_EQUAL(begin_calls(0), CROWD);
	group_stop(group);
	stepped_clock_settle();
	CU_ASSERT(failures >= WAITERS);
	close_group();
}

/* The test's thread ends calls that have no seat, beside a free seat. */
static void oldest_waiter_gets_a_seat_after_a_turn_of_calls(void)
{
	open_group(group_of_one);
	CHECK_EQUAL(begin_calls(0), CROWD);
	pthread_mutex_lock(&group->lock);
	group->window.taken_until_us[0] = 0;
	group->window.turn_until_us = clock_us() + WINDOW_TURN_US;
	struct window_waiter *oldest = group->window.oldest, *admitted = NULL;
	unsigned calls = 0;
	for (; !admitted && calls <= WINDOW_TURN_CALLS; calls++)
		admitted = window_leave(group, (struct window_seat){ 0, 0 }, clock_us());
	CHECK_EQUAL(calls, WINDOW_TURN_CALLS);
	CU_ASSERT(group->window.oldest != oldest);
	pthread_mutex_unlock(&group->lock);
	window_wake(admitted);
	CHECK_EQUAL(count_in_flight(), CROWD + 1);
	close_group();
}

static void expect_no_limit(int64_t pause_ms)
{
	CHECK_EQUAL(begin_calls(pause_ms), THREADS);
	close_group();
}

static void thread_does_not_wait_after_a_pause(void)
{
	open_group(group_of_one);
	expect_no_limit(WINDOW_PAUSE_US / 1000);
}

static void thread_does_not_wait_in_a_short_series(void)
{
	open_group(group_of_one);
	series_calls = WINDOW_TURN_CALLS - 1;
	expect_no_limit(0);
}

static void member_whose_requests_begin_to_sleep_gets_no_limit(void)
{
	open_group(group_of_one);
	run_reads(100);
	has_slept = true;
	expect_no_limit(0);
}

static void member_that_has_stopped_reporting_gets_no_limit(void)
{
	open_group(group_of_one);
	run_reads(100);
	processors = 0;
	stepped_clock_advance(WINDOW_PACE_US / 1000);
	expect_no_limit(0);
}

static void one_remote_member_lifts_the_limit(void)
{
	open_group(group_of_two);
	expect_no_limit(0);
}

static void member_with_very_many_processors_gets_no_limit(void)
{
	open_group(group_of_one);
	processors = UINT32_MAX;
	expect_no_limit(0);
}

static bool takes_seat(unsigned count, unsigned score, int64_t age_us)
{
	int64_t now_us = clock_us();
	struct member member = { .pace = { count, score, now_us - age_us + WINDOW_PACE_US } };
	struct group own = { .members = { &member }, .count = 1 };
	return window_enter(&own, &now_us).until_us != 0;
}

static void limit_applies_up_to_each_of_its_bounds(void)
{
	unsigned most = WINDOW_SEATS_MAX / WINDOW_SEATS_EACH;
	CU_ASSERT_TRUE(takes_seat(most, WINDOW_SCORE_MIN, WINDOW_PACE_US - 1));
	CU_ASSERT_FALSE(takes_seat(most + 1, WINDOW_SCORE_MIN, 0));
	CU_ASSERT_FALSE(takes_seat(most, WINDOW_SCORE_MIN - 1, 0));
	CU_ASSERT_FALSE(takes_seat(most, WINDOW_SCORE_MIN, WINDOW_PACE_US));
}

TESTS("ha: window", SAY(threads_beyond_a_crowd_wait_and_go_on_when_calls_end),
      SAY(silent_calls_lose_their_seats), SAY(waiting_calls_end_when_the_group_stops),
      SAY(oldest_waiter_gets_a_seat_after_a_turn_of_calls), SAY(thread_does_not_wait_after_a_pause),
      SAY(thread_does_not_wait_in_a_short_series),
      SAY(member_whose_requests_begin_to_sleep_gets_no_limit),
      SAY(member_that_has_stopped_reporting_gets_no_limit), SAY(one_remote_member_lifts_the_limit),
      SAY(member_with_very_many_processors_gets_no_limit),
      SAY(limit_applies_up_to_each_of_its_bounds))
