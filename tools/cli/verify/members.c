/* The members of a run, their connections, and the check of their state folders. */
#include "tools/cli/verify/verify_private.h"
#include <poll.h>
#include <stdlib.h>
#include <string.h>

/* The longest time that a node accepts. Its heartbeats show that it is still at work. */
#define STATE_TIMEOUT_MS 600000

static enum err explain_absence(const struct view_member *seen, struct complaint *complaint)
{
	const char *name = seen->answer.name;
	if (!view_belongs(seen))
		return complain(
			complaint, ERR_CLOSED,
			"%s: the node at its address is not of this cluster; see `craton status`",
			name);
	if (seen->answer.complaint)
		return complain(complaint, ERR_CLOSED, "%s", seen->answer.complaint);
	if (!seen->answer.status)
		return complain(complaint, ERR_CLOSED,
		                "%s: its address is not known; add [member %s] to the settings",
		                name, name);
	return ERR_OK;
}

bool verify_open_members(struct verify_run *run)
{
	const struct cluster_view *view = run->view;
	run->members = calloc(view->count, sizeof *run->members);
	if (!run->members)
		return false;

	for (size_t i = 0; i < view->count; i++) {
		const struct view_member *seen = &view->members[i];

		/* The settings may list a node that is no member any more. */
		if (!seen->peer && seen != view->informed)
			continue;

		struct verify_member *member = &run->members[run->count++];
		member->run = run;
		member->name = seen->answer.name;
		member->is_witness = seen->is_witness;
		member->err = explain_absence(seen, &member->complaint);
		if (member->err == ERR_OK)
			member->address = &run->admin->config.members[i];
	}
	return true;
}

void verify_close_members(struct verify_run *run)
{
	for (size_t i = 0; i < run->count; i++)
		admin_disconnect(&run->members[i].connection);
	free(run->members);
}

/* ---- steps */

enum err verify_exchange(struct verify_member *member, const Craton__Request *request,
                         Craton__Reply **out)
{
	member->connection.is_patient = true;
	enum err err = admin_exchange(&member->connection, request,
	                              member->run->admin->config.command_ms, out,
	                              &member->complaint);
	if (err == ERR_OK)
		member->index = (*out)->index;
	return err;
}

static void *run_step(void *item)
{
	struct verify_member *member = *(struct verify_member **)item;
	member->err = member->step(member);
	if (member->err != ERR_OK)
		admin_disconnect(&member->connection);
	return NULL;
}

/* The calling thread makes the connections, because only one thread may use a struct admin. */
static void attempt_steps(struct verify_run *run)
{
	struct verify_member *connected[MEMBERS_MAX];
	size_t count = 0;
	for (size_t i = 0; i < run->count; i++) {
		struct verify_member *member = &run->members[i];
		if (member->step && !member->connection.channel)
			member->err = admin_connect(run->admin, member->address,
			                            &member->connection, &member->complaint);
		if (member->step && member->err == ERR_OK)
			connected[count++] = member;
	}

	admin_run_parallel(run_step, connected, count, sizeof(struct verify_member *));
}

/* Returns true if a step is left to be repeated. */
static bool end_steps(struct verify_run *run, deadline_ms deadline)
{
	bool is_any_left = false;
	for (size_t i = 0; i < run->count; i++) {
		struct verify_member *member = &run->members[i];
		if (!retry_is_transient(member->err) || deadline_passed(deadline))
			member->step = NULL;
		is_any_left |= member->step != NULL;
	}
	return is_any_left;
}

void verify_run_steps(struct verify_run *run)
{
	attempt_steps(run);

	deadline_ms deadline = deadline_in(run->admin->config.command_ms);
	while (end_steps(run, deadline)) {
		poll(NULL, 0, RETRY_PAUSE_MS);
		attempt_steps(run);
	}
}

/* ---- the state folders */

static enum err check_state(struct verify_member *member)
{
	Craton__Request *request = REQUEST_FOR(verify_state, NULL);
	Craton__Reply *reply = NULL;
	request->timeout_ms = STATE_TIMEOUT_MS;
	enum err err = verify_exchange(member, request, &reply);
	if (err != ERR_OK)
		return err;

	member->has_checked_state = true;
	member->is_stale = reply->may_be_stale;
	member->last_place = reply->verify_state->last_place;
	complaint_set(&member->damage, "%s", reply->verify_state->damage);
	reply_free(reply);
	return ERR_OK;
}

void verify_check_states(struct verify_run *run)
{
	for (size_t i = 0; i < run->count; i++)
		if (run->members[i].err == ERR_OK)
			run->members[i].step = check_state;
	verify_run_steps(run);
}
