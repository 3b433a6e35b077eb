/* Applies the events that replace and edit a slot's access list, and checks the rights that the
 * list gives to the client of an event. */
#include "store/event.h"
#include "store/slot/choices.h"
#include "store/slot/ended_logins.h"
#include "store/parts.h"
#include "store/slot/slot_access.h"

enum err slot_judge_client(struct directory *directory, const Craton__Event *event,
                           bool *is_read_only)
{
	struct slot_access access = { NULL, 0 };
	enum err err = *event->slot_client && directory->level >= RIGHTS_LEVEL
	                       ? table_slot_access(directory, event->client_slot, &access)
	                       : ERR_OK;

	*is_read_only = slot_access_get_rights(&access, event->slot_client) != RIGHTS_ALL;
	slot_access_finish(&access);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

bool slot_names_rights_early(const struct directory *directory, char *const *entries, size_t count)
{
	return directory->level < RIGHTS_LEVEL && access_list_names_rights(entries, count);
}

enum err slot_record_access_list(struct event_record *record, const char *action,
                                 char *const *names, size_t count)
{
	audit_detail_add(&record->detail, " allowed=%s", count ? "" : "all");
	for (size_t i = 0; i < count; i++)
		audit_detail_add(&record->detail, "%s%s", i ? "," : "", names[i]);
	return audit_record_slot(record, action);
}

/* Stores the slot's new access list, and ends the logins of clients that lose access. Otherwise
 * such a client could reuse its login ticket under another name that it has, or when it is admitted
 * again. While the cluster's format level is below ACCESS_LOSS_LEVEL, single logins cannot be
 * ended, so all logins of the slot end. Admitting a client ends no login. Nor does a change of
 * rights, because a ticket does not contain the rights. */
static enum err store_access(struct directory *directory, struct slot_record *slot,
                             const struct access_change *change, uint64_t index)
{
	bool is_replaced = change->event->change_case == CRATON__EVENT__CHANGE_SLOT_ACCESS_SET;
	bool ends_all = directory->level >= LOGINS_LEVEL && directory->level < ACCESS_LOSS_LEVEL;
	if (is_replaced && ends_all && slot_access_drops_name(change->before, change->after))
		slot_end_logins(directory, slot);
	if (is_replaced)
		slot_limits_note_choice(directory, CRATON__SLOT_CHOICE__CHOSEN_ACCESS,
		                        &slot->limits);

	enum err err = ended_logins_note_list(directory, slot->slot, change, index);
	return err == ERR_OK ? table_slot_change(directory, slot, change->after) : err;
}

/* Applies an event that replaces or edits the access list of the slot `id`. */
static enum err change_access(struct directory *directory, const Craton__Event *event, uint32_t id,
                              struct request_record *record)
{
	struct slot_record slot;
	enum err err = slot_find(directory, id, 0, &slot, record);
	if (record->outcome != OUTCOME_DONE)
		return err;

	struct slot_access before, after = { NULL, 0 };
	err = table_slot_access(directory, id, &before);
	if (err == ERR_OK)
		err = slot_access_apply(&before, event, &after);

	if (err == ERR_TOO_BIG || err == ERR_REFUSED) {
		record->outcome = err == ERR_TOO_BIG ? OUTCOME_OVER_QUOTA : OUTCOME_CONFLICT;
		err = ERR_OK;
	} else if (err == ERR_OK) {
		struct access_change change = { &before, &after, event };
		err = store_access(directory, &slot, &change, record->index);
	}

	slot_access_finish(&before);
	slot_access_finish(&after);
	return err;
}

static enum err apply_slot_access_set(struct directory *directory, const Craton__Event *event,
                                      struct request_record *record)
{
	const Craton__SlotAccessSet *change = event->slot_access_set;
	struct slot_access access;
	if (slot_names_rights_early(directory, change->allowed, change->n_allowed))
		return ERR_OK;

	enum err err = slot_access_copy(&access, change->allowed, change->n_allowed);
	if (err != ERR_OK)
		return err == ERR_MALFORMED ? ERR_OK : err;
	slot_access_finish(&access);

	return change_access(directory, event, change->slot, record);
}

static enum err record_access(struct event_record *record, const Craton__Event *event)
{
	return slot_record_access_list(record, "slot.access", event->slot_access_set->allowed,
	                               event->slot_access_set->n_allowed);
}

const struct event_kind event_slot_access_set = { apply_slot_access_set, NULL, record_access,
	                                          EVENT_MAY_REVOKE };

static enum err apply_slot_access_edited(struct directory *directory, const Craton__Event *event,
                                         struct request_record *record)
{
	const Craton__SlotAccessEdit *edit = event->slot_access_edited;
	if (!slot_access_edit_is_valid(edit) || directory->level < slot_access_edit_get_level(edit))
		return ERR_OK;

	return change_access(directory, event, edit->slot, record);
}

static enum err record_entries(struct event_record *record, const char *verb, char *const *entries,
                               size_t count)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		audit_detail_begin(&record->detail);
		audit_detail_add(&record->detail, "%s=%s", verb, entries[i]);
		err = audit_record_slot(record, "slot.access");
	}
	return err;
}

/* Appends one audit record for each name that the edit adds to the access list or removes from it.
 */
static enum err record_access_edit(struct event_record *record, const Craton__Event *event)
{
	struct edit_lists lists = slot_access_edit_get_lists(event->slot_access_edited);
	enum err err = record_entries(record, "added", lists.added, lists.added_count);
	if (err != ERR_OK)
		return err;

	return record_entries(record, "removed", lists.removed, lists.removed_count);
}

const struct event_kind event_slot_access_edited = { apply_slot_access_edited, NULL,
	                                             record_access_edit, EVENT_MAY_REVOKE };
