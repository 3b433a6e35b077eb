#include "store/cluster/superseded.h"
#include "store/parts.h"
#include "store/transfer/refounding.h"
#include <limits.h>

static bool is_removal(const Craton__SlotAccessEdit *edit)
{
	return !edit->n_added && (edit->is_removed || !*edit->name);
}

static bool is_permitted(const Craton__Event *event)
{
	switch (event->change_case) {
	/* The nodes need these to serve, and to be repaired. */
	case CRATON__EVENT__CHANGE_TICK:
	case CRATON__EVENT__CHANGE_SETTING_CHANGED:
	case CRATON__EVENT__CHANGE_USAGE_COUNTED:
	case CRATON__EVENT__CHANGE_LOGIN_FAILED:
	case CRATON__EVENT__CHANGE_LOGIN_SUCCEEDED:
	case CRATON__EVENT__CHANGE_SLOT_UNLOCKED:
	case CRATON__EVENT__CHANGE_MEMBER_CHANGED:
	case CRATON__EVENT__CHANGE_MEMBER_REPLACED:
	case CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED:
	case CRATON__EVENT__CHANGE_RENEWAL_CHANGED:
	case CRATON__EVENT__CHANGE_APPROVAL_VOTED:
	case CRATON__EVENT__CHANGE_ACT_BEGUN:

	/* These are the answer to a theft. */
	case CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED:
	case CRATON__EVENT__CHANGE_SLOT_LOGGED_OUT:
	case CRATON__EVENT__CHANGE_KEY_DETACH:
		return true;
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_EDITED:
		return is_removal(event->slot_access_edited);

	case CRATON__EVENT__CHANGE_OBJECT_CREATED:
	case CRATON__EVENT__CHANGE_OBJECT_UPDATED:
	case CRATON__EVENT__CHANGE_OBJECT_DESTROYED:
	case CRATON__EVENT__CHANGE_SLOT_CREATED:
	case CRATON__EVENT__CHANGE_TOKEN_INITIALISED:
	case CRATON__EVENT__CHANGE_PIN_SET:
	case CRATON__EVENT__CHANGE_SO_PIN_RESET:
	case CRATON__EVENT__CHANGE_SLOT_ACCESS_SET:
	case CRATON__EVENT__CHANGE_SLOT_REMOVED:
	case CRATON__EVENT__CHANGE_SLOT_SET:
	case CRATON__EVENT__CHANGE_UNDELETE:
	case CRATON__EVENT__CHANGE_PURGE:
	case CRATON__EVENT__CHANGE_CERTIFICATE_FORGET:
	case CRATON__EVENT__CHANGE_APPROVER_SET:
	case CRATON__EVENT__CHANGE_KEYS_ATTACHED:
	case CRATON__EVENT__CHANGE__NOT_SET:
	case INT_MAX: /* protobuf-c's last value of each enum */
		break;
	}
	return false;
}

enum err superseded_judge_event(struct directory *directory, const Craton__Event *event,
                                bool *is_refused)
{
	bool is_later = event->later_era > directory_era(directory);
	*is_refused = false;
	if (directory->level < SUPERSEDED_LEVEL || (!is_later && is_permitted(event)))
		return ERR_OK;

	uint64_t era;
	enum err err = setting_read_numbers(&directory->writer, SETTING_SUPERSEDED, &era, 1);
	if (err == ERR_OK && is_later && event->later_era > era) {
		era = event->later_era;
		err = table_setting_write_numbers(directory, SETTING_SUPERSEDED, &era, 1);
	}

	*is_refused = era && !is_permitted(event);
	return err;
}

enum err directory_read_later_era(struct directory *directory, uint64_t *out)
{
	struct database *reader = nullptr;
	*out = 0;

	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = setting_read_numbers(reader, SETTING_SUPERSEDED, out, 1);
	readers_return(directory->readers, reader);
	return err;
}
