/* Mutations and requests that may be done only once, while members are silent or fail. */
#include "tests/unit/ha/two.h"

static void long_mutation_goes_to_a_second_member_after_a_silent_second(void)
{
	start_quick(SAYS(LATE), SAYS(GOOD));
	a.swallows_probes = true;
	struct group *group = group_of_two(&watchful);
	int64_t before = clock_ms();
	CU_ASSERT_EQUAL(mutate_once(group), ERR_OK);
	CU_ASSERT(clock_ms() - before >= SILENCE_MS);
	CU_ASSERT(id_equal(&a.request_ids[0], &b.request_ids[0])); /* so it happens once */
	CU_ASSERT(a.member.is_suspect);
	group_destroy(group);
}

static void short_mutation_goes_to_a_second_member_when_the_heartbeat_is_missing(void)
{
	start_quick(SAYS(LATE), SAYS(GOOD));
	a.swallows_probes = true;
	struct group *group = group_of_two(&watchful);
	int64_t before = clock_ms();
	CU_ASSERT_EQUAL(ask_once(group, a_short_mutation()), ERR_OK);
	CU_ASSERT(clock_ms() - before >= HEARTBEAT_FIRST_MS);
	CU_ASSERT(id_equal(&a.request_ids[0], &b.request_ids[0]));
	group_destroy(group);
	start_quick(SAYS(GOOD), SAYS(GOOD));
	a.answers_after_ms = 2 * HEARTBEAT_FIRST_MS; /* and it comes */
	group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(ask_once(group, a_short_mutation()), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 0);
	group_destroy(group);
}

static void working_member_is_waited_for(void)
{
	start_quick(SAYS(GOOD), SAYS(GOOD));
	a.answers_after_ms = SILENCE_MS + 200;
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(mutate_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 0);
	group_destroy(group);
}

static void long_work_that_fails_leaves_time_for_another_member(void)
{
	struct group_settings settings = watchful;
	settings.command_ms = 2 * HEARTBEAT_FIRST_MS;
	start_quick(SAYS(FAULTY(NOT_SERVING)), SAYS(GOOD));
	a.answers_after_ms = 2 * settings.command_ms + 10;
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(mutate_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
	group_destroy(group);
}

/* A member that is cut off sends heartbeats while it waits for a majority, and fails the request in the end. */
static void waiting_for_a_majority_wins_no_time(void)
{
	struct group_settings settings = watchful;
	settings.command_ms = 4 * HEARTBEAT_FIRST_MS;
	start_quick(SAYS(FAULTY(NO_MAJORITY)), SAYS(GOOD));
	a.answers_after_ms = HEARTBEAT_FIRST_MS + 10; /* beats once */
	struct group *group = group_of_one(&settings);
	CU_ASSERT_EQUAL(mutate_once(group), ERR_BUSY);
	CU_ASSERT(atomic_load(&a.calls) >= 2);
	CU_ASSERT(atomic_load(&a.calls) <= settings.command_ms / a.answers_after_ms + 2);
	group_destroy(group);
}

static void once_only_request_is_not_sent_twice(void)
{
	start_quick(SAYS(GONE), SAYS(GOOD));
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(ask_once(group, a_stateful_signature()), ERR_IO); /* the token's: CKR_DEVICE_ERROR */
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 0);
	CU_ASSERT(a.member.is_lost);
	group_destroy(group);
	start_quick(SAYS(FAULTY(BUSY)), SAYS(GOOD)); /* the token was not touched */
	group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(ask_once(group, a_stateful_signature()), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
	group_destroy(group);
	start_quick(SAYS(FAULTY(NOT_SERVING)), SAYS(GOOD)); /* it may have failed in the middle */
	group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(ask_once(group, a_stateful_signature()), ERR_BUSY);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 0);
	group_destroy(group);
}

static void once_only_request_is_not_hedged(void)
{
	struct group_settings settings = watchful;
	settings.command_ms = 400;
	start_quick(SAYS(LATE), SAYS(GOOD));
	struct group *group = group_of_two(&settings);
	CU_ASSERT_EQUAL(ask_once(group, a_stateful_signature()), ERR_IO);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 0);
	group_destroy(group);
}

static void call_ends_despite_heartbeats(void)
{
	struct group_settings settings = watchful;
	settings.command_ms = 20;
	start_quick(SAYS(LATE), SAYS(LATE));
	atomic_store(&a.beats, UINT32_MAX / 2);
	atomic_store(&b.beats, UINT32_MAX / 2);
	struct group *group = group_of_two(&settings);
	int64_t before = clock_ms();
	CU_ASSERT(mutate_once(group) != ERR_OK);
	CU_ASSERT(clock_ms() - before >= settings.command_ms * COMMANDS_MAX);
	CU_ASSERT_EQUAL(a.member.outstanding + b.member.outstanding, 0);
	group_destroy(group);
}

static void silent_member_does_not_hold_up_the_others(void)
{
	start_quick(SAYS(FAULTY(NO_MAJORITY), FAULTY(NO_MAJORITY), GOOD), SAYS(LATE));
	b.swallows_probes = true;
	struct group *group = group_of_two(&watchful);
	CU_ASSERT_EQUAL(mutate_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 3);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 2); /* the second on a new connection */
	group_destroy(group);
}

TESTS_WITH("ha mutations", expire_waits, NULL, SAY(long_mutation_goes_to_a_second_member_after_a_silent_second), SAY(short_mutation_goes_to_a_second_member_when_the_heartbeat_is_missing),
	SAY(working_member_is_waited_for),
	SAY(long_work_that_fails_leaves_time_for_another_member), SAY(waiting_for_a_majority_wins_no_time),
	SAY(once_only_request_is_not_sent_twice), SAY(once_only_request_is_not_hedged),
	SAY(call_ends_despite_heartbeats), SAY(silent_member_does_not_hold_up_the_others))
