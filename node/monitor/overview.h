/* The cluster as one node sees it at one moment, and the last minutes of it. The metrics and the status page are made from this.
 * Taking an overview never calls the token and never waits for another node. For one thread. */
#pragma once
#include "node/node.h"
#include "status/onsets.h"

#define OVERVIEW_SAMPLE_MS 2000
#define OVERVIEW_SAMPLES 150

struct overview {
	struct consensus_status consensus;
	Craton__Status *status;     /* as the node would answer it */
	struct cluster_view view;   /* this node, then the peers of `consensus` */
	char cluster[ID_TEXT_SIZE]; /* "": not founded yet */
	uint64_t elections;
};

enum plot { PLOT_REQUESTS_MILLI, PLOT_LATENCY_US, PLOT_LAG, PLOT_COUNT };

struct member_history {
	char name[IDENTITY_NAME_MAX + 1];
	uint64_t last_sample;                         /* its number; 0: this place is free */
	int64_t points[PLOT_COUNT][OVERVIEW_SAMPLES]; /* the oldest first; -1: not known */
};

/* Begins as { .node = node }. */
struct sampler {
	struct node *node;
	uint64_t sample_count, first_term, token_busy_us;
	int64_t sampled_us;
	struct stats_totals totals;
	int64_t requests_milli, latency_us, token_permille; /* the vitals that are measured between two samples */
	struct member_history history[2 * (NODES_MAX + 1)];
	struct onsets onsets;
};

/* Every OVERVIEW_SAMPLE_MS: measures the load, reports this node's vitals to the others, adds a point to each member's history, and notes new findings. */
void sampler_sample(struct sampler *sampler);
/* NULL if the member has none yet. */
const struct member_history *sampler_find_history(const struct sampler *sampler, const char *name);

/* NULL without memory, or if the directory can't be read. */
struct overview *overview_take(const struct sampler *sampler);
void overview_free(struct overview *overview); /* accepts NULL */
