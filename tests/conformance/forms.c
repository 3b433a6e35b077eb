/* One key, written in several ways: numbers with and without leading zeros, points and curves in
 * every encoding. What OpenSSL signs and agrees on is right. */
#include "tests/conformance/mechanisms.h"
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/x509.h>

static CK_BYTE p256[] = { 0x06, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7 },
	       by_name[] = "\x13\x09secp256r1";
#define RESULT_MAX 4096 /* bytes that the reference may write */
#define OPEN ATTR_BOOL(CKA_SENSITIVE, CK_FALSE), ATTR_BOOL(CKA_EXTRACTABLE, CK_TRUE)

struct value {
	CK_BYTE bytes[400];
	size_t size;
};

static struct value read_value(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                               CK_ATTRIBUTE_TYPE type)
{
	struct value value = { .size = 0 };
	CK_ATTRIBUTE ask = { type, value.bytes, sizeof value.bytes };
	EXPECT(P11->C_GetAttributeValue(session, key, &ask, 1), CKR_OK);
	value.size = ask.ulValueLen <= sizeof value.bytes ? ask.ulValueLen : 0;
	return value;
}

static CK_RV verify(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, const CK_BYTE *hash,
                    const CK_BYTE *signature, CK_ULONG size)
{
	CK_MECHANISM ecdsa = { CKM_ECDSA, NULL, 0 };
	EXPECT(P11->C_VerifyInit(session, &ecdsa, key), CKR_OK);
	return P11->C_Verify(session, (CK_BYTE *)(uintptr_t)hash, 32,
	                     (CK_BYTE *)(uintptr_t)signature, size);
}

static struct value point_of(EVP_PKEY *key, const char *format)
{
	struct value value = { .size = 0 };
	CU_ASSERT_EQUAL_FATAL(EVP_PKEY_set_utf8_string_param(
				      key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, format),
	                      1);
	CU_ASSERT_EQUAL_FATAL(EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY,
	                                                      value.bytes, sizeof value.bytes,
	                                                      &value.size),
	                      1);
	return value;
}

static struct value in_octets(struct value raw)
{
	struct value value = { .bytes = { 4, (CK_BYTE)raw.size }, .size = raw.size + 2 };
	memcpy(value.bytes + 2, raw.bytes, raw.size);
	return value;
}

static void a_public_key_verifies_however_its_point_is_written(void)
{
	static const CK_BYTE hash[32] = { 1, 2, 3 };
	CK_SESSION_HANDLE session = session_open(RO);
	EVP_PKEY *key = EVP_EC_gen("P-256");
	struct reference_signature how = { .key = key };
	CK_BYTE signature[RESULT_MAX];
	CK_ULONG size = reference_sign(&how, hash, sizeof hash, signature);
	struct value compressed = point_of(key, "compressed"), raw = point_of(key, "uncompressed");
	struct {
		struct value point;
		CK_ATTRIBUTE curve;
	} forms[] = {
		{ in_octets(raw), ATTR_BYTES(CKA_EC_PARAMS, p256) },
		{ raw, ATTR_BYTES(CKA_EC_PARAMS, p256) },
		{ in_octets(compressed), ATTR_BYTES(CKA_EC_PARAMS, p256) },
		{ compressed, ATTR_BYTES(CKA_EC_PARAMS, p256) },
		{ raw, { CKA_EC_PARAMS, by_name, sizeof by_name - 1 } },
	};
	/* Bare SoftHSM takes any point, and calls genuine signatures invalid: only the first form
	 * is for it. */
	for (size_t i = 0; i < (token.is_softhsm ? 1 : COUNT(forms)); i++) {
		CK_OBJECT_HANDLE public_key = CK_INVALID_HANDLE;
		TEMPLATE(template_, ATTR_ULONG(CKA_CLASS, CKO_PUBLIC_KEY),
		         ATTR_ULONG(CKA_KEY_TYPE, CKK_EC), forms[i].curve,
		         { CKA_EC_POINT, forms[i].point.bytes, forms[i].point.size },
		         ATTR_BOOL(CKA_VERIFY, CK_TRUE));
		EXPECT(P11->C_CreateObject(session, template_, COUNT(template_), &public_key),
		       CKR_OK);
		EXPECT(verify(session, public_key, hash, signature, size), CKR_OK);
		struct value point = read_value(session, public_key, CKA_EC_POINT);
		CU_ASSERT(point.size == forms[0].point.size &&
		          memcmp(point.bytes, forms[0].point.bytes, point.size) == 0);
		/* by what it was made of */
		CU_ASSERT(count_objects(session, template_, COUNT(template_), NULL) == 1);
		EXPECT(P11->C_DestroyObject(session, public_key), CKR_OK);
	}
	EVP_PKEY_free(key);
	session_close(session);
}

/* "For signatures passed to a token for verification, the signature may have a shorter length":
 * here r and s begin with a zero each. Made by OpenSSL. */
static void an_ecdsa_signature_may_lack_its_zeros(void)
{
	static const CK_BYTE hash[32] = { 0xb4, 0xa1, 0xb6, 0x0b, 0x2d, 0x18, 0x22, 0xf8,
		                          0xa1, 0x78, 0x62, 0x70, 0x44, 0x92, 0x96, 0x8e,
		                          0x15, 0x80, 0xc6, 0x93, 0x07, 0xa5, 0x71, 0x36,
		                          0xb4, 0x12, 0x75, 0x74, 0xbf, 0xb8, 0xf8, 0x6c };
	static const CK_BYTE signature[62] = { 0xa6, 0xc4, 0x03, 0x52, 0x22, 0xc7, 0xdc, 0x04, 0x28,
		                               0xff, 0xa0, 0x6a, 0x4e, 0xb0, 0xfe, 0xe2, 0xaf, 0x5d,
		                               0x58, 0x77, 0x23, 0x33, 0x60, 0xbf, 0xaf, 0xf2, 0x71,
		                               0x2e, 0xa3, 0xc2, 0x56, 0xb2, 0xed, 0xfc, 0x0f, 0xaa,
		                               0xab, 0x84, 0x52, 0x61, 0x8b, 0x30, 0xcb, 0xff, 0xa3,
		                               0xb8, 0xb1, 0xf9, 0x34, 0xdf, 0xca, 0x23, 0x1d, 0xcd,
		                               0xa0, 0xe1, 0xa6, 0x4c, 0x52, 0xc4, 0xf0, 0xef };
	static const CK_BYTE value[8] = { 0x11, 0x22, 0x33, 0x44, 0x55, 0x66, 0x77, 0x88 };
	CK_SESSION_HANDLE session = session_open(RO);
	CK_OBJECT_HANDLE public_key = CK_INVALID_HANDLE;
	EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
	EC_POINT *point = EC_POINT_new(group);
	BIGNUM *d = BN_bin2bn(value, sizeof value, NULL);
	struct value raw = { .size = 65 };
	CU_ASSERT_EQUAL_FATAL(EC_POINT_mul(group, point, d, NULL, NULL, NULL), 1);
	CU_ASSERT_EQUAL_FATAL(EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED,
	                                         raw.bytes, 65, NULL),
	                      65);
	struct value octets = in_octets(raw);
	TEMPLATE(template_, ATTR_ULONG(CKA_CLASS, CKO_PUBLIC_KEY), ATTR_ULONG(CKA_KEY_TYPE, CKK_EC),
	         ATTR_BYTES(CKA_EC_PARAMS, p256), { CKA_EC_POINT, octets.bytes, octets.size },
	         ATTR_BOOL(CKA_VERIFY, CK_TRUE));
	EXPECT(P11->C_CreateObject(session, template_, COUNT(template_), &public_key), CKR_OK);
	EXPECT_SOFTHSM_DEVIATES(verify(session, public_key, hash, signature, sizeof signature),
	                        CKR_OK, "it requires the exact signature length");
	EXPECT(verify(session, public_key, hash, signature, sizeof signature - 2),
	       token.is_softhsm ? CKR_SIGNATURE_LEN_RANGE : CKR_SIGNATURE_INVALID);
	EXPECT(verify(session, public_key, hash, signature, sizeof signature - 1),
	       CKR_SIGNATURE_LEN_RANGE);
	BN_free(d);
	EC_POINT_free(point);
	EC_GROUP_free(group);
	session_close(session);
}

static CK_OBJECT_HANDLE import_private(CK_SESSION_HANDLE session, const struct value *value)
{
	CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
	TEMPLATE(template_, ATTR_ULONG(CKA_CLASS, CKO_PRIVATE_KEY),
	         ATTR_ULONG(CKA_KEY_TYPE, CKK_EC), ATTR_BYTES(CKA_EC_PARAMS, p256),
	         { CKA_VALUE, (void *)(uintptr_t)value->bytes, value->size },
	         ATTR_BOOL(CKA_DERIVE, CK_TRUE), OPEN);
	EXPECT(P11->C_CreateObject(session, template_, COUNT(template_), &key), CKR_OK);
	return key;
}

/* One P-256 key in 256 begins with a zero. */
static void a_private_value_comes_back_with_its_zeros(void)
{
	CK_SESSION_HANDLE session = session_open(RO);
	for (size_t zeros = 0; zeros < 3; zeros++) {
		struct value given = { .size = 32 };
		memset(given.bytes + zeros, 0x11, 32 - zeros);
		CK_OBJECT_HANDLE key = import_private(session, &given);
		struct value got = read_value(session, key, CKA_VALUE);
		CU_ASSERT(got.size == 32 && memcmp(got.bytes, given.bytes, 32) == 0);
		EXPECT(P11->C_DestroyObject(session, key), CKR_OK);
	}
	session_close(session);
}

/* What both parties agree on is as long as the field, however small the number is. */
static void a_secret_that_was_agreed_on_keeps_its_zeros(void)
{
	CK_SESSION_HANDLE session = session_open(RO);
	EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
	EC_POINT *theirs = EC_POINT_dup(EC_GROUP_get0_generator(group), group),
		 *shared = EC_POINT_new(group);
	BIGNUM *number = BN_new();
	struct value seven = { .bytes = { [31] = 7 }, .size = 32 }, point = { .size = 65 },
		     expected = { .size = 65 };
	/* the next point, until 7 times it begins with a zero */
	for (int i = 0; i == 0 || (i < 100000 && expected.bytes[1]); i++) {
		EC_POINT_add(group, theirs, theirs, EC_GROUP_get0_generator(group), NULL);
		BN_set_word(number, 7);
		EC_POINT_mul(group, shared, NULL, theirs, number, NULL);
		EC_POINT_point2oct(group, shared, POINT_CONVERSION_UNCOMPRESSED, expected.bytes, 65,
		                   NULL);
	}
	CU_ASSERT_EQUAL_FATAL(expected.bytes[1], 0);
	EC_POINT_point2oct(group, theirs, POINT_CONVERSION_UNCOMPRESSED, point.bytes, 65, NULL);
	CK_ECDH1_DERIVE_PARAMS parameter = { .kdf = CKD_NULL,
		                             .ulPublicDataLen = 65,
		                             .pPublicData = point.bytes };
	CK_MECHANISM ecdh = { CKM_ECDH1_DERIVE, &parameter, sizeof parameter };
	CK_OBJECT_HANDLE mine = import_private(session, &seven), secret = CK_INVALID_HANDLE;
	TEMPLATE(template_, ATTR_ULONG(CKA_CLASS, CKO_SECRET_KEY),
	         ATTR_ULONG(CKA_KEY_TYPE, CKK_GENERIC_SECRET), OPEN);
	EXPECT(P11->C_DeriveKey(session, &ecdh, mine, template_, COUNT(template_), &secret),
	       CKR_OK);
	struct value got = read_value(session, secret, CKA_VALUE);
	CU_ASSERT(got.size == 32 && memcmp(got.bytes, expected.bytes + 1, 32) == 0);
	if (!token.is_softhsm) { /* which says CKR_GENERAL_ERROR */
		point.bytes[64] ^= 1;
		EXPECT(P11->C_DeriveKey(session, &ecdh, mine, template_, COUNT(template_), &secret),
		       CKR_MECHANISM_PARAM_INVALID);
	}
	BN_free(number);
	EC_POINT_free(theirs);
	EC_POINT_free(shared);
	EC_GROUP_free(group);
	session_close(session);
}

/* An application may hold no more of an RSA key; and another may write zeros before the numbers. */
static void an_rsa_key_of_two_numbers_signs(void)
{
	static const char *const names[] = { OSSL_PKEY_PARAM_RSA_N, OSSL_PKEY_PARAM_RSA_D };
	CK_SESSION_HANDLE session = session_open(RO);
	CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
	CK_MECHANISM rsa = { CKM_RSA_PKCS, NULL, 0 };
	struct value numbers[2] = { { .size = 1 }, { .size = 1 } };
	CK_BYTE signature[256], expected[RESULT_MAX], text[] = "signed by both";
	CK_ULONG size = sizeof signature;
	for (size_t i = 0; i < 2; i++) {
		BIGNUM *number = NULL;
		CU_ASSERT_EQUAL_FATAL(EVP_PKEY_get_bn_param(reference_rsa(), names[i], &number), 1);
		numbers[i].size += (size_t)BN_bn2bin(number, numbers[i].bytes + 1);
		BN_clear_free(number);
	}
	TEMPLATE(template_, ATTR_ULONG(CKA_CLASS, CKO_PRIVATE_KEY),
	         ATTR_ULONG(CKA_KEY_TYPE, CKK_RSA),
	         { CKA_MODULUS, numbers[0].bytes, numbers[0].size },
	         { CKA_PRIVATE_EXPONENT, numbers[1].bytes, numbers[1].size },
	         ATTR_BOOL(CKA_SIGN, CK_TRUE));
	EXPECT(P11->C_CreateObject(session, template_, COUNT(template_), &key), CKR_OK);
	if (!token.is_softhsm) { /* without the public exponent it signs nothing */
		struct reference_signature how = { .key = reference_rsa(), .padding = 1 };
		EXPECT(P11->C_SignInit(session, &rsa, key), CKR_OK);
		EXPECT(P11->C_Sign(session, text, sizeof text, signature, &size), CKR_OK);
		CU_ASSERT(reference_sign(&how, text, sizeof text, expected) == size &&
		          memcmp(signature, expected, size) == 0);
		CU_ASSERT(read_value(session, key, CKA_MODULUS).size == 256 &&
		          read_value(session, key, CKA_PUBLIC_EXPONENT).size == 3);
	}
	session_close(session);
}

static struct value explicit_p256(void)
{
	struct value value = { .size = 0 };
	CK_BYTE *end = value.bytes;
	EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
	EC_GROUP_set_asn1_flag(group, OPENSSL_EC_EXPLICIT_CURVE);
	value.size = (size_t)i2d_ECPKParameters(group, &end);
	EC_GROUP_free(group);
	return value;
}

static void check_curve(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_ATTRIBUTE curve)
{
	struct value read = read_value(session, key, CKA_EC_PARAMS);
	CU_ASSERT(read.size == curve.ulValueLen &&
	          memcmp(read.bytes, curve.pValue, read.size) == 0);
}

/* forms[0] is the one that the pair is generated with; all forms find it. */
static void check_pair(CK_SESSION_HANDLE session, CK_MECHANISM_TYPE generates,
                       CK_MECHANISM_TYPE signs, const CK_ATTRIBUTE *forms, CK_BBOOL is_token)
{
	CK_MECHANISM generate = { generates, NULL, 0 }, sign = { signs, NULL, 0 };
	CK_OBJECT_HANDLE keys[3] = { CK_INVALID_HANDLE };
	CK_BYTE hash[32] = { 1 }, signature[64], id[] = "forms";
	CK_ULONG size = 0;
	TEMPLATE(public_, ATTR_BYTES(CKA_ID, id), forms[0], ATTR_BOOL(CKA_TOKEN, is_token),
	         ATTR_BOOL(CKA_VERIFY, CK_TRUE));
	TEMPLATE(private_, ATTR_BYTES(CKA_ID, id), ATTR_BOOL(CKA_TOKEN, is_token),
	         ATTR_BOOL(CKA_SIGN, CK_TRUE));
	EXPECT(P11->C_GenerateKeyPair(session, &generate, public_, COUNT(public_), private_,
	                              COUNT(private_), &keys[0], &keys[1]),
	       CKR_OK);
	EXPECT(P11->C_CopyObject(session, keys[1], public_, 2, &keys[2]), CKR_OK);
	EXPECT(P11->C_SignInit(session, &sign, keys[2]), CKR_OK);
	EXPECT(P11->C_Sign(session, hash, sizeof hash, NULL, &size), CKR_OK);
	CU_ASSERT_FATAL(size == sizeof signature);
	EXPECT(P11->C_Sign(session, hash, sizeof hash, signature, &size), CKR_OK);
	EXPECT(P11->C_VerifyInit(session, &sign, keys[0]), CKR_OK);
	EXPECT(P11->C_Verify(session, hash, sizeof hash, signature, size), CKR_OK);
	for (size_t i = 0; i < 3; i++) {
		TEMPLATE(wanted, ATTR_BYTES(CKA_ID, id), forms[i]);
		CHECK_EQUAL(count_objects(session, wanted, COUNT(wanted), NULL), 3);
	}
	for (size_t i = 0; i < COUNT(keys); i++) {
		check_curve(session, keys[i], forms[0]);
		EXPECT(P11->C_DestroyObject(session, keys[i]), CKR_OK);
	}
}

static void a_curve_reads_back_as_given_and_is_found_in_each_form(void)
{
	static CK_BYTE name[] = "\x13\x0c"
				"edwards25519",
		       oid[] = { 6, 3, 0x2b, 0x65, 0x70 },
		       gnupg[] = { 6, 9, 0x2b, 6, 1, 4, 1, 0xda, 0x47, 0x0f, 1 };
	if (token.is_softhsm) /* it compares bytes, and knows fewer names */
		return;
	CK_SESSION_HANDLE session = session_open(RW);
	struct value explicit = explicit_p256();
	const CK_ATTRIBUTE prime[] = { { CKA_EC_PARAMS, explicit.bytes, explicit.size },
		                       { CKA_EC_PARAMS, by_name, sizeof by_name - 1 },
		                       ATTR_BYTES(CKA_EC_PARAMS, p256) };
	const CK_ATTRIBUTE edwards[] = { { CKA_EC_PARAMS, name, sizeof name - 1 },
		                         ATTR_BYTES(CKA_EC_PARAMS, gnupg),
		                         ATTR_BYTES(CKA_EC_PARAMS, oid) };
	for (size_t i = 0; i < 6; i++) {
		const CK_ATTRIBUTE primes[] = { prime[i % 3], prime[(i + 1) % 3],
			                        prime[(i + 2) % 3] };
		const CK_ATTRIBUTE edwardses[] = { edwards[i % 3], edwards[(i + 1) % 3],
			                           edwards[(i + 2) % 3] };
		check_pair(session, CKM_EC_KEY_PAIR_GEN, CKM_ECDSA, primes, i < 3);
		check_pair(session, CKM_EC_EDWARDS_KEY_PAIR_GEN, CKM_EDDSA, edwardses, i < 3);
	}
	session_close(session);
}

static void explicit_parameters_survive_import_and_unwrapping(void)
{
	CK_SESSION_HANDLE session = session_open(RO);
	struct value explicit = explicit_p256();
	CK_ATTRIBUTE curve = { CKA_EC_PARAMS, explicit.bytes, explicit.size };
	CK_OBJECT_HANDLE key = CK_INVALID_HANDLE, aes = CK_INVALID_HANDLE;
	CK_BYTE secret[32] = { 7 }, plain[600], wrapped[sizeof plain + 16], *end = plain;
	TEMPLATE(imported, ATTR_ULONG(CKA_CLASS, CKO_PRIVATE_KEY), ATTR_ULONG(CKA_KEY_TYPE, CKK_EC),
	         curve, ATTR_BYTES(CKA_VALUE, secret));
	EXPECT(P11->C_CreateObject(session, imported, COUNT(imported), &key), CKR_OK);
	check_curve(session, key, curve);

	EVP_PKEY *pair = EVP_EC_gen("P-256");
	CU_ASSERT_EQUAL_FATAL(
		EVP_PKEY_set_utf8_string_param(pair, OSSL_PKEY_PARAM_EC_ENCODING, "explicit"), 1);
	PKCS8_PRIV_KEY_INFO *info = EVP_PKEY2PKCS8(pair);
	EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
	int size = i2d_PKCS8_PRIV_KEY_INFO(info, &end);
	CU_ASSERT_FATAL(EVP_EncryptInit(cipher, EVP_aes_256_wrap_pad(), secret, NULL) == 1 &&
	                EVP_EncryptUpdate(cipher, wrapped, &size, plain, size) == 1);
	CK_MECHANISM unwrap = { is_offered(CKM_AES_KEY_WRAP_KWP, CKF_UNWRAP) ? CKM_AES_KEY_WRAP_KWP
		                                                             : CKM_AES_KEY_WRAP_PAD,
		                NULL, 0 };
	TEMPLATE(wrapping, ATTR_ULONG(CKA_CLASS, CKO_SECRET_KEY), ATTR_ULONG(CKA_KEY_TYPE, CKK_AES),
	         ATTR_BYTES(CKA_VALUE, secret), ATTR_BOOL(CKA_UNWRAP, CK_TRUE));
	EXPECT(P11->C_CreateObject(session, wrapping, COUNT(wrapping), &aes), CKR_OK);
	EXPECT(P11->C_UnwrapKey(session, &unwrap, aes, wrapped, (CK_ULONG)size, imported, 2, &key),
	       CKR_OK);
	check_curve(session, key, curve);
	EVP_CIPHER_CTX_free(cipher);
	PKCS8_PRIV_KEY_INFO_free(info);
	EVP_PKEY_free(pair);
	session_close(session);
}

static void an_rsa_key_with_wrong_derived_parts_signs(void)
{
	static const char *const names[] = { OSSL_PKEY_PARAM_RSA_N, OSSL_PKEY_PARAM_RSA_E,
		                             OSSL_PKEY_PARAM_RSA_D, OSSL_PKEY_PARAM_RSA_FACTOR1,
		                             OSSL_PKEY_PARAM_RSA_FACTOR2 };
	CK_SESSION_HANDLE session = session_open(RO);
	CK_OBJECT_HANDLE key = CK_INVALID_HANDLE;
	CK_MECHANISM rsa = { CKM_RSA_PKCS, NULL, 0 };
	struct value parts[COUNT(names)];
	CK_BYTE signature[256], expected[RESULT_MAX], text[] = "signed by both", wrong[] = { 5 },
						      zero[] = { 0 };
	CK_ULONG size = sizeof signature;
	for (size_t i = 0; i < COUNT(names); i++) {
		BIGNUM *number = NULL;
		CU_ASSERT_EQUAL_FATAL(EVP_PKEY_get_bn_param(reference_rsa(), names[i], &number), 1);
		parts[i].size = (size_t)BN_bn2bin(number, parts[i].bytes);
		BN_clear_free(number);
	}
	TEMPLATE(template_, ATTR_ULONG(CKA_CLASS, CKO_PRIVATE_KEY),
	         ATTR_ULONG(CKA_KEY_TYPE, CKK_RSA), { CKA_MODULUS, parts[0].bytes, parts[0].size },
	         { CKA_PUBLIC_EXPONENT, parts[1].bytes, parts[1].size },
	         { CKA_PRIVATE_EXPONENT, parts[2].bytes, parts[2].size },
	         { CKA_PRIME_1, parts[3].bytes, parts[3].size },
	         { CKA_PRIME_2, parts[4].bytes, parts[4].size }, ATTR_BYTES(CKA_EXPONENT_1, wrong),
	         ATTR_BYTES(CKA_EXPONENT_2, zero), ATTR_BYTES(CKA_COEFFICIENT, wrong),
	         ATTR_BOOL(CKA_SIGN, CK_TRUE));
	struct reference_signature how = { .key = reference_rsa(), .padding = 1 };
	EXPECT(P11->C_CreateObject(session, template_, COUNT(template_), &key), CKR_OK);
	EXPECT(P11->C_SignInit(session, &rsa, key), CKR_OK);
	EXPECT(P11->C_Sign(session, text, sizeof text, signature, &size), CKR_OK);
	CU_ASSERT(reference_sign(&how, text, sizeof text, expected) == size &&
	          memcmp(signature, expected, size) == 0);
	session_close(session);
}

CHAPTER(forms, SAY(a_curve_reads_back_as_given_and_is_found_in_each_form),
        SAY(explicit_parameters_survive_import_and_unwrapping),
        SAY(an_rsa_key_with_wrong_derived_parts_signs),
        SAY(a_public_key_verifies_however_its_point_is_written),
        SAY(an_ecdsa_signature_may_lack_its_zeros), SAY(a_private_value_comes_back_with_its_zeros),
        SAY(a_secret_that_was_agreed_on_keeps_its_zeros), SAY(an_rsa_key_of_two_numbers_signs));
