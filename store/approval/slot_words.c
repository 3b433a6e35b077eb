/* Decides which changes of slots need approval, and writes the descriptions that approvers read.
 * store/approval/words.c has the rules for these descriptions. */
#include "common/base/text/format.h"
#include "store/approval/approval_private.h"
#include "store/object/destroyed_private.h"
#include "store/parts.h"
#include "store/object/resident_private.h"
#include "store/slot/choices.h"
#include "store/slot/slot_access.h"
#include "store/slot/so_pin_reset.h"
#include <stdio.h>
#include <string.h>

#define PIN_MARK_SIZE 8

/* Appends `verb`, and the slot's id and label, to the description. If the slot does not exist,
 * appends nothing and returns ERR_NOT_FOUND. */
static enum err add_slot(const struct act_description *description, const char *verb, uint32_t id)
{
	struct slot_record slot;
	enum err err = table_slot_read(description->directory, id, &slot);
	if (err != ERR_OK)
		return err;

	buf_add_format(description->text, "%s slot %u ", verb, id);
	act_add_quoted(description->text, slot.label);
	return ERR_OK;
}

static void add_name(struct buf *text, const char *entry)
{
	char name[AUDIT_NAME_SIZE];
	snprintf(name, sizeof name, "%.*s", (int)access_entry_get_name_size(entry), entry);
	act_add_quoted(text, name);
}

static void add_entry(struct buf *text, const struct slot_access *access, const char *entry)
{
	add_name(text, entry);
	buf_add_format(text, " with the rights %s",
	               rights_name(slot_access_get_rights(access, entry)));
}

static void add_access(struct buf *text, const struct slot_access *access)
{
	buf_add_format(text, access->count ? "only " : "every client with the rights all");
	for (size_t i = 0; i < access->count; i++) {
		buf_add_format(text, "%s", i ? ", " : "");
		add_entry(text, access, access->allowed[i]);
	}
}

enum err act_describe_slot_removal(const struct act_description *description)
{
	return add_slot(description, "remove, with all its keys,",
	                description->event->slot_removed->slot);
}

/* Describes a change of an access list for the approvers, if it gives a client more access. This
 * wording is used while the cluster's format level is below ACCESS_LOSS_LEVEL. If the whole list is
 * replaced, the text gives the resulting rights of every name, including the names whose rights do
 * not change. */
static enum err describe_admission(const struct act_description *description, uint32_t slot,
                                   const struct access_change *change)
{
	const Craton__Event *event = change->event;
	bool is_edit = event->change_case == CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED;
	if (!slot_access_is_raised(change->before, change->after) ||
	    (is_edit && !*event->slot_access_edited->name))
		return ERR_OK;

	enum err err = add_slot(description, "give more access to", slot);
	if (err != ERR_OK)
		return err;

	buf_add_format(description->text, ": admit ");
	if (is_edit)
		add_entry(description->text, change->after, event->slot_access_edited->name);
	else
		add_access(description->text, change->after);
	return ERR_OK;
}

/* If the change alters the rights of the client in `entry`, appends the client's name, the change
 * of its rights, and "; ". */
static void add_difference(struct buf *text, const struct access_change *change, const char *entry)
{
	if (strcmp(entry, ACCESS_LIST_NONE) == 0 ||
	    slot_access_get_rights(change->before, entry) ==
	            slot_access_get_rights(change->after, entry))
		return;

	enum rights before = access_change_get_rights(change, change->before, entry);
	enum rights after = access_change_get_rights(change, change->after, entry);
	add_name(text, entry);
	buf_add_format(text, " %s; ", rights_describe_change(before, after).text);
}

/* Describes a change of an access list for the approvers, if it may give a client more access. This
 * wording is used from the format level ACCESS_LOSS_LEVEL on. An approval holds only for an
 * identical text. The text names only the clients whose rights change, so edits of other entries do
 * not invalidate the approval. Clients that leave the list are named first. */
static enum err describe_differences(const struct act_description *description, uint32_t slot,
                                     const struct access_change *change)
{
	const struct slot_access *before = change->before, *after = change->after;
	struct buf *text = description->text;
	if (!slot_access_is_raised(before, after) && !access_change_lifts_limit(change))
		return ERR_OK;

	enum err err = add_slot(description, "change the access to", slot);
	if (err != ERR_OK)
		return err;

	buf_add_format(text, ": ");
	for (size_t i = 0; i < before->count; i++)
		if (!slot_access_has(after, before->allowed[i]))
			add_difference(text, change, before->allowed[i]);
	for (size_t i = 0; i < after->count; i++)
		add_difference(text, change, after->allowed[i]);

	if (after->count)
		buf_add_format(text, "nothing else changes");
	else
		buf_add_format(text, "every client that is not listed %s",
		               rights_describe_change(RIGHTS_NONE, RIGHTS_ALL).text);
	return ERR_OK;
}

enum err act_describe_access(const struct act_description *description)
{
	const Craton__Event *event = description->event;
	bool is_edit = event->change_case == CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED;
	uint32_t slot = is_edit ? event->slot_access_edited->slot : event->slot_access_set->slot;

	struct slot_access before, after = { NULL, 0 };
	enum err err = table_slot_access(description->directory, slot, &before);
	if (err == ERR_OK)
		err = slot_access_apply(&before, event, &after);

	struct access_change change = { &before, &after, event };
	if (err == ERR_OK && description->directory->level >= ACCESS_LOSS_LEVEL)
		err = describe_differences(description, slot, &change);
	else if (err == ERR_OK)
		err = describe_admission(description, slot, &change);

	slot_access_finish(&before);
	slot_access_finish(&after);
	return err == ERR_MALFORMED || err == ERR_TOO_BIG || err == ERR_REFUSED ? ERR_OK : err;
}

enum err act_describe_limits(const struct act_description *description)
{
	const Craton__SlotSet *set = description->event->slot_set;
	struct slot_record slot;
	enum err err = table_slot_read(description->directory, set->slot, &slot);
	if (err != ERR_OK)
		return err;

	struct slot_limits after = slot.limits;
	slot_limits_change(description->directory, set, &after);

	bool spares_sessions = after.spares_session_objects && !slot.limits.spares_session_objects;
	bool drops_login = slot.limits.requires_login && (!after.requires_login || spares_sessions);
	bool allows_software = slot.limits.refuses_software_keys &&
	                       set->sets_refuses_software_keys && !set->refuses_software_keys;
	bool allows_copying = slot.limits.refuses_copying && set->sets_refuses_copying &&
	                      !set->refuses_copying;
	if (drops_login && spares_sessions)
		err = add_slot(description, "let clients without a login change session objects of",
		               set->slot);
	else if (drops_login)
		err = add_slot(description, "let clients without a login change objects of",
		               set->slot);
	else if (allows_software)
		err = add_slot(description, "allow software keys in", set->slot);
	else if (allows_copying)
		err = add_slot(description, "allow the copying mechanisms in", set->slot);
	else
		return ERR_OK;

	if (drops_login && allows_software)
		buf_add_format(description->text, ", and allow software keys in it");
	if ((drops_login || allows_software) && allows_copying)
		buf_add_format(description->text, ", and allow the copying mechanisms in it");
	if (set->sets_objects_max)
		buf_add_format(description->text, ", with max-objects %" PRIu64, set->objects_max);
	if (set->sets_bytes_max)
		buf_add_format(description->text, ", with max-bytes %" PRIu64, set->bytes_max);
	return err;
}

/* Describes the lifting of a slot's PIN lockouts, which needs approval. Otherwise an administrator
 * could try any number of PINs, and change the PIN after finding it. */
enum err act_describe_unlock(const struct act_description *description)
{
	return add_slot(description, "end the lockouts after wrong PINs in",
	                description->event->slot_unlocked->slot);
}

/* Describes an administrator's reset of the user PIN, which needs approval. The text has the first
 * bytes of the new PIN's MAC, so the approval holds only for that PIN. When the administrator
 * repeats the command after the vote, the MAC is the same. That is because the node computes the
 * same salt and MAC for a PIN until the slot's PINs change (node/login/pin.h). */
enum err act_describe_pin(const struct act_description *description)
{
	const Craton__PinSet *set = description->event->pin_set;
	const Craton__CertificateInfo *actor = description->event->actor;
	bool is_by_administrator = set->by_administrator ||
	                           (actor &&
	                            strncmp(actor->identity, "admin:", strlen("admin:")) == 0);
	struct slot_record slot;

	if (!set->by_so || !is_by_administrator || !set->pin || set->pin->mac.len < PIN_MARK_SIZE)
		return ERR_OK;

	enum err err = table_slot_read(description->directory, set->slot, &slot);
	if (err == ERR_OK && (!set->generation || set->generation == slot.generation)) {
		err = add_slot(description, "reset the user PIN of", set->slot);
		buf_add_format(description->text, " to the PIN with the mark %s",
		               hex_format(set->pin->mac.data, PIN_MARK_SIZE).text);
	}
	return err;
}

/* Describes root's reset of an SO PIN for the approvers. The text names the node, because root on
 * all nodes counts as one requester, and root on another node could otherwise use the approval. The
 * text also has the first bytes of the new PIN's MAC. That MAC is made with keys inside the
 * cluster's tokens, so a reader without such a token cannot use it to test guesses of the PIN. */
enum err act_describe_so_pin_reset(const struct act_description *description)
{
	const Craton__Event *event = description->event;
	const Craton__SoPinReset *reset = event->so_pin_reset;
	struct slot_record slot;
	enum outcome verdict;
	enum err err = so_pin_reset_judge(description->directory, event, &slot, &verdict);
	if (err != ERR_OK || verdict != OUTCOME_DONE)
		return err;

	buf_add_format(description->text, "let root on node ");
	act_add_quoted(description->text, event->source->node);
	err = add_slot(description, " reset the SO PIN of", reset->slot);
	buf_add_format(description->text,
	               " (in use since entry %" PRIu64 ") to the PIN with the mark %s",
	               reset->life_start, hex_format(reset->pin->mac.data, PIN_MARK_SIZE).text);
	return err;
}

enum err act_describe_undelete(const struct act_description *description)
{
	const Craton__Undelete *undelete = description->event->undelete;
	Craton__Destroyed *destroyed = NULL;
	struct slot_record slot;
	struct slot_access access = { NULL, 0 };

	if (!undelete->is_slot || !undelete_is_well_formed(undelete))
		return ERR_OK;

	enum err err = destroyed_read(&description->directory->writer, undelete->numbers[0],
	                              &destroyed);
	if (err == ERR_OK && !destroyed->object &&
	    !slot_unpack(destroyed->slot_state.data, destroyed->slot_state.len, &slot, &access))
		err = ERR_NO_MEMORY;

	if (err == ERR_OK && !destroyed->object) {
		buf_add_format(description->text, "undelete slot %u (number %" PRIu64 ") as ",
		               undelete->slot, destroyed->number);
		act_add_quoted(description->text,
		               undelete->label[0] ? undelete->label : slot.label);
		buf_add_format(description->text, ", with its keys and PINs, and admit ");
		add_access(description->text, &access);
	}

	slot_access_finish(&access);
	craton__destroyed__free_unpacked(destroyed, NULL);
	return err;
}

enum err act_describe_attachment(const struct act_description *description)
{
	const Craton__KeysAttached *change = description->event->keys_attached;
	enum outcome outcome;
	enum err err = resident_judge_attachment(description->directory, change, &outcome);
	if (err != ERR_OK || outcome != OUTCOME_DONE)
		return err;

	err = add_slot(description, "attach resident keys to", change->slot);
	return err == ERR_OK ? act_describe_keys(change, description->text) : err;
}
