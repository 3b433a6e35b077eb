#include "node/request/context.h"
#include "backend/token/answer.h"
#include "node/request/budget.h"
#include "node/request/contact.h"
#include "store/cluster/certificates.h"
#include "common/messages/bytes.h"
#include "common/wire/transport/revoked_keys.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

CK_RV context_fail(struct context *context, Craton__Fault fault, const char *format, ...)
{
	char text[512];
	va_list args;
	if (context->reply->fault != CRATON__FAULT__FAULT_NONE)
		return CKR_FUNCTION_FAILED;

	va_start(args, format);
	vsnprintf(text, sizeof text, format, args);
	va_end(args);

	context->reply->fault = fault;
	char *complaint = strdup(text);
	if (complaint)
		context->reply->complaint = complaint;
	return CKR_FUNCTION_FAILED;
}

void context_clear_fault(struct context *context)
{
	Craton__Reply *reply = context->reply;
	if (reply->complaint != protobuf_c_empty_string)
		free(reply->complaint);
	reply->complaint = (char *)(uintptr_t)protobuf_c_empty_string;
	reply->fault = CRATON__FAULT__FAULT_NONE;
}

CK_RV context_fail_err(struct context *context, enum err err, const char *doing)
{
	switch (err) {
	case ERR_OK:
		return CKR_OK;
	case ERR_NO_MEMORY:
		return CKR_HOST_MEMORY;
	case ERR_TOO_BIG:
		return CKR_DEVICE_MEMORY;
	case ERR_TIMEOUT:
		return context_fail(context, CRATON__FAULT__FAULT_NO_MAJORITY,
		                    "%s: no majority of the nodes answered in time", doing);
	case ERR_MALFORMED:
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "%s: the request is malformed", doing);
	case ERR_REFUSED:
		return context_fail(context, CRATON__FAULT__FAULT_REFUSED, "%s: not allowed",
		                    doing);
	case ERR_BEHIND:
		return context_fail(context, CRATON__FAULT__FAULT_BEHIND,
		                    "%s: this node has not caught up yet", doing);
	case ERR_BUSY:
		return context_fail(context, CRATON__FAULT__FAULT_BUSY, "%s: a limit is reached",
		                    doing);
	default:
		return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "%s: %s", doing,
		                    err_name(err));
	}
}

CK_RV context_check_rv(struct context *context, CK_RV rv)
{
	if (rv == CKR_OK || context->reply->fault != CRATON__FAULT__FAULT_NONE)
		return rv;

	enum answer_class class = answer_classify(rv);
	if (class != ANSWER_CALL && class != ANSWER_MEMORY)
		return token_failure_doubt(context, rv);
	if (class == ANSWER_CALL && !token_failure_passes_test(context))
		return token_failure_doubt(context, rv);

	context->failure.is_refused = true;
	return rv;
}

CK_RV context_check_opened(struct context *context, CK_RV rv)
{
	rv = context_check_rv(context, rv);
	enum answer_class class = answer_classify(rv);
	bool is_lasting = class == ANSWER_CALL || class == ANSWER_AMBIGUOUS ||
	                  class == ANSWER_VENDOR;
	if (rv == CKR_OK || !is_lasting || context->reply->fault != CRATON__FAULT__FAULT_NONE)
		return rv;

	return context_fail(context, CRATON__FAULT__FAULT_UNABLE,
	                    "the node's token can't open the key: %s", answer_describe(rv).text);
}

CK_RV context_check_sealed(struct context *context, CK_RV rv)
{
	if (rv == CKR_FUNCTION_NOT_SUPPORTED)
		return context_fail(context, CRATON__FAULT__FAULT_UNABLE,
		                    "the node's token does not take this key or value");
	return context_check_rv(context, rv);
}

CK_RV context_claim_memory(struct context *context, size_t size)
{
	if (budget_extend(context->client->claim, size))
		return CKR_OK;
	return context_fail(
		context, CRATON__FAULT__FAULT_BUSY,
		"the node's memory for large messages is in use; raise [limits] frame_memory");
}

enum err context_catch_up(struct context *context, int64_t ms)
{
	uint64_t index;
	deadline_ms deadline = contact_begin_wait(context, context->deadline);
	deadline_ms until = deadline_in(ms);

	enum err err = consensus_barrier(context->node->consensus,
	                                 until < deadline ? until : deadline, &index);
	contact_end_wait(context, err);
	return err;
}

bool context_has_role(const struct context *context, Craton__Role role)
{
	return context->asker.role == role;
}

CK_RV context_set_done(struct context *context)
{
	return REPLY_BODY(context->reply, DONE, done) ? CKR_OK : CKR_HOST_MEMORY;
}

bool reply_add_revoked_keys(struct node *node, Craton__Reply *reply)
{
	struct buf keys;
	if (!directory_revocations(node->directory))
		return true;

	buf_init(&keys, (size_t)REVOKED_KEYS_MAX * SHA256_SIZE);
	enum err err = directory_setting(node->directory, SETTING_REVOKED_NODE_KEYS, &keys);
	bool is_done = err == ERR_NOT_FOUND;
	if (err == ERR_OK)
		is_done = wire_set_bytes(&reply->revoked_keys, keys.data, keys.size);

	buf_finish(&keys);
	return is_done;
}
