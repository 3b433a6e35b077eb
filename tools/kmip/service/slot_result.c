/* Translates the library's PKCS#11 return codes. An error becomes either a retry of the attempt, or
 * a KMIP Result Reason with a message for the client. */
#include "common/base/log/log.h"
#include "tools/kmip/service/service_private.h"
#include "tools/loader/loader.h"

struct complaint slot_explain_code(CK_RV rv)
{
	struct complaint words = { "" };
	(void)key_explain(rv, &words, "slot"); /* only the text is needed */
	return words;
}

enum reason slot_check_read(struct batch_item *call, CK_RV rv)
{
	if (rv != CKR_USER_NOT_LOGGED_IN)
		watchdog_note_result(call->session, rv);
	return rv == CKR_OK ? REASON_NONE : REASON_RETRY;
}

/* The library has the unique id from its search, so this sends no request. */
enum reason slot_fail_object(struct batch_item *call, CK_OBJECT_HANDLE handle, CK_RV rv)
{
	char id[ID_TEXT_SIZE] = "";
	CK_ATTRIBUTE wanted = { CKA_UNIQUE_ID, id, sizeof id - 1 };
	if (key_slot_read(&call->session->slot, handle, &wanted, 1) == CKR_OK)
		watchdog_note_object(call->session, id);

	return slot_check_read(call, rv);
}

enum reason slot_check_result(struct batch_item *call, CK_RV rv)
{
	switch (rv) {
	case CKR_OK:
	case CKR_DEVICE_ERROR:
	case CKR_DEVICE_REMOVED:
	case CKR_TOKEN_NOT_PRESENT:
	case CKR_SLOT_ID_INVALID:
	case CKR_FUNCTION_FAILED:
	case CKR_HOST_MEMORY:
	case CKR_SESSION_HANDLE_INVALID:
	case CKR_SESSION_CLOSED:
	case CKR_CRYPTOKI_NOT_INITIALIZED:
		return slot_check_read(call, rv);
	case CKR_USER_NOT_LOGGED_IN:
	case CKR_OBJECT_HANDLE_INVALID:
	case CKR_KEY_HANDLE_INVALID:
		return REASON_RETRY;
	case CKR_CRATON_ID_TAKEN:
		return call_fail(call, REASON_OBJECT_ALREADY_EXISTS,
		                 "another object has this identifier");
	case CKR_DEVICE_MEMORY:
		return call_fail(
			call, REASON_GENERAL_FAILURE,
			"the slot's quota, a node's disk or a token is full; see `craton status`");
	case CKR_SESSION_READ_ONLY:
	case CKR_ACTION_PROHIBITED:
	case CKR_KEY_FUNCTION_NOT_PERMITTED:
		return call_fail(
			call, REASON_PERMISSION_DENIED,
			"the object, or this server's rights in the slot, do not allow that");
	case CKR_MECHANISM_INVALID:
	case CKR_MECHANISM_PARAM_INVALID:
	case CKR_KEY_SIZE_RANGE:
	case CKR_ATTRIBUTE_VALUE_INVALID:
		return call_fail(
			call, REASON_FEATURE_NOT_SUPPORTED,
			"the cluster's tokens do not support this algorithm with these parameters");
	case CKR_ENCRYPTED_DATA_INVALID:
	case CKR_AEAD_DECRYPT_FAILED:
		return call_fail(call, REASON_CRYPTOGRAPHIC_FAILURE,
		                 "the data was changed, or encrypted with another key");
	case CKR_DATA_LEN_RANGE:
	case CKR_ENCRYPTED_DATA_LEN_RANGE:
		return call_fail(call, REASON_CRYPTOGRAPHIC_FAILURE,
		                 "the length of the data does not fit the mode");
	default:
		if (seldom_may_tell(&call->session->service->refusal_lines, &(unsigned){ 0 }))
			log_warn("kmip", "request refused by the slot reason=\"%s\"",
			         slot_explain_code(rv).text);
		return call_fail(
			call, REASON_GENERAL_FAILURE,
			"the slot has refused the request; the server's log has the reason");
	}
}
