/* Calls in a process that is paused. For the library, a pause is a wait that ends far too late. */
#include "common/wire/transport/census.h"
#include "tests/unit/ha/two.h"

#define COMMAND_MS 2000
#define PAUSE_MS 60000

static struct fake c;

static struct group_settings make_settings(void)
{
	struct group_settings settings = patient;
	settings.command_ms = COMMAND_MS;
	settings.hedge_least_ms = settings.hedge_most_ms = 1000;
	return settings;
}

static void pause_process(void)
{
	stepped_clock_settle();
	stepped_clock_advance(PAUSE_MS);
	stepped_clock_settle();
}

static void answer_probes(struct fake *fake, enum err err)
{
	pthread_mutex_lock(&fake->lock);
	fake->swallows_probes = false;
	fake->probe_err = err;
	pthread_mutex_unlock(&fake->lock);
	fake_ring_all(fake);
}

/* ---- the measurement */

static void only_the_time_after_a_planned_wait_is_a_delay(void)
{
	struct own_delay delay = own_delay_begin(1000);
	CHECK_EQUAL(own_delay_plan_wait(&delay, 1100), 1100);
	CHECK_EQUAL(own_delay_note(&delay, 1100 + OWN_DELAY_LEAST_MS - 1), 0);

	CHECK_EQUAL(own_delay_plan_wait(&delay, 1200), 1200);
	CHECK_EQUAL(own_delay_note(&delay, 1200 + OWN_DELAY_LEAST_MS), OWN_DELAY_LEAST_MS);

	CHECK_EQUAL(own_delay_plan_wait(&delay, DEADLINE_NEVER), 1250 + OWN_DELAY_SLICE_MS);
	CHECK_EQUAL(own_delay_note(&delay, 1300), 0);
	CHECK_EQUAL(own_delay_note(&delay, 2300), 1000);
	CHECK_EQUAL(delay.total_ms, OWN_DELAY_LEAST_MS + 1000);
}

static void most_of_a_stretched_wait_is_a_delay(void)
{
	struct own_delay delay = own_delay_begin(1000);
	CHECK_EQUAL(own_delay_plan_stretched_wait(&delay, 1015, 10), 1150);
	CHECK_EQUAL(own_delay_note(&delay, 1150), 135);

	CHECK_EQUAL(own_delay_plan_stretched_wait(&delay, DEADLINE_NEVER, 10),
	            1150 + OWN_DELAY_SLICE_MS);
	CHECK_EQUAL(own_delay_note(&delay, 1250), 90);

	CHECK_EQUAL(own_delay_plan_stretched_wait(&delay, 1265, 1), 1265);
	CHECK_EQUAL(own_delay_note(&delay, 1265), 0);
	CHECK_EQUAL(delay.stretched_ms, 135 + 90);
}

/* ---- calls */

static int64_t time_silent_call(bool is_new_process, bool is_overloaded)
{
	struct group_settings settings = make_settings();
	start_quick(SAYS(LATE), SAYS(LATE));
	a.swallows_probes = true;
	struct group *group = group_of_one(&settings);
	if (is_new_process)
		group_take_census(group);

	stepped_clock_overload_host(is_overloaded);
	int64_t begun_ms = clock_ms();
	CHECK_EQUAL(read_end(read_begin(group)), ERR_TIMEOUT);
	int64_t took_ms = clock_ms() - begun_ms;
	stepped_clock_overload_host(false);

	group_destroy(group);
	return took_ms;
}

static void only_a_new_process_on_an_overloaded_host_stretches_its_waits(void)
{
	CHECK_EQUAL(time_silent_call(true, false), COMMAND_MS);
	CHECK_EQUAL(time_silent_call(false, true), COMMAND_MS);

	int64_t stretched_ms = time_silent_call(true, true) - COMMAND_MS;
	CU_ASSERT(stretched_ms >= COMMAND_MS && stretched_ms < COMMAND_MS + OWN_DELAY_SLICE_MS);
}

static void pause_is_not_held_against_the_member(void)
{
	struct group_settings settings = make_settings();
	start_quick(SAYS(LATE), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	pthread_t thread = read_begin(group);
	pause_process();
	pause_process();

	fake_speak(&a);
	CHECK_EQUAL(read_end(thread), ERR_OK);
	CHECK_EQUAL(a.calls, 1);
	CHECK_EQUAL(b.calls, 0);
	CU_ASSERT_FALSE(a.member.is_suspect || a.member.is_lost);
	CU_ASSERT(a.member.latency_us <= 2 * OWN_DELAY_SLICE_MS * 1000);
	group_destroy(group);
}

static void working_member_keeps_a_paused_call_beyond_its_deadline(void)
{
	struct group_settings settings = make_settings();
	settings.may_hedge = false;
	start_quick(SAYS(LATE), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	pthread_t thread = read_begin(group);
	for (deadline_ms end = deadline_in(2 * (int64_t)COMMAND_MS); !deadline_passed(end);) {
		stepped_clock_expire_next();
		fake_beat(&a);
	}
	pause_process();

	fake_speak(&a);
	CHECK_EQUAL(read_end(thread), ERR_OK);
	CHECK_EQUAL(b.calls, 0);
	group_destroy(group);
}

static void silent_member_fails_a_paused_call_after_the_rest_of_its_time(void)
{
	struct group_settings settings = make_settings();
	start_quick(SAYS(LATE), SAYS(LATE));
	a.swallows_probes = true;
	struct group *group = group_of_one(&settings);
	pthread_t thread = read_begin(group);
	pause_process();

	int64_t resumed_ms = clock_ms();
	CHECK_EQUAL(read_end(thread), ERR_TIMEOUT);
	CHECK_EQUAL(clock_ms() - resumed_ms, COMMAND_MS - OWN_DELAY_SLICE_MS);
	group_destroy(group);
}

static void pause_while_all_members_are_lost(bool may_start_threads)
{
	struct group_settings settings = make_settings();
	settings.may_start_threads = may_start_threads;
	settings.recovery_wait_ms = 1000;
	start(SAYS(GONE, GOOD), SAYS(GONE, GOOD));
	struct group *group = group_of_two(&settings);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("3 probes at a", a.probes >= 3);
	pause_process();

	answer_probes(&a, ERR_OK);
	CHECK_EQUAL(read_end(thread), ERR_OK);
	group_destroy(group);
}

static void pause_does_not_use_up_the_wait_for_recovery(void)
{
	pause_while_all_members_are_lost(true);
	pause_while_all_members_are_lost(false);
}

static void foreign_member_does_not_win_a_paused_census(void)
{
	struct group_settings settings = make_settings();
	struct member *members[] = { &a.member, &b.member, &c.member };
	start(SAYS(GOOD), SAYS(GOOD));
	fake_init(&c, "c", SAYS(GOOD));
	a.cluster[0] = 9;
	b.cluster[0] = c.cluster[0] = 7;
	a.probe_err = ERR_OK;
	b.swallows_probes = c.swallows_probes = true;

	struct group *group = group_create(&settings, members, 3);
	group_take_census(group);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("the census to ask c", c.probes >= 1);
	pause_process();

	answer_probes(&b, ERR_OK);
	answer_probes(&c, ERR_OK);
	CHECK_EQUAL(read_end(thread), ERR_OK);
	CHECK_EQUAL(group->cluster.bytes[0], 7);
	CHECK_EQUAL(a.calls, 0);
	group_destroy(group);
}

static void overload_stretches_the_census_for_a_frozen_member_but_ends_it(void)
{
	struct group_settings settings = make_settings();
	settings.command_ms = PAUSE_MS;
	start_quick(SAYS(GOOD), SAYS(GOOD));
	a.cluster[0] = 7;
	a.probe_err = ERR_OK;
	b.swallows_probes = b.is_frozen = true;
	struct group *group = group_of_two(&settings);
	group_take_census(group);

	stepped_clock_overload_host(true);
	int64_t begun_ms = clock_ms();
	CHECK_EQUAL(read_end(read_begin(group)), ERR_OK);
	CHECK_EQUAL(clock_ms() - begun_ms, STEPPED_CLOCK_SLOWDOWN * CENSUS_GRACE_MS);
	stepped_clock_overload_host(false);
	group_destroy(group);
}

/* ---- probes */

static void new_process_probes_a_suspect_member_only_after_the_overload(void)
{
	struct group_settings settings = make_settings();
	settings.may_start_threads = true;
	start_quick(SAYS(LATE), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	group->takes_census = true;

	stepped_clock_overload_host(true);
	CHECK_EQUAL(read_end(read_begin(group)), ERR_OK);
	for (int i = 0; i < 3; i++)
		stepped_clock_expire_next();
	CU_ASSERT_TRUE(read_flag(group, &a.member.is_suspect));
	CHECK_EQUAL(a.probes, 0);

	stepped_clock_overload_host(false);
	AWAIT_EXPIRING("a probe at a", a.probes >= 1);
	group_destroy(group);
}

static void set_heard_at(struct group *group, int64_t heard_at_ms)
{
	pthread_mutex_lock(&group->lock);
	a.member.heard_at_ms = heard_at_ms;
	pthread_mutex_unlock(&group->lock);
}

static void member_that_answers_calls_is_not_lost_when_its_probe_times_out(void)
{
	start_quick(SAYS(LATE), SAYS(GOOD));
	a.swallows_probes = true;
	struct group *group = group_of_two(&watchful);
	CHECK_EQUAL(read_end(read_begin(group)), ERR_OK);
	AWAIT_EXPIRING("a probe at a", a.probes >= 1);

	set_heard_at(group, INT64_MAX);
	answer_probes(&a, ERR_TIMEOUT);
	AWAIT("3 probes at a", a.probes >= 3);
	CU_ASSERT_FALSE(read_flag(group, &a.member.is_lost));

	set_heard_at(group, 0);
	AWAIT("the loss of a", read_flag(group, &a.member.is_lost));
	group_destroy(group);
}

TESTS("ha: own_delay", SAY(only_the_time_after_a_planned_wait_is_a_delay),
      SAY(most_of_a_stretched_wait_is_a_delay),
      SAY(overload_stretches_the_census_for_a_frozen_member_but_ends_it),
      SAY(new_process_probes_a_suspect_member_only_after_the_overload),
      SAY(only_a_new_process_on_an_overloaded_host_stretches_its_waits),
      SAY(pause_is_not_held_against_the_member),
      SAY(working_member_keeps_a_paused_call_beyond_its_deadline),
      SAY(silent_member_fails_a_paused_call_after_the_rest_of_its_time),
      SAY(pause_does_not_use_up_the_wait_for_recovery),
      SAY(foreign_member_does_not_win_a_paused_census),
      SAY(member_that_answers_calls_is_not_lost_when_its_probe_times_out))
