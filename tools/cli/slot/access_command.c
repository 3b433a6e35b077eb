/* craton slot access. */
#include "common/base/terminal/prompt.h"
#include "tools/cli/slot/access_review.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

struct access_task {
	struct admin *admin;
	const struct options *options;
	const Craton__SlotListReply *slots;
	const Craton__SlotInfo *slot;
	struct access_request request;
	struct access_plan plan;
};

/* ---- before the change */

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

/* A script may take access away from the clients that it names, or from all, because that is the
 * answer to a theft. It needs --yes where the change may not be what it means. */
static enum err judge_for_script(const struct access_task *task, struct access_doubts doubts,
                                 struct complaint *complaint)
{
	const struct access_entries *list = &task->request.added;
	bool closes = list->count == 1 && strcmp(list->list[0], ACCESS_LIST_NONE) == 0;

	if (doubts.removes_unknown)
		return complain(complaint, ERR_REFUSED,
		                "--remove names an unknown client, so nothing was changed; correct "
		                "the name, or add --yes");
	if (doubts.shuts_out_client && task->request.replaces && !closes)
		return complain(
			complaint, ERR_REFUSED,
			"the new list lacks a connected client, so nothing was changed; add "
			"that client, or --yes to shut it out");
	return ERR_OK;
}

static enum err confirm_change(const struct access_task *task, struct complaint *complaint)
{
	struct access_doubts doubts = access_review_plan(task->admin, task->slots, task->slot,
	                                                 &task->plan);
	if (task->options->yes || !(doubts.stops_client || doubts.removes_unknown))
		return ERR_OK;
	if (!isatty(STDIN_FILENO))
		return judge_for_script(task, doubts, complaint);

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
	enum err err = check_open_slot(task, complaint);
	if (err == ERR_OK)
		err = confirm_change(task, complaint);
	if (err == ERR_OK)
		err = task->request.replaces ? send_list(task, complaint)
		                             : send_edit(task, complaint);
	if (err != ERR_OK)
		return err;

	printf("The change is in force.\n");
	json_put_text(json_result(), "label", task->slot->label);
	json_put_bool(json_result(), "all_logins_ended", false);
	json_put_bool(json_result(), "changed", is_any_change(&task->plan));
	slot_put_result(task->admin, task->slot->slot);
	return ERR_OK;
}

enum err slot_change_access(struct admin *admin, const struct options *options,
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

ADMIN_COMMAND(slot_access_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	return slot_change_access(admin, options, complaint);
}
