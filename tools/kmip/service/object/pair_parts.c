#include "tools/kmip/service/object/pair_parts.h"
#include "common/base/array.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/openssl_key.h"
#include "common/messages/bytes.h"
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <string.h>

/* OpenSSL does not use a large RSA key whose public exponent has more bits than this. */
#define EXPONENT_BITS_MAX 64

/* The size in bytes of an uncompressed point on P-521. */
#define POINT_SIZE_MAX 133

static const struct pair_curve curves[] = {
	{ 0x01, 192, "prime192v1", { "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x01", 10 } },
	{ 0x04, 224, "secp224r1", { "\x06\x05\x2b\x81\x04\x00\x21", 7 } },
	{ 0x07, 256, "prime256v1", { "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10 } },
	{ 0x0a, 384, "secp384r1", { "\x06\x05\x2b\x81\x04\x00\x22", 7 } },
	{ 0x0d, 521, "secp521r1", { "\x06\x05\x2b\x81\x04\x00\x23", 7 } },
	{ 0x19, 256, "secp256k1", { "\x06\x05\x2b\x81\x04\x00\x0a", 7 } },
};

static const struct {
	CK_ATTRIBUTE_TYPE type;
	const char *name;
} rsa_numbers[PAIR_PARTS_MAX] = {
	{ CKA_MODULUS, OSSL_PKEY_PARAM_RSA_N },
	{ CKA_PUBLIC_EXPONENT, OSSL_PKEY_PARAM_RSA_E },
	{ CKA_PRIVATE_EXPONENT, OSSL_PKEY_PARAM_RSA_D },
	{ CKA_PRIME_1, OSSL_PKEY_PARAM_RSA_FACTOR1 },
	{ CKA_PRIME_2, OSSL_PKEY_PARAM_RSA_FACTOR2 },
	{ CKA_EXPONENT_1, OSSL_PKEY_PARAM_RSA_EXPONENT1 },
	{ CKA_EXPONENT_2, OSSL_PKEY_PARAM_RSA_EXPONENT2 },
	{ CKA_COEFFICIENT, OSSL_PKEY_PARAM_RSA_COEFFICIENT1 },
};

const struct pair_curve *pair_curve_find(int64_t number, int64_t bits)
{
	for (size_t i = 0; i < COUNT(curves); i++)
		if (curves[i].number == number || (!number && curves[i].bits == bits))
			return &curves[i];

	return NULL;
}

bool pair_parts_init(struct pair_parts *parts, bool is_rsa, bool is_private)
{
	*parts = (struct pair_parts){ .is_rsa = is_rsa, .is_private = is_private, .count = 2 };
	if (is_rsa && is_private)
		parts->count = PAIR_PARTS_MAX;

	parts->memory = secret_create(NULL, parts->count * PAIR_PART_SIZE_MAX);
	if (!parts->memory)
		return false;

	for (size_t i = 0; i < parts->count; i++) {
		uint8_t *value = parts->memory->data + i * PAIR_PART_SIZE_MAX;
		parts->list[i] = (CK_ATTRIBUTE){ rsa_numbers[i].type, value, PAIR_PART_SIZE_MAX };
	}

	if (!is_rsa) {
		parts->list[PAIR_CURVE].type = CKA_EC_PARAMS;
		parts->list[PAIR_EC_VALUE].type = is_private ? CKA_VALUE : CKA_EC_POINT;
	}

	return true;
}

void pair_parts_finish(struct pair_parts *parts)
{
	secret_destroy(parts->memory);
	*parts = (struct pair_parts){ .count = 0 };
}

struct bytes pair_parts_get(const struct pair_parts *parts, size_t position)
{
	const CK_ATTRIBUTE *part = &parts->list[position];
	if (part->ulValueLen == CK_UNAVAILABLE_INFORMATION)
		return (struct bytes){ "", 0 };

	return (struct bytes){ part->pValue, part->ulValueLen };
}

bool pair_parts_set(struct pair_parts *parts, size_t position, struct bytes value)
{
	if (!value.size || value.size > PAIR_PART_SIZE_MAX)
		return false;

	memcpy(parts->list[position].pValue, value.data, value.size);
	parts->list[position].ulValueLen = value.size;
	return true;
}

bool pair_parts_set_on_curve(struct pair_parts *parts, const struct pair_curve *curve,
                             struct bytes value)
{
	if (!curve || !value.size || value.size > POINT_SIZE_MAX)
		return false;

	struct buf canonical;
	buf_init(&canonical, PAIR_PART_SIZE_MAX);

	CK_RV rv;
	if (parts->is_private)
		rv = curve_private(curve->params, value, &canonical);
	else
		rv = curve_point_der(curve->params, value, &canonical);

	bool is_set = rv == CKR_OK && pair_parts_set(parts, PAIR_CURVE, curve->params) &&
	              pair_parts_set(parts, PAIR_EC_VALUE, bytes_of_buf(&canonical));
	buf_finish(&canonical);
	return is_set;
}

const struct pair_curve *pair_parts_get_curve(const struct pair_parts *parts)
{
	for (size_t i = 0; i < COUNT(curves); i++)
		if (bytes_equal(curves[i].params, pair_parts_get(parts, PAIR_CURVE)))
			return &curves[i];

	return NULL;
}

/* ---- from OpenSSL */

static const struct pair_curve *find_curve_of_key(const EVP_PKEY *key)
{
	char name[64];
	if (!EVP_PKEY_get_group_name(key, name, sizeof name, NULL))
		return NULL;

	for (size_t i = 0; i < COUNT(curves); i++)
		if (strcmp(curves[i].name, name) == 0)
			return &curves[i];

	return NULL;
}

static bool take_ec_key(struct pair_parts *parts, const EVP_PKEY *key)
{
	uint8_t *value = parts->list[PAIR_EC_VALUE].pValue;
	size_t size = 0;

	if (parts->is_private)
		openssl_key_copy_number(key, OSSL_PKEY_PARAM_PRIV_KEY, value, PAIR_PART_SIZE_MAX,
		                        &size);
	else if (!EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, value,
	                                          PAIR_PART_SIZE_MAX, &size))
		return false;

	return pair_parts_set_on_curve(parts, find_curve_of_key(key),
	                               (struct bytes){ value, size });
}

bool pair_parts_take_key(struct pair_parts *parts, const EVP_PKEY *key)
{
	if (!parts->is_rsa)
		return take_ec_key(parts, key);

	for (size_t i = 0; i < parts->count; i++) {
		size_t size;
		if (!openssl_key_copy_number(key, rsa_numbers[i].name, parts->list[i].pValue,
		                             PAIR_PART_SIZE_MAX, &size))
			return false;

		parts->list[i].ulValueLen = size;
	}

	return true;
}

/* ---- to OpenSSL */

/* Returns NULL for an empty part. OpenSSL wipes the copies that it makes of a secure number. */
static BIGNUM *convert_number(const struct pair_parts *parts, size_t position)
{
	struct bytes digits = pair_parts_get(parts, position);
	BIGNUM *number = BN_secure_new();
	if (!number || !digits.size || !BN_bin2bn(digits.data, (int)digits.size, number)) {
		BN_clear_free(number);
		return NULL;
	}

	BN_set_flags(number, BN_FLG_CONSTTIME);
	return number;
}

/* Returns true if a * b is 1 modulo `modulus`. */
static bool is_inverse(const BIGNUM *a, const BIGNUM *b, const BIGNUM *modulus, BN_CTX *context)
{
	BIGNUM *product = BN_CTX_get(context);

	return product && BN_mod_mul(product, a, b, modulus, context) && BN_is_one(product);
}

static bool has_fitting_exponents(BIGNUM *const numbers[], size_t prime, size_t exponent,
                                  BN_CTX *context)
{
	BIGNUM *order = BN_CTX_get(context);
	BIGNUM *rest = BN_CTX_get(context);

	return rest && BN_sub(order, numbers[prime], BN_value_one()) &&
	       BN_mod(rest, numbers[PAIR_PRIVATE_EXPONENT], order, context) &&
	       BN_cmp(rest, numbers[exponent]) == 0 &&
	       is_inverse(numbers[PAIR_PUBLIC_EXPONENT], rest, order, context);
}

/* Checks the equations of RFC 8017, 3.2. */
static bool has_fitting_secrets(BIGNUM *const numbers[])
{
	BN_CTX *context = BN_CTX_secure_new_ex(digest_context());
	if (!context)
		return false;

	BN_CTX_start(context);
	const BIGNUM *p = numbers[PAIR_PRIME_1], *q = numbers[PAIR_PRIME_2];
	BIGNUM *product = BN_CTX_get(context);
	bool fits = product && BN_mul(product, p, q, context) &&
	            BN_cmp(product, numbers[PAIR_MODULUS]) == 0 &&
	            has_fitting_exponents(numbers, PAIR_PRIME_1, PAIR_EXPONENT_1, context) &&
	            has_fitting_exponents(numbers, PAIR_PRIME_2, PAIR_EXPONENT_2, context) &&
	            is_inverse(q, numbers[PAIR_COEFFICIENT], p, context);

	BN_CTX_end(context);
	BN_CTX_free(context);
	return fits;
}

static bool has_fitting_numbers(BIGNUM *const numbers[], bool is_private)
{
	const BIGNUM *modulus = numbers[PAIR_MODULUS], *exponent = numbers[PAIR_PUBLIC_EXPONENT];
	if (BN_num_bits(modulus) < PAIR_RSA_BITS_MIN || !BN_is_odd(modulus))
		return false;
	if (BN_num_bits(exponent) > EXPONENT_BITS_MAX || !BN_is_odd(exponent) ||
	    BN_is_one(exponent))
		return false;

	return !is_private || has_fitting_secrets(numbers);
}

static EVP_PKEY *build_rsa_key(const struct pair_parts *parts)
{
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	BIGNUM *numbers[PAIR_PARTS_MAX] = { NULL };
	bool has_all = builder != NULL;
	for (size_t i = 0; has_all && i < parts->count; i++) {
		numbers[i] = convert_number(parts, i);
		has_all = numbers[i] &&
		          OSSL_PARAM_BLD_push_BN(builder, rsa_numbers[i].name, numbers[i]);
	}

	EVP_PKEY *key = NULL;
	int selection = parts->is_private ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY;
	if (has_all && has_fitting_numbers(numbers, parts->is_private))
		key = openssl_key_build("RSA", selection, builder);

	OSSL_PARAM_BLD_free(builder);
	for (size_t i = 0; i < parts->count; i++)
		BN_clear_free(numbers[i]);

	return key;
}

/* Returns the size of the public point for the private `number`, or 0 on failure. */
static size_t compute_point(const struct pair_curve *curve, const BIGNUM *number,
                            uint8_t out[POINT_SIZE_MAX])
{
	EC_GROUP *group = EC_GROUP_new_by_curve_name_ex(digest_context(), NULL,
	                                                openssl_key_find_curve(curve->params));
	if (!group)
		return 0;

	EC_POINT *point = EC_POINT_new(group);
	size_t size = 0;
	if (point && EC_POINT_mul(group, point, number, NULL, NULL, NULL))
		size = EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, out,
		                          POINT_SIZE_MAX, NULL);

	EC_POINT_clear_free(point);
	EC_GROUP_free(group);
	return size;
}

static EVP_PKEY *build_ec_private_key(const struct pair_parts *parts,
                                      const struct pair_curve *curve)
{
	BIGNUM *number = convert_number(parts, PAIR_EC_VALUE);
	if (!number)
		return NULL;

	uint8_t point[POINT_SIZE_MAX];
	size_t size = compute_point(curve, number, point);
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	EVP_PKEY *key = NULL;
	if (size && builder &&
	    OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve->name, 0) &&
	    OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, size) &&
	    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_PRIV_KEY, number))
		key = openssl_key_build("EC", EVP_PKEY_KEYPAIR, builder);

	OSSL_PARAM_BLD_free(builder);
	BN_clear_free(number);
	return key;
}

static EVP_PKEY *build_ec_key(const struct pair_parts *parts)
{
	const struct pair_curve *curve = pair_parts_get_curve(parts);
	if (!curve)
		return NULL;
	if (parts->is_private)
		return build_ec_private_key(parts, curve);

	struct buf point;
	EVP_PKEY *key = NULL;
	buf_init(&point, POINT_SIZE_MAX);
	if (curve_point(curve->params, pair_parts_get(parts, PAIR_EC_VALUE), &point) == CKR_OK)
		key = openssl_key_from_point(openssl_key_find_curve(curve->params),
		                             bytes_of_buf(&point));

	buf_finish(&point);
	return key;
}

EVP_PKEY *pair_parts_build_key(const struct pair_parts *parts)
{
	EVP_PKEY *key = parts->is_rsa ? build_rsa_key(parts) : build_ec_key(parts);

	/* The thread's TLS connection shares OpenSSL's error queue. */
	ERR_clear_error();
	return key;
}
