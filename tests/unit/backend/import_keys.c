/* Private keys and secrets of every type, made by OpenSSL and imported: what they sign, OpenSSL verifies. */
#include "tests/unit/backend/workshop.h"
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/dh.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <openssl/rsa.h>
#include <stdlib.h>
#include <string.h>

static const uint8_t digest[32] = { 1, 2, 3 };

struct part {
	CK_ATTRIBUTE_TYPE type;
	const char *name;   /* OpenSSL's */
	bool secret;
};

/* Numbers of an OpenSSL key into the object, or into what must not be stored in the clear. */
static void take_parts(const EVP_PKEY *key, const struct part *parts, size_t count, Craton__Object *object, struct attribute_list *secret)
{
	for (size_t i = 0; i < count; i++) {
		BIGNUM *number = NULL;
		uint8_t bytes[512];
		CU_ASSERT_FATAL(EVP_PKEY_get_bn_param(key, parts[i].name, &number) == 1);
		size_t size = (size_t)BN_bn2bin(number, bytes);
		if (parts[i].secret)
			CU_ASSERT_FATAL(attribute_list_set(secret, parts[i].type, bytes, size) == ERR_OK);
		if (!parts[i].secret)
			object_set_bytes(object, parts[i].type, bytes, size);
		BN_clear_free(number);
	}
}

static const struct part rsa_parts[] = {
	{ CKA_MODULUS, OSSL_PKEY_PARAM_RSA_N, false },
	{ CKA_PUBLIC_EXPONENT, OSSL_PKEY_PARAM_RSA_E, false },
	{ CKA_PRIVATE_EXPONENT, OSSL_PKEY_PARAM_RSA_D, true },
	{ CKA_PRIME_1, OSSL_PKEY_PARAM_RSA_FACTOR1, true },
	{ CKA_PRIME_2, OSSL_PKEY_PARAM_RSA_FACTOR2, true },
	{ CKA_EXPONENT_1, OSSL_PKEY_PARAM_RSA_EXPONENT1, true },
	{ CKA_EXPONENT_2, OSSL_PKEY_PARAM_RSA_EXPONENT2, true },
	{ CKA_COEFFICIENT, OSSL_PKEY_PARAM_RSA_COEFFICIENT1, true },
};

static bool openssl_verifies_rsa(EVP_PKEY *key, const struct buf *signature)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
	bool good = EVP_PKEY_verify_init(context) == 1 && EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PADDING) == 1 &&
	            EVP_PKEY_verify(context, signature->data, signature->size, digest, sizeof digest) == 1;
	EVP_PKEY_CTX_free(context);
	return good;
}

static void an_rsa_key_signs_as_it_does_elsewhere(void)
{
	static const struct kind kinds[] = { { CKO_PRIVATE_KEY, CKK_RSA, CLOSED_KEY }, { CKO_PRIVATE_KEY, CKK_RSA, OPEN_KEY } };
	struct workshop shop;
	workshop_open(&shop);
	EVP_PKEY *key = EVP_RSA_gen(2048);
	for (size_t i = 0; i < 2; i++) {
		struct attribute_list secret = { 0 };
		struct buf signature, read;
		buf_init(&signature, RESULT_MAX);
		buf_init(&read, RESULT_MAX);
		Craton__Object *object = object_new(kinds[i]);
		take_parts(key, rsa_parts, sizeof rsa_parts / sizeof *rsa_parts, object, &secret);
		CU_ASSERT_FATAL(seal_import(shop.domain, &secret, object) == CKR_OK);
		CU_ASSERT_PTR_NULL(object_get(object, CKA_PRIVATE_EXPONENT));
		CU_ASSERT(sign_with(shop.domain, object, CKM_RSA_PKCS, (struct bytes){ digest, sizeof digest }, &signature) == CKR_OK);
		CU_ASSERT(openssl_verifies_rsa(key, &signature));
		CU_ASSERT(unseal_value(shop.domain, object, CKA_PRIME_1, &read) == (i ? CKR_OK : CKR_ATTRIBUTE_SENSITIVE));
		CU_ASSERT(read.size == (i ? 128 : 0));
		attribute_list_finish(&secret);
		buf_finish(&signature);
		buf_finish(&read);
		object_free(object);
	}
	EVP_PKEY_free(key);
	workshop_close(&shop);
}

static EVP_PKEY *rsa_with_exponent(BN_ULONG exponent)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
	EVP_PKEY *key = NULL;
	BIGNUM *e = BN_new();
	BN_set_word(e, exponent);
	CU_ASSERT_FATAL(EVP_PKEY_keygen_init(context) == 1 && EVP_PKEY_CTX_set_rsa_keygen_bits(context, 2048) == 1);
	CU_ASSERT_FATAL(EVP_PKEY_CTX_set1_rsa_keygen_pubexp(context, e) == 1 && EVP_PKEY_generate(context, &key) == 1);
	BN_free(e);
	EVP_PKEY_CTX_free(context);
	return key;
}

/* Bit i of `given`: rsa_parts[i]. */
static CK_RV import_some(struct workshop *shop, EVP_PKEY *key, unsigned given)
{
	struct attribute_list secret = { 0 };
	struct buf signature;
	Craton__Object *object = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_RSA, CLOSED_KEY });
	buf_init(&signature, RESULT_MAX);
	for (size_t i = 0; i < sizeof rsa_parts / sizeof *rsa_parts; i++)
		if (given & (1u << i))
			take_parts(key, &rsa_parts[i], 1, object, &secret);
	CK_RV rv = seal_import(shop->domain, &secret, object);
	if (rv == CKR_OK) {
		BIGNUM *e = NULL;
		uint8_t exponent[8];
		CU_ASSERT_FATAL(EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_E, &e) == 1);
		size_t size = (size_t)BN_bn2bin(e, exponent);
		const Craton__Attribute *found = object_get(object, CKA_PUBLIC_EXPONENT);
		CU_ASSERT(found && found->value.len == size && memcmp(found->value.data, exponent, size) == 0);
		CU_ASSERT(sign_with(shop->domain, object, CKM_RSA_PKCS, (struct bytes){ digest, sizeof digest }, &signature) == CKR_OK);
		CU_ASSERT(openssl_verifies_rsa(key, &signature));
		BN_free(e);
	}
	attribute_list_finish(&secret);
	buf_finish(&signature);
	object_free(object);
	return rv;
}

/* "Some tokens … might store only the CKA_MODULUS and CKA_PRIVATE_EXPONENT values" (2.1.3), and so may who imports a key. */
static void an_rsa_key_is_imported_from_as_little_as_modulus_and_exponent(void)
{
	enum { N = 1, E = 2, D = 4, P = 8, Q = 16, DP = 32, DQ = 64, QI = 128 };
	static const unsigned given[] = { N | D, N | E | D, N | D | P | Q, N | D | Q, N | E | D | P, N | D | P | Q | DP | DQ | QI, N | E | D | P | Q | DP | DQ };
	static const BN_ULONG exponents[] = { 3, 17, 65537, 65539 };
	struct workshop shop;
	workshop_open(&shop);
	for (size_t e = 0; e < sizeof exponents / sizeof *exponents; e++) {
		EVP_PKEY *key = rsa_with_exponent(exponents[e]);
		bool is_common = exponents[e] <= 65537;
		CU_ASSERT_EQUAL(import_some(&shop, key, given[0]), is_common ? CKR_OK : CKR_TEMPLATE_INCOMPLETE);
		for (size_t i = 1; i < (e == 2 ? sizeof given / sizeof *given : 3); i++)
			CU_ASSERT_EQUAL(import_some(&shop, key, given[i]), CKR_OK);
		EVP_PKEY_free(key);
	}
	workshop_close(&shop);
}

static void an_rsa_key_of_numbers_that_do_not_fit_is_refused(void)
{
	static const uint8_t one = 1;
	struct workshop shop;
	workshop_open(&shop);
	EVP_PKEY *key = EVP_RSA_gen(2048), *other = EVP_RSA_gen(2048);
	for (size_t i = 0; i < 10; i++) {
		struct attribute_list secret = { 0 };
		Craton__Object *object = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_RSA, CLOSED_KEY });
		take_parts(key, rsa_parts, i < 2 || i == 8 || i == 9 ? 3 : 8, object, &secret);
		if (i < 8)
			take_parts(other, &rsa_parts[i == 1 ? 2 : i], 1, object, &secret); /* one number of another key */
		else if (i == 8)
			object_set_bytes(object, CKA_PUBLIC_EXPONENT, &one, 1);
		else
			CU_ASSERT_FATAL(attribute_list_set(&secret, CKA_PRIVATE_EXPONENT, &one, 1) == ERR_OK);
		bool is_computed = i >= 5 && i < 8; /* the CRT exponents and the coefficient */
		CU_ASSERT_EQUAL(seal_import(shop.domain, &secret, object), is_computed ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID);
		CU_ASSERT_EQUAL(object->sealed != NULL, is_computed);
		attribute_list_finish(&secret);
		object_free(object);
	}
	EVP_PKEY_free(key);
	EVP_PKEY_free(other);
	workshop_close(&shop);
}

static EVP_PKEY *group_key(const char *algorithm, const char *group)
{
	OSSL_PARAM parameters[] = { OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, (char *)group, 0), OSSL_PARAM_construct_end() };
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, algorithm, NULL);
	EVP_PKEY *key = NULL;
	CU_ASSERT_FATAL(EVP_PKEY_keygen_init(context) == 1 && EVP_PKEY_CTX_set_params(context, parameters) == 1);
	CU_ASSERT_FATAL(EVP_PKEY_generate(context, &key) == 1);
	EVP_PKEY_CTX_free(context);
	return key;
}

/* Numbers of a group are numbers of a group: RFC 5114's serve DSA as well. */
static void a_dsa_key_signs(void)
{
	static const struct part private_parts[] = {
		{ CKA_PRIME, OSSL_PKEY_PARAM_FFC_P, false }, { CKA_SUBPRIME, OSSL_PKEY_PARAM_FFC_Q, false },
		{ CKA_BASE, OSSL_PKEY_PARAM_FFC_G, false }, { CKA_VALUE, OSSL_PKEY_PARAM_PRIV_KEY, true },
	}, public_parts[] = {
		{ CKA_PRIME, OSSL_PKEY_PARAM_FFC_P, false }, { CKA_SUBPRIME, OSSL_PKEY_PARAM_FFC_Q, false },
		{ CKA_BASE, OSSL_PKEY_PARAM_FFC_G, false }, { CKA_VALUE, OSSL_PKEY_PARAM_PUB_KEY, false },
	};
	struct workshop shop;
	struct attribute_list secret = { 0 };
	struct buf signature;
	struct bytes data = { digest, 20 };
	workshop_open(&shop);
	buf_init(&signature, RESULT_MAX);
	EVP_PKEY *key = group_key("DHX", "dh_1024_160");
	Craton__Object *private = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_DSA, CLOSED_KEY });
	Craton__Object *public = object_new((struct kind){ CKO_PUBLIC_KEY, CKK_DSA, false, true });
	take_parts(key, private_parts, 4, private, &secret);
	take_parts(key, public_parts, 4, public, &secret);
	CU_ASSERT_FATAL(seal_import(shop.domain, &secret, private) == CKR_OK);
	CU_ASSERT(sign_with(shop.domain, private, CKM_DSA, data, &signature) == CKR_OK);
	CU_ASSERT(verify_with(shop.domain, public, CKM_DSA, data, (struct bytes){ signature.data, signature.size }) == CKR_OK);
	attribute_list_finish(&secret);
	buf_finish(&signature);
	object_free(private);
	object_free(public);
	EVP_PKEY_free(key);
	workshop_close(&shop);
}

static void a_diffie_hellman_key_agrees_with_openssl(void)
{
	static const struct part parts[] = {
		{ CKA_PRIME, OSSL_PKEY_PARAM_FFC_P, false }, { CKA_BASE, OSSL_PKEY_PARAM_FFC_G, false },
		{ CKA_VALUE, OSSL_PKEY_PARAM_PRIV_KEY, true },
	};
	struct workshop shop;
	struct attribute_list secret = { 0 };
	struct buf read;
	uint8_t expected[256], their_public[256];
	size_t size = sizeof expected;
	BIGNUM *number = NULL;
	workshop_open(&shop);
	buf_init(&read, RESULT_MAX);
	EVP_PKEY *mine = group_key("DH", "modp_2048"), *theirs = group_key("DH", "modp_2048");
	Craton__Object *private = object_new((struct kind){ CKO_PRIVATE_KEY, CKK_DH, CLOSED_KEY });
	Craton__Object *agreed = object_new((struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET, OPEN_KEY });
	take_parts(mine, parts, 3, private, &secret);
	CU_ASSERT_FATAL(seal_import(shop.domain, &secret, private) == CKR_OK);
	CU_ASSERT_FATAL(EVP_PKEY_get_bn_param(theirs, OSSL_PKEY_PARAM_PUB_KEY, &number) == 1);
	int public_size = BN_bn2bin(number, their_public);
	CK_MECHANISM mechanism = { CKM_DH_PKCS_DERIVE, their_public, (CK_ULONG)public_size };
	struct loaded_key *base = take(&shop, private);
	CU_ASSERT_FATAL(derive_key(shop.domain, &mechanism, base, agreed) == CKR_OK);
	key_cache_return(shop.key_cache, base);
	read_value(&shop, agreed, &read);
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(mine, NULL);
	CU_ASSERT_FATAL(EVP_PKEY_derive_init(context) == 1 && EVP_PKEY_CTX_set_dh_pad(context, 1) == 1);
	CU_ASSERT_FATAL(EVP_PKEY_derive_set_peer(context, theirs) == 1 && EVP_PKEY_derive(context, expected, &size) == 1);
	CU_ASSERT(read.size == 256 && size == 256 && memcmp(read.data, expected, 256) == 0);
	EVP_PKEY_CTX_free(context);
	BN_free(number);
	EVP_PKEY_free(mine);
	EVP_PKEY_free(theirs);
	attribute_list_finish(&secret);
	buf_finish(&read);
	object_free(private);
	object_free(agreed);
	workshop_close(&shop);
}

/* One block in the plainest mode: each token key against OpenSSL's cipher of the same value. */
static void secrets_encrypt_as_they_do_elsewhere(void)
{
	static const struct { CK_KEY_TYPE type; size_t size; CK_MECHANISM_TYPE mechanism; const char *cipher; size_t block; } keys[] = {
		{ CKK_AES, 16, CKM_AES_ECB, "AES-128-ECB", 16 }, { CKK_AES, 24, CKM_AES_ECB, "AES-192-ECB", 16 },
		{ CKK_AES, 32, CKM_AES_ECB, "AES-256-ECB", 16 }, { CKK_DES3, 24, CKM_DES3_ECB, "DES-EDE3-ECB", 8 },
	};
	static const uint8_t value[32] = { 0x01, 0x02, 0x04, 0x07, 0x08, 0x0b, 0x0d, 0x0e, 0x10, 0x13, 0x15, 0x16, 0x19, 0x1a, 0x1c, 0x1f,
	                                   0x20, 0x23, 0x25, 0x26, 0x29, 0x2a, 0x2c, 0x2f };
	struct workshop shop;
	workshop_open(&shop);
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
		uint8_t expected[32];
		int size = 0;
		struct buf encrypted;
		buf_init(&encrypted, RESULT_MAX);
		Craton__Object *key = secret_of(&shop, keys[i].type, value, keys[i].size);
		CK_MECHANISM mechanism = { keys[i].mechanism, NULL, 0 };
		struct loaded_key *loaded = take(&shop, key);
		CU_ASSERT(operate(shop.house.tokens[0], CRATON__CRYPT_KIND__ENCRYPT, &mechanism, loaded, digest, keys[i].block, NULL,
		                  0, &encrypted) == CKR_OK);
		key_cache_return(shop.key_cache, loaded);
		EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, keys[i].cipher, NULL);
		EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
		CU_ASSERT(EVP_EncryptInit_ex2(context, cipher, value, NULL, NULL) == 1);
		CU_ASSERT(EVP_EncryptUpdate(context, expected, &size, digest, (int)keys[i].block) == 1);
		CU_ASSERT(encrypted.size == keys[i].block && memcmp(encrypted.data, expected, keys[i].block) == 0);
		EVP_CIPHER_CTX_free(context);
		EVP_CIPHER_free(cipher);
		buf_finish(&encrypted);
		object_free(key);
	}
	workshop_close(&shop);
}

TESTS("backend: import_keys",
      SAY(an_rsa_key_signs_as_it_does_elsewhere),
      SAY(an_rsa_key_is_imported_from_as_little_as_modulus_and_exponent),
      SAY(an_rsa_key_of_numbers_that_do_not_fit_is_refused),
      SAY(a_dsa_key_signs),
      SAY(a_diffie_hellman_key_agrees_with_openssl),
      SAY(secrets_encrypt_as_they_do_elsewhere))
