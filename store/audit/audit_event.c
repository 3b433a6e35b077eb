/* Applies an event together with its audit records. The state that the records need is read before
 * the event is applied, and the records are appended afterwards. */
#include "store/event.h"
#include "store/cluster/members.h"
#include "store/parts.h"

/* ------------------------------------------------------------------ before the event */

enum err audit_read_object(struct event_record *record, uint32_t slot,
                           const ProtobufCBinaryData *id)
{
	struct id parsed;
	if (!id_from_bytes(&parsed, id->data, id->len))
		return ERR_OK;

	enum err err = table_object_read(record->directory, slot, &parsed, &record->before.object);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err read_slot(struct directory *directory, uint32_t slot, struct slot_record *out)
{
	enum err err = table_slot_read(directory, slot, out);
	if (err == ERR_NOT_FOUND)
		*out = (struct slot_record){ .slot = 0 };
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err audit_read_slot(struct event_record *record, uint32_t slot)
{
	return read_slot(record->directory, slot, &record->before.slot);
}

enum err audit_read_member(struct event_record *record, uint64_t id)
{
	struct members members;
	enum err err = members_load(&record->directory->writer, &members);
	if (err != ERR_OK)
		return err;

	for (size_t i = 0; !record->before.member && i < members.count; i++) {
		if (members.list[i]->member->id == id) {
			record->before.member = members.list[i]->member;
			members.list[i]->member = NULL;
		}
	}

	members_finish(&members);
	return ERR_OK;
}

/* ------------------------------------------------------------------ after the event */

static enum err append_record(const struct event_record *record, const char *action, uint32_t slot,
                              const char *label)
{
	struct audit_change change = {
		.action = action, .slot = slot, .label = label, .outcome = record->outcome
	};
	change.detail = record->detail.text + (record->detail.text[0] == ' ');
	return audit_append_change(record->directory, &change);
}

enum err audit_record_named(struct event_record *record, const char *action, const char *label)
{
	return append_record(record, action, 0, label);
}

enum err audit_record_slot(struct event_record *record, const char *action)
{
	struct slot_record slot;
	enum err err = read_slot(record->directory, record->result->slot, &slot);
	if (err != ERR_OK)
		return err;

	const char *label = slot.slot ? slot.label : record->before.slot.label;
	return append_record(record, action, record->result->slot, label);
}

/* Returns the audit trail's word for a refused event, or NULL if the outcome is not recorded as a
 * refusal. OUTCOME_CONFLICT and OUTCOME_STALE are not recorded, because the request is retried.
 * OUTCOME_MALFORMED is not recorded, because the event may lack the fields that a record needs. */
static const char *name_refusal(enum outcome outcome)
{
	if (outcome == OUTCOME_NOT_FOUND)
		return "not-found";
	if (outcome == OUTCOME_LOCKED)
		return "locked";
	if (outcome == OUTCOME_NAME_TAKEN)
		return "name-taken";
	if (outcome == OUTCOME_ID_TAKEN)
		return "id-taken";
	if (outcome == OUTCOME_SOFTWARE_KEY)
		return "software-key";
	if (outcome == OUTCOME_NEEDS_ROOT)
		return "needs-root";
	return outcome == OUTCOME_OVER_QUOTA ? "over-quota" : NULL;
}

bool audit_is_recorded(const Craton__EventSource *source, enum outcome outcome)
{
	return outcome == OUTCOME_DONE ||
	       (source && source->is_authenticated && name_refusal(outcome));
}

enum err audit_apply_event(struct directory *directory, const struct event_kind *kind,
                           const Craton__Event *event, struct request_record *result)
{
	struct event_record record = { .directory = directory,
		                       .result = result,
		                       .before.level = directory->level };

	enum err err = ERR_OK;
	if (kind->read_before && directory->level >= AUDIT_LEVEL)
		err = kind->read_before(&record, event);
	if (err == ERR_OK)
		err = kind->apply(directory, event, result);

	if (err == ERR_OK && kind->record && directory->level >= AUDIT_LEVEL &&
	    audit_is_recorded(event->source, result->outcome)) {
		record.outcome = name_refusal(result->outcome);
		audit_detail_begin(&record.detail);
		err = kind->record(&record, event);
	}

	craton__object__free_unpacked(record.before.object, NULL);
	craton__member__free_unpacked(record.before.member, NULL);
	return err;
}
