/* A node whose directory comes from a release before the previous one. */
#include "node/daemon/lifecycle.h"
#include "node/propose.h"
#include "store/level.h"
#include "tests/unit/node/asks.h"

static void commit_setting(const char *name, const void *value, size_t size)
{
	struct setting_event setting;
	setting_event_init(&setting, name, value, size);
	CHECK_EQUAL(node_propose(house.node, nullptr, &setting.event, deadline_in(PATIENCE_MS)),
	            ERR_OK);
}

/* The node runs, but no proposal of a level above 5 gets a majority. */
static void start_old_cluster(void)
{
	struct complaint complaint = { "" };
	struct id cluster = id_random();
	if (!house.authority)
		house_prepare_surveyed(&house);
	house_stop(&house);
	house_forget_cluster(&house);

	fake_limit_level(LEVEL_FLOOR - 1);
	CU_ASSERT_EQUAL_FATAL(node_open(&house.config, &house.node, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(node_start(house.node, &complaint), ERR_OK);
	AWAIT("the token to be probed", node_await_token(house.node, deadline_in(0)));

	commit_setting(SETTING_FOUNDED, "5", 1);
	commit_setting(SETTING_CLUSTER, cluster.bytes, sizeof cluster.bytes);
	commit_setting(SETTING_LEVEL, "5", 1);
	routines_run_turn(house.node->reconciler);
	talk_begin(&talk, &house, 0);
}

static Craton__Fault list_slots(void)
{
	Craton__Fault fault = CRATON__FAULT__FAULT_NONE;
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	REQUEST(SLOT_LIST, slot_list, body);
	talk_rv(&talk, &request, &fault);
	return fault;
}

static void node_below_the_floor_neither_reads_nor_proposes(void)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	body.name = "reads";
	body.value = "linearizable";
	REQUEST(CLUSTER_SET, cluster_set, body);
	start_old_cluster();
	unsigned proposals = fake_proposals();

	Craton__Reply *reply = talk_ask(&talk, &request);
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_NOT_SERVING);
	reply_free(reply);
	CHECK_EQUAL(list_slots(), CRATON__FAULT__FAULT_NOT_SERVING);

	routines_run_turn(house.node->reconciler);
	routines_run_turn(house.node->agreement);
	routines_run_turn(house.node->proofs);
	routines_run_turn(house.node->residents);
	routines_run_turn(house.node->usage);
	CHECK_EQUAL(fake_proposals(), proposals);
}

static void status_below_the_floor_says_why_the_node_waits(void)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	start_old_cluster();

	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_STATUS);
	CU_ASSERT_STRING_EQUAL(reply->status->state, node_state_name(NODE_STARTING));
	CU_ASSERT_STRING_EQUAL(reply->status->waits_for, node_explain_floor(house.node));
	reply_free(reply);
}

static void majority_opens_to_the_floor_and_no_further_beside_an_absent_member(void)
{
	uint32_t stored = 0;
	start_old_cluster();
	fake_peer(2, "absent");
	CHECK_EQUAL(level_read_folder(house.config.state_folder, &stored), ERR_OK);
	CHECK_EQUAL(stored, LEVEL_FLOOR - 1);

	fake_limit_level(LEVEL_KNOWN);
	routines_run_turn(house.node->reconciler);
	routines_run_turn(house.node->reconciler);
	CHECK_EQUAL(directory_level(house.node->directory), LEVEL_FLOOR);
	CHECK_EQUAL(node_state(house.node), NODE_SERVING);
	CHECK_EQUAL(list_slots(), CRATON__FAULT__FAULT_NONE);
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: floor", nullptr, stop_node, SAY(node_below_the_floor_neither_reads_nor_proposes),
           SAY(status_below_the_floor_says_why_the_node_waits),
           SAY(majority_opens_to_the_floor_and_no_further_beside_an_absent_member))
