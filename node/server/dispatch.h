/* Checks the preconditions in a request's row (common/wire/requests.h), and calls its handler. */
#pragma once
#include "node/request/context.h"

/* Handles `request`. The caller owns the reply (reply_free); NULL: no memory. */
Craton__Reply *dispatch_request(struct node *node, struct client *client,
                                const Craton__Request *request);

/* Time within which the client expects the reply or a heartbeat, less a tenth for its way back. */
int64_t dispatch_patience_ms(const struct node *node, const Craton__Request *request);

/* Answers the request with `handler`, sets the reply's rv, and runs its log function with the
 * result (node/request/audit.h). */
void audit_answer(struct context *context, request_handler *handler, auditor *log_request);
/* Logs a request that was refused before its handler. */
void audit_refusal(struct context *context, auditor *log_request);

/* Decides what a request adds to the audit trail's chain of uses (docs/audit.md). An attempt that
 * the client repeats on another member adds nothing. */

/* Before and after a request. */
void count_begin_request(struct client *client);
void count_end_request(const struct context *context);
/* Counts a multi-part operation that is still open. */
void count_end_connection(struct node *node, struct client *client);
