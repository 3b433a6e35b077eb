/* A node's own contributions to the audit trail: the sums of calls (sums.h), and changes that do
 * not go through the log (spool.h). A thread proposes a sum when its minute has ended, and a change
 * at once. Each is applied once, however often it is proposed. Nothing is counted or proposed below
 * AUDIT_LEVEL. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "node/usage/sums.h"

struct node;
struct usage;

struct usage *usage_create(struct node *node); /* NULL without memory */
bool usage_start(struct usage *usage); /* after consensus has started; false: there is no thread */
/* Before consensus stops. Ends the thread, tries for a moment to propose all sums, and leaves the
 * rest in the spool. Accepts NULL. */
void usage_stop(struct usage *usage, deadline_ms deadline);
void usage_destroy(struct usage *usage); /* accepts NULL */

/* The rest is for any thread. */

/* Never waits for a disk or another node. */
void usage_count(struct usage *usage, const struct usage_call *call);
/* Writes the record of a change to the node's disk, as spool_add_change does, and needs no
 * majority. Below AUDIT_LEVEL it waits there for the gate. */
enum err usage_spool_change(struct usage *usage, const struct usage_call *call, const char *label,
                            bool is_limited);
/* The same for a change that has been made, from AUDIT_LEVEL on. If the write fails, the change is
 * counted like a use. */
void usage_record_change(struct usage *usage, const struct usage_call *call, const char *label);
/* Proposes all that waits, and returns when it is applied here. ERR_TIMEOUT, at once if no leader
 * is known. ERR_BUSY: a disk is full. ERR_IO, ERR_NO_MEMORY. */
enum err usage_flush(struct usage *usage, deadline_ms deadline);
struct sums_totals usage_get_totals(struct usage *usage);
