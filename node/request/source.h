/* A request as the source of an event, for the audit trail (store/audit.h). */
#pragma once
#include "common/audit/record.h"
#include "node/request/context.h"
#include "store/events.pb-c.h"

struct request_source {
	Craton__EventSource message;
	struct audit_detail detail;
};

/* Returns &out->message, which is valid as long as `out` and the context are. */
Craton__EventSource *source_describe(const struct context *context, struct request_source *out);
/* The same for `craton cluster choose`, whose event holds only the result. */
Craton__EventSource *source_describe_choice(const struct context *context,
                                            struct request_source *out);
