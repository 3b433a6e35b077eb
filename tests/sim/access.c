/* Where nodes listen, what others know of that, and which of them a node lets in: as in raft/peer/,
 * whose rule this is. */
#include "raft/peer/greeting.h"
#include "tests/sim/sim.h"

/* As configured, or as the other says when it connects. */
bool access_finds(const struct sim_node *from, const struct sim_node *to)
{
	const struct consensus_node *configured = configuration_find(&from->driver->configuration,
	                                                             to->id);
	return (configured && configured->address.port == to->port) ||
	       connection_is_made(to->id, from->id);
}

/* The record that a node was removed was committed at removed_at, before the configuration
 * changed. */
static enum access access_of(const struct sim_node *node, const struct sim_node *other)
{
	bool belongs = configuration_find(&node->driver->configuration, other->id);
	bool is_removed = other->removed_at && node->machine.flushed >= other->removed_at;
	return access_decide(belongs, is_removed,
	                     driver_contact_until(node->driver) > node_moment(node).ms);
}

bool access_lets_in(struct sim_node *node, struct sim_node *other)
{
	if (!era_lets_in(node, other))
		return false;
	enum access access = access_of(node, other);
	if (access == ACCESS_REMOVED && other->up) {
		trace("node %llu hears from %llu that it was removed",
		      (unsigned long long)other->id, (unsigned long long)node->id);
		other->gone = true;
		node_power_off(other);
		sim.count.expelled++;
	}
	return access == ACCESS_GRANTED;
}

/* At the end: a node that was removed or left behind has found a member, which told it, or there is
 * none where it looks. */
void access_final(const struct sim_node *leader)
{
	for (uint64_t id = 1; id < sim.next_id; id++) {
		const struct sim_node *node = &sim.nodes[id];
		if (!node->up || !(node->removed_at || era_is_over(node)) ||
		    configuration_find(&leader->driver->configuration, id))
			continue;
		for (size_t i = 0; i < leader->driver->configuration.count; i++)
			if (access_finds(node,
			                 &sim.nodes[leader->driver->configuration.nodes[i].id]))
				violation("%s NODE GOES ON: %llu",
				          era_is_over(node) ? "LEFT BEHIND," : "REMOVED",
				          (unsigned long long)id);
	}
}
