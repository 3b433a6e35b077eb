/* Maintenance of the audit trail, for the other files of store/: loading its state, and keeping it
 * within its limits. store/audit.h has the functions that append records. A function that takes a
 * `struct directory` may be called only by the thread that writes the directory. */
#pragma once
#include "store/audit.h"

/* ---- store/audit/audit_trail.c */

/* Loads the ends of both audit chains and the trail's limits from the database into
 * directory->audit. It is part of directory_take_state. */
enum err directory_take_audit(struct directory *directory);

/* Prepares the audit trail for the log entry `index`. It must be called before that entry appends
 * any record. */
void audit_begin_entry(struct directory *directory, uint64_t index);

/* Must be called after the setting `name` was written. If that is audit-size or audit-retention,
 * the trail takes over the new limit. A lower limit waits for AUDIT_HOLD_MS, unless it was set on a
 * node's Unix socket. Other settings are ignored. */
enum err audit_take_setting(struct directory *directory, const char *name);

/* Prunes the oldest audit records that exceed audit-retention, audit-size, or the trail's share of
 * the disk. It is called after each event. `disk` is the disk space as the proposing node saw it,
 * or NULL. One call prunes at most a fixed amount plus a multiple of what the entry appended. */
enum err audit_prune_chains(struct directory *directory, const Craton__DiskSpace *disk);

/* Finds the next time at which an audit record has to be pruned, or a lowered limit takes effect.
 * Stores that time in *due_ms if it is earlier than the value there. `now_ms` and *due_ms are on
 * the retention clock (store/object/retention.h). */
enum err audit_lower_due_time(struct database *database, int64_t now_ms, int64_t *due_ms);

/* ---- store/audit/audit_objects.c */

/* Appends one audit record with `action` and `detail` for each object that is stored under `slot`.
 * This lists the keys that are affected when a whole slot is destroyed or undeleted. */
enum err audit_record_slot_objects(struct directory *directory, uint32_t slot, const char *action,
                                   const char *detail);
