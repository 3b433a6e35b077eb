/* The canonical form in which the directory stores the big integers and curve points of a key,
 * whatever form the application used. Tokens of every vendor accept this form, so two members never
 * disagree about a key because their tokens read it differently. Only CKA_EC_PARAMS is stored as
 * the application gave it (node/object/given_curve.c). */
#pragma once
#include "common/cryptoki/attribute/attributes.h"

/* Converts the attributes in `values` to their canonical form. `key` supplies the key type and the
 * curve, and may be the same list as `values`. In the canonical form:
 *
 *   - A big integer has no leading zeros.
 *   - The private value of an EC key is as long as the curve's order (RFC 5915).
 *   - CKA_EC_PARAMS is an object identifier, if the curve has one.
 *   - CKA_EC_POINT is an OCTET STRING with an uncompressed point (PKCS#11 2.40 and 3.0).
 *
 * Returns CKR_ATTRIBUTE_VALUE_INVALID for an invalid number or point, CKR_DOMAIN_PARAMS_INVALID for
 * invalid curve parameters, CKR_CURVE_NOT_SUPPORTED for a curve that belongs to another key type,
 * or CKR_HOST_MEMORY. */
CK_RV attributes_set_forms(const struct attribute_list *key, struct attribute_list *values);

/* Returns true if the attribute `type` of `key` is a big integer. The key matters only for
 * CKA_VALUE, which is a big integer in DSA and Diffie-Hellman keys. */
bool attribute_is_number(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type);
