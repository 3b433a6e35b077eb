/* Every way of writing a public key gives the hash of its usual form. OpenSSL writes the forms, or
 * they are put together here by hand. */
#include "common/cryptoki/key/key_forms.h"
#include "common/base/array.h"
#include "tests/check.h"
#include "common/cryptoki/der.h"
#include <openssl/core_names.h>
#include <openssl/param_build.h>
#include <openssl/x509.h>
#include <string.h>

#define RSA_ALGORITHM "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01"

struct encoding {
	uint8_t der[DER_KEY_INFO_SIZE_MAX];
	size_t size;
};

static struct encoding encode_key(const EVP_PKEY *key)
{
	struct encoding encoding;
	int size = i2d_PUBKEY(key, &(unsigned char *){ encoding.der });
	CU_ASSERT_TRUE_FATAL(size > 0);
	encoding.size = (size_t)size;
	return encoding;
}

static struct key_forms parse_forms(const struct encoding *encoding)
{
	struct key_forms forms;
	uint8_t written[SHA256_SIZE], expected[SHA256_SIZE];
	sha256(&(struct bytes){ encoding->der, encoding->size }, 1, expected);
	CU_ASSERT_TRUE_FATAL(
		key_forms_parse((struct bytes){ encoding->der, encoding->size }, written, &forms));
	CHECK_EQUAL(memcmp(written, expected, SHA256_SIZE), 0);
	CU_ASSERT_TRUE(key_forms_has(&forms, written));
	return forms;
}

/* `is_listed`: the usual form also finds a revocation that has only the other's hash. */
static void check_same_key(const struct encoding *usual, struct encoding other, bool is_listed)
{
	uint8_t usual_hash[SHA256_SIZE], other_hash[SHA256_SIZE];
	struct key_forms of_usual = parse_forms(usual), of_other = parse_forms(&other);
	sha256(&(struct bytes){ usual->der, usual->size }, 1, usual_hash);
	sha256(&(struct bytes){ other.der, other.size }, 1, other_hash);
	CU_ASSERT_TRUE(memcmp(usual_hash, other_hash, SHA256_SIZE) != 0);
	CHECK_EQUAL(memcmp(of_usual.hashes[0], usual_hash, SHA256_SIZE), 0);
	CHECK_EQUAL(memcmp(of_other.hashes[0], usual_hash, SHA256_SIZE), 0);
	CHECK_EQUAL(key_forms_has(&of_usual, other_hash), is_listed);
}

static struct encoding encode_with(EVP_PKEY *key, const char *name, const char *value)
{
	CU_ASSERT_TRUE_FATAL(EVP_PKEY_set_utf8_string_param(key, name, value));
	return encode_key(key);
}

static void ec_points_and_explicit_curves_are_one_key(void)
{
	static const char *const curves[] = { "P-256", "P-384", "P-521" };
	for (size_t i = 0; i < 8 * COUNT(curves); i++) { /* y is even or odd */
		EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", curves[i % COUNT(curves)]);
		struct encoding usual = encode_key(key);
		check_same_key(
			&usual,
			encode_with(key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "compressed"),
			true);
		check_same_key(
			&usual,
			encode_with(key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "hybrid"),
			true);
		check_same_key(&usual, encode_with(key, OSSL_PKEY_PARAM_EC_ENCODING, "explicit"),
		               false);
		EVP_PKEY_free(key);
	}
}

/* The private key of such a certificate is 1. */
static void curve_with_the_point_as_its_generator_is_another_key(void)
{
	static const uint8_t generator_start[] = { 0x04, 0x6b, 0x17, 0xd1, 0xf2 };
	const size_t point_size = 65;
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	struct encoding usual = encode_key(key),
			forged = encode_with(key, OSSL_PKEY_PARAM_EC_ENCODING, "explicit");
	uint8_t *generator = memmem(forged.der, forged.size, generator_start,
	                            sizeof generator_start);
	CU_ASSERT_PTR_NOT_NULL_FATAL(generator);
	memcpy(generator, usual.der + usual.size - point_size, point_size);
	struct key_forms of_usual = parse_forms(&usual), of_forged = parse_forms(&forged);
	CU_ASSERT_FALSE(key_forms_match(&of_usual, &of_forged));
	EVP_PKEY_free(key);
}

/* `digest` NULL: without parameters. */
static struct encoding encode_as_pss(const EVP_PKEY *key, const char *digest, int salt_size)
{
	OSSL_PARAM *numbers = NULL, limits[] = {
		OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_RSA_DIGEST,
		                                 (char *)(uintptr_t)digest, 0),
		OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_RSA_MGF1_DIGEST,
		                                 (char *)(uintptr_t)digest, 0),
		OSSL_PARAM_construct_int(OSSL_PKEY_PARAM_RSA_PSS_SALTLEN, &salt_size),
		OSSL_PARAM_END,
	};
	EVP_PKEY *pss = NULL;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA-PSS", NULL);
	CU_ASSERT_TRUE_FATAL(EVP_PKEY_todata(key, EVP_PKEY_PUBLIC_KEY, &numbers));
	OSSL_PARAM *all = OSSL_PARAM_merge(numbers, digest ? limits : NULL);
	CU_ASSERT_TRUE_FATAL(EVP_PKEY_fromdata_init(context) == 1 &&
	                     EVP_PKEY_fromdata(context, &pss, EVP_PKEY_PUBLIC_KEY, all) == 1);
	struct encoding encoding = encode_key(pss);
	OSSL_PARAM_free(all);
	OSSL_PARAM_free(numbers);
	EVP_PKEY_CTX_free(context);
	EVP_PKEY_free(pss);
	return encoding;
}

/* The usual form of a 2048-bit key ends with its modulus, 257 bytes with the sign, and 5 bytes for
 * the exponent 65537. */
static struct encoding encode_by_hand(const struct encoding *usual, struct bytes parameters,
                                      size_t modulus_size, struct bytes exponent)
{
	uint8_t space[DER_KEY_INFO_SIZE_MAX];
	struct encoding encoding;
	struct der_writer writer = { space, sizeof space, false };
	der_prepend_bytes(&writer, exponent);
	der_prepend_value(
		&writer, DER_INTEGER,
		(struct bytes){ usual->der + usual->size - 5 - modulus_size, modulus_size });
	der_prepend_header(&writer, DER_SEQUENCE, sizeof space);
	struct bytes info = der_write_key_info(encoding.der, (struct bytes){ RSA_ALGORITHM, 11 },
	                                       parameters, der_get_written(&writer, sizeof space));
	memmove(encoding.der, info.data, info.size);
	encoding.size = info.size;
	return encoding;
}

static bool holds_key(const struct encoding *encoding)
{
	EVP_PKEY *key = d2i_PUBKEY(NULL, &(const unsigned char *){ encoding->der },
	                           (long)encoding->size);
	bool is_decoded = key != NULL;
	EVP_PKEY_free(key);
	return is_decoded;
}

static void rsa_identifiers_parameters_and_loose_der_are_one_key(void)
{
	const struct bytes null = { "\x05\x00", 2 }, exponent = { "\x02\x03\x01\x00\x01", 5 };
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048);
	struct encoding usual = encode_key(key);
	check_same_key(&usual, encode_as_pss(key, NULL, 0), true);
	check_same_key(&usual, encode_as_pss(key, "SHA256", 32), true);
	check_same_key(&usual, encode_as_pss(key, "SHA384", 48), true);
	check_same_key(&usual, encode_as_pss(key, "SHA512", 64), true);
	check_same_key(&usual, encode_as_pss(key, "SHA256", 21), false);
	check_same_key(&usual, encode_by_hand(&usual, (struct bytes){ NULL, 0 }, 257, exponent),
	               true);
	check_same_key(&usual,
	               encode_by_hand(&usual, (struct bytes){ "\x04\x01x", 3 }, 257, exponent),
	               false);

	/* OpenSSL 4 finds no key in a modulus without its sign byte, so no peer can use that form.
	 */
	struct encoding unsigned_modulus = encode_by_hand(&usual, null, 256, exponent);
	if (holds_key(&unsigned_modulus))
		check_same_key(&usual, unsigned_modulus, false);

	check_same_key(
		&usual,
		encode_by_hand(&usual, null, 257, (struct bytes){ "\x02\x04\x00\x01\x00\x01", 6 }),
		false);
	check_same_key(
		&usual,
		encode_by_hand(&usual, null, 257, (struct bytes){ "\x02\x81\x03\x01\x00\x01", 6 }),
		false);

	/* with the exponent 1, signing takes no secret */
	struct encoding forged = encode_by_hand(&usual, null, 257,
	                                        (struct bytes){ "\x02\x01\x01", 3 });
	struct key_forms of_usual = parse_forms(&usual), of_forged = parse_forms(&forged);
	CU_ASSERT_FALSE(key_forms_match(&of_usual, &of_forged));
	EVP_PKEY_free(key);
}

static void ed25519_with_an_unused_bit_is_the_same_key(void)
{
	struct encoding usual;
	do {
		EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
		usual = encode_key(key);
		EVP_PKEY_free(key);
	} while (usual.der[usual.size - 1] & 1);
	struct encoding other = usual;
	other.der[other.size - 33] = 1;
	check_same_key(&usual, other, false);
}

static void key_of_an_unknown_type_has_only_its_written_form(void)
{
	struct key_forms forms;
	uint8_t written[SHA256_SIZE];
	struct encoding unknown = { "\x30\x0b\x30\x05\x06\x03\x2a\x03\x04\x03\x02\x00\x01", 13 };
	CHECK_EQUAL(parse_forms(&unknown).count, 1);
	CU_ASSERT_FALSE(
		key_forms_parse((struct bytes){ unknown.der, unknown.size - 1 }, written, &forms));
}

TESTS("wire: key_forms", SAY(ec_points_and_explicit_curves_are_one_key),
      SAY(curve_with_the_point_as_its_generator_is_another_key),
      SAY(rsa_identifiers_parameters_and_loose_der_are_one_key),
      SAY(ed25519_with_an_unused_bit_is_the_same_key),
      SAY(key_of_an_unknown_type_has_only_its_written_form))
