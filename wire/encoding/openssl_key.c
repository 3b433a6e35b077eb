#include "wire/encoding/openssl_key.h"
#include "wire/encoding/curve.h"
#include "wire/encoding/key_types.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/param_build.h>

static bool add_number(OSSL_PARAM_BLD *builder, const struct attribute_list *key, const struct key_part *part, BIGNUM **out)
{
	struct bytes value = attribute_list_bytes(key, part->type);
	if (!value.size || value.size > ATTRIBUTE_SIZE_MAX)
		return false;
	*out = BN_bin2bn(value.data, (int)value.size, NULL);
	return *out && OSSL_PARAM_BLD_push_BN(builder, part->number, *out) == 1;
}

static EVP_PKEY *build_key(const char *algorithm, OSSL_PARAM_BLD *builder)
{
	EVP_PKEY *out = NULL;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(digest_context(), algorithm, NULL);
	OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(builder);
	if (context && params && EVP_PKEY_fromdata_init(context) == 1)
		EVP_PKEY_fromdata(context, &out, EVP_PKEY_PUBLIC_KEY, params);
	OSSL_PARAM_free(params);
	EVP_PKEY_CTX_free(context);
	return out;
}

/* CKA_VALUE of a private key is not the part of that name. */
static EVP_PKEY *build_from_numbers(const struct key_type *type, CK_OBJECT_CLASS class, const struct attribute_list *key)
{
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	BIGNUM *numbers[KEY_PARTS_MAX] = { NULL };
	bool has_all = builder != NULL;
	for (size_t i = 0; has_all && i < KEY_PARTS_MAX; i++)
		if (type->parts[i].number)
			has_all = key_part_need(&type->parts[i], class) != PART_ABSENT && add_number(builder, key, &type->parts[i], &numbers[i]);
	EVP_PKEY *out = has_all ? build_key(type->algorithm, builder) : NULL;
	OSSL_PARAM_BLD_free(builder);
	for (size_t i = 0; i < KEY_PARTS_MAX; i++)
		BN_free(numbers[i]);
	return out;
}

const char *openssl_key_name_curve(struct bytes params)
{
	struct curve_oid curve = curve_find_oid(params);
	const unsigned char *at = curve.der;
	ASN1_OBJECT *oid = curve.size ? d2i_ASN1_OBJECT(NULL, &at, (long)curve.size) : NULL;
	int nid = oid ? OBJ_obj2nid(oid) : NID_undef;
	ASN1_OBJECT_free(oid);
	return nid == NID_undef ? NULL : OBJ_nid2sn(nid);
}

EVP_PKEY *openssl_key_from_point(const char *curve, struct bytes point)
{
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	EVP_PKEY *out = NULL;
	if (builder && OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0) == 1 &&
	    OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.data, point.size) == 1)
		out = build_key("EC", builder);
	OSSL_PARAM_BLD_free(builder);
	return out;
}

static EVP_PKEY *build_on_curve(const struct attribute_list *key)
{
	struct bytes params = attribute_list_bytes(key, CKA_EC_PARAMS);
	const char *algorithm = curve_algorithm(params), *curve = openssl_key_name_curve(params);
	struct buf point;
	EVP_PKEY *out = NULL;
	buf_init(&point, ATTRIBUTE_SIZE_MAX);
	if (curve_point(params, attribute_list_bytes(key, CKA_EC_POINT), &point) == CKR_OK && algorithm)
		out = EVP_PKEY_new_raw_public_key_ex(digest_context(), algorithm, NULL, point.data, point.size);
	else if (point.size && curve)
		out = openssl_key_from_point(curve, (struct bytes){ point.data, point.size });
	buf_finish(&point);
	return out;
}

EVP_PKEY *openssl_key_from_parts(const struct attribute_list *key)
{
	const struct key_type *type = key_type_of(key);
	CK_OBJECT_CLASS class = attribute_list_ulong(key, CKA_CLASS, CKO_DATA);
	if (type->algorithm)
		return build_from_numbers(type, class, key);
	return type->layout == KEY_LAYOUT_CURVE && class == CKO_PUBLIC_KEY ? build_on_curve(key) : NULL;
}
