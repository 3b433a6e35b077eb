/* The kinds of event. Each field NAME of Event.change (store/events.proto) needs a `const struct
 * event_kind event_NAME`, beside its apply function. The list of fields is generated, so a
 * forgotten kind does not link. Raft thread, inside a batch. */
#pragma once
#include "store/audit.h"

/* The audit record of the event that is being applied, while it is put together. */
struct event_record {
	struct directory *directory;
	const struct request_record *result;
	const char *outcome; /* NULL: it was done */
	struct audit_detail detail;
	struct { /* the state that the event replaces, as far as read_before has read it */
		Craton__Object *object;
		struct slot_record slot; /* zero if there is none */
		Craton__Member *member;
		uint32_t level; /* always set */
	} before;
};

/* For machine_ops.revoked. EVENT_MAY_REVOKE is the safe answer. */
enum event_revocation { EVENT_MAY_REVOKE, EVENT_REVOKES_NOTHING };

/* Initialise it by position, so that a forgotten field does not compile. An error of a function is
 * the disk's or the memory's. */
struct event_kind {
	/* Changes the rows, and sets record->outcome, which is OUTCOME_MALFORMED before.
	 * record->index is the entry's. ERR_OK whatever the outcome. */
	enum err (*apply)(struct directory *directory, const Craton__Event *event,
	                  struct request_record *record);
	/* Runs before `apply`, from AUDIT_LEVEL on, so also for a malformed event. NULL: the
	 * records need nothing of the earlier state. */
	enum err (*read_before)(struct event_record *record, const Craton__Event *event);
	/* Appends the audit records, if audit_is_recorded. NULL: there are none, or `apply` appends
	 * them. */
	enum err (*record)(struct event_record *record, const Craton__Event *event);
	enum event_revocation revocation;
};

#define EVENT_KIND(CASE, name) extern const struct event_kind event_##name;
#include "store/event_kinds.h"
#undef EVENT_KIND

/* ---- audit_event.c */

/* Applies the event, and appends its records in the same transaction. */
enum err audit_apply_event(struct directory *directory, const struct event_kind *kind,
                           const Craton__Event *event, struct request_record *result);
/* For read_before. Each leaves its part of record->before empty if there is no such row. */
enum err audit_read_object(struct event_record *record, uint32_t slot,
                           const ProtobufCBinaryData *id);
enum err audit_read_slot(struct event_record *record, uint32_t slot);
enum err audit_read_member(struct event_record *record, uint64_t id);
/* Appends a record with the detail so far. `label` may be NULL. */
enum err audit_record_named(struct event_record *record, const char *action, const char *label);
/* The same about the slot that `apply` has found or made, with its label; for a removed slot, that
 * of audit_read_slot. */
enum err audit_record_slot(struct event_record *record, const char *action);

/* ---- audit_objects.c */

enum err audit_record_creation(struct event_record *record, const Craton__Event *event);
enum err audit_record_update(struct event_record *record, const Craton__Event *event);
