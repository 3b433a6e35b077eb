/* The events that attach resident keys to a slot, and detach them. A resident key stays in its
 * owner's tokens, and the directory only describes it. A *copy* is a public key or a certificate
 * that was copied into the directory with such a key. Several keys may share one copy. */
#include "common/base/array.h"
#include "store/event.h"
#include "store/object/resident_private.h"
#include "store/sql/search.h"
#include <stdlib.h>
#include <string.h>

/* Appends an audit record about `object`. That is either a resident key, or a public key or
 * certificate that was copied into the directory with such a key. For a copied object, `cause` is
 * the action on the key ("key.attach" or "key.detach"). For a key it is NULL. */
static enum err record_object(struct directory *directory, const char *action,
                              const Craton__Object *object, const char *cause)
{
	struct attribute_list attributes = object_list(object);
	struct audit_detail detail;
	Craton__ResidentRecord *record;
	if (resident_read_record(object, &record) == ERR_NO_MEMORY)
		return ERR_NO_MEMORY;

	audit_detail_begin(&detail);
	audit_detail_add(
		&detail, "%s",
		audit_describe_class(attribute_list_ulong(&attributes, CKA_CLASS, CKO_DATA)));
	if (record)
		audit_detail_add_hex(&detail, " identity=", record->identity.data,
		                     record->identity.len);
	if (cause)
		audit_detail_add(&detail, " with=%s", cause);
	craton__resident_record__free_unpacked(record, NULL);

	struct audit_change change = { .action = action, .object = object, .detail = detail.text };
	return audit_append_change(directory, &change);
}

/* Appends the audit record of a refused attach or detach. It does nothing for an event that has
 * succeeded, because applying that event has appended a record for each object. */
static enum err record_refusal(struct event_record *record, const Craton__Event *event)
{
	if (!record->outcome)
		return ERR_OK;

	bool is_detach = event->change_case == CRATON__EVENT__CHANGE_KEY_DETACH;
	return audit_record_slot(record, is_detach ? "key.detach" : "key.attach");
}

/* ---- Attaching */

/* The objects of a KeysAttached event that the slot does not have yet, and that will be added. The
 * event owns the objects, and only the array is allocated. */
struct attachment {
	struct directory *directory;
	Craton__Object **objects;
	size_t count;
};

static const Craton__Object *find_planned(const struct attachment *attachment, const struct id *id)
{
	for (size_t i = 0; i < attachment->count; i++)
		if (memcmp(attachment->objects[i]->id.data, id->bytes, ID_SIZE) == 0)
			return attachment->objects[i];
	return NULL;
}

static enum err plan_object(struct attachment *attachment, Craton__Object *object)
{
	struct id id;
	uint64_t version;
	id_from_bytes(&id, object->id.data, object->id.len);
	if (find_planned(attachment, &id))
		return ERR_OK;

	enum err err = table_object_find(attachment->directory, object->slot, &id, &version);
	if (err != ERR_NOT_FOUND)
		return err;
	return ARRAY_APPEND(attachment->objects, attachment->count, object) ? ERR_OK
	                                                                    : ERR_NO_MEMORY;
}

static enum err read_stored_record(struct directory *directory, uint32_t slot, const struct id *id,
                                   Craton__ResidentRecord **out)
{
	Craton__Object *stored = NULL;
	enum err err = table_object_read(directory, slot, id, &stored);
	if (err == ERR_OK)
		err = resident_read_record(stored, out);

	craton__object__free_unpacked(stored, NULL);
	return err;
}

/* Adds a resident key and its copies (its public key and certificates) to the objects that will be
 * stored. If the key is attached already, its stored ResidentRecord stays as it is, and only the
 * copies listed there are added. Any other copy would be left behind when the key is detached.
 * Returns ERR_MALFORMED if an object that is no resident key has the key's id. */
static enum err plan_key(struct attachment *attachment, const Craton__AttachedKey *attached)
{
	Craton__ResidentRecord *record = NULL;
	struct id id;
	id_from_bytes(&id, attached->key->id.data, attached->key->id.len);

	enum err err = plan_object(attachment, attached->key);
	if (err != ERR_OK)
		return err;

	const Craton__Object *planned = find_planned(attachment, &id);
	if (planned)
		err = resident_read_record(planned, &record);
	else
		err = read_stored_record(attachment->directory, attached->key->slot, &id, &record);

	for (size_t i = 0; err == ERR_OK && i < attached->n_copies; i++)
		if (resident_lists_copy(record, &attached->copies[i]->id))
			err = plan_object(attachment, attached->copies[i]);

	craton__resident_record__free_unpacked(record, NULL);
	return err;
}

static enum err add_object(struct directory *directory, const Craton__Object *object)
{
	enum err err = table_object_add(directory, object, directory->index);
	if (err != ERR_OK)
		return err;
	if (!object_is_resident(object))
		return record_object(directory, "object.create", object, "key.attach");

	directory->news.has_setting = true;
	return record_object(directory, "key.attach", object, NULL);
}

static enum err attach_keys(struct attachment *attachment, const Craton__KeysAttached *change,
                            struct request_record *record)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < change->n_keys; i++)
		err = plan_key(attachment, change->keys[i]);
	if (err == ERR_MALFORMED) {
		record->outcome = OUTCOME_CONFLICT;
		return ERR_OK;
	}

	if (err == ERR_OK)
		err = quota_charge(attachment->directory, change->slot, NULL,
		                   quota_measure(attachment->objects, attachment->count), record);
	if (record->outcome != OUTCOME_DONE)
		return err;

	for (size_t i = 0; err == ERR_OK && i < attachment->count; i++)
		err = add_object(attachment->directory, attachment->objects[i]);
	return err;
}

static enum err apply_keys_attached(struct directory *directory, const Craton__Event *event,
                                    struct request_record *record)
{
	struct attachment attachment = { .directory = directory };
	record->slot = event->keys_attached->slot;

	enum err err = resident_judge_attachment(directory, event->keys_attached, &record->outcome);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = attach_keys(&attachment, event->keys_attached, record);

	free(attachment.objects);
	return err;
}

const struct event_kind event_keys_attached = { apply_keys_attached, NULL, record_refusal,
	                                        EVENT_REVOKES_NOTHING };

/* ---- Detaching. Nothing is kept for an undelete, because the keys are still in their tokens. */

struct copy_list {
	struct id *ids;
	size_t count;
};

/* Appends to `list` the ids of the public keys and certificates that were copied into the directory
 * with the resident `key`. They are listed in the key's ResidentRecord. If that record is
 * malformed, nothing is appended and ERR_OK is returned, so that the key can still be detached.
 * Only a forged backup can contain such a record. */
static enum err add_copies_of(struct copy_list *list, const Craton__Object *key)
{
	Craton__ResidentRecord *record;
	enum err err = resident_read_record(key, &record);

	for (size_t i = 0; err == ERR_OK && i < record->n_copies; i++) {
		struct id id;
		if (!id_from_bytes(&id, record->copies[i].data, record->copies[i].len))
			continue;
		if (!ARRAY_APPEND(list->ids, list->count, id))
			err = ERR_NO_MEMORY;
	}

	craton__resident_record__free_unpacked(record, NULL);
	return err == ERR_MALFORMED ? ERR_OK : err;
}

static int compare_ids(const void *first, const void *second)
{
	return memcmp(first, second, ID_SIZE);
}

/* Fills `out` with the sorted ids of all public keys and certificates that belong to the resident
 * keys that `slot` still has. */
static enum err list_needed_copies(struct directory *directory, uint32_t slot,
                                   struct copy_list *out)
{
	static const struct id first = { { 0 } };
	sqlite3_stmt *statement = DATABASE_BIND(&directory->writer, SEARCH_FROM, SQL_INT(slot),
	                                        SQL_INT(search_resident_key.type),
	                                        SQL_INT(search_resident_key.value), SQL_ID(&first));
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = database_step(&directory->writer, statement);
		if (err != ERR_OK)
			break;

		Craton__Object *key = column_unpack(statement, 1, &craton__object__descriptor);
		err = key ? add_copies_of(out, key) : ERR_NO_MEMORY;
		craton__object__free_unpacked(key, NULL);
	}
	sqlite3_reset(statement);

	if (out->ids)
		qsort(out->ids, out->count, sizeof *out->ids, compare_ids);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err remove_object(struct directory *directory, const struct id *id,
                              Craton__Object *object)
{
	enum err err = quota_release(directory, object->slot, quota_measure(&object, 1));
	if (err == ERR_OK)
		err = table_object_remove(directory, object->slot, id);
	return err == ERR_OK ? news_gone(&directory->news, id) : err;
}

static enum err remove_key(struct directory *directory, uint32_t slot, const struct id *id,
                           struct copy_list *copies)
{
	Craton__Object *key = NULL;
	enum err err = table_object_read(directory, slot, id, &key);
	if (err == ERR_OK)
		err = add_copies_of(copies, key);
	if (err == ERR_OK)
		err = remove_object(directory, id, key);
	if (err == ERR_OK)
		err = record_object(directory, "key.detach", key, NULL);

	craton__object__free_unpacked(key, NULL);
	directory->news.has_setting = true;
	return err;
}

/* Removes a public key or certificate that was copied with a detached key. It is no error if the
 * copy is missing, because an application may have destroyed it. */
static enum err remove_copy(struct directory *directory, uint32_t slot, const struct id *id)
{
	Craton__Object *copy = NULL;
	enum err err = table_object_read(directory, slot, id, &copy);
	if (err == ERR_NOT_FOUND)
		return ERR_OK;

	if (err == ERR_OK)
		err = remove_object(directory, id, copy);
	if (err == ERR_OK)
		err = record_object(directory, "object.destroy", copy, "key.detach");

	craton__object__free_unpacked(copy, NULL);
	return err;
}

static enum err remove_unshared_copies(struct directory *directory, uint32_t slot,
                                       const struct copy_list *copies)
{
	struct copy_list needed = { NULL, 0 };
	enum err err = list_needed_copies(directory, slot, &needed);

	for (size_t i = 0; err == ERR_OK && i < copies->count; i++) {
		const struct id *id = &copies->ids[i];
		bool is_shared = needed.ids &&
		                 bsearch(id, needed.ids, needed.count, sizeof *id, compare_ids);
		if (!is_shared)
			err = remove_copy(directory, slot, id);
	}

	free(needed.ids);
	return err;
}

static enum err detach_keys(struct directory *directory, uint32_t slot, const struct id *ids,
                            size_t count)
{
	struct copy_list copies = { NULL, 0 };
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = remove_key(directory, slot, &ids[i], &copies);

	if (err == ERR_OK && copies.count)
		err = remove_unshared_copies(directory, slot, &copies);

	free(copies.ids);
	return err;
}

/* Detaches all keys or none. The outcome is OUTCOME_NOT_FOUND unless each id is that of a resident
 * key of the slot. */
static enum err apply_key_detach(struct directory *directory, const Craton__Event *event,
                                 struct request_record *record)
{
	const Craton__KeyDetach *change = event->key_detach;
	struct id ids[ATTACH_KEYS_MAX];
	struct slot_record slot;
	if (directory->level < RESIDENT_LEVEL || !key_detach_is_well_formed(change))
		return ERR_OK;

	enum err err = slot_find(directory, change->slot, 0, &slot, record);
	for (size_t i = 0; err == ERR_OK && i < change->n_objects; i++) {
		bool is_resident = false;
		id_from_bytes(&ids[i], change->objects[i].data, change->objects[i].len);
		err = resident_find_key(directory, change->slot, &ids[i], &is_resident);
		if (!is_resident)
			record->outcome = OUTCOME_NOT_FOUND;
	}
	if (err != ERR_OK || record->outcome != OUTCOME_DONE)
		return err;

	return detach_keys(directory, change->slot, ids, change->n_objects);
}

const struct event_kind event_key_detach = { apply_key_detach, NULL, record_refusal,
	                                     EVENT_MAY_REVOKE };
