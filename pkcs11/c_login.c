/* Login and logout (PKCS#11 2.40, 5.6), and PINs (5.5). A PIN is sent from the application's buffer and not stored: the library
 * keeps only the ticket that a login returns. The PIN of a context-specific login is the exception: it is kept until the key is
 * used (operations.h). */
#include "pkcs11/operation/operations.h"
#include "pkcs11/c_vendor.h"
#include "pkcs11/session/text.h"
#include "pkcs11/session/request.h"

#define PIN_SIZE_LIMIT 4096 /* bytes; the slot has its own, lower limits */
#define LABEL_SIZE 32

static ProtobufCBinaryData pin_bytes(CK_UTF8CHAR_PTR pin, CK_ULONG size)
{
	return (ProtobufCBinaryData){ size, pin };
}

static CK_RV send_login(struct session *session, Craton__Role role, ProtobufCBinaryData pin, Craton__Reply **reply)
{
	struct request request = REQUEST_INIT;
	Craton__Login body = CRATON__LOGIN__INIT;
	body.role = role;
	body.pin = pin;
	request.message.body_case = CRATON__REQUEST__BODY_LOGIN;
	request.message.login = &body;
	return request_send(session->library, &request, CRATON__REPLY__BODY_LOGIN, reply);
}

/* Opening and closing a session take the same lock. So while a login begins, no read-only session can be opened beside the SO's,
 * and the last session cannot be closed, which would leave a login without a session. */
static CK_RV begin_login(struct session *session, Craton__Role role, const Craton__Reply *reply)
{
	struct library *library = session->library;
	pthread_mutex_lock(&library->sessions_lock);
	CK_RV rv = session_is_open_locked(session) ? CKR_OK : CKR_SESSION_CLOSED;
	if (rv == CKR_OK && role == CRATON__ROLE__ROLE_SO && library->sessions_read_only)
		rv = CKR_SESSION_READ_ONLY_EXISTS;
	if (rv == CKR_OK)
		rv = login_begin(&library->login, role, &reply->login->ticket, reply->index);
	pthread_mutex_unlock(&library->sessions_lock);
	return rv;
}

static CK_RV log_in_application(struct session *session, Craton__Role role, ProtobufCBinaryData pin)
{
	struct library *library = session->library;
	Craton__Reply *reply;
	size_t count, read_only;
	CK_RV rv = login_conflict(&library->login, role);
	if (rv != CKR_OK)
		return rv;
	sessions_count(library, &count, &read_only);
	if (role == CRATON__ROLE__ROLE_SO && read_only)
		return CKR_SESSION_READ_ONLY_EXISTS;
	rv = send_login(session, role, pin, &reply);
	if (rv == CKR_OK)
		rv = begin_login(session, role, reply);
	reply_free(reply);
	return rv;
}

/* Context-specific login, needed for each use of a key with CKA_ALWAYS_AUTHENTICATE. A member checks the PIN now; the
 * operation's request then carries it again. */
static CK_RV log_in_for_operation(struct session *session, ProtobufCBinaryData pin)
{
	Craton__Reply *reply;
	if (!operations_need_login(session))
		return CKR_OPERATION_NOT_INITIALIZED;
	CK_RV rv = send_login(session, CRATON__ROLE__ROLE_USER, pin, &reply);
	if (rv == CKR_OK)
		rv = operations_store_pin(session, pin.data, pin.len);
	reply_free(reply);
	return rv;
}

static CK_RV log_in_by_type(struct session *session, CK_USER_TYPE user, CK_UTF8CHAR_PTR pin, CK_ULONG size)
{
	if (user != CKU_USER && user != CKU_SO && user != CKU_CONTEXT_SPECIFIC)
		return CKR_USER_TYPE_INVALID;
	if (!pin)
		return CKR_ARGUMENTS_BAD; /* no protected authentication path */
	if (size > PIN_SIZE_LIMIT)
		return CKR_PIN_INCORRECT;
	if (user == CKU_CONTEXT_SPECIFIC)
		return log_in_for_operation(session, pin_bytes(pin, size));
	return log_in_application(session, user == CKU_SO ? CRATON__ROLE__ROLE_SO : CRATON__ROLE__ROLE_USER, pin_bytes(pin, size));
}

CK_RV C_Login(CK_SESSION_HANDLE handle, CK_USER_TYPE user, CK_UTF8CHAR_PTR pin, CK_ULONG size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, log_in_by_type(session, user, pin, size));
}

CK_RV vendor_check_pin(CK_SESSION_HANDLE handle, CK_UTF8CHAR *pin, CK_ULONG size)
{
	struct session *session;
	Craton__Reply *reply = NULL;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	rv = !pin ? CKR_ARGUMENTS_BAD : size > PIN_SIZE_LIMIT ? CKR_PIN_INCORRECT : send_login(session, CRATON__ROLE__ROLE_USER, pin_bytes(pin, size), &reply);
	reply_free(reply);
	return session_leave(session, rv);
}

static CK_RV log_out_application(struct library *library)
{
	pthread_mutex_lock(&library->sessions_lock);
	bool was_logged_in = library_logout(library);
	pthread_mutex_unlock(&library->sessions_lock);
	sessions_wipe_pins(library);
	return was_logged_in ? CKR_OK : CKR_USER_NOT_LOGGED_IN;
}

CK_RV C_Logout(CK_SESSION_HANDLE handle)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, log_out_application(session->library));
}

/* ---- PINs */

static CK_RV send_pin_change(struct session *session, struct request *request)
{
	Craton__Reply *reply;
	CK_RV rv = request_send(session->library, request, ANY_BODY, &reply);
	reply_free(reply);
	return rv;
}

static CK_RV check_new_pin(const void *pin, CK_ULONG size)
{
	if (!pin)
		return CKR_ARGUMENTS_BAD;
	return size > PIN_SIZE_LIMIT ? CKR_PIN_LEN_RANGE : CKR_OK;
}

static CK_RV init_pin(struct session *session, CK_UTF8CHAR_PTR pin, CK_ULONG size)
{
	struct request request = REQUEST_INIT;
	Craton__InitPin body = CRATON__INIT_PIN__INIT;
	CK_RV rv = check_new_pin(pin, size);
	if (login_role(&session->library->login) != CRATON__ROLE__ROLE_SO)
		return CKR_USER_NOT_LOGGED_IN;
	if (rv != CKR_OK)
		return rv;
	body.pin = pin_bytes(pin, size);
	request.message.body_case = CRATON__REQUEST__BODY_INIT_PIN;
	request.message.init_pin = &body;
	return send_pin_change(session, &request);
}

CK_RV C_InitPIN(CK_SESSION_HANDLE handle, CK_UTF8CHAR_PTR pin, CK_ULONG size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, init_pin(session, pin, size));
}

/* "C_SetPIN modifies the PIN of the user that is currently logged in, or the CKU_USER PIN if the session is not logged in." */
static CK_RV set_pin(struct session *session, ProtobufCBinaryData old_pin, ProtobufCBinaryData new_pin)
{
	struct request request = REQUEST_INIT;
	Craton__SetPin body = CRATON__SET_PIN__INIT;
	CK_RV rv = check_new_pin(new_pin.data, new_pin.len);
	if (!session->is_writable)
		return CKR_SESSION_READ_ONLY;
	if (rv != CKR_OK || !old_pin.data)
		return rv != CKR_OK ? rv : CKR_ARGUMENTS_BAD;
	if (old_pin.len > PIN_SIZE_LIMIT)
		return CKR_PIN_INCORRECT;
	body.role = login_role(&session->library->login) == CRATON__ROLE__ROLE_SO ? CRATON__ROLE__ROLE_SO : CRATON__ROLE__ROLE_USER;
	body.old_pin = old_pin;
	body.new_pin = new_pin;
	request.message.body_case = CRATON__REQUEST__BODY_SET_PIN;
	request.message.set_pin = &body;
	return send_pin_change(session, &request);
}

CK_RV C_SetPIN(CK_SESSION_HANDLE handle, CK_UTF8CHAR_PTR old_pin, CK_ULONG old_size, CK_UTF8CHAR_PTR new_pin, CK_ULONG new_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, set_pin(session, pin_bytes(old_pin, old_size), pin_bytes(new_pin, new_size)));
}

static CK_RV init_token(struct library *library, ProtobufCBinaryData pin, char *label)
{
	struct request request = REQUEST_INIT;
	Craton__InitToken body = CRATON__INIT_TOKEN__INIT;
	Craton__Reply *reply;
	size_t count, read_only;
	sessions_count(library, &count, &read_only);
	if (count)
		return CKR_SESSION_EXISTS;
	body.so_pin = pin;
	body.label = label;
	request.message.body_case = CRATON__REQUEST__BODY_INIT_TOKEN;
	request.message.init_token = &body;
	CK_RV rv = request_send(library, &request, CRATON__REPLY__BODY_DONE, &reply);
	if (rv == CKR_OK)
		objects_forget_all(library->objects);
	reply_free(reply);
	return rv;
}

CK_RV C_InitToken(CK_SLOT_ID slot, CK_UTF8CHAR_PTR pin, CK_ULONG size, CK_UTF8CHAR_PTR label)
{
	struct library *library;
	char text[LABEL_SIZE + 1];
	CK_RV rv = slot_enter(slot, label, &library);
	if (rv != CKR_OK)
		return rv;
	if (!pin || size > PIN_SIZE_LIMIT)
		return slot_leave(library, pin ? CKR_PIN_INCORRECT : CKR_ARGUMENTS_BAD);
	text_trim(label, LABEL_SIZE, text);
	return slot_leave(library, init_token(library, pin_bytes(pin, size), text));
}
