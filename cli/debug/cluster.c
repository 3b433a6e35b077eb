/* The part of `craton debug` that asks the nodes, as an administrator. */
#include "cli/debug/debug_private.h"
#include "cli/member/member.h"
#include "cli/slot/slots.h"
#include "cli/member/spare.h"
#include "cli/status.h"
#include <string.h>
#include <time.h>

#define TIMEOUT_MS 3000

static void add_events(struct debug_collection *collection, const char *name, const Craton__Status *status)
{
	FILE *out = archive_add(&collection->archive, "node-%s/events.log", name);
	if (!out)
		return;
	for (size_t i = 0; i < status->n_events; i++) {
		const Craton__LogEvent *event = status->events[i];
		time_t seconds = event->wall_ms / 1000;
		char when[40] = "";
		struct tm parts;
		if (gmtime_r(&seconds, &parts))
			strftime(when, sizeof when, "%FT%T", &parts);
		debug_print_message(collection, out, "%s.%03dZ %s %s: %s", when, (int)(event->wall_ms % 1000), event->level, event->module, event->text);
	}
	fclose(out);
}

static void print_cluster_facts(FILE *out, const Craton__Status *informed)
{
	fprintf(out, ",\"settings\":{");
	for (size_t i = 0; i < informed->n_settings; i++)
		json_member(out, i ? "," : "", informed->settings[i]->name, informed->settings[i]->value);
	fprintf(out, "}");
	status_add_tokens(out, informed);
	status_add_backup(out, informed, clock_wall_ms());
}

static void add_status(struct debug_archive *archive, const struct member_status *statuses, size_t count)
{
	size_t informed = status_find_informed(statuses, count);
	FILE *out = archive_add(archive, "cluster/status.json");
	if (!out)
		return;
	fprintf(out, "{\"members\":[");
	for (size_t i = 0; i < count; i++) {
		json_member(out, i ? ",\n{" : "\n{", "name", statuses[i].name);
		status_add_json(out, &statuses[i]);
		fprintf(out, "}");
	}
	fprintf(out, "\n]");
	if (informed < count)
		print_cluster_facts(out, member_status(&statuses[informed]));
	spares_add_json(out, statuses, count);
	fprintf(out, "}\n");
	fclose(out);
}

static void print_list(FILE *out, const Craton__Reply *reply)
{
	if (reply->body_case == CRATON__REPLY__BODY_SLOT_LIST)
		json_write(out, slots_to_json(reply->slot_list), 0);
	if (reply->body_case == CRATON__REPLY__BODY_MEMBER_LIST)
		json_write(out, member_list_to_json(reply->member_list), 0);
}

static void add_list(struct debug_collection *collection, const struct asker *asker, size_t member, const Craton__Request *request, const char *name)
{
	struct complaint why = { "" };
	Craton__Reply *reply = NULL;
	FILE *out = NULL;
	if (ask_member(asker, &asker->config.members[member], request, TIMEOUT_MS, &reply, &why) != ERR_OK) {
		debug_print_message(collection, collection->missing, "%s: %s", name, why.text);
	} else if ((out = archive_add(&collection->archive, "%s", name))) {
		print_list(out, reply);
		fclose(out);
	}
	reply_free(reply);
}

static void add_lists(struct debug_collection *collection, const struct asker *asker, size_t member)
{
	Craton__MemberListRequest members = CRATON__MEMBER_LIST_REQUEST__INIT;
	Craton__SlotListRequest slots = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.timeout_ms = TIMEOUT_MS;
	request.body_case = CRATON__REQUEST__BODY_MEMBER_LIST;
	request.member_list = &members;
	add_list(collection, asker, member, &request, "cluster/members.json");
	request.body_case = CRATON__REQUEST__BODY_SLOT_LIST;
	request.slot_list = &slots;
	add_list(collection, asker, member, &request, "cluster/slots.json");
}

static void ask_nodes(struct debug_collection *collection, struct asker *asker)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	size_t count = asker->config.member_count;
	asker->wants_events = true;
	asker->config.connect_ms = TIMEOUT_MS;
	ask_status(asker, statuses);
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *status = member_status(&statuses[i]);
		if (status && status->waits_for[0]) /* it may quote the settings of a node on another host */
			redact_message(collection->archive.redactor, status->waits_for, strlen(status->waits_for) + 1);
		if (!status)
			debug_print_message(collection, collection->missing, "status and events of %s", statuses[i].complaint.text);
		else if (status->n_events)
			add_events(collection, statuses[i].name, status);
		else
			fprintf(collection->missing, "events of %s: its version does not keep them\n", statuses[i].name);
	}
	add_status(&collection->archive, statuses, count);
	size_t informed = status_find_informed(statuses, count);
	if (informed < count)
		add_lists(collection, asker, informed);
	member_status_release(statuses, count);
}

void debug_collect_cluster(struct debug_collection *collection, const char *conf)
{
	struct asker asker;
	if (asker_open(conf, &asker, &(struct complaint){ "" }) == ERR_OK) {
		ask_nodes(collection, &asker);
		asker_close(&asker);
		return;
	}
	fprintf(collection->missing, "status and events of %s: set CRATON_ADMIN_CONF to a craton.conf with which `craton status` works\n",
	        collection->local_count ? "nodes on other hosts" : "the nodes");
	if (collection->local_count && !collection->archive.has_failed)
		ask_nodes(collection, &(struct asker){ .config = { .members = collection->local, .member_count = collection->local_count },
		                                       .cluster = &(struct asker_cluster){ .id = { { 0 } } } });
}
