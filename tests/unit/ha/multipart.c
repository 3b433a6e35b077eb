/* Operations in parts. */
#include "tests/unit/ha/two.h"

static struct multipart multipart;

static struct group *group_with_none_begun(void)
{
	multipart = (struct multipart){ .member = NULL };
	return group_of_two(&patient);
}

static enum err ask(struct group *group, Craton__CryptStage stage, Craton__Fault *fault)
{
	struct request request = REQUEST_INIT;
	Craton__Crypt body = CRATON__CRYPT__INIT;
	Craton__Reply *reply = NULL;
	body.stage = stage;
	request.multipart = &multipart;
	request.message.body_case = CRATON__REQUEST__BODY_CRYPT;
	request.message.crypt = &body;
	enum err err = group_call(group, &request, &reply);
	*fault = err == ERR_OK ? reply->fault : CRATON__FAULT__FAULT_NONE;
	reply_free(reply);
	return err;
}

static void expect_good(struct group *group, Craton__CryptStage stage)
{
	Craton__Fault fault;
	CU_ASSERT_EQUAL(ask(group, stage, &fault), ERR_OK);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_NONE);
}

#define FIRST CRATON__CRYPT_STAGE__FIRST
#define PART CRATON__CRYPT_STAGE__PART
#define LAST CRATON__CRYPT_STAGE__LAST

static void operation_stays_with_its_member_to_the_end(void)
{
	start(SAYS(GOOD), SAYS(GOOD));
	struct group *group = group_with_none_begun();
	expect_good(group, FIRST);
	struct fake *mine = multipart.member == &a.member ? &a : &b, *other = mine == &a ? &b : &a;
	for (int i = 0; i < 5; i++) {
		expect_good(group, PART);
		CU_ASSERT_EQUAL(read_once(group), ERR_OK); /* other calls go on */
		CU_ASSERT_EQUAL(mine->member.outstanding, 0);
	}
	unsigned others = atomic_load(&other->calls);
	CU_ASSERT(multipart_is_open(&multipart));
	expect_good(group, LAST);
	CU_ASSERT_FALSE(multipart_is_open(&multipart));
	CU_ASSERT_EQUAL(atomic_load(&other->calls), others);
	CU_ASSERT_EQUAL(mine->connections, 1 + 5 - others); /* one, and one for each other call it served */
	CU_ASSERT_EQUAL(mine->freed, mine->connections);
	multipart_end(&multipart); /* there is nothing to end */
	CU_ASSERT_EQUAL(mine->broken, 0);
	group_destroy(group);
}

static void operation_begins_at_a_member_that_can_serve(void)
{
	start(SAYS(GONE), SAYS(FAULTY(BUSY), FAULTY(BUSY), GOOD));
	struct group *group = group_with_none_begun();
	expect_good(group, FIRST);
	CU_ASSERT_PTR_EQUAL(multipart.member, &b.member);
	CU_ASSERT_EQUAL(b.freed, 2); /* nothing had begun there */
	multipart_end(&multipart);
	CU_ASSERT_EQUAL(b.broken, 1); /* the end of the connection ends the operation */
	group_destroy(group);
}

static void operation_is_lost_with_its_member(void)
{
	Craton__Fault fault;
	start(SAYS(GOOD, GONE), SAYS(GOOD, GONE));
	struct group *group = group_with_none_begun();
	expect_good(group, FIRST);
	struct fake *mine = multipart.member == &a.member ? &a : &b, *other = mine == &a ? &b : &a;
	CU_ASSERT_EQUAL(ask(group, PART, &fault), ERR_CLOSED);
	CU_ASSERT_FALSE(multipart_is_open(&multipart));
	CU_ASSERT_TRUE(mine->member.is_lost);
	CU_ASSERT_EQUAL(atomic_load(&other->calls), 0);
	expect_good(group, FIRST); /* another operation, elsewhere */
	CU_ASSERT_PTR_EQUAL(multipart.member, &other->member);
	multipart_end(&multipart);
	group_destroy(group);
}

static void fault_ends_the_operation(void)
{
	Craton__Fault fault;
	start(SAYS(GOOD, FAULTY(BUSY)), SAYS(GOOD, FAULTY(BUSY)));
	struct group *group = group_with_none_begun();
	expect_good(group, FIRST);
	CU_ASSERT_EQUAL(ask(group, PART, &fault), ERR_OK);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_BUSY);
	CU_ASSERT_FALSE(multipart_is_open(&multipart));
	CU_ASSERT_EQUAL(atomic_load(&a.calls) + atomic_load(&b.calls), 2);
	CU_ASSERT_EQUAL(a.freed + b.freed, 1);
	group_destroy(group);
}

static void repeatable_operation_does_not_wait_in_silence(void)
{
	Craton__Fault fault;
	start(SAYS(GOOD, LATE), SAYS(GOOD, LATE));
	struct group *group = group_with_none_begun();
	expect_good(group, FIRST);
	struct fake *mine = multipart.member == &a.member ? &a : &b, *other = mine == &a ? &b : &a;
	multipart.is_repeatable = true;
	CU_ASSERT_EQUAL(ask(group, PART, &fault), ERR_TIMEOUT);
	CU_ASSERT_FALSE(multipart_is_open(&multipart));
	CU_ASSERT_EQUAL(mine->broken, 1);
	expect_good(group, FIRST);
	CU_ASSERT_PTR_EQUAL(multipart.member, &other->member);
	multipart_end(&multipart);
	group_destroy(group);
}

static void operation_ends_despite_heartbeats(void)
{
	Craton__Fault fault;
	start(SAYS(GOOD, LATE), SAYS(GOOD, LATE));
	struct group *group = group_with_none_begun();
	expect_good(group, FIRST);
	group->settings.command_ms = 10;
	struct fake *mine = multipart.member == &a.member ? &a : &b;
	atomic_store(&mine->beats, UINT32_MAX);
	CU_ASSERT_EQUAL(ask(group, PART, &fault), ERR_TIMEOUT);
	CU_ASSERT_FALSE(multipart_is_open(&multipart));
	group_destroy(group);
}

TESTS_WITH("ha multipart", expire_waits, NULL, SAY(operation_stays_with_its_member_to_the_end), SAY(operation_begins_at_a_member_that_can_serve),
	SAY(operation_is_lost_with_its_member), SAY(fault_ends_the_operation),
	SAY(repeatable_operation_does_not_wait_in_silence), SAY(operation_ends_despite_heartbeats))
