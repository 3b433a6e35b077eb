#include "cli/status.h"
#include "wire/cryptoki.h"
#include "wire/duty.h"
#include <inttypes.h>
#include <string.h>

static const char *duty_text(Craton__Duty duty)
{
	const char *name = duty_name(duty);
	return name ? name : "unknown";
}

/* The first release does not tell its version. */
const char *status_version(const char *version)
{
	return *version ? version : "0.1.0";
}

void status_add_cells(struct table *table, const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	if (!body) {
		table_add(table, "-");
		table_add(table, "unreachable");
		for (int i = 2; i < STATUS_COLUMNS; i++)
			table_add(table, "-");
		return;
	}
	table_add(table, "%s", body->role);
	table_add(table, "%s", status->is_left_behind ? "left behind" : status->is_strange ? "another cluster" : member_is_isolated(status) ? "isolated" : body->state);
	table_add(table, "%s", duty_text(body->duty));
	table_add(table, "%s", body->in_contact ? "yes" : "no");
	table_add(table, "%" PRIu64, body->term);
	table_add(table, "%" PRIu64, body->applied_index);
	table_add(table, "%" PRIu64, body->commit_index);
	table_add(table, "%" PRIu64, body->last_index);
	table_add(table, "%" PRIu64, body->objects);
	table_add(table, "%s", status_version(body->version));
}

#define DAY_S 86400
#define SOON_DAYS 14

static void warn_of_end(FILE *out, const char *name, const char *whose, int64_t seconds)
{
	int64_t days = seconds / DAY_S;
	if (seconds < 0)
		fprintf(out, "%s: %s certificate has expired; put a new one in its place, then send the node SIGHUP\n", name, whose);
	else if (seconds > 0 && days < SOON_DAYS)
		fprintf(out, "%s: %s certificate expires in %" PRId64 " day%s\n", name, whose, days, days == 1 ? "" : "s");
}

/* What the version gate waits for, as the first member that knows of it says. Lines begin with a word and a colon, so that no script takes
 * them for a row of the table. */
static void print_gate(FILE *out, const struct member_status *statuses, size_t count)
{
	const Craton__Status *body = NULL;
	for (size_t i = 0; i < count && !body; i++)
		if (!statuses[i].is_strange && member_status(&statuses[i]) && member_status(&statuses[i])->level_known > member_status(&statuses[i])->level)
			body = member_status(&statuses[i]);
	if (!body)
		return;
	if (body->gate_seconds)
		fprintf(out, "cluster: every node supports the formats of %s; `craton cluster upgrade` switches them on now, otherwise that happens in %" PRId64 " h; afterwards no node can be downgraded\n",
		        body->version, body->gate_seconds / 3600 + 1);
	for (size_t i = 0; i < body->n_peers; i++)
		if (strcmp(status_version(body->peers[i]->version), body->version) != 0)
			fprintf(out, "%s: runs %s; the formats of %s wait until it is upgraded\n", body->peers[i]->name,
			        status_version(body->peers[i]->version), body->version);
}

/* Members that have applied the same entries must have the same directory. */
static void warn_of_digest(FILE *out, const struct member_status *statuses, size_t at)
{
	const Craton__Status *body = member_status(&statuses[at]);
	for (size_t i = 0; i < at && !statuses[at].is_strange && body->applied_index && body->digest.len; i++) {
		const Craton__Status *other = statuses[i].is_strange ? NULL : member_status(&statuses[i]);
		if (!other || other->applied_index != body->applied_index || other->digest.len != body->digest.len ||
		    memcmp(other->digest.data, body->digest.data, body->digest.len) == 0)
			continue;
		fprintf(out, "%s: its directory differs from that of %s at index %" PRIu64 "; compare the digests in `craton status --json`, and replace "
		        "the node that disagrees with the majority\n", statuses[at].name, statuses[i].name, body->applied_index);
		return;
	}
}

void status_print_warnings(FILE *out, const struct member_status *statuses, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const Craton__Status *body = member_status(&statuses[i]);
		if (!body)
			continue;
		if (*status_trouble(&statuses[i]))
			fprintf(out, "%s: %s\n", statuses[i].name, status_trouble(&statuses[i]));
		if (body->abstains)
			fprintf(out, "%s: does not vote yet, its state folder is not the one it last ran with; keep a majority of the other nodes running until it does\n",
			        statuses[i].name);
		warn_of_digest(out, statuses, i);
		warn_of_end(out, statuses[i].name, "its", body->certificate_seconds);
		warn_of_end(out, statuses[i].name, "its authority's", body->authority_seconds);
	}
	status_print_clones(out, statuses, count);
	print_gate(out, statuses, count);
	size_t informed = status_find_informed(statuses, count);
	if (informed < count)
		status_print_space(out, member_status(&statuses[informed]));
	if (informed < count)
		status_print_tokens(out, member_status(&statuses[informed]));
}

static void add_digest(FILE *out, const ProtobufCBinaryData *digest)
{
	fprintf(out, ",\"digest\":\"");
	for (size_t i = 0; i < digest->len; i++)
		fprintf(out, "%02x", digest->data[i]);
	fputc('"', out);
}

void status_add_peer(FILE *out, const char *separator, const Craton__PeerStatus *peer)
{
	json_member(out, separator, "name", peer->name);
	fprintf(out, ",\"voter\":%s,\"connected\":%s,\"heard_ms_ago\":%" PRId64, peer->voter ? "true" : "false",
	        peer->connected ? "true" : "false", peer->heard_ms_ago);
	json_number(out, ",", "match_index", peer->match_index);
	json_member(out, ",", "duty", duty_text(peer->duty));
	json_member(out, ",", "version", status_version(peer->version));
	if (peer->clone[0])
		json_member(out, ",", "clone", peer->clone);
}

static void add_peers(FILE *out, const Craton__Status *body)
{
	fprintf(out, ",\"peers\":[");
	for (size_t i = 0; i < body->n_peers; i++) {
		status_add_peer(out, i ? ",{" : "{", body->peers[i]);
		fputc('}', out);
	}
	fprintf(out, "],\"counters\":{");
	for (size_t i = 0; i < body->n_counters; i++)
		json_number(out, i ? "," : "", body->counters[i]->name, body->counters[i]->value);
	fputc('}', out);
}

static void add_trouble(FILE *out, const struct member_status *status)
{
	fprintf(out, ",\"healthy\":%s", member_is_serving(status) ? "true" : "false");
	json_member(out, ",", "trouble", status_trouble(status));
}

static void add_cluster(FILE *out, const struct member_status *status)
{
	char text[ID_TEXT_SIZE];
	id_text(&status->cluster, text);
	if (!id_is_zero(&status->cluster))
		json_member(out, ",", "cluster", text);
	fprintf(out, ",\"another_cluster\":%s", status->is_strange && !status->is_left_behind ? "true" : "false");
}

void status_add_json(FILE *out, const struct member_status *status)
{
	const Craton__Status *body = member_status(status);
	fprintf(out, ",\"reachable\":%s", body ? "true" : "false");
	if (!body) {
		json_member(out, ",", "complaint", status->complaint.text);
		return;
	}
	json_member(out, ",", "role", body->role);
	json_member(out, ",", "state", body->state);
	json_member(out, ",", "duty", duty_text(body->duty));
	fprintf(out, ",\"in_contact\":%s,\"abstains\":%s", body->in_contact ? "true" : "false", body->abstains ? "true" : "false");
	fprintf(out, ",\"suspended\":%s", body->is_suspended ? "true" : "false");
	add_cluster(out, status);
	json_member(out, ",", "version", status_version(body->version));
	json_number(out, ",", "level", body->level ? body->level : 1);
	json_number(out, ",", "level_known", body->level_known ? body->level_known : 1);
	json_number(out, ",", "era", body->era);
	json_member(out, ",", "leader", body->leader);
	json_number(out, ",", "term", body->term);
	json_number(out, ",", "applied", body->applied_index);
	json_number(out, ",", "committed", body->commit_index);
	json_number(out, ",", "last", body->last_index);
	json_number(out, ",", "snapshot", body->snapshot_index);
	json_number(out, ",", "objects", body->objects);
	json_number(out, ",", "started_ms_ago", (uint64_t)body->started_ms_ago);
	json_member(out, ",", "token_label", body->token_label);
	json_member(out, ",", "token_serial", body->token_serial);
	if (body->certificate_seconds)
		fprintf(out, ",\"certificate_seconds\":%" PRId64, body->certificate_seconds);
	if (body->authority_seconds)
		fprintf(out, ",\"authority_seconds\":%" PRId64, body->authority_seconds);
	status_add_space(out, body);
	add_digest(out, &body->digest);
	add_peers(out, body);
	add_trouble(out, status);
}
