/* Encryption and decryption (PKCS#11 2.40, 5.8 and 5.9). Both directions share their code. */
#include "pkcs11/operation/operation.h"
#include "pkcs11/session/session.h"

#define ENCRYPT CRATON__CRYPT_KIND__ENCRYPT
#define DECRYPT CRATON__CRYPT_KIND__DECRYPT

typedef CK_RV cipher_function(struct session *session, Craton__CryptKind kind, struct bytes data,
                              CK_BYTE_PTR out, CK_ULONG_PTR size);

static CK_RV run_cipher(cipher_function *function, Craton__CryptKind kind, CK_SESSION_HANDLE handle,
                        struct bytes data, CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	return rv == CKR_OK ? session_leave(session, function(session, kind, data, out, size)) : rv;
}

static CK_RV finish_cipher(Craton__CryptKind kind, CK_SESSION_HANDLE handle, CK_BYTE_PTR out,
                           CK_ULONG_PTR size)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	return rv == CKR_OK ? session_leave(session, cipher_final(session, kind, out, size)) : rv;
}

CK_RV C_EncryptInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
	return operation_init(handle, ENCRYPT, mechanism, key);
}

CK_RV C_Encrypt(CK_SESSION_HANDLE handle, CK_BYTE_PTR data, CK_ULONG data_size, CK_BYTE_PTR out,
                CK_ULONG_PTR size)
{
	return run_cipher(cipher_once, ENCRYPT, handle, (struct bytes){ data, data_size }, out,
	                  size);
}

CK_RV C_EncryptUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size,
                      CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	return run_cipher(cipher_update, ENCRYPT, handle, (struct bytes){ part, part_size }, out,
	                  size);
}

CK_RV C_EncryptFinal(CK_SESSION_HANDLE handle, CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	return finish_cipher(ENCRYPT, handle, out, size);
}

CK_RV C_DecryptInit(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
	return operation_init(handle, DECRYPT, mechanism, key);
}

CK_RV C_Decrypt(CK_SESSION_HANDLE handle, CK_BYTE_PTR data, CK_ULONG data_size, CK_BYTE_PTR out,
                CK_ULONG_PTR size)
{
	return run_cipher(cipher_once, DECRYPT, handle, (struct bytes){ data, data_size }, out,
	                  size);
}

CK_RV C_DecryptUpdate(CK_SESSION_HANDLE handle, CK_BYTE_PTR part, CK_ULONG part_size,
                      CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	return run_cipher(cipher_update, DECRYPT, handle, (struct bytes){ part, part_size }, out,
	                  size);
}

CK_RV C_DecryptFinal(CK_SESSION_HANDLE handle, CK_BYTE_PTR out, CK_ULONG_PTR size)
{
	return finish_cipher(DECRYPT, handle, out, size);
}
