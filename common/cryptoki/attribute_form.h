/* The one form in which the directory keeps the numbers and points of a key, whatever form they
 * were given in. Tokens of every maker take it, and two members never disagree on a key because one
 * of them read it differently. Only CKA_EC_PARAMS is stored as it was given
 * (node/object/given_curve.c). */
#pragma once
#include "common/cryptoki/attributes.h"

/* Brings `values` into that form. `key` says class, key type and curve; it may be the same list.
 *
 * Big integers have no leading zeros; a private value on a curve is as long as the curve's order
 * (RFC 5915); CKA_EC_PARAMS is an object identifier where there is one, CKA_EC_POINT an OCTET
 * STRING of a point that is not compressed (PKCS#11 2.40 and 3.0). CKR_ATTRIBUTE_VALUE_INVALID for
 * what is no such number or point, CKR_DOMAIN_PARAMS_INVALID, CKR_CURVE_NOT_SUPPORTED for a curve
 * of another key type, CKR_HOST_MEMORY. */
CK_RV attributes_set_forms(const struct attribute_list *key, struct attribute_list *values);
/* The same for a search on a node of 0.2.0, which compares bytes. The template need not say what
 * key it is about: brings what can be told into that form. False if nothing changed. */
bool attributes_set_forms_sought(struct attribute_list *wanted);
/* Is this attribute of such a key a big integer? */
bool attribute_is_number(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type);
