/* The audit records for changes of token objects. A record names the changed attributes, but omits
 * their values. The exceptions are the label, the CKA_ID, a master key's rotation settings, and the
 * state, group and identifier of a KMIP object. */
#include "common/audit/claim.h"
#include "common/base/array.h"
#include "store/audit/audit_trail.h"
#include "store/event.h"
#include "store/parts.h"
#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/messages/bytes.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NAMED(type) { type, #type }

/* The names of the attributes that C_SetAttributeValue can change. An audit record gives any other
 * attribute as a number. */
static const struct {
	CK_ATTRIBUTE_TYPE type;
	const char *name;
} attribute_names[] = {
	NAMED(CKA_LABEL),
	NAMED(CKA_ID),
	NAMED(CKA_APPLICATION),
	NAMED(CKA_OBJECT_ID),
	NAMED(CKA_VALUE),
	NAMED(CKA_SUBJECT),
	NAMED(CKA_ISSUER),
	NAMED(CKA_SERIAL_NUMBER),
	NAMED(CKA_START_DATE),
	NAMED(CKA_END_DATE),
	NAMED(CKA_TRUSTED),
	NAMED(CKA_SENSITIVE),
	NAMED(CKA_EXTRACTABLE),
	NAMED(CKA_ENCRYPT),
	NAMED(CKA_DECRYPT),
	NAMED(CKA_SIGN),
	NAMED(CKA_SIGN_RECOVER),
	NAMED(CKA_VERIFY),
	NAMED(CKA_VERIFY_RECOVER),
	NAMED(CKA_WRAP),
	NAMED(CKA_UNWRAP),
	NAMED(CKA_DERIVE),
	NAMED(CKA_WRAP_WITH_TRUSTED),
	NAMED(CKA_MODIFIABLE),
	NAMED(CKA_COPYABLE),
	NAMED(CKA_DESTROYABLE),
	NAMED(CKA_PUBLIC_KEY_INFO),
	NAMED(CKA_CHECK_VALUE),
	NAMED(CKA_ALWAYS_AUTHENTICATE),
	NAMED(CKA_ALLOWED_MECHANISMS),
	NAMED(CKA_ENCAPSULATE),
	NAMED(CKA_DECAPSULATE),
	NAMED(CKA_CRATON_KMIP),
	NAMED(CKA_CRATON_ROTATE_AFTER),
};

static uint64_t get_class(const Craton__Object *object)
{
	struct attribute_list attributes = object_list(object);
	return attribute_list_ulong(&attributes, CKA_CLASS, CKO_VENDOR_DEFINED);
}

enum err audit_record_creation(struct event_record *record, const Craton__Event *event)
{
	const Craton__EventSource *source = record->directory->source;
	const char *action = source && source->action[0] ? source->action : "object.create";
	struct audit_change change = { .action = action, .outcome = record->outcome };

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < event->object_created->n_objects; i++) {
		struct audit_detail detail;
		change.object = event->object_created->objects[i];
		change.detail = audit_describe_class(get_class(change.object));
		if (source && source->detail[0]) {
			audit_detail_begin(&detail);
			audit_detail_add(&detail, "%s %s", change.detail, source->detail);
			change.detail = detail.text;
		}

		err = audit_append_change(record->directory, &change);
	}
	return err;
}

/* ------------------------------------------------------------------ changes */

static bool is_same_bytes(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b)
{
	return a->len == b->len && (!a->len || memcmp(a->data, b->data, a->len) == 0);
}

static void add_attribute_name(struct audit_detail *detail, uint64_t type)
{
	audit_detail_add(detail, "%s", detail->size ? "," : "attributes=");

	for (size_t i = 0; i < COUNT(attribute_names); i++) {
		if (attribute_names[i].type == type) {
			audit_detail_add(detail, "%s", attribute_names[i].name);
			return;
		}
	}
	audit_detail_add(detail, "0x%" PRIx64, type);
}

static bool has_changed(const struct attribute_list *before, const struct attribute_list *after,
                        CK_ATTRIBUTE_TYPE type)
{
	const Craton__Attribute *old = attribute_list_get(before, type);
	const Craton__Attribute *now = attribute_list_get(after, type);
	if (!old || !now)
		return old != now;
	return !is_same_bytes(&old->value, &now->value);
}

static void add_changed_names(struct audit_detail *detail, const Craton__Object *before,
                              const Craton__Object *after)
{
	struct attribute_list old = object_list(before);
	struct attribute_list now = object_list(after);

	for (size_t i = 0; i < now.count; i++)
		if (has_changed(&old, &now, now.items[i]->type))
			add_attribute_name(detail, now.items[i]->type);
	for (size_t i = 0; i < old.count; i++)
		if (!attribute_list_get(&now, old.items[i]->type))
			add_attribute_name(detail, old.items[i]->type);

	if (get_class(after) == CKO_DATA && before->sealed && after->sealed &&
	    !is_same_bytes(&before->sealed->wrapped, &after->sealed->wrapped))
		add_attribute_name(detail, CKA_VALUE);
}

/* Adds the object's new KMIP state to the record, if the stored state has changed. A state that
 * changes only because a date passes is not stored, and so is not recorded. */
static void add_kmip_state(struct event_record *record, const Craton__Object *before,
                           const Craton__Object *after)
{
	struct attribute_list old = object_list(before);
	struct attribute_list now = object_list(after);
	if (record->directory->level < KMIP_LEVEL)
		return;

	struct kmip_head old_head, head;
	if (!kmip_head_of_object(&old, &old_head) || !kmip_head_of_object(&now, &head))
		return;

	if (head.state != old_head.state)
		audit_detail_add(&record->detail, " kmip-state=%s", kmip_state_name(head.state));
}

static void add_kmip_owners(struct event_record *record, const Craton__Object *before,
                            const Craton__Object *after)
{
	struct attribute_list old = object_list(before);
	struct attribute_list now = object_list(after);
	struct bytes old_owner = kmip_owner_of_object(&old);
	struct bytes owner = kmip_owner_of_object(&now);
	if (record->directory->level < KMIP_EXTENDED_LEVEL || bytes_equal(owner, old_owner))
		return;

	audit_detail_add_word(&record->detail, "kmip-group", owner);
	if (old_owner.size)
		audit_detail_add_word(&record->detail, "old-kmip-group", old_owner);
}

static void add_period(struct audit_detail *detail, const Craton__Object *before,
                       const Craton__Object *after)
{
	struct attribute_list old = object_list(before);
	struct attribute_list now = object_list(after);
	if (key_refuses_rotation(&now) != key_refuses_rotation(&old))
		audit_detail_add(detail, " rotation=%s",
		                 key_refuses_rotation(&now) ? "refuse" : "allow");

	uint64_t period_s = key_period_get(&now);
	if (period_s == key_period_get(&old))
		return;

	if (period_s)
		audit_detail_add(detail, " rotate-after=%" PRIu64 "s", period_s);
	else
		audit_detail_add(detail, " rotate-after=never");
}

/* Adds the object's former CKA_ID and label to the record, if they have changed. The label comes
 * last, because it may contain blanks. */
static void add_old_names(struct audit_detail *detail, const Craton__Object *before,
                          const Craton__Object *after)
{
	struct attribute_list old = object_list(before);
	struct attribute_list now = object_list(after);
	const Craton__Attribute *id = attribute_list_get(&old, CKA_ID);
	const Craton__Attribute *label = attribute_list_get(&old, CKA_LABEL);
	uint8_t bounded[AUDIT_KEY_ID_SIZE_MAX];
	char text[AUDIT_NAME_SIZE];

	if (id && has_changed(&old, &now, CKA_ID))
		audit_detail_add_hex(detail, " old-id=", bounded,
		                     audit_bound_key_id(bounded, id->value.data, id->value.len));

	if (label && has_changed(&old, &now, CKA_LABEL)) {
		audit_escape_text(text, sizeof text, label->value.data, label->value.len);
		audit_detail_add(detail, " old-label=%s", text);
	}
}

/* Appends a "key.rotate" record if this update has put a new version of a master key into use. Only
 * one update can do that for each version, so there is one record even if several rotations race or
 * are repeated. */
static enum err record_rotation(const struct event_record *record, const Craton__Object *version)
{
	if (record->outcome || !record->before.rotation)
		return ERR_OK;

	struct audit_detail detail;
	audit_detail_begin(&detail);
	audit_detail_add(&detail, "version=%" PRIu32, record->before.rotation);

	struct audit_change change = { .action = "key.rotate",
		                       .object = version,
		                       .detail = detail.text };
	return audit_append_change(record->directory, &change);
}

enum err audit_record_update(struct event_record *record, const Craton__Event *event)
{
	const Craton__Object *before = record->before.object;
	const Craton__Object *after = event->object_updated->object;
	if (before) {
		add_changed_names(&record->detail, before, after);
		if (!record->outcome) {
			add_kmip_state(record, before, after);
			add_kmip_owners(record, before, after);
			add_period(&record->detail, before, after);
			add_old_names(&record->detail, before, after);
		}
	}

	struct audit_change change = { .action = "object.change",
		                       .object = record->outcome && before ? before : after,
		                       .detail = record->detail.text,
		                       .outcome = record->outcome };
	enum err err = audit_append_change(record->directory, &change);
	return err == ERR_OK ? record_rotation(record, after) : err;
}

/* ------------------------------------------------------------------ all objects of a slot */

enum err audit_record_slot_objects(struct directory *directory, uint32_t slot, const char *action,
                                   const char *detail)
{
	if (directory->level < AUDIT_LEVEL)
		return ERR_OK;

	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, OBJECTS_FROM, SQL_INT(slot),
	                                        SQL_BLOB(NULL, 0));
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = database_step(&directory->writer, statement);
		if (err != ERR_OK)
			break;

		Craton__Object *object = column_unpack(statement, 1, &craton__object__descriptor);
		struct audit_change change = { .action = action,
			                       .object = object,
			                       .detail = detail };
		if (object)
			err = audit_append_change(directory, &change);
		else
			err = ERR_NO_MEMORY;
		craton__object__free_unpacked(object, NULL);
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}
