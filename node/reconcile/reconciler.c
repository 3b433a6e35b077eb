#include "node/reconcile/reconciler.h"
#include "base/routine.h"
#include "node/node.h"
#include "node/reconcile/founding.h"
#include "node/reconcile/gate.h"
#include "node/reconcile/membership.h"
#include <stdlib.h>

#define FOUNDING_RETRY_MS 100

struct reconciler {
	struct node *node;
	struct routine *routine;
	bool is_founded; /* only the thread uses it */
};

static int64_t get_shorter(int64_t a_ms, int64_t b_ms)
{
	return a_ms < b_ms ? a_ms : b_ms;
}

/* No part waits for another: a node that cannot found its cluster may still have to move a member, or to end because it was removed. */
static int64_t take_turn(void *context)
{
	struct reconciler *reconciler = context;
	if (!reconciler->is_founded)
		reconciler->is_founded = founding_take_turn(reconciler->node);
	int64_t pause_ms = gate_take_turn(reconciler->node);
	pause_ms = get_shorter(pause_ms, membership_take_turn(reconciler->node->membership));
	pause_ms = get_shorter(pause_ms, tick_take_turn(reconciler->node));
	return reconciler->is_founded ? pause_ms : get_shorter(pause_ms, FOUNDING_RETRY_MS);
}

struct reconciler *reconciler_create(struct node *node)
{
	struct reconciler *reconciler = calloc(1, sizeof *reconciler);
	if (!reconciler)
		return NULL;
	reconciler->node = node;
	reconciler->routine = routine_create("reconciler", take_turn, reconciler);
	if (reconciler->routine)
		return reconciler;
	free(reconciler);
	return NULL;
}

void reconciler_destroy(struct reconciler *reconciler)
{
	if (reconciler)
		routine_destroy(reconciler->routine);
	free(reconciler);
}

bool reconciler_start(struct reconciler *reconciler)
{
	return routine_start(reconciler->routine);
}

void reconciler_stop(struct reconciler *reconciler)
{
	if (reconciler)
		routine_stop(reconciler->routine);
}

void reconciler_wake(struct reconciler *reconciler)
{
	routine_wake(reconciler->routine);
}
