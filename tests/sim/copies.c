/* An operator puts an older copy of a node's folder back. The node finds that out, and is told so
 * (driver_config.has_forgotten). */
#include "tests/sim/sim.h"
#include <string.h>

void copies_finish(struct sim_node *node)
{
	if (!node->copy.chain)
		return;
	disk_finish(&node->copy);
	image_drop(node->copy_of_machine);
	memset(&node->copy, 0, sizeof node->copy);
	node->copy_of_machine = NULL;
}

void copies_take(struct sim_node *node)
{
	if (!sim.profile.copies || node->has_forgotten || !node->disk.count ||
	    (node->copy.chain && chance(700)))
		return;
	copies_finish(node);
	disk_copy(&node->disk, &node->copy);
	node->copy_of_machine = image_copy(&node->machine.now);
}

/* At most a minority at a time: of more, what was acknowledged may be lost. */
static bool may_forget(void)
{
	unsigned forgetful = 1;
	for (uint64_t id = 1; id < sim.next_id; id++)
		forgetful += sim.nodes[id].has_forgotten;
	return forgetful <= (operator_voters_wanted() - 1) / 2;
}

void copies_put_back(struct sim_node *node)
{
	if (!sim.profile.copies || !node->copy.chain || node->has_forgotten || !may_forget() ||
	    sim.count.copies == SIM_COPIES_MAX)
		return;
	if (node->up)
		node_power_off(node);
	trace("node %llu gets an older copy of its folder back, term %llu instead of %llu",
	      (unsigned long long)node->id, (unsigned long long)node->copy.vote.term,
	      (unsigned long long)node->disk.vote.term);
	disk_finish(&node->disk);
	disk_copy(&node->copy, &node->disk);
	machine_become(&node->machine, node->copy_of_machine);
	node->seen_term = 0;
	node->has_forgotten = true;
	sim.count.copies++;
}
