#include "common/base/array.h"
#include "node/admin/status/status.h"
#include "node/monitor/monitor_private.h"
#include <stdio.h>
#include <string.h>

_Static_assert(VITALS_SIZE_MAX <= PEER_REPORT_MAX, "vitals do not fit a report");

static void add_load(const struct sampler *sampler, struct vitals *vitals)
{
	vitals->numbers[VITAL_REQUESTS_MILLI] = sampler->requests_milli;
	vitals->numbers[VITAL_LATENCY_US] = sampler->latency_us;
	vitals->numbers[VITAL_TOKEN_PERMILLE] = sampler->token_permille;
}

bool overview_init(struct overview *overview, const struct sampler *sampler)
{
	struct node *node = sampler->node;
	struct view_answer own = { .name = node->config->name, .address = "", .is_listed = true };
	*overview = (struct overview){ .status = NULL };

	consensus_status(node->consensus, &overview->consensus);
	if (directory_cluster_id(node->directory, &own.cluster))
		id_text(&own.cluster, overview->cluster);
	own.status = overview->status = node_describe(node, &overview->consensus);
	if (!own.status || !view_init(&overview->view, &own, 1, NULL, NULL, clock_wall_ms()))
		return false;

	add_load(sampler, &overview->view.members[0].vitals);
	overview->elections = sampler->first_term ? overview->consensus.term - sampler->first_term
	                                          : 0;
	return true;
}

void overview_finish(struct overview *overview)
{
	view_finish(&overview->view);
	if (overview->status)
		craton__status__free_unpacked(overview->status, NULL);
}

/* ---- Samples */

static void measure_load(struct sampler *sampler)
{
	struct stats_totals totals = stats_sum(&sampler->node->stats);
	struct token_usage usage = sampler->node->config->is_witness
	                                   ? (struct token_usage){ .sessions_max = 1 }
	                                   : token_get_usage(sampler->node->token);
	int64_t now_us = clock_us();
	double requests = 0, passed_us = (double)(now_us - sampler->sampled_us);

	for (size_t i = 0; i < STATS_RESULT_COUNT; i++)
		requests += (double)(totals.results[i] - sampler->totals.results[i]);

	if (sampler->sample_count && passed_us > 0) {
		sampler->requests_milli = (int64_t)(requests * 1e9 / passed_us);
		sampler->latency_us = stats_percentile_us(&sampler->totals, &totals, 99);
		sampler->token_permille =
			(int64_t)((double)(usage.busy_us - sampler->token_busy_us) * 1000 /
		                  passed_us / (double)usage.sessions_max);
		if (sampler->token_permille > 1000) /* possible if the pool has shrunk */
			sampler->token_permille = 1000;
	}

	sampler->totals = totals;
	sampler->token_busy_us = usage.busy_us;
	sampler->sampled_us = now_us;
	sampler->sample_count++;
}

/* Returns the index of the member's entry in the history. If it has none, returns the index of the
 * least recently used entry. */
static size_t find_place(const struct sampler *sampler, const char *name)
{
	size_t oldest = 0;
	for (size_t i = 0; i < COUNT(sampler->history); i++) {
		if (strcmp(sampler->history[i].name, name) == 0)
			return i;
		if (sampler->history[i].last_sample < sampler->history[oldest].last_sample)
			oldest = i;
	}
	return oldest;
}

const struct member_history *sampler_find_history(const struct sampler *sampler, const char *name)
{
	const struct member_history *history = &sampler->history[find_place(sampler, name)];
	return strcmp(history->name, name) == 0 ? history : NULL;
}

static void add_point(struct sampler *sampler, const struct view_member *member)
{
	struct member_history *history =
		&sampler->history[find_place(sampler, member->answer.name)];
	const int64_t *numbers = member->vitals.numbers;
	const int64_t point[PLOT_COUNT] = {
		[PLOT_REQUESTS_MILLI] = member->has_vitals ? numbers[VITAL_REQUESTS_MILLI] : -1,
		[PLOT_LATENCY_US] = member->has_vitals && numbers[VITAL_LATENCY_US]
		                            ? numbers[VITAL_LATENCY_US]
		                            : -1,
		[PLOT_LAG] = member->lag,
	};

	/* An entry that is taken over for another member starts with all points unknown (-1). */
	if (strcmp(history->name, member->answer.name) != 0)
		memset(history->points, 0xff, sizeof history->points);
	snprintf(history->name, sizeof history->name, "%s", member->answer.name);
	history->last_sample = sampler->sample_count;

	for (size_t plot = 0; plot < PLOT_COUNT; plot++) {
		memmove(history->points[plot], history->points[plot] + 1,
		        (OVERVIEW_SAMPLES - 1) * sizeof(int64_t));
		history->points[plot][OVERVIEW_SAMPLES - 1] = point[plot];
	}
}

/* Reads the other nodes' reports and publishes this node's. The other nodes depend on that report,
 * so nothing here may wait for the directory. */
static void exchange_vitals(struct sampler *sampler)
{
	struct node *node = sampler->node;
	struct consensus_status consensus;
	struct peer_report report = { .size = 0 };
	struct vitals vitals;
	consensus_status(node->consensus, &consensus);

	peer_disks_update(node, &consensus);
	peer_pairs_update(node, &consensus);

	/* Count elections only from the first leader that this process sees. Earlier terms passed
	 * while the node was not running. */
	if (!sampler->first_term && consensus.leader)
		sampler->first_term = consensus.term;

	node_measure_vitals(node, &consensus, &vitals);
	add_load(sampler, &vitals);
	report.size = vitals_pack(&vitals, report.data);
	if (report.size)
		consensus_publish_report(node->consensus, &report);
}

void sampler_sample(struct sampler *sampler)
{
	struct overview overview;
	measure_load(sampler);
	exchange_vitals(sampler);
	if (overview_init(&overview, sampler)) {
		for (size_t i = 0; i < overview.view.count; i++)
			add_point(sampler, &overview.view.members[i]);
		onsets_update(&sampler->onsets, &overview.view, clock_ms());
	}
	overview_finish(&overview);
}
