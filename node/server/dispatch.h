/* Checks the preconditions in a request's row (wire/requests.h), and calls its handler. */
#pragma once
#include "node/request/context.h"

/* Handles `request`. The caller owns the reply (reply_free); NULL: no memory. */
Craton__Reply *dispatch_request(struct node *node, struct client *client, const Craton__Request *request);

/* Time within which the client expects the reply or a heartbeat, less a tenth for its way back. */
int64_t dispatch_patience_ms(const struct node *node, const Craton__Request *request);
