/* The reconciler is the thread that makes the changes which no request asks for. It founds the
 * cluster (founding.h), opens the version gate (gate.h), makes the Raft configuration follow the
 * members' records (membership.h), and proposes Tick events. Each of these tasks decides its next
 * step with a pure function. */
#pragma once
#include "store/object/retention.h"

/* Runs each of the reconciler's tasks once, and returns the number of milliseconds until it should
 * be called again. This is the work function of node->reconciler (common/base/routine.h), and
 * `context` is the node. The thread runs only while consensus runs, and is woken when a setting in
 * the directory changes. */
int64_t reconciler_take_turn(void *context);

/* The longest time without a log entry before the leader proposes a Tick event. Destroyed objects
 * and audit records expire by the clock of retention, which advances only with log entries
 * (store/object/retention.h). Ticks keep that clock running in an idle cluster, and cause expired
 * rows to be pruned. The leader proposes them only while something waits to expire. */
#define TICK_INTERVAL_MS (RETENTION_STEP_MS / 2)

/* Returns the number of milliseconds until the leader should propose the next Tick event. 0 means
 * at once, and RETENTION_NEVER means that nothing waits to expire. `last` is the time of the last
 * log entry. `due_ms` is the time of the next expiry on the clock of retention, and `wall_ms` is
 * the present wall clock time. The function is pure. */
int64_t tick_next(struct retention_time last, int64_t due_ms, int64_t wall_ms);
