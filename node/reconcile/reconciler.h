/* The thread that makes the changes which no request asks for: it founds the cluster (founding.h), opens the version gate (gate.h), and makes the Raft
 * configuration follow the members' records (membership.h). Each of the three decides its next step with a pure function. */
#pragma once
#include "store/retention.h"
#include <stdbool.h>

struct node;
struct reconciler;

struct reconciler *reconciler_create(struct node *node); /* NULL without memory */
void reconciler_destroy(struct reconciler *reconciler);  /* accepts NULL */
/* The thread runs from when consensus has started until before it stops. False: there is no thread. */
bool reconciler_start(struct reconciler *reconciler);
void reconciler_stop(struct reconciler *reconciler); /* accepts NULL, and one that was not started */
/* A setting of the directory has changed. From any thread. */
void reconciler_wake(struct reconciler *reconciler);

/* Keeps the clock of retention (store/retention.h) running in an idle cluster, and has expired rows pruned. The leader proposes a Tick only while something
 * waits to expire. */
struct node;

#define TICK_INTERVAL_MS (RETENTION_STEP_MS / 2)

/* The ms until the next Tick: 0 for now, RETENTION_NEVER for none. `last` is the last entry's time. Pure. */
int64_t tick_next(struct retention_time last, int64_t due_ms, int64_t wall_ms);
/* The reconciler's part. Returns the ms until its next turn. */
int64_t tick_take_turn(struct node *node);
