/* Writes and reads a PKCS#8 PrivateKeyInfo, the form in which tokens wrap a private key (RFC 5208;
 * PKCS#11 3.1, 6.7). */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"

/* Encodes the private key that `list`, a template for C_CreateObject, describes. The template of an
 * RSA key must have all eight numbers. `point` is the public point of an EC key, and may be empty.
 * On success the caller destroys *out. Returns CKR_FUNCTION_NOT_SUPPORTED if the key has no PKCS#8
 * form, or CKR_HOST_MEMORY. */
CK_RV pkcs8_encode(const CK_ATTRIBUTE *list, CK_ULONG count, struct bytes point,
                   struct secret **out);

/* Returns true if the attribute `type` is part of a PKCS#8 encoding. A template for C_UnwrapKey
 * must not contain such an attribute. */
bool pkcs8_holds(CK_ATTRIBUTE_TYPE type);

/* Finds CKA_VALUE, CKA_SEED or one of an RSA key's numbers in the PrivateKeyInfo `encoded`, which
 * may be followed by other bytes. The result points into `encoded`, and has size 0 if the key lacks
 * that part. A number may begin with a zero byte. */
struct bytes pkcs8_find(struct bytes encoded, CK_ATTRIBUTE_TYPE type);

/* Returns the value of the attribute `type` in the template `list`, without copying it. The size is
 * 0 if the attribute is missing. */
struct bytes template_find(const CK_ATTRIBUTE *list, CK_ULONG count, CK_ATTRIBUTE_TYPE type);
