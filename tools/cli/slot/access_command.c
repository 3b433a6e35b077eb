/* craton slot access. */
#include "common/base/terminal/prompt.h"
#include "common/wire/levels.h"
#include "tools/cli/slot/access_review.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

struct access_task {
	struct admin *admin;
	const struct options *options;
	const Craton__SlotListReply *slots;
	const Craton__SlotInfo *slot;
	uint32_t level;
	struct access_request request;
	struct access_plan plan;
};

/* ---- before the change */

static enum err check_level(struct access_task *task, struct complaint *complaint)
{
	const struct access_entries *added = &task->request.added;
	enum err err = ERR_OK;
	if (access_list_names_rights(added->list, added->count))
		err = slots_require_level(task->admin, RIGHTS_LEVEL, "rights of clients",
		                          complaint);
	else if (!task->request.replaces)
		err = slots_require_level(task->admin, ACCESS_EDIT_LEVEL, "--add and --remove",
		                          complaint);

	return err == ERR_OK ? slots_fetch_level(task->admin, &task->level, complaint) : err;
}

static enum err check_open_slot(const struct access_task *task, struct complaint *complaint)
{
	if (task->request.replaces || task->slot->n_allowed)
		return ERR_OK;

	bool limits = task->request.removed.count > 0;
	for (size_t i = 0; i < task->plan.count; i++)
		limits |= task->plan.effects[i].after != RIGHTS_ALL;

	struct complaint advice;
	complaint_set(
		&advice,
		"slot %s is open to every client, with all rights. To shut out or limit one, name "
		"all that it admits: `craton slot access %" PRIu32 " --allow client:NAME,...`",
		task->slot->label, task->slot->slot);
	if (limits)
		return complain(complaint, ERR_REFUSED, "%s", advice.text);

	fprintf(stderr, "craton: warning: %s\n", advice.text);
	return ERR_OK;
}

static bool ends_all_logins(const struct access_task *task)
{
	return task->plan.drops_name && task->level >= LOGINS_LEVEL &&
	       task->level < ACCESS_LOSS_LEVEL;
}

static bool has_same_list(const Craton__SlotInfo *slot, const Craton__SlotInfo *other)
{
	for (size_t i = 0; i < slot->n_allowed; i++)
		if (slot_get_rights(slot, slot->allowed[i]) !=
		    slot_get_rights(other, slot->allowed[i]))
			return false;
	return slot->n_allowed == other->n_allowed;
}

/* A whole list would undo the change that another administrator has made during the question. */
static enum err check_list_unchanged(const struct access_task *task, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = slots_fetch(task->admin, &reply, complaint);
	if (err != ERR_OK)
		return err;

	const Craton__SlotInfo *now = slot_with_id(reply->slot_list, task->slot->slot);
	if (now && !has_same_list(task->slot, now))
		err = complain(
			complaint, ERR_REFUSED,
			"the slot's list has changed since it was shown, so nothing was done; "
			"repeat the command, or use --add and --remove");
	reply_free(reply);
	return err;
}

static enum err confirm_change(const struct access_task *task, struct complaint *complaint)
{
	bool needs_answer = access_review_plan(task->admin, task->slots, task->slot, &task->plan);
	if (ends_all_logins(task)) {
		slot_warn_of_logout(task->slot);
		fprintf(stderr,
		        "craton: once every node is upgraded and `craton cluster upgrade` has "
		        "run, only the clients that lose access are logged out\n");
		needs_answer = true;
	}

	if (!needs_answer || task->options->yes || !isatty(STDIN_FILENO))
		return ERR_OK;

	enum err err = prompt_yes("Change the access? (yes/no)", complaint);
	if (err == ERR_OK && task->request.replaces)
		err = check_list_unchanged(task, complaint);
	return err;
}

/* ---- the change */

static enum err send_list(struct access_task *task, struct complaint *complaint)
{
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	body.slot = task->slot->slot;
	body.allowed = task->request.added.list;
	body.n_allowed = task->request.added.count;
	return admin_mutate(task->admin, REQUEST_FOR(slot_access, &body), NULL, complaint);
}

static enum err send_edit(struct access_task *task, struct complaint *complaint)
{
	Craton__SlotAccessEdit body = CRATON__SLOT_ACCESS_EDIT__INIT;
	body.slot = task->slot->slot;
	body.added = task->request.added.list;
	body.n_added = task->request.added.count;
	body.removed = task->request.removed.list;
	body.n_removed = task->request.removed.count;
	return admin_mutate_retrying(task->admin, REQUEST_FOR(slot_access_edit, &body), NULL,
	                             complaint);
}

/* Below ACCESS_LOSS_LEVEL an edit has one name, and ends no login. The additions come first, so
 * that no client is shut out while its successor waits for votes. */
static enum err send_single_edits(const struct access_task *task, struct complaint *complaint)
{
	const struct access_entries *added = &task->request.added;
	const struct access_entries *removed = &task->request.removed;
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < added->count; i++)
		err = slot_edit_access(task->admin, task->slot, added->list[i], false, complaint);
	for (size_t i = 0; err == ERR_OK && i < removed->count; i++)
		err = slot_edit_access(task->admin, task->slot, removed->list[i], true, complaint);
	if (err != ERR_OK || !ends_all_logins(task))
		return err;

	Craton__SlotLogout body = CRATON__SLOT_LOGOUT__INIT;
	struct complaint cause;
	body.slot = task->slot->slot;
	err = admin_mutate_retrying(task->admin, REQUEST_FOR(slot_logout, &body), NULL, &cause);
	if (err != ERR_OK)
		complaint_set(
			complaint,
			"the list has changed, but the logins have not ended: %s; run `craton slot "
			"logout %" PRIu32 "`",
			cause.text, body.slot);
	return err;
}

static enum err send_change(struct access_task *task, struct complaint *complaint)
{
	if (task->request.replaces)
		return send_list(task, complaint);
	if (task->level >= ACCESS_LOSS_LEVEL)
		return send_edit(task, complaint);
	return send_single_edits(task, complaint);
}

static bool is_any_change(const struct access_plan *plan)
{
	for (size_t i = 0; i < plan->count; i++)
		if (plan->effects[i].before != plan->effects[i].after)
			return true;
	return plan->others.before != plan->others.after;
}

static enum err change_access(struct access_task *task, struct complaint *complaint)
{
	access_plan_make(&task->request, task->slots, task->slot, &task->plan);
	enum err err = check_level(task, complaint);
	if (err == ERR_OK)
		err = check_open_slot(task, complaint);
	if (err == ERR_OK)
		err = confirm_change(task, complaint);
	if (err == ERR_OK)
		err = send_change(task, complaint);
	if (err != ERR_OK)
		return err;

	printf("The change is in force.\n");
	json_put_text(json_result(), "label", task->slot->label);
	json_put_bool(json_result(), "all_logins_ended", ends_all_logins(task));
	json_put_bool(json_result(), "changed", is_any_change(&task->plan));
	slot_put_result(task->admin, task->slot->slot);
	return ERR_OK;
}

ADMIN_COMMAND(slot_access_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	struct access_task task = { .admin = admin, .options = options };
	Craton__Reply *reply = NULL;
	enum err err = access_request_parse(options, &task.request, complaint);
	if (err == ERR_OK)
		err = slots_fetch(admin, &reply, complaint);
	if (err != ERR_OK)
		return err;

	task.slots = reply->slot_list;
	task.slot = slot_named(task.slots, options->operand, complaint);
	err = task.slot ? change_access(&task, complaint) : ERR_NOT_FOUND;
	reply_free(reply);
	return err;
}
