#include "node/monitor/overview.h"
#include "base/state/disk_budget.h"
#include "node/backup/backups.h"
#include "node/admin/certificate.h"
#include "node/admin/duty.h"
#include "node/reconcile/founding.h"
#include "node/reconcile/gate.h"
#include "node/admin/tokens.h"
#include "node/monitor/peer_disks.h"
#include "node/request/ticket_keys.h"
#include "store/size.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#define SILENCE_MS 3000 /* a peer that is there sends something twice a second */
#define REPORT_AGE_MS_MAX (5 * OVERVIEW_SAMPLE_MS)

/* ---- this node */

static void describe_token(struct node *node, struct vitals *out)
{
	CK_TOKEN_INFO info = token_info(node->token);
	struct complaint why;
	node_token_why(node, &why);
	vitals_set_text(out, VITAL_TOKEN_LABEL, info.label, token_text_size(info.label, sizeof info.label));
	vitals_set_text(out, VITAL_TOKEN_MODEL, info.model, token_text_size(info.model, sizeof info.model));
	vitals_set_text(out, VITAL_TOKEN_SERIAL, info.serialNumber, token_text_size(info.serialNumber, sizeof info.serialNumber));
	vitals_set_text(out, VITAL_TOKEN_TROUBLE, why.text, strlen(why.text));
}

static void measure_resources(struct node *node, int64_t numbers[VITAL_COUNT])
{
	struct statvfs disk;
	struct disk_usage usage;
	numbers[VITAL_CONNECTIONS] = (int64_t)counter_value(&node->counters, COUNTER_CONNECTIONS_OPEN);
	numbers[VITAL_CONNECTIONS_MAX] = node->config->connections;
	numbers[VITAL_CERTIFICATE_S] = certificate_seconds(node);
	numbers[VITAL_AUTHORITY_S] = certificate_authority_seconds(node);
	numbers[VITAL_DIRECTORY_MAX] = disk_usage_measure(node->config->state_folder, &usage) ? (int64_t)disk_budget_directory(&usage) : -1;
	if (statvfs(node->config->state_folder, &disk) != 0)
		return;
	numbers[VITAL_DISK_FREE] = (int64_t)(disk.f_bavail * disk.f_frsize);
	numbers[VITAL_DISK_SIZE] = (int64_t)(disk.f_blocks * disk.f_frsize);
}

static int64_t entries_between(uint64_t applied, uint64_t committed)
{
	return committed > applied ? (int64_t)(committed - applied) : 0;
}

static void view_self(const struct sampler *sampler, const struct consensus_status *consensus, struct overview_member *out)
{
	struct node *node = sampler->node;
	uint64_t committed = consensus_heard(node->consensus), applied = consensus_applied(node->consensus);
	int64_t *numbers = out->vitals.numbers, now_ms = clock_ms();
	*out = (struct overview_member){
		.node = consensus->self, .is_reachable = true, .has_vitals = true, .version = CRATON_VERSION, .vitals = sampler->load,
		.duty = (Craton__Duty)atomic_load(&node->settings.duty), .lag = entries_between(applied, committed),
	};
	out->node.id = (uint64_t)node->config->id;
	snprintf(out->node.name, sizeof out->node.name, "%s", node->config->name);
	numbers[VITAL_STATE] = node_state(node);
	numbers[VITAL_HAS_MAJORITY] = consensus_has_majority(node->consensus);
	numbers[VITAL_ABSTAINS] = consensus->abstains;
	numbers[VITAL_APPLIED] = (int64_t)applied;
	numbers[VITAL_LAG] = out->lag;
	numbers[VITAL_UPTIME_S] = (now_ms - node->started_ms) / 1000;
	numbers[VITAL_FAILED_AGO_S] = sampler->failed_ms ? (now_ms - sampler->failed_ms) / 1000 : -1;
	measure_resources(node, numbers);
	describe_token(node, &out->vitals);
}

/* ---- the others */

/* A report is up to a sample old, so its index is compared with ours only where the member does not hear the leader itself. */
static void view_peer(struct node *node, const struct consensus_status *consensus, const struct consensus_peer *peer, struct overview_member *out)
{
	struct peer_report report;
	const int64_t *numbers = out->vitals.numbers;
	bool has_report = consensus_get_report(node->consensus, peer->node.id, &report) && vitals_unpack(&report, &out->vitals);
	out->node = peer->node;
	out->is_suspended = peer->is_suspended;
	out->heard_ms_ago = peer->heard_ms_ago;
	out->is_reachable = peer->connected && peer->heard_ms_ago >= 0 && peer->heard_ms_ago < SILENCE_MS;
	out->has_vitals = has_report && out->is_reachable && clock_ms() - report.received_ms < REPORT_AGE_MS_MAX;
	if (out->has_vitals && numbers[VITAL_HAS_MAJORITY])
		out->lag = numbers[VITAL_LAG];
	else if (peer->match_index)
		out->lag = entries_between(peer->match_index, consensus->commit_index);
	else
		out->lag = has_report ? entries_between((uint64_t)numbers[VITAL_APPLIED], consensus->commit_index) : -1;
}

/* Without anything from the directory. */
static struct overview *view_members(const struct sampler *sampler)
{
	struct overview *overview = calloc(1, sizeof *overview);
	if (!overview)
		return NULL;
	struct consensus_status *consensus = &overview->consensus;
	consensus_status(sampler->node->consensus, consensus);
	view_self(sampler, consensus, &overview->members[0]);
	overview->members[0].is_suspended = consensus_is_suspended(sampler->node->consensus, &overview->write_failure);
	for (size_t i = 0; i < consensus->peer_count; i++)
		view_peer(sampler->node, consensus, &consensus->peers[i], &overview->members[i + 1]);
	overview->member_count = consensus->peer_count + 1;
	return overview;
}

static void read_peer_records(struct node *node, struct overview *overview)
{
	for (size_t i = 1; i < overview->member_count; i++) {
		struct overview_member *member = &overview->members[i];
		struct gate_node program = { .greeted = overview->consensus.peers[i - 1].level };
		program_of(node, member->node.id, &program.program);
		snprintf(member->version, sizeof member->version, "%s", gate_node_version(&program));
		member->duty = duty_of(node, member->node.id);
	}
}

static bool read_directory(struct node *node, struct overview *overview)
{
	uint8_t digest[DIRECTORY_DIGEST_SIZE];
	uint64_t index;
	struct id cluster;
	if (founding_cluster_id(node, &cluster))
		id_text(&cluster, overview->cluster);
	overview->backup_ms = backup_last_ms(node);
	overview->accepts_old_tickets = *overview->cluster && ticket_keys_accept_old(node);
	overview->level = directory_level(node->directory);
	overview->directory_size = directory_size(node->directory);
	overview->directory_used = directory_used(node->directory);
	overview->least_space = space_measure_least(node);
	read_peer_records(node, overview);
	if (!(overview->tokens = malloc(sizeof *overview->tokens)))
		return false;
	craton__status__init(overview->tokens);
	return directory_digest(node->directory, digest, &index, &overview->objects) == ERR_OK && tokens_describe(node, overview->tokens) == ERR_OK;
}

bool overview_serves_minority(const struct node *node)
{
	return node->settings.minority == MINORITY_SERVE && node->settings.reads == READS_SESSION;
}

struct overview *overview_take(const struct sampler *sampler)
{
	struct overview *overview = view_members(sampler);
	if (!overview || !read_directory(sampler->node, overview)) {
		overview_free(overview);
		return NULL;
	}
	overview->wall_ms = clock_wall_ms();
	overview->elections = sampler->first_term ? overview->consensus.term - sampler->first_term : 0;
	overview->serves_minority = overview_serves_minority(sampler->node);
	return overview;
}

void overview_free(struct overview *overview)
{
	if (overview && overview->tokens)
		craton__status__free_unpacked(overview->tokens, NULL);
	free(overview);
}

/* ---- samples */

static void measure_load(struct sampler *sampler)
{
	struct stats_totals totals = stats_sum(&sampler->node->stats);
	struct token_usage usage = token_get_usage(sampler->node->token);
	int64_t now_us = clock_us(), *numbers = sampler->load.numbers;
	double requests = 0, passed_us = (double)(now_us - sampler->sampled_us);
	for (size_t i = 0; i < STATS_RESULT_COUNT; i++)
		requests += (double)(totals.results[i] - sampler->totals.results[i]);
	if (sampler->sample_count && passed_us > 0) {
		numbers[VITAL_REQUESTS_MILLI] = (int64_t)(requests * 1e9 / passed_us);
		numbers[VITAL_LATENCY_US] = stats_percentile_us(&sampler->totals, &totals, 99);
		numbers[VITAL_TOKEN_PERMILLE] = (int64_t)((double)(usage.busy_us - sampler->token_busy_us) * 1000 / passed_us / (double)usage.sessions_max);
		if (numbers[VITAL_TOKEN_PERMILLE] > 1000) /* the pool has shrunk */
			numbers[VITAL_TOKEN_PERMILLE] = 1000;
	}
	if (totals.results[STATS_FAILED] > sampler->totals.results[STATS_FAILED])
		sampler->failed_ms = now_us / 1000;
	sampler->totals = totals;
	sampler->token_busy_us = usage.busy_us;
	sampler->sampled_us = now_us;
	sampler->sample_count++;
}

/* The member's place, or else the one that was used longest ago. */
static size_t find_place(const struct sampler *sampler, uint64_t id)
{
	size_t oldest = 0;
	for (size_t i = 0; i < sizeof sampler->history / sizeof *sampler->history; i++) {
		if (sampler->history[i].id == id)
			return i;
		if (sampler->history[i].last_sample < sampler->history[oldest].last_sample)
			oldest = i;
	}
	return oldest;
}

const struct member_history *sampler_find_history(const struct sampler *sampler, uint64_t id)
{
	const struct member_history *history = &sampler->history[find_place(sampler, id)];
	return history->id == id ? history : NULL;
}

static void add_point(struct sampler *sampler, const struct overview_member *member)
{
	struct member_history *history = &sampler->history[find_place(sampler, member->node.id)];
	const int64_t *numbers = member->vitals.numbers;
	const int64_t point[PLOT_COUNT] = {
		[PLOT_REQUESTS_MILLI] = member->has_vitals ? numbers[VITAL_REQUESTS_MILLI] : -1,
		[PLOT_LATENCY_US] = member->has_vitals && numbers[VITAL_LATENCY_US] ? numbers[VITAL_LATENCY_US] : -1,
		[PLOT_LAG] = member->lag,
	};
	if (history->id != member->node.id)
		memset(history->points, 0xff, sizeof history->points);
	history->id = member->node.id;
	history->last_sample = sampler->sample_count;
	for (size_t plot = 0; plot < PLOT_COUNT; plot++) {
		memmove(history->points[plot], history->points[plot] + 1, (OVERVIEW_SAMPLES - 1) * sizeof(int64_t));
		history->points[plot][OVERVIEW_SAMPLES - 1] = point[plot];
	}
}

void sampler_sample(struct sampler *sampler)
{
	struct peer_report report;
	measure_load(sampler);
	struct overview *overview = view_members(sampler);
	if (!overview)
		return;
	peer_disks_update(sampler->node, &overview->consensus);
	if (!sampler->first_term && overview->consensus.leader) /* terms that passed while the node was away are not its elections */
		sampler->first_term = overview->consensus.term;
	if (directory_level(sampler->node->directory) >= VITALS_LEVEL && vitals_pack(&overview->members[0].vitals, &report))
		consensus_publish_report(sampler->node->consensus, &report);
	for (size_t i = 0; i < overview->member_count; i++)
		add_point(sampler, &overview->members[i]);
	overview_free(overview);
}
