#include "backend/key/format/key_info.h"
#include "common/cryptoki/key/curve.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/der.h"
#include "common/cryptoki/key/openssl_key.h"
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/x509.h>

/* The size limit in bytes of an uncompressed EC point: a tag byte, and two coordinates of up to 79
 * bytes. */
#define POINT_SIZE_MAX 160

/* Returns CKR_ATTRIBUTE_VALUE_INVALID unless `said`, the CKA_PUBLIC_KEY_INFO that the application
 * has given, describes `key`. */
static CK_RV check(const Craton__Attribute *said, const EVP_PKEY *key)
{
	EVP_PKEY *other = openssl_key_from_info(attribute_bytes(said), true);
	bool same = other && EVP_PKEY_eq(key, other) == 1;
	EVP_PKEY_free(other);
	return same ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV set(struct attribute_list *list, const EVP_PKEY *key)
{
	unsigned char *der = NULL;
	int size = i2d_PUBKEY(key, &der);
	enum err err = size > 0 ? attribute_list_set(list, CKA_PUBLIC_KEY_INFO, der, (size_t)size)
	                        : ERR_OK;
	OPENSSL_free(der);
	return err == ERR_OK ? CKR_OK : CKR_HOST_MEMORY;
}

/* ---- Post-quantum keys. Their SubjectPublicKeyInfo is handled without OpenSSL, which may lack the
 * algorithms. */

struct bytes key_info_find_public_value(const struct parameter_set *set, struct bytes info)
{
	uint8_t space[DER_KEY_INFO_SIZE_MAX];
	const uint8_t *value = info.size > set->public_size
	                               ? (const uint8_t *)info.data + info.size - set->public_size
	                               : NULL;
	return value && bytes_equal(info, der_write_set_info(space, set, value))
	               ? (struct bytes){ value, set->public_size }
	               : (struct bytes){ NULL, 0 };
}

CK_RV key_info_set_public_value(struct attribute_list *list, const struct parameter_set *set,
                                struct bytes value)
{
	const Craton__Attribute *said = attribute_list_get(list, CKA_PUBLIC_KEY_INFO);
	uint8_t space[DER_KEY_INFO_SIZE_MAX];

	if (said && !said->value.len)
		return CKR_OK;
	if (!value.data || value.size != set->public_size)
		return said ? CKR_ATTRIBUTE_TYPE_INVALID : CKR_OK;

	struct bytes info = der_write_set_info(space, set, value.data);
	if (said)
		return bytes_equal(attribute_bytes(said), info) ? CKR_OK
		                                                : CKR_ATTRIBUTE_VALUE_INVALID;
	return attribute_list_set(list, CKA_PUBLIC_KEY_INFO, info.data, info.size) == ERR_OK
	               ? CKR_OK
	               : CKR_HOST_MEMORY;
}

/* ---- Keys of any type */

CK_RV key_info_set(struct attribute_list *list)
{
	const struct parameter_set *parameter_set = parameter_set_of(list);
	if (parameter_set && attribute_list_ulong(list, CKA_CLASS, CKO_DATA) == CKO_PUBLIC_KEY)
		return key_info_set_public_value(list, parameter_set,
		                                 attribute_list_bytes(list, CKA_VALUE));

	const Craton__Attribute *said = attribute_list_get(list, CKA_PUBLIC_KEY_INFO);
	if (said && said->value.len == 0)
		return CKR_OK;

	EVP_PKEY *key = openssl_key_from_parts(list);
	CK_RV rv = CKR_OK;
	if (key)
		rv = said ? check(said, key) : set(list, key);
	else if (said)
		rv = CKR_ATTRIBUTE_TYPE_INVALID;

	EVP_PKEY_free(key);
	return rv;
}

/* ---- EC keys, and keys whose attributes were read from the token */

/* Returns the point in CKA_EC_POINT without the DER OCTET STRING header with which the node stores
 * it. The result is empty if the attribute is missing, or has 256 bytes or more. */
static struct bytes point_of(const struct attribute_list *key)
{
	struct bytes octets = attribute_list_bytes(key, CKA_EC_POINT);
	size_t header = octets.size > 0x82 ? 3 : 2;
	bool is_short = octets.size > header && octets.size < 0x100;
	return is_short ? (struct bytes){ (const uint8_t *)octets.data + header,
		                          octets.size - header }
	                : (struct bytes){ NULL, 0 };
}

/* Sets CKA_PUBLIC_KEY_INFO of an EC key without validating the point. The encoding is SEQUENCE {
 * SEQUENCE { id-ecPublicKey, the curve's identifier }, BIT STRING } (RFC 5480, 2). */
static CK_RV set_point(struct attribute_list *list, struct bytes curve, struct bytes point)
{
	uint8_t space[DER_KEY_INFO_SIZE_MAX];
	struct bytes info = der_write_key_info(space, DER_EC_ALGORITHM, curve, point);
	return attribute_list_set(list, CKA_PUBLIC_KEY_INFO, info.data, info.size) == ERR_OK
	               ? CKR_OK
	               : CKR_HOST_MEMORY;
}

/* Returns true for an imported or unwrapped post-quantum private key. Its CKA_PUBLIC_KEY_INFO has
 * already been set or checked by key_info_set_public_value (see post_quantum.h). */
static bool is_checked_already(const struct attribute_list *key)
{
	return attribute_list_ulong(key, CKA_CLASS, CKO_DATA) == CKO_PRIVATE_KEY &&
	       parameter_set_of(key) && !attribute_list_bool(key, CKA_LOCAL, false);
}

CK_RV key_info_set_learned(struct attribute_list *list)
{
	if (is_checked_already(list))
		return CKR_OK;

	bool is_ec = attribute_list_ulong(list, CKA_CLASS, CKO_DATA) == CKO_PUBLIC_KEY &&
	             attribute_list_ulong(list, CKA_KEY_TYPE, CK_UNAVAILABLE_INFORMATION) == CKK_EC;
	struct bytes curve = attribute_list_bytes(list, CKA_EC_PARAMS), point = point_of(list);
	bool is_named = curve.size > 2 && curve.size < 0x20 && *(const uint8_t *)curve.data == 0x06;

	if (!is_ec || !is_named || !point.size || point.size > 0xc0 ||
	    attribute_list_get(list, CKA_PUBLIC_KEY_INFO))
		return key_info_set(list);
	return set_point(list, curve, point);
}

/* Computes the uncompressed public point that belongs to the EC private key `value`. */
static bool multiply(const EC_GROUP *group, struct bytes value, uint8_t out[POINT_SIZE_MAX],
                     size_t *size)
{
	BIGNUM *private = BN_secure_new();
	EC_POINT *point = EC_POINT_new(group);
	bool done = private && point && BN_bin2bn(value.data, (int)value.size, private) &&
	            EC_POINT_mul(group, point, private, NULL, NULL, NULL) == 1 &&
	            (*size = EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, out,
	                                        POINT_SIZE_MAX, NULL)) > 0;

	EC_POINT_free(point);
	BN_clear_free(private);
	return done;
}

/* Returns the public key of the private `value` on the curve `params`, or NULL. */
static EVP_PKEY *compute_public_key(struct bytes params, struct bytes value)
{
	const char *algorithm = curve_algorithm(params);
	if (algorithm)
		return EVP_PKEY_new_raw_private_key_ex(digest_context(), algorithm, NULL,
		                                       value.data, value.size);

	int curve = openssl_key_find_curve(params);
	if (curve == NID_undef || value.size > POINT_SIZE_MAX)
		return NULL;

	uint8_t point[POINT_SIZE_MAX];
	size_t size;
	EVP_PKEY *key = NULL;
	EC_GROUP *group = EC_GROUP_new_by_curve_name_ex(digest_context(), NULL, curve);
	if (group && multiply(group, value, point, &size))
		key = openssl_key_from_point(curve, (struct bytes){ point, size });

	EC_GROUP_free(group);
	return key;
}

CK_RV key_info_set_private(struct attribute_list *list, struct bytes value)
{
	const Craton__Attribute *said = attribute_list_get(list, CKA_PUBLIC_KEY_INFO);
	if (said && !said->value.len)
		return CKR_OK;

	EVP_PKEY *key = compute_public_key(attribute_list_bytes(list, CKA_EC_PARAMS), value);
	CK_RV rv = CKR_OK;
	if (key)
		rv = said ? check(said, key) : set(list, key);

	EVP_PKEY_free(key);
	return rv;
}

struct bytes key_info_point(const struct attribute_list *list)
{
	struct bytes info = attribute_list_bytes(list, CKA_PUBLIC_KEY_INFO), none = { NULL, 0 };
	struct cursor all = cursor_over(info.data, info.size);
	struct cursor key = der_take(&all, DER_SEQUENCE);
	bool has_algorithm = !der_take(&key, DER_SEQUENCE).failed;
	struct cursor bits = der_take(&key, DER_BITS);

	/* the BIT STRING's first byte counts its unused bits */
	bool is_whole = cursor_u8(&bits) == 0;
	bool is_point = has_algorithm && is_whole && !bits.failed && bits.size &&
	                *bits.data == 0x04;
	return is_point ? (struct bytes){ bits.data, bits.size } : none;
}

EVP_PKEY *key_info_decode(const struct attribute_list *list)
{
	CK_KEY_TYPE type = attribute_list_ulong(list, CKA_KEY_TYPE, CK_UNAVAILABLE_INFORMATION);
	if (type == CKK_RSA)
		return openssl_key_from_parts(list);

	/* OpenSSL verifies no ECDSA signature on the curve SM2. */
	int curve = openssl_key_find_curve(attribute_list_bytes(list, CKA_EC_PARAMS));
	if (curve == NID_sm2)
		return NULL;

	/* Decoding a SubjectPublicKeyInfo takes several times as long as a verification. */
	struct bytes point = key_info_point(list);
	if (type == CKK_EC && curve != NID_undef && point.size)
		return openssl_key_from_point(curve, point);
	return openssl_key_from_info(attribute_list_bytes(list, CKA_PUBLIC_KEY_INFO), true);
}
