/* The answers of a healthy cluster of the voters a (the leader), b and c. A test changes them, and
 * then takes a view. */
#pragma once
#include "common/status/render.h"

#define TEXT(literal) ((char *)(uintptr_t)(literal))
#define NOW_MS INT64_C(1798243200000) /* 2026-12-26 */
#define DAY_MS (STATUS_DAY_S * 1000)

struct test_node {
	struct view_answer answer;
	Craton__Status status;
	Craton__PeerStatus peer; /* as the others see it */
	Craton__Member record;
	struct vitals vitals;
	uint8_t packed[VITALS_SIZE_MAX];
	Craton__PeerStatus *peers[4];
};

struct test_cluster {
	struct test_node nodes[5];
	size_t count; /* nodes of the configuration; further records may be invited */
	Craton__Member *records[5];
	Craton__SpareToken spare, *spares[1];
	struct cluster_view view;
};
extern struct test_cluster cluster;

void cluster_reset(size_t count);
/* The node gives no answer, and its peers do not hear it. */
void cluster_stop(size_t index);
void cluster_isolate(size_t index);
/* All nodes run on one host, and the setting `layout` says so. */
void cluster_make_standalone(void);
/* The view of a craton.conf that lists the first `listed` nodes, and of the page of node a. Valid
 * until the next of these calls. */
const struct cluster_view *cluster_view_listed(size_t listed);
const struct cluster_view *cluster_view_page(void);
