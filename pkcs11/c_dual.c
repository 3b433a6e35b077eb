/* Dual-function operations (PKCS#11 2.40, 5.12): a cipher, and a digest, signature or verification
 * of the same plain text. The cipher runs first: after a length query or CKR_BUFFER_TOO_SMALL
 * neither operation has changed. An operation that fails ends; if it is the second, the cipher ends
 * too, because it has already processed the part. */
#include "pkcs11/operation/operations.h"
#include "pkcs11/session/request.h"
#include "common/base/secret.h"
#include <stdlib.h>
#include <string.h>

#define ENCRYPT CRATON__CRYPT_KIND__ENCRYPT
#define DECRYPT CRATON__CRYPT_KIND__DECRYPT
#define SIGN CRATON__CRYPT_KIND__SIGN
#define VERIFY CRATON__CRYPT_KIND__VERIFY

/* The operation that gets the plain text. A signature is made beside an encryption, and verified
 * beside a decryption. */
enum second_operation { SECOND_DIGEST, SECOND_SIGNATURE };

/* CKR_OPERATION_NOT_INITIALIZED if either operation is not active, or what operation_enter returns
 * for a missing login. */
static CK_RV enter_operations(struct session *session, Craton__CryptKind cipher,
                              enum second_operation second, bool is_length_query)
{
	struct operation *ignored;
	bool has_digest = second == SECOND_DIGEST;
	Craton__CryptKind kind = cipher == ENCRYPT ? SIGN : VERIFY;
	if (!operation_find(session, cipher) ||
	    !(has_digest ? session->operations->digest.context != NULL
	                 : operation_find(session, kind) != NULL))
		return CKR_OPERATION_NOT_INITIALIZED;
	CK_RV rv = operation_enter(session, cipher, is_length_query, &ignored);
	return rv == CKR_OK && !has_digest
	               ? operation_enter(session, kind, is_length_query, &ignored)
	               : rv;
}

static CK_RV update_second(struct session *session, Craton__CryptKind cipher,
                           enum second_operation second, struct bytes plain)
{
	CK_RV rv = second == SECOND_DIGEST
	                   ? digest_add(&session->operations->digest, plain)
	                   : operation_add_part(
				     session,
				     operation_find(session, cipher == ENCRYPT ? SIGN : VERIFY),
				     plain);
	return rv == CKR_OK ? CKR_OK : operation_end_with(operation_find(session, cipher), rv);
}

/* The output buffer may overlap the input, so the second operation gets a copy of the plain
 * text. */
static CK_RV encrypt_part(struct session *session, struct bytes part, CK_BYTE_PTR out,
                          CK_ULONG_PTR size, enum second_operation second)
{
	void *plain = out && part.size ? malloc(part.size) : NULL;
	if (out && part.size && !plain)
		return CKR_HOST_MEMORY;
	if (plain)
		memcpy(plain, part.data, part.size);
	CK_RV rv = cipher_update(session, ENCRYPT, part, out, size);
	if (rv == CKR_OK && out)
		rv = update_second(session, ENCRYPT, second, (struct bytes){ plain, part.size });
	if (plain)
		secret_wipe(plain, part.size);
	free(plain);
	return rv;
}

static CK_RV decrypt_part(struct session *session, struct bytes part, CK_BYTE_PTR out,
                          CK_ULONG_PTR size, enum second_operation second)
{
	CK_RV rv = cipher_update(session, DECRYPT, part, out, size);
	return rv == CKR_OK && out
	               ? update_second(session, DECRYPT, second, (struct bytes){ out, *size })
	               : rv;
}

static CK_RV run_dual(CK_SESSION_HANDLE handle, Craton__CryptKind cipher, struct bytes part,
                      CK_BYTE_PTR out, CK_ULONG_PTR size, enum second_operation second)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	rv = enter_operations(session, cipher, second, !out);
	if (rv == CKR_OK && (!size || check_bytes(part.data, part.size) != CKR_OK))
		rv = CKR_ARGUMENTS_BAD;
	if (rv == CKR_OK)
		rv = (cipher == ENCRYPT ? encrypt_part : decrypt_part)(session, part, out, size,
		                                                       second);
	return session_leave(session, rv);
}

CK_RV C_DigestEncryptUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size,
                            CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	return run_dual(handle, ENCRYPT, (struct bytes){ part, part_size }, out, size,
	                SECOND_DIGEST);
}

CK_RV C_DecryptDigestUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size,
                            CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	return run_dual(handle, DECRYPT, (struct bytes){ part, part_size }, out, size,
	                SECOND_DIGEST);
}

CK_RV C_SignEncryptUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size,
                          CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	return run_dual(handle, ENCRYPT, (struct bytes){ part, part_size }, out, size,
	                SECOND_SIGNATURE);
}

CK_RV C_DecryptVerifyUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size,
                            CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	return run_dual(handle, DECRYPT, (struct bytes){ part, part_size }, out, size,
	                SECOND_SIGNATURE);
}
