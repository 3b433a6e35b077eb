/* Describes the request that causes an event, so that the audit trail can record who made the
 * change (store/audit.h). */
#pragma once
#include "common/audit/record.h"
#include "node/request/context.h"
#include "store/events.pb-c.h"

/* An event's source, together with the storage for the text to which message.detail points. */
struct request_source {
	Craton__EventSource message;
	struct audit_detail detail;
	char kmip_client[AUDIT_CLAIM_NAME_MAX + 1];
};

/* Fills `out` with the request's client, origin and program, and with this node's name. Returns
 * &out->message, for use as Event.source. It is valid as long as `out` and `context` are. */
Craton__EventSource *source_describe(const struct context *context, struct request_source *out);

/* Works like source_describe, for `craton cluster choose`. It also records the chosen member and
 * the subject of the choice, because that command's event holds only the result. */
Craton__EventSource *source_describe_choice(const struct context *context,
                                            struct request_source *out);

/* Copies the name of the KMIP client that the request claims to `out`, and returns `out`. The name
 * is empty if there is no claim, or if the user is not logged in. A longer name is cut. */
char *source_read_claim(const struct context *context, char out[AUDIT_CLAIM_NAME_MAX + 1]);
