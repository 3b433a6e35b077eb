/* Message-based encryption and decryption (PKCS#11 3.0, 5.9 and 5.11). A member processes each
 * message as one single-part operation, so a message in parts has no output before its last part.
 * The application passes the tag separately; in the member's operation it follows the cipher
 * text. */
#include "pkcs11/operation/message.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/request.h"
#include "common/base/secret.h"
#include <stdlib.h>
#include <string.h>

#define ENCRYPT CRATON__CRYPT_KIND__ENCRYPT
#define DECRYPT CRATON__CRYPT_KIND__DECRYPT

/* Generates the IV if the parameter says so. `data_size` is SIZE_MAX for a message in parts. */
static CK_RV start_message(struct session *session, struct message_process *message,
                           const struct message_parameter *parameter, struct bytes aad,
                           size_t data_size)
{
	Craton__Mechanism *mechanism = NULL;
	size_t declared_size = parameter->data_size;
	if (declared_size != SIZE_MAX && data_size != SIZE_MAX && declared_size != data_size)
		return CKR_MECHANISM_PARAM_INVALID;
	CK_RV rv = message->kind == ENCRYPT ? message_make_iv(session, message, parameter) : CKR_OK;
	if (rv == CKR_OK)
		rv = message_mechanism(message, parameter, aad,
		                       data_size == SIZE_MAX ? declared_size : data_size,
		                       &mechanism);
	return rv == CKR_OK ? message_start(session, message, mechanism) : rv;
}

static CK_RV encrypt_message(struct session *session, struct message_process *message,
                             const struct message_parameter *parameter, struct bytes plain,
                             CK_BYTE_PTR out)
{
	CK_ULONG size = plain.size + parameter->tag_size;
	CK_BYTE_PTR with_tag = malloc(size + 1);
	if (!with_tag)
		return CKR_HOST_MEMORY;
	message->operation.iv = (struct iv_place){ parameter->iv, parameter->iv_size };
	CK_RV rv = operation_finish(session, &message->operation, plain, with_tag, &size);
	if (rv == CKR_OK && size != plain.size + parameter->tag_size)
		rv = failure_reject_length();
	if (rv == CKR_OK && out && plain.size)
		memcpy(out, with_tag, plain.size);
	if (rv == CKR_OK && parameter->tag_size)
		memcpy(parameter->tag, with_tag + plain.size, parameter->tag_size);
	free(with_tag);
	return rv == CKR_BUFFER_TOO_SMALL ? failure_reject_length() : rv;
}

/* "If … the authenticity of the associated data or ciphertext cannot be verified, then
 * CKR_AEAD_DECRYPT_FAILED is returned." Tokens of 2.40 do not have this code: SoftHSM returns
 * CKR_GENERAL_ERROR. */
static CK_RV rv_of_decryption(CK_RV rv)
{
	switch (rv) {
	case CKR_ENCRYPTED_DATA_INVALID:
	case CKR_GENERAL_ERROR:
		return CKR_AEAD_DECRYPT_FAILED;
	case CKR_BUFFER_TOO_SMALL:
		return failure_reject_length();
	default:
		return rv;
	}
}

static CK_RV decrypt_message(struct session *session, struct message_process *message,
                             const struct message_parameter *parameter, struct bytes cipher,
                             CK_BYTE_PTR out)
{
	CK_BYTE unused;
	CK_ULONG size = cipher.size;
	CK_BYTE_PTR with_tag = malloc(cipher.size + parameter->tag_size + 1);
	if (!with_tag)
		return CKR_HOST_MEMORY;
	if (cipher.size)
		memcpy(with_tag, cipher.data, cipher.size);
	if (parameter->tag_size)
		memcpy(with_tag + cipher.size, parameter->tag, parameter->tag_size);
	CK_RV rv = operation_finish(session, &message->operation,
	                            (struct bytes){ with_tag, cipher.size + parameter->tag_size },
	                            cipher.size ? out : &unused, &size);
	free(with_tag);
	if (rv == CKR_OK && size != cipher.size)
		rv = failure_reject_length();
	return rv_of_decryption(rv);
}

static CK_RV crypt_message(struct session *session, struct message_process *message,
                           const struct message_parameter *parameter, struct bytes data,
                           CK_BYTE_PTR out)
{
	return message->kind == ENCRYPT ? encrypt_message(session, message, parameter, data, out)
	                                : decrypt_message(session, message, parameter, data, out);
}

/* The output is as long as the input, so its size is known without a request. True if the call ends
 * here: it is a length query, or the output buffer is too small. An empty message needs no output
 * buffer: NULL is then no length query. */
static bool report_output_size(size_t needed, CK_BYTE_PTR out, CK_ULONG_PTR size, CK_RV *rv)
{
	bool is_too_small = out && *size < needed, is_length_query = !out && needed;
	*size = needed;
	*rv = is_too_small ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	return is_too_small || is_length_query;
}

static CK_RV crypt_whole_message(struct session *session, Craton__CryptKind kind,
                                 const void *parameter, CK_ULONG parameter_size, struct bytes aad,
                                 struct bytes data, CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	struct message_process *message;
	struct message_parameter parsed;
	CK_RV rv = message_enter(session, kind, false, !out, &message);
	if (rv != CKR_OK)
		return rv;
	if (!size || check_bytes(data.data, data.size) != CKR_OK ||
	    check_bytes(aad.data, aad.size) != CKR_OK)
		return CKR_ARGUMENTS_BAD;
	rv = message_parameter_read(message->type, parameter, parameter_size, &parsed);
	if (rv != CKR_OK || report_output_size(data.size, out, size, &rv))
		return rv;
	rv = start_message(session, message, &parsed, aad, data.size);
	if (rv == CKR_OK)
		rv = crypt_message(session, message, &parsed, data, out);
	return message_end_current(message, rv);
}

static CK_RV begin_message(struct session *session, Craton__CryptKind kind, const void *parameter,
                           CK_ULONG size, struct bytes aad)
{
	struct message_process *message;
	struct message_parameter parsed;
	CK_RV rv = message_find(session, kind, false, &message);
	if (rv != CKR_OK)
		return rv;
	rv = check_bytes(aad.data, aad.size);
	if (rv == CKR_OK)
		rv = message_parameter_read(message->type, parameter, size, &parsed);
	if (rv == CKR_OK)
		rv = start_message(session, message, &parsed, aad, SIZE_MAX);
	if (rv != CKR_OK)
		return message_end_current(message, rv);
	message->is_in_parts = true;
	return CKR_OK;
}

static CK_RV rv_for_length(const struct message_process *message)
{
	return message->kind == ENCRYPT ? CKR_DATA_LEN_RANGE : CKR_ENCRYPTED_DATA_LEN_RANGE;
}

static CK_RV crypt_last_part(struct session *session, struct message_process *message,
                             const struct message_parameter *parameter, struct bytes part,
                             CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	CK_RV rv;
	if (report_output_size(message->parts.size + part.size, out, size, &rv))
		return rv;
	buf_add(&message->parts, part.data, part.size);
	struct bytes all = { message->parts.data, message->parts.size };
	rv = message->parts.failed ? rv_for_length(message)
	                           : crypt_message(session, message, parameter, all, out);
	return message_end_current(message, rv);
}

static CK_RV crypt_next_part(struct session *session, Craton__CryptKind kind, const void *parameter,
                             CK_ULONG parameter_size, struct bytes part, CK_BYTE_PTR out,
                             CK_ULONG_PTR size, CK_FLAGS flags)
{
	struct message_process *message;
	struct message_parameter parsed;
	CK_RV rv = message_enter(session, kind, true, !out, &message);
	if (rv != CKR_OK)
		return rv;
	rv = message_parameter_read(message->type, parameter, parameter_size, &parsed);
	if (!size || check_bytes(part.data, part.size) != CKR_OK)
		rv = CKR_ARGUMENTS_BAD;
	if (rv != CKR_OK)
		return message_end_current(message, rv);
	if (flags & CKF_END_OF_MESSAGE)
		return crypt_last_part(session, message, &parsed, part, out, size);
	if (out)
		buf_add(&message->parts, part.data, part.size);
	/* There is no output before the last part. A length query returns the part's size all the
	 * same: after a 0 the application may pass NULL again, which would be another length
	 * query. */
	*size = out ? 0 : part.size;
	return message->parts.failed ? message_end_current(message, rv_for_length(message))
	                             : CKR_OK;
}

/* ---- functions of the standard */

CK_RV C_MessageEncryptInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                           CK_OBJECT_HANDLE key)
{
	return message_init(handle, ENCRYPT, mechanism, key);
}

CK_RV C_MessageDecryptInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                           CK_OBJECT_HANDLE key)
{
	return message_init(handle, DECRYPT, mechanism, key);
}

CK_RV C_EncryptMessage(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size,
                       CK_BYTE_PTR aad, CK_ULONG aad_size, CK_BYTE_PTR plain, CK_ULONG plain_size,
                       CK_BYTE_PTR cipher, CK_ULONG_PTR cipher_size)
{
	struct session *session;
	struct bytes extra = { aad, aad_size }, data = { plain, plain_size };
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session,
	                     crypt_whole_message(session, ENCRYPT, parameter, parameter_size, extra,
	                                         data, cipher, cipher_size));
}

CK_RV C_DecryptMessage(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size,
                       CK_BYTE_PTR aad, CK_ULONG aad_size, CK_BYTE_PTR cipher, CK_ULONG cipher_size,
                       CK_BYTE_PTR plain, CK_ULONG_PTR plain_size)
{
	struct session *session;
	struct bytes extra = { aad, aad_size }, data = { cipher, cipher_size };
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session,
	                     crypt_whole_message(session, DECRYPT, parameter, parameter_size, extra,
	                                         data, plain, plain_size));
}

CK_RV C_EncryptMessageBegin(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter,
                            CK_ULONG parameter_size, CK_BYTE_PTR aad, CK_ULONG aad_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, begin_message(session, ENCRYPT, parameter, parameter_size,
	                                            (struct bytes){ aad, aad_size }));
}

CK_RV C_DecryptMessageBegin(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter,
                            CK_ULONG parameter_size, CK_BYTE_PTR aad, CK_ULONG aad_size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, begin_message(session, DECRYPT, parameter, parameter_size,
	                                            (struct bytes){ aad, aad_size }));
}

CK_RV C_EncryptMessageNext(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size,
                           CK_BYTE_PTR plain, CK_ULONG plain_size, CK_BYTE_PTR cipher,
                           CK_ULONG_PTR cipher_size, CK_FLAGS flags)
{
	struct session *session;
	struct bytes part = { plain, plain_size };
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, crypt_next_part(session, ENCRYPT, parameter, parameter_size,
	                                              part, cipher, cipher_size, flags));
}

CK_RV C_DecryptMessageNext(CK_SESSION_HANDLE handle, CK_VOID_PTR parameter, CK_ULONG parameter_size,
                           CK_BYTE_PTR cipher, CK_ULONG cipher_size, CK_BYTE_PTR plain,
                           CK_ULONG_PTR plain_size, CK_FLAGS flags)
{
	struct session *session;
	struct bytes part = { cipher, cipher_size };
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session, crypt_next_part(session, DECRYPT, parameter, parameter_size,
	                                              part, plain, plain_size, flags));
}

CK_RV C_MessageEncryptFinal(CK_SESSION_HANDLE handle)
{
	return message_final(handle, ENCRYPT);
}

CK_RV C_MessageDecryptFinal(CK_SESSION_HANDLE handle)
{
	return message_final(handle, DECRYPT);
}
