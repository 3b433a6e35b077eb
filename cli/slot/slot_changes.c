/* craton slot access | set | remove | unlock | logout. */
#include "base/terminal/prompt.h"
#include "base/text/quantity.h"
#include "cli/print.h"
#include "cli/slot/slot_limits.h"
#include "cli/slot/slots.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

int slot_run_action(const struct options *options, slot_action *act)
{
	struct complaint complaint = { "" };
	const Craton__SlotInfo *slot = NULL;
	Craton__Reply *list = NULL;
	struct admin admin;
	enum err err = admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint);
	if (err != ERR_OK)
		return command_failed(&complaint);
	err = slots_fetch(&admin, &list, &complaint);
	if (err == ERR_OK)
		slot = slot_named(list->slot_list, options->operand, &complaint);
	if (slot)
		err = act(&admin, options, slot, &complaint);
	if (list)
		craton__reply__free_unpacked(list, NULL);
	admin_close(&admin);
	return slot && err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

static enum err set_access(struct admin *admin, const struct options *options, const Craton__SlotInfo *slot,
                           struct complaint *complaint)
{
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	struct who who;
	enum err err = who_parse(options->allow, &who, complaint);
	body.slot = slot->slot;
	body.allowed = who.names;
	body.n_allowed = who.count;
	request.body_case = CRATON__REQUEST__BODY_SLOT_ACCESS;
	request.slot_access = &body;
	if (err == ERR_OK)
		err = ask_mutation(admin, &request, complaint);
	free(who.copy);
	return err;
}

COMMAND(slot_access_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	if (!options->allow) {
		complain(&complaint, ERR_CONFIG, "slot access: --allow is missing; use --allow client:NAME,user:NAME or --allow everyone");
		return command_failed(&complaint);
	}
	return slot_run_action(options, set_access);
}

static enum err set_limits(struct admin *admin, const struct options *options, const Craton__SlotInfo *slot,
                           struct complaint *complaint)
{
	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	enum err err = slot_limits_parse(options, &body, complaint);
	body.slot = slot->slot;
	request.body_case = CRATON__REQUEST__BODY_SLOT_SET;
	request.slot_set = &body;
	return err == ERR_OK ? ask_mutation(admin, &request, complaint) : err;
}

COMMAND(slot_set_run)(const struct options *options)
{
	return slot_run_action(options, set_limits);
}

static enum err remove_slot(struct admin *admin, const struct options *options, const Craton__SlotInfo *slot,
                            struct complaint *complaint)
{
	Craton__SlotRemove body = CRATON__SLOT_REMOVE__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	char question[256], period[QUANTITY_TEXT_SIZE], outlook[96] = " permanently";
	if (slot->keep_destroyed_ms)
		snprintf(outlook, sizeof outlook, "; `craton slot undelete` can undo this for %s", quantity_format(QUANTITY_DURATION, slot->keep_destroyed_ms, period));
	snprintf(question, sizeof question, "Slot %" PRIu32 " \"%s\" and all keys in it will be destroyed%s. Remove it? (yes/no)", slot->slot, slot->label, outlook);
	enum err err = options->yes ? ERR_OK : prompt_yes(question, complaint);
	body.slot = slot->slot;
	request.body_case = CRATON__REQUEST__BODY_SLOT_REMOVE;
	request.slot_remove = &body;
	return err == ERR_OK ? ask_mutation(admin, &request, complaint) : err;
}

COMMAND(slot_remove_run)(const struct options *options)
{
	return slot_run_action(options, remove_slot);
}

static enum err change_logins(struct admin *admin, const struct options *options, const Craton__SlotInfo *slot,
                              Craton__Request *request, struct complaint *complaint)
{
	enum err err = ask_mutation(admin, request, complaint);
	if (err != ERR_OK || !options->json)
		return err;
	json_t *document = json_object();
	json_put_unsigned(document, "slot", slot->slot);
	json_put_text(document, "label", slot->label);
	json_print(document);
	return ERR_OK;
}

static enum err unlock(struct admin *admin, const struct options *options, const Craton__SlotInfo *slot,
                       struct complaint *complaint)
{
	Craton__SlotUnlock body = CRATON__SLOT_UNLOCK__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.slot = slot->slot;
	request.body_case = CRATON__REQUEST__BODY_SLOT_UNLOCK;
	request.slot_unlock = &body;
	return change_logins(admin, options, slot, &request, complaint);
}

COMMAND(slot_unlock_run)(const struct options *options)
{
	return slot_run_action(options, unlock);
}

static enum err end_logins(struct admin *admin, const struct options *options, const Craton__SlotInfo *slot,
                           struct complaint *complaint)
{
	Craton__SlotLogout body = CRATON__SLOT_LOGOUT__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.slot = slot->slot;
	request.body_case = CRATON__REQUEST__BODY_SLOT_LOGOUT;
	request.slot_logout = &body;
	return change_logins(admin, options, slot, &request, complaint);
}

COMMAND(slot_logout_run)(const struct options *options)
{
	return slot_run_action(options, end_logins);
}
