/* The audit trail as the rest of store/ uses it (store/audit.h has the appending). The writer's
 * thread, unless a database is given. */
#pragma once
#include "store/audit.h"

/* ---- audit_trail.c */

/* From the file, as directory_take_level. */
enum err directory_take_audit(struct directory *directory);
void audit_begin_entry(struct directory *directory, uint64_t index);
/* After a setting was written: takes over audit-size and audit-retention. */
enum err audit_take_setting(struct directory *directory, const char *name);
/* After each event: prunes by age, by the setting's size and by the event's view of the disks. The
 * work is bounded by what the entry appended. */
enum err audit_prune_chains(struct directory *directory, const Craton__DiskSpace *disk);
/* Lowers *due_ms to the time on the clock of retention at which the next record is to be pruned. */
enum err audit_lower_due_time(struct database *database, int64_t now_ms, int64_t *due_ms);

/* ---- audit_objects.c */

/* Appends `action` with `detail` for each object that the table has under this slot. */
enum err audit_record_slot_objects(struct directory *directory, uint32_t slot, const char *action,
                                   const char *detail);
