/* /status.json: all that the status page shows. It is served without a login, so it leaves out what
 * a login or a slot's access list protects. */
#include "common/base/escape.h"
#include "common/base/log/log_history.h"
#include "node/monitor/monitor_private.h"
#include "common/status/render.h"
#include "common/status/resident.h"
#include "store/slot/pending_pin.h"
#include <stdlib.h>
#include <string.h>

#define SLOTS_SHOWN 100
#define EVENTS_SHOWN 30
/* A finding that first appears this soon after the node's start may have existed before it. */
#define FIRST_REPORTS_MS 10000

/* Adds a text with its control characters escaped. A Unicode direction mark, for example, would
 * reverse the text around it on the page. */
static void put_shown(json_t *object, const char *name, const char *value)
{
	char text[sizeof(struct finding_words)];
	escape_controls(text, sizeof text, value);
	json_put_text(object, name, text);
}

/* ---- Findings */

struct finding_list {
	json_t *array;
	const struct sampler *sampler;
	int64_t now_ms;
};

static void add_finding(void *context, const struct cluster_finding *finding)
{
	const struct finding_list *list = context;
	int64_t since_ms = onsets_find(&list->sampler->onsets, finding, list->now_ms);
	json_t *object = json_append(list->array, json_object());
	json_put_text(object, "severity", severity_name(finding->rule->severity));
	json_put_text(object, "code", finding->rule->code);
	put_shown(object, "what", finding_state_text(finding).text);
	put_shown(object, "remedy", finding_state_remedy(finding).text);
	json_put_signed(object, "age_ms", list->now_ms - since_ms);
	json_put_bool(object, "may_be_older",
	              since_ms - list->sampler->node->started_ms < FIRST_REPORTS_MS);
}

/* ---- Members */

static void add_vitals(json_t *object, const struct vitals *vitals)
{
	static const char *const numbers[VITAL_COUNT] = {
		[VITAL_APPLIED] = "applied",
		[VITAL_UPTIME_S] = "uptime_s",
		[VITAL_TOKEN_PERMILLE] = "token_permille",
		[VITAL_CONNECTIONS] = "connections",
		[VITAL_CERTIFICATE_S] = "certificate_s",
		[VITAL_AUTHORITY_S] = "authority_s",
		[VITAL_DISK_FREE] = "disk_free",
	};

	put_shown(object, "token_label", vitals->texts[VITAL_TOKEN_LABEL]);
	put_shown(object, "token_model", vitals->texts[VITAL_TOKEN_MODEL]);
	put_shown(object, "token_serial", vitals->texts[VITAL_TOKEN_SERIAL]);
	for (size_t i = 0; i < VITAL_COUNT; i++)
		if (numbers[i])
			json_put_signed(object, numbers[i], vitals->numbers[i]);
}

static void add_plots(json_t *object, const struct member_history *history)
{
	static const char *const names[PLOT_COUNT] = { [PLOT_REQUESTS_MILLI] = "requests_milli",
		                                       [PLOT_LATENCY_US] = "latency_us",
		                                       [PLOT_LAG] = "lag" };
	for (size_t plot = 0; plot < PLOT_COUNT; plot++) {
		json_t *points = json_put(object, names[plot], json_array());
		for (size_t i = 0; i < OVERVIEW_SAMPLES; i++)
			json_append(points, json_integer(history ? history->points[plot][i] : -1));
	}
}

static void add_member(json_t *object, const struct sampler *sampler,
                       const struct cluster_view *view, const struct view_member *member)
{
	put_shown(object, "name", member->answer.name);
	put_shown(object, "address", member->record ? member->record->address : "");
	put_shown(object, "role", view_name_role(view, member));
	put_shown(object, "state", view_name_state(member));
	put_shown(object, "duty", view_name_member_duty(member));
	put_shown(object, "version", member->version);
	put_shown(object, "protection", view_find_protection(view, member));
	put_shown(object, "resident", status_describe_holdings(view, member).text);
	json_put_signed(object, "heard_ms_ago", member->peer ? member->peer->heard_ms_ago : 0);
	if (member->has_vitals)
		add_vitals(json_put(object, "vitals", json_object()), &member->vitals);
	add_plots(object, sampler_find_history(sampler, member->answer.name));
}

static void add_invited(json_t *array, const struct cluster_view *view)
{
	for (size_t i = 0; i < view->record_count; i++) {
		if (view->records[i]->stage != CRATON__MEMBER_STAGE__MEMBER_INVITED)
			continue;
		json_t *object = json_append(array, json_object());
		put_shown(object, "name", view->records[i]->name);
		put_shown(object, "address", view->records[i]->address);
	}
}

static void add_spares(json_t *array, const Craton__Status *status)
{
	for (size_t i = 0; i < status->n_spares; i++) {
		json_t *object = json_append(array, json_object());
		put_shown(object, "name", status->spares[i]->name);
		put_shown(object, "label", status->spares[i]->label);
		put_shown(object, "serial", status->spares[i]->serial);
		if (status->spares[i]->needs_enrolment)
			json_put_bool(object, "needs_enrolment", true);
		json_put_text(object, "enrolled",
		              status_format_date(status->spares[i]->enrolled_ms).text);
		json_put_text(object, "passed",
		              status->spares[i]->passed_ms
		                      ? status_format_date(status->spares[i]->passed_ms).text
		                      : "");
	}
}

/* ---- Slots and events */

static bool is_open_to_all(struct directory *directory, uint32_t slot)
{
	struct slot_access access;
	if (directory_slot_access(directory, slot, &access) != ERR_OK)
		return false;
	bool is_open = !access.count;
	slot_access_finish(&access);
	return is_open;
}

static bool add_slots(json_t *document, struct directory *directory)
{
	struct slot_record *slots;
	size_t count;
	json_t *array = json_put(document, "slots", json_array());
	if (directory_slots(directory, &slots, &count) != ERR_OK)
		return false;

	json_put_unsigned(document, "slot_count", count);
	for (size_t i = 0; i < count && i < SLOTS_SHOWN; i++) {
		bool is_open = is_open_to_all(directory, slots[i].slot);
		json_t *object = json_append(array, json_object());
		json_put_unsigned(object, "id", slots[i].slot);
		json_put_bool(object, "restricted", !is_open);
		json_put_bool(object, "has_pin", pin_is_usable(&slots[i].user));
		put_shown(object, "label", is_open ? slots[i].label : "");
	}

	free(slots);
	return true;
}

/* Cuts a log line before its first key=value field, so that only the event's name is left. */
static void cut_facts(char *text)
{
	char *equals = strchr(text, '='),
	     *blank = equals ? memrchr(text, ' ', (size_t)(equals - text)) : NULL;
	if (equals)
		*(blank ? blank : text) = '\0';
}

/* Adds the latest log lines. Audit lines lose their fields, which hold the labels of keys and slots
 * and the names of their users, and must not be shown without a login. */
static bool add_events(json_t *array)
{
	struct log_event *events = calloc(EVENTS_SHOWN, sizeof *events);
	if (!events)
		return false;

	size_t count = log_history_read(events, EVENTS_SHOWN);
	for (size_t i = 0; i < count; i++) {
		json_t *object = json_append(array, json_object());
		if (strcmp(events[i].module, "audit") == 0)
			cut_facts(events[i].text);
		json_put_text(object, "level", log_level_name(events[i].level));
		put_shown(object, "text", events[i].text);
		json_put_signed(object, "wall_ms", events[i].wall_ms);
	}

	free(events);
	return true;
}

bool page_write_data(FILE *out, const struct sampler *sampler, const struct overview *overview)
{
	const struct cluster_view *view = &overview->view;
	json_t *document = json_object();
	put_shown(document, "node", overview->status->node);
	json_put_text(document, "cluster", overview->cluster);
	json_put_signed(document, "wall_ms", view->wall_ms);
	json_put_signed(document, "backup_ms", overview->status->backup_ms);
	json_put_unsigned(document, "objects", overview->status->objects);
	json_put_unsigned(document, "resident_keys", view_count_resident_keys(view).all.keys);
	json_put_text(document, "grace", status_describe_grace(overview->status).text);
	json_put_unsigned(document, "term", overview->status->term);
	json_put_unsigned(document, "voters", view->voters);
	json_put_unsigned(document, "voters_working", view->voters_working);

	status_judge(view, add_finding,
	             &(struct finding_list){ json_put(document, "findings", json_array()), sampler,
	                                     clock_ms() });

	json_t *members = json_put(document, "members", json_array());
	for (size_t i = 0; i < view->count; i++)
		add_member(json_append(members, json_object()), sampler, view, &view->members[i]);
	add_invited(json_put(document, "invited", json_array()), view);
	add_spares(json_put(document, "spares", json_array()), overview->status);

	bool has_slots = add_slots(document, sampler->node->directory);
	bool ok = (has_slots || overview->status->is_partial) &&
	          add_events(json_put(document, "events", json_array()));
	return json_write(out, document, 0) && ok;
}
