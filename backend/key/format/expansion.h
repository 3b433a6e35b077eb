/* The values of an ML-DSA, ML-KEM or SLH-DSA key that follow from its seed or its private value, without a token. ML-DSA's public key and all that follows
 * from a seed need an OpenSSL that has the algorithm at run time (3.5).
 *
 * Each function returns CKR_FUNCTION_NOT_SUPPORTED if it lacks the algorithm, CKR_ATTRIBUTE_VALUE_INVALID for bytes that are no key of the set, and
 * CKR_HOST_MEMORY. */
#pragma once
#include "base/crypto/digest.h"
#include "base/secret.h"
#include "wire/encoding/parameter_set.h"

/* CKA_VALUE of the private key. The caller destroys `*out`. */
CK_RV expansion_compute_private(const struct parameter_set *set, struct bytes seed, struct secret **out);
/* CKA_VALUE of the public key, set->public_size bytes, from that of the private key. */
CK_RV expansion_compute_public(const struct parameter_set *set, struct bytes private_value, uint8_t out[PARAMETER_SET_PUBLIC_SIZE_MAX]);
