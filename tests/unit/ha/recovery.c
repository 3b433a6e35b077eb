#include "tests/unit/ha/two.h"
#include <signal.h>

/* Nobody looks for anybody but the calls, and they only at once. */
static struct group_settings undisturbed(void)
{
	struct group_settings settings = patient;
	settings.may_start_threads = false;
	settings.recovery_interval_ms = 1000000;
	return settings;
}

static void no_thread_is_started_before_a_member_is_lost(void)
{
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT(!group->has_thread);
	group_destroy(group);
}

static void a_lost_member_is_probed_in_the_background_until_it_is_back(void)
{
	start(SAYS(GONE, GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT(group->has_thread);
	AWAIT_EXPIRING("3 probes at a", a.probes >= 3);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1);
	atomic_store(&a.probe_err, ERR_OK);
	AWAIT_EXPIRING("the recovery of a", !read_flag(group, &a.member.is_lost));
	CU_ASSERT_EQUAL(atomic_load(&b.probes), 0);
	group_destroy(group);
}

static void one_that_turns_its_probe_away_is_back(void)
{
	start(SAYS(GONE, GOOD), SAYS(GOOD));
	atomic_store(&a.is_full, true);
	atomic_store(&a.probe_err, ERR_OK);
	struct group *group = group_of_two(&patient);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	AWAIT_EXPIRING("the recovery of a", !read_flag(group, &a.member.is_lost));
	group_destroy(group);
}

/* An application that ends while no member replies reports no loss for it. */
static void probe_that_the_end_interrupts_is_no_loss(void)
{
	start(SAYS(GONE), SAYS(GOOD));
	a.swallows_probes = true;
	struct group *group = group_of_one(&patient);
	pthread_mutex_lock(&group->lock);
	member_lose(group, &a.member, ERR_CLOSED, clock_ms());
	pthread_mutex_unlock(&group->lock);
	AWAIT_EXPIRING("a probe at a", a.probes >= 1);
	group_stop(group);
	CU_ASSERT_EQUAL(group_total_losses(group), 0);
	group_destroy(group);
}

static void the_thread_takes_no_signals(void)
{
	sigset_t before, after;
	start(SAYS(GONE), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	pthread_sigmask(SIG_SETMASK, NULL, &before);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	pthread_sigmask(SIG_SETMASK, NULL, &after);
	CU_ASSERT_EQUAL(sigismember(&before, SIGTERM), sigismember(&after, SIGTERM));
	group_destroy(group);
}

static void after_so_many_retries_a_member_is_given_up(void)
{
	struct group_settings settings = patient;
	settings.recovery_retries = 2;
	settings.recovery_interval_ms = 8;
	start(SAYS(GONE), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	AWAIT_EXPIRING("2 probes at a", a.probes >= 2);
	pthread_mutex_lock(&group->lock);
	CU_ASSERT_EQUAL(a.member.probes, 2);
	CU_ASSERT_EQUAL(a.member.probe_at_ms, DEADLINE_NEVER);
	pthread_mutex_unlock(&group->lock);
	group_destroy(group);
}

/* One was killed and is up again, not yet noticed, when the other is killed. */
static void when_the_last_is_lost_those_that_are_back_are_found_at_once(void)
{
	struct group_settings settings = patient;
	settings.recovery_interval_ms = 1000000; /* no probe comes in between */
	start(SAYS(GONE, GOOD), SAYS(GOOD, GONE));
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	atomic_store(&a.probe_err, ERR_OK);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(group_total_losses(group), 0); /* somebody was there all the time */
	CU_ASSERT_EQUAL(group_changes(group), 0);
	CU_ASSERT(!a.member.is_lost && b.member.is_lost);
	group_destroy(group);
}

static void only_when_each_was_tried_since_the_last_loss_all_are_lost(void)
{
	struct group_settings settings = undisturbed();
	start(SAYS(GONE), SAYS(GONE));
	struct group *group = group_of_two(&settings);
	pthread_mutex_lock(&group->lock);
	member_lose(group, &a.member, ERR_CLOSED, clock_ms());
	CU_ASSERT_EQUAL(member_probe_failed(group, &a.member, group->losses, clock_ms()).what, CHANGE_NONE);
	uint64_t before = group->losses;
	member_lose(group, &b.member, ERR_CLOSED, clock_ms());
	CU_ASSERT_EQUAL(member_probe_failed(group, &b.member, group->losses, clock_ms()).what, CHANGE_NONE);
	CU_ASSERT_EQUAL(member_probe_failed(group, &a.member, before, clock_ms()).what, CHANGE_NONE); /* it began too early to tell */
	CU_ASSERT_EQUAL(group->total_losses, 0);
	CU_ASSERT_EQUAL(member_probe_failed(group, &a.member, group->losses, clock_ms()).what, CHANGE_ALL_LOST);
	CU_ASSERT_EQUAL(member_probe_failed(group, &a.member, group->losses, clock_ms()).what, CHANGE_NONE); /* said once */
	CU_ASSERT_EQUAL(group->total_losses, 1);
	pthread_mutex_unlock(&group->lock);
	CU_ASSERT_EQUAL(group_changes(group), 1);
	group_destroy(group);
}

/* They were killed together, and come back one after the other. */
static void when_the_first_is_back_the_others_are_looked_for_anew(void)
{
	struct group_settings settings = undisturbed();
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	pthread_mutex_lock(&group->lock);
	member_lose(group, &a.member, ERR_CLOSED, clock_ms());
	member_lose(group, &b.member, ERR_CLOSED, clock_ms());
	for (int i = 0; i < 8; i++)
		member_probe_failed(group, &b.member, group->losses, clock_ms());
	CU_ASSERT_EQUAL(member_recover(group, &a.member).what, CHANGE_RECOVERED);
	CU_ASSERT(b.member.is_lost);
	CU_ASSERT_EQUAL(b.member.probe_at_ms, 0);
	member_probe_failed(group, &b.member, group->losses, clock_ms());
	CU_ASSERT(b.member.probe_at_ms < clock_ms() + settings.recovery_interval_ms / 2); /* not as if it had been looked for nine times */
	pthread_mutex_unlock(&group->lock);
	group_destroy(group);
}

static void a_storm_of_calls_while_all_are_lost_knocks_once_per_interval(void)
{
	struct group_settings settings = undisturbed();
	start(SAYS(GONE), SAYS(GONE));
	struct group *group = group_of_two(&settings);
	for (int i = 0; i < 1000; i++)
		CU_ASSERT_EQUAL(read_once(group), ERR_CLOSED);
	CU_ASSERT_EQUAL(atomic_load(&a.calls) + atomic_load(&b.calls), 2);
	CU_ASSERT_EQUAL(atomic_load(&a.probes) + atomic_load(&b.probes), 2); /* one round of knocking */
	CU_ASSERT_EQUAL(group_total_losses(group), 1);
	group_destroy(group);
}

static void after_the_interval_a_call_finds_the_members_again(void)
{
	struct group_settings settings = patient;
	settings.may_start_threads = false;
	settings.recovery_interval_ms = 40;
	start(SAYS(GONE, GOOD), SAYS(GONE, GOOD));
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_once(group), ERR_CLOSED);
	atomic_store(&a.probe_err, ERR_OK);
	atomic_store(&b.probe_err, ERR_OK);
	CU_ASSERT_EQUAL(read_once(group), ERR_CLOSED);
	stepped_clock_advance(2 * settings.recovery_interval_ms);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	group_destroy(group);
}

static void a_call_waits_for_a_member_as_long_as_the_settings_say(void)
{
	struct group_settings settings = patient;
	settings.recovery_wait_ms = 5000;
	start(SAYS(GONE, GOOD), SAYS(GONE, GOOD));
	atomic_store(&a.probe_err, ERR_OK);
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	group_destroy(group);
}

/* Member a is back only after it was certain that none was there. */
static enum err read_until_a_is_back(struct group *group)
{
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("3 probes at a", a.probes >= 3);
	atomic_store(&a.probe_err, ERR_OK);
	return read_end(thread);
}

static void while_it_waits_a_call_finds_who_comes_back(void)
{
	struct group_settings settings = patient;
	settings.recovery_wait_ms = 60000;
	settings.command_ms = 60000;
	settings.recovery_interval_ms = 20;
	start(SAYS(GONE, GOOD), SAYS(GONE, GOOD));
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_until_a_is_back(group), ERR_OK);
	CU_ASSERT_EQUAL(group_total_losses(group), 1);
	CU_ASSERT_EQUAL(group_changes(group), 2); /* gone, and there again */
	group_destroy(group);
}

/* As for an event: that nobody is there is what is wanted to be known. */
static void who_only_looks_does_not_wait_for_anybody_to_come_back(void)
{
	struct group_settings settings = patient;
	struct request request = a_read();
	settings.recovery_wait_ms = settings.command_ms = 3600000;
	start(SAYS(GONE), SAYS(GONE));
	struct group *group = group_of_two(&settings);
	request.is_look = true;
	CU_ASSERT_EQUAL(ask_once(group, request), ERR_CLOSED);
	CU_ASSERT_EQUAL(group_total_losses(group), 1);
	group_destroy(group);
}

static void once_the_wait_is_over_calls_fail_at_once(void)
{
	struct group_settings settings = patient;
	settings.recovery_wait_ms = 200;
	settings.command_ms = 3600000;
	start(SAYS(GONE), SAYS(GONE));
	struct group *group = group_of_two(&settings);
	int64_t began = clock_ms();
	CU_ASSERT_EQUAL(read_once(group), ERR_CLOSED);
	CU_ASSERT(clock_ms() - began >= 200);
	group->settings.recovery_wait_ms = 0;
	for (int i = 0; i < 1000; i++)
		CU_ASSERT_EQUAL(read_once(group), ERR_CLOSED);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1);
	CU_ASSERT_EQUAL(group_total_losses(group), 1);
	group_destroy(group);
}

static void those_given_up_are_tried_when_somebody_asks(void)
{
	struct group_settings settings = patient;
	settings.recovery_retries = 0;
	settings.recovery_interval_ms = 10;
	settings.recovery_wait_ms = 60000;
	settings.command_ms = 60000;
	start(SAYS(GONE, GOOD), SAYS(GONE, GOOD));
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_until_a_is_back(group), ERR_OK);
	group_destroy(group);
}

static void without_threads_a_silent_member_is_tried_again_too(void)
{
	struct group_settings settings = watchful;
	settings.may_start_threads = false;
	settings.recovery_interval_ms = 8;
	start(SAYS(LATE, LATE, GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT(a.member.is_suspect);
	AWAIT_STEPPING("3 requests at a", 1, read_once(group) != ERR_OK || a.calls >= 3);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 3);
	CU_ASSERT(!a.member.is_suspect && !a.member.is_lost);
	group_destroy(group);
}

static void without_threads_a_call_is_the_probe(void)
{
	struct group_settings settings = patient;
	settings.may_start_threads = false;
	settings.recovery_interval_ms = 8;
	start(SAYS(GONE, GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	AWAIT_STEPPING("2 requests at a", 1, read_once(group) != ERR_OK || a.calls >= 2);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 2);
	CU_ASSERT(!a.member.is_lost);
	CU_ASSERT(!group->has_thread);
	CU_ASSERT_EQUAL(atomic_load(&a.probes), 0);
	group_destroy(group);
}

/* Nobody else was there when the member fell silent; the call finds who comes back all the same. */
static void a_call_at_a_silent_member_finds_who_comes_back(void)
{
	start(SAYS(LATE), SAYS(GONE, GOOD));
	a.swallows_probes = true;
	struct group *group = group_of_two(&watchful);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("6 probes at b", b.probes >= 6); /* so long that the other's silence is no slowness any more */
	atomic_store(&b.probe_err, ERR_OK);
	CU_ASSERT_EQUAL(read_end(thread), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 2);
	CU_ASSERT_EQUAL(a.owing + a.broken, a.connections); /* after a second of silence there are two */
	CU_ASSERT(a.member.is_suspect);
	group_destroy(group);
}

/* There is nobody else to wait for: those whom it would not look for before long, or at all, are looked for now. */
static void silence_of_the_last_hurries_the_look_for_the_others(void)
{
	struct group_settings settings = watchful;
	settings.recovery_retries = 0; /* given up as soon as it is lost */
	settings.recovery_interval_ms = 10;
	for (unsigned with_thread = 0; with_thread < 2; with_thread++) {
		settings.may_start_threads = with_thread;
		start(SAYS(LATE), SAYS(GONE, GOOD));
		a.swallows_probes = true;
		atomic_store(&b.probe_err, ERR_OK);
		struct group *group = group_of_two(&settings);
		CU_ASSERT_EQUAL(read_once(group), ERR_OK);
		CU_ASSERT_EQUAL(atomic_load(&b.calls), 2);
		CU_ASSERT_EQUAL(atomic_load(&b.probes), with_thread); /* without a thread the call is the look */
		group_destroy(group);
	}
}

/* For whom to look would be time only after many intervals, the last one being over. */
static void lose_far_off(struct group *group, struct fake *fake)
{
	pthread_mutex_lock(&group->lock);
	member_lose(group, &fake->member, ERR_CLOSED, clock_ms());
	fake->member.probes = 10;
	member_probe_failed(group, &fake->member, group->losses, clock_ms());
	fake->member.failed_at_ms -= group->settings.recovery_interval_ms;
	CU_ASSERT(fake->member.probe_at_ms > clock_ms() + 5 * group->settings.recovery_interval_ms);
	pthread_mutex_unlock(&group->lock);
}

static void it_hurries_the_look_for_one_that_is_only_far_off_too(void)
{
	struct group_settings settings = watchful; /* nobody is ever given up */
	settings.recovery_interval_ms = settings.command_ms;
	for (unsigned with_thread = 0; with_thread < 2; with_thread++) {
		settings.may_start_threads = with_thread;
		start(SAYS(LATE), SAYS(GOOD));
		a.swallows_probes = true;
		atomic_store(&b.probe_err, ERR_OK);
		struct group *group = group_of_two(&settings);
		lose_far_off(group, &b);
		CU_ASSERT_EQUAL(read_once(group), ERR_OK);
		CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
		CU_ASSERT_EQUAL(atomic_load(&b.probes), with_thread);
		group_destroy(group);
	}
}

static void *ask_often(void *argument)
{
	uintptr_t failures = 0;
	for (int i = 0; i < 500 || a.calls < a.length; i++)
		failures += read_once(argument) != ERR_OK;
	return (void *)failures;
}

static void many_threads_share_a_group_that_loses_and_regains_a_member(void)
{
	pthread_t threads[8];
	start(SAYS(GOOD, GOOD, GOOD, GONE, GONE, GONE, GOOD), SAYS(GOOD));
	atomic_store(&a.probe_err, ERR_OK);
	struct group *group = group_of_two(&patient);
	for (size_t i = 0; i < 8; i++)
		pthread_create(&threads[i], NULL, ask_often, group);
	AWAIT_STEPPING("member a to serve again", 10, a.calls >= a.length);
	for (size_t i = 0; i < 8; i++) {
		void *failures;
		AWAIT_THREAD_EXPIRING(threads[i], &failures);
		CU_ASSERT_PTR_NULL(failures);
	}
	CU_ASSERT_EQUAL(a.member.outstanding + b.member.outstanding, 0);
	group_destroy(group);
}

TESTS_WITH("ha recovery", expire_waits, NULL, SAY(no_thread_is_started_before_a_member_is_lost),
	SAY(a_lost_member_is_probed_in_the_background_until_it_is_back), SAY(one_that_turns_its_probe_away_is_back),
	SAY(probe_that_the_end_interrupts_is_no_loss), SAY(the_thread_takes_no_signals),
	SAY(after_so_many_retries_a_member_is_given_up), SAY(when_the_last_is_lost_those_that_are_back_are_found_at_once),
	SAY(only_when_each_was_tried_since_the_last_loss_all_are_lost),
	SAY(when_the_first_is_back_the_others_are_looked_for_anew),
	SAY(a_storm_of_calls_while_all_are_lost_knocks_once_per_interval),
	SAY(after_the_interval_a_call_finds_the_members_again), SAY(a_call_waits_for_a_member_as_long_as_the_settings_say),
	SAY(while_it_waits_a_call_finds_who_comes_back), SAY(who_only_looks_does_not_wait_for_anybody_to_come_back), SAY(once_the_wait_is_over_calls_fail_at_once),
	SAY(those_given_up_are_tried_when_somebody_asks), SAY(without_threads_a_silent_member_is_tried_again_too),
	SAY(without_threads_a_call_is_the_probe), SAY(a_call_at_a_silent_member_finds_who_comes_back),
	SAY(silence_of_the_last_hurries_the_look_for_the_others), SAY(it_hurries_the_look_for_one_that_is_only_far_off_too),
	SAY(many_threads_share_a_group_that_loses_and_regains_a_member))
