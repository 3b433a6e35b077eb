/* craton status. */
#include "cli/member/member.h"
#include "cli/old_logins.h"
#include "cli/member/spare.h"
#include "cli/status.h"

#define LIST_PATIENCE_MS 3000

/* What the cluster knows beside what each member says of itself. */
struct cluster_view {
	const struct asker *asker;
	const struct member_status *statuses;
	const Craton__Status *informed; /* what the member says that knows most; NULL: none answers */
	const Craton__PeerStatus *unnamed[NODES_SHOWN_MAX]; /* not in the administrator's file */
	size_t unnamed_count;
	Craton__Reply *members; /* NULL: not needed, or not known to this cluster's version */
};

static void view_fill(struct cluster_view *view)
{
	const struct client_config *config = &view->asker->config;
	size_t informed = status_find_informed(view->statuses, config->member_count), silent = 0;
	Craton__MemberListRequest body = CRATON__MEMBER_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	struct complaint unheeded;
	view->informed = informed < config->member_count ? member_status(&view->statuses[informed]) : NULL;
	view->unnamed_count = status_find_unnamed(view->statuses, config->member_count, view->unnamed);
	for (size_t i = 0; i < config->member_count; i++)
		silent += !view->statuses[i].reply;
	if (informed == config->member_count || (!silent && !view->unnamed_count))
		return;
	request.body_case = CRATON__REQUEST__BODY_MEMBER_LIST;
	request.member_list = &body;
	if (ask_member(view->asker, &config->members[informed], &request, LIST_PATIENCE_MS, &view->members, &unheeded) == ERR_OK)
		reply_check(&view->members, CRATON__REPLY__BODY_MEMBER_LIST, &unheeded);
}

static const Craton__Member *view_find(const struct cluster_view *view, const char *name)
{
	return view->members ? member_find(view->members->member_list, name) : NULL;
}

static bool view_is_removed(const struct cluster_view *view, const char *name)
{
	const Craton__Member *member = view_find(view, name);
	return member && member->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED;
}

/* Where applications reach it, as far as that is known. */
static const char *view_address(const struct cluster_view *view, const char *name)
{
	const Craton__Member *member = view_find(view, name);
	return member ? member->client_address : "";
}

static void print_json(const struct cluster_view *view)
{
	const struct client_config *config = &view->asker->config;
	printf("{\"members\":[");
	for (size_t i = 0; i < config->member_count; i++) {
		json_member(stdout, i ? ",{" : "{", "name", view->statuses[i].name);
		json_member(stdout, ",", "address", config->members[i].address_text);
		status_add_json(stdout, &view->statuses[i]);
		if (!view->statuses[i].reply)
			printf(",\"removed\":%s", view_is_removed(view, view->statuses[i].name) ? "true" : "false");
		printf("}");
	}
	printf("],\"unnamed\":[");
	for (size_t i = 0; i < view->unnamed_count; i++) {
		status_add_peer(stdout, i ? ",{" : "{", view->unnamed[i]);
		json_member(stdout, ",", "address", view_address(view, view->unnamed[i]->name));
		printf("}");
	}
	printf("]");
	if (view->informed) {
		old_logins_add_json(stdout, view->informed);
		status_add_tokens(stdout, view->informed);
		status_add_backup(stdout, view->informed, clock_wall_ms());
	}
	spares_add_json(stdout, view->statuses, config->member_count);
	printf("}\n");
}

static void print_silent(const struct cluster_view *view)
{
	const struct client_config *config = &view->asker->config;
	for (size_t i = 0; i < config->member_count; i++) {
		const struct member_status *status = &view->statuses[i];
		if (!status->reply && view_is_removed(view, status->name))
			printf("%s: was removed from the cluster; take [member %s] out of %s\n", status->name, status->name, config->file);
		else if (!status->reply)
			printf("%s\n", status->complaint.text);
	}
}

static void print_unnamed(const struct cluster_view *view)
{
	for (size_t i = 0; i < view->unnamed_count; i++) {
		const Craton__PeerStatus *peer = view->unnamed[i];
		const char *address = view_address(view, peer->name);
		printf("%s: %s, %s, %s; [member %s] is missing in %s%s%s\n", peer->name, peer->voter ? "voter" : "learner",
		       peer->connected ? "connected" : "not connected", status_version(peer->version), peer->name, view->asker->config.file,
		       *address ? ": address = " : "", address);
	}
}

static void print_table(const struct cluster_view *view)
{
	static struct table table;
	const struct client_config *config = &view->asker->config;
	table_init(&table, "MEMBER ADDRESS " STATUS_TITLES);
	for (size_t i = 0; i < config->member_count; i++) {
		table_add(&table, "%s", view->statuses[i].name);
		table_add(&table, "%s", config->members[i].address_text);
		status_add_cells(&table, &view->statuses[i]);
	}
	table_print(&table, stdout);
	print_silent(view);
	status_print_warnings(stdout, view->statuses, config->member_count);
	print_unnamed(view);
	if (view->informed)
		old_logins_print_status(stdout, view->informed);
	if (view->informed)
		status_print_backup(stdout, view->informed, clock_wall_ms());
	spares_print_status(stdout, view->statuses, config->member_count);
}

int status_run(const struct options *options)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	struct complaint complaint = { "" };
	struct asker asker;
	struct cluster_view view = { .asker = &asker, .statuses = statuses };
	if (asker_open(options->conf, &asker, &complaint) != ERR_OK)
		return command_failed(&complaint);
	size_t count = asker.config.member_count;
	int exit_status = COMMAND_OK;
	asker.checks_pin = true;
	ask_status(&asker, statuses);
	for (size_t i = 0; i < count; i++)
		if (!member_is_serving(&statuses[i]))
			exit_status = COMMAND_FAILED;
	view_fill(&view);
	if (view.informed && !status_tokens_agree(view.informed))
		exit_status = COMMAND_FAILED;
	(options->json ? print_json : print_table)(&view);
	if (view.members)
		craton__reply__free_unpacked(view.members, NULL);
	member_status_release(statuses, count);
	asker_close(&asker);
	return exit_status;
}
