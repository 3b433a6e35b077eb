/* When the version gate opens. */
#include "node/reconcile/gate.h"
#include "tests/check.h"
#include <string.h>

#define HOUR_MS (60 * 60 * 1000ll)
#define NOW_MS (1000 * HOUR_MS)

/* Three nodes that announced the newest level an hour ago, in a cluster of the first release. */
static struct gate_view upgraded_cluster(void)
{
	struct gate_view view = {
		.level = LEVEL_FIRST, .founded = LEVEL_FIRST, .now_ms = NOW_MS, .count = 3
	};
	for (size_t i = 0; i < view.count; i++)
		view.nodes[i] = (struct gate_node){
			.id = i + 1,
			.greeted = LEVEL_KNOWN,
			.program = { .level = LEVEL_KNOWN, .announced_ms = NOW_MS - HOUR_MS }
		};
	return view;
}

static void gate_waits_for_a_node_that_is_older_or_absent(void)
{
	struct gate_view view = upgraded_cluster();
	view.nodes[1].program.level = LEVEL_FIRST;
	view.nodes[1].greeted = 0;
	view.is_asked = true;
	struct gate_next next = gate_next(&view);
	CU_ASSERT_EQUAL(next.step, GATE_WAITS_FOR_NODE);
	CU_ASSERT_EQUAL(next.node->id, 2);
}

static void gate_opens_a_day_after_the_last_upgrade(void)
{
	struct gate_view view = upgraded_cluster();
	struct gate_next next = gate_next(&view);
	CU_ASSERT_EQUAL(next.step, GATE_WAITS_FOR_TIME);
	CU_ASSERT_EQUAL(next.open_ms, NOW_MS + 23 * HOUR_MS);
	view.now_ms = next.open_ms;
	CU_ASSERT_EQUAL(gate_next(&view).step, GATE_OPENS);
	view.nodes[2].program.announced_ms += HOUR_MS;
	CU_ASSERT_EQUAL(gate_next(&view).step, GATE_WAITS_FOR_TIME);
}

static void gate_opens_at_once_for_an_administrator_and_in_a_new_cluster(void)
{
	struct gate_view view = upgraded_cluster();
	view.is_asked = true;
	CU_ASSERT_EQUAL(gate_next(&view).step, GATE_OPENS);
	view.is_asked = false;
	view.founded = LEVEL_KNOWN;
	CU_ASSERT_EQUAL(gate_next(&view).step, GATE_OPENS);
}

static void gate_corrects_a_node_that_went_back(void)
{
	struct gate_view view = upgraded_cluster();
	view.nodes[2].greeted = LEVEL_FIRST;
	view.is_asked = true;
	struct gate_next next = gate_next(&view);
	CU_ASSERT_EQUAL(next.step, GATE_CORRECT);
	CU_ASSERT_EQUAL(next.node->id, 3);
	CU_ASSERT_STRING_EQUAL(gate_node_version(next.node), PROGRAM_VERSION_OLDER);
}

/* A clock that is set back later must not hold the gate up for ever. */
static void gate_waits_a_day_at_most_whatever_the_clocks_said(void)
{
	struct gate_view view = upgraded_cluster();
	view.nodes[0].program.announced_ms = NOW_MS + 1000 * HOUR_MS;
	CU_ASSERT_EQUAL(gate_next(&view).open_ms, NOW_MS + GATE_WAIT_MS);
}

static void open_gate_stays_open(void)
{
	struct gate_view view = upgraded_cluster();
	view.level = LEVEL_KNOWN;
	view.nodes[0].greeted = LEVEL_FIRST;
	CU_ASSERT_EQUAL(gate_next(&view).step, GATE_IS_OPEN);
}

static void announcement_is_parsed_whole_or_not_at_all(void)
{
	static const char *const malformed[] = { "",          "2",         "2 0.2.0",
		                                 "x 0.2.0 5", "0 0.2.0 5", "2 0.2.0 5 more",
		                                 "2 0.2.0 5 " };
	struct announced_program program;
	CU_ASSERT_TRUE(program_parse("2 0.2.0 1766000000000", &program));
	CU_ASSERT_EQUAL(program.level, 2);
	CU_ASSERT_STRING_EQUAL(program.version, "0.2.0");
	CU_ASSERT_EQUAL(program.announced_ms, 1766000000000);
	for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
		CU_ASSERT_FALSE(program_parse(malformed[i], &program));
}

TESTS("node: gate", SAY(gate_waits_for_a_node_that_is_older_or_absent),
      SAY(gate_opens_a_day_after_the_last_upgrade),
      SAY(gate_opens_at_once_for_an_administrator_and_in_a_new_cluster),
      SAY(gate_corrects_a_node_that_went_back),
      SAY(gate_waits_a_day_at_most_whatever_the_clocks_said), SAY(open_gate_stays_open),
      SAY(announcement_is_parsed_whole_or_not_at_all))
