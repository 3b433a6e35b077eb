/* craton status, and the view of the cluster for other commands. */
#include "tools/cli/status.h"
#include "tools/admin/learned_members.h"
#include <string.h>

#define STATUS_PATIENCE_MS 3000

static enum err build_view(struct admin *admin, struct cluster_status *status,
                           struct complaint *complaint)
{
	struct view_answer answers[MEMBERS_MAX];
	for (size_t i = 0; i < status->count; i++) {
		const struct member_status *reply = &status->replies[i];
		answers[i] = (struct view_answer){
			.name = reply->name,
			.address = admin->config.members[i].address_text,
			.is_listed = !reply->is_learned,
			.is_foreign = reply->is_excluded && !reply->is_left_behind,
			.is_left_behind = reply->is_left_behind,
			.cluster = reply->cluster,
			.complaint = member_status(reply) ? NULL : reply->complaint.text,
			.is_too_old = reply->is_too_old,
			.is_not_serving = reply->is_not_serving,
			.status = member_status(reply),
		};
	}
	view_finish(&status->view);
	if (!view_init(&status->view, answers, status->count, NULL, admin->config.file,
	               clock_wall_ms()))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return ERR_OK;
}

static bool has_left_behind(const struct cluster_status *status)
{
	for (size_t i = 0; i < status->count; i++)
		if (status->replies[i].is_left_behind)
			return true;
	return false;
}

enum err cluster_status_fetch(struct admin *admin, struct cluster_status *out,
                              struct complaint *complaint)
{
	*out = (struct cluster_status){ .count = admin->config.member_count };
	member_status_fetch(admin, out->replies);

	/* A census finds out whether the member that reports the restore is revoked. */
	if (!admin->has_census && has_left_behind(out)) {
		member_status_release(out->replies, out->count);
		admin_take_census(admin);
		out->count = admin->config.member_count;
		member_status_fetch(admin, out->replies);
	}

	return build_view(admin, out, complaint);
}

/* Whether a member that the file does not list was left out, was asked at an old address, or has
 * left the cluster. */
static bool has_outdated_members(const struct cluster_status *status)
{
	struct client_member listed;
	for (size_t i = 0; status->view.record_count && i < status->view.count; i++) {
		const struct view_member *member = &status->view.members[i];
		bool was_asked = i < status->count,
		     can_be_asked = member->record &&
		                    client_member_from_list(member->record, &listed);
		if (!member->answer.is_listed &&
		    (was_asked != can_be_asked ||
		     (was_asked && strcmp(member->answer.address, listed.address_text) != 0)))
			return true;
	}
	return false;
}

enum err cluster_status_fetch_all(struct admin *admin, struct cluster_status *out,
                                  struct complaint *complaint)
{
	enum err err = cluster_status_fetch(admin, out, complaint);
	if (err != ERR_OK || !admin->can_learn || !has_outdated_members(out))
		return err;
	Craton__MemberListReply list = CRATON__MEMBER_LIST_REPLY__INIT;
	list.version = out->replies[out->view.informed - out->view.members].reply->members;
	list.members = (Craton__Member **)(uintptr_t)out->view.records;
	list.n_members = out->view.record_count;
	learned_members_save(admin, &admin->cluster, &list);
	learned_members_replace(admin, &list);
	cluster_status_release(out);
	return cluster_status_fetch(admin, out, complaint);
}

void cluster_status_release(struct cluster_status *status)
{
	view_finish(&status->view);
	member_status_release(status->replies, status->count);
}

enum err cluster_facts_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint)
{
	Craton__Request *request = REQUEST_FOR(status, NULL);
	request->timeout_ms = STATUS_PATIENCE_MS;
	return admin_read(admin, request, out, complaint);
}

void cluster_status_add_cells(struct table *table, const struct cluster_view *view,
                              const struct view_member *member)
{
	struct status_row row = status_format_row(view, member);
	for (size_t i = 0; i < STATUS_COLUMNS; i++)
		table_add(table, "%s", row.cells[i]);
}

static void print_text(const struct cluster_view *view)
{
	static struct table table;
	table_init(&table, "MEMBER ADDRESS " STATUS_TITLES);
	for (const struct view_member *member = view->members; member < view->members + view->count;
	     member++) {
		table_add(&table, "%s", member->answer.name);
		table_add(&table, "%s", *member->answer.address ? member->answer.address : "-");
		cluster_status_add_cells(&table, view, member);
	}
	table_print(&table, stdout);
	status_print_lines(stdout, view, false);
}

/* A certificate that may not read the status learns nothing about the nodes, so no table is
 * shown. */
enum err cluster_status_check_access(struct admin *admin, const struct cluster_status *status,
                                     struct complaint *complaint)
{
	const Craton__Status *facts = status->view.facts;
	if (facts && !facts->digest.len) /* answer_backup_status in node/admin/status/status.c */
		return complain(complaint, ERR_REFUSED,
		                "the certificate in %s may only take backups; -c FILE selects an "
		                "administrator's file",
		                admin->config.file);
	for (size_t i = 0; !facts && i < status->count; i++)
		if (status->replies[i].is_revoked)
			return complain(complaint, ERR_REFUSED, "%s",
			                status->replies[i].complaint.text);
	return ERR_OK;
}

ADMIN_COMMAND(status_run)(struct admin *admin, const struct options *options,
                          struct complaint *complaint)
{
	struct cluster_status status;
	admin->checks_pin = true;
	admin->accepts_partial = true;
	enum err err = cluster_status_fetch_all(admin, &status, complaint);
	if (err == ERR_OK)
		err = cluster_status_check_access(admin, &status, complaint);
	if (err == ERR_OK && options->json)
		json_print(status_to_json(&status.view));
	else if (err == ERR_OK)
		print_text(&status.view);
	if (err == ERR_OK && status_has_failure(&status.view))
		err = ERR_NOT_YET; /* without a complaint: the findings say why */
	cluster_status_release(&status);
	return err;
}
