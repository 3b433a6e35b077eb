#include "backend/key/format/key_info.h"
#include "base/crypto/digest.h"
#include "wire/encoding/curve.h"
#include "wire/encoding/openssl_key.h"
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/x509.h>
#include <string.h>

#define POINT_SIZE_MAX 160 /* bytes: 1 and twice those of a field of 636 bits */

static struct bytes bytes_of(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type)
{
	const Craton__Attribute *attribute = attribute_list_get(key, type);
	return (struct bytes){ attribute ? attribute->value.data : NULL, attribute ? attribute->value.len : 0 };
}

static CK_RV check(const Craton__Attribute *said, const EVP_PKEY *key)
{
	const unsigned char *at = said->value.data;
	EVP_PKEY *other = d2i_PUBKEY_ex(NULL, &at, (long)said->value.len, digest_context(), NULL);
	bool same = other && at == said->value.data + said->value.len && EVP_PKEY_eq(key, other) == 1;
	EVP_PKEY_free(other);
	return same ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV set(struct attribute_list *list, const EVP_PKEY *key)
{
	unsigned char *der = NULL;
	int size = i2d_PUBKEY(key, &der);
	enum err err = size > 0 ? attribute_list_set(list, CKA_PUBLIC_KEY_INFO, der, (size_t)size) : ERR_OK;
	OPENSSL_free(der);
	return err == ERR_OK ? CKR_OK : CKR_HOST_MEMORY;
}

/* ---- keys with a parameter set, which OpenSSL need not know */

#define PREFIX_SIZE_MAX 22

static size_t der_size(size_t content)
{
	return content + (content >= 0x100 ? 4 : content >= 0x80 ? 3 : 2);
}

/* For less than 64 KiB of content. Returns the place behind the header. */
static uint8_t *put_header(uint8_t *at, uint8_t tag, size_t size)
{
	*at++ = tag;
	if (size >= 0x80)
		*at++ = size >= 0x100 ? 0x82 : 0x81;
	if (size >= 0x100)
		*at++ = (uint8_t)(size >> 8);
	*at++ = (uint8_t)size;
	return at;
}

/* The bytes before the public value in SEQUENCE { SEQUENCE { the set's identifier }, BIT STRING } (RFC 9881). Returns their number. */
static size_t put_prefix(const struct parameter_set *set, uint8_t out[PREFIX_SIZE_MAX])
{
	uint8_t *at = put_header(out, 0x30, der_size(sizeof set->oid) + der_size(1 + set->public_size));
	at = put_header(at, 0x30, sizeof set->oid);
	memcpy(at, set->oid, sizeof set->oid);
	at = put_header(at + sizeof set->oid, 0x03, 1 + set->public_size);
	*at++ = 0; /* unused bits */
	return (size_t)(at - out);
}

struct bytes key_info_find_public_value(const struct parameter_set *set, struct bytes info)
{
	uint8_t prefix[PREFIX_SIZE_MAX];
	size_t size = put_prefix(set, prefix);
	if (info.size != size + set->public_size || memcmp(info.data, prefix, size) != 0)
		return (struct bytes){ NULL, 0 };
	return (struct bytes){ (const uint8_t *)info.data + size, set->public_size };
}

CK_RV key_info_set_public_value(struct attribute_list *list, const struct parameter_set *set, struct bytes value)
{
	const Craton__Attribute *said = attribute_list_get(list, CKA_PUBLIC_KEY_INFO);
	uint8_t info[PREFIX_SIZE_MAX + PARAMETER_SET_PUBLIC_SIZE_MAX];
	if (said && !said->value.len)
		return CKR_OK;
	if (!value.data || value.size != set->public_size)
		return said ? CKR_ATTRIBUTE_TYPE_INVALID : CKR_OK;
	size_t size = put_prefix(set, info) + value.size;
	memcpy(info + size - value.size, value.data, value.size);
	if (said)
		return said->value.len == size && memcmp(said->value.data, info, size) == 0 ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID;
	return attribute_list_set(list, CKA_PUBLIC_KEY_INFO, info, size) == ERR_OK ? CKR_OK : CKR_HOST_MEMORY;
}

/* ---- any key */

CK_RV key_info_set(struct attribute_list *list)
{
	const struct parameter_set *parameter_set = parameter_set_of(list);
	if (parameter_set && attribute_list_ulong(list, CKA_CLASS, CKO_DATA) == CKO_PUBLIC_KEY)
		return key_info_set_public_value(list, parameter_set, bytes_of(list, CKA_VALUE));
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

/* ---- learned */

static void add_header(struct buf *out, uint8_t tag, size_t size)
{
	uint8_t header[4];
	buf_add(out, header, (size_t)(put_header(header, tag, size) - header));
}

/* The point in CKA_EC_POINT as the directory has it: an OCTET STRING of less than 256 bytes. */
static struct bytes point_of(const struct attribute_list *key)
{
	struct bytes octets = bytes_of(key, CKA_EC_POINT);
	size_t header = octets.size > 0x82 ? 3 : 2;
	bool is_short = octets.size > header && octets.size < 0x100;
	return is_short ? (struct bytes){ (const uint8_t *)octets.data + header, octets.size - header } : (struct bytes){ NULL, 0 };
}

/* RFC 5480, 2: SEQUENCE { SEQUENCE { id-ecPublicKey, the curve's identifier }, BIT STRING }. */
static CK_RV set_point(struct attribute_list *list, struct bytes curve, struct bytes point)
{
	static const uint8_t ec_public_key[] = { 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01 };
	size_t algorithm = sizeof ec_public_key + curve.size, bits = 1 + point.size;
	struct buf info;
	buf_init(&info, 0x200);
	add_header(&info, 0x30, der_size(algorithm) + der_size(bits));
	add_header(&info, 0x30, algorithm);
	buf_add(&info, ec_public_key, sizeof ec_public_key);
	buf_add(&info, curve.data, curve.size);
	add_header(&info, 0x03, bits);
	buf_add_u8(&info, 0); /* unused bits */
	buf_add(&info, point.data, point.size);
	enum err err = info.failed ? ERR_NO_MEMORY : attribute_list_set(list, CKA_PUBLIC_KEY_INFO, info.data, info.size);
	buf_finish(&info);
	return err == ERR_OK ? CKR_OK : CKR_HOST_MEMORY;
}

/* An imported or unwrapped private key with a parameter set has been through key_info_set_public_value (post_quantum.h). */
static bool is_checked_already(const struct attribute_list *key)
{
	return attribute_list_ulong(key, CKA_CLASS, CKO_DATA) == CKO_PRIVATE_KEY && parameter_set_of(key) && !attribute_list_bool(key, CKA_LOCAL, false);
}

CK_RV key_info_set_learned(struct attribute_list *list)
{
	if (is_checked_already(list))
		return CKR_OK;
	bool is_ec = attribute_list_ulong(list, CKA_CLASS, CKO_DATA) == CKO_PUBLIC_KEY &&
	             attribute_list_ulong(list, CKA_KEY_TYPE, CK_UNAVAILABLE_INFORMATION) == CKK_EC;
	struct bytes curve = bytes_of(list, CKA_EC_PARAMS), point = point_of(list);
	bool is_named = curve.size > 2 && curve.size < 0x20 && *(const uint8_t *)curve.data == 0x06;
	if (!is_ec || !is_named || !point.size || point.size > 0xc0 || attribute_list_get(list, CKA_PUBLIC_KEY_INFO))
		return key_info_set(list);
	return set_point(list, curve, point);
}

static bool multiply(const EC_GROUP *group, struct bytes value, uint8_t out[POINT_SIZE_MAX], size_t *size)
{
	BIGNUM *private = BN_secure_new();
	EC_POINT *point = EC_POINT_new(group);
	bool done = private && point && BN_bin2bn(value.data, (int)value.size, private) && EC_POINT_mul(group, point, private, NULL, NULL, NULL) == 1 &&
	            (*size = EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, out, POINT_SIZE_MAX, NULL)) > 0;
	EC_POINT_free(point);
	BN_clear_free(private);
	return done;
}

CK_RV key_info_set_private(struct attribute_list *list, struct bytes value)
{
	const char *name = openssl_key_name_curve(bytes_of(list, CKA_EC_PARAMS));
	uint8_t point[POINT_SIZE_MAX];
	size_t size;
	if (!name || attribute_list_get(list, CKA_PUBLIC_KEY_INFO) || value.size > POINT_SIZE_MAX)
		return CKR_OK;
	EC_GROUP *group = EC_GROUP_new_by_curve_name_ex(digest_context(), NULL, OBJ_sn2nid(name));
	EVP_PKEY *key = group && multiply(group, value, point, &size) ? openssl_key_from_point(name, (struct bytes){ point, size }) : NULL;
	CK_RV rv = key ? set(list, key) : CKR_OK;
	EVP_PKEY_free(key);
	EC_GROUP_free(group);
	return rv;
}

/* What stands in a DER value of this tag at the cursor, which is moved behind it. */
static struct cursor enter_der(struct cursor *cursor, uint8_t tag)
{
	struct cursor inner = { .failed = true };
	bool is_tag = cursor_u8(cursor) == tag;
	size_t size = cursor_u8(cursor);
	if (size == 0x81)
		size = cursor_u8(cursor);
	if (!is_tag || cursor->failed || size > cursor->size)
		return inner;
	inner = cursor_over(cursor->data, size);
	*cursor = cursor_over(cursor->data + size, cursor->size - size);
	return inner;
}

struct bytes key_info_point(const struct attribute_list *list)
{
	struct bytes info = bytes_of(list, CKA_PUBLIC_KEY_INFO), none = { NULL, 0 };
	struct cursor all = cursor_over(info.data, info.size);
	struct cursor key = enter_der(&all, 0x30);
	bool has_algorithm = !enter_der(&key, 0x30).failed;
	struct cursor bits = enter_der(&key, 0x03);
	bool is_whole = cursor_u8(&bits) == 0; /* no unused bits */
	bool is_point = has_algorithm && is_whole && !bits.failed && bits.size && *bits.data == 0x04;
	return is_point ? (struct bytes){ bits.data, bits.size } : none;
}
