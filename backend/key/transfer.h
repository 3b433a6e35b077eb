/* Key values between the node and its token, also where the token takes and shows none in the
 * clear. There they travel wrapped: the token generates an AES session key, the node learns it by
 * RSA-OAEP under a key pair of its own, and that key wraps the value by RFC 5649. No domain key
 * takes part, so this reaches only keys that the token lets any key wrap. Nothing is left in the
 * session. */
#pragma once
#include "backend/token/module.h"
#include "common/base/secret.h"

/* C_CreateObject of a secret or private key, with the same template. Besides the token's codes,
 * CKR_FUNCTION_NOT_SUPPORTED: the token takes this key in neither way. */
CK_RV transfer_create_key(const struct module *module, CK_SESSION_HANDLE session,
                          const CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out);

/* A secret attribute (CKA_VALUE, CKA_PRIME_1 …) of a key with CKA_EXTRACTABLE true and
 * CKA_WRAP_WITH_TRUSTED false, sensitive or not. The caller has decided that the node may see it,
 * and destroys `*out`. A token without traits.keeps_length may add zeros to a sensitive secret of
 * more than 214 bytes. Of CKA_SEED and CKA_VALUE, one may be empty. CKR_FUNCTION_NOT_SUPPORTED: the
 * token gives it in neither way. */
CK_RV transfer_read_value(const struct module *module, CK_SESSION_HANDLE session,
                          CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type, struct secret **out);
