/* craton slot set | remove | unlock | logout, and the steps that other commands share. */
#include "common/base/terminal/prompt.h"
#include "common/base/text/quantity.h"
#include "tools/cli/slot/slots.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum err slot_run_action(struct admin *admin, const struct options *options, slot_action *act,
                         struct complaint *complaint)
{
	Craton__Reply *list = NULL;
	enum err err = slots_fetch(admin, &list, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__SlotInfo *slot = slot_named(list->slot_list, options->operand, complaint);
	if (slot) {
		json_put_unsigned(json_result(), "slot", slot->slot);
		json_put_text(json_result(), "label", slot->label);
	}
	err = slot ? act(admin, options, slot, complaint) : ERR_NOT_FOUND;
	reply_free(list);
	return err;
}

enum err slot_edit_access(struct admin *admin, const Craton__SlotInfo *slot, const char *entry,
                          bool is_removed, struct complaint *complaint)
{
	Craton__SlotAccessEdit body = CRATON__SLOT_ACCESS_EDIT__INIT;
	struct complaint cause;
	body.slot = slot->slot;
	body.name = (char *)(uintptr_t)entry; /* packing only reads it */
	body.is_removed = is_removed;
	enum err err = admin_mutate_retrying(admin, REQUEST_FOR(slot_access_edit, &body), NULL,
	                                     &cause);
	return err == ERR_OK
	               ? ERR_OK
	               : complain(complaint, err, "the access list of slot %s was not changed: %s",
	                          slot->label, cause.text);
}

void slot_warn_of_logout(const Craton__SlotInfo *slot)
{
	fprintf(stderr,
	        "craton: warning: this ends the logins of all clients of slot %s; an application "
	        "that does not log in again fails until it is restarted\n",
	        slot->label);
}

/* "none" is 0. */
static bool parse_limit(const char *text, enum quantity_kind kind, uint64_t *out)
{
	*out = 0;
	return quantity_parse(kind, text, out) ? *out > 0 : strcmp(text, "none") == 0;
}

/* `text` is "allow" or "refuse", or NULL if the option was not given. */
static bool parse_refusal(const char *text, protobuf_c_boolean *is_set, protobuf_c_boolean *refuses)
{
	*is_set = text != NULL;
	*refuses = text && strcmp(text, "refuse") == 0;
	return !text || *refuses || strcmp(text, "allow") == 0;
}

/* `text` is the value of --require-login, or NULL if the option was not given. */
static bool parse_login(const char *text, Craton__SlotSet *out)
{
	if (!text)
		return true;

	out->sets_requires_login = true;
	out->spares_session_objects = strcmp(text, "token-objects") == 0;
	out->requires_login = out->spares_session_objects || strcmp(text, "yes") == 0;
	return out->requires_login || strcmp(text, "no") == 0;
}

enum err slot_parse_limits(const struct options *options, Craton__SlotSet *out,
                           struct complaint *complaint)
{
	if (options->max_objects &&
	    !parse_limit(options->max_objects, QUANTITY_COUNT, &out->objects_max))
		return complain(complaint, ERR_CONFIG,
		                "--max-objects: write a number from 1 to 2^50, or none");
	if (options->max_bytes && !parse_limit(options->max_bytes, QUANTITY_SIZE, &out->bytes_max))
		return complain(complaint, ERR_CONFIG,
		                "--max-bytes: write a size from 1 to 2^50 bytes, such as 50000, "
		                "64KiB, 10MiB or 1GiB, or none");
	if (!parse_login(options->require_login, out))
		return complain(complaint, ERR_CONFIG,
		                "--require-login: write token-objects, yes or no");

	if (!parse_refusal(options->software_keys, &out->sets_refuses_software_keys,
	                   &out->refuses_software_keys))
		return complain(complaint, ERR_CONFIG, "--software-keys: write allow or refuse");
	if (!parse_refusal(options->copying_mechanisms, &out->sets_refuses_copying,
	                   &out->refuses_copying))
		return complain(complaint, ERR_CONFIG,
		                "--copying-mechanisms: write allow or refuse");

	out->sets_objects_max = options->max_objects != NULL;
	out->sets_bytes_max = options->max_bytes != NULL;
	return ERR_OK;
}

bool slot_sets_limits(const Craton__SlotSet *limits)
{
	return limits->sets_objects_max || limits->sets_bytes_max || limits->sets_requires_login ||
	       limits->sets_refuses_software_keys || limits->sets_refuses_copying;
}

static bool changes_login(const Craton__SlotInfo *slot, const Craton__SlotSet *limits)
{
	return limits->sets_requires_login &&
	       (limits->requires_login != slot->requires_login ||
	        limits->spares_session_objects != slot->spares_session_objects);
}

bool slot_limits_differ(const Craton__SlotInfo *slot, const Craton__SlotSet *limits)
{
	return (limits->sets_objects_max && limits->objects_max != slot->objects_max) ||
	       (limits->sets_bytes_max && limits->bytes_max != slot->bytes_max) ||
	       changes_login(slot, limits) ||
	       (limits->sets_refuses_software_keys &&
	        limits->refuses_software_keys != slot->refuses_software_keys) ||
	       (limits->sets_refuses_copying && limits->refuses_copying != slot->refuses_copying);
}

/* A limit of 0 is none. */
static bool is_tighter(uint64_t limit, uint64_t present)
{
	return limit && (!present || limit < present);
}

static void warn_of_limits(const Craton__SlotInfo *slot, const Craton__SlotSet *limits)
{
	if (limits->spares_session_objects && !slot->requires_login)
		fprintf(stderr,
		        "craton: warning: applications that create, change or destroy token "
		        "objects without a login will fail\n");
	if (limits->requires_login && !limits->spares_session_objects &&
	    changes_login(slot, limits))
		fprintf(stderr,
		        "craton: warning: applications that create or change objects without a "
		        "login, even session objects, will fail\n");
	if (limits->refuses_software_keys && !slot->refuses_software_keys)
		fprintf(stderr,
		        "craton: warning: applications that store new keys in this slot, or "
		        "rotate theirs, will fail\n");
	if (limits->refuses_copying && !slot->refuses_copying)
		fprintf(stderr,
		        "craton: warning: applications that derive from a sensitive key by "
		        "concatenation, XOR, extraction or a vendor's mechanism will fail. So will "
		        "those with a stored Diffie-Hellman key in a group of unknown order\n");
	if (is_tighter(limits->objects_max, slot->objects_max) ||
	    is_tighter(limits->bytes_max, slot->bytes_max))
		fprintf(stderr,
		        "craton: warning: applications that store objects will fail while the "
		        "slot is at its quota; `craton slot list` shows the usage\n");
}

static enum err set_limits(struct admin *admin, const struct options *options,
                           const Craton__SlotInfo *slot, struct complaint *complaint)
{
	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	enum err err = slot_parse_limits(options, &body, complaint);
	if (err == ERR_OK && !slot_sets_limits(&body))
		return complain(complaint, ERR_CONFIG,
		                "slot set: nothing to set; use --max-objects, --max-bytes, "
		                "--require-login, --software-keys or --copying-mechanisms");
	if (err == ERR_OK)
		warn_of_limits(slot, &body);
	body.slot = slot->slot;
	json_put_bool(json_result(), "changed", slot_limits_differ(slot, &body));
	if (err == ERR_OK &&
	    (err = admin_mutate(admin, REQUEST_FOR(slot_set, &body), NULL, complaint)) == ERR_OK)
		slot_put_result(admin, slot->slot);
	return err;
}

ADMIN_COMMAND(slot_set_run)(struct admin *admin, const struct options *options,
                            struct complaint *complaint)
{
	return slot_run_action(admin, options, set_limits, complaint);
}

static void mention_resident_keys(struct admin *admin)
{
	Craton__Reply *reply = NULL;
	if (admin_read(admin, REQUEST_FOR(status, NULL), &reply, NULL) != ERR_OK)
		return;

	if (reply->status->resident)
		fprintf(stderr,
		        "craton: resident keys only leave the slot, and stay in their tokens. "
		        "For another slot, root must offer them again on each node\n");
	reply_free(reply);
}

static enum err remove_slot(struct admin *admin, const struct options *options,
                            const Craton__SlotInfo *slot, struct complaint *complaint)
{
	Craton__SlotRemove body = CRATON__SLOT_REMOVE__INIT;
	char question[256], period[QUANTITY_TEXT_SIZE], outlook[96] = " permanently";
	if (slot->keep_destroyed_ms)
		snprintf(outlook, sizeof outlook, "; `craton slot undelete` can undo this for %s",
		         quantity_format(QUANTITY_DURATION, slot->keep_destroyed_ms, period));
	snprintf(question, sizeof question,
	         "Slot %" PRIu32
	         " \"%s\" and all keys in it will be destroyed%s. Remove it? (yes/no)",
	         slot->slot, slot->label, outlook);
	mention_resident_keys(admin);
	enum err err = options->yes ? ERR_OK : prompt_yes(question, complaint);
	body.slot = slot->slot;
	json_put_text(json_result(), "serial", slot->serial);
	json_put_unsigned(json_result(), "keep_destroyed_ms", slot->keep_destroyed_ms);
	return err == ERR_OK ? admin_mutate(admin, REQUEST_FOR(slot_remove, &body), NULL, complaint)
	                     : err;
}

ADMIN_COMMAND(slot_remove_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	return slot_run_action(admin, options, remove_slot, complaint);
}

static enum err unlock(struct admin *admin, const struct options *options,
                       const Craton__SlotInfo *slot, struct complaint *complaint)
{
	Craton__SlotUnlock body = CRATON__SLOT_UNLOCK__INIT;
	(void)options;
	body.slot = slot->slot;
	return admin_mutate(admin, REQUEST_FOR(slot_unlock, &body), NULL, complaint);
}

ADMIN_COMMAND(slot_unlock_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	return slot_run_action(admin, options, unlock, complaint);
}

static enum err end_logins(struct admin *admin, const struct options *options,
                           const Craton__SlotInfo *slot, struct complaint *complaint)
{
	Craton__SlotLogout body = CRATON__SLOT_LOGOUT__INIT;
	(void)options;
	body.slot = slot->slot;
	slot_warn_of_logout(slot);
	return admin_mutate(admin, REQUEST_FOR(slot_logout, &body), NULL, complaint);
}

ADMIN_COMMAND(slot_logout_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	return slot_run_action(admin, options, end_logins, complaint);
}
