/* Keys in every form that applications and tokens give them, against OpenSSL's own encodings. */
#include "common/cryptoki/attribute/attribute_form.h"
#include "common/base/crypto/digest.h"
#include "tests/check.h"
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <string.h>

static const struct bytes p256 = { "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10 },
			  p384 = { "\x06\x05\x2b\x81\x04\x00\x22", 7 },
			  p521 = { "\x06\x05\x2b\x81\x04\x00\x23", 7 },
			  ed25519 = { "\x06\x03\x2b\x65\x70", 5 },
			  x448 = { "\x06\x03\x2b\x65\x6f", 5 };

static struct attribute_list key_of(CK_KEY_TYPE type, struct bytes params)
{
	struct attribute_list list = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set_ulong(&list, CKA_KEY_TYPE, type), ERR_OK);
	if (params.size)
		CHECK_EQUAL(attribute_list_set(&list, CKA_EC_PARAMS, params.data, params.size),
		            ERR_OK);
	return list;
}

/* The form that an attribute of such a key gets: `want`, or a refusal. */
static void becomes(CK_KEY_TYPE key_type, struct bytes params, CK_ATTRIBUTE_TYPE type,
                    struct bytes given, CK_RV rv, struct bytes want)
{
	struct attribute_list key = key_of(key_type, params);
	CHECK_EQUAL(attribute_list_set(&key, type, given.data, given.size), ERR_OK);
	CU_ASSERT_EQUAL(attributes_set_forms(&key, &key), rv);
	const Craton__Attribute *got = attribute_list_get(&key, type);
	if (rv == CKR_OK)
		CU_ASSERT(got->value.len == want.size &&
		          (!want.size || memcmp(got->value.data, want.data, want.size) == 0));
	attribute_list_finish(&key);
}

struct encoded {
	uint8_t bytes[300];
	size_t size;
};
#define BYTES_OF(encoded) \
	(struct bytes) \
	{ \
		(encoded).bytes, (encoded).size \
	}

static struct encoded wrapped(int tag, struct bytes content)
{
	struct encoded out = { .bytes = { (uint8_t)tag }, .size = 1 };
	if (content.size >= 0x80)
		out.bytes[out.size++] = 0x81;
	out.bytes[out.size++] = (uint8_t)content.size;
	memcpy(out.bytes + out.size, content.data, content.size);
	out.size += content.size;
	return out;
}

static struct encoded encode(const EC_GROUP *group, const EC_POINT *point,
                             point_conversion_form_t form)
{
	struct encoded out = { .size = 0 };
	out.size = EC_POINT_point2oct(group, point, form, out.bytes, sizeof out.bytes, NULL);
	return out;
}

static void point_in_each_form(struct bytes params, const EC_GROUP *group, const EC_POINT *point)
{
	static const point_conversion_form_t forms[] = { POINT_CONVERSION_UNCOMPRESSED,
		                                         POINT_CONVERSION_COMPRESSED,
		                                         POINT_CONVERSION_HYBRID };
	struct encoded plain = encode(group, point, POINT_CONVERSION_UNCOMPRESSED),
		       want = wrapped(0x04, BYTES_OF(plain));
	for (size_t i = 0; i < 3; i++) {
		struct encoded raw = encode(group, point, forms[i]),
			       octets = wrapped(0x04, BYTES_OF(raw));
		struct encoded padded = { .size = raw.size + 1 };
		memcpy(padded.bytes + 1, raw.bytes, raw.size);
		struct encoded bits = wrapped(0x03, BYTES_OF(padded));
		becomes(CKK_EC, params, CKA_EC_POINT, BYTES_OF(raw), CKR_OK, BYTES_OF(want));
		becomes(CKK_EC, params, CKA_EC_POINT, BYTES_OF(octets), CKR_OK, BYTES_OF(want));
		becomes(CKK_EC, params, CKA_EC_POINT, BYTES_OF(bits), CKR_OK, BYTES_OF(want));
		raw.size--;
		becomes(CKK_EC, params, CKA_EC_POINT, BYTES_OF(raw), CKR_ATTRIBUTE_VALUE_INVALID,
		        params);
	}
	plain.bytes[plain.size - 1] ^= 1; /* beside the curve */
	becomes(CKK_EC, params, CKA_EC_POINT, BYTES_OF(plain), CKR_ATTRIBUTE_VALUE_INVALID, params);
}

static void a_point_is_an_octet_string_whatever_it_was(void)
{
	const struct {
		int nid;
		struct bytes params;
	} curves[] = { { NID_X9_62_prime256v1, p256 },
		       { NID_secp384r1, p384 },
		       { NID_secp521r1, p521 } };
	for (size_t i = 0; i < 3; i++) {
		EC_GROUP *group = EC_GROUP_new_by_curve_name(curves[i].nid);
		point_in_each_form(curves[i].params, group, EC_GROUP_get0_generator(group));
		EC_GROUP_free(group);
	}
}

/* A raw point whose first bytes are 04 3f looks like an OCTET STRING of 63 bytes. One in 256
 * does. */
static void a_raw_point_is_not_taken_for_an_octet_string(void)
{
	EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
	EC_POINT *point = EC_POINT_dup(EC_GROUP_get0_generator(group), group);
	struct encoded raw = encode(group, point, POINT_CONVERSION_UNCOMPRESSED);
	for (int i = 0; i < 100000 && raw.bytes[1] != 0x3f; i++) {
		EC_POINT_add(group, point, point, EC_GROUP_get0_generator(group), NULL);
		raw = encode(group, point, POINT_CONVERSION_UNCOMPRESSED);
	}
	CU_ASSERT_EQUAL_FATAL(raw.bytes[1], 0x3f);
	point_in_each_form(p256, group, point);
	EC_POINT_free(point);
	EC_GROUP_free(group);
}

static void edwards_and_montgomery_points_are_octet_strings_too(void)
{
	const struct {
		CK_KEY_TYPE type;
		struct bytes params;
		size_t size;
	} curves[] = {
		{ CKK_EC_EDWARDS, ed25519, 32 },
		{ CKK_EC_MONTGOMERY, x448, 56 },
		{ CKK_EC_EDWARDS, x448, 56 },
	};
	uint8_t value[57] = { 0, 1, 2, 3, [55] = 9 };
	for (size_t i = 0; i < 3; i++) {
		struct bytes raw = { value, curves[i].size };
		struct encoded want = wrapped(0x04, raw);
		becomes(curves[i].type, curves[i].params, CKA_EC_POINT, raw, CKR_OK,
		        BYTES_OF(want));
		becomes(curves[i].type, curves[i].params, CKA_EC_POINT, BYTES_OF(want), CKR_OK,
		        BYTES_OF(want));
		raw.size++;
		becomes(curves[i].type, curves[i].params, CKA_EC_POINT, raw,
		        CKR_ATTRIBUTE_VALUE_INVALID, raw);
		becomes(curves[i].type, curves[i].params, CKA_VALUE,
		        (struct bytes){ value, curves[i].size }, CKR_OK,
		        (struct bytes){ value, curves[i].size });
		becomes(curves[i].type, curves[i].params, CKA_VALUE, raw,
		        CKR_ATTRIBUTE_VALUE_INVALID, raw);
	}
}

static void a_curve_is_its_object_identifier(void)
{
	static const struct bytes names[] = { { "\x13\x09secp256r1", 11 },
		                              { "\x13\x05P-256", 7 },
		                              { "\x13\x0aprime256v1", 12 } };
	EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
	unsigned char *der = NULL;
	for (size_t i = 0; i < 3; i++)
		becomes(CKK_EC, p256, CKA_EC_PARAMS, names[i], CKR_OK, p256);
	EC_GROUP_set_asn1_flag(group, OPENSSL_EC_EXPLICIT_CURVE);
	int size = i2d_ECPKParameters(group, &der);
	CU_ASSERT_FATAL(size > 100);
	becomes(CKK_EC, p256, CKA_EC_PARAMS, (struct bytes){ der, (size_t)size }, CKR_OK, p256);
	becomes(CKK_EC, p256, CKA_EC_PARAMS, (struct bytes){ der, (size_t)size - 1 },
	        CKR_DOMAIN_PARAMS_INVALID, p256);
	becomes(CKK_EC_EDWARDS, ed25519, CKA_EC_PARAMS,
	        (struct bytes){ "\x13\x0c"
	                        "edwards25519",
	                        14 },
	        CKR_OK, ed25519);
	OPENSSL_free(der);
	EC_GROUP_free(group);
}

static void a_curve_that_cannot_be_is_refused(void)
{
	static const struct bytes none[] = { { "\x05\x00", 2 },
		                             { "\x06\x7f", 2 },
		                             { "P-256", 5 },
		                             { "\x30\x00", 2 },
		                             { "\x06", 1 } };
	static const struct bytes unknown = { "\x06\x03\x2a\x03\x04", 5 },
				  octets = { "\x04\x03\x04xy", 5 }, raw = { "\x04xy", 3 };
	for (size_t i = 0; i < sizeof none / sizeof *none; i++)
		becomes(CKK_EC, p256, CKA_EC_PARAMS, none[i], CKR_DOMAIN_PARAMS_INVALID, p256);
	becomes(CKK_EC, p256, CKA_EC_PARAMS, ed25519, CKR_CURVE_NOT_SUPPORTED, p256);
	becomes(CKK_EC_MONTGOMERY, x448, CKA_EC_PARAMS, ed25519, CKR_CURVE_NOT_SUPPORTED, x448);
	becomes(CKK_EC_EDWARDS, x448, CKA_EC_PARAMS, p256, CKR_CURVE_NOT_SUPPORTED, x448);
	/* A token may know more curves than we do, but of its points only an OCTET STRING says what
	 * it is. */
	becomes(CKK_EC, unknown, CKA_EC_POINT, octets, CKR_OK, octets);
	becomes(CKK_EC, unknown, CKA_EC_POINT, raw, CKR_ATTRIBUTE_VALUE_INVALID, raw);
}

static void a_private_value_is_as_long_as_the_order(void)
{
	uint8_t value[67] = { [66] = 7 };
	for (size_t size = 1; size <= sizeof value; size++) {
		struct bytes given = { value + sizeof value - size, size };
		becomes(CKK_EC, p256, CKA_VALUE, given, CKR_OK, (struct bytes){ value + 35, 32 });
		becomes(CKK_EC, p521, CKA_VALUE, given, CKR_OK, (struct bytes){ value + 1, 66 });
	}
	/* 0 */
	becomes(CKK_EC, p256, CKA_VALUE, (struct bytes){ value, 32 }, CKR_ATTRIBUTE_VALUE_INVALID,
	        p256);
	memset(value, 0xff, 32);
	/* beyond the order */
	becomes(CKK_EC, p256, CKA_VALUE, (struct bytes){ value, 32 }, CKR_ATTRIBUTE_VALUE_INVALID,
	        p256);
}

static void numbers_have_no_leading_zeros_and_other_values_keep_theirs(void)
{
	static const struct bytes none = { NULL, 0 }, zeros = { "\0\0\x80\0", 4 },
				  bare = { "\x80\0", 2 }, nothing = { "\0\0", 2 };
	static const CK_ATTRIBUTE_TYPE of_rsa[] = { CKA_MODULUS,          CKA_PUBLIC_EXPONENT,
		                                    CKA_PRIVATE_EXPONENT, CKA_PRIME_1,
		                                    CKA_PRIME_2,          CKA_EXPONENT_1,
		                                    CKA_EXPONENT_2,       CKA_COEFFICIENT },
				       of_groups[] = { CKA_PRIME, CKA_SUBPRIME, CKA_BASE,
		                                       CKA_VALUE };
	static const CK_KEY_TYPE groups[] = { CKK_DSA, CKK_DH, CKK_X9_42_DH };
	for (size_t i = 0; i < sizeof of_rsa / sizeof *of_rsa; i++) {
		becomes(CKK_RSA, none, of_rsa[i], zeros, CKR_OK, bare);
		becomes(CKK_RSA, none, of_rsa[i], nothing, CKR_ATTRIBUTE_VALUE_INVALID, bare);
	}
	for (size_t i = 0; i < 12; i++)
		becomes(groups[i / 4], none, of_groups[i % 4], zeros, CKR_OK, bare);
	becomes(CKK_GENERIC_SECRET, none, CKA_VALUE, zeros, CKR_OK, zeros);
	becomes(CKK_RSA, none, CKA_ID, zeros, CKR_OK, zeros);
}

TESTS("wire: attribute form", SAY(a_point_is_an_octet_string_whatever_it_was),
      SAY(a_raw_point_is_not_taken_for_an_octet_string),
      SAY(edwards_and_montgomery_points_are_octet_strings_too),
      SAY(a_curve_is_its_object_identifier), SAY(a_curve_that_cannot_be_is_refused),
      SAY(a_private_value_is_as_long_as_the_order),
      SAY(numbers_have_no_leading_zeros_and_other_values_keep_theirs))
