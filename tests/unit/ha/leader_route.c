/* Which member gets a creation. */
#include "ha/call.h"
#include "tests/check.h"
#include "tests/unit/ha/requests.h"

enum { LEADER = 2 };

static struct group group;
static struct member members[3];
static struct call current;
static int64_t now_ms;

/* Without a hint the leader is the last choice. */
static void start_group(void)
{
	memset(&group, 0, sizeof group);
	now_ms = 1000000;
	group.settings = (struct group_settings){ .command_ms = 20000,
		                                  .recovery_retries = -1,
		                                  .recovery_interval_ms = 1000 };
	group.count = 3;
	group.has_thread = true; /* so no call is a probe */
	for (unsigned i = 0; i < 3; i++) {
		members[i] = (struct member){ .name = "m",
			                      .bit = 1U << i,
			                      .latency_us = 1000 + i,
			                      .usual_us = 1000,
			                      .latency_at_ms = now_ms };
		group.members[i] = &members[i];
	}
}

static struct call_step begin_generation(CK_MECHANISM_TYPE type)
{
	Craton__Mechanism mechanism;
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;
	struct request request = REQUEST_INIT;
	craton__mechanism__init(&mechanism);
	mechanism.type = type;
	body.mechanism = &mechanism;
	request.message.body_case = CRATON__REQUEST__BODY_GENERATE_KEY;
	request.message.generate_key = &body;
	call_begin(&current, &group, &request, now_ms);
	return call_next(&current, now_ms * 1000);
}

static long pick_member(CK_MECHANISM_TYPE type)
{
	return begin_generation(type).member - members;
}

/* Leaves the request outstanding. */
static long send_generation(void)
{
	struct call_step step = begin_generation(CKM_AES_KEY_GEN);
	call_take(&current, &step, now_ms * 1000);
	return step.member - members;
}

static void generate_on(size_t member, bool is_quick_leader)
{
	struct call_step step = begin_generation(CKM_AES_KEY_GEN);
	Craton__Reply *reply = malloc(sizeof *reply);
	Craton__Created *created = malloc(sizeof *created);
	if (!reply || !created)
		abort();
	craton__reply__init(reply);
	craton__created__init(created);
	created->is_quick_leader = is_quick_leader;
	reply->body_case = CRATON__REPLY__BODY_CREATED;
	reply->created = created;
	reply->index = group.index_seen + 1;
	step.member = &members[member];
	call_replied(&current, call_take(&current, &step, now_ms * 1000), reply, false,
	             now_ms * 1000);
	reply_free(current.reply);
}

static void start_with_quick_leader(void)
{
	start_group();
	generate_on(LEADER, true);
	CHECK_EQUAL(pick_member(CKM_AES_KEY_GEN), LEADER);
}

static void quick_leader_gets_only_the_same_kind_of_creation(void)
{
	start_with_quick_leader();
	CHECK_EQUAL(send_generation(), LEADER);
	CHECK_EQUAL(send_generation(), LEADER);
	CHECK_EQUAL(pick_member(CKM_DH_PKCS_PARAMETER_GEN), 0);
}

static void preference_ends_with_a_slow_reply_or_with_time(void)
{
	start_with_quick_leader();
	generate_on(LEADER, false);
	CHECK_EQUAL(pick_member(CKM_AES_KEY_GEN), 0);
	generate_on(LEADER, true);
	now_ms += LEADER_ROUTE_MS;
	CHECK_EQUAL(pick_member(CKM_AES_KEY_GEN), 0);
}

static void leader_with_a_backlog_is_not_preferred(void)
{
	start_with_quick_leader();
	CHECK_EQUAL(send_generation(), LEADER);
	now_ms += LEADER_BACKLOG_US / 1000 + 1;
	CHECK_EQUAL(pick_member(CKM_AES_KEY_GEN), 0);
}

static void standby_draining_suspect_or_lost_leader_is_not_preferred(void)
{
	start_with_quick_leader();
	members[LEADER].duty = CRATON__DUTY__DUTY_STANDBY;
	CHECK_EQUAL(pick_member(CKM_AES_KEY_GEN), 0);
	members[LEADER].duty = CRATON__DUTY__DUTY_DRAINING;
	CHECK_EQUAL(pick_member(CKM_AES_KEY_GEN), 0);
	members[LEADER].duty = CRATON__DUTY__DUTY_ACTIVE;
	members[LEADER].is_suspect = true;
	CHECK_EQUAL(pick_member(CKM_AES_KEY_GEN), 0);
	members[LEADER].is_suspect = false;
	members[LEADER].is_lost = true;
	CHECK_EQUAL(pick_member(CKM_AES_KEY_GEN), 0);
}

static void slow_creations_are_spread_although_one_member_has_told_the_latest_index(void)
{
	start_group();
	for (size_t i = 0; i < 3; i++)
		generate_on(i, false);
	for (size_t i = 0; i < 6; i++)
		send_generation();
	for (size_t i = 0; i < 3; i++)
		CHECK_EQUAL(members[i].outstanding, 2);
}

TESTS("leader route", SAY(quick_leader_gets_only_the_same_kind_of_creation),
      SAY(preference_ends_with_a_slow_reply_or_with_time),
      SAY(leader_with_a_backlog_is_not_preferred),
      SAY(standby_draining_suspect_or_lost_leader_is_not_preferred),
      SAY(slow_creations_are_spread_although_one_member_has_told_the_latest_index))
