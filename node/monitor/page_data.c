/* /status.json: all that the status page shows. It is served without a login, so it leaves out what a login or a slot's access list protects. */
#include "base/escape.h"
#include "base/json.h"
#include "base/log/log_history.h"
#include "node/monitor/findings.h"
#include "node/monitor/monitor_private.h"
#include "wire/duty.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SLOTS_SHOWN 100
#define EVENTS_SHOWN 30

/* JSON is UTF-8, and a label need not be. */
static void write_text(FILE *out, const char *separator, const char *name, const char *value)
{
	char text[1024];
	escape_controls(text, sizeof text, value);
	json_member(out, separator, name, text);
}

static void write_signed(FILE *out, const char *name, int64_t value)
{
	fprintf(out, ",\"%s\":%" PRId64, name, value);
}

static void write_flag(FILE *out, const char *name, bool value)
{
	fprintf(out, ",\"%s\":%s", name, value ? "true" : "false");
}

/* ---- findings */

struct finding_list {
	FILE *out;
	size_t count;
};

static void write_finding(void *context, const struct cluster_finding *finding)
{
	static const char *const severities[] = { [SEVERITY_NOTE] = "note", [SEVERITY_WARNING] = "warning", [SEVERITY_CRITICAL] = "critical" };
	struct finding_list *list = context;
	write_text(list->out, list->count++ ? ",{" : "{", "severity", severities[finding->severity]);
	write_text(list->out, ",", "code", finding->code);
	write_text(list->out, ",", "what", finding->what);
	write_text(list->out, ",", "remedy", finding->remedy);
	fputc('}', list->out);
}

/* ---- members */

static void write_vitals(FILE *out, const struct vitals *vitals)
{
	static const char *const numbers[VITAL_COUNT] = {
		[VITAL_APPLIED] = "applied", [VITAL_UPTIME_S] = "uptime_s", [VITAL_TOKEN_PERMILLE] = "token_permille", [VITAL_CONNECTIONS] = "connections",
		[VITAL_CERTIFICATE_S] = "certificate_s", [VITAL_AUTHORITY_S] = "authority_s", [VITAL_DISK_FREE] = "disk_free",
	};
	write_text(out, ",\"vitals\":{", "token_label", vitals->texts[VITAL_TOKEN_LABEL]);
	write_text(out, ",", "token_model", vitals->texts[VITAL_TOKEN_MODEL]);
	write_text(out, ",", "token_serial", vitals->texts[VITAL_TOKEN_SERIAL]);
	for (size_t i = 0; i < VITAL_COUNT; i++)
		if (numbers[i])
			write_signed(out, numbers[i], vitals->numbers[i]);
	fputc('}', out);
}

static void write_plots(FILE *out, const struct member_history *history)
{
	static const char *const names[PLOT_COUNT] = { [PLOT_REQUESTS_MILLI] = "requests_milli", [PLOT_LATENCY_US] = "latency_us", [PLOT_LAG] = "lag" };
	for (size_t plot = 0; plot < PLOT_COUNT; plot++) {
		fprintf(out, ",\"%s\":[", names[plot]);
		for (size_t i = 0; i < OVERVIEW_SAMPLES; i++)
			fprintf(out, "%s%" PRId64, i ? "," : "", history ? history->points[plot][i] : -1);
		fputc(']', out);
	}
}

static const char *name_state(const struct overview_member *member)
{
	if (!member->has_vitals)
		return member->is_reachable ? "connected" : "unreachable";
	enum node_state state = (enum node_state)member->vitals.numbers[VITAL_STATE];
	return state == NODE_SERVING && !member->vitals.numbers[VITAL_HAS_MAJORITY] ? "isolated" : node_state_name(state);
}

static const char *name_role(const struct overview *overview, const struct overview_member *member)
{
	if (!member->node.voter)
		return "learner";
	if (!member->is_reachable)
		return "voter";
	return member->node.id == overview->consensus.leader ? "leader" : "follower";
}

static const char *find_protection(const Craton__Status *status, const char *name)
{
	for (size_t i = 0; i < status->n_tokens; i++)
		if (strcmp(status->tokens[i]->node, name) == 0)
			return status->tokens[i]->level;
	return "";
}

static void write_member(FILE *out, const struct sampler *sampler, const struct overview *overview, const struct overview_member *member)
{
	char address[ADDRESS_TEXT_SIZE] = "";
	if (member->node.address.port)
		address_text(&member->node.address, address);
	write_text(out, member == overview->members ? "{" : ",{", "name", member->node.name);
	write_text(out, ",", "address", address);
	write_text(out, ",", "role", name_role(overview, member));
	write_text(out, ",", "state", name_state(member));
	write_text(out, ",", "duty", duty_name(member->duty) ? duty_name(member->duty) : "unknown");
	write_text(out, ",", "version", member->version);
	write_text(out, ",", "protection", find_protection(overview->tokens, member->node.name));
	write_signed(out, "heard_ms_ago", member->heard_ms_ago);
	if (member->has_vitals)
		write_vitals(out, &member->vitals);
	write_plots(out, sampler_find_history(sampler, member->node.id));
	fputc('}', out);
}

/* ---- slots and events */

static bool is_open_to_all(struct directory *directory, uint32_t slot)
{
	struct slot_access access;
	if (directory_slot_access(directory, slot, &access) != ERR_OK)
		return false;
	bool is_open = !access.count;
	slot_access_finish(&access);
	return is_open;
}

static bool write_slots(FILE *out, struct directory *directory)
{
	struct slot_record *slots;
	size_t count;
	if (directory_slots(directory, &slots, &count) != ERR_OK)
		return false;
	fprintf(out, ",\"slot_count\":%zu,\"slots\":[", count);
	for (size_t i = 0; i < count && i < SLOTS_SHOWN; i++) {
		bool is_open = is_open_to_all(directory, slots[i].slot);
		json_number(out, i ? ",{" : "{", "id", slots[i].slot);
		write_flag(out, "restricted", !is_open);
		write_flag(out, "has_pin", slots[i].user.is_set);
		write_text(out, ",", "label", is_open ? slots[i].label : "");
		fputc('}', out);
	}
	fputc(']', out);
	free(slots);
	return true;
}

/* Leaves the event's name: the words before the first key=value. */
static void cut_facts(char *text)
{
	char *equals = strchr(text, '='), *blank = equals ? memrchr(text, ' ', (size_t)(equals - text)) : NULL;
	if (equals)
		*(blank ? blank : text) = '\0';
}

/* The audit's facts are labels of keys and slots, and the names of their users. */
static bool write_events(FILE *out)
{
	struct log_event *events = calloc(EVENTS_SHOWN, sizeof *events);
	if (!events)
		return false;
	size_t count = log_history_read(events, EVENTS_SHOWN);
	fputs(",\"events\":[", out);
	for (size_t i = 0; i < count; i++) {
		if (strcmp(events[i].module, "audit") == 0)
			cut_facts(events[i].text);
		write_text(out, i ? ",{" : "{", "level", log_level_name(events[i].level));
		write_text(out, ",", "text", events[i].text);
		write_signed(out, "wall_ms", events[i].wall_ms);
		fputc('}', out);
	}
	fputc(']', out);
	free(events);
	return true;
}

bool page_write_data(FILE *out, const struct sampler *sampler, const struct overview *overview)
{
	write_text(out, "{", "node", overview->members[0].node.name);
	write_text(out, ",", "cluster", overview->cluster);
	write_signed(out, "wall_ms", overview->wall_ms);
	write_signed(out, "backup_ms", overview->backup_ms);
	json_number(out, ",", "objects", overview->objects);
	json_number(out, ",", "term", overview->consensus.term);
	fputs(",\"findings\":[", out);
	findings_visit(overview, write_finding, &(struct finding_list){ .out = out });
	fputs("],\"members\":[", out);
	for (size_t i = 0; i < overview->member_count; i++)
		write_member(out, sampler, overview, &overview->members[i]);
	fputc(']', out);
	bool ok = write_slots(out, sampler->node->directory) && write_events(out);
	fputs("}\n", out);
	return ok;
}
