/* The methods by which the backend proves a key, on SoftHSM. */
#include "backend/domain/template.h"
#include "backend/key/resident/key_test.h"
#include "common/base/text/format.h"
#include "tests/unit/backend/house.h"
#include <openssl/evp.h>

#define NUMBER(type, value) { type, &(CK_ULONG){ value }, sizeof(CK_ULONG) }

static const uint8_t seed[] = "0123456789abcdefghijklmnopqrstuv";
static struct house house;
static struct found_key key;

static void set_up(void)
{
	house_open(&house, 1);
	key.p11 = token_functions(house.tokens[0]);
	if (token_borrow(house.tokens[0], &key.session) != CKR_OK)
		abort();
}

static void tear_down(void)
{
	attribute_list_finish(&key.attributes);
	token_return(house.tokens[0], key.session, CKR_OK);
	house_close(&house);
}

/* The proof sees a key that permits only `method`. */
static void describe_key(CK_OBJECT_CLASS class, const struct proof_method *method)
{
	CK_ATTRIBUTE list[] = { NUMBER(CKA_CLASS, class),
		                NUMBER(CKA_KEY_TYPE, mechanism_facts(method->mechanism)->key_type),
		                NUMBER(CKA_ALLOWED_MECHANISMS, method->mechanism),
		                YES(method->use) };
	attribute_list_finish(&key.attributes);
	CU_ASSERT_EQUAL(attributes_from_template(list, COUNT(list), &key.attributes), CKR_OK);
}

static void make_secret(const struct proof_method *method, uint8_t byte)
{
	uint8_t value[32];
	memset(value, byte, sizeof value);
	CK_KEY_TYPE type = mechanism_facts(method->mechanism)->key_type;
	CK_ATTRIBUTE list[] = { NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		                NUMBER(CKA_KEY_TYPE, type),
		                { CKA_VALUE, value, type == CKK_DES3 ? 24 : 32 },
		                YES(method->use) };

	CU_ASSERT_EQUAL(key.p11->C_CreateObject(key.session, list, COUNT(list), &key.object.handle),
	                CKR_OK);
	describe_key(CKO_SECRET_KEY, method);
}

static void stored_identities_never_change(void)
{
	static const struct {
		struct proof_method method;
		const char *beginning;
	} rows[] = {
		{ { CKM_AES_ECB, CKA_ENCRYPT, 1, 0 }, "6faddde65e971c71" },
		{ { CKM_AES_CBC_PAD, CKA_ENCRYPT, 1, 0 }, "6faddde65e971c71" },
		{ { CKM_AES_CBC, CKA_DECRYPT, 2, 0 }, "d74fd1f1524b8ffe" },
		{ { CKM_AES_CMAC, CKA_SIGN, 3, 0 }, "55a3354302353d18" },
		{ { CKM_AES_GCM, CKA_ENCRYPT, 4, 0 }, "6b9c61fb28f19112" },
		{ { CKM_SHA256_HMAC, CKA_SIGN, 5, 0 }, "953505f6313a1996" },
		{ { CKM_AES_CTR, CKA_ENCRYPT, 1, 0 }, "6faddde65e971c71" },
		{ { CKM_AES_CTR, CKA_DECRYPT, 1, 0 }, "6faddde65e971c71" },
		{ { CKM_AES_CBC, CKA_WRAP, 1, 0 }, "6faddde65e971c71" },
		{ { CKM_AES_ECB_ENCRYPT_DATA, CKA_DERIVE, 1, 0 }, "6faddde65e971c71" },
		{ { CKM_AES_CBC_ENCRYPT_DATA, CKA_DERIVE, 1, 0 }, "6faddde65e971c71" },
		{ { CKM_AES_KEY_WRAP, CKA_WRAP, 10, 0 }, "b8341c44bc2bee5b" },
		{ { CKM_AES_KEY_WRAP_PAD, CKA_WRAP, 12, 0 }, "a21d6e60576e6cba" },
	};
	for (size_t i = 0; i < COUNT(rows); i++) {
		uint8_t identity[RESIDENT_IDENTITY_SIZE] = { 0 };
		enum key_test test = KEY_TEST_ANY;
		make_secret(&rows[i].method, 1);

		CU_ASSERT_EQUAL(key_test_secret(&key, &test, seed, identity), CKR_OK);
		CU_ASSERT_EQUAL(test, rows[i].method.test);
		CU_ASSERT_STRING_EQUAL(hex_format(identity, 8).text, rows[i].beginning);
	}
}

static void further_methods_tell_secret_keys_apart(void)
{
	static const struct proof_method methods[] = {
		{ CKM_DES3_CBC, CKA_DECRYPT, 0, 0 },
		{ CKM_DES3_ECB_ENCRYPT_DATA, CKA_DERIVE, 0, 0 },
	};
	for (size_t i = 0; i < COUNT(methods); i++) {
		uint8_t digests[3][SHA256_SIZE] = { { 0 } };
		for (size_t n = 0; n < COUNT(digests); n++) {
			make_secret(&methods[i], n < 2 ? 1 : 2);
			CU_ASSERT_EQUAL(key_test_further(&key, seed, digests[n]), CKR_OK);
		}

		CU_ASSERT_EQUAL(memcmp(digests[0], digests[1], SHA256_SIZE), 0);
		CU_ASSERT_NOT_EQUAL(memcmp(digests[0], digests[2], SHA256_SIZE), 0);
	}
}

static EVP_PKEY *make_pair(const struct proof_method *method)
{
	static const CK_ATTRIBUTE_TYPE types[] = {
		CKA_CLASS,           CKA_KEY_TYPE,  CKA_MODULUS,
		CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS, CKA_EC_POINT
	};
	uint8_t p521[] = { 6, 5, 0x2b, 0x81, 4, 0, 0x23 };
	CK_ATTRIBUTE curve = { CKA_EC_PARAMS, p521, sizeof p521 },
		     bits = NUMBER(CKA_MODULUS_BITS, 1024), use = YES(method->use);
	bool is_rsa = mechanism_takes_key_type(method->mechanism, CKK_RSA);
	CK_MECHANISM mechanism = { is_rsa ? CKM_RSA_PKCS_KEY_PAIR_GEN : CKM_EC_KEY_PAIR_GEN, NULL,
		                   0 };
	CK_OBJECT_HANDLE half = 0;
	struct attribute_list list = { NULL, 0 };

	CU_ASSERT_EQUAL(key.p11->C_GenerateKeyPair(key.session, &mechanism, is_rsa ? &bits : &curve,
	                                           1, &use, 1, &half, &key.object.handle),
	                CKR_OK);
	CU_ASSERT_EQUAL(
		session_read_attributes(key.p11, key.session, half, types, COUNT(types), &list),
		CKR_OK);
	describe_key(CKO_PRIVATE_KEY, method);
	if (!is_rsa)
		CU_ASSERT_EQUAL(
			attribute_list_set(&key.attributes, CKA_EC_PARAMS, p521, sizeof p521),
			ERR_OK);

	EVP_PKEY *public_key = owner_object_make_public_key(&list);
	attribute_list_finish(&list);
	return public_key;
}

static void private_key_fits_only_its_own_public_key(void)
{
	static const struct proof_method methods[] = {
		{ CKM_ECDH1_DERIVE, CKA_DERIVE, 0, 0 },
		{ CKM_SHA384_RSA_PKCS_PSS, CKA_SIGN, 0, 0 },
		{ CKM_RSA_X_509, CKA_SIGN, 0, 0 },
		{ CKM_RSA_X_509, CKA_DECRYPT, 0, 0 },
		{ CKM_RSA_PKCS_OAEP, CKA_DECRYPT, 0, 0 },
		{ CKM_RSA_PKCS_OAEP, CKA_UNWRAP, 0, 0 },
		{ CKM_RSA_PKCS, CKA_UNWRAP, 0, 0 },
	};
	for (size_t i = 0; i < COUNT(methods); i++) {
		EVP_PKEY *other = make_pair(&methods[i]);
		EVP_PKEY *own = make_pair(&methods[i]), *proved;

		CU_ASSERT_NOT_EQUAL(key_test_private(&key, other, &proved), CKR_OK);
		CU_ASSERT_EQUAL(key_test_private(&key, own, &proved), CKR_OK);
		CU_ASSERT_PTR_EQUAL(proved, own);

		EVP_PKEY_free(proved);
		EVP_PKEY_free(own);
		EVP_PKEY_free(other);
	}
}

TESTS_WITH("moving: extract proof", set_up, tear_down, SAY(stored_identities_never_change),
           SAY(further_methods_tell_secret_keys_apart),
           SAY(private_key_fits_only_its_own_public_key))
