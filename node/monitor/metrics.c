/* Writes the page /metrics. docs/monitoring-reference.md lists the metrics, and
 * tests/interop/monitoring compares that list, the alert rules and the dashboard with this file's
 * output. */
#include "common/base/array.h"
#include "common/base/escape.h"
#include "node/backup/backups.h"
#include "common/base/log/log.h"
#include "node/monitor/monitor_private.h"
#include "node/usage/usage.h"
#include "common/status/resident.h"
#include "common/status/standalone.h"
#include "common/wire/duty.h"
#include <string.h>

struct exposition {
	FILE *out;
	bool is_openmetrics;
	const char *name, *suffix; /* the name of the current metric family, and its suffix */
};

#define LABEL_SIZE 512 /* the most bytes in a label's value */
#define LABELS(...) ((const char *const[]){ __VA_ARGS__, NULL })

static void begin_family(struct exposition *to, const char *type, const char *name,
                         const char *help)
{
	to->name = name;
	to->suffix = strcmp(type, "counter") == 0 ? "_total" : "";
	const char *suffix = to->is_openmetrics ? "" : to->suffix;
	fprintf(to->out, "# HELP craton_%s%s %s\n# TYPE craton_%s%s %s\n", name, suffix, help, name,
	        suffix, type);
}

/* Writes one label. Its value is escaped first, because a single byte that is not valid UTF-8 would
 * make Prometheus reject the whole page. */
static void write_label(FILE *out, char separator, const char *name, const char *value)
{
	char escaped[LABEL_SIZE];
	escape_controls(escaped, sizeof escaped, value);

	fprintf(out, "%c%s=\"", separator, name);
	for (value = escaped; *value; value++) {
		if (*value == '"' || *value == '\\')
			fputc('\\', out);
		fputc(*value, out);
	}
	fputc('"', out);
}

/* Writes one sample. `labels` is NULL, or a NULL-terminated list of alternating names and values.
 */
static void write_sample(const struct exposition *to, const char *const *labels, double value)
{
	fprintf(to->out, "craton_%s%s", to->name, to->suffix);
	for (size_t i = 0; labels && labels[i]; i += 2)
		write_label(to->out, i ? ',' : '{', labels[i], labels[i + 1]);
	fprintf(to->out, "%s %.15g\n", labels ? "}" : "", value);
}

static void write_gauge(struct exposition *to, const char *name, int64_t value, const char *help)
{
	begin_family(to, "gauge", name, help);
	write_sample(to, NULL, (double)value);
}

static void write_counter(struct exposition *to, const char *name, uint64_t value, const char *help)
{
	begin_family(to, "counter", name, help);
	write_sample(to, NULL, (double)value);
}

/* ---- The metric families */

static void write_node(struct exposition *to, struct node *node, const struct overview *overview)
{
	const struct view_member *self = &overview->view.members[0];
	begin_family(to, "gauge", "node_info",
	             "The node's name and version, and the id of its cluster.");
	write_sample(to,
	             LABELS("node", self->answer.name, "version", self->version, "cluster_id",
	                    overview->cluster),
	             1);

	begin_family(to, "gauge", "node_state",
	             "1 for the state that the node is in, as in craton status.");
	for (int state = 0; state < NODE_STATE_COUNT; state++)
		write_sample(to,
		             LABELS("state",
		                    view_name_own_state((enum node_state)state, self->is_witness)),
		             state == self->vitals.numbers[VITAL_STATE]);

	begin_family(to, "gauge", "node_duty",
	             "1 for the duty that the cluster has given the node.");
	for (int duty = 0; duty <= CRATON__DUTY__DUTY_DRAINING; duty++)
		write_sample(to, LABELS("duty", duty_name((Craton__Duty)duty)),
		             duty == (int)self->duty && !self->is_witness);

	write_gauge(to, "node_witness", self->is_witness,
	            "1 if the node is a witness: it has no token, and no metrics of one.");
	write_gauge(to, "node_uptime_seconds", (clock_ms() - node->started_ms) / 1000,
	            "Time since the process started.");
}

static void write_histogram(struct exposition *to, struct request_stats *stats,
                            enum stats_kind kind)
{
	uint64_t count = 0;
	to->suffix = "_bucket";
	for (size_t i = 0; i < STATS_BUCKETS; i++) {
		char bound[32] = "+Inf";
		if (i < STATS_BUCKETS - 1)
			snprintf(bound, sizeof bound, stats_bounds_us[i] % 1000000 ? "%g" : "%.1f",
			         (double)stats_bounds_us[i] / 1e6);
		count += stats->kinds[kind].buckets[i];
		write_sample(to, LABELS("kind", stats_kind_name(kind), "le", bound), (double)count);
	}

	to->suffix = "_count";
	write_sample(to, LABELS("kind", stats_kind_name(kind)), (double)count);
	to->suffix = "_sum";
	write_sample(to, LABELS("kind", stats_kind_name(kind)),
	             (double)stats->kinds[kind].total_us / 1e6);
}

static void write_requests(struct exposition *to, struct node *node)
{
	struct request_stats *stats = &node->stats;
	struct stats_error error;

	begin_family(to, "counter", "requests", "Requests answered, by kind and result.");
	for (enum stats_kind kind = 0; kind < STATS_KIND_COUNT; kind++)
		for (enum stats_result result = 0; result < STATS_RESULT_COUNT; result++)
			write_sample(to,
			             LABELS("kind", stats_kind_name(kind), "result",
			                    stats_result_name(result)),
			             (double)stats->kinds[kind].results[result]);

	begin_family(to, "counter", "request_errors",
	             "Requests with another result than ok, by kind and return code.");
	for (size_t i = 0; stats_get_error(stats, i, &error); i++)
		write_sample(to, LABELS("kind", stats_kind_name(error.kind), "code", error.code),
		             (double)error.count);

	begin_family(to, "histogram", "request_duration_seconds",
	             "Time from a request's arrival until its reply is ready.");
	for (enum stats_kind kind = 0; kind < STATS_KIND_COUNT; kind++)
		write_histogram(to, stats, kind);

	write_counter(to, "login_failures", counter_value(&node->counters, COUNTER_LOGIN_FAILED),
	              "Wrong PINs.");
}

static void write_token(struct exposition *to, struct node *node, const struct overview *overview)
{
	const struct vitals *vitals = &overview->view.members[0].vitals;
	struct token_usage usage = token_get_usage(node->token);
	struct key_cache_counts keys = key_cache_counts(node->key_cache);

	begin_family(to, "gauge", "token_info", "The node's token.");
	write_sample(to,
	             LABELS("label", vitals->texts[VITAL_TOKEN_LABEL], "model",
	                    vitals->texts[VITAL_TOKEN_MODEL], "serial",
	                    vitals->texts[VITAL_TOKEN_SERIAL]),
	             1);
	write_gauge(to, "token_up", node_token_state(node) == NODE_SERVING,
	            "1 while the token works.");

	begin_family(to, "counter", "token_busy_seconds",
	             "Time for which sessions of the token were in use, added over all sessions.");
	write_sample(to, NULL, (double)usage.busy_us / 1e6);
	write_gauge(to, "token_sessions_busy", (int64_t)usage.sessions_busy,
	            "Sessions of the token that are in use.");
	write_gauge(to, "token_sessions_max", (int64_t)usage.sessions_max,
	            "Sessions that requests can use at once.");

	write_counter(to, "token_errors", counter_value(&node->counters, COUNTER_TOKEN_ERRORS),
	              "Failures of the token that sent a request to another member.");
	write_gauge(to, "tokens_disagreeing", (int64_t)status_count_odd_tokens(overview->status),
	            "Members whose token does not open some keys of the others.");

	write_gauge(to, "key_cache_keys", (int64_t)keys.loaded, "Keys loaded in the token.");
	write_counter(to, "key_cache_hits", keys.hits, "Uses of a key that was loaded already.");
	write_counter(to, "key_cache_misses", keys.misses,
	              "Uses of a key that had to be loaded first.");
	write_counter(to, "key_cache_evictions", keys.evictions,
	              "Keys unloaded to make room for others.");

	write_gauge(to, "token_computes_wrongly", *vitals->texts[VITAL_FAILING_ALGORITHMS] != '\0',
	            "1 while the token fails one of the node's own tests.");
	write_counter(to, "token_wrong_results", (uint64_t)vitals->numbers[VITAL_WRONG_RESULTS],
	              "Wrong results of the token that the node has discarded.");
	write_gauge(to, "keys_unopened", vitals->numbers[VITAL_KEYS_UNOPENED],
	            "Stored keys that the node has failed to open.");
}

static void write_state_damage(struct exposition *to, struct node *node,
                               const struct overview *overview)
{
	struct disk_damage disk = damage_get_disk(&node->damage);
	write_gauge(to, "state_damaged", *disk.unrepaired.text || overview->status->is_partial,
	            "1 while the state folder has damage that is not repaired.");
	write_gauge(to, "state_repairs", (int64_t)disk.repairs,
	            "Repairs of the state folder in the last 30 days.");
	write_gauge(to, "state_check_timestamp_seconds", disk.checked_s,
	            "When a check of the whole state folder last found no damage; 0: never.");
}

static void write_connections(struct exposition *to, struct node *node)
{
	static const struct {
		const char *reason;
		enum counter counter;
	} ends[] = {
		{ "refused", COUNTER_CONNECTIONS_REFUSED },
		{ "limit", COUNTER_CONNECTIONS_BUSY },
		{ "evicted", COUNTER_CONNECTIONS_GAVE_WAY },
		{ "error", COUNTER_CONNECTIONS_DROPPED },
	};

	write_gauge(to, "connections_open",
	            (int64_t)counter_value(&node->counters, COUNTER_CONNECTIONS_OPEN),
	            "Open connections of clients.");
	write_gauge(to, "connections_max", node->config->connections,
	            "The setting [limits] connections.");
	write_counter(to, "connections_accepted",
	              counter_value(&node->counters, COUNTER_CONNECTIONS),
	              "Connections of clients accepted.");

	begin_family(to, "counter", "connections_dropped",
	             "Connections of clients that the node ended, by reason.");
	for (size_t i = 0; i < COUNT(ends); i++)
		write_sample(to, LABELS("reason", ends[i].reason),
		             (double)counter_value(&node->counters, ends[i].counter));
}

static void write_raft(struct exposition *to, const struct overview *overview)
{
	const struct consensus_status *raft = &overview->consensus;
	const struct view_member *self = &overview->view.members[0];

	write_gauge(to, "raft_leader", raft->role == ROLE_LEADER, "1 on the leader.");
	write_gauge(to, "raft_voter", raft->self.voter && !raft->abstains, "1 if the node votes.");
	write_gauge(to, "raft_contact", self->vitals.numbers[VITAL_HAS_MAJORITY],
	            "1 while the node is in contact with a leader that has a majority.");
	write_gauge(to, "raft_suspended", self->is_suspended,
	            "1 from a failed write until the disk works again.");

	write_gauge(to, "raft_term", (int64_t)raft->term, "The current term.");
	write_counter(to, "raft_elections", overview->elections,
	              "Terms begun since the node first knew a leader.");

	write_gauge(to, "raft_last_index", (int64_t)raft->last_index,
	            "The last entry of the node's log.");
	write_gauge(to, "raft_commit_index", (int64_t)raft->commit_index,
	            "The last committed entry of the node's log.");
	write_gauge(to, "raft_applied_index", (int64_t)raft->applied_index,
	            "The last entry applied to the directory.");
	write_gauge(to, "raft_snapshot_index", (int64_t)raft->snapshot_index,
	            "The last entry that the snapshot covers.");
	write_gauge(to, "raft_lag_entries", self->lag,
	            "Entries known to be committed and not yet applied on this node.");

	write_counter(to, "raft_log_syncs", raft->log_syncs, "Writes of the log to disk.");
	write_counter(to, "raft_snapshots_taken", raft->snapshots_taken, "Snapshots written.");
	write_counter(to, "raft_snapshots_installed", raft->snapshots_installed,
	              "Snapshots received from a leader.");
	write_counter(to, "raft_frames_refused", raft->frames_refused,
	              "Frames and connections of other nodes that were refused.");
}

static void write_peers(struct exposition *to, const struct overview *overview)
{
	const struct view_member *end = overview->view.members + overview->view.count;
	begin_family(to, "gauge", "peer_up",
	             "1 if the node has heard from that member within three seconds.");
	for (const struct view_member *peer = overview->view.members + 1; peer < end; peer++)
		write_sample(to, LABELS("peer", peer->answer.name), peer->is_running);

	begin_family(to, "gauge", "peer_silence_seconds",
	             "Time since the node last heard from that member.");
	for (const struct view_member *peer = overview->view.members + 1; peer < end; peer++)
		if (peer->peer->heard_ms_ago >= 0)
			write_sample(to, LABELS("peer", peer->answer.name),
			             (double)peer->peer->heard_ms_ago / 1000);
}

static void write_counts(struct exposition *to, const struct cluster_view *view)
{
	write_gauge(to, "tokens", (int64_t)view->tokens, "Members with a token.");
	write_gauge(to, "tokens_working", (int64_t)view->tokens_working,
	            "Members that serve applications, as this node sees them.");
	write_gauge(to, "voters", (int64_t)view->voters,
	            "Members that vote, with or without a token.");
	write_gauge(to, "voters_working", (int64_t)view->voters_working,
	            "Voters that count towards the majority, as this node sees them.");
}

static void write_resident_keys(struct exposition *to, const struct overview *overview)
{
	struct resident_counts counts = view_count_resident_keys(&overview->view);
	write_gauge(to, "resident_keys", (int64_t)counts.all.keys, "Resident keys in all slots.");
	write_gauge(to, "resident_keys_with_one_holder", (int64_t)counts.with_one_holder.keys,
	            "Resident keys with one working holder, as this node sees them.");
	write_gauge(to, "resident_keys_without_holder", (int64_t)counts.without_holder.keys,
	            "Resident keys without a working holder, as this node sees them.");

	const Craton__MemberHoldings *own = view_find_holdings(&overview->view,
	                                                       overview->status->node);
	write_gauge(to, "resident_keys_held", own ? own->keys : 0,
	            "Resident keys that this node holds.");
	begin_family(to, "gauge", "second_token_up",
	             "1 while the node's second token works; absent if it has none.");
	if (own && own->has_second_token)
		write_sample(to, NULL, !*own->trouble);
}

static void write_periods(struct exposition *to, const Craton__KeyPeriods *periods)
{
	write_gauge(to, "keys_with_period", periods ? (int64_t)periods->keys : 0,
	            "Master keys that wrap and have a period, in all slots.");
	write_gauge(to, "keys_due", periods ? (int64_t)periods->due : 0,
	            "Master keys that are due for rotation.");
}

static void write_resources(struct exposition *to, const struct overview *overview)
{
	const int64_t *numbers = overview->view.members[0].vitals.numbers;
	int64_t now_s = overview->view.wall_ms / 1000;

	begin_family(to, "gauge", "certificate_expiry_timestamp_seconds",
	             "When the node's certificate and its authority's expire.");
	write_sample(to, LABELS("certificate", "node"),
	             (double)now_s + (double)numbers[VITAL_CERTIFICATE_S]);
	write_sample(to, LABELS("certificate", "authority"),
	             (double)now_s + (double)numbers[VITAL_AUTHORITY_S]);

	if (numbers[VITAL_DISK_SIZE]) {
		write_gauge(to, "disk_free_bytes", numbers[VITAL_DISK_FREE],
		            "Free space on the file system of the state folder.");
		write_gauge(to, "disk_size_bytes", numbers[VITAL_DISK_SIZE],
		            "Size of the file system of the state folder.");
	}

	write_counter(to, "log_lines_dropped", log_dropped(),
	              "Log lines that could not be written.");
}

static void write_directory(struct exposition *to, const struct overview *overview)
{
	write_resident_keys(to, overview);
	write_periods(to, overview->status->periods);

	write_gauge(to, "directory_size_bytes", (int64_t)overview->status->directory_file_bytes,
	            "Size of the directory's file.");
	write_gauge(to, "objects", (int64_t)overview->status->objects, "Objects in all slots.");
	write_gauge(to, "keep_destroyed_seconds",
	            (int64_t)(overview->status->grace->period_ms / 1000),
	            "The grace period in force; 0: off.");
	write_gauge(to, "destroyed_objects", (int64_t)overview->status->grace->objects,
	            "Destroyed objects that can be undeleted.");

	write_gauge(to, "backup_timestamp_seconds", overview->status->backup_ms / 1000,
	            "When the cluster's last complete backup was taken; 0: never.");
	write_gauge(to, "backup_lag_seconds",
	            status_measure_backup_lag_ms(overview->status, overview->view.wall_ms) / 1000,
	            "Age of the oldest change that is in no backup; 0: none.");
	write_gauge(to, "backup_needed", !standalone_needs_no_backup(&overview->view),
	            "0 on a standalone server that stores only the records of resident keys.");
}

static void write_usage(struct exposition *to, struct node *node)
{
	struct sums_totals totals = usage_get_totals(node->usage);
	write_gauge(to, "audit_sums_waiting", (int64_t)totals.waiting,
	            "Sums of uses in memory that are not in the audit trail yet.");
	write_counter(to, "audit_calls_merged", totals.merged,
	              "Calls that were counted without their minute, object or client, for lack of "
	              "room.");
}

/* Writes the number of findings (problems that `craton status` reports) for each code. A count of 0
 * is written too, so that each time series exists before its first finding. */
static void write_findings(struct exposition *to, const struct cluster_view *view)
{
	size_t counts[FINDING_ID_COUNT], sum = 0;
	status_count_findings(view, counts);

	begin_family(to, "gauge", "findings",
	             "Findings of the whole cluster as this node sees it, by code.");
	for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++) {
		const struct finding_rule *rule = finding_get_rule(id);
		sum += counts[id];
		/* Neighbouring rules with the same code are added up into one sample. */
		if (id + 1 < FINDING_ID_COUNT &&
		    strcmp(finding_get_rule(id + 1)->code, rule->code) == 0)
			continue;
		write_sample(to,
		             LABELS("code", rule->code, "severity", severity_name(rule->severity)),
		             (double)sum);
		sum = 0;
	}
}

void metrics_write(FILE *out, struct node *node, const struct overview *overview,
                   bool is_openmetrics)
{
	struct exposition to = { .out = out, .is_openmetrics = is_openmetrics };

	write_node(&to, node, overview);
	write_requests(&to, node);
	if (!node->config->is_witness)
		write_token(&to, node, overview);
	write_connections(&to, node);
	write_raft(&to, overview);
	write_peers(&to, overview);
	write_counts(&to, &overview->view);
	if (!overview->status->is_partial)
		write_directory(&to, overview);
	write_state_damage(&to, node, overview);
	write_resources(&to, overview);
	write_usage(&to, node);
	write_findings(&to, &overview->view);

	fputs("# EOF\n", out);
}
