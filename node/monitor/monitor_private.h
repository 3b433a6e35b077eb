/* What the files of node/monitor/ share. All of it but the watch of addresses runs on the monitor's
 * thread. */
#pragma once
#include "node/node.h"
#include "common/status/onsets.h"
#include <stdio.h>

/* overview.c: the cluster as one node sees it at one moment, and the last minutes of it. The
 * metrics and the status page are made from this. Taking an overview never calls the token and
 * never waits for another node. */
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
	/* the vitals that are measured between two samples */
	int64_t requests_milli, latency_us, token_permille;
	struct member_history history[2 * (NODES_MAX + 1)];
	struct onsets onsets;
};

/* Every OVERVIEW_SAMPLE_MS: measures the load, reports this node's vitals to the others, adds a
 * point to each member's history, and notes new findings. */
void sampler_sample(struct sampler *sampler);
/* NULL if the member has none yet. */
const struct member_history *sampler_find_history(const struct sampler *sampler, const char *name);

/* False without memory, or if the directory can't be read. Finish the overview in any case. */
bool overview_init(struct overview *overview, const struct sampler *sampler);
void overview_finish(struct overview *overview);

/* metrics.c: OpenMetrics 1.0, or else the text format 0.0.4 of Prometheus. They differ in how a
 * counter's family is named. */
void metrics_write(FILE *out, struct node *node, const struct overview *overview,
                   bool is_openmetrics);

/* page_data.c: the JSON that the status page shows. False if the directory can't be read. */
bool page_write_data(FILE *out, const struct sampler *sampler, const struct overview *overview);
/* Made from page/ by page/embed: the page, and the Content-Security-Policy that allows its own
 * style and script only. */
extern const char page_html[], page_policy[];

/* http.c: the server. It has no thread of its own. */
struct http;
struct http *http_create(const struct sampler *sampler); /* NULL without memory or descriptors */
void http_destroy(struct http *http);                    /* accepts NULL */
/* Accepts from `listening` (-1: there is no socket yet) and answers requests. False as soon as
 * `stop_fd` is readable. */
bool http_serve_until(struct http *http, int listening, int stop_fd, deadline_ms deadline);
/* Whether a Host header is an IP address or "localhost", with any port: neither can be a foreign
 * web site's name. */
bool http_is_own_host(const char *header);

/* peer_disks.c: passes the other voters' disk budgets from their reports on to node/space.h. */
void peer_disks_update(struct node *node, const struct consensus_status *consensus);

/* peer_pairs.c: stops sealing under the domain's RSA pair if the other nodes' reports show that
 * their tokens have different ones. */
void peer_pairs_update(struct node *node, const struct consensus_status *consensus);

/* addresses.c: watches that each running peer answers at its recorded address. A peer that does not
 * is still reached at the address that it names when it connects, so the mistake would show only
 * after later restarts. The result is node->misaddressed_id, and for the other direction
 * node->unheard_id. */
struct address_check {
	uint64_t id;
	char address[ADDRESS_TEXT_SIZE];
	bool is_heard;
	unsigned failures; /* in a row */
	deadline_ms due;
};

/* Begins as { .node = node }. */
struct address_watch {
	struct node *node;
	struct address_check checks[NODES_MAX]; /* by the peer's place in the configuration */
};

/* One turn of a routine (common/base/routine.h). It connects only to peers that are either heard or
 * reached at their recorded address, but not both. */
int64_t address_watch_take_turn(void *context);
