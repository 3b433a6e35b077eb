/* The events that create, change and destroy objects. */
#include "store/event.h"
#include "store/apply/kmip_names.h"
#include "store/object/destroyed_private.h"
#include "common/messages/bytes.h"
#include "store/object/master_keys.h"
#include "store/object/resident_private.h"
#include <string.h>

/* Checks all objects of the event before the first one is written, and stores their ids in
 * record->objects. An id that the slot has already gives OUTCOME_CONFLICT. Returns ERR_REFUSED if
 * the event is malformed. */
static enum err check_all(struct directory *directory, const Craton__ObjectCreated *event,
                          struct request_record *record)
{
	for (size_t i = 0; i < event->n_objects; i++) {
		struct id *id = &record->objects[i];
		if (!object_is_well_formed(event->objects[i], id) ||
		    event->objects[i]->slot != event->objects[0]->slot)
			return ERR_REFUSED;
		if (object_is_resident(event->objects[i]))
			return ERR_REFUSED;

		for (size_t k = 0; k < i; k++)
			if (id_equal(id, &record->objects[k]))
				return ERR_REFUSED;

		uint64_t version;
		enum err err = table_object_find(directory, event->objects[i]->slot, id, &version);
		if (err == ERR_OK)
			record->outcome = OUTCOME_CONFLICT;
		else if (err != ERR_NOT_FOUND)
			return err;
	}
	return ERR_OK;
}

static bool has_key_to_seal(const Craton__ObjectCreated *event)
{
	for (size_t i = 0; i < event->n_objects; i++) {
		struct attribute_list attributes = object_list(event->objects[i]);
		CK_OBJECT_CLASS class = attribute_list_ulong(&attributes, CKA_CLASS, CKO_DATA);
		if (class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY)
			return true;
	}
	return false;
}

/* Checks that the slot exists, and that C_InitToken has not erased it since the objects were made.
 * A slot can be set to refuse software keys (keys stored in the directory instead of staying in a
 * token). The event must then also hold no private or secret key. */
static enum err check_slot(struct directory *directory, const Craton__ObjectCreated *event,
                           struct request_record *record)
{
	struct slot_record found;
	enum err err = table_slot_read(directory, event->objects[0]->slot, &found);
	if (err == ERR_NOT_FOUND) {
		record->outcome = OUTCOME_NOT_FOUND;
		return ERR_OK;
	}

	if (err == ERR_OK && event->life && event->life != found.life)
		record->outcome = OUTCOME_STALE;
	else if (err == ERR_OK && found.limits.refuses_software_keys && has_key_to_seal(event))
		record->outcome = OUTCOME_SOFTWARE_KEY;
	return err;
}

/* Checks that the KMIP names and identifiers of the new objects are free. Below
 * KMIP_EXTENDED_LEVEL, the objects of one event are not compared with each other, because nodes of
 * release 0.4.0 do not, and all nodes must decide alike. */
static enum err check_kmip_names(struct directory *directory, const Craton__ObjectCreated *event,
                                 struct request_record *record)
{
	struct kmip_names names[OBJECTS_PER_EVENT_MAX];

	for (size_t i = 0; record->outcome == OUTCOME_DONE && i < event->n_objects; i++) {
		size_t earlier = directory->level >= KMIP_EXTENDED_LEVEL ? i : 0;
		enum err err = kmip_names_check_new(directory, event->objects[i], false, names,
		                                    earlier, record);
		if (err != ERR_OK)
			return err;
	}
	return ERR_OK;
}

static enum err add_all(struct directory *directory, uint64_t index,
                        const Craton__ObjectCreated *event)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < event->n_objects; i++)
		err = table_object_add(directory, event->objects[i], index);
	return err;
}

static bool carried_makes_sense(const Craton__ObjectCreated *event)
{
	struct id id;
	const Craton__Object *carried = event->carried;
	if (!carried)
		return true;

	return object_is_well_formed(carried, &id) && carried->slot == event->objects[0]->slot &&
	       craton__object__get_packed_size(carried) <= CARRIED_SIZE_MAX;
}

static enum err apply_object_created(struct directory *directory, const Craton__Event *event,
                                     struct request_record *record)
{
	const Craton__ObjectCreated *change = event->object_created;
	if (change->n_objects == 0 || change->n_objects > OBJECTS_PER_EVENT_MAX ||
	    !carried_makes_sense(change))
		return ERR_OK;

	/* Each check runs only while the outcome is still OUTCOME_DONE. */
	record->outcome = OUTCOME_DONE;
	enum err err = check_all(directory, change, record);
	if (err == ERR_REFUSED)
		record->outcome = OUTCOME_MALFORMED;
	else if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = check_slot(directory, change, record);

	if (err == ERR_OK)
		err = check_kmip_names(directory, change, record);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = quota_charge(directory, change->objects[0]->slot, NULL,
		                   quota_measure(change->objects, change->n_objects), record);

	if (err != ERR_OK || record->outcome != OUTCOME_DONE) {
		memset(record->objects, 0, sizeof record->objects);
		return err == ERR_REFUSED ? ERR_OK : err;
	}

	record->object_count = change->n_objects;
	if (change->carried) {
		/* The event carries an extra object, such as the session half of a key pair. That
		 * object goes back to the client instead of becoming a token object. It is stored
		 * with the request id, so that a retry gets it too. Its slot is noted so that
		 * C_InitToken can erase the stored copy. */
		record->slot = change->carried->slot;
		if (!wire_pack_into(&change->carried->base, &directory->carried))
			return ERR_NO_MEMORY;
	}

	return add_all(directory, record->index, change);
}

const struct event_kind event_object_created = { apply_object_created, NULL, audit_record_creation,
	                                         EVENT_REVOKES_NOTHING };

/* Looks up the version of an object, and returns ERR_NOT_FOUND also if its slot does not exist. The
 * slot must be checked, because the objects of a removed slot stay in the table during the grace
 * period (store/object/destroyed.h). */
static enum err find_object(struct directory *directory, uint32_t slot, const struct id *id,
                            uint64_t *version)
{
	struct slot_record record;
	enum err err = table_slot_read(directory, slot, &record);
	return err == ERR_OK ? table_object_find(directory, slot, id, version) : err;
}

static enum err apply_object_updated(struct directory *directory, const Craton__Event *event,
                                     struct request_record *record)
{
	const Craton__ObjectUpdated *change = event->object_updated;
	struct id id;
	uint64_t version;
	if (!object_is_well_formed(change->object, &id))
		return ERR_OK;

	enum err err = find_object(directory, change->object->slot, &id, &version);
	if (err == ERR_NOT_FOUND || (err == ERR_OK && version != change->version)) {
		record->outcome = err == ERR_OK ? OUTCOME_CONFLICT : OUTCOME_NOT_FOUND;
		return ERR_OK;
	}

	record->outcome = OUTCOME_DONE;
	if (err == ERR_OK)
		err = resident_judge_update(directory, &id, change->object, &record->outcome);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = kmip_names_check_changed(directory, change->object, record);
	if (err == ERR_OK && record->outcome == OUTCOME_DONE)
		err = quota_charge(directory, change->object->slot, &id,
		                   quota_measure(&change->object, 1), record);
	if (err != ERR_OK || record->outcome != OUTCOME_DONE)
		return err;

	err = table_object_change(directory, change->object, record->index);
	if (err != ERR_OK)
		return err;

	return news_gone(&directory->news, &id);
}

static enum err read_before_update(struct event_record *record, const Craton__Event *event)
{
	const Craton__Object *object = event->object_updated->object;
	struct id id;
	if (!object_is_well_formed(object, &id))
		return ERR_OK;

	enum err err = audit_read_object(record, object->slot, &object->id);
	if (err != ERR_OK || !record->before.object || record->directory->level < PERIOD_LEVEL)
		return err;

	return master_detect_rotation(&record->directory->writer, record->before.object, object,
	                              &record->before.rotation);
}

const struct event_kind event_object_updated = { apply_object_updated, read_before_update,
	                                         audit_record_update, EVENT_MAY_REVOKE };

static enum err apply_object_destroyed(struct directory *directory, const Craton__Event *event,
                                       struct request_record *record)
{
	const Craton__ObjectDestroyed *change = event->object_destroyed;
	struct id id;
	uint64_t version;
	bool is_kept = false;
	if (!id_from_bytes(&id, change->id.data, change->id.len))
		return ERR_OK;

	enum err err = find_object(directory, change->slot, &id, &version);
	if (err == ERR_OK && change->version && change->version != version) {
		record->outcome = OUTCOME_CONFLICT;
		return ERR_OK;
	}

	/* A resident key (one that stays in its owner's tokens) cannot be destroyed. Only the event
	 * KeyDetach removes it. So return early, which leaves the outcome at its initial value,
	 * OUTCOME_MALFORMED. */
	bool is_resident = false;
	if (err == ERR_OK)
		err = resident_find_key(directory, change->slot, &id, &is_resident);
	if (is_resident)
		return err;

	if (err == ERR_OK)
		err = destroyed_keep_object(directory, record->index, change->slot, &id, &is_kept);
	if (err == ERR_OK && !is_kept)
		err = quota_charge(directory, change->slot, &id, (struct slot_usage){ 0, 0 },
		                   record);
	if (err == ERR_OK)
		err = table_object_remove(directory, change->slot, &id);

	record->outcome = err == ERR_NOT_FOUND ? OUTCOME_NOT_FOUND : OUTCOME_DONE;
	if (err == ERR_NOT_FOUND)
		return ERR_OK;
	if (err != ERR_OK)
		return err;

	return news_gone(&directory->news, &id);
}

static enum err read_before_destruction(struct event_record *record, const Craton__Event *event)
{
	return audit_read_object(record, event->object_destroyed->slot,
	                         &event->object_destroyed->id);
}

static enum err record_destruction(struct event_record *record, const Craton__Event *event)
{
	Craton__Object missing = CRATON__OBJECT__INIT;
	missing.slot = event->object_destroyed->slot;
	missing.id = event->object_destroyed->id;

	const Craton__Object *object = record->before.object ? record->before.object : &missing;
	struct audit_change change = { .action = "object.destroy",
		                       .object = object,
		                       .outcome = record->outcome };
	return audit_append_change(record->directory, &change);
}

const struct event_kind event_object_destroyed = { apply_object_destroyed, read_before_destruction,
	                                           record_destruction, EVENT_MAY_REVOKE };
