#include "tools/cli/member/member.h"
#include "common/base/clock.h"
#include <inttypes.h>
#include <poll.h>
#include <string.h>

#define LOOK_EVERY_MS 200

enum member_progress member_progress(enum member_wish wish, const Craton__Member *member)
{
	bool is_removed = !member || member->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED;
	bool is_settled = member && !member->waits_for[0];
	if (wish == MEMBER_LEAVES)
		return is_removed && !(member && member->is_configured) ? MEMBER_IS_READY
		                                                        : MEMBER_IS_CHANGING;
	if (is_removed)
		return MEMBER_IS_GONE;
	if (member->stage == CRATON__MEMBER_STAGE__MEMBER_INVITED)
		return wish == MEMBER_MOVES ? MEMBER_IS_READY : MEMBER_NEEDS_KEYS;
	return is_settled && member->is_configured ? MEMBER_IS_READY : MEMBER_IS_CHANGING;
}

deadline_ms member_task_get_deadline(const struct member_task *task)
{
	return task->give_up_at ? task->give_up_at : DEADLINE_NEVER;
}

void member_task_show(struct member_task *task, const char *name, const char *text)
{
	if (!deadline_passed(task->show_after) || strcmp(task->shown, text) == 0)
		return;
	snprintf(task->shown, sizeof task->shown, "%s", text);
	fprintf(stderr, "%s: %s\n", name, text);
}

enum err member_list_fetch(struct member_task *task, struct complaint *complaint)
{
	reply_free(task->list);
	return admin_read_retrying(task->admin, REQUEST_FOR_MEMBERS, &task->list, complaint);
}

const Craton__Member *member_find(const Craton__MemberListReply *list, const char *name)
{
	const Craton__Member *found = NULL;
	for (size_t i = 0; i < list->n_members; i++) {
		const Craton__Member *member = list->members[i];
		if (strcmp(member->name, name) != 0)
			continue;
		if (member->stage != CRATON__MEMBER_STAGE__MEMBER_REMOVED)
			return member;
		if (!found || member->id > found->id)
			found = member;
	}
	return found;
}

const Craton__Member *member_find_id(const Craton__MemberListReply *list, uint64_t id)
{
	for (size_t i = 0; i < list->n_members; i++)
		if (list->members[i]->id == id)
			return list->members[i];
	return NULL;
}

static enum err look(struct member_task *task, enum member_wish wish, const char *name, uint64_t id,
                     enum member_progress *progress, struct complaint *complaint)
{
	enum err err = member_list_fetch(task, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__Member *member = member_find_id(task->list->member_list, id);
	*progress = member_progress(wish, member);
	if (*progress == MEMBER_IS_CHANGING && member && member->waits_for[0])
		member_task_show(task, name, member->waits_for);
	return ERR_OK;
}

/* A reply that was lost leaves a member that is admitted, and refuses to be so once more. */
static enum err admit(struct member_task *task, const char *name, uint64_t id,
                      struct complaint *complaint)
{
	enum member_progress progress = MEMBER_NEEDS_KEYS;
	struct complaint ignored;
	enum err err = member_admit(task, name, complaint);
	if (err != ERR_REFUSED || look(task, MEMBER_JOINS, name, id, &progress, &ignored) != ERR_OK)
		return err;
	return progress == MEMBER_IS_READY || progress == MEMBER_IS_CHANGING ? ERR_OK : err;
}

enum err member_await(struct member_task *task, enum member_wish wish, const char *name,
                      uint64_t id, struct complaint *complaint)
{
	enum member_progress progress;
	for (;;) {
		enum err err = look(task, wish, name, id, &progress, complaint);
		if (err == ERR_OK && progress == MEMBER_NEEDS_KEYS)
			err = admit(task, name, id, complaint);
		if (err == ERR_OK && progress == MEMBER_IS_GONE)
			err = complain(complaint, ERR_REFUSED,
			               "%s was removed from the cluster during this command; "
			               "`craton member add` gives it a new id",
			               name);
		if (err != ERR_OK || progress == MEMBER_IS_READY)
			return err;
		if (deadline_passed(member_task_get_deadline(task)))
			return complain(complaint, ERR_TIMEOUT, "%s",
			                *task->shown ? task->shown
			                             : "the cluster is still adding it");
		poll(NULL, 0, LOOK_EVERY_MS);
	}
}

const char *member_role(const Craton__Member *member)
{
	static const char *const stages[] = { [CRATON__MEMBER_STAGE__MEMBER_INVITED] = "invited",
		                              [CRATON__MEMBER_STAGE__MEMBER_REMOVED] = "removed" };
	if (member->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
		return member->stage <= CRATON__MEMBER_STAGE__MEMBER_REMOVED ? stages[member->stage]
		                                                             : "unknown";
	return !member->is_voter ? "learner" : member->is_witness ? "witness" : "voter";
}

json_t *member_to_json(const Craton__Member *member)
{
	json_t *object = json_object();
	json_put_unsigned(object, "id", member->id);
	json_put_text(object, "name", member->name);
	json_put_text(object, "address", member->address);
	json_put_text(object, "client_address", member->client_address);
	json_put_text(object, "role", member_role(member));
	json_put_bool(object, "stays_learner", member->learner);
	json_put_bool(object, "configured", member->is_configured);
	json_put_bool(object, "revoked", member->is_revoked);
	json_put_bool(object, "witness", member->is_witness);
	json_put_text(object, "waits_for", member->waits_for);
	return object;
}

json_t *member_list_to_json(const Craton__MemberListReply *list)
{
	json_t *document = json_object(), *members = json_put(document, "members", json_array());
	for (size_t i = 0; i < list->n_members; i++)
		json_append(members, member_to_json(list->members[i]));
	return document;
}
