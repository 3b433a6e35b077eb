/* Functions that build OpenSSL keys from PKCS#11 attributes, from numbers or from DER, and that
 * read such keys. The keys belong to the OpenSSL library context digest_context(). The caller frees
 * them with EVP_PKEY_free. */
#pragma once
#include "common/base/buf.h"
#include "common/cryptoki/attribute/attributes.h"

/* Builds a public key from the attributes of `key`: its big integers, or its curve and point. `key`
 * is a public key, or an RSA private key, which has the public numbers too. Returns NULL if an
 * attribute is missing or invalid. */
EVP_PKEY *openssl_key_from_parts(const struct attribute_list *key);

/* Returns OpenSSL's NID for the curve in the CKA_EC_PARAMS value `params`, or NID_undef if OpenSSL
 * has none. */
int openssl_key_find_curve(struct bytes params);

/* Builds an EC public key from `point`, which has no DER header, on the curve with the NID `curve`.
 * Returns NULL if the point is invalid. */
EVP_PKEY *openssl_key_from_point(int curve, struct bytes point);

/* Builds a public key from the SubjectPublicKeyInfo in `der`. Returns NULL if `der` is malformed,
 * or if `must_be_whole` is true and further bytes follow the key. */
EVP_PKEY *openssl_key_from_info(struct bytes der, bool must_be_whole);

/* Returns the public key of the X.509 certificate in `der`, or NULL if `der` is malformed. */
EVP_PKEY *openssl_key_from_certificate(struct bytes der);

/* Builds a key of `algorithm` from `params`. `selection` is EVP_PKEY_PUBLIC_KEY or
 * EVP_PKEY_KEYPAIR. Returns CKR_FUNCTION_NOT_SUPPORTED if OpenSSL lacks the algorithm or `params`
 * is NULL, and CKR_ATTRIBUTE_VALUE_INVALID if OpenSSL rejects the values. After an error, `*out` is
 * NULL. */
CK_RV openssl_key_from_params(const char *algorithm, int selection, OSSL_PARAM *params,
                              EVP_PKEY **out);

/* Builds a key as openssl_key_from_params does, from the parameters in `builder`. Returns NULL on
 * any error. The caller still frees `builder`. */
EVP_PKEY *openssl_key_build(const char *algorithm, int selection, OSSL_PARAM_BLD *builder);

/* Appends the SubjectPublicKeyInfo of `key` to `out`. Returns false if `key` is NULL or cannot be
 * encoded. A failure to grow `out` shows only in `out->failed`. */
bool openssl_key_write_info(const EVP_PKEY *key, struct buf *out);

/* Copies the big integer with the OpenSSL parameter name `name` from `key` to `out`, big endian and
 * without leading zeros. Returns false, and sets `*size` to 0, if the key has no such number or the
 * number is longer than `size_max` bytes. */
bool openssl_key_copy_number(const EVP_PKEY *key, const char *name, uint8_t *out, size_t size_max,
                             size_t *size);
