/* A second opinion on an RSA signature that the token has failed without saying that it is wrong. It never makes a signature valid. */
#pragma once
#include "base/crypto/digest.h"
#include "wire/encoding/attributes.h"

/* True only if the public key shows the signature to be wrong (RFC 8017, 8.2.2 and 9.2). `type` is CKM_RSA_PKCS or CKM_RSA_X_509; false for any other.
 * `data` NULL: the data is to be recovered, so only the padding counts. */
bool rsa_signature_is_wrong(const struct attribute_list *key, CK_MECHANISM_TYPE type, const struct bytes *data, struct bytes signature);
