/* Keys as OpenSSL has them, from attributes, numbers or DER. The keys belong to digest_context(),
 * and the caller frees them with EVP_PKEY_free. */
#pragma once
#include "common/base/buf.h"
#include "common/cryptoki/attributes.h"

/* From the numbers or the point of a public key, or of a private key that has them too (RSA). NULL
 * if one is missing or invalid. */
EVP_PKEY *openssl_key_from_parts(const struct attribute_list *key);
/* OpenSSL's number for the curve of CKA_EC_PARAMS; NID_undef if it has none. */
int openssl_key_find_curve(struct bytes params);
/* From a point without a DER header on the curve of that number. NULL if it is invalid. */
EVP_PKEY *openssl_key_from_point(int curve, struct bytes point);
/* From a SubjectPublicKeyInfo, or an X.509 certificate. NULL if it is none; `must_be_whole`: also
 * if bytes follow. */
EVP_PKEY *openssl_key_from_info(struct bytes der, bool must_be_whole);
EVP_PKEY *openssl_key_from_certificate(struct bytes der);
/* `selection` is EVP_PKEY_PUBLIC_KEY or EVP_PKEY_KEYPAIR. CKR_FUNCTION_NOT_SUPPORTED if OpenSSL
 * lacks the algorithm or `params` is NULL; CKR_ATTRIBUTE_VALUE_INVALID. `*out` is NULL after
 * both. */
CK_RV openssl_key_from_params(const char *algorithm, int selection, OSSL_PARAM *params,
                              EVP_PKEY **out);
EVP_PKEY *openssl_key_build(const char *algorithm, int selection, OSSL_PARAM_BLD *builder);

/* Appends its SubjectPublicKeyInfo. False if it has none, or `key` is NULL. */
bool openssl_key_write_info(const EVP_PKEY *key, struct buf *out);
/* Big endian, without leading zeros. False, with size 0, if the key has no such number or a longer
 * one. */
bool openssl_key_copy_number(const EVP_PKEY *key, const char *name, uint8_t *out, size_t size_max,
                             size_t *size);
