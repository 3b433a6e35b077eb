/* Elliptic curves and points on them as key attributes have them (PKCS#11 3.0, Current Mechanisms
 * 2.3). Applications, tokens and versions of the standard write them differently; these functions
 * take each form and give one. Results are added to `out`. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"

#define CURVE_PARAMS_SIZE_MAX 4096 /* bytes; parameters in full have a few hundred */

/* CKA_EC_PARAMS: the curve's object identifier where it is given by name or by parameters in full
 * and has one, else the value as it is. CKR_DOMAIN_PARAMS_INVALID. */
CK_RV curve_params(struct bytes params, struct buf *out);
struct curve_oid {
	uint8_t der[32];
	size_t size; /* 0: the curve has no object identifier, or the parameters are invalid */
};
/* The same, if the result is an object identifier. Leaves nothing in OpenSSL's error queue. */
struct curve_oid curve_find_oid(struct bytes params);
/* Whether these are explicit parameters, or a name that PKCS#11 3.0 defines. */
bool curve_is_standard_form(struct bytes params);
/* OpenSSL's name for the keys of Edwards' and Montgomery's curves: "ED25519". NULL for another
 * curve. */
const char *curve_algorithm(struct bytes params);
/* Do keys of this type lie on the curve? Yes for a curve that OpenSSL does not know. */
bool curve_takes_key_type(struct bytes params, CK_KEY_TYPE type);

/* A public value: raw or as an OCTET STRING or BIT STRING, compressed or not. The result is raw and
 * not compressed; of a curve that OpenSSL does not know, what the OCTET STRING holds.
 * CKR_ATTRIBUTE_VALUE_INVALID: no point of this curve, or a form that can't be told. */
CK_RV curve_point(struct bytes params, struct bytes point, struct buf *out);
/* The same as an OCTET STRING, which CKA_EC_POINT is. */
CK_RV curve_point_der(struct bytes params, struct bytes point, struct buf *out);
typedef void form_visitor(void *context, struct bytes form);
/* Calls `visit` with each form of a point, and with further bytes where the given form is
 * ambiguous. Without `params`, a compressed point is expanded on each curve that OpenSSL knows by
 * name. */
void curve_visit_point_forms(struct bytes params, struct bytes point, form_visitor *visit,
                             void *context);
/* A private value, as long as the curve's order has it, zeros and all. CKR_ATTRIBUTE_VALUE_INVALID:
 * none of this curve. */
CK_RV curve_private(struct bytes params, struct bytes value, struct buf *out);

/* These are cheap, and use nothing of OpenSSL. */

/* The object identifier of a curve that is given by one of its usual names; of size 0 for all
 * else. */
struct bytes curve_named(struct bytes params);
/* The size in bytes of the order in explicit parameters; 0 for all else. */
size_t curve_explicit_order_size(struct bytes params);
/* An OCTET STRING of a point on a curve that need not be said: what seems to be one stays as it is,
 * other bytes are put into one. */
CK_RV curve_any_point_der(struct bytes point, struct buf *out);
