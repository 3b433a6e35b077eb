/* Signing and verifying signatures and MACs (PKCS#11 2.40, 5.11 and 5.13; 3.2, 5.15). */
#include "pkcs11/operation/operation.h"
#include "pkcs11/session/request.h"

static CK_RV run_whole(CK_SESSION_HANDLE handle, Craton__CryptKind kind, struct bytes data,
                       CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	struct session *session;
	struct operation *operation;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	rv = operation_enter_whole(session, kind, data, out, size, &operation);
	if (rv == CKR_OK)
		rv = operation_finish(session, operation, data, out, size);
	return session_leave(session, rv);
}

CK_RV C_SignInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
	return operation_init(handle, CRATON__CRYPT_KIND__SIGN, mechanism, key);
}

/* "A call to C_Sign always terminates the active signing operation unless it returns
 * CKR_BUFFER_TOO_SMALL or is a successful call … to determine the length". */
CK_RV C_Sign(CK_SESSION_HANDLE handle, CK_BYTE_PTR data, CK_ULONG data_size, CK_BYTE_PTR signature,
             CK_ULONG_PTR size)
{
	return run_whole(handle, CRATON__CRYPT_KIND__SIGN, (struct bytes){ data, data_size },
	                 signature, size);
}

CK_RV C_SignUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	struct operation *operation;
	rv = operation_enter(session, CRATON__CRYPT_KIND__SIGN, false, &operation);
	if (rv == CKR_OK)
		rv = operation_add_part(session, operation, (struct bytes){ part, part_size });
	return session_leave(session, rv);
}

static CK_RV sign_final(struct session *session, CK_BYTE_PTR signature, CK_ULONG_PTR size)
{
	struct operation *operation;
	CK_RV rv = operation_enter(session, CRATON__CRYPT_KIND__SIGN, !signature, &operation);
	if (rv != CKR_OK)
		return rv;
	if (!size)
		return operation_end_with(operation, CKR_ARGUMENTS_BAD);

	operation_begin_parts(operation);
	return operation_finish(session, operation, operation_parts(operation), signature, size);
}

CK_RV C_SignFinal(CK_SESSION_HANDLE handle, CK_BYTE_PTR signature, CK_ULONG_PTR size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	return session_leave(session, sign_final(session, signature, size));
}

/* ---- signing with data recovery: the signature contains the data */

CK_RV C_SignRecoverInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
	return operation_init(handle, CRATON__CRYPT_KIND__SIGN_RECOVER, mechanism, key);
}

CK_RV C_SignRecover(CK_SESSION_HANDLE handle, CK_BYTE_PTR data, CK_ULONG data_size,
                    CK_BYTE_PTR signature, CK_ULONG_PTR size)
{
	return run_whole(handle, CRATON__CRYPT_KIND__SIGN_RECOVER,
	                 (struct bytes){ data, data_size }, signature, size);
}

/* ---- verifying */

CK_RV C_VerifyInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
	return operation_init(handle, CRATON__CRYPT_KIND__VERIFY, mechanism, key);
}

/* A session has one verification. The functions of C_VerifyInit and of C_VerifySignatureInit leave
 * each other's operation as it is. */
static CK_RV enter_verification(struct session *session, bool has_signature,
                                struct operation **operation)
{
	const struct operation *active = operation_find(session, CRATON__CRYPT_KIND__VERIFY);
	if (active && (active->signature != NULL) != has_signature)
		return CKR_OPERATION_NOT_INITIALIZED;
	return operation_enter(session, CRATON__CRYPT_KIND__VERIFY, false, operation);
}

static CK_RV update_verification(CK_SESSION_HANDLE handle, bool has_signature, struct bytes part)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	struct operation *operation;
	rv = enter_verification(session, has_signature, &operation);
	if (rv == CKR_OK)
		rv = operation_add_part(session, operation, part);
	return session_leave(session, rv);
}

/* "A call to C_Verify always terminates the active verification operation." If `given` is NULL, the
 * operation already has the signature. */
static CK_RV verify_signature(struct session *session, struct bytes data, const struct bytes *given,
                              bool is_final)
{
	struct operation *operation;
	CK_RV rv = enter_verification(session, !given, &operation);
	if (rv != CKR_OK)
		return rv;

	struct bytes signature = { operation->signature, operation->signature_size };
	if (given)
		signature = *given;

	if (operation->has_parts && !is_final)
		return operation_end_with(operation, CKR_OPERATION_NOT_INITIALIZED);
	if (check_bytes(data.data, data.size) != CKR_OK ||
	    check_bytes(signature.data, signature.size) != CKR_OK)
		return operation_end_with(operation, CKR_ARGUMENTS_BAD);

	if (is_final) {
		operation_begin_parts(operation);
		data = operation_parts(operation);
	}
	return operation_verify(session, operation, data, signature);
}

static CK_RV run_verification(CK_SESSION_HANDLE handle, struct bytes data,
                              const struct bytes *given, bool is_final)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	rv = verify_signature(session, data, given, is_final);
	return session_leave(session, rv);
}

CK_RV C_Verify(CK_SESSION_HANDLE handle, CK_BYTE_PTR data, CK_ULONG data_size,
               CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	return run_verification(handle, (struct bytes){ data, data_size },
	                        &(struct bytes){ signature, signature_size }, false);
}

CK_RV C_VerifyUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size)
{
	return update_verification(handle, false, (struct bytes){ part, part_size });
}

CK_RV C_VerifyFinal(CK_SESSION_HANDLE handle, CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	return run_verification(handle, (struct bytes){ NULL, 0 },
	                        &(struct bytes){ signature, signature_size }, true);
}

/* ---- verifying with the signature before the data. The library keeps the signature, so members
 * and tokens need not know these functions. */

static CK_RV begin_with_signature(struct session *session, const CK_MECHANISM *mechanism,
                                  CK_OBJECT_HANDLE key, struct bytes signature)
{
	CK_RV rv = operation_begin(session, CRATON__CRYPT_KIND__VERIFY, mechanism, key);
	if (rv != CKR_OK || !mechanism)
		return rv;

	struct operation *operation = operation_find(session, CRATON__CRYPT_KIND__VERIFY);
	rv = operation_keep_signature(operation, signature);
	if (rv != CKR_OK)
		return operation_end_with(operation, rv);
	return CKR_OK;
}

CK_RV C_VerifySignatureInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                            CK_OBJECT_HANDLE key, CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	rv = begin_with_signature(session, mechanism, key,
	                          (struct bytes){ signature, signature_size });
	return session_leave(session, rv);
}

CK_RV C_VerifySignature(CK_SESSION_HANDLE handle, CK_BYTE_PTR data, CK_ULONG data_size)
{
	return run_verification(handle, (struct bytes){ data, data_size }, NULL, false);
}

CK_RV C_VerifySignatureUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size)
{
	return update_verification(handle, true, (struct bytes){ part, part_size });
}

CK_RV C_VerifySignatureFinal(CK_SESSION_HANDLE handle)
{
	return run_verification(handle, (struct bytes){ NULL, 0 }, NULL, true);
}

/* ---- verifying with data recovery: the output is the signed data */

CK_RV C_VerifyRecoverInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                          CK_OBJECT_HANDLE key)
{
	return operation_init(handle, CRATON__CRYPT_KIND__VERIFY_RECOVER, mechanism, key);
}

/* "A call to C_VerifyRecover always terminates the active verification operation unless it returns
 * CKR_BUFFER_TOO_SMALL or is a successful call … to determine the length". */
CK_RV C_VerifyRecover(CK_SESSION_HANDLE handle, CK_BYTE_PTR signature, CK_ULONG signature_size,
                      CK_BYTE_PTR data, CK_ULONG_PTR size)
{
	return run_whole(handle, CRATON__CRYPT_KIND__VERIFY_RECOVER,
	                 (struct bytes){ signature, signature_size }, data, size);
}
