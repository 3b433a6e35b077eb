/* Message-based signing and verification (PKCS#11 3.0, 5.14 and 5.16), with any signature mechanism. The mechanism's parameter
 * is given once, to C_MessageSignInit or C_MessageVerifyInit. */
#include "pkcs11/session/request.h"
#include "pkcs11/operation/message.h"

#define SIGN CRATON__CRYPT_KIND__SIGN
#define VERIFY CRATON__CRYPT_KIND__VERIFY

/* A message that is signed or verified has no parameter of its own. */
static CK_RV check_parameter(CK_RV rv, CK_ULONG parameter_size)
{
	return rv == CKR_OK && parameter_size ? CKR_MECHANISM_PARAM_INVALID : rv;
}

/* The operation keeps a signature that does not fit into the output buffer, and returns it to the next call with the same data. */
static CK_RV sign_whole_message(struct session *session, CK_ULONG parameter_size, struct bytes data, CK_BYTE_PTR signature,
                                CK_ULONG_PTR size)
{
	struct message_process *message;
	CK_RV rv = check_parameter(message_enter(session, SIGN, false, !signature, &message), parameter_size);
	if (rv != CKR_OK)
		return rv;
	if (!size || check_bytes(data.data, data.size) != CKR_OK)
		return message_end_current(message, CKR_ARGUMENTS_BAD);
	if (!message->operation.is_active)
		rv = message_start(session, message, mechanism_copy(message->mechanism));
	return rv == CKR_OK ? operation_finish(session, &message->operation, data, signature, size) : rv;
}

static CK_RV begin_message(struct session *session, Craton__CryptKind kind, CK_ULONG parameter_size)
{
	struct message_process *message;
	CK_RV rv = check_parameter(message_find(session, kind, false, &message), parameter_size);
	if (rv == CKR_OK)
		rv = message_start(session, message, mechanism_copy(message->mechanism));
	if (rv == CKR_OK)
		message->is_in_parts = true;
	return rv;
}

/* After a length query or CKR_BUFFER_TOO_SMALL the application passes the last part again. It is added only once. */
static CK_RV sign_last_part(struct session *session, struct message_process *message, struct bytes part, CK_BYTE_PTR signature, CK_ULONG_PTR size)
{
	struct operation *operation = &message->operation;
	CK_RV rv = message->has_last ? CKR_OK : operation_add_part(session, operation, part);
	message->has_last = true;
	if (rv == CKR_OK)
		rv = operation_finish(session, operation, operation_parts(operation), signature, size);
	return operation->is_active ? rv : message_end_current(message, rv);
}

static CK_RV sign_next_part(struct session *session, CK_ULONG parameter_size, struct bytes part, CK_BYTE_PTR signature, CK_ULONG_PTR size)
{
	struct message_process *message;
	CK_RV rv = message_enter(session, SIGN, true, size && !signature, &message);
	if (rv != CKR_OK)
		return rv;
	rv = check_parameter(check_bytes(part.data, part.size), parameter_size);
	if (rv == CKR_OK && size)
		return sign_last_part(session, message, part, signature, size);
	if (rv == CKR_OK)
		rv = operation_add_part(session, &message->operation, part);
	message->has_last = false;
	return rv == CKR_OK ? CKR_OK : message_end_current(message, rv);
}

static CK_RV verify_whole_message(struct session *session, CK_ULONG parameter_size, struct bytes data, struct bytes signature)
{
	struct message_process *message;
	CK_RV rv = check_parameter(message_enter(session, VERIFY, false, false, &message), parameter_size);
	if (rv != CKR_OK)
		return rv;
	if (check_bytes(data.data, data.size) != CKR_OK || check_bytes(signature.data, signature.size) != CKR_OK)
		return message_end_current(message, CKR_ARGUMENTS_BAD);
	rv = message_start(session, message, mechanism_copy(message->mechanism));
	if (rv == CKR_OK)
		rv = operation_verify(session, &message->operation, data, signature);
	return message_end_current(message, rv);
}

/* "The pSignature argument is set to NULL if there is more data part to follow". */
static CK_RV verify_next_part(struct session *session, CK_ULONG parameter_size, struct bytes part, struct bytes signature)
{
	struct message_process *message;
	CK_RV rv = message_enter(session, VERIFY, true, false, &message);
	if (rv != CKR_OK)
		return rv;
	rv = check_parameter(CKR_OK, parameter_size);
	if (rv == CKR_OK && (check_bytes(part.data, part.size) != CKR_OK || check_bytes(signature.data, signature.size) != CKR_OK))
		rv = CKR_ARGUMENTS_BAD;
	if (rv == CKR_OK)
		rv = operation_add_part(session, &message->operation, part);
	if (rv == CKR_OK && !signature.data)
		return CKR_OK;
	if (rv == CKR_OK)
		rv = operation_verify(session, &message->operation, operation_parts(&message->operation), signature);
	return message_end_current(message, rv);
}

/* ---- functions of the standard */

CK_RV C_MessageSignInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
	return message_init(handle, SIGN, mechanism, key);
}

CK_RV C_MessageVerifyInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
	return message_init(handle, VERIFY, mechanism, key);
}

CK_RV C_SignMessage(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size, CK_BYTE_PTR data, CK_ULONG data_size,
                    CK_BYTE_PTR signature, CK_ULONG_PTR signature_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	(void)parameter;
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, sign_whole_message(session, parameter_size, (struct bytes){ data, data_size }, signature,
	                                                 signature_size));
}

CK_RV C_VerifyMessage(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size, CK_BYTE_PTR data, CK_ULONG data_size,
                      CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	struct session *session;
	struct bytes data_bytes = { data, data_size }, signature_bytes = { signature, signature_size };
	CK_RV rv = session_enter(handle, &session);
	(void)parameter;
	return rv == CKR_OK ? session_leave(session, verify_whole_message(session, parameter_size, data_bytes, signature_bytes)) : rv;
}

CK_RV C_SignMessageBegin(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	(void)parameter;
	return rv == CKR_OK ? session_leave(session, begin_message(session, SIGN, parameter_size)) : rv;
}

CK_RV C_VerifyMessageBegin(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	(void)parameter;
	return rv == CKR_OK ? session_leave(session, begin_message(session, VERIFY, parameter_size)) : rv;
}

CK_RV C_SignMessageNext(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size, CK_BYTE_PTR data, CK_ULONG data_size,
                        CK_BYTE_PTR signature, CK_ULONG_PTR signature_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	(void)parameter;
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, sign_next_part(session, parameter_size, (struct bytes){ data, data_size }, signature,
	                                             signature_size));
}

CK_RV C_VerifyMessageNext(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size, CK_BYTE_PTR data,
                          CK_ULONG data_size, CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	struct session *session;
	struct bytes part = { data, data_size }, signature_bytes = { signature, signature_size };
	CK_RV rv = session_enter(handle, &session);
	(void)parameter;
	return rv == CKR_OK ? session_leave(session, verify_next_part(session, parameter_size, part, signature_bytes)) : rv;
}

CK_RV C_MessageSignFinal(CK_SESSION_HANDLE handle)
{
	return message_final(handle, SIGN);
}

CK_RV C_MessageVerifyFinal(CK_SESSION_HANDLE handle)
{
	return message_final(handle, VERIFY);
}
