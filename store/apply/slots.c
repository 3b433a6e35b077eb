/* Applies the events that create, remove and initialise slots, and that change their PINs. */
#include "store/audit/audit_trail.h"
#include "store/apply/holdings.h"
#include "store/apply/quota.h"
#include "store/event.h"
#include "store/object/destroyed_private.h"
#include "store/slot/choices.h"
#include "store/slot/ended_logins.h"
#include "store/object/resident_private.h"
#include "store/slot/slot_access.h"
#include "store/slot/so_pin_reset.h"
#include <stdio.h>
#include <string.h>

/* Returns true if the event has a PIN verifier, and its salt and its MAC have the right sizes. */
static bool pin_makes_sense(const Craton__PinVerifier *pin)
{
	struct pin_record shape;
	return pin && pin->salt.len == sizeof shape.salt && pin->mac.len == sizeof shape.mac;
}

static void set_pin(struct pin_record *record, const Craton__PinVerifier *pin)
{
	record->is_set = true;
	record->failures = 0;
	memcpy(record->salt, pin->salt.data, sizeof record->salt);
	memcpy(record->mac, pin->mac.data, sizeof record->mac);
}

struct pin_record *slot_pin(struct slot_record *slot, Craton__Role role)
{
	if (role == CRATON__ROLE__ROLE_SO)
		return &slot->so;
	return role == CRATON__ROLE__ROLE_USER ? &slot->user : NULL;
}

enum err slot_find(struct directory *directory, uint32_t slot, uint64_t generation,
                   struct slot_record *out, struct request_record *record)
{
	enum err err = table_slot_read(directory, slot, out);
	record->slot = slot;
	if (err != ERR_OK) {
		record->outcome = OUTCOME_NOT_FOUND;
		return err == ERR_NOT_FOUND ? ERR_OK : err;
	}

	record->outcome = generation == 0 || generation == out->generation ? OUTCOME_DONE
	                                                                   : OUTCOME_STALE;
	return ERR_OK;
}

/* Advances the slot's generation, which counts the changes of its PINs. An event names the
 * generation that it is based on, and is rejected if that is outdated. Below LOGINS_LEVEL, a new
 * generation also ends all logins. */
static void next_generation(const struct directory *directory, struct slot_record *slot)
{
	slot->generation++;
	if (directory->level < LOGINS_LEVEL)
		slot->so_logins = slot->user_logins = slot->generation;
}

void slot_end_logins(const struct directory *directory, struct slot_record *slot)
{
	slot->so_logins = era_next_number(directory, slot->so_logins);
	slot->user_logins = era_next_number(directory, slot->user_logins);
}

static enum err add_slot(struct directory *directory, const struct slot_record *slot,
                         char *const *allowed, size_t count, struct request_record *record)
{
	struct slot_access access;
	if (slot_names_rights_early(directory, allowed, count))
		return ERR_OK;

	enum err err = slot_access_replace(&(struct slot_access){ NULL, 0 }, allowed, count,
	                                   &access);
	if (err == ERR_MALFORMED)
		return ERR_OK;

	if (err == ERR_OK)
		err = table_slot_add(directory, slot, &access);
	slot_access_finish(&access);

	record->outcome = OUTCOME_DONE;
	record->slot = slot->slot;
	return err;
}

static bool has_limits(const struct directory *directory, const Craton__SlotCreated *change)
{
	return change->limits && directory->level >= SLOT_DEFAULTS_LEVEL;
}

/* Creates a slot with a new id. An id is never used twice, because a removed slot keeps its row in
 * the table. */
static enum err apply_slot_created(struct directory *directory, const Craton__Event *event,
                                   struct request_record *record)
{
	const Craton__SlotCreated *change = event->slot_created;
	uint64_t logins = era_next_number(directory, 0);
	struct slot_record slot = {
		.generation = 1, .life = record->index, .so_logins = logins, .user_logins = logins
	};

	if (strlen(change->label) > SLOT_LABEL_SIZE_MAX ||
	    strlen(change->serial) > SERIAL_SIZE_MAX || !pin_makes_sense(change->so_pin) ||
	    (change->user_pin && !pin_makes_sense(change->user_pin)))
		return ERR_OK;

	enum err err = table_slot_next(directory, &slot.slot);
	if (err == ERR_OK)
		err = holdings_find_second_token(directory, &slot.limits.refuses_software_keys);
	if (err != ERR_OK || slot.slot == 0)
		return err;

	if (change->refuses_software_keys && directory->level >= RESIDENT_LEVEL)
		slot.limits.refuses_software_keys = true;
	if (has_limits(directory, change)) {
		slot_limits_change(directory, change->limits, &slot.limits);
		slot_limits_note_choice(directory, CRATON__SLOT_CHOICE__CHOSEN_ACCESS,
		                        &slot.limits);
	}

	snprintf(slot.label, sizeof slot.label, "%s", change->label);
	snprintf(slot.serial, sizeof slot.serial, "%s", change->serial);
	set_pin(&slot.so, change->so_pin);
	if (change->user_pin)
		set_pin(&slot.user, change->user_pin);

	return add_slot(directory, &slot, change->allowed, change->n_allowed, record);
}

static enum err record_creation(struct event_record *record, const Craton__Event *event)
{
	if (has_limits(record->directory, event->slot_created))
		audit_describe_limits(record, event->slot_created->limits);
	return slot_record_access_list(record, "slot.create", event->slot_created->allowed,
	                               event->slot_created->n_allowed);
}

const struct event_kind event_slot_created = { apply_slot_created, NULL, record_creation,
	                                       EVENT_MAY_REVOKE };

/* Destroys all objects of a slot that is being removed or initialised. If the cluster has a grace
 * period for destroyed objects, they are kept for an undelete instead. This must be called before
 * the slot's row is changed, because a copy of the old row is kept with the objects. */
static enum err destroy_contents(struct directory *directory, uint64_t index, uint32_t slot,
                                 bool is_removed)
{
	bool is_kept = false;

	enum err err = audit_record_slot_objects(directory, slot, "object.destroy",
	                                         is_removed ? "with=slot.remove"
	                                                    : "with=slot.init");
	if (err == ERR_OK)
		err = resident_note_slot(directory, slot);
	if (err == ERR_OK)
		err = destroyed_keep_slot(directory, index, slot, is_removed, &is_kept);
	if (err == ERR_OK && !is_kept)
		err = table_objects_remove_all(directory, slot);
	return err == ERR_OK ? table_carried_remove_all(directory, slot) : err;
}

/* Clears the counts of wrong PINs of a slot that is being removed. The counts stay if members offer
 * resident keys (keys in their own tokens) to the slot. Otherwise an administrator could guess the
 * PIN that guards those keys, and end each lockout by removing and undeleting the slot. */
static enum err forget_guesses(struct directory *directory, const struct slot_record *slot)
{
	bool is_offered;
	enum err err = holdings_find_offer(directory, slot, &is_offered);
	if (err != ERR_OK || is_offered)
		return err;

	return table_guesses_remove(directory, slot->slot);
}

static enum err apply_slot_removed(struct directory *directory, const Craton__Event *event,
                                   struct request_record *record)
{
	struct slot_record slot;
	enum err err = slot_find(directory, event->slot_removed->slot, 0, &slot, record);
	if (record->outcome != OUTCOME_DONE)
		return err;

	err = destroy_contents(directory, record->index, slot.slot, true);
	if (err == ERR_OK && directory->level >= LOGINS_LEVEL)
		err = forget_guesses(directory, &slot);
	if (err == ERR_OK)
		err = ended_logins_forget_slot(directory, slot.slot);
	if (err == ERR_OK)
		err = table_slot_remove(directory, slot.slot);

	return err == ERR_OK ? news_reset(&directory->news, slot.slot) : err;
}

static enum err read_before_removal(struct event_record *record, const Craton__Event *event)
{
	return audit_read_slot(record, event->slot_removed->slot);
}

static enum err record_removal(struct event_record *record, const Craton__Event *event)
{
	(void)event;
	return audit_record_slot(record, "slot.remove");
}

const struct event_kind event_slot_removed = { apply_slot_removed, read_before_removal,
	                                       record_removal, EVENT_MAY_REVOKE };

/* Gives `slot` the `label` from C_InitToken, unless another slot has that label. In that case the
 * stored label stays, and *is_refused becomes true. The exception is a `slot` that has this label
 * already, like the other slot: it is not refused. */
static enum err set_label(struct directory *directory, struct slot_record *slot, const char *label,
                          bool *is_refused)
{
	bool is_taken = false;
	enum err err = directory->level >= LABELS_LEVEL
	                       ? slot_label_find(&directory->writer, slot->slot, label, &is_taken)
	                       : ERR_OK;

	*is_refused = is_taken && !slot_label_equal(slot->label, label);
	if (!is_taken)
		snprintf(slot->label, sizeof slot->label, "%s", label);
	return err;
}

static enum err apply_token_initialised(struct directory *directory, const Craton__Event *event,
                                        struct request_record *record)
{
	const Craton__TokenInitialised *change = event->token_initialised;
	struct slot_record slot;
	bool is_refused;

	if (strlen(change->label) > SLOT_LABEL_SIZE_MAX || !pin_makes_sense(change->so_pin))
		return ERR_OK;

	enum err err = slot_find(directory, change->slot, change->generation, &slot, record);
	if (record->outcome != OUTCOME_DONE)
		return err;

	err = set_label(directory, &slot, change->label, &is_refused);
	if (err != ERR_OK || is_refused) {
		record->outcome = OUTCOME_CONFLICT;
		return err;
	}

	set_pin(&slot.so, change->so_pin);
	memset(&slot.user, 0, sizeof slot.user);
	slot_end_logins(directory, &slot);
	next_generation(directory, &slot);
	slot.life = record->index;

	err = destroy_contents(directory, record->index, slot.slot, false);
	if (err == ERR_OK)
		err = quota_recount(directory, &slot);
	if (err == ERR_OK)
		err = news_reset(&directory->news, slot.slot);
	return err == ERR_OK ? table_slot_change(directory, &slot, NULL) : err;
}

static enum err read_before_initialisation(struct event_record *record, const Craton__Event *event)
{
	return audit_read_slot(record, event->token_initialised->slot);
}

static enum err record_initialisation(struct event_record *record, const Craton__Event *event)
{
	if (!record->outcome &&
	    strcmp(record->before.slot.label, event->token_initialised->label) != 0)
		audit_detail_add(&record->detail, "old-label=%s", record->before.slot.label);
	return audit_record_slot(record, "slot.init");
}

const struct event_kind event_token_initialised = { apply_token_initialised,
	                                            read_before_initialisation,
	                                            record_initialisation, EVENT_MAY_REVOKE };

/* Ends the user's logins and lifts the user's lockouts, when the SO sets a new user PIN
 * (C_InitPIN). */
static enum err replace_user(struct directory *directory, struct slot_record *slot)
{
	slot->user_logins = era_next_number(directory, slot->user_logins);
	return table_guesses_unlock(directory, slot->slot, CRATON__ROLE__ROLE_USER);
}

/* Applies C_SetPIN, which needs the old PIN, or C_InitPIN, by which the SO sets the user's PIN
 * without it. C_SetPIN is refused if no PIN is set. Below LOGINS_LEVEL, where a lock holds for all
 * clients, it is also refused if the PIN is locked. */
static enum err apply_pin_set(struct directory *directory, const Craton__Event *event,
                              struct request_record *record)
{
	const Craton__PinSet *change = event->pin_set;
	struct slot_record slot;
	struct pin_record *pin = slot_pin(&slot, change->role);
	bool by_so = change->by_so && pin == &slot.user;

	if (!pin || !pin_makes_sense(change->pin))
		return ERR_OK;

	enum err err = slot_find(directory, change->slot, change->generation, &slot, record);
	if (record->outcome != OUTCOME_DONE)
		return err;

	bool is_locked = directory->level < LOGINS_LEVEL && PIN_LOCKED(pin);
	if (!by_so && (!pin->is_set || is_locked)) {
		record->outcome = pin->is_set ? OUTCOME_LOCKED : OUTCOME_NOT_FOUND;
		return ERR_OK;
	}

	set_pin(pin, change->pin);
	if (by_so && directory->level >= LOGINS_LEVEL)
		err = replace_user(directory, &slot);
	next_generation(directory, &slot);

	return err == ERR_OK ? table_slot_change(directory, &slot, NULL) : err;
}

static enum err record_pin(struct event_record *record, const Craton__Event *event)
{
	bool is_of_user = event->pin_set->role == CRATON__ROLE__ROLE_USER;
	audit_detail_add(&record->detail, "role=%s", is_of_user ? "user" : "so");
	return audit_record_slot(record,
	                         is_of_user && event->pin_set->by_so ? "pin.init" : "pin.set");
}

const struct event_kind event_pin_set = { apply_pin_set, NULL, record_pin, EVENT_MAY_REVOKE };

/* Sets a new SO PIN without the old one. This ends the SO's logins and lifts the SO's lockouts. The
 * user's PIN, logins and lockouts are not affected. */
static enum err apply_so_pin_reset(struct directory *directory, const Craton__Event *event,
                                   struct request_record *record)
{
	struct slot_record slot;
	record->slot = event->so_pin_reset->slot;
	enum err err = so_pin_reset_judge(directory, event, &slot, &record->outcome);
	if (err != ERR_OK || record->outcome != OUTCOME_DONE)
		return err;

	set_pin(&slot.so, event->so_pin_reset->pin);
	slot.so_logins = era_next_number(directory, slot.so_logins);
	next_generation(directory, &slot);

	err = table_guesses_unlock(directory, slot.slot, CRATON__ROLE__ROLE_SO);
	return err == ERR_OK ? table_slot_change(directory, &slot, NULL) : err;
}

static enum err record_so_pin_reset(struct event_record *record, const Craton__Event *event)
{
	(void)event;
	audit_detail_add(&record->detail, "role=so");
	return audit_record_slot(record, "pin.reset");
}

const struct event_kind event_so_pin_reset = { apply_so_pin_reset, NULL, record_so_pin_reset,
	                                       EVENT_MAY_REVOKE };
