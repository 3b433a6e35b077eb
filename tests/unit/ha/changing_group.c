/* Members that are added and dropped while calls run. */
#include "tests/unit/ha/two.h"

static struct fake more[MEMBERS_MAX + 1];

static struct member *another(unsigned i)
{
	return fake_init(&more[i], "more", SAYS(GOOD));
}

/* A dropped member keeps its place while the thread is at work that probes new ones. */
static struct group_settings without_thread(void)
{
	struct group_settings alone = patient;
	alone.may_start_threads = false;
	return alone;
}

static void added_member_serves_where_the_others_cannot(void)
{
	start(SAYS(GONE), SAYS(GOOD));
	struct group *group = group_of_one(&patient);
	atomic_store(&b.probe_err, ERR_OK);
	CU_ASSERT_EQUAL(group_add(group, &b.member), ERR_OK);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
	group_destroy(group);
}

static void added_member_serves_calls_that_wait_for_one(void)
{
	struct group_settings waiting = patient;
	waiting.recovery_wait_ms = LONG_MS;
	start(SAYS(GONE), SAYS(GOOD));
	struct group *group = group_of_one(&waiting);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("2 probes at a", a.probes >= 2);
	atomic_store(&b.probe_err, ERR_OK);
	CU_ASSERT_EQUAL(group_add(group, &b.member), ERR_OK);
	CU_ASSERT_EQUAL(read_end(thread), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 1);
	group_destroy(group);
}

static void member_that_was_never_reached_is_asked_last(void)
{
	struct group_settings alone = without_thread();
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_of_one(&alone);
	CU_ASSERT_EQUAL(group_add(group, &b.member), ERR_OK);
	b.member.probe_at_ms = DEADLINE_NEVER;
	for (int i = 0; i < 10; i++)
		CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 10);
	group_destroy(group);
}

static void dropped_member_finishes_its_request_and_gets_no_other(void)
{
	struct group_settings alone = without_thread();
	start(SAYS(LATE), SAYS(GOOD));
	struct group *group = group_of_two(&alone);
	pthread_t thread = read_begin(group);
	AWAIT_EXPIRING("a request at a", a.calls >= 1);
	CU_ASSERT(group_drop(group, &a.member));
	CU_ASSERT_EQUAL(atomic_load(&a.retirements), 1);
	for (int i = 0; i < 10; i++)
		CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&b.calls), 10);
	CU_ASSERT_EQUAL(group_add(group, another(0)), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.ends), 0); /* a call uses it */
	CU_ASSERT_NOT_EQUAL(more[0].member.bit, a.member.bit);
	fake_speak(&a);
	CU_ASSERT_EQUAL(read_end(thread), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.calls), 1);
	CU_ASSERT_EQUAL(group_add(group, another(1)), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&a.ends), 1);
	CU_ASSERT_EQUAL(more[1].member.bit, a.member.bit);
	group_destroy(group);
	CU_ASSERT_EQUAL(atomic_load(&a.ends), 1);
}

static struct multipart multipart;

static enum err ask_part(struct group *group, Craton__CryptStage stage)
{
	struct request request = REQUEST_INIT;
	Craton__Crypt body = CRATON__CRYPT__INIT;
	body.stage = stage;
	request.multipart = &multipart;
	request.message.body_case = CRATON__REQUEST__BODY_CRYPT;
	request.message.crypt = &body;
	return ask_once(group, request);
}

static void *ask_part_in_thread(void *group)
{
	return (void *)(uintptr_t)ask_part(group, CRATON__CRYPT_STAGE__PART);
}

static void dropped_member_keeps_its_operation_in_parts(void)
{
	pthread_t thread;
	struct group_settings alone = without_thread();
	start(SAYS(GOOD, LATE, GOOD), SAYS(GOOD, LATE, GOOD));
	struct group *group = group_of_two(&alone);
	CU_ASSERT_EQUAL(ask_part(group, CRATON__CRYPT_STAGE__FIRST), ERR_OK);
	struct fake *mine = (struct fake *)multipart.member;
	CU_ASSERT(group_drop(group, multipart.member));
	CU_ASSERT_EQUAL(group_add(group, another(0)), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, ask_part_in_thread, group), 0);
	AWAIT_EXPIRING("2 requests at the member", mine->calls >= 2);
	CU_ASSERT_EQUAL(group_add(group, another(1)), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&mine->ends), 0);
	fake_speak(mine);
	CU_ASSERT_EQUAL(read_end(thread), ERR_OK);
	CU_ASSERT_EQUAL(group_add(group, another(2)), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&mine->ends), 0);
	multipart_end(&multipart);
	CU_ASSERT_EQUAL(group_add(group, another(3)), ERR_OK);
	CU_ASSERT_EQUAL(atomic_load(&mine->ends), 1);
	group_destroy(group);
}

static void lost_member_is_dropped_without_a_trace(void)
{
	start(SAYS(GONE), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT(a.member.is_lost);
	CU_ASSERT(group_drop(group, &a.member));
	CU_ASSERT_EQUAL(group->lost_count, 0);
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(group_total_losses(group), 0);
	group_destroy(group);
}

static void last_member_stays(void)
{
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_of_two(&patient);
	CU_ASSERT(group_drop(group, &b.member));
	CU_ASSERT_FALSE(group_drop(group, &a.member));
	CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	group_destroy(group);
}

static void group_has_a_limit_of_members(void)
{
	struct group_settings alone = without_thread();
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_of_one(&alone);
	for (unsigned i = 1; i < MEMBERS_MAX; i++)
		CU_ASSERT_EQUAL(group_add(group, another(i)), ERR_OK);
	CU_ASSERT_EQUAL(group_add(group, another(0)), ERR_BUSY);
	CU_ASSERT_EQUAL(atomic_load(&more[0].ends), 1);
	CU_ASSERT(group_drop(group, &more[7].member));
	CU_ASSERT_EQUAL(group_add(group, another(0)), ERR_OK);
	CU_ASSERT_EQUAL(more[0].member.bit, more[7].member.bit);
	group_stop(group);
	CU_ASSERT_FALSE(group_drop(group, &more[8].member));
	CU_ASSERT_EQUAL(group_add(group, another(MEMBERS_MAX)), ERR_CLOSED);
	group_destroy(group);
}

TESTS_WITH("ha changing group", expire_waits, NULL,
           SAY(added_member_serves_where_the_others_cannot),
           SAY(added_member_serves_calls_that_wait_for_one),
           SAY(member_that_was_never_reached_is_asked_last),
           SAY(dropped_member_finishes_its_request_and_gets_no_other),
           SAY(dropped_member_keeps_its_operation_in_parts),
           SAY(lost_member_is_dropped_without_a_trace), SAY(last_member_stays),
           SAY(group_has_a_limit_of_members))
