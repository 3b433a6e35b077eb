/* Decides what a request adds to the audit trail's chain of uses (docs/audit.md). An attempt that the client repeats on another member adds nothing. */
#pragma once
#include "node/request/context.h"

/* Before and after a request. */
void count_begin_request(struct client *client);
void count_end_request(const struct context *context);
/* Counts a multi-part operation that is still open. */
void count_end_connection(struct node *node, struct client *client);
