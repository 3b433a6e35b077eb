/* Elliptic curves, points and private values, as they appear in the attributes of keys (PKCS#11
 * 3.0, Current Mechanisms 2.3). Applications, tokens and versions of the standard encode them
 * differently. These functions accept every encoding and produce one canonical form.
 *
 * `params` is always a value of CKA_EC_PARAMS. A function with an `out` buffer appends its result,
 * and returns CKR_HOST_MEMORY if the buffer cannot grow. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/cryptoki/cryptoki.h"

/* The size of the largest CKA_EC_PARAMS that is accepted, in bytes. Explicit parameters take a few
 * hundred bytes. */
#define CURVE_PARAMS_SIZE_MAX 4096

/* Appends the canonical form of the CKA_EC_PARAMS value `params` to `out`. If `params` is a curve's
 * name or its explicit parameters, and the curve has an object identifier, the result is that
 * identifier. Otherwise `params` is appended unchanged. Returns CKR_DOMAIN_PARAMS_INVALID if
 * `params` is malformed. */
CK_RV curve_params(struct bytes params, struct buf *out);

/* The object identifier of a curve, in DER with tag and length. */
struct curve_oid {
	uint8_t der[32];

	/* The number of bytes in `der`. It is 0 if the curve has no object identifier, or if its
	 * parameters are invalid. */
	size_t size;
};

/* Returns the object identifier of the curve that `params` describes in any form. The result has
 * size 0 if there is none. The function leaves nothing in OpenSSL's error queue. */
struct curve_oid curve_find_oid(struct bytes params);

/* Returns true if `params` holds explicit parameters, or a curve name that PKCS#11 3.0 defines,
 * such as "edwards25519". Returns false for other names and for an object identifier. */
bool curve_is_standard_form(struct bytes params);

/* Returns OpenSSL's name of the key algorithm for an Edwards or Montgomery curve, such as
 * "ED25519". Returns NULL for any other curve. */
const char *curve_algorithm(struct bytes params);

/* Returns true if a key of this `type` may use the curve `params`. For a curve that OpenSSL does
 * not know, it always returns true. */
bool curve_takes_key_type(struct bytes params, CK_KEY_TYPE type);

/* Appends the public value `point` to `out`, uncompressed and without a DER header. `point` may be
 * compressed or not, and may be raw or inside an OCTET STRING or a BIT STRING. If OpenSSL does not
 * know the curve, `point` must be an OCTET STRING, and its contents are appended unchanged. Returns
 * CKR_ATTRIBUTE_VALUE_INVALID if `point` is not on the curve, or if its encoding cannot be
 * recognised. */
CK_RV curve_point(struct bytes params, struct bytes point, struct buf *out);

/* Converts `point` as curve_point does, but appends the result inside a DER OCTET STRING, which is
 * the form of CKA_EC_POINT. */
CK_RV curve_point_der(struct bytes params, struct bytes point, struct buf *out);

/* A callback that receives one encoding of a value. `form` is valid only during the call. */
typedef void form_visitor(void *context, struct bytes form);

/* Calls `visit` with each encoding of `point`: compressed, uncompressed and hybrid, each raw and in
 * DER. Where the encoding is ambiguous, `visit` also gets byte strings that are not this point. If
 * `params` is empty, a compressed point is decompressed on every curve that OpenSSL knows by
 * name. */
void curve_visit_point_forms(struct bytes params, struct bytes point, form_visitor *visit,
                             void *context);

/* Appends the private `value` to `out`, padded with leading zeros to the length of the curve's
 * order. If OpenSSL does not know the curve, `value` is appended unchanged. Returns
 * CKR_ATTRIBUTE_VALUE_INVALID if `value` is not a valid private key for the curve. */
CK_RV curve_private(struct bytes params, struct bytes value, struct buf *out);

/* ---- The remaining functions are cheap, and do not call OpenSSL. */

/* Returns the object identifier, in static memory, if `params` is a common curve name such as
 * "P-256", or any identifier of an Edwards or Montgomery curve. Otherwise the result has size 0. */
struct bytes curve_named(struct bytes params);

/* Returns the size in bytes of the curve's order if `params` holds explicit parameters. Otherwise
 * it returns 0. */
size_t curve_explicit_order_size(struct bytes params);

/* Appends `point` to `out` as a DER OCTET STRING, for callers that do not know the curve. A value
 * that already looks like a point inside an OCTET STRING is appended unchanged. Returns
 * CKR_ATTRIBUTE_VALUE_INVALID if `point` is too long to be a point. */
CK_RV curve_any_point_der(struct bytes point, struct buf *out);
