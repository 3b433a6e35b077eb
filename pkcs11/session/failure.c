#include "pkcs11/session/failure.h"
#include "common/base/array.h"
#include "common/base/log/report.h"
#include "tools/keys/interface.h"
#include <stdio.h>

#define RV_TEXT_SIZE 32
#define FROM_TOKEN "the member or its token returned this code"
#define CODE(rv, reason) { rv, #rv, reason }

static const struct failure_code {
	CK_RV rv;
	const char *name;
	/* if a member returns the code without a fault; NULL: the code explains itself */
	const char *reason;
} codes[] = {
	CODE(CKR_GENERAL_ERROR, FROM_TOKEN),
	CODE(CKR_FUNCTION_FAILED, FROM_TOKEN),
	CODE(CKR_FUNCTION_REJECTED, FROM_TOKEN),
	CODE(CKR_DEVICE_ERROR, FROM_TOKEN),
	CODE(CKR_DEVICE_REMOVED, FROM_TOKEN),
	CODE(CKR_DEVICE_MEMORY,
	     "the token or the directory is full, or the object or result is too large"),
	CODE(CKR_HOST_MEMORY, "the member is out of memory"),
	CODE(CKR_PIN_LOCKED, "too many wrong PINs"),
	CODE(CKR_USER_NOT_LOGGED_IN, NULL),
	CODE(CKR_KEY_FUNCTION_NOT_PERMITTED, NULL),
};

static const struct failure_code *find_code(CK_RV rv)
{
	for (size_t i = 0; i < COUNT(codes); i++)
		if (codes[i].rv == rv)
			return &codes[i];
	return NULL;
}

static const char *explain_fault(Craton__Fault fault)
{
	switch (fault) {
	case CRATON__FAULT__FAULT_BEHIND:
		return "no reachable member has the latest changes";
	case CRATON__FAULT__FAULT_NO_MAJORITY:
		return "the cluster has no majority";
	case CRATON__FAULT__FAULT_UNKNOWN_OBJECT:
		return NULL;
	case CRATON__FAULT__FAULT_MALFORMED:
		return "the member does not understand the request";
	case CRATON__FAULT__FAULT_REFUSED:
		return "this client may not make the request";
	case CRATON__FAULT__FAULT_BUSY:
		return "the reachable members are busy";
	case CRATON__FAULT__FAULT_TICKET:
		return "the login was ended by a change to the slot";
	case CRATON__FAULT__FAULT_UNABLE:
		return "no reachable member's token supports the key or mechanism";
	default:
		return "no reachable member is serving";
	}
}

static const char *explain_silence(const struct request *request, enum err err)
{
	switch (err) {
	case ERR_TOO_BIG:
	case ERR_NO_MEMORY:
		return NULL;
	case ERR_TIMEOUT:
		return "no member replied in time";
	default:
		if (request->hint)
			return "no reachable member serves the resident key";
		return "no member is reachable";
	}
}

/* NULL if the code explains itself. */
static const char *explain_reply(const struct request *request, const Craton__Reply *reply)
{
	const struct failure_code *code = find_code(reply->rv);
	if (request->is_ambiguous)
		return "the member failed during a signature with a stateful key, which must not "
		       "be repeated";
	if (reply->fault != CRATON__FAULT__FAULT_NONE)
		return explain_fault(reply->fault);
	if (reply->rv == CKR_SLOT_ID_INVALID)
		return "the slot does not exist, or this client may not use it";
	if (reply->rv >= CKR_VENDOR_DEFINED && reply->rv != CKR_CRATON_NAME_TAKEN &&
	    reply->rv != CKR_CRATON_ID_TAKEN)
		return FROM_TOKEN;
	return code ? code->reason : NULL;
}

void failure_report(const char *client, const struct request *request, enum err err,
                    const Craton__Reply *reply, CK_RV rv)
{
	const ProtobufCFieldDescriptor *body = protobuf_c_message_descriptor_get_field(
		&craton__request__descriptor, request->message.body_case);
	const struct failure_code *code = find_code(rv);
	const char *reason = reply ? explain_reply(request, reply) : explain_silence(request, err);
	const char *member = reply && request->failed_at[0] ? request->failed_at : "none";
	const char *detail = reply ? reply->complaint : "";

	char number[RV_TEXT_SIZE], cause[256];
	snprintf(number, sizeof number, "0x%lx", rv);

	if (!reason || request->is_look) {
		log_debug("pkcs11", "request ended with an error request=%s rv=%s member=%s",
		          body->name, code ? code->name : number, member);
		return;
	}

	char section[80] = "";
	if (client)
		snprintf(section, sizeof section, "[client %s]: ", client);

	snprintf(cause, sizeof cause, "%s%s %s", section, number, reason);
	report_line(
		LOG_ERROR_LINE, "pkcs11", cause,
		"request failed request=%s slot=%u rv=%s member=%s reason=\"%s%s%s%s\" do=\"run "
		"craton doctor\"",
		body->name, request->message.slot, code ? code->name : number, member, section,
		reason, detail[0] ? ": " : "", detail);
}

CK_RV failure_reject_reply(const char *reason)
{
	report_line(LOG_ERROR_LINE, "pkcs11", NULL,
	            "reply rejected rv=CKR_DEVICE_ERROR reason=\"%s\"", reason);
	return CKR_DEVICE_ERROR;
}

CK_RV failure_reject_length(void)
{
	return failure_reject_reply("the token's result has the wrong length");
}
