/* What a token is given of the other party's public value, whatever form it came in. */
#include "backend/key/physical.h"
#include "backend/key/wrap.h"
#include "common/cryptoki/key/openssl_key.h"
#include "tests/check.h"
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/obj_mac.h>
#include <string.h>

static Craton__Object base_with(CK_ATTRIBUTE_TYPE type, const void *value, size_t size)
{
	Craton__Object object = CRATON__OBJECT__INIT;
	struct attribute_list list = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set(&list, type, value, size), ERR_OK);
	object_take_list(&object, &list);
	return object;
}

static void becomes(CK_MECHANISM mechanism, Craton__Object *base, CK_RV rv, const void *want,
                    size_t size)
{
	struct peer_value peer;
	CU_ASSERT_EQUAL(peer_value_init(&peer, &mechanism, base), rv);
	if (rv == CKR_OK)
		CU_ASSERT(peer.value.size == size && memcmp(peer.value.data, want, size) == 0);
	peer_value_finish(&peer);
}

/* p = 0x10001, and the key lacks its generator. */
static void a_diffie_hellman_value_is_a_number_of_its_group(void)
{
	static const struct {
		const char *value;
		size_t size, zeros;
		CK_RV rv;
	} cases[] = {
		{ "\2", 1, 0, CKR_OK },
		{ "\0\0\xff", 3, 2, CKR_OK },
		{ "\xff\xff", 2, 0, CKR_OK },
		{ "\0", 1, 0, CKR_MECHANISM_PARAM_INVALID },
		{ "\0\1", 2, 0, CKR_MECHANISM_PARAM_INVALID },
		{ "\1\0\0", 3, 0, CKR_MECHANISM_PARAM_INVALID },
		{ "\1\0\1", 3, 0, CKR_MECHANISM_PARAM_INVALID },
		{ "\1\0\3", 3, 0, CKR_MECHANISM_PARAM_INVALID },
	};
	Craton__Object base = base_with(CKA_PRIME, "\1\0\1", 3);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		CK_BYTE *value = (CK_BYTE *)(uintptr_t)cases[i].value;
		CK_ECDH1_DERIVE_PARAMS x9_42 = { .pPublicData = value,
			                         .ulPublicDataLen = cases[i].size };
		becomes((CK_MECHANISM){ CKM_DH_PKCS_DERIVE, value, cases[i].size }, &base,
		        cases[i].rv, value + cases[i].zeros, cases[i].size - cases[i].zeros);
		becomes((CK_MECHANISM){ CKM_X9_42_DH_DERIVE, &x9_42, sizeof x9_42 }, &base,
		        cases[i].rv, value + cases[i].zeros, cases[i].size - cases[i].zeros);
	}
	struct attribute_list list = object_list(&base);
	attribute_list_finish(&list);
}

/* Modulo 31, the value 2 has the order 5, and the value 5 has the order 3. */
static void value_outside_the_named_subgroup_is_refused(void)
{
	Craton__Object base = base_with(CKA_PRIME, "\x1f", 1);
	CHECK_EQUAL(object_set_value(&base, CKA_SUBPRIME, (struct bytes){ "\5", 1 }), CKR_OK);
	CK_BYTE value = 2;
	CK_ECDH1_DERIVE_PARAMS parameter = { .pPublicData = &value, .ulPublicDataLen = 1 };
	CK_MECHANISM mechanism = { CKM_X9_42_DH_DERIVE, &parameter, sizeof parameter };

	becomes(mechanism, &base, CKR_OK, &value, 1);
	value = 5;
	becomes(mechanism, &base, CKR_MECHANISM_PARAM_INVALID, NULL, 0);

	struct attribute_list list = object_list(&base);
	attribute_list_finish(&list);
}

/* The generator is in the group. The value p − 2 is outside it in all groups of this test. */
static void check_published_group(const char *name, CK_RV outside_rv)
{
	EVP_PKEY *group = NULL;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "DHX", NULL);
	CU_ASSERT_FATAL(EVP_PKEY_paramgen_init(context) == 1 &&
	                EVP_PKEY_CTX_set_group_name(context, name) == 1 &&
	                EVP_PKEY_generate(context, &group) == 1);

	uint8_t p[256], g[256];
	size_t p_size = 0, g_size = 0;
	openssl_key_copy_number(group, OSSL_PKEY_PARAM_FFC_P, p, sizeof p, &p_size);
	openssl_key_copy_number(group, OSSL_PKEY_PARAM_FFC_G, g, sizeof g, &g_size);
	Craton__Object base = base_with(CKA_PRIME, p, p_size);
	CHECK_EQUAL(object_set_value(&base, CKA_BASE, (struct bytes){ g, g_size }), CKR_OK);

	becomes((CK_MECHANISM){ CKM_DH_PKCS_DERIVE, g, g_size }, &base, CKR_OK, g, g_size);
	p[p_size - 1] -= 2;
	becomes((CK_MECHANISM){ CKM_DH_PKCS_DERIVE, p, p_size }, &base, outside_rv, p, p_size);

	struct attribute_list list = object_list(&base);
	attribute_list_finish(&list);
	EVP_PKEY_free(group);
	EVP_PKEY_CTX_free(context);
}

static void value_outside_the_subgroup_is_refused_unless_the_prime_is_safe(void)
{
	check_published_group("dh_1024_160", CKR_MECHANISM_PARAM_INVALID);
	check_published_group("dh_2048_224", CKR_MECHANISM_PARAM_INVALID);
	check_published_group("dh_2048_256", CKR_MECHANISM_PARAM_INVALID);
	check_published_group("ffdhe2048", CKR_OK);
}

static void check_value(Craton__Object *base, const char *value, CK_RV rv)
{
	CK_MECHANISM mechanism = { CKM_DH_PKCS_DERIVE, (void *)value, strlen(value) };

	becomes(mechanism, base, rv, value, strlen(value));
}

/* The prime is 2 * 9 * 1048573 * q + 1, with the prime q = 2147483489. The generator has the order
 * 3q. */
static void value_of_small_order_is_refused_in_an_unnamed_group(void)
{
	Craton__Object base = base_with(CKA_PRIME, "\x8f\xff\xe4\x4d\x20\x21\x8b", 7);
	const char *generator = "\x3a\xa1\x71\xa9\x72\x2b\x6c";
	CHECK_EQUAL(
		object_set_value(&base, CKA_BASE, (struct bytes){ generator, strlen(generator) }),
		CKR_OK);

	/* The orders 3q and q, which an honest peer's value has. */
	check_value(&base, generator, CKR_OK);
	check_value(&base, "\x17\xbe\x11\x99\x45\xfc\x54", CKR_OK);

	/* The orders 9, 1048573 and 1048573q. */
	check_value(&base, "\x7a\xac\x81\xba\x8b\xca\x66", CKR_MECHANISM_PARAM_INVALID);
	check_value(&base, "\x6b\x87\x07\x1c\xb3\xe8\xb2", CKR_MECHANISM_PARAM_INVALID);
	check_value(&base, "\x17\x17\x91\x49", CKR_MECHANISM_PARAM_INVALID);

	struct attribute_list list = object_list(&base);
	attribute_list_finish(&list);
}

static void a_point_is_raw_and_not_compressed(void)
{
	uint8_t raw[67] = { 4, 65 }, compressed[33];
	EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
	const EC_POINT *point = EC_GROUP_get0_generator(group);
	Craton__Object base = base_with(CKA_EC_PARAMS, "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07",
	                                10);
	EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, raw + 2, 65, NULL);
	EC_POINT_point2oct(group, point, POINT_CONVERSION_COMPRESSED, compressed, sizeof compressed,
	                   NULL);
	const struct bytes forms[] = { { raw + 2, 65 }, { raw, 67 }, { compressed, 33 } };
	for (size_t i = 0; i < 3; i++) {
		CK_ECDH1_DERIVE_PARAMS ecdh = { .pPublicData = (CK_BYTE *)(uintptr_t)forms[i].data,
			                        .ulPublicDataLen = forms[i].size };
		becomes((CK_MECHANISM){ CKM_ECDH1_DERIVE, &ecdh, sizeof ecdh }, &base, CKR_OK,
		        raw + 2, 65);
		ecdh.ulPublicDataLen--;
		becomes((CK_MECHANISM){ CKM_ECDH1_DERIVE, &ecdh, sizeof ecdh }, &base,
		        CKR_MECHANISM_PARAM_INVALID, NULL, 0);
	}
	struct attribute_list list = object_list(&base);
	attribute_list_finish(&list);
	EC_GROUP_free(group);
}

TESTS("backend: peer value", SAY(a_diffie_hellman_value_is_a_number_of_its_group),
      SAY(value_outside_the_named_subgroup_is_refused),
      SAY(value_outside_the_subgroup_is_refused_unless_the_prime_is_safe),
      SAY(value_of_small_order_is_refused_in_an_unnamed_group),
      SAY(a_point_is_raw_and_not_compressed))
