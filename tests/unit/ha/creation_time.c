/* The shares of key generations among members that differ only in their time to generate. */
#include "ha/call.h"
#include "common/wire/transport/call.h"
#include "tests/check.h"

#define QUICK_US 20000
#define SLOW_US 2000000

enum { SLOW = 1 };

static struct group group;
static struct member members[3];
static int64_t now_us;

/* How long each member takes for a generation, and how many it has had in the last series. */
static int64_t takes_us[3];
static unsigned counts[3];

static void start_group(int64_t slow_us)
{
	memset(&group, 0, sizeof group);
	now_us = 1000000000;
	group.settings = (struct group_settings){ .command_ms = 20000,
		                                  .recovery_retries = -1,
		                                  .recovery_interval_ms = 1000 };
	group.count = 3;
	group.has_thread = true; /* so no call is a probe */
	for (unsigned i = 0; i < 3; i++) {
		members[i] = (struct member){ .name = "m", .bit = 1U << i };
		group.members[i] = &members[i];
		takes_us[i] = i == SLOW ? slow_us : QUICK_US;
	}
}

static Craton__Reply *make_reply(CK_RV rv)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	if (!reply)
		abort();
	craton__reply__init(reply);
	reply->rv = rv;
	reply->index = group.index_seen + 1;
	return reply;
}

static void generate_once(CK_MECHANISM_TYPE type, CK_RV rv)
{
	Craton__Mechanism mechanism;
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;
	struct request request = REQUEST_INIT;
	craton__mechanism__init(&mechanism);
	mechanism.type = type;
	body.mechanism = &mechanism;
	request.message.body_case = CRATON__REQUEST__BODY_GENERATE_KEY;
	request.message.generate_key = &body;

	struct call call;
	call_begin(&call, &group, &request, now_us / 1000);
	struct call_step step = call_next(&call, now_us);
	struct attempt *attempt = call_take(&call, &step, now_us);
	call_sent(&call, attempt, CONNECTION_FRESH, now_us);

	counts[step.member - members]++;
	now_us += rv == CKR_OK ? takes_us[step.member - members] : 100;
	call_replied(&call, attempt, make_reply(rv), false, now_us);
	reply_free(call.reply);
}

static void generate_series(CK_MECHANISM_TYPE type, CK_RV rv, unsigned count)
{
	memset(counts, 0, sizeof counts);
	for (unsigned i = 0; i < count; i++)
		generate_once(type, rv);
}

static void slow_generator_gets_one_generation_and_the_others_share_the_rest(void)
{
	start_group(SLOW_US);
	generate_series(CKM_AES_KEY_GEN, CKR_OK, 301);
	CHECK_EQUAL(counts[SLOW], 1);
	CU_ASSERT(counts[0] >= 100 && counts[2] >= 100);
}

static void slightly_slower_member_keeps_its_share(void)
{
	start_group(2 * QUICK_US);
	generate_series(CKM_AES_KEY_GEN, CKR_OK, 300);
	CU_ASSERT(counts[SLOW] >= 75);
}

static void slow_generator_gets_few_retrials(void)
{
	start_group(4 * QUICK_US);
	generate_series(CKM_AES_KEY_GEN, CKR_OK, 1000);
	CU_ASSERT(counts[SLOW] > 1);
	CU_ASSERT(counts[SLOW] <= 1000 / CREATION_RETRIAL);
}

static void generator_that_is_quick_again_regains_its_share(void)
{
	start_group(SLOW_US);
	generate_series(CKM_AES_KEY_GEN, CKR_OK, 100);
	takes_us[SLOW] = QUICK_US;
	now_us += CREATION_RETRIAL * (int64_t)SLOW_US;

	generate_series(CKM_AES_KEY_GEN, CKR_OK, 300);
	CU_ASSERT(counts[SLOW] >= 75);
}

static void each_kind_of_key_has_its_own_times(void)
{
	start_group(SLOW_US);
	generate_series(CKM_AES_KEY_GEN, CKR_OK, 30);
	takes_us[SLOW] = QUICK_US;

	generate_series(CKM_GENERIC_SECRET_KEY_GEN, CKR_OK, 60);
	CU_ASSERT(counts[SLOW] >= 15);
	generate_series(CKM_AES_KEY_GEN, CKR_OK, 30);
	CHECK_EQUAL(counts[SLOW], 0);
}

static void quick_refusal_does_not_make_a_slow_generator_quick(void)
{
	start_group(SLOW_US);
	generate_series(CKM_AES_KEY_GEN, CKR_OK, 100);
	now_us += CREATION_RETRIAL * (int64_t)SLOW_US;
	generate_series(CKM_AES_KEY_GEN, CKR_TEMPLATE_INCONSISTENT, 1);
	CHECK_EQUAL(counts[SLOW], 1);

	generate_series(CKM_AES_KEY_GEN, CKR_OK, 30);
	CHECK_EQUAL(counts[SLOW], 0);
}

static void slow_generator_serves_when_the_others_are_lost(void)
{
	start_group(SLOW_US);
	generate_series(CKM_AES_KEY_GEN, CKR_OK, 30);
	members[0].is_lost = members[2].is_lost = true;
	group.lost_count = 2;

	generate_series(CKM_AES_KEY_GEN, CKR_OK, 10);
	CHECK_EQUAL(counts[SLOW], 10);
}

TESTS("ha: creation_time", SAY(slow_generator_gets_one_generation_and_the_others_share_the_rest),
      SAY(slightly_slower_member_keeps_its_share), SAY(slow_generator_gets_few_retrials),
      SAY(generator_that_is_quick_again_regains_its_share), SAY(each_kind_of_key_has_its_own_times),
      SAY(quick_refusal_does_not_make_a_slow_generator_quick),
      SAY(slow_generator_serves_when_the_others_are_lost))
