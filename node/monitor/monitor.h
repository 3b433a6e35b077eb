/* The node's monitor, which has two threads. The first samples the node's load, reports its vitals
 * (health figures) to the other nodes, and serves [http] listen (docs/monitoring.md). The second
 * checks that the peers can be reached at their addresses.
 *
 * An HTTP address that is in use or missing never keeps the node from serving. The monitor logs the
 * problem and tries again. */
#pragma once
#include <stdbool.h>

struct monitor;
struct node;
struct peer_report;

/* Starts the monitor's threads. Call this after node_start. Logs an error and returns NULL if
 * memory, descriptors or threads run out. */
struct monitor *monitor_start(struct node *node);

/* Stops the monitor's threads and frees it. Call this before the node's consensus stops. Accepts
 * NULL. */
void monitor_stop(struct monitor *monitor);
