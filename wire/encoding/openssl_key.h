/* A public key as OpenSSL has it, from its attributes. The keys belong to digest_context(), and the caller frees them with EVP_PKEY_free. */
#pragma once
#include "base/crypto/digest.h"
#include "wire/encoding/attributes.h"

/* From the numbers or the point of a public key, or of a private key that has them too (RSA). NULL if one is missing or invalid. */
EVP_PKEY *openssl_key_from_parts(const struct attribute_list *key);
/* OpenSSL's name for the curve of CKA_EC_PARAMS; NULL if it has none. */
const char *openssl_key_name_curve(struct bytes params);
/* From a point without a DER header on the curve of that name. NULL if it is invalid. */
EVP_PKEY *openssl_key_from_point(const char *curve, struct bytes point);
