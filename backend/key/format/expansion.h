/* Computes the parts of a private key that follow from its other parts, in software and without a
 * token.
 *
 * The expansion_ functions handle ML-DSA, ML-KEM and SLH-DSA keys. Expanding a seed, and computing
 * an ML-DSA public key, need an OpenSSL that has the algorithm at run time (3.5 or later). Each of
 * these functions returns CKR_FUNCTION_NOT_SUPPORTED if OpenSSL lacks the algorithm,
 * CKR_ATTRIBUTE_VALUE_INVALID if the input is not a key of the parameter set, or
 * CKR_HOST_MEMORY. */
#pragma once
#include "backend/key/physical.h"
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/key/parameter_set.h"

/* Returns the bytes of `secret` without copying them. */
static inline struct bytes view_secret(const struct secret *secret)
{
	return (struct bytes){ secret->data, secret->size };
}

/* Expands `seed` into the CKA_VALUE of the private key. On success the caller destroys *out. */
CK_RV expansion_compute_private(const struct parameter_set *set, struct bytes seed,
                                struct secret **out);

/* Computes the CKA_VALUE of the public key from `private_value`, the CKA_VALUE of the private key.
 * Writes set->public_size bytes to `out`. */
CK_RV expansion_compute_public(const struct parameter_set *set, struct bytes private_value,
                               uint8_t out[PARAMETER_SET_PUBLIC_SIZE_MAX]);

/* ---- rsa_parts.c */

/* Computes the missing numbers of an RSA private key. An application may give only the modulus and
 * the private exponent, but tokens need the primes to sign with a key and to wrap it.
 *
 * Adds the public exponent to `object`. Fills `out` with the attributes of `secret` and the
 * computed secret numbers. The CRT exponents and the coefficient are always computed. The caller
 * calls attribute_list_finish on `out`, also after an error.
 *
 * Returns CKR_ATTRIBUTE_VALUE_INVALID if the modulus, exponents and primes do not fit together.
 * Returns CKR_TEMPLATE_INCOMPLETE if the public exponent is missing, no prime is given to compute
 * it from, and it is not between 3 and 65537. May also return CKR_HOST_MEMORY. */
CK_RV rsa_parts_complete(Craton__Object *object, const struct attribute_list *secret,
                         struct attribute_list *out);
