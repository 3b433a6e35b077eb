/* Only the witness has the newest entries. One site falls behind, the other one commits with the
 * witness and is then lost for good. The witness must lead, bring the members that are left up to
 * date, and hand over to one of them. Nothing else goes wrong. Afterwards the operator replaces the
 * lost nodes. */
#include "tests/sim/sim.h"

#define FIRST_STEP_MS 3000
#define LOOK_MS 5
/* election timeouts until the witness leads; a connection that died in the cut is noticed seconds
 * later */
#define ELECTION_LIMIT 10
#define HAND_OVER_LIMIT 2 /* election timeouts for which it leads */
/* the same if it sends a snapshot, which may outlast a transfer; the next one comes ten timeouts
 * later */
#define SNAPSHOT_LIMIT 15
#define REQUEST_LIMIT 5 /* election timeouts until the new leader has acknowledged a request */

enum scene_step { FALL_BEHIND, LOSE_SITE, AWAIT_WITNESS, AWAIT_HAND_OVER, AWAIT_REQUEST, DONE };

static struct {
	enum scene_step step;
	int64_t next_ms, begun_ms;
	bool is_behind[SIM_NODES_MAX + 1];
	uint64_t acked_index, snapshots; /* when the step began */
} scene = { .next_ms = FIRST_STEP_MS };

static void begin_step(enum scene_step step)
{
	scene.step = step;
	scene.begun_ms = sim.now;
	scene.acked_index = oracle_acked_index();
}

static void check_time(int64_t elections, const char *what)
{
	if (sim.now - scene.begun_ms > elections * sim.profile.election_ms)
		violation("LATE: %s after %lld ms", what, (long long)(sim.now - scene.begun_ms));
}

static void hold_back(struct sim_node *node, bool is_down)
{
	trace("node %llu falls behind", (unsigned long long)node->id);
	scene.is_behind[node->id] = true;
	if (is_down) {
		node_power_off(node);
		node->boot_ms = INT64_MAX;
		return;
	}
	for (uint64_t id = 1; id < sim.next_id; id++) {
		network_cut(node->id, id, true);
		network_cut(id, node->id, true);
	}
}

/* The largest minority, so that no entry is committed without the witness. */
static void hold_site_back(void)
{
	if (!node_all_follow() || !connection_are_all_made())
		return;
	const struct sim_node *leader = node_leader();
	bool is_down = chance(500);
	for (unsigned count = 0; count < sim.nodes_founding / 2;) {
		struct sim_node *node = &sim.nodes[1 + roll(sim.nodes_founding)];
		if (node == leader || node->is_witness || scene.is_behind[node->id])
			continue;
		hold_back(node, is_down);
		count++;
	}
	begin_step(LOSE_SITE);
	scene.next_ms = sim.now + roll(chance(500) ? 300 : 6000);
}

static bool is_acked_entry_missing(void)
{
	for (uint64_t id = 1; id < sim.next_id; id++) {
		const struct sim_node *node = &sim.nodes[id];
		uint64_t last = node->up ? memory_log_last(&node->driver->log)
		                         : node->disk.base + node->disk.count;
		if (scene.is_behind[id] && last >= oracle_acked_index())
			return false;
	}
	return true;
}

static void lose_site(void)
{
	if (!is_acked_entry_missing())
		return;
	trace("only the witness is left with entry %llu", (unsigned long long)oracle_acked_index());
	for (uint64_t id = 1; id < sim.next_id; id++) {
		struct sim_node *node = &sim.nodes[id];
		if (scene.is_behind[id]) {
			node->boot_ms = sim.now + roll(300);
		} else if (!node->is_witness) {
			node->gone = true;
			node_power_off(node);
			for (uint64_t to = 1; to < sim.next_id; to++)
				network_lose(id, to);
		}
	}
	network_heal();
	scene.snapshots = sim.count.snapshots;
	begin_step(AWAIT_WITNESS);
}

static void await_witness(const struct sim_node *leader)
{
	check_time(ELECTION_LIMIT, "there is no leader");
	if (leader && !leader->is_witness)
		violation("LEADS FROM BEHIND: node %llu was elected before the witness",
		          (unsigned long long)leader->id);
	if (leader)
		begin_step(AWAIT_HAND_OVER);
}

static void await_hand_over(const struct sim_node *leader)
{
	check_time(sim.count.snapshots == scene.snapshots ? HAND_OVER_LIMIT : SNAPSHOT_LIMIT,
	           "the witness has not handed over");
	if (leader && !leader->is_witness)
		begin_step(AWAIT_REQUEST);
}

static void await_request(void)
{
	check_time(REQUEST_LIMIT, "no request was acknowledged");
	if (oracle_acked_index() == scene.acked_index)
		return;
	begin_step(DONE);
	sim.profile.heal_ms = sim.now;
	sim.profile.calm = false;
	sim.profile.members = true;
}

void witness_events(void)
{
	if (witness_next() > sim.now)
		return;
	if (healed())
		violation(
			"NOT TRIED: the run has ended before the witness was alone with an entry");
	scene.next_ms = sim.now + LOOK_MS;
	switch (scene.step) {
	case FALL_BEHIND:
		hold_site_back();
		break;
	case LOSE_SITE:
		lose_site();
		break;
	case AWAIT_WITNESS:
		await_witness(node_leader());
		break;
	case AWAIT_HAND_OVER:
		await_hand_over(node_leader());
		break;
	case AWAIT_REQUEST:
		await_request();
		break;
	case DONE:
		break;
	}
}

int64_t witness_next(void)
{
	return sim.scenario == SCENARIO_WITNESS_AHEAD && scene.step != DONE ? scene.next_ms
	                                                                    : INT64_MAX;
}
