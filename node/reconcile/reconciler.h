/* The thread that makes the changes which no request asks for: it founds the cluster (founding.h),
 * opens the version gate (gate.h), and makes the Raft configuration follow the members' records
 * (membership.h). Each of the three decides its next step with a pure function. */
#pragma once
#include "store/retention.h"

/* The work of node->reconciler (common/base/routine.h), whose context is the node. It runs from
 * when consensus has started until before it stops, and is woken when a setting of the directory
 * has changed. */
int64_t reconciler_take_turn(void *context);

/* Keeps the clock of retention (store/retention.h) running in an idle cluster, and has expired rows
 * pruned. The leader proposes a Tick only while something waits to expire. */
#define TICK_INTERVAL_MS (RETENTION_STEP_MS / 2)

/* The ms until the next Tick: 0 for now, RETENTION_NEVER for none. `last` is the last entry's time.
 * Pure. */
int64_t tick_next(struct retention_time last, int64_t due_ms, int64_t wall_ms);
