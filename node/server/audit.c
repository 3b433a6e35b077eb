#include "node/server/dispatch.h"
#include "backend/token/answer.h"
#include "node/request/audit.h"

/* Returns the result for the request's log line. It is AUDIT_UNKNOWN if the handler failed for lack
 * of a majority, a token, a peer or memory, because it may have made its change before that. */
static enum audit_result classify_reply(const Craton__Reply *reply)
{
	switch (reply->fault) {
	case CRATON__FAULT__FAULT_NONE:
		if (reply->rv == CKR_OK)
			return AUDIT_OK;
		return reply->rv == CKR_HOST_MEMORY ? AUDIT_UNKNOWN : AUDIT_REFUSED;
	case CRATON__FAULT__FAULT_NO_MAJORITY:
	case CRATON__FAULT__FAULT_NOT_SERVING:
		return AUDIT_UNKNOWN;
	default:
		return AUDIT_REFUSED;
	}
}

static void log_result(struct context *context, auditor *log_request,
                       const struct audit_target *target, enum audit_result result)
{
	const Craton__Reply *reply = context->reply;
	struct answer_text rv = answer_name(reply->rv);
	struct audit audit = { .node = context->node,
		               .client = context->client,
		               .request = context->request,
		               .reply = reply,
		               .target = target,
		               .result = result };
	audit.reason = reply->fault == CRATON__FAULT__FAULT_NONE ? rv.text : reply->complaint;
	audit_format_hex(audit.request_id, sizeof audit.request_id, &context->request->request_id);

	log_request(&audit);
}

void audit_answer(struct context *context, request_handler *handler, auditor *log_request)
{
	struct audit_target target;
	if (log_request != NOT_AUDITED)
		audit_target_read(context, &target);

	context->reply->rv = token_failure_run(context, handler);

	if (log_request != NOT_AUDITED)
		log_result(context, log_request, &target, classify_reply(context->reply));
}

void audit_refusal(struct context *context, auditor *log_request)
{
	struct audit_target target;
	if (log_request == NOT_AUDITED)
		return;

	audit_target_read(context, &target);
	log_result(context, log_request, &target, AUDIT_REFUSED);
}
