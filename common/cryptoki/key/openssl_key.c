#include "common/cryptoki/key/openssl_key.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/key_types.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/param_build.h>
#include <openssl/x509.h>

static bool add_number(OSSL_PARAM_BLD *builder, const struct attribute_list *key,
                       const struct key_part *part, BIGNUM **out)
{
	struct bytes value = attribute_list_bytes(key, part->type);
	if (!value.size || value.size > ATTRIBUTE_SIZE_MAX)
		return false;
	*out = BN_bin2bn(value.data, (int)value.size, NULL);
	return *out && OSSL_PARAM_BLD_push_BN(builder, part->number, *out) == 1;
}

CK_RV openssl_key_from_params(const char *algorithm, int selection, OSSL_PARAM *params,
                              EVP_PKEY **out)
{
	EVP_PKEY_CTX *context =
		params ? EVP_PKEY_CTX_new_from_name(digest_context(), algorithm, NULL) : NULL;
	CK_RV rv = CKR_FUNCTION_NOT_SUPPORTED;
	*out = NULL;
	if (context && EVP_PKEY_fromdata_init(context) == 1)
		rv = EVP_PKEY_fromdata(context, out, selection, params) == 1
		             ? CKR_OK
		             : CKR_ATTRIBUTE_VALUE_INVALID;
	EVP_PKEY_CTX_free(context);
	return rv;
}

EVP_PKEY *openssl_key_build(const char *algorithm, int selection, OSSL_PARAM_BLD *builder)
{
	EVP_PKEY *out;
	/* wiped when freed, if the numbers are secure ones */
	OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(builder);
	openssl_key_from_params(algorithm, selection, params, &out);
	OSSL_PARAM_free(params);
	return out;
}

/* CKA_VALUE of a private key is not the part of that name. */
static EVP_PKEY *build_from_numbers(const struct key_type *type, CK_OBJECT_CLASS class,
                                    const struct attribute_list *key)
{
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	BIGNUM *numbers[KEY_PARTS_MAX] = { NULL };
	bool has_all = builder != NULL;
	for (size_t i = 0; has_all && i < KEY_PARTS_MAX; i++)
		if (type->parts[i].number)
			has_all = key_part_need(&type->parts[i], class) != PART_ABSENT &&
			          add_number(builder, key, &type->parts[i], &numbers[i]);
	EVP_PKEY *out = has_all ? openssl_key_build(type->algorithm, EVP_PKEY_PUBLIC_KEY, builder)
	                        : NULL;
	OSSL_PARAM_BLD_free(builder);
	for (size_t i = 0; i < KEY_PARTS_MAX; i++)
		BN_free(numbers[i]);
	return out;
}

int openssl_key_find_curve(struct bytes params)
{
	struct curve_oid curve = curve_find_oid(params);
	const unsigned char *at = curve.der;
	ASN1_OBJECT *oid = curve.size ? d2i_ASN1_OBJECT(NULL, &at, (long)curve.size) : NULL;
	int nid = oid ? OBJ_obj2nid(oid) : NID_undef;
	ASN1_OBJECT_free(oid);
	return nid;
}

EVP_PKEY *openssl_key_from_point(int curve, struct bytes point)
{
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	EVP_PKEY *out = NULL;
	if (builder &&
	    OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, OBJ_nid2sn(curve),
	                                    0) == 1 &&
	    OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.data,
	                                     point.size) == 1)
		out = openssl_key_build("EC", EVP_PKEY_PUBLIC_KEY, builder);
	OSSL_PARAM_BLD_free(builder);
	return out;
}

static EVP_PKEY *build_on_curve(const struct attribute_list *key)
{
	struct bytes params = attribute_list_bytes(key, CKA_EC_PARAMS);
	const char *algorithm = curve_algorithm(params);
	int curve = openssl_key_find_curve(params);
	struct buf point;
	EVP_PKEY *out = NULL;
	buf_init(&point, ATTRIBUTE_SIZE_MAX);
	if (curve_point(params, attribute_list_bytes(key, CKA_EC_POINT), &point) == CKR_OK &&
	    algorithm)
		out = EVP_PKEY_new_raw_public_key_ex(digest_context(), algorithm, NULL, point.data,
		                                     point.size);
	else if (point.size && curve != NID_undef)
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
	return type->layout == KEY_LAYOUT_CURVE && class == CKO_PUBLIC_KEY ? build_on_curve(key)
	                                                                   : NULL;
}

EVP_PKEY *openssl_key_from_info(struct bytes der, bool must_be_whole)
{
	const unsigned char *at = der.data;
	EVP_PKEY *key = at ? d2i_PUBKEY_ex(NULL, &at, (long)der.size, digest_context(), NULL)
	                   : NULL;
	if (!key || !must_be_whole || at == (const unsigned char *)der.data + der.size)
		return key;
	EVP_PKEY_free(key);
	return NULL;
}

EVP_PKEY *openssl_key_from_certificate(struct bytes der)
{
	const unsigned char *at = der.data;
	X509 *certificate = X509_new_ex(digest_context(), NULL);
	EVP_PKEY *key = at && certificate && d2i_X509(&certificate, &at, (long)der.size)
	                        ? X509_get_pubkey(certificate)
	                        : NULL;
	X509_free(certificate);
	return key;
}

bool openssl_key_write_info(const EVP_PKEY *key, struct buf *out)
{
	unsigned char *der = NULL;
	int size = key ? i2d_PUBKEY(key, &der) : 0;
	if (size > 0)
		buf_add(out, der, (size_t)size);
	OPENSSL_free(der);
	return size > 0;
}

bool openssl_key_copy_number(const EVP_PKEY *key, const char *name, uint8_t *out, size_t size_max,
                             size_t *size)
{
	BIGNUM *number = NULL;
	bool is_read = EVP_PKEY_get_bn_param(key, name, &number) == 1 &&
	               (size_t)BN_num_bytes(number) <= size_max;
	*size = is_read ? (size_t)BN_bn2bin(number, out) : 0;
	BN_clear_free(number);
	return is_read;
}
