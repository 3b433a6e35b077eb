/* Session management (PKCS#11 2.40 and 3.0, 5.6): functions that take a session, except C_Login and
 * C_Logout (c_login.c). */
#include "pkcs11/operation/operations.h"
#include "common/base/array.h"
#include "pkcs11/session/gate.h"

CK_RV C_CloseSession(CK_SESSION_HANDLE session)
{
	struct library *library;
	CK_RV rv = gate_enter_session(session, &library);
	if (rv != CKR_OK)
		return rv;
	rv = session_close(library, session);
	gate_leave_slot(library);
	return rv;
}

static CK_STATE session_state(const struct session *session)
{
	switch (login_role(&session->library->login)) {
	case CRATON__ROLE__ROLE_SO:
		return CKS_RW_SO_FUNCTIONS;
	case CRATON__ROLE__ROLE_USER:
		return session->is_writable ? CKS_RW_USER_FUNCTIONS : CKS_RO_USER_FUNCTIONS;
	default:
		return session->is_writable ? CKS_RW_PUBLIC_SESSION : CKS_RO_PUBLIC_SESSION;
	}
}

static CK_RV fill_session_info(const struct session *session, CK_SESSION_INFO *info)
{
	if (!info)
		return CKR_ARGUMENTS_BAD;
	*info = (CK_SESSION_INFO){
		.slotID = slot_set_get_id(session->library),
		.state = session_state(session),
		.flags = CKF_SERIAL_SESSION | (session->is_writable ? CKF_RW_SESSION : 0),
	};
	return CKR_OK;
}

CK_RV C_GetSessionInfo(CK_SESSION_HANDLE handle, CK_SESSION_INFO_PTR info)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, fill_session_info(session, info));
}

/* ---- added by 3.0: C_LoginUser and C_SessionCancel */

/* The SO and the user of a slot have no names, so only an empty name is valid. The call is then the
 * same as C_Login. */
CK_RV C_LoginUser(CK_SESSION_HANDLE handle, CK_USER_TYPE type, CK_UTF8CHAR_PTR pin,
                  CK_ULONG pin_size, CK_UTF8CHAR_PTR name, CK_ULONG name_size)
{
	struct session *session;
	(void)name;
	if (!name_size)
		return C_Login(handle, type, pin, pin_size);
	CK_RV rv = session_enter(handle, &session);
	return rv == CKR_OK ? session_leave(session, CKR_ARGUMENTS_BAD) : rv;
}

static const struct {
	CK_FLAGS session_flag, message_flag;
	Craton__CryptKind kind;
} kinds[] = {
	{ CKF_SIGN, CKF_MESSAGE_SIGN, CRATON__CRYPT_KIND__SIGN },
	{ CKF_VERIFY, CKF_MESSAGE_VERIFY, CRATON__CRYPT_KIND__VERIFY },
	{ CKF_ENCRYPT, CKF_MESSAGE_ENCRYPT, CRATON__CRYPT_KIND__ENCRYPT },
	{ CKF_DECRYPT, CKF_MESSAGE_DECRYPT, CRATON__CRYPT_KIND__DECRYPT },
	{ CKF_SIGN_RECOVER, 0, CRATON__CRYPT_KIND__SIGN_RECOVER },
	{ CKF_VERIFY_RECOVER, 0, CRATON__CRYPT_KIND__VERIFY_RECOVER },
};

/* "If a flag is set for an operation that has not been initialized in the session, the operation
 * flag will be ignored". */
static void cancel_operations(struct session *session, CK_FLAGS flags)
{
	for (size_t i = 0; i < COUNT(kinds); i++) {
		if (flags & kinds[i].session_flag)
			operation_end(&session->operations->crypt[kinds[i].kind]);
		if (flags & kinds[i].message_flag)
			message_end(session, kinds[i].kind);
	}
	if (flags & CKF_DIGEST)
		digest_end(&session->operations->digest, CKR_OK);
	if (flags & CKF_FIND_OBJECTS) {
		search_destroy(session->operations->search);
		session->operations->search = NULL;
	}
}

CK_RV C_SessionCancel(CK_SESSION_HANDLE handle, CK_FLAGS flags)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	cancel_operations(session, flags);
	return session_leave(session, CKR_OK);
}

/* ---- added by 3.2: validation flags and asynchronous calls */

/* The slot has no validation object (CKO_VALIDATION), so no flag is ever set. */
CK_RV C_GetSessionValidationFlags(CK_SESSION_HANDLE handle, CK_SESSION_VALIDATION_FLAGS_TYPE type,
                                  CK_FLAGS *flags)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!flags || type != CKS_LAST_VALIDATION_OK)
		return session_leave(session, CKR_ARGUMENTS_BAD);
	*flags = 0;
	return session_leave(session, CKR_OK);
}

/* The token lacks CKF_ASYNC_SESSION_SUPPORTED: no call returns CKR_PENDING. */
static CK_RV refuse_async(CK_SESSION_HANDLE handle)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	return rv == CKR_OK ? session_leave(session, CKR_FUNCTION_NOT_SUPPORTED) : rv;
}

CK_RV C_AsyncComplete(CK_SESSION_HANDLE handle, CK_UTF8CHAR_PTR function, CK_ASYNC_DATA_PTR result)
{
	(void)function, (void)result;
	return refuse_async(handle);
}

CK_RV C_AsyncGetID(CK_SESSION_HANDLE handle, CK_UTF8CHAR_PTR function, CK_ULONG_PTR id)
{
	(void)function, (void)id;
	return refuse_async(handle);
}

CK_RV C_AsyncJoin(CK_SESSION_HANDLE handle, CK_UTF8CHAR_PTR function, CK_ULONG id, CK_BYTE_PTR data,
                  CK_ULONG data_size)
{
	(void)function, (void)id, (void)data, (void)data_size;
	return refuse_async(handle);
}

/* ---- saved operations */

CK_RV C_GetOperationState(CK_SESSION_HANDLE handle, CK_BYTE_PTR state, CK_ULONG_PTR size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, state_save(session, state, size));
}

CK_RV C_SetOperationState(CK_SESSION_HANDLE handle, CK_BYTE_PTR state, CK_ULONG size,
                          CK_OBJECT_HANDLE encryption_key, CK_OBJECT_HANDLE authentication_key)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(
		session, state_restore(session, state, size, encryption_key, authentication_key));
}
