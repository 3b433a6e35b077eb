/* One link between a healthy leader and another node breaks: its connections close, and new ones
 * are refused. That looks to the node as if the leader had been killed. Nothing else goes wrong in
 * these runs, so the leader must stay. */
#include "tests/sim/sim.h"

static struct {
	const struct sim_node *leader; /* since the first link broke */
	uint64_t term;
	int64_t next_ms;
} healthy = { .next_ms = 3000 };

static void check_leader(void)
{
	const struct sim_node *leader = healthy.leader;
	if (leader &&
	    (!driver_leads(leader->driver) || leader->driver->raft.current_term != healthy.term))
		violation("DEPOSED BY ONE LINK: node %llu, the leader of term %llu",
		          (unsigned long long)leader->id, (unsigned long long)healthy.term);
}

/* Mostly in both directions. */
static void break_link(uint64_t leader, uint64_t other)
{
	int64_t for_ms = 1 + roll(chance(500) ? 200 : 3000);
	unsigned directions = roll(6);
	if (directions != 0)
		connection_refuse(leader, other, for_ms);
	if (directions != 1)
		connection_refuse(other, leader, for_ms);
	healthy.next_ms = sim.now + for_ms + 200;
}

void link_events(void)
{
	check_leader();
	if (link_next() > sim.now)
		return;
	healthy.next_ms = sim.now + 50;
	const struct sim_node *leader = node_leader();
	uint64_t other = 1 + roll(sim.nodes_founding);
	if (!node_all_follow() || !connection_are_all_made() || other == leader->id)
		return;
	healthy.leader = leader;
	healthy.term = leader->driver->raft.current_term;
	break_link(leader->id, other);
}

int64_t link_next(void)
{
	return sim.scenario == SCENARIO_BROKEN_LINK && !healed() ? healthy.next_ms : INT64_MAX;
}
