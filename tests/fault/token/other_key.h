/* Keys that have the attributes of a given key, but another value. The functions return
 * CK_INVALID_HANDLE for a kind of key that they cannot make. The caller destroys the new key. */
#pragma once
#include "common/cryptoki/cryptoki.h"

struct model_key {
	CK_FUNCTION_LIST *p11;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE handle;
	CK_ULONG size; /* of a secret key whose size the token does not tell; 0: 32 bytes */
};

/* A readable secret key differs in one bit. Any other secret, RSA, EC or Edwards key is new. */
CK_OBJECT_HANDLE other_key_create(const struct model_key *model);

/* A secret key, or either key of a P-256 pair, that has the same value at each call. */
CK_OBJECT_HANDLE other_key_create_constant(const struct model_key *model);
