/* The part of `craton debug` that asks the nodes, as an administrator. */
#include "common/base/text/format.h"
#include "tools/cli/debug/debug_private.h"
#include "tools/cli/member/member.h"
#include "tools/cli/slot/slots.h"
#include "tools/cli/status.h"
#include <string.h>

#define TIMEOUT_MS 3000

static void add_events(struct debug_collection *collection, const char *name,
                       const Craton__Status *status)
{
	FILE *out = archive_add(&collection->archive, "node-%s/events.log", name);
	for (size_t i = 0; i < status->n_events; i++) {
		const Craton__LogEvent *event = status->events[i];
		struct date_text when = date_format(event->wall_ms, "%FT%T", "");
		debug_print_message(collection, out, "%s.%03dZ %s %s: %s", when.text,
		                    (int)(event->wall_ms % 1000), event->level, event->module,
		                    event->text);
	}
}

/* A node's reasons may quote its settings, and those are on another host. */
static void redact_reasons(struct debug_archive *archive, struct cluster_view *view)
{
	for (size_t i = 0; i < view->count; i++)
		for (size_t text = VITAL_TOKEN_TROUBLE; text < VITAL_TEXT_COUNT; text++)
			redact_message(archive->redactor, view->members[i].vitals.texts[text],
			               VITAL_TEXT_SIZE);
}

static void add_status(struct debug_archive *archive, struct cluster_view *view)
{
	FILE *out = archive_add(archive, "cluster/status.json");
	redact_reasons(archive, view);
	json_t *document = status_to_json(view);
	if (view->facts)
		json_put(document, "settings", status_settings_to_json(view->facts));
	json_write(out, document, JSON_INDENT(1));
}

static void add_list(struct debug_collection *collection, struct admin *admin, size_t member,
                     const Craton__Request *request, const char *name)
{
	struct complaint why = { "" };
	Craton__Reply *reply = NULL;
	if (admin_call_member(admin, &admin->config.members[member], request, TIMEOUT_MS, &reply,
	                      &why) != ERR_OK)
		debug_print_message(collection, collection->missing, "%s: %s", name, why.text);
	else if (reply->body_case == CRATON__REPLY__BODY_SLOT_LIST)
		json_write(archive_add(&collection->archive, "%s", name),
		           slots_to_json(reply->slot_list), 0);
	else
		json_write(archive_add(&collection->archive, "%s", name),
		           member_list_to_json(reply->member_list), JSON_INDENT(1));
	reply_free(reply);
}

static void add_lists(struct debug_collection *collection, struct admin *admin, size_t member)
{
	add_list(collection, admin, member, REQUEST_FOR_MEMBERS, "cluster/members.json");
	add_list(collection, admin, member, REQUEST_FOR(slot_list, NULL), "cluster/slots.json");
}

static void add_all_events(struct debug_collection *collection,
                           const struct cluster_status *cluster)
{
	for (const struct member_status *reply = cluster->replies;
	     reply < cluster->replies + cluster->count; reply++) {
		const Craton__Status *status = member_status(reply);
		if (!status)
			debug_print_message(collection, collection->missing,
			                    "status and events of %s", reply->complaint.text);
		else if (status->n_events)
			add_events(collection, reply->name, status);
		else
			fprintf(collection->missing,
			        "events of %s: its version does not keep them\n", reply->name);
	}
}

static void ask_nodes(struct debug_collection *collection, struct admin *admin)
{
	struct cluster_status status;
	struct complaint why = { "" };
	admin->wants_events = true;
	admin->config.connect_ms = TIMEOUT_MS;
	if (cluster_status_fetch(admin, &status, &why) == ERR_OK)
		add_status(&collection->archive, &status.view);
	else
		fprintf(collection->missing, "cluster/status.json: %s\n", why.text);
	add_all_events(collection, &status);
	if (status.view.informed)
		add_lists(collection, admin, (size_t)(status.view.informed - status.view.members));
	cluster_status_release(&status);
}

void debug_collect_cluster(struct debug_collection *collection, const char *conf)
{
	struct admin admin;
	if (admin_conf_open(conf, IDENTITY_ADMIN, &admin, &(struct complaint){ "" }) == ERR_OK) {
		ask_nodes(collection, &admin);
		admin_close(&admin);
		return;
	}
	fprintf(collection->missing,
	        "status and events of %s: set CRATON_ADMIN_CONF to a craton.conf with which "
	        "`craton status` works\n",
	        collection->local_count ? "nodes on other hosts" : "the nodes");
	if (collection->local_count && !collection->archive.has_failed)
		ask_nodes(collection,
		          &(struct admin){ .config = { .members = collection->local,
		                                       .member_count = collection->local_count } });
}
