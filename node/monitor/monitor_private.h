/* Declarations that the files of node/monitor/ share. The monitor serves a node's metrics and
 * status page over HTTP. A node's vitals are the health and load figures that it reports to the
 * other nodes. Everything here runs on the monitor's thread, except the address watch. */
#pragma once
#include "node/node.h"
#include "common/status/onsets.h"
#include <stdio.h>

/* ---- overview.c */

/* The time between two samples of the node's load, in milliseconds. */
#define OVERVIEW_SAMPLE_MS 2000

/* The number of samples that are kept for each member's plots on the status page. */
#define OVERVIEW_SAMPLES 150

/* The cluster as this node sees it at one moment. The metrics and the status page are made from it.
 * Taking an overview never calls the token and never waits for another node. */
struct overview {
	struct consensus_status consensus;

	/* This node's status, as it would send it in reply to a status request. */
	Craton__Status *status;

	/* The state of each member: this node first, and then the peers in `consensus`. */
	struct cluster_view view;

	/* The cluster's id as text, or "" if the cluster is not founded yet. */
	char cluster[ID_TEXT_SIZE];

	/* The number of Raft terms that have begun since this process first saw a leader. */
	uint64_t elections;
};

/* The values that the status page plots for each member: requests per second in thousandths, the
 * 99th percentile of latency in microseconds, and how far the member lags behind in the log. */
enum plot { PLOT_REQUESTS_MILLI, PLOT_LATENCY_US, PLOT_LAG, PLOT_COUNT };

/* The recent samples of one member, for the plots on the status page. */
struct member_history {
	char name[IDENTITY_NAME_MAX + 1];

	/* The number of the last sample that included this member, or 0 if this entry is unused. */
	uint64_t last_sample;

	/* The sampled values of each plot, the oldest first. -1 marks an unknown value. */
	int64_t points[PLOT_COUNT][OVERVIEW_SAMPLES];
};

/* The state that the monitor keeps between its periodic samples. Initialise it as { .node = node
 * }. */
struct sampler {
	struct node *node;

	/* The number of samples so far, the Raft term in which this process first saw a leader, and
	 * the token's total busy time in microseconds at the last sample. */
	uint64_t sample_count, first_term, token_busy_us;

	/* The time of the last sample, in microseconds of the monotonic clock. */
	int64_t sampled_us;

	/* The node's request statistics at the last sample. */
	struct stats_totals totals;

	/* The load between the last two samples: requests per second in thousandths, the 99th
	 * percentile of latency in microseconds, and the use of the token's sessions in
	 * thousandths. */
	int64_t requests_milli, latency_us, token_permille;

	struct member_history history[2 * (NODES_MAX + 1)];

	/* The time at which this node first saw each current finding (a reported problem). */
	struct onsets onsets;
};

/* Measures the node's load, reports its health figures to the other nodes, adds a point to each
 * member's history, and notes new findings. The monitor calls this every OVERVIEW_SAMPLE_MS. */
void sampler_sample(struct sampler *sampler);

/* Returns the history of the member called `name`, or NULL if it has none yet. */
const struct member_history *sampler_find_history(const struct sampler *sampler, const char *name);

/* Fills `overview` with the cluster's present state. Returns false if memory runs out or the
 * directory cannot be read. The caller calls overview_finish in either case. */
bool overview_init(struct overview *overview, const struct sampler *sampler);

void overview_finish(struct overview *overview);

/* ---- metrics.c */

/* Writes the node's metrics to `out`, as OpenMetrics 1.0 if `is_openmetrics` is set, and otherwise
 * in Prometheus's text format 0.0.4. The two differ in how a counter's family is named. */
void metrics_write(FILE *out, struct node *node, const struct overview *overview,
                   bool is_openmetrics);

/* ---- page_data.c */

/* Writes the JSON that the status page displays. Returns false if the directory cannot be read. */
bool page_write_data(FILE *out, const struct sampler *sampler, const struct overview *overview);

/* ---- page.c */

constexpr size_t PAGE_POLICY_SIZE = 256;

/* Writes the status page, which consists of the files in page/. */
void page_write_html(FILE *out);

/* Formats the Content-Security-Policy that allows only the page's own style and script. Returns
 * false if OpenSSL cannot hash them. */
[[nodiscard]] bool page_format_policy(char policy[PAGE_POLICY_SIZE]);

/* ---- http.c */

/* The HTTP server for the metrics and the status page. It has no thread of its own. */
struct http;

/* Creates the HTTP server. Returns NULL if memory or file descriptors run out. */
struct http *http_create(const struct sampler *sampler);

/* Frees the HTTP server. Accepts NULL. */
void http_destroy(struct http *http);

/* Accepts connections on the socket `listening` and answers their requests until `deadline`, and
 * then returns true. `listening` is -1 if there is no socket yet. Returns false as soon as
 * `stop_fd` is readable. */
bool http_serve_until(struct http *http, int listening, int stop_fd, deadline_ms deadline);

/* Returns true if the HTTP Host header `header` is an IP address or "localhost", with any port.
 * Neither can be the name of a foreign web site, as in a DNS rebinding attack. */
bool http_is_own_host(const char *header);

/* ---- peer_disks.c and peer_pairs.c */

/* Reads the other voters' free disk space and limits from their latest reports, and passes them to
 * the node's accounting of disk space (node/space.h). */
void peer_disks_update(struct node *node, const struct consensus_status *consensus);

/* Stops this node from wrapping keys under the domain's RSA key pair if the other nodes' reports
 * show that their tokens hold different pairs. */
void peer_pairs_update(struct node *node, const struct consensus_status *consensus);

/* ---- addresses.c */

/* The state of the probes that test whether one peer answers at its recorded address. */
struct address_check {
	/* The node id of the peer. */
	uint64_t id;

	/* The peer's address in the Raft configuration, as text. */
	char address[ADDRESS_TEXT_SIZE];

	/* True if this node has recently received messages from the peer. */
	bool is_heard;

	/* The number of probes in a row that showed the link to work in only one direction. */
	unsigned failures;

	/* The time of the next probe. */
	deadline_ms due;
};

/* Checks that each running peer answers at its recorded address. A peer with a wrong record is
 * still reached at the address that it announces when it connects, so the mistake would otherwise
 * show only after later restarts. Such a peer is reported in node->misaddressed_id. A peer that
 * answers, but whose own messages do not arrive, is reported in node->unheard_id. Initialise the
 * struct as { .node = node }. */
struct address_watch {
	struct node *node;

	/* One check for each peer, in the order of the Raft configuration. */
	struct address_check checks[NODES_MAX];
};

/* Runs one turn of the address watch `context` on its own thread (common/base/routine.h), and
 * returns the milliseconds until the next turn. It probes only peers whose link works in one
 * direction: they are either heard, or reached at their recorded address, but not both. */
int64_t address_watch_take_turn(void *context);
