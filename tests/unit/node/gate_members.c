/* The version gate counts every node of the configuration: at each position, voter or learner,
 * connected or not. */
#include "node/reconcile/gate.h"
#include "node/admin/settings.h"
#include "tests/unit/node/asks.h"
#include <inttypes.h>

#define HOUR_MS (60 * 60 * 1000ll)
#define NOW_MS (1000 * HOUR_MS)

/* ---- the decision */

/* All nodes were upgraded long ago. */
static struct gate_view upgraded_cluster(size_t count)
{
	struct gate_view view = {
		.level = LEVEL_FIRST, .founded = LEVEL_FIRST, .now_ms = NOW_MS, .count = count
	};
	for (size_t i = 0; i < count; i++)
		view.nodes[i] = (struct gate_node){ .id = i + 1,
			                            .greeted = LEVEL_KNOWN,
			                            .program = { .level = LEVEL_KNOWN,
			                                         .announced_ms = HOUR_MS } };
	return view;
}

static void check_every_position(void (*check)(struct gate_view *view, struct gate_node *node))
{
	for (size_t count = 1; count <= NODES_MAX; count++) {
		for (size_t i = 0; i < count; i++) {
			struct gate_view view = upgraded_cluster(count);
			CU_ASSERT_EQUAL_FATAL(gate_next(&view).step, GATE_OPENS);
			check(&view, &view.nodes[i]);
		}
	}
}

/* Neither an administrator nor the cluster's age overrides the step. */
static void check_step(struct gate_view *view, enum gate_step step, const struct gate_node *node)
{
	for (unsigned variant = 0; variant < 4; variant++) {
		view->is_asked = variant & 1;
		view->founded = variant & 2 ? LEVEL_KNOWN : LEVEL_FIRST;
		struct gate_next next = gate_next(view);
		CU_ASSERT_EQUAL_FATAL(next.step, step);
		CU_ASSERT_PTR_EQUAL_FATAL(next.node, node);
	}
}

static void check_older_node(struct gate_view *view, struct gate_node *node)
{
	node->program.level = LEVEL_KNOWN - 1;
	for (node->greeted = 0; node->greeted <= LEVEL_KNOWN; node->greeted++)
		if (!node->greeted || node->greeted >= node->program.level)
			check_step(view, GATE_WAITS_FOR_NODE, node);
}

static void check_downgraded_node(struct gate_view *view, struct gate_node *node)
{
	node->greeted = LEVEL_KNOWN - 1;
	check_step(view, GATE_CORRECT, node);
}

static void check_latest_upgrade(struct gate_view *view, struct gate_node *node)
{
	node->program.announced_ms = NOW_MS - GATE_WAIT_MS + 1;
	CU_ASSERT_EQUAL_FATAL(gate_next(view).step, GATE_WAITS_FOR_TIME);
}

static void gate_waits_for_an_older_node_at_any_position(void)
{
	check_every_position(check_older_node);
}

static void gate_corrects_a_downgraded_node_at_any_position(void)
{
	check_every_position(check_downgraded_node);
}

static void gate_waits_a_day_after_the_upgrade_of_a_node_at_any_position(void)
{
	check_every_position(check_latest_upgrade);
}

/* ---- a node whose gate is closed */

static const struct consensus_node peers[] = {
	{ .id = 2, .name = "b", .voter = true }, /* not connected */
	{ .id = 3, .name = "c", .voter = false },
	{ .id = 5, .name = "d", .voter = true },
	{ .id = 9, .name = "e", .voter = false },
};
#define PEER_COUNT (sizeof peers / sizeof *peers)

static void announce(uint64_t id, const char *text)
{
	struct setting_event setting;
	struct id request = id_random();
	char name[64];
	uint8_t packed[256];
	uint64_t index;
	snprintf(name, sizeof name, SETTING_PROGRAM "%" PRIu64, id);
	setting_event_init(&setting, name, text, strlen(text));
	size_t size = craton__event__pack(&setting.event, packed);
	CU_ASSERT_EQUAL_FATAL(consensus_propose(house.node->consensus, &request, packed, size,
	                                        DEADLINE_NEVER, &index),
	                      ERR_OK);
}

static void announce_upgrade(uint64_t id)
{
	char text[64];
	snprintf(text, sizeof text, "%u 9.9.9 1", LEVEL_KNOWN);
	announce(id, text);
}

static struct gate_view look(void)
{
	struct gate_view view;
	CU_ASSERT_EQUAL_FATAL(gate_look(house.node, &view), ERR_OK);
	return view;
}

static void announcement_by_a_clock_that_was_ahead_is_repeated(void)
{
	char text[64];
	struct announced_program ours;
	announce(1, "");
	gate_take_turn(house.node);
	program_of(house.node, 1, &ours);
	snprintf(text, sizeof text, "%u %s %lld", ours.level, ours.version,
	         clock_wall_ms() + 5000 * HOUR_MS);
	announce(1, text);
	gate_take_turn(house.node);
	CU_ASSERT_EQUAL(look().nodes[0].program.announced_ms, clock_wall_ms());
	announce_upgrade(1);
}

static void gate_sees_this_node_and_every_peer(void)
{
	struct gate_view view = look();
	CU_ASSERT_EQUAL_FATAL(view.count, 1 + PEER_COUNT);
	CU_ASSERT_EQUAL(view.nodes[0].id, 1);
	for (size_t i = 0; i < PEER_COUNT; i++)
		CU_ASSERT_EQUAL(view.nodes[1 + i].id, peers[i].id);
}

static void check_upgrade_is_refused_for(const struct consensus_node *peer)
{
	char expected[128];
	Craton__ClusterUpgrade body = CRATON__CLUSTER_UPGRADE__INIT;
	REQUEST(CLUSTER_UPGRADE, cluster_upgrade, body);
	/* a refusal waits for nothing; a proposal to open this gate is repeated until the
	 * deadline */
	request.timeout_ms = 1;
	snprintf(expected, sizeof expected, "node %s runs cratond older", peer->name);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL(reply->fault, CRATON__FAULT__FAULT_MALFORMED);
	CU_ASSERT_PTR_NOT_NULL(strstr(reply->complaint, expected));
	reply_free(reply);
}

static void upgrade_is_refused_while_any_peer_is_older_or_has_announced_nothing(void)
{
	for (size_t i = 0; i < PEER_COUNT; i++) {
		announce(peers[i].id, "6 older 1");
		check_upgrade_is_refused_for(&peers[i]);
		announce(peers[i].id, "");
		check_upgrade_is_refused_for(&peers[i]);
		announce_upgrade(peers[i].id);
	}
	struct gate_view view = look();
	view.is_asked = true;
	CU_ASSERT_EQUAL(gate_next(&view).step, GATE_OPENS);
}

static void start_node(void)
{
	struct complaint complaint;
	fake_limit_level(LEVEL_FLOOR);
	begin();
	fake_peer(peers[0].id, peers[0].name);
	for (size_t i = 1; i < PEER_COUNT; i++)
		CU_ASSERT_EQUAL_FATAL(
			consensus_add(house.node->consensus, &peers[i], DEADLINE_NEVER, &complaint),
			ERR_OK);
	announce_upgrade(1);
	for (size_t i = 0; i < PEER_COUNT; i++)
		announce_upgrade(peers[i].id);
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: gate_members", start_node, stop_node,
           SAY(gate_waits_for_an_older_node_at_any_position),
           SAY(gate_corrects_a_downgraded_node_at_any_position),
           SAY(gate_waits_a_day_after_the_upgrade_of_a_node_at_any_position),
           SAY(announcement_by_a_clock_that_was_ahead_is_repeated),
           SAY(gate_sees_this_node_and_every_peer),
           SAY(upgrade_is_refused_while_any_peer_is_older_or_has_announced_nothing))
