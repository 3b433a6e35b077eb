/* Moves key values between the node and its token, even if the token neither accepts nor reveals
 * them in the clear.
 *
 * With such a token, a value travels wrapped. The token generates an AES session key, and wraps it
 * with RSA-OAEP under a key pair that the node holds in software. That AES key then wraps the value
 * (RFC 5649). No domain key takes part, so only keys that any key may wrap can be read. No helper
 * key is left in the session. */
#pragma once
#include "backend/token/module.h"
#include "common/base/secret.h"

/* Creates a secret or private key from the C_CreateObject template `list`. If the token refuses
 * clear values, the key is unwrapped into the token instead. If neither way works, returns the
 * token's refusal of C_CreateObject, or CKR_FUNCTION_NOT_SUPPORTED if the token is known to take no
 * clear keys. Other errors are the token's codes. */
CK_RV transfer_create_key(const struct module *module, CK_SESSION_HANDLE session,
                          const CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out);

/* Reads a secret attribute of `key`, such as CKA_VALUE or CKA_PRIME_1. The key may be sensitive,
 * but must have CKA_EXTRACTABLE true and CKA_WRAP_WITH_TRUSTED false. The caller must have checked
 * that the node may see the value, and destroys *out on success.
 *
 * A token without traits.keeps_length may append zeros to a sensitive secret of more than 214
 * bytes. For a post-quantum key, either CKA_SEED or CKA_VALUE may come back empty. Returns
 * CKR_FUNCTION_NOT_SUPPORTED if the token gives the value neither in the clear nor wrapped. */
CK_RV transfer_read_value(const struct module *module, CK_SESSION_HANDLE session,
                          CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type, struct secret **out);

/* Works like transfer_read_value, but returns CKR_WRONG_RESULT if a second read differs. */
CK_RV transfer_read_twice(const struct module *module, CK_SESSION_HANDLE session,
                          CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type, struct secret **out);

/* Returns `rv` if two reads of a secret had the same code and value. Otherwise it destroys
 * `*value`, and returns CKR_WRONG_RESULT or a transient `again_rv`. It always destroys `again`. */
CK_RV transfer_compare_reads(CK_RV rv, struct secret **value, CK_RV again_rv, struct secret *again);

/* Notes that the calling thread works with a key whose value has been in the node's memory. The
 * functions above do so themselves. */
void transfer_note_exposure(void);

/* Returns true if the calling thread has noted an exposure since its previous call. */
bool transfer_take_exposure(void);
