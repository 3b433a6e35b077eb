/* Orderly stops, as consensus_stop makes them: the node hands leadership over, returns its lease,
 * and ends. In a rolling restart nothing else goes wrong, but leadership may move at any moment. */
#include "tests/sim/sim.h"

#define STOP_MS 3000
#define FIRST_RESTART_MS 5000 /* by then there is a leader, and it knows of all leases */

static uint64_t tickets;
static int64_t next_ms = FIRST_RESTART_MS, transfer_ms = INT64_MAX;

void restart_begin(struct sim_node *node)
{
	if (!node_awake(node) || node->stopping.step != STOPPING_NOT)
		return;
	trace("node %llu stops in order", (unsigned long long)node->id);
	sim.count.restarts++;
	node->stopping = (struct sim_stopping){ .step = STOPPING_HAND_OVER,
		                                .deadline = node_moment(node).ms + STOP_MS };
}

void restart_finished(struct sim_node *node, uint64_t ticket, enum err err)
{
	struct sim_stopping *stopping = &node->stopping;
	if (ticket != stopping->ticket)
		return;
	trace("node %llu %s: %s", (unsigned long long)node->id,
	      stopping->step == STOPPING_RETURN ? "returns its lease" : "hands over",
	      err_name(err));
	stopping->ticket = 0;
	if (stopping->step == STOPPING_HAND_OVER) {
		stopping->may_repeat = !stopping->has_returned && err != ERR_REFUSED &&
		                       err != ERR_TIMEOUT;
		stopping->step = stopping->has_returned && err != ERR_OK ? STOPPING_END
		                                                         : STOPPING_RETURN;
		return;
	}
	sim.count.returns += err == ERR_OK;
	stopping->has_returned = true;
	stopping->step = err == ERR_BUSY && stopping->may_repeat ? STOPPING_HAND_OVER
	                                                         : STOPPING_END;
}

static bool has_step_due(const struct sim_node *node)
{
	return node_awake(node) && node->stopping.step != STOPPING_NOT && !node->stopping.ticket;
}

static void take_step(struct sim_node *node)
{
	struct sim_stopping *stopping = &node->stopping;
	if (stopping->step == STOPPING_END) {
		node_end_process(node);
		return;
	}
	stopping->ticket = TICKET_RESTART | ++tickets;
	if (stopping->step == STOPPING_HAND_OVER)
		driver_transfer(node->driver, node_moment(node), stopping->ticket,
		                stopping->deadline, 0);
	else
		driver_return_lease(node->driver, node_moment(node), stopping->ticket,
		                    stopping->deadline);
	node_turn(node, ERR_OK);
}

static void move_leadership(void)
{
	struct sim_node *leader = node_leader();
	transfer_ms = chance(500) ? INT64_MAX : sim.now + 200 + roll(1000);
	if (!leader || healed())
		return;
	sim.count.transfers++;
	driver_transfer(leader->driver, node_moment(leader), TICKET_RESTART | ++tickets,
	                node_moment(leader).ms + STOP_MS, 0);
	node_turn(leader, ERR_OK);
}

static bool is_any_stopping(void)
{
	for (uint64_t id = 1; id < sim.next_id; id++)
		if (sim.nodes[id].stopping.step != STOPPING_NOT)
			return true;
	return false;
}

static void roll_on(void)
{
	next_ms = sim.now + 20 + roll(200);
	if (is_any_stopping() || !node_all_follow() || !connection_are_all_made())
		return;
	restart_begin(chance(300) ? node_leader() : &sim.nodes[1 + roll(sim.nodes_founding)]);
	if (chance(600))
		transfer_ms = sim.now + roll(40);
}

static bool is_rolling(void)
{
	return sim.scenario == SCENARIO_ROLLING_RESTART && !healed();
}

void restart_events(void)
{
	if (is_rolling() && next_ms <= sim.now)
		roll_on();
	if (transfer_ms <= sim.now)
		move_leadership();
	for (uint64_t id = 1; id < sim.next_id; id++)
		if (has_step_due(&sim.nodes[id]))
			take_step(&sim.nodes[id]);
}

int64_t restart_next(void)
{
	for (uint64_t id = 1; id < sim.next_id; id++)
		if (has_step_due(&sim.nodes[id]))
			return sim.now;
	return is_rolling() && next_ms < transfer_ms ? next_ms : transfer_ms;
}
