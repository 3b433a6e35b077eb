/* RSA by OpenSSL's providers, with the padding of a PKCS#11 mechanism. The host's policy applies,
 * so any key or padding may be refused. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"

/* The value of sLen with which a verification accepts a PSS salt of any length. */
#define RSA_PADDING_ANY_SALT ((CK_ULONG) - 2)

/* Gives the initialised `context` the padding of `mechanism`, which is CKM_RSA_PKCS, CKM_RSA_X_509,
 * CKM_RSA_PKCS_OAEP or CKM_RSA_PKCS_PSS. Returns false for any other, and if OpenSSL refuses. */
bool rsa_padding_set(EVP_PKEY_CTX *context, const CK_MECHANISM *mechanism);

/* Encrypts `text` for `key`. `*size` is the size of `out` before, and of the result after. Returns
 * false if `key` is NULL or OpenSSL refuses. */
bool rsa_padding_encrypt(EVP_PKEY *key, const CK_MECHANISM *mechanism, struct bytes text,
                         uint8_t *out, size_t *size);
