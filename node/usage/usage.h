/* The records that a node itself adds to the audit trail. They are of two kinds: sums that count
 * the calls of one minute (sums.h), and records of changes that do not go through the Raft log,
 * which wait on disk in the spool (spool.h).
 *
 * A thread proposes a sum when its minute has ended, and a change at once. Each is applied only
 * once, however often it is proposed. Nothing is proposed below the floor. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "node/usage/sums.h"

struct node;
struct usage;

/* Creates the module's state without starting its thread. Returns NULL if memory runs out. */
struct usage *usage_create(struct node *node);

/* Starts the thread that proposes the audit records. Consensus must be running. Returns false if
 * the thread cannot be started. */
bool usage_start(struct usage *usage);

/* Stops the thread, and tries for at most 200 ms to propose all waiting records. Saves the
 * remaining counts in the state folder for the next start. Call this before consensus stops.
 * Accepts NULL. */
void usage_stop(struct usage *usage, deadline_ms deadline);

/* Frees the module's state, after usage_stop. Accepts NULL. */
void usage_destroy(struct usage *usage);

/* ---- Any thread may call the functions below. */

/* Makes the thread look whether it has destructions to confirm (store/object/partition.h). Call
 * this when a setting has changed. Accepts NULL. */
void usage_wake(struct usage *usage);

/* Counts `call` in memory, in the sum for the present minute. Never waits for a disk or for another
 * node. */
void usage_count(struct usage *usage, const struct usage_call *call);

/* Writes the audit record of a change durably to this node's disk, from where the thread proposes
 * it. This needs no majority. `is_limited` and the errors are those of spool_add_change. */
enum err usage_spool_change(struct usage *usage, const struct usage_call *call, const char *label,
                            bool is_limited);

/* Records a change that has been made already, with usage_spool_change. If that write fails, the
 * change is counted in memory like a use of a key. */
void usage_record_change(struct usage *usage, const struct usage_call *call, const char *label);

/* Writes `record` durably to this node's disk, and waits until it is in the trail, which gets one
 * record for each `request`. Returns ERR_TIMEOUT if the record is only on this disk so far, from
 * where the thread proposes it. The other errors are those of spool_add_request. */
enum err usage_commit_change(struct usage *usage, const Craton__AuditRecord *record,
                             const struct id *request, deadline_ms deadline);

/* Proposes all waiting counts and records, and returns when they are applied on this node. Returns
 * ERR_TIMEOUT at the deadline, or at once if no leader is known. Returns ERR_BUSY if the voters'
 * disks are too full, or ERR_IO or ERR_NO_MEMORY. */
enum err usage_flush(struct usage *usage, deadline_ms deadline);

/* Returns the number of sums that wait in memory to be proposed, and the number of calls that were
 * merged into a less detailed sum for lack of room. */
struct sums_totals usage_get_totals(struct usage *usage);
