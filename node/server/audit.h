/* Runs a request's handler, and then its log function with the result (node/request/audit.h). */
#pragma once
#include "node/request/context.h"

/* Answers the request with `handler`, sets the reply's rv, and logs it. */
void audit_answer(struct context *context, request_handler *handler, auditor *log_request);
/* Logs a request that was refused before its handler. */
void audit_refusal(struct context *context, auditor *log_request);
