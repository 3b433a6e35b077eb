/* Passes a client's request to its handler, after checking the preconditions that
 * common/wire/requests.h lists for it. The file also declares the logging and counting that
 * surround each request. */
#pragma once
#include "node/request/context.h"

/* Handles `request` and returns the reply, which the caller frees with reply_free. Returns NULL if
 * memory runs out. */
Craton__Reply *dispatch_request(struct node *node, struct client *client,
                                const Craton__Request *request);

/* Returns the milliseconds within which the node must send the reply or a heartbeat. That is the
 * request's timeout (or the node's default), at most ten minutes, less a tenth for the way back. */
int64_t dispatch_patience_ms(const struct node *node, const Craton__Request *request);

/* Runs `handler` and stores its result in the reply's `rv`. Then logs the outcome with
 * `log_request` (node/request/audit.h), unless that is NOT_AUDITED. */
void audit_answer(struct context *context, request_handler *handler, auditor *log_request);

/* Logs with `log_request` that the request was refused before its handler ran. */
void audit_refusal(struct context *context, auditor *log_request);

/* ---- count.c: what a request adds to the audit trail's chain of uses (docs/audit.md) */

/* Clears the client's notes on used objects before a request, unless a multi-part operation is
 * open. */
void count_begin_request(struct client *client);

/* Counts the finished request and the keys that it used, for the audit trail. An attempt that the
 * client will repeat on another member is not counted. */
void count_end_request(const struct context *context);

/* Counts a multi-part operation that is still open when the client's connection ends, as
 * unfinished. */
void count_end_connection(struct node *node, struct client *client);
