/* The client learns that nodes have joined the cluster and left it. A node that was dropped goes on
 * serving what it has, and may join again once the client has freed it. */
#include "tests/unit/ha/call_simulation.h"

static void plan_change(void)
{
	static const unsigned most_ms[] = { 10, 1000, 30000, 300000 };
	simulation.members_us = simulation.now_us + roll(most_ms[roll(4)]) * 1000LL + 1;
}

void members_create(void)
{
	bool is_changing = chance(500);
	simulation.members_us = NEVER_US;
	for (unsigned i = 0; i < simulation.count; i++)
		simulation.nodes[i].belonging = i && is_changing && chance(300) ? OUTSIDE : MEMBER;
	if (is_changing)
		plan_change();
}

static void join(struct simulated_node *node)
{
	node->member = (struct member){ .ops = node->member.ops, .name = node->member.name };
	node->probe_ends_us = NEVER_US;
	node->belonging = MEMBER;
	node->joined_us = simulation.now_us;
	trace("%s joins", node->member.name);
	enum err err = group_add(simulation.group, &node->member);
	if (err != ERR_OK)
		violation("NOT ADDED: %s: %s", node->member.name, err_name(err));
}

static void leave(struct simulated_node *node)
{
	if (!group_drop(simulation.group, &node->member))
		return; /* the last */
	trace("%s leaves", node->member.name);
	node->belonging = DROPPED;
}

void members_change(void)
{
	if (simulation.members_us > simulation.now_us)
		return;
	plan_change();
	struct simulated_node *node = &simulation.nodes[roll(simulation.count)];
	if (node->belonging == OUTSIDE)
		join(node);
	else if (node->belonging == MEMBER)
		leave(node);
}

void member_free(struct member *member)
{
	struct simulated_node *node = (struct simulated_node *)member;
	trace("%s is freed", member->name);
	node->belonging = OUTSIDE;
}

void member_check_use(const struct simulated_node *node, bool is_asked)
{
	if (node->belonging == OUTSIDE)
		violation("USED AFTER IT WAS FREED: %s", node->member.name);
	if (node->belonging == DROPPED && is_asked)
		violation("ASKED AFTER IT WAS DROPPED: %s", node->member.name);
}
