/* Checks the result of an RSA private key in software (RFC 8017). One result that is wrong modulo
 * only one of the primes reveals the key. The check works on numbers, not on an OpenSSL key, so it
 * covers all sizes and exponents under any policy of the host. */
#pragma once
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/key/signature_check.h"

/* Checks that the RSA private key with the attributes `key` gives `result` for `input`. The call is
 * a signature, or a decryption with CKM_RSA_X_509. If the mechanism hashes, `input` is the digest.
 *
 * Returns SIGNATURE_UNCHECKED for a padding other than PKCS #1 v1.5 and PSS. If the key does not
 * show its public exponent, the usual ones are tried, and a mismatch may prove nothing either. */
enum signature_verdict rsa_result_check(const struct attribute_list *key,
                                        const CK_MECHANISM *mechanism, struct bytes input,
                                        struct bytes result);

/* Returns true for raw RSA and the signatures of PKCS #1 v1.5, which have one result for each
 * input. */
bool rsa_result_is_repeatable(CK_MECHANISM_TYPE type);

/* A check for a signature whose input is unknown. Returns true if the public key turns `signature`
 * into a block with the constant padding of PKCS #1 v1.5 or X9.31. A signature that is wrong modulo
 * a prime gives a random block. */
bool rsa_result_has_padding(const struct attribute_list *key, struct bytes signature);
