/* The audit trail as the rest of store/ uses it (store/audit.h has the appending). The writer's thread, unless a database is given. */
#pragma once
#include "store/audit.h"

/* ---- audit_trail.c */

/* From the file, as directory_take_level. */
enum err directory_take_audit(struct directory *directory);
void audit_begin_entry(struct directory *directory, uint64_t index);
/* After a setting was written: takes over audit-size and audit-retention. */
enum err audit_take_setting(struct directory *directory, const char *name);
/* After each event: prunes by age, by the setting's size and by the event's view of the disks. The work is bounded by what the entry appended. */
enum err audit_prune_chains(struct directory *directory, const Craton__DiskSpace *disk);
/* Lowers *due_ms to the time on the clock of retention at which the next record is to be pruned. */
enum err audit_lower_due_time(struct database *database, int64_t now_ms, int64_t *due_ms);

/* ---- audit_event.c */

/* The state that an event replaces, as far as its records need it. */
struct audit_before {
	Craton__Object *object;
	struct slot_record slot; /* zero if there is none */
	Craton__Member *member;
	uint32_t level;
};
/* Before and after an event's apply function. audit_before_finish follows in any case. */
enum err audit_read_before(struct directory *directory, const Craton__Event *event, struct audit_before *out);
enum err audit_record_event(struct directory *directory, const Craton__Event *event, const struct audit_before *before, const struct request_record *record);
void audit_before_finish(struct audit_before *before);

/* ---- audit_objects.c */

enum err audit_record_creation(struct directory *directory, const Craton__ObjectCreated *event, const char *outcome);
enum err audit_record_update(struct directory *directory, const Craton__Object *before, const Craton__Object *after, const char *outcome);
/* Appends `action` with `detail` for each object that the table has under this slot. */
enum err audit_record_slot_objects(struct directory *directory, uint32_t slot, const char *action, const char *detail);
