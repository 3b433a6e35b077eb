/* Reads while members are slow, silent or lost. */
#include "tests/unit/ha/two.h"

static void silent_member_has_a_second_one_asked(void)
{
	start_quick(SAYS(LATE), SAYS(GOOD));
	a.swallows_probes = true;
	a.member.latency_us = 0;
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(a.owing, 1); /* its reply may come yet */
	CU_ASSERT(a.member.is_suspect);
	CU_ASSERT(a.member.latency_us > 0); /* its silence is time that it took */
	CU_ASSERT_EQUAL(a.member.outstanding, 0);
	for (int i = 0; i < 20; i++)
		CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1); /* it cost one call its time, once */
	CU_ASSERT_EQUAL(group_total_losses(group), 0);
	group_destroy(group);
}

static void suspect_member_that_answers_a_probe_is_trusted_again(void)
{
	start_quick(SAYS(LATE, GOOD), SAYS(GOOD));
	atomic_store(&a.probe_err, ERR_OK);
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	AWAIT_EXPIRING("a probe at a", a.probes >= 1);
	pthread_mutex_lock(&group->lock);
	CU_ASSERT_FALSE(a.member.is_suspect);
	CU_ASSERT_FALSE(a.member.is_lost);
	pthread_mutex_unlock(&group->lock);
	group_destroy(group);
}

static void suspect_member_whose_probe_fails_is_lost(void)
{
	start_quick(SAYS(LATE), SAYS(GOOD));
	atomic_store(&a.probe_err, ERR_TIMEOUT);
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	AWAIT("the loss of a", read_flag(group, &a.member.is_lost));
	CU_ASSERT_FALSE(read_flag(group, &a.member.is_suspect));
	group_destroy(group);
}

static void first_reply_is_the_result(void)
{
	start_quick(SAYS(LATE), SAYS(LATE));
	struct group *group = group_of_two(&watchful);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("a request at b", b.calls >= 1);
	fake_speak(&a);
	CU_ASSERT_EQUAL(read_end(thread), ERR_OK);
	CU_ASSERT_EQUAL(a.freed, 1);
	CU_ASSERT_EQUAL(b.owing, 1);
	CU_ASSERT_FALSE(a.member.is_suspect || a.member.is_lost);
	group_destroy(group);
}

static void call_continues_when_the_second_member_fails(void)
{
	start_quick(SAYS(LATE, GOOD), SAYS(GONE));
	struct group *group = group_of_two(&watchful);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("a request at b", b.calls >= 1);
	fake_speak(&a);
	CU_ASSERT_EQUAL(read_end(thread), ERR_OK);
	CU_ASSERT(b.member.is_lost);
	group_destroy(group);
}

static void without_hedging_only_silence_of_a_second_moves_a_call(void)
{
	struct group_settings settings = watchful;
	settings.may_hedge = false;
	start_quick(SAYS(LATE), SAYS(GOOD));
	a.swallows_probes = true;
	struct group *group = group_of_two(&settings);
	int64_t before = clock_ms();
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT(clock_ms() - before >= SILENCE_MS);
	group_destroy(group);
}

static void hedges_have_a_budget(void)
{
	start_quick(SAYS(LATE), SAYS(GOOD));
	a.swallows_probes = true;
	struct group *group = group_of_two(&watchful);
	group->hedge_credit = 0;
	int64_t before = clock_ms();
	CU_ASSERT_EQUAL(read_once(group), ERR_OK); /* when a heartbeat should have come it is no slowness any more */
	CU_ASSERT(clock_ms() - before >= HEARTBEAT_FIRST_MS);
	CU_ASSERT(group->hedge_credit < HEDGE_PRICE);
	group_destroy(group);
}

static void standby_member_is_not_asked_because_another_is_slow(void)
{
	start_quick(SAYS(GOOD), SAYS(GOOD));
	a.answers_after_ms = HEARTBEAT_FIRST_MS + 50; /* it works, it only takes its time */
	b.duty = b.member.duty = CRATON__DUTY__DUTY_STANDBY;
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 0);
	group_destroy(group);
}

static void standby_member_is_not_asked_while_one_of_two_is_alive(void)
{
	static struct fake c;
	struct member *members[] = { &a.member, &b.member, &c.member };
	struct group_settings settings = watchful;
	settings.hedge_most_ms = LONG_MS; /* so long the other is only slow */
	start_quick(SAYS({ .err = ERR_CLOSED, .is_late = true }), SAYS(LATE));
	fake_init(&c, "c", SAYS(GOOD));
	c.duty = c.member.duty = CRATON__DUTY__DUTY_STANDBY;
	struct group *group = group_create(&settings, members, 3);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("a request at b", b.calls >= 1);
	fake_speak(&a);
	AWAIT_EXPIRING("the loss of a", a.closes >= 1);
	fake_speak(&b);
	CU_ASSERT_EQUAL(read_end(thread), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&c.calls), 0);
	group_destroy(group);
}

static void standby_member_is_asked_when_the_active_one_is_lost_or_silent(void)
{
	start_quick(SAYS(GONE), SAYS(GOOD));
	b.duty = b.member.duty = CRATON__DUTY__DUTY_STANDBY;
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
	group_destroy(group);
	start_quick(SAYS(LATE), SAYS(GOOD));
	a.swallows_probes = true;
	b.duty = b.member.duty = CRATON__DUTY__DUTY_STANDBY;
	group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
	group_destroy(group);
}

static void member_that_greets_as_standby_is_left_for_an_active_one(void)
{
	start_quick(SAYS(GOOD), SAYS(GOOD));
	a.greets = true;
	a.duty = CRATON__DUTY__DUTY_STANDBY; /* which is not known yet */
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
	CU_ASSERT_EQUAL(a.freed, 1); /* the connection is kept */
	b.member.duty = b.duty = CRATON__DUTY__DUTY_DRAINING;
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
	group_destroy(group);
}

static void read_after_a_pause(struct group *group, bool has_thread)
{
	unsigned probes = a.probes;
	stepped_clock_advance(DUTY_CHECK_MS);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	if (has_thread) {
		AWAIT_EXPIRING("a probe at a", a.probes > probes);
		stepped_clock_settle();
	}

	/* Only its duty can keep the call from the quicker member. */
	a.member.latency_us = 1000;
	b.member.latency_us = 1000000;
	a.member.latency_at_ms = b.member.latency_at_ms = clock_ms();
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
}

static void reactivate_member(bool has_thread)
{
	struct group_settings settings = watchful;
	settings.may_start_threads = has_thread;
	start_quick(SAYS(GOOD), SAYS(GOOD));
	a.greets = true;
	a.probe_err = ERR_OK;
	a.hello_index = a.script[0].index;
	a.duty = CRATON__DUTY__DUTY_DRAINING;
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);

	read_after_a_pause(group, has_thread);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 0);

	a.duty = CRATON__DUTY__DUTY_ACTIVE;
	read_after_a_pause(group, has_thread);
	CU_ASSERT(atomic_load(&a.calls) > 0);
	group_destroy(group);
}

static void drained_member_gets_calls_again_once_it_is_active(void)
{
	reactivate_member(true);
	reactivate_member(false);
}

static void member_of_another_cluster_is_refused(void)
{
	start_quick(SAYS(GOOD), SAYS(GOOD));
	a.greets = b.greets = true;
	a.cluster[0] = 1;
	b.cluster[0] = 2;
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	a.member.latency_us = 1000000; /* so that the other is asked */
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT(b.member.is_lost);
	CU_ASSERT(b.member.is_foreign);
	CU_ASSERT_FALSE(a.member.is_lost);
	CU_ASSERT_EQUAL(a.freed, 2);
	group_destroy(group);
}

static void member_that_cannot_serve_is_tried_by_one_call_at_a_time(void)
{
	start_quick(SAYS(FAULTY(NOT_SERVING)), SAYS(GOOD));
	struct group_settings settings = watchful;
	settings.recovery_interval_ms = LONG_MS;
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1);
	CU_ASSERT(a.member.rest_ms > 0);
	a.member.rest_ms = LONG_MS;  /* it has been so for long, */
	a.member.rests_until_ms = 0; /* its rest is over, */
	b.member.latency_us = 100000; /* and the other is slow */
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 2);
	CU_ASSERT(a.member.rest_ms >= LONG_MS);
	group_destroy(group);
}

TESTS_WITH("ha hedge", expire_waits, NULL, SAY(silent_member_has_a_second_one_asked), SAY(suspect_member_that_answers_a_probe_is_trusted_again),
	SAY(suspect_member_whose_probe_fails_is_lost), SAY(first_reply_is_the_result),
	SAY(call_continues_when_the_second_member_fails), SAY(without_hedging_only_silence_of_a_second_moves_a_call), SAY(hedges_have_a_budget),
	SAY(standby_member_is_not_asked_because_another_is_slow), SAY(standby_member_is_not_asked_while_one_of_two_is_alive),
	SAY(standby_member_is_asked_when_the_active_one_is_lost_or_silent), SAY(member_that_greets_as_standby_is_left_for_an_active_one),
	SAY(drained_member_gets_calls_again_once_it_is_active),
	SAY(member_of_another_cluster_is_refused), SAY(member_that_cannot_serve_is_tried_by_one_call_at_a_time))
