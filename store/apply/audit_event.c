/* The audit records of each kind of event. */
#include "store/apply/audit_trail.h"
#include "store/members.h"
#include "store/parts.h"
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* The record of the event that was just applied, while it is put together. */
struct event_record {
	struct directory *directory;
	const struct audit_before *before;
	struct audit_change change;
	struct audit_detail detail;
};

/* ------------------------------------------------------------------ before the event */

static enum err read_object(struct directory *directory, uint32_t slot, const ProtobufCBinaryData *bytes, Craton__Object **out)
{
	struct id id;
	enum err err = id_from_bytes(&id, bytes->data, bytes->len) ? table_object_read(directory, slot, &id, out) : ERR_OK;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* *out stays NULL if there is no such member. */
static enum err read_member(struct directory *directory, uint64_t id, Craton__Member **out)
{
	struct members members;
	enum err err = members_load(&directory->writer, &members);
	if (err != ERR_OK)
		return err;
	for (size_t i = 0; !*out && i < members.count; i++) {
		if (members.list[i]->member->id == id) {
			*out = members.list[i]->member;
			members.list[i]->member = NULL;
		}
	}
	members_release(&members);
	return ERR_OK;
}

static enum err read_labelling_member(struct directory *directory, const char *name, Craton__Member **out)
{
	const struct setting_type *type = setting_type_find(name);
	return type->audit->label == SETTING_LABEL_MEMBER ? read_member(directory, strtoull(name + strlen(type->name), NULL, 10), out) : ERR_OK;
}

static enum err read_slot(struct directory *directory, uint32_t slot, struct slot_record *out)
{
	enum err err = table_slot_read(directory, slot, out);
	if (err == ERR_NOT_FOUND)
		*out = (struct slot_record){ .slot = 0 };
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err audit_read_before(struct directory *directory, const Craton__Event *event, struct audit_before *out)
{
	*out = (struct audit_before){ .level = directory->level };
	if (directory->level < AUDIT_LEVEL)
		return ERR_OK;
	switch (event->change_case) {
	case CRATON__EVENT__CHANGE_OBJECT_UPDATED:
		if (!event->object_updated->object)
			return ERR_OK;
		return read_object(directory, event->object_updated->object->slot, &event->object_updated->object->id, &out->object);
	case CRATON__EVENT__CHANGE_OBJECT_DESTROYED:
		return read_object(directory, event->object_destroyed->slot, &event->object_destroyed->id, &out->object);
	case CRATON__EVENT__CHANGE_SLOT_REMOVED:
		return read_slot(directory, event->slot_removed->slot, &out->slot);
	case CRATON__EVENT__CHANGE_TOKEN_INITIALISED:
		return read_slot(directory, event->token_initialised->slot, &out->slot);
	case CRATON__EVENT__CHANGE_MEMBER_CHANGED:
		return event->member_changed->member ? read_member(directory, event->member_changed->member->id, &out->member) : ERR_OK;
	case CRATON__EVENT__CHANGE_SETTING_CHANGED:
		return read_labelling_member(directory, event->setting_changed->name, &out->member);
	/* Their records need nothing of the earlier state. */
	case CRATON__EVENT__CHANGE_OBJECT_CREATED:
	case CRATON__EVENT__CHANGE_SLOT_CREATED:
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_SET:
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED:
	case CRATON__EVENT__CHANGE_SLOT_UNLOCKED:
	case CRATON__EVENT__CHANGE_SLOT_LOGGED_OUT:
	case CRATON__EVENT__CHANGE_SLOT_SET:
	case CRATON__EVENT__CHANGE_PIN_SET:
	case CRATON__EVENT__CHANGE_LOGIN_FAILED:
	case CRATON__EVENT__CHANGE_LOGIN_SUCCEEDED:
	case CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED:
	case CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED:
	case CRATON__EVENT__CHANGE_USAGE_COUNTED:
	case CRATON__EVENT__CHANGE_TICK:
	case CRATON__EVENT__CHANGE_UNDELETE:
	case CRATON__EVENT__CHANGE_PURGE:
	case CRATON__EVENT__CHANGE__NOT_SET:
	case INT_MAX:
		break;
	}
	return ERR_OK;
}

void audit_before_finish(struct audit_before *before)
{
	craton__object__free_unpacked(before->object, NULL);
	craton__member__free_unpacked(before->member, NULL);
}

/* ------------------------------------------------------------------ objects and slots */

static enum err append_record(struct event_record *record, const char *action, const char *label)
{
	struct audit_change change = record->change;
	change.action = action;
	change.label = label;
	change.detail = record->detail.text + (record->detail.text[0] == ' ');
	return audit_append_change(record->directory, &change);
}

static enum err record_destruction(struct event_record *record, const Craton__ObjectDestroyed *event)
{
	Craton__Object missing = CRATON__OBJECT__INIT;
	missing.slot = event->slot;
	missing.id = event->id;
	struct audit_change change = { .action = "object.destroy", .object = record->before->object ? record->before->object : &missing,
	                               .outcome = record->change.outcome };
	return audit_append_change(record->directory, &change);
}

/* A slot's record has the slot's label; that of a removed slot its last one. */
static enum err record_slot(struct event_record *record, const char *action, uint32_t id)
{
	struct slot_record slot;
	enum err err = read_slot(record->directory, id, &slot);
	record->change.slot = id;
	return err == ERR_OK ? append_record(record, action, slot.slot ? slot.label : record->before->slot.label) : err;
}

static enum err record_access_list(struct event_record *record, const char *action, uint32_t slot, char *const *names, size_t count)
{
	audit_detail_add(&record->detail, "allowed=%s", count ? "" : "all");
	for (size_t i = 0; i < count; i++)
		audit_detail_add(&record->detail, "%s%s", i ? "," : "", names[i]);
	return record_slot(record, action, slot);
}

static enum err record_access_edit(struct event_record *record, const Craton__SlotAccessEdit *event)
{
	audit_detail_add(&record->detail, "%s=%s", event->is_removed ? "removed" : "added", event->name);
	return record_slot(record, "slot.access", event->slot);
}

static enum err record_limits(struct event_record *record, const Craton__SlotSet *event)
{
	if (event->sets_objects_max)
		audit_detail_add(&record->detail, " objects-max=%" PRIu64, event->objects_max);
	if (event->sets_bytes_max)
		audit_detail_add(&record->detail, " bytes-max=%" PRIu64, event->bytes_max);
	if (event->sets_requires_login)
		audit_detail_add(&record->detail, " requires-login=%s", event->requires_login ? "yes" : "no");
	return record_slot(record, "slot.set", event->slot);
}

static enum err record_initialisation(struct event_record *record, const Craton__TokenInitialised *event)
{
	if (!record->change.outcome && strcmp(record->before->slot.label, event->label) != 0)
		audit_detail_add(&record->detail, "old-label=%s", record->before->slot.label);
	return record_slot(record, "slot.init", event->slot);
}

static enum err record_pin(struct event_record *record, const Craton__PinSet *event)
{
	bool is_of_user = event->role == CRATON__ROLE__ROLE_USER;
	audit_detail_add(&record->detail, "role=%s", is_of_user ? "user" : "so");
	return record_slot(record, is_of_user && event->by_so ? "pin.init" : "pin.set", event->slot);
}

/* ------------------------------------------------------------------ the cluster */

static enum err record_gate(struct event_record *record)
{
	if (record->directory->level == record->before->level)
		return ERR_OK;
	audit_detail_add(&record->detail, "level=%u", record->directory->level);
	return append_record(record, "cluster.upgrade", NULL);
}

static enum err record_by_type(struct event_record *record, const Craton__SettingChanged *change)
{
	const struct setting_type *type = setting_type_find(change->name);
	const struct setting_audit *audit = type->audit;
	const char *labels[] = {
		[SETTING_LABEL_NAME] = change->name,
		[SETTING_LABEL_KEY] = change->name + strlen(type->name),
		[SETTING_LABEL_MEMBER] = record->before->member ? record->before->member->name : change->name,
		[SETTING_LABEL_NONE] = NULL,
	};
	if (audit->value_name) {
		char text[AUDIT_NAME_SIZE];
		audit_escape_text(text, sizeof text, change->value.data, change->value.len);
		audit_detail_add(&record->detail, "%s=%s", audit->value_name, text);
	}
	return append_record(record, audit->removal && !change->value.len ? audit->removal : audit->action, labels[audit->label]);
}

/* A setting without a source is the nodes' own bookkeeping. */
static enum err record_setting(struct event_record *record, const Craton__SettingChanged *event)
{
	const Craton__EventSource *source = record->directory->source;
	if (strcmp(event->name, SETTING_LEVEL) == 0)
		return record_gate(record);
	if (!source)
		return ERR_OK;
	if (source->action[0]) {
		audit_detail_add(&record->detail, "%s", source->detail);
		return append_record(record, source->action, NULL);
	}
	return record_by_type(record, event);
}

/* NULL: a node has written a founder's record, or announced its own address for clients. */
static const char *name_member_change(const Craton__Member *before, const Craton__Member *after)
{
	if (member_is_removed(after))
		return "member.remove";
	if (!before)
		return after->id ? NULL : "member.add";
	if (after->stage != before->stage)
		return "member.admit";
	if (after->learner != before->learner)
		return after->learner ? "member.set" : "member.promote";
	return strcmp(after->address, before->address) != 0 ? "member.move" : NULL;
}

static enum err record_member(struct event_record *record, const Craton__Member *member)
{
	const char *action = name_member_change(record->before->member, member);
	if (!action && !record->directory->source)
		return ERR_OK;
	audit_detail_add(&record->detail, "address=%s learner=%s", member->address, member->learner ? "yes" : "no");
	return append_record(record, action ? action : "member.set", member->name);
}

static enum err record_certificates(struct event_record *record, const char *action, Craton__CertificateInfo *const *list, size_t count)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		audit_detail_begin(&record->detail);
		if (list[i]->key.len)
			audit_detail_add_hex(&record->detail, "key=", list[i]->key.data, list[i]->key.len);
		if (list[i]->serial.len)
			audit_detail_add_hex(&record->detail, " serial=", list[i]->serial.data, list[i]->serial.len);
		err = append_record(record, action, list[i]->identity);
	}
	return err;
}

/* ------------------------------------------------------------------ all events */

/* The switch has no default, so that a new kind of event does not compile without a case. */
static enum err record_change(struct event_record *record, const Craton__Event *event, uint32_t new_slot)
{
	switch (event->change_case) {
	case CRATON__EVENT__CHANGE_OBJECT_CREATED:
		return audit_record_creation(record->directory, event->object_created, record->change.outcome);
	case CRATON__EVENT__CHANGE_OBJECT_UPDATED:
		return audit_record_update(record->directory, record->before->object, event->object_updated->object, record->change.outcome);
	case CRATON__EVENT__CHANGE_OBJECT_DESTROYED:
		return record_destruction(record, event->object_destroyed);
	case CRATON__EVENT__CHANGE_SLOT_CREATED:
		return record_access_list(record, "slot.create", new_slot, event->slot_created->allowed, event->slot_created->n_allowed);
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_SET:
		return record_access_list(record, "slot.access", event->slot_access_set->slot, event->slot_access_set->allowed, event->slot_access_set->n_allowed);
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED:
		return record_access_edit(record, event->slot_access_edited);
	case CRATON__EVENT__CHANGE_SLOT_REMOVED:
		return record_slot(record, "slot.remove", event->slot_removed->slot);
	case CRATON__EVENT__CHANGE_TOKEN_INITIALISED:
		return record_initialisation(record, event->token_initialised);
	case CRATON__EVENT__CHANGE_PIN_SET:
		return record_pin(record, event->pin_set);
	case CRATON__EVENT__CHANGE_SLOT_UNLOCKED:
		return record_slot(record, "slot.unlock", event->slot_unlocked->slot);
	case CRATON__EVENT__CHANGE_SLOT_LOGGED_OUT:
		return record_slot(record, "slot.logout", event->slot_logged_out->slot);
	case CRATON__EVENT__CHANGE_SLOT_SET:
		return record_limits(record, event->slot_set);
	case CRATON__EVENT__CHANGE_SETTING_CHANGED:
		return record_setting(record, event->setting_changed);
	case CRATON__EVENT__CHANGE_MEMBER_CHANGED:
		return record_member(record, event->member_changed->member);
	case CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED:
		return record_certificates(record, "certificate.record", &event->certificate_recorded, 1);
	case CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED:
		return record_certificates(record, "certificate.revoke", event->certificates_revoked->targets, event->certificates_revoked->n_targets);
	/* Logins are counted in the chain of uses. */
	case CRATON__EVENT__CHANGE_LOGIN_FAILED:
	case CRATON__EVENT__CHANGE_LOGIN_SUCCEEDED:
	/* Their apply functions append the records. */
	case CRATON__EVENT__CHANGE_USAGE_COUNTED:
	case CRATON__EVENT__CHANGE_TICK:
	case CRATON__EVENT__CHANGE_UNDELETE:
	case CRATON__EVENT__CHANGE_PURGE:
	/* Not events. */
	case CRATON__EVENT__CHANGE__NOT_SET:
	case INT_MAX: /* protobuf-c's last value of each enum */
		break;
	}
	return ERR_OK;
}

/* NULL for the outcomes that are no refusal: a conflict or a stale event is retried, and a malformed one may lack any field. */
static const char *name_refusal(enum outcome outcome)
{
	if (outcome == OUTCOME_NOT_FOUND)
		return "not-found";
	if (outcome == OUTCOME_LOCKED)
		return "locked";
	return outcome == OUTCOME_OVER_QUOTA ? "over-quota" : NULL;
}

bool audit_is_recorded(const Craton__EventSource *source, enum outcome outcome)
{
	return outcome == OUTCOME_DONE || (source && source->is_authenticated && name_refusal(outcome));
}

enum err audit_record_event(struct directory *directory, const Craton__Event *event, const struct audit_before *before, const struct request_record *record)
{
	struct event_record made;
	if (directory->level < AUDIT_LEVEL || !audit_is_recorded(event->source, record->outcome))
		return ERR_OK;
	made.directory = directory;
	made.before = before;
	made.change = (struct audit_change){ .outcome = name_refusal(record->outcome) };
	audit_detail_begin(&made.detail);
	return record_change(&made, event, record->slot);
}
