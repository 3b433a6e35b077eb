/* A private key as tokens wrap it: a PrivateKeyInfo (RFC 5208; PKCS#11 3.1, 6.7). */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"

/* Encodes the key of a template for C_CreateObject; an RSA key has all eight numbers. `point` is an
 * EC key's public value, and may be empty. The caller destroys `*out`. CKR_FUNCTION_NOT_SUPPORTED
 * for a key without such a form, CKR_HOST_MEMORY. */
CK_RV pkcs8_encode(const CK_ATTRIBUTE *list, CK_ULONG count, struct bytes point,
                   struct secret **out);
/* Whether the encoding holds this attribute, which a template for unwrapping then must not have. */
bool pkcs8_holds(CK_ATTRIBUTE_TYPE type);
/* CKA_VALUE, CKA_SEED or a number of an RSA key, as a view into `encoded`, which may have bytes
 * behind its end. Numbers may begin with a zero. Size 0: it has none. */
struct bytes pkcs8_find(struct bytes encoded, CK_ATTRIBUTE_TYPE type);
/* The attribute's value in a template; size 0 if it is not there. */
struct bytes template_find(const CK_ATTRIBUTE *list, CK_ULONG count, CK_ATTRIBUTE_TYPE type);
