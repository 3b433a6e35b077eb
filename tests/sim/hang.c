/* A disk hangs, and returns. The mixed runs do this among their other faults. In the scenario
 * nothing else goes wrong, so after one pause the other nodes' apply barriers must be quick again,
 * and the node must regain its lease soon after its disk has returned. */
#include "tests/sim/sim.h"

#define FIRST_MS 3000
#define LOOK_MS 20
#define QUICK_MS 500 /* far above a barrier's usual time, and far below a lease */
/* election timeouts after which the pause is over; a leader first has to hand over */
#define FOLLOWER_PAUSE 2
#define LEADER_PAUSE 3
#define RETURN_LIMIT 3 /* election timeouts until the node is in contact again */

static struct {
	const struct sim_node *node; /* NULL between two hangs */
	int64_t pause_end_ms, next_ms;
} scene = { .next_ms = FIRST_MS };

void hang_begin(struct sim_node *node, int64_t for_ms)
{
	if (!node_awake(node))
		return;

	trace("node %llu: its disk hangs for %lld ms", (unsigned long long)node->id,
	      (long long)for_ms);
	node->disk.hangs_until_ms = sim.now + for_ms;
}

void hang_note_barrier(const struct sim_node *node, int64_t begun_ms)
{
	if (!scene.node || node == scene.node)
		return;

	int64_t from_ms = begun_ms > scene.pause_end_ms ? begun_ms : scene.pause_end_ms;
	if (sim.now < scene.node->disk.hangs_until_ms && sim.now - from_ms > QUICK_MS)
		violation("WAITS FOR A HUNG DISK: an apply barrier took %lld ms",
		          (long long)(sim.now - begun_ms));
}

static void strike(void)
{
	if (!node_all_follow() || !connection_are_all_made())
		return;

	struct sim_node *node = chance(500) ? node_leader()
	                                    : &sim.nodes[1 + roll(sim.nodes_founding)];
	int64_t elections = node == node_leader() ? LEADER_PAUSE : FOLLOWER_PAUSE;
	scene.node = node;
	scene.pause_end_ms = sim.now + elections * sim.profile.election_ms;
	hang_begin(node, scene.pause_end_ms - sim.now + 2000 + roll(2000));
}

static void await_contact(const struct sim_node *node)
{
	int64_t back_ms = sim.now - node->disk.hangs_until_ms;
	if (back_ms < 0)
		return;

	if (driver_contact_until(node->driver) > node_moment(node).ms)
		scene.node = NULL;
	else if (back_ms > RETURN_LIMIT * sim.profile.election_ms)
		violation("STAYS OUT: node %llu has no lease %lld ms after its disk returned",
		          (unsigned long long)node->id, (long long)back_ms);
}

void hang_events(void)
{
	if (hang_next() > sim.now)
		return;

	scene.next_ms = sim.now + LOOK_MS;
	if (scene.node)
		await_contact(scene.node);
	else
		strike();
}

int64_t hang_next(void)
{
	return sim.scenario == SCENARIO_HUNG_DISK && !healed() ? scene.next_ms : INT64_MAX;
}
