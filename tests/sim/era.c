/* A majority is lost for good, and the cluster is recovered from one survivor: a later era begins.
 * Then the others return all the same, with what their disks held. From there on the oracle judges
 * the nodes of the later era only, and none of them may ever hear an older one. */
#include "tests/sim/sim.h"
#include "raft/driver/envelope.h"
#include "raft/peer/greeting.h"
#include <stdlib.h>
#include <string.h>

#define LATER 1
#define LATER_INDEX (SIM_INDEX_MAX / 2) /* above any that was given out */
#define CALM_MS 4000                    /* before everything is healed */

static int64_t due_ms;
static uint64_t now_is;

uint64_t era_of(const struct sim_node *node)
{
	return node->machine.now.index ? node->machine.now.era : ERA_UNKNOWN;
}

bool era_is_over(const struct sim_node *node)
{
	return era_of(node) < now_is;
}

/* A node without state is not open for clients. */
bool era_serves(const struct sim_node *node)
{
	return !now_is || era_of(node) == now_is;
}

/* ------------------------------------------------------------------ who is let in */

static void tell(struct sim_node *node, const struct sim_node *by)
{
	if (!node->up)
		return;
	trace("node %llu hears from %llu that it was left behind", (unsigned long long)node->id,
	      (unsigned long long)by->id);
	node->gone = true;
	node_power_off(node);
	sim.count.left_behind++;
}

bool era_lets_in(struct sim_node *node, struct sim_node *other)
{
	enum era_order order = era_compare(era_of(node), era_of(other));
	if (order == ERA_EARLIER)
		tell(other, node);
	if (order == ERA_LATER)
		tell(node, other);
	return order == ERA_SAME;
}

void era_heard(const struct sim_node *node, const struct sim_node *from)
{
	bool is_known = era_of(node) != ERA_UNKNOWN && era_of(from) != ERA_UNKNOWN;
	if (is_known && era_of(from) < era_of(node))
		violation("HEARS AN EARLIER ERA: node %llu takes a message of %llu",
		          (unsigned long long)node->id, (unsigned long long)from->id);
}

/* ------------------------------------------------------------------ the command */

/* Committed or not: a client may have been told of it. */
static void replay(struct sim_node *node)
{
	const struct disk *disk = &node->disk;
	for (size_t i = 0; i < disk->count; i++) {
		const struct log_row *row = &disk->rows[i];
		struct envelope envelope;
		if (row->index <= node->machine.now.index || row->type != ENTRY_COMMAND)
			continue;
		struct entry *entry = entry_create(row->term, ENTRY_COMMAND, row->data, row->size);
		if (envelope_open(entry, &envelope) != ERR_OK)
			violation("entry %llu can't be replayed", (unsigned long long)row->index);
		struct committed committed = { row->index, envelope.time_ms, envelope.request,
			                       envelope.data, envelope.size };
		(void)sim_machine_ops.apply(&node->machine, &committed);
		entry_drop(entry);
	}
}

static void refound(struct sim_node *node)
{
	struct snapshot_meta meta = { .index = LATER_INDEX,
		                      .term = node->disk.vote.term,
		                      .configuration_index = LATER_INDEX };
	replay(node);
	node->machine.now.index = LATER_INDEX;
	node->machine.now.era = LATER;
	struct image *image = image_copy(&node->machine.now);
	machine_become(&node->machine, image);
	meta.configuration.nodes[meta.configuration.count++] = node_address(node->id);
	meta.configuration.nodes[0].address.port = node->port;
	disk_refound(&node->disk, &meta, image);
	node->removed_at = 0;
	node->is_witness = false; /* a witness's disk is recovered with a token */
}

/* ------------------------------------------------------------------ the disaster */

static struct sim_node *choose_survivor(void)
{
	const struct sim_node *leader = node_leader();
	for (unsigned tries = 0; leader && tries < 20; tries++) {
		struct sim_node *node = &sim.nodes[1 + roll((unsigned)sim.next_id - 1)];
		bool is_sound = node->up && !node->disk.damaged && node->port == node->next_port &&
		                era_of(node) != ERA_UNKNOWN;
		if (is_sound && configuration_find(&leader->driver->configuration, node->id))
			return node;
	}
	return NULL;
}

static void stop_all(const struct sim_node *survivor)
{
	for (uint64_t id = 1; id < sim.next_id; id++) {
		struct sim_node *node = &sim.nodes[id];
		if (node->up)
			node_power_off(node);
		if (node != survivor)
			node->boot_ms = sim.now + roll(8000);
	}
	network_forget();
}

void era_events(void)
{
	if (!sim.profile.eras || now_is || sim.now < due_ms || healed())
		return;
	struct sim_node *survivor = sim.now > 2000 ? choose_survivor() : NULL;
	due_ms = sim.now + 200;
	if (!survivor || sim.now + CALM_MS > sim.profile.heal_ms || chance(900))
		return;
	stop_all(survivor);
	refound(survivor);
	now_is = LATER;
	sim.count.recoveries++;
	trace("node %llu goes on alone, in a later era", (unsigned long long)survivor->id);
	oracle_begin_era(survivor);
	client_begin_era();
	node_boot(survivor);
}

int64_t era_next(void)
{
	return sim.profile.eras && !now_is && !healed() ? due_ms : INT64_MAX;
}
