#include "node/reconcile/reconciler.h"
#include "node/node.h"
#include "node/propose.h"
#include "node/reconcile/founding.h"
#include "node/reconcile/gate.h"
#include "node/reconcile/membership.h"
#include "node/reconcile/own_keys.h"

#define FOUNDING_RETRY_MS 100
#define PROPOSAL_MS 1000 /* the longest that a proposal holds up the reconciler */
/* The longest time between turns. The thread polls, because it is not woken when something that
 * will expire, such as an audit record, is stored. */
#define LOOK_MS 10000
#define BACKLOG_PAUSE_MS 10

/* Returns the milliseconds until the leader should propose a Tick, a log entry that only advances
 * the cluster's clock so that old records expire. `idle_ms` is the distance between the wall clock
 * and the time in the last log entry. It counts in both directions: if the wall clock is behind, a
 * Tick is needed to set the log's time back. */
int64_t tick_next(struct retention_time last, int64_t due_ms, int64_t wall_ms)
{
	if (due_ms == RETENTION_NEVER)
		return RETENTION_NEVER;

	int64_t idle_ms = wall_ms > last.log_ms ? wall_ms - last.log_ms : last.log_ms - wall_ms;
	int64_t interval_ms = due_ms - last.now_ms < TICK_INTERVAL_MS ? due_ms - last.now_ms
	                                                              : TICK_INTERVAL_MS;
	return interval_ms > idle_ms ? interval_ms - idle_ms : 0;
}

static enum err propose_tick(struct node *node)
{
	Craton__Tick tick = CRATON__TICK__INIT;
	Craton__Event event = EVENT_OF(TICK, tick, &tick);
	return node_propose(node, NULL, &event, deadline_in(PROPOSAL_MS));
}

/* Proposes a Tick if this node leads and one is due. Returns the milliseconds until the next turn.
 */
static int64_t tick_take_turn(struct node *node)
{
	struct retention_time last;
	int64_t due_ms;
	if (!node_leads(node) || directory_retention(node->directory, &last, &due_ms) != ERR_OK)
		return LOOK_MS;

	int64_t pause_ms = tick_next(last, due_ms, clock_wall_ms());
	if (pause_ms)
		return pause_ms < LOOK_MS ? pause_ms : LOOK_MS;
	return propose_tick(node) == ERR_OK ? BACKLOG_PAUSE_MS : PROPOSAL_MS;
}

static int64_t get_shorter(int64_t a_ms, int64_t b_ms)
{
	return a_ms < b_ms ? a_ms : b_ms;
}

/* Runs each of the reconciler's tasks once, and returns the milliseconds until the next turn. Each
 * task runs even if another has failed, once the cluster has reached the floor. A node that cannot
 * found its cluster may still have to move a member, or to stop because it was removed. */
int64_t reconciler_take_turn(void *context)
{
	struct node *node = context;
	if (!node->is_founded)
		node->is_founded = founding_take_turn(node);

	int64_t pause_ms = gate_take_turn(node);
	if (node->is_below_floor)
		return FOUNDING_RETRY_MS;

	pause_ms = get_shorter(pause_ms, membership_take_turn(node->membership));
	pause_ms = get_shorter(pause_ms, own_keys_take_turn(node));
	pause_ms = get_shorter(pause_ms, tick_take_turn(node));
	return node->is_founded ? pause_ms : get_shorter(pause_ms, FOUNDING_RETRY_MS);
}
