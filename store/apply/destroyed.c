/* Keeps destroyed objects and slots for the grace period, and undeletes them
 * (store/object/destroyed.h). Kept objects still count towards their slot's quota, so an undelete
 * needs no check of the quota. A held object comes back even if it exceeds the quota. */
#include "store/audit/audit_trail.h"
#include "store/apply/holdings.h"
#include "store/event.h"
#include "store/apply/kmip_names.h"
#include "store/object/destroyed_private.h"
#include "store/object/history.h"
#include "store/object/resident_private.h"
#include <stdio.h>
#include <string.h>

enum err destroyed_record(struct directory *directory, const Craton__Destroyed *destroyed,
                          const char *verb, bool is_automatic)
{
	char action[32], detail[64];
	struct audit_change change = { .action = action,
		                       .slot = destroyed->slot,
		                       .object = destroyed->object,
		                       .is_automatic = is_automatic };

	snprintf(action, sizeof action, "%s.%s", destroyed->object ? "object" : "slot", verb);
	if (!destroyed->object) {
		snprintf(detail, sizeof detail, "objects=%" PRIu64, destroyed->objects);
		change.label = destroyed->label;
		change.detail = detail;
	}

	return audit_append_change(directory, &change);
}

/* ---- keeping */

/* Begins the record `out` that keeps a destroyed object or slot for an undelete. Reads the slot
 * into `slot`, and fills in the fields that objects and slots have in common. *is_kept becomes true
 * only if the slot exists and the grace period (the time for which an undelete is possible) is not
 * 0. */
static enum err begin_destroyed(struct directory *directory, uint64_t index, uint32_t slot_id,
                                struct slot_record *slot, Craton__Destroyed *out, bool *is_kept)
{
	struct grace grace;
	*is_kept = false;

	enum err err = grace_get(directory, &grace);
	if (err != ERR_OK || !grace_get_period_ms(&grace) ||
	    (err = table_slot_read(directory, slot_id, slot)) != ERR_OK)
		return err;

	craton__destroyed__init(out);
	out->number = index;
	out->slot = slot_id;
	out->life = slot->life;
	out->destroyed_ms = directory->state.time_ms;
	out->expires_ms = grace.now_ms + (int64_t)grace_get_period_ms(&grace);
	*is_kept = true;
	return ERR_OK;
}

enum err destroyed_keep_object(struct directory *directory, uint64_t index, uint32_t slot_id,
                               const struct id *id, bool *is_kept)
{
	Craton__Destroyed destroyed;
	struct packed_history history;
	struct slot_record slot;

	enum err err = begin_destroyed(directory, index, slot_id, &slot, &destroyed, is_kept);
	if (err != ERR_OK || !*is_kept ||
	    (err = table_object_read(directory, slot_id, id, &destroyed.object)) != ERR_OK)
		return err;

	err = history_read(directory, slot_id, id, &history);
	destroyed.history = (ProtobufCBinaryData){ history.size, history.data };
	destroyed.objects = 1;
	destroyed.bytes = quota_measure(&destroyed.object, 1).bytes;

	if (err == ERR_OK)
		err = table_destroyed_add(directory, &destroyed);
	craton__object__free_unpacked(destroyed.object, NULL);
	return err;
}

static enum err add_slot_row(struct directory *directory, struct slot_record *slot,
                             Craton__Destroyed *destroyed)
{
	struct slot_access access;
	struct buf state;
	buf_init(&state, SETTING_SIZE_MAX);

	enum err err = table_slot_access(directory, slot->slot, &access);
	if (err == ERR_OK)
		err = slot_pack(slot, &access, &state);

	destroyed->label = slot->label;
	destroyed->slot_state = (ProtobufCBinaryData){ state.size, state.data };
	if (err == ERR_OK)
		err = table_destroyed_add(directory, destroyed);

	slot_access_finish(&access);
	buf_finish(&state);
	return err;
}

/* Decides whether a destroyed slot is worth keeping for an undelete. Clears *is_kept if C_InitToken
 * erases a slot that has no objects, not even destroyed ones that can still be undeleted. Otherwise
 * an application could fill the table of destroyed slots by repeating C_InitToken. */
static enum err check_worth(struct directory *directory, const Craton__Destroyed *destroyed,
                            bool *is_kept)
{
	struct number_query query = { .statement = DESTROYED_OBJECT_SINCE,
		                      .arguments = { destroyed->slot, destroyed->life } };

	if (destroyed->is_removed || destroyed->objects)
		return ERR_OK;

	enum err err = destroyed_query(&directory->writer, &query);
	*is_kept = err == ERR_OK;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err destroyed_keep_slot(struct directory *directory, uint64_t index, uint32_t slot_id,
                             bool is_removed, bool *is_kept)
{
	Craton__Destroyed destroyed;
	struct slot_record slot;
	struct number_query usage = { .statement = OBJECTS_USAGE, .arguments = { slot_id } };

	enum err err = begin_destroyed(directory, index, slot_id, &slot, &destroyed, is_kept);
	if (err != ERR_OK || !*is_kept ||
	    (err = destroyed_query(&directory->writer, &usage)) != ERR_OK)
		return err;

	destroyed.is_removed = is_removed;
	destroyed.shelf = slot_id;
	destroyed.objects = usage.results[0];
	destroyed.bytes = usage.results[1];

	err = check_worth(directory, &destroyed, is_kept);
	if (err == ERR_OK && !is_removed)
		err = shelf_create(directory, slot_id, &destroyed.shelf);

	return err == ERR_OK && *is_kept ? add_slot_row(directory, &slot, &destroyed) : err;
}

/* ---- undeleting objects */

/* Reads the destroyed object or slot with this `number` into *out. If it does not exist, belongs to
 * another slot or has expired, *out is NULL and the outcome becomes OUTCOME_NOT_FOUND. */
static enum err find_kept(struct directory *directory, uint32_t slot, uint64_t number,
                          Craton__Destroyed **out, struct request_record *record)
{
	struct grace grace;
	uint64_t confirmed = 0;
	*out = NULL;

	enum err err = grace_get(directory, &grace);
	if (err == ERR_OK)
		err = partition_read_confirmed(&directory->writer, &confirmed);
	if (err == ERR_OK)
		err = destroyed_read(&directory->writer, number, out);
	if (err == ERR_OK && (*out)->slot == slot && destroyed_is_kept(*out, &grace, confirmed))
		return ERR_OK;

	craton__destroyed__free_unpacked(*out, NULL);
	*out = NULL;
	record->outcome = OUTCOME_NOT_FOUND;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Checks that a destroyed object can return to its slot, and stores its id in ids[count]. The
 * outcome becomes OUTCOME_STALE if the slot was removed or initialised again after the object was
 * destroyed. It becomes OUTCOME_CONFLICT if a stored object, or one of the `count` earlier objects
 * of this event, has the same id. */
static enum err check_object(struct directory *directory, const Craton__Destroyed *destroyed,
                             struct id *ids, size_t count, struct request_record *record)
{
	struct slot_record slot;
	uint64_t version;

	enum err err = table_slot_read(directory, destroyed->slot, &slot);
	if (err != ERR_OK || !destroyed->object || destroyed->life != slot.life) {
		record->outcome = OUTCOME_STALE;
		return err == ERR_NOT_FOUND ? ERR_OK : err;
	}

	id_from_bytes(&ids[count], destroyed->object->id.data, destroyed->object->id.len);
	for (size_t i = 0; i < count; i++)
		if (id_equal(&ids[i], &ids[count]))
			record->outcome = OUTCOME_CONFLICT;

	err = table_object_find(directory, slot.slot, &ids[count], &version);
	if (err == ERR_OK)
		record->outcome = OUTCOME_CONFLICT;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err restore_object(struct directory *directory, uint64_t index, uint64_t number,
                               const struct id *id)
{
	Craton__Destroyed *destroyed;
	enum err err = destroyed_read(&directory->writer, number, &destroyed);
	if (err == ERR_OK)
		err = held_end(directory, destroyed);
	if (err == ERR_OK)
		err = table_destroyed_remove(directory, number);
	if (err == ERR_OK)
		err = table_object_add(directory, destroyed->object, index);
	if (err == ERR_OK)
		err = history_put(
			directory, destroyed->slot, id,
			&(struct bytes){ destroyed->history.data, destroyed->history.len });
	if (err == ERR_OK)
		err = destroyed_record(directory, destroyed, "undelete", false);

	craton__destroyed__free_unpacked(destroyed, NULL);
	return err;
}

/* Undeletes all objects that the event names, or none. So all of them are checked before the first
 * is restored. */
static enum err undelete_objects(struct directory *directory, uint64_t index,
                                 const Craton__Undelete *event, struct request_record *record)
{
	struct id ids[UNDELETE_NUMBERS_MAX];
	struct kmip_names names[UNDELETE_NUMBERS_MAX];
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && record->outcome == OUTCOME_DONE && i < event->n_numbers;
	     i++) {
		Craton__Destroyed *destroyed;
		err = find_kept(directory, event->slot, event->numbers[i], &destroyed, record);
		if (destroyed)
			err = check_object(directory, destroyed, ids, i, record);
		if (destroyed && err == ERR_OK && record->outcome == OUTCOME_DONE)
			err = kmip_names_check_new(directory, destroyed->object, true, names, i,
			                           record);
		craton__destroyed__free_unpacked(destroyed, NULL);
	}

	for (size_t i = 0; err == ERR_OK && record->outcome == OUTCOME_DONE && i < event->n_numbers;
	     i++)
		err = restore_object(directory, index, event->numbers[i], &ids[i]);
	return err;
}

/* ---- undeleting a slot */

/* Frees the id `slot` for the objects that are about to be undeleted. C_InitToken may have erased
 * those objects, and the slot may then have got new objects and been removed. The new objects are
 * in that case still stored under the id. They are moved to an unused slot number (a shelf). */
static enum err vacate_slot_id(struct directory *directory, uint32_t slot)
{
	Craton__Destroyed *later;
	struct number_query query = { .statement = DESTROYED_ON_SHELF, .arguments = { slot } };
	enum err err = destroyed_query(&directory->writer, &query);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	err = destroyed_read(&directory->writer, query.results[0], &later);
	if (err == ERR_OK)
		err = shelf_create(directory, slot, &later->shelf);
	if (err == ERR_OK)
		err = table_destroyed_change(directory, later);
	craton__destroyed__free_unpacked(later, NULL);
	return err;
}

/* Brings back a destroyed slot with its objects. Login tickets and pending PIN changes are valid
 * only while they match the slot's counters of logins and of PIN changes (`generation`). These
 * counters are set to the log index, which is higher than any value that they had before. So no
 * earlier ticket or PIN change is valid for the undeleted slot. */
static enum err restore_slot(struct directory *directory, uint64_t index,
                             const Craton__Destroyed *destroyed, struct slot_record *slot,
                             const struct slot_access *access)
{
	Craton__Destroyed labelled = *destroyed;
	labelled.label = slot->label;

	slot->generation = slot->so_logins = slot->user_logins = index;
	slot->undeleted_index = directory->level >= BACKUP_MARK_LEVEL ? index : 0;

	enum err err = destroyed->shelf == slot->slot ? ERR_OK
	                                              : vacate_slot_id(directory, slot->slot);
	if (err == ERR_OK)
		err = table_destroyed_remove(directory, destroyed->number);
	if (err == ERR_OK && destroyed->shelf >= SHELF_FIRST)
		err = shelf_move(directory, destroyed->shelf, slot->slot);
	if (err == ERR_OK)
		err = resident_note_slot(directory, slot->slot);
	if (err == ERR_OK)
		err = quota_recount(directory, slot);
	if (err == ERR_OK)
		err = table_slot_change(directory, slot, access);

	if (err == ERR_OK)
		err = audit_record_slot_objects(directory, slot->slot, "object.undelete",
		                                "with=slot.undelete");
	return err == ERR_OK ? destroyed_record(directory, &labelled, "undelete", false) : err;
}

/* Undeletes a slot, provided that no existing slot has its id. A slot that C_InitToken has erased
 * must therefore be removed first. So a session that was opened after the C_InitToken can never
 * see the undeleted objects, not even for a moment.
 *
 * Such an erased slot comes back with its old PINs, which may have been replaced for a reason.
 * Members may offer the slot resident keys (keys that stay in their own tokens), to which those
 * PINs would give access. In that case only root may undelete the slot. */
static enum err undelete_slot(struct directory *directory, uint64_t index,
                              const Craton__Destroyed *destroyed, const Craton__Event *event,
                              struct request_record *record)
{
	const char *label = event->undelete->label;
	struct slot_record slot;
	struct slot_access access = { NULL, 0 };
	bool is_taken = false, is_restricted = false;

	enum err err = table_slot_read(directory, destroyed->slot, &slot);
	if (err != ERR_NOT_FOUND) {
		record->outcome = OUTCOME_STALE;
		return err;
	}

	err = slot_unpack(destroyed->slot_state.data, destroyed->slot_state.len, &slot, &access)
	              ? ERR_OK
	              : ERR_NO_MEMORY;
	if (*label)
		snprintf(slot.label, sizeof slot.label, "%s", label);

	if (err == ERR_OK)
		err = slot_label_find(&directory->writer, slot.slot, slot.label, &is_taken);
	if (err == ERR_OK && !destroyed->is_removed)
		err = holdings_judge_sender(directory, event, &slot, &is_restricted);

	if (is_restricted)
		record->outcome = OUTCOME_NEEDS_ROOT;
	else if (is_taken)
		record->outcome = OUTCOME_CONFLICT;
	else if (err == ERR_OK)
		err = restore_slot(directory, index, destroyed, &slot, &access);

	slot_access_finish(&access);
	return err;
}

static const char *name_refusal(enum outcome outcome)
{
	switch (outcome) {
	case OUTCOME_NOT_FOUND:
		return "not-found";
	case OUTCOME_NAME_TAKEN:
		return "name-taken";
	case OUTCOME_ID_TAKEN:
		return "id-taken";
	case OUTCOME_NEEDS_ROOT:
		return "needs-root";
	default:
		return "conflict";
	}
}

static enum err record_refusal(struct directory *directory, const Craton__Undelete *event,
                               enum outcome outcome)
{
	const char *word = name_refusal(outcome);
	return audit_append_change(
		directory, &(struct audit_change){ .action = event->is_slot ? "slot.undelete"
	                                                                    : "object.undelete",
	                                           .slot = event->slot,
	                                           .outcome = word });
}

/* Undeletes objects or a slot. A refusal is written to the audit trail, and has one of these
 * outcomes:
 *
 * - OUTCOME_NOT_FOUND: the object or slot is not kept any more.
 * - OUTCOME_STALE: the object's slot was removed or initialised again, or the slot's id is in use.
 * - OUTCOME_CONFLICT: the object's id, or the slot's label, is taken.
 * - OUTCOME_NAME_TAKEN, OUTCOME_ID_TAKEN: the object's KMIP name or identifier is taken.
 * - OUTCOME_NEEDS_ROOT: only root may undelete this slot (see undelete_slot). */
static enum err apply_undelete(struct directory *directory, const Craton__Event *event,
                               struct request_record *record)
{
	const Craton__Undelete *change = event->undelete;
	Craton__Destroyed *destroyed = NULL;
	if (directory->level < DESTROYED_LEVEL || !undelete_is_well_formed(change))
		return ERR_OK;

	record->outcome = OUTCOME_DONE;
	record->slot = change->slot;

	enum err err = change->is_slot ? find_kept(directory, change->slot, change->numbers[0],
	                                           &destroyed, record)
	                               : undelete_objects(directory, record->index, change, record);
	if (destroyed && destroyed->object)
		record->outcome = OUTCOME_NOT_FOUND;
	else if (destroyed)
		err = undelete_slot(directory, record->index, destroyed, event, record);
	craton__destroyed__free_unpacked(destroyed, NULL);

	return err == ERR_OK && record->outcome != OUTCOME_DONE
	               ? record_refusal(directory, change, record->outcome)
	               : err;
}

const struct event_kind event_undelete = { apply_undelete, NULL, NULL, EVENT_MAY_REVOKE };
