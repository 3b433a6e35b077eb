/* The parts of a private key that follow from others, without a token.
 *
 * The values of an ML-DSA, ML-KEM or SLH-DSA key that follow from its seed or its private value.
 * ML-DSA's public key and all that follows from a seed need an OpenSSL that has the algorithm at
 * run time (3.5).
 *
 * Each expansion_ function returns CKR_FUNCTION_NOT_SUPPORTED if it lacks the algorithm,
 * CKR_ATTRIBUTE_VALUE_INVALID for bytes that are no key of the set, and CKR_HOST_MEMORY. */
#pragma once
#include "backend/key/physical.h"
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/parameter_set.h"

static inline struct bytes view_secret(const struct secret *secret)
{
	return (struct bytes){ secret->data, secret->size };
}

/* CKA_VALUE of the private key. The caller destroys `*out`. */
CK_RV expansion_compute_private(const struct parameter_set *set, struct bytes seed,
                                struct secret **out);
/* CKA_VALUE of the public key, set->public_size bytes, from that of the private key. */
CK_RV expansion_compute_public(const struct parameter_set *set, struct bytes private_value,
                               uint8_t out[PARAMETER_SET_PUBLIC_SIZE_MAX]);

/* ---- rsa_parts.c: the numbers of an RSA private key that follow from others */

/* Tokens sign with the primes and wrap no key without them; an application may have no more than
 * modulus and private exponent. Adds the public exponent to `object`, and puts all of `secret` and
 * the rest into `out` (attribute_list_finish, in any case). The CRT exponents and the coefficient
 * are always computed. CKR_ATTRIBUTE_VALUE_INVALID: modulus, exponents and primes do not fit each
 * other.
 * CKR_TEMPLATE_INCOMPLETE: no public exponent, no prime to compute it from, and it is none of 3 to
 * 65537. CKR_HOST_MEMORY. */
CK_RV rsa_parts_complete(Craton__Object *object, const struct attribute_list *secret,
                         struct attribute_list *out);
