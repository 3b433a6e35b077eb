/* The checks that keep the records of resident keys valid. They run when an event is applied, so
 * they do not rely on the member that has proposed the change. */
#include "common/base/array.h"
#include "common/cryptoki/key/key_state.h"
#include "common/messages/bytes.h"
#include "common/messages/unpacking.h"
#include "store/object/resident_private.h"
#include <string.h>

/* The attributes that are the same in all resident keys. */
static const struct {
	CK_ATTRIBUTE_TYPE type;
	bool value;
} fixed_attributes[] = {
	{ CKA_TOKEN, true },        { CKA_PRIVATE, true },   { CKA_SENSITIVE, true },
	{ CKA_EXTRACTABLE, false }, { CKA_COPYABLE, false }, { CKA_DESTROYABLE, false },
};

static bool is_same_data(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b)
{
	return bytes_equal((struct bytes){ a->data, a->len }, (struct bytes){ b->data, b->len });
}

enum err resident_read_record(const Craton__Object *object, Craton__ResidentRecord **out)
{
	struct unpacking unpacking;
	*out = NULL;
	if (!object_is_resident(object))
		return ERR_MALFORMED;

	const ProtobufCBinaryData *packed = &object->sealed->wrapped;
	unpacking_begin(&unpacking, SIZE_MAX);
	Craton__ResidentRecord *record = craton__resident_record__unpack(&unpacking.allocator,
	                                                                 packed->len, packed->data);
	if (!record)
		return unpacking.has_no_memory ? ERR_NO_MEMORY : ERR_MALFORMED;

	if (record->identity.len != RESIDENT_IDENTITY_SIZE ||
	    record->n_copies > ATTACH_COPIES_MAX) {
		craton__resident_record__free_unpacked(record, NULL);
		return ERR_MALFORMED;
	}
	*out = record;
	return ERR_OK;
}

bool resident_lists_copy(const Craton__ResidentRecord *record, const ProtobufCBinaryData *id)
{
	for (size_t i = 0; i < record->n_copies; i++)
		if (is_same_data(&record->copies[i], id))
			return true;
	return false;
}

bool resident_attributes_fit(const Craton__ResidentRecord *record,
                             const struct attribute_list *attributes)
{
	for (size_t i = 0; i < COUNT(fixed_attributes); i++) {
		bool value = fixed_attributes[i].value;
		if (attribute_list_bool(attributes, fixed_attributes[i].type, !value) != value)
			return false;
	}

	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (!(record->uses & key_use_flags[i].use) &&
		    attribute_is_true(attributes, key_use_flags[i].type))
			return false;

	CK_OBJECT_CLASS class = attribute_list_ulong(attributes, CKA_CLASS, CKO_DATA);
	return class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
}

bool key_detach_is_well_formed(const Craton__KeyDetach *detach)
{
	if (detach->n_objects == 0 || detach->n_objects > ATTACH_KEYS_MAX)
		return false;

	for (size_t i = 0; i < detach->n_objects; i++) {
		if (detach->objects[i].len != ID_SIZE)
			return false;
		for (size_t j = 0; j < i; j++)
			if (is_same_data(&detach->objects[i], &detach->objects[j]))
				return false;
	}
	return true;
}

/* ---- Attaching */

static bool is_object_of(const Craton__Object *object, uint32_t slot)
{
	struct id id;
	return object_is_well_formed(object, &id) && object->slot == slot;
}

static bool is_valid_copy(const Craton__Object *copy, uint32_t slot,
                          const Craton__ResidentRecord *record)
{
	if (!is_object_of(copy, slot) || object_is_resident(copy))
		return false;

	struct attribute_list attributes = object_list(copy);
	CK_OBJECT_CLASS class = attribute_list_ulong(&attributes, CKA_CLASS, CKO_DATA);
	return (class == CKO_PUBLIC_KEY || class == CKO_CERTIFICATE) &&
	       resident_lists_copy(record, &copy->id);
}

/* Returns ERR_MALFORMED unless the resident key, and the public keys and certificates that come
 * with it (`copies`), may be stored in `slot`. */
static enum err check_attached_key(const Craton__AttachedKey *attached,
                                   const struct slot_record *slot)
{
	Craton__ResidentRecord *record;
	if (!is_object_of(attached->key, slot->slot) || attached->n_copies > ATTACH_COPIES_MAX)
		return ERR_MALFORMED;

	enum err err = resident_read_record(attached->key, &record);
	if (err != ERR_OK)
		return err;

	struct attribute_list attributes = object_list(attached->key);
	bool is_valid = strcmp(record->slot_serial, slot->serial) == 0 &&
	                resident_attributes_fit(record, &attributes);
	for (size_t i = 0; is_valid && i < attached->n_copies; i++)
		is_valid = is_valid_copy(attached->copies[i], slot->slot, record);

	craton__resident_record__free_unpacked(record, NULL);
	return is_valid ? ERR_OK : ERR_MALFORMED;
}

enum err resident_judge_attachment(struct directory *directory, const Craton__KeysAttached *change,
                                   enum outcome *outcome)
{
	struct slot_record slot;
	*outcome = OUTCOME_MALFORMED;
	if (directory->level < RESIDENT_LEVEL || change->n_keys == 0 ||
	    change->n_keys > ATTACH_KEYS_MAX)
		return ERR_OK;

	enum err err = table_slot_read(directory, change->slot, &slot);
	if (err == ERR_NOT_FOUND) {
		*outcome = OUTCOME_NOT_FOUND;
		return ERR_OK;
	}

	for (size_t i = 0; err == ERR_OK && i < change->n_keys; i++)
		err = check_attached_key(change->keys[i], &slot);
	if (err != ERR_OK)
		return err == ERR_MALFORMED ? ERR_OK : err;

	bool is_stale = change->life && change->life != slot.life;
	*outcome = is_stale ? OUTCOME_STALE : OUTCOME_DONE;
	return ERR_OK;
}

/* ---- Changing */

/* Checks the new state `after` of a stored resident key. Returns ERR_MALFORMED if its
 * ResidentRecord has changed, or if that record does not permit its attributes. */
static enum err check_changed_key(struct directory *directory, const struct id *id,
                                  const Craton__Object *after)
{
	struct attribute_list attributes = object_list(after);
	Craton__ResidentRecord *record;
	Craton__Object *before = NULL;

	enum err err = resident_read_record(after, &record);
	if (err == ERR_OK)
		err = table_object_read(directory, after->slot, id, &before);
	if (err == ERR_OK && !is_same_data(&before->sealed->wrapped, &after->sealed->wrapped))
		err = ERR_MALFORMED;
	if (err == ERR_OK && !resident_attributes_fit(record, &attributes))
		err = ERR_MALFORMED;

	craton__object__free_unpacked(before, NULL);
	craton__resident_record__free_unpacked(record, NULL);
	return err;
}

enum err resident_judge_update(struct directory *directory, const struct id *id,
                               const Craton__Object *after, enum outcome *outcome)
{
	bool was_resident = false;
	enum err err = resident_find_key(directory, after->slot, id, &was_resident);
	if (err == ERR_OK && was_resident)
		err = check_changed_key(directory, id, after);
	else if (err == ERR_OK && object_is_resident(after))
		err = ERR_MALFORMED;

	if (err != ERR_MALFORMED)
		return err;
	*outcome = OUTCOME_MALFORMED;
	return ERR_OK;
}
