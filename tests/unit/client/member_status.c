/* What the members say of themselves, put together. */
#include "tools/admin/member_status.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>

/* As many members as letters: each letter a cluster, '-' one that has none yet. The excluded ones
 * as '!'. */
static const char *mark_excluded(const char *clusters)
{
	static char marks[16];
	struct member_status statuses[16] = { 0 };
	size_t count = strlen(clusters);
	for (size_t i = 0; i < count; i++)
		if (clusters[i] != '-')
			statuses[i].cluster.bytes[0] = (uint8_t)clusters[i];
	member_status_mark_excluded(statuses, count);
	for (size_t i = 0; i < count; i++)
		marks[i] = statuses[i].is_excluded ? '!' : '.';
	marks[count] = '\0';
	return marks;
}

static void who_belongs_to_another_cluster_than_most_is_excluded(void)
{
	CU_ASSERT_STRING_EQUAL(mark_excluded("aaa"), "...");
	CU_ASSERT_STRING_EQUAL(mark_excluded("baa"), "!..");
	CU_ASSERT_STRING_EQUAL(mark_excluded("aab"), "..!");
	CU_ASSERT_STRING_EQUAL(mark_excluded("ab"), ".!");
	CU_ASSERT_STRING_EQUAL(mark_excluded("--b"), "...");
	CU_ASSERT_STRING_EQUAL(mark_excluded("-ab-b"), ".!...");
	CU_ASSERT_STRING_EQUAL(mark_excluded("---"), "...");
}

static struct member_status serving(Craton__Reply *reply, Craton__Status *body)
{
	craton__reply__init(reply);
	craton__status__init(body);
	body->state = (char *)(uintptr_t)"serving";
	body->role = body->leader = (char *)(uintptr_t)"a";
	body->in_contact = true;
	reply->body_case = CRATON__REPLY__BODY_STATUS;
	reply->status = body;
	return (struct member_status){ .name = "a", .reply = reply };
}

static void a_strange_member_serves_nobody(void)
{
	Craton__Status body;
	Craton__Reply reply;
	struct member_status status = serving(&reply, &body);
	CU_ASSERT_TRUE(member_is_serving(&status));
	status.is_excluded = true;
	CU_ASSERT_FALSE(member_is_serving(&status));
}

/* Two of three nodes were started again after the third had been recovered, and do not reach it. */
static void members_of_an_earlier_era_do_not_speak_for_the_cluster(void)
{
	Craton__Status bodies[3];
	Craton__Reply replies[3];
	struct member_status statuses[3];
	for (size_t i = 0; i < 3; i++) {
		statuses[i] = serving(&replies[i], &bodies[i]);
		statuses[i].cluster.bytes[0] = 1;
	}
	bodies[2].era = 1797926400000000;
	bodies[0].role = (char *)(uintptr_t)"leader";
	member_status_mark_excluded(statuses, 3);
	CU_ASSERT_TRUE(statuses[0].is_left_behind && statuses[1].is_left_behind &&
	               !statuses[2].is_left_behind);
	CU_ASSERT_FALSE(member_is_serving(&statuses[0]));
	CU_ASSERT_TRUE(member_is_serving(&statuses[2]));
}

static void a_member_without_leader_or_contact_is_isolated(void)
{
	Craton__Status body;
	Craton__Reply reply;
	struct member_status status = serving(&reply, &body);
	body.leader = (char *)(uintptr_t)"";
	CU_ASSERT_FALSE(member_is_serving(&status));
	body.leader = (char *)(uintptr_t)"b";
	body.in_contact = false;
	CU_ASSERT_FALSE(member_is_serving(&status));
	Craton__PeerStatus leader = CRATON__PEER_STATUS__INIT, *peers[] = { &leader };
	leader.name = (char *)(uintptr_t)"b";
	leader.connected = true;
	body.role = (char *)(uintptr_t)"learner";
	CU_ASSERT_FALSE(member_is_serving(&status));
	body.peers = peers;
	body.n_peers = 1;
	CU_ASSERT_TRUE(member_is_serving(&status)); /* far away, and asks the leader each time */
}

static bool is_stuck(const char *state)
{
	Craton__Status body;
	Craton__Reply reply;
	struct member_status status = serving(&reply, &body);
	body.state = (char *)(uintptr_t)state;
	return member_is_stuck(&status);
}

static void who_will_not_serve_by_waiting_is_not_waited_for(void)
{
	struct member_status silent = { .name = "b" };
	CU_ASSERT_TRUE(is_stuck("token hangs"));
	CU_ASSERT_TRUE(is_stuck("needs enrolment"));
	CU_ASSERT_FALSE(is_stuck("token out")); /* it is started afresh */
	CU_ASSERT_FALSE(is_stuck("starting"));
	CU_ASSERT_FALSE(is_stuck("serving"));
	CU_ASSERT_FALSE(member_is_stuck(&silent));
}

TESTS("cli status", SAY(who_belongs_to_another_cluster_than_most_is_excluded),
      SAY(a_strange_member_serves_nobody),
      SAY(members_of_an_earlier_era_do_not_speak_for_the_cluster),
      SAY(a_member_without_leader_or_contact_is_isolated),
      SAY(who_will_not_serve_by_waiting_is_not_waited_for))
