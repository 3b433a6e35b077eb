#include "backend/key/format/key_info.h"
#include "backend/key/make/learn.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/ec.h>
#include <openssl/err.h>

/* ---- Computing the public point from ECDSA signatures */

/* Computes one of the two public points Q that fit an ECDSA signature (r, s) of the digest e:
 * Q = (s * R - e * G) / r. G is the curve's generator. R is the point with the x coordinate r, and
 * `y_bit` selects one of its two y coordinates. */
static bool recover_candidate(const EC_GROUP *group, const struct point_signature *signature,
                              int y_bit, EC_POINT *out, BN_CTX *context)
{
	const BIGNUM *order = EC_GROUP_get0_order(group);
	int half = (int)signature->size / 2, digest_size = (int)signature->digest_size;
	int excess = 8 * digest_size - BN_num_bits(order);
	EC_POINT *nonce_point = EC_POINT_new(group);
	BN_CTX_start(context);
	BIGNUM *r = BN_CTX_get(context), *s = BN_CTX_get(context), *e = BN_CTX_get(context),
	       *inverse = BN_CTX_get(context);

	bool is_done = nonce_point && inverse && BN_bin2bn(signature->numbers, half, r) &&
	               BN_bin2bn(signature->numbers + half, half, s) &&
	               BN_bin2bn(signature->digest, digest_size, e) &&
	               BN_rshift(e, e, excess > 0 ? excess : 0) && BN_sub(e, order, e) &&
	               BN_mod_inverse(inverse, r, order, context) &&
	               BN_mod_mul(e, e, inverse, order, context) &&
	               BN_mod_mul(s, s, inverse, order, context) &&
	               EC_POINT_set_compressed_coordinates(group, nonce_point, r, y_bit, context) &&
	               EC_POINT_mul(group, out, e, nonce_point, s, context);

	BN_CTX_end(context);
	EC_POINT_free(nonce_point);
	return is_done;
}

/* Each signature fits two public points. This function finds the one that fits both signatures, and
 * writes it to `out` uncompressed. Returns its size, or 0 if there is none. */
static size_t recover_point(const EC_GROUP *group,
                            const struct point_signature signatures[POINT_SIGNATURE_COUNT],
                            uint8_t *out, size_t size_max)
{
	BN_CTX *context = BN_CTX_new_ex(digest_context());
	EC_POINT *first = EC_POINT_new(group), *second = EC_POINT_new(group);
	size_t size = 0;

	for (int bits = 0; context && first && second && !size && bits < 4; bits++) {
		bool has_first = (bits & 1) || recover_candidate(group, &signatures[0], bits >> 1,
		                                                 first, context);
		if (has_first &&
		    recover_candidate(group, &signatures[1], bits & 1, second, context) &&
		    EC_POINT_cmp(group, first, second, context) == 0)
			size = EC_POINT_point2oct(group, first, POINT_CONVERSION_UNCOMPRESSED, out,
			                          size_max, context);
	}

	EC_POINT_free(first);
	EC_POINT_free(second);
	BN_CTX_free(context);
	return size;
}

static CK_RV describe_public_key(const struct curve_oid *curve, struct bytes point,
                                 struct attribute_list *out)
{
	struct buf der;
	buf_init(&der, CURVE_PARAMS_SIZE_MAX);
	CK_RV rv = curve_point_der((struct bytes){ curve->der, curve->size }, point, &der);
	bool is_set = rv == CKR_OK &&
	              attribute_list_set_ulong(out, CKA_CLASS, CKO_PUBLIC_KEY) == ERR_OK &&
	              attribute_list_set_ulong(out, CKA_KEY_TYPE, CKK_EC) == ERR_OK &&
	              attribute_list_set(out, CKA_EC_PARAMS, curve->der, curve->size) == ERR_OK &&
	              attribute_list_set(out, CKA_EC_POINT, der.data, der.size) == ERR_OK;

	buf_finish(&der);
	if (rv != CKR_OK)
		return rv;
	return is_set ? key_info_set_learned(out) : CKR_HOST_MEMORY;
}

CK_RV public_point_compute(struct bytes params,
                           const struct point_signature signatures[POINT_SIGNATURE_COUNT],
                           struct attribute_list *out)
{
	struct curve_oid curve = curve_find_oid(params);
	uint8_t point[1 + 2 * POINT_NUMBER_SIZE_MAX];
	EC_GROUP *group = EC_GROUP_new_by_curve_name_ex(digest_context(), NULL,
	                                                openssl_key_find_curve(params));
	size_t size = group ? recover_point(group, signatures, point, sizeof point) : 0;

	EC_GROUP_free(group);
	ERR_clear_error();
	return size ? describe_public_key(&curve, (struct bytes){ point, size }, out) : CKR_OK;
}

/* ---- Obtaining the signatures from the token */

static CK_RV sign_digest(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                         struct point_signature *signature)
{
	signature->digest_size = SHA256_SIZE;
	signature->size = sizeof signature->numbers;
	CK_RV rv = p11->C_SignInit(session, &(CK_MECHANISM){ CKM_ECDSA, NULL, 0 }, key);
	if (rv == CKR_OK)
		rv = p11->C_Sign(session, signature->digest, signature->digest_size,
		                 signature->numbers, &signature->size);

	return rv == CKR_BUFFER_TOO_SMALL ||
	                       (rv == CKR_OK && signature->size > sizeof signature->numbers)
	               ? CKR_DEVICE_ERROR
	               : rv;
}

CK_RV public_point_recover_loaded(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                                  CK_OBJECT_HANDLE key, struct attribute_list *out)
{
	struct point_signature signatures[POINT_SIGNATURE_COUNT] = { { .digest = { 1 } },
		                                                     { .digest = { 2 } } };
	CK_BYTE params[CURVE_PARAMS_SIZE_MAX];
	CK_ATTRIBUTE curve = { CKA_EC_PARAMS, params, sizeof params };

	CK_RV rv = p11->C_GetAttributeValue(session, key, &curve, 1);
	if (rv != CKR_OK || curve.ulValueLen > sizeof params ||
	    !curve_find_oid((struct bytes){ params, curve.ulValueLen }).size)
		return rv;

	for (size_t i = 0; rv == CKR_OK && i < POINT_SIGNATURE_COUNT; i++)
		rv = sign_digest(p11, session, key, &signatures[i]);
	return rv == CKR_OK ? public_point_compute((struct bytes){ params, curve.ulValueLen },
	                                           signatures, out)
	                    : rv;
}

CK_RV public_point_recover(const struct module *module, CK_SESSION_HANDLE session,
                           const struct unwrap_source *from, const struct physical *template_,
                           struct attribute_list *out)
{
	/* Some tokens unwrap an EC private key only if the template has a public point. Signing
	 * does not use that point, so a placeholder will do. */
	static const uint8_t placeholder[65] = { 0x04 };
	struct physical signing = *template_;
	CK_OBJECT_HANDLE key = 0;
	physical_set_flag(&signing, CKA_SIGN, true);
	if (module->traits.ec_public_value)
		physical_bytes(&signing, module->traits.ec_public_value, placeholder,
		               sizeof placeholder);

	CK_RV rv = unwrap_key_as(module, session, from, signing.list, signing.count, &key);
	if (rv == CKR_OK)
		rv = public_point_recover_loaded(module->p11, session, key, out);

	CK_RV destroyed = key ? module->p11->C_DestroyObject(session, key) : CKR_OK;
	return answer_is_transient(rv) ? rv : destroyed;
}
