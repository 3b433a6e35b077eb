/* The monitor: one thread that samples the node's load, reports its vitals to the other nodes, and
 * serves [http] listen (docs/monitoring.md), and one that checks the peers' addresses.
 * An address that is taken or missing never keeps the node from serving: the monitor logs it and
 * tries again. */
#pragma once
#include <stdbool.h>

struct monitor;
struct node;
struct peer_report;

/* After node_start. NULL, with a line in the log, if memory, descriptors or threads are out. */
struct monitor *monitor_start(struct node *node);
/* Ends and frees it, before the node's consensus stops. Accepts NULL. */
void monitor_stop(struct monitor *monitor);

/* Whether the node that sent the report was in contact with a majority. */
bool monitor_report_has_contact(const struct peer_report *report);
