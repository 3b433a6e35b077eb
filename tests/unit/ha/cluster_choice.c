/* The members that a new process connects to. */
#include "tests/unit/ha/two.h"

#define EARLY_REQUESTS 32

static struct fake c;

/* After its first request, which has taken the census. */
static struct group *start_three(Craton__Duty duty_of_majority)
{
	struct member *members[] = { &a.member, &b.member, &c.member };
	start(SAYS(GOOD), SAYS(GOOD));
	fake_init(&c, "c", SAYS(GOOD));
	a.cluster[0] = b.cluster[0] = c.cluster[0] = 7;
	a.duty = b.duty = duty_of_majority;
	a.probe_err = b.probe_err = c.probe_err = ERR_OK;
	struct group *group = group_create(&patient, members, 3);
	group_take_census(group);
	CHECK_EQUAL(read_once(group), ERR_OK);
	CHECK_EQUAL(a.probes + b.probes, 2);
	CHECK_EQUAL(c.probes, 0);
	return group;
}

static void send_requests(struct group *group, struct request (*make_request)(void), int count)
{
	for (int i = 0; i < count; i++) {
		struct request request = make_request();
		Craton__Reply *reply = NULL;
		CHECK_EQUAL(group_call(group, &request, &reply), ERR_OK);
		reply_free(reply);
	}
}

static void third_member_is_used_only_after_the_first_requests(void)
{
	struct group *group = start_three(CRATON__DUTY__DUTY_ACTIVE);
	send_requests(group, a_read, EARLY_REQUESTS - 1);
	CHECK_EQUAL(c.connections, 0);
	send_requests(group, a_read, 3);
	CU_ASSERT(c.calls > 0);
	group_destroy(group);
}

static void third_member_is_used_at_once_if_the_others_are_busy(void)
{
	struct group *group = start_three(CRATON__DUTY__DUTY_ACTIVE);
	a.member.outstanding = b.member.outstanding = 1;
	send_requests(group, a_read, 1);
	CU_ASSERT(c.calls > 0);
	group_destroy(group);
}

static void third_member_is_used_at_once_if_the_others_are_slow(void)
{
	struct group *group = start_three(CRATON__DUTY__DUTY_ACTIVE);
	member_measured(&a.member, 50000, clock_us());
	member_measured(&b.member, 50000, clock_us());
	send_requests(group, a_read, 2);
	CU_ASSERT(c.calls > 0);
	group_destroy(group);
}

static void third_member_is_used_at_once_if_the_others_stand_by(void)
{
	struct group *group = start_three(CRATON__DUTY__DUTY_STANDBY);
	CU_ASSERT(c.calls > 0);
	group_destroy(group);
}

static void third_member_generates_keys_at_once(void)
{
	struct group *group = start_three(CRATON__DUTY__DUTY_ACTIVE);
	send_requests(group, a_long_mutation, 3);
	CU_ASSERT(c.calls > 0);
	group_destroy(group);
}

static void first_request_names_the_highest_index_of_the_census(void)
{
	start(SAYS(AT_INDEX(9)), SAYS(AT_INDEX(9)));
	a.cluster[0] = b.cluster[0] = 7;
	a.probe_err = b.probe_err = ERR_OK;
	a.hello_index = 8;
	b.hello_index = 9;
	struct group *group = group_of_two(&patient);
	group_take_census(group);
	CHECK_EQUAL(read_once(group), ERR_OK);
	CHECK_EQUAL(a.index_min + b.index_min, 9);
	group_destroy(group);
}

TESTS("ha: cluster_choice", SAY(third_member_is_used_only_after_the_first_requests),
      SAY(third_member_is_used_at_once_if_the_others_are_busy),
      SAY(third_member_is_used_at_once_if_the_others_are_slow),
      SAY(third_member_is_used_at_once_if_the_others_stand_by),
      SAY(third_member_generates_keys_at_once),
      SAY(first_request_names_the_highest_index_of_the_census))
