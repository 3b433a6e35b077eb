/* Keeps the clock of retention (store/retention.h) running in an idle cluster, and has expired rows pruned. The leader proposes a Tick only while something
 * waits to expire. */
#pragma once
#include "store/retention.h"

struct node;

#define TICK_INTERVAL_MS (RETENTION_STEP_MS / 2)

/* The ms until the next Tick: 0 for now, RETENTION_NEVER for none. `last` is the last entry's time. Pure. */
int64_t tick_next(struct retention_time last, int64_t due_ms, int64_t wall_ms);
/* The reconciler's part. Returns the ms until its next turn. */
int64_t tick_take_turn(struct node *node);
