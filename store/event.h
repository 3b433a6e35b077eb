/* An event is the content of a log entry: one change to the directory (Event in
 * store/events.proto). This header defines how each kind of event is applied and written to the
 * audit trail.
 *
 * Each field NAME of Event.change needs a `const struct event_kind event_NAME`, defined beside its
 * apply function. The build generates the list of these fields, so a forgotten kind causes a link
 * error. All functions here run on the Raft thread, inside the transaction that applies log
 * entries. */
#pragma once
#include "store/audit.h"

/* The working state for building the audit records of the event that is being applied. */
struct event_record {
	struct directory *directory;

	/* The result that the event's `apply` function has produced. */
	const struct request_record *result;

	/* The audit trail's word for a refusal, such as "not-found". NULL if the event
	 * succeeded. */
	const char *outcome;

	/* The text for the record's detail, to which the event's `record` function adds. */
	struct audit_detail detail;

	/* The state from before the event. The event's `read_before` function fills in the parts
	 * that its audit records need. */
	struct {
		/* The object before the event, or NULL if it was not read or did not exist. */
		Craton__Object *object;

		/* The new version's number if the event would rotate a master key, or else 0. */
		uint32_t rotation;

		/* The slot before the event. All zero if it was not read or did not exist. */
		struct slot_record slot;

		/* The member's record before the event, or NULL if it was not read or did not
		 * exist. */
		Craton__Member *member;

		/* The cluster's level (format version) before the event. This field is always
		 * set. */
		uint32_t level;
	} before;
};

/* Tells whether a kind of event can take something away from a client, such as a key or a login.
 * Raft learns the index of the last such event through machine_ops.revoked. If in doubt, choose
 * EVENT_MAY_REVOKE, which is always safe. */
enum event_revocation { EVENT_MAY_REVOKE, EVENT_REVOKES_NOTHING };

/* The functions that handle one kind of event. Initialise the struct by position, so that a
 * forgotten field is a compile error. The functions return an error only if the disk or the memory
 * fails. */
struct event_kind {
	/* Applies `event` to the tables, and sets record->outcome. On entry the outcome is
	 * OUTCOME_MALFORMED, and record->index is the index of the log entry. Returns ERR_OK also
	 * if the event is refused. */
	enum err (*apply)(struct directory *directory, const Craton__Event *event,
	                  struct request_record *record);

	/* Saves in record->before the state that the audit records need and that `apply` will
	 * overwrite. It runs before `apply` has validated the event, so it must cope with a
	 * malformed event. It is not called below AUDIT_LEVEL. NULL if no earlier state is
	 * needed. */
	enum err (*read_before)(struct event_record *record, const Craton__Event *event);

	/* Appends the event's audit records after `apply`. It is called only if audit_is_recorded
	 * is true for the outcome. NULL if the event has no records, or if `apply` appends them
	 * itself. */
	enum err (*record)(struct event_record *record, const Craton__Event *event);

	/* Tells whether this kind of event can take away something like a key or a login. */
	enum event_revocation revocation;
};

/* Declares event_NAME for each kind of event in the generated list. */
#define EVENT_KIND(CASE, name) extern const struct event_kind event_##name;

#include "store/event_kinds.h"
#undef EVENT_KIND

/* ---- store/audit/audit_event.c */

/* Applies `event` with the functions of `kind`, and appends its audit records in the same
 * transaction. The event's outcome is stored in `result`. Approvals are not checked here. */
enum err audit_apply_event(struct directory *directory, const struct event_kind *kind,
                           const Craton__Event *event, struct request_record *result);

/* Reads the object `id` into record->before.object, for a `read_before` function. The field stays
 * NULL if `id` is malformed or the object does not exist. */
enum err audit_read_object(struct event_record *record, uint32_t slot,
                           const ProtobufCBinaryData *id);

/* Reads `slot` into record->before.slot, for a `read_before` function. The field is all zero if the
 * slot does not exist. */
enum err audit_read_slot(struct event_record *record, uint32_t slot);

/* Reads the member `id` into record->before.member, for a `read_before` function. The field stays
 * NULL if the member has no record. */
enum err audit_read_member(struct event_record *record, uint64_t id);

/* Appends an audit record with `action`, `label`, and the text collected in record->detail. `label`
 * names what was changed, such as a member or a setting, and may be NULL. */
enum err audit_record_named(struct event_record *record, const char *action, const char *label);

/* Appends an audit record with `action` and the text in record->detail, about the slot that the
 * event has changed or created (record->result->slot). The record has the slot's label. If the
 * event removed the slot, it has the label that audit_read_slot saved. */
enum err audit_record_slot(struct event_record *record, const char *action);

/* ---- store/audit/audit_objects.c */

/* Appends one audit record for each object of an ObjectCreated event. */
enum err audit_record_creation(struct event_record *record, const Craton__Event *event);

/* Appends the audit record of an ObjectUpdated event. The record names the changed attributes, and
 * gives the old label and CKA_ID if those changed. */
enum err audit_record_update(struct event_record *record, const Craton__Event *event);
