/* Every use of every known mechanism with every right. The classes are written by the mechanisms'
 * names, independently of the facts that the rules read. */
#include "common/base/array.h"
#include "node/rules/rights.h"
#include "tests/check.h"
#include "common/cryptoki/key/key_state.h"
#include <fnmatch.h>

#define SIGNING (CKF_SIGN | CKF_VERIFY)
#define CIPHERING (CKF_ENCRYPT | CKF_DECRYPT | CKF_WRAP | CKF_UNWRAP)
#define WITHOUT_KEY (CKF_DIGEST | CKF_GENERATE | CKF_GENERATE_KEY_PAIR)

/* The least rights for a use with a stored key that has every use flag. The first row that matches
 * counts. */
static const struct mechanism_class {
	const char *names;
	CK_FLAGS uses;
	enum rights least;
} classes[] = {
	{ "CKM_RSA_@(X_509|9796)", SIGNING, RIGHTS_USE },
	{ "CKM_RSA_*", CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER | CIPHERING, RIGHTS_USE },
	{ "CKM_*RSA_PKCS?(_PSS)", SIGNING, RIGHTS_SIGN },
	{ "CKM_?(EC|ED|ML_|SLH_|HASH_ML_|HASH_SLH_)DSA*", SIGNING, RIGHTS_SIGN },
	{ "CKM_*_HMAC?(_GENERAL)", SIGNING, RIGHTS_SIGN },
	{ "CKM_@(AES|DES|DES3)_*MAC*", SIGNING, RIGHTS_USE },
	{ "CKM_POLY1305", SIGNING, RIGHTS_ALL },
	{ "CKM_@(AES_|DES_|DES3_|CHACHA20|SALSA20|ECDH_AES_)*", CIPHERING, RIGHTS_USE },
	{ "CKM_ML_KEM", CKF_ENCAPSULATE | CKF_DECAPSULATE, RIGHTS_USE },
	{ "CKM_@(ECDH1|DH_PKCS|X9_42_DH)_*DERIVE", CKF_DERIVE, RIGHTS_USE },
	{ "CKM_@(*_ENCRYPT_DATA|HKDF_*|SP800_108_*)", CKF_DERIVE, RIGHTS_USE },
	{ "CKM_@(CONCATENATE_*|XOR_BASE_AND_DATA|EXTRACT_KEY_FROM_KEY|*_KEY_DERIVATION)",
	  CKF_DERIVE, RIGHTS_ALL },
};

enum place { STORED, COPY, SESSION };

static struct attribute_list make_key(CK_KEY_TYPE type, enum place place, CK_FLAGS uses)
{
	static const CK_KEY_TYPE pairs[] = { CKK_RSA,    CKK_EC,     CKK_EC_EDWARDS,
		                             CKK_DSA,    CKK_DH,     CKK_X9_42_DH,
		                             CKK_ML_KEM, CKK_ML_DSA, CKK_SLH_DSA };
	struct attribute_list key = { NULL, 0 };
	CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	for (size_t i = 0; i < COUNT(pairs); i++)
		class = pairs[i] == type ? CKO_PRIVATE_KEY : class;
	CHECK_EQUAL(attribute_list_set_ulong(&key, CKA_CLASS, class), ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&key, CKA_KEY_TYPE,
	                                     type == KEY_TYPE_NONE ? CKK_GENERIC_SECRET : type),
	            ERR_OK);
	CHECK_EQUAL(attribute_list_set_bool(&key, CKA_TOKEN, place == STORED), ERR_OK);
	CHECK_EQUAL(attribute_list_set_bool(&key, CKA_EXTRACTABLE, true), ERR_OK);
	if (place == COPY)
		CHECK_EQUAL(
			attribute_list_set(&key, CKA_CRATON_COPY_SOURCE, "0123456789abcdef", 16),
			ERR_OK);
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		CHECK_EQUAL(attribute_list_set_bool(&key, key_use_flags[i].type,
		                                    uses & key_use_flags[i].use),
		            ERR_OK);
	return key;
}

/* The least rights that permit the call; takes its key. More rights must permit it too. */
static enum rights find_least(CK_MECHANISM_TYPE type, struct key_call call)
{
	Craton__HkdfParameter hkdf = { .expand = true };
	Craton__Mechanism wire = { .type = type,
		                   .parameter_case = CRATON__MECHANISM__PARAMETER_HKDF,
		                   .hkdf = &hkdf };
	enum rights least = RIGHTS_NONE;
	call.row = mechanism_find(type);
	call.wire = call.wire ? call.wire : &wire;
	for (enum rights rights = RIGHTS_SIGN; rights <= RIGHTS_ALL; rights++) {
		CK_RV rv = rights_check_call(rights, &call);
		least = !least && rv == CKR_OK ? rights : least;
		CHECK_EQUAL(rv, least ? CKR_OK : CKR_KEY_FUNCTION_NOT_PERMITTED);
	}
	attribute_list_finish(&call.key);
	return least;
}

static enum rights find_least_with(CK_MECHANISM_TYPE type, CK_FLAGS use, struct attribute_list key)
{
	return find_least(type, (struct key_call){ .use = use, .key = key });
}

static const char *find_class(const char *name, CK_FLAGS use)
{
	for (size_t i = 0; i < COUNT(classes); i++)
		if ((classes[i].uses & use) && fnmatch(classes[i].names, name, FNM_EXTMATCH) == 0)
			return rights_name(classes[i].least);
	return "a row in tests/unit/node/rules_rights.c";
}

static void check_use(const struct mechanism_facts *facts, CK_FLAGS use)
{
	for (enum place place = STORED; place <= SESSION; place++) {
		char actual[128], expected[128];
		enum rights least = find_least_with(facts->type, use,
		                                    make_key(facts->key_type, place, ~0UL));
		snprintf(actual, sizeof actual, "%s, use 0x%lx, needs %s", facts->name, use,
		         rights_name(least));
		snprintf(expected, sizeof expected, "%s, use 0x%lx, needs %s", facts->name, use,
		         place == SESSION ? "sign" : find_class(facts->name, use));
		CU_ASSERT_STRING_EQUAL(actual, expected);
	}
}

static void each_use_of_each_mechanism_needs_the_rights_of_its_class(void)
{
	size_t count;
	const struct mechanism_facts *all = mechanism_facts_all(&count);
	for (size_t i = 0; i < count; i++)
		for (CK_FLAGS use = 1; use; use <<= 1)
			if (all[i].uses & use & ~WITHOUT_KEY)
				check_use(&all[i], use);
}

static void unextractable_poly1305_key_signs_only_as_a_session_key(void)
{
	for (enum place place = STORED; place <= SESSION; place++) {
		struct attribute_list key = make_key(CKK_POLY1305, place, SIGNING);
		CHECK_EQUAL(attribute_list_set_bool(&key, CKA_EXTRACTABLE, false), ERR_OK);
		CHECK_EQUAL(find_least_with(CKM_POLY1305, CKF_SIGN, key),
		            place == SESSION ? RIGHTS_SIGN : RIGHTS_NONE);
	}
}

static enum rights find_least_for_data(const uint8_t *data, size_t size)
{
	return find_least(CKM_RSA_PKCS,
	                  (struct key_call){ .use = CKF_SIGN,
	                                     .key = make_key(CKK_RSA, STORED, CKF_SIGN),
	                                     .data = { data, size } });
}

static void sign_takes_only_a_digest_info_or_36_bytes_for_pkcs1(void)
{
	static const CK_MECHANISM_TYPE hashes[] = { CKM_SHA224, CKM_SHA256,     CKM_SHA384,
		                                    CKM_SHA512, CKM_SHA512_256, CKM_SHA3_512 };
	uint8_t data[128] = { 0 };
	CHECK_EQUAL(find_least_for_data(data, 36), RIGHTS_SIGN);
	CHECK_EQUAL(find_least_for_data(data, 37), RIGHTS_USE);
	for (size_t i = 0; i < COUNT(hashes); i++) {
		const struct hash_facts *hash = hash_facts(hashes[i]);
		size_t size = hash->info_size + hash->size;
		memcpy(data, hash->info, hash->info_size);
		CHECK_EQUAL(find_least_for_data(data, size), RIGHTS_SIGN);
		CHECK_EQUAL(find_least_for_data(data, size + 1), RIGHTS_USE);
		CHECK_EQUAL(find_least_for_data(data, size - 1), RIGHTS_USE);
		CHECK_EQUAL(find_least_for_data(NULL, size), RIGHTS_USE); /* in parts */
		data[hash->info_size - 1] ^= 1;
		CHECK_EQUAL(find_least_for_data(data, size), RIGHTS_USE);
	}
}

static void sign_takes_a_block_ciphers_mac_only_with_a_key_that_has_no_other_use(void)
{
	static const CK_FLAGS others[] = { CKF_ENCRYPT, CKF_DECRYPT, CKF_WRAP, CKF_UNWRAP,
		                           CKF_DERIVE };
	CHECK_EQUAL(find_least_with(CKM_AES_CMAC, CKF_SIGN, make_key(CKK_AES, STORED, SIGNING)),
	            RIGHTS_SIGN);
	CHECK_EQUAL(find_least_with(CKM_AES_CMAC, CKF_SIGN, make_key(CKK_AES, COPY, SIGNING)),
	            RIGHTS_USE);
	for (size_t i = 0; i < COUNT(others); i++)
		CHECK_EQUAL(find_least_with(CKM_AES_CMAC, CKF_SIGN,
		                            make_key(CKK_AES, STORED, SIGNING | others[i])),
		            RIGHTS_USE);
}

static void unknown_mechanism_is_taken_for_the_worst_of_its_use(void)
{
	const CK_MECHANISM_TYPE vendors = CKM_VENDOR_DEFINED + 1;
	CHECK_EQUAL(find_least_with(vendors, CKF_DERIVE, make_key(CKK_AES, STORED, CKF_DERIVE)),
	            RIGHTS_ALL);
	CHECK_EQUAL(find_least_with(vendors, CKF_DECRYPT, make_key(CKK_AES, STORED, CKF_DECRYPT)),
	            RIGHTS_USE);
	CHECK_EQUAL(find_least_with(vendors, CKF_SIGN, make_key(CKK_RSA, STORED, CKF_SIGN)),
	            RIGHTS_USE);
	CHECK_EQUAL(
		find_least_with(vendors, CKF_SIGN, make_key(CKK_EC, STORED, CKF_SIGN | CKF_DERIVE)),
		RIGHTS_USE);
	CHECK_EQUAL(find_least_with(vendors, CKF_SIGN, make_key(CKK_EC, STORED, CKF_SIGN)),
	            RIGHTS_SIGN);
	CHECK_EQUAL(find_least_with(CKM_CAMELLIA_MAC, CKF_SIGN,
	                            make_key(CKK_CAMELLIA, STORED, CKF_SIGN | CKF_ENCRYPT)),
	            RIGHTS_USE);
}

static void hkdf_that_neither_extracts_nor_expands_needs_all_rights(void)
{
	Craton__HkdfParameter hkdf = { .extract = false };
	Craton__Mechanism wire = { .parameter_case = CRATON__MECHANISM__PARAMETER_HKDF,
		                   .hkdf = &hkdf };
	CHECK_EQUAL(find_least(CKM_HKDF_DERIVE,
	                       (struct key_call){ .use = CKF_DERIVE,
	                                          .wire = &wire,
	                                          .key = make_key(CKK_HKDF, STORED, CKF_DERIVE) }),
	            RIGHTS_ALL);
}

/* A search must find the key by the value that is read, and only by that. */
static bool read_flag(enum rights rights, const struct attribute_list *key, CK_ATTRIBUTE_TYPE type)
{
	const Craton__Attribute *value;
	CU_ASSERT_EQUAL_FATAL(rights_read(rights, key, type, &value), CKR_OK);

	for (uint8_t sought = 0; sought <= 1; sought++) {
		Craton__Attribute attribute = { .type = type, .value = { 1, &sought } };
		Craton__Attribute *item = &attribute;
		struct attribute_list wanted = { &item, 1 };
		struct match_cache cache = { .next = 0 };
		CHECK_EQUAL(rights_match(rights, key, &wanted, &cache),
		            sought == value->value.data[0]);
	}
	return value->value.data[0];
}

static struct attribute_list make_readable_key(CK_KEY_TYPE type, enum place place)
{
	static const CK_ATTRIBUTE_TYPE flags[] = { CKA_COPYABLE, CKA_EXTRACTABLE, CKA_LOCAL };
	struct attribute_list key = make_key(type, place, CKF_SIGN | CKF_DECRYPT);
	for (size_t i = 0; i < COUNT(flags); i++)
		CHECK_EQUAL(attribute_list_set_bool(&key, flags[i], true), ERR_OK);
	CHECK_EQUAL(attribute_list_set_bool(&key, CKA_SENSITIVE, false), ERR_OK);
	return key;
}

static void flags_agree_with_the_rights(void)
{
	for (enum place place = STORED; place <= SESSION; place++) {
		struct attribute_list key = make_readable_key(CKK_RSA, place);
		for (enum rights rights = RIGHTS_SIGN; rights <= RIGHTS_ALL; rights++) {
			bool is_free = rights == RIGHTS_ALL || place == SESSION;
			CHECK_EQUAL(read_flag(rights, &key, CKA_SENSITIVE), !is_free);
			CHECK_EQUAL(read_flag(rights, &key, CKA_EXTRACTABLE), is_free);
			CHECK_EQUAL(read_flag(rights, &key, CKA_COPYABLE), is_free);
			CHECK_EQUAL(read_flag(rights, &key, CKA_DECRYPT),
			            is_free || rights == RIGHTS_USE);
			CU_ASSERT_TRUE(read_flag(rights, &key, CKA_SIGN));
			CU_ASSERT_TRUE(read_flag(rights, &key, CKA_LOCAL));
		}
		attribute_list_finish(&key);
	}
}

static void readable_version_of_a_master_key_does_not_look_generated(void)
{
	static const uint8_t id[16] = { 'c', 'k', 0, 0, 0, 2 };
	struct attribute_list key = make_readable_key(CKK_AES, STORED);
	CU_ASSERT_FALSE(read_flag(RIGHTS_SIGN, &key, CKA_SIGN));
	CHECK_EQUAL(attribute_list_set(&key, CKA_ID, id, sizeof id), ERR_OK);
	CU_ASSERT_TRUE(read_flag(RIGHTS_SIGN, &key, CKA_DECRYPT));

	for (unsigned flags = 0; flags < 4; flags++) {
		CHECK_EQUAL(attribute_list_set_bool(&key, CKA_SENSITIVE, flags & 1), ERR_OK);
		CHECK_EQUAL(attribute_list_set_bool(&key, CKA_EXTRACTABLE, flags & 2), ERR_OK);
		CHECK_EQUAL(read_flag(RIGHTS_USE, &key, CKA_LOCAL), flags == 1);
	}
	attribute_list_finish(&key);
}

TESTS("node: rules_rights", SAY(each_use_of_each_mechanism_needs_the_rights_of_its_class),
      SAY(unextractable_poly1305_key_signs_only_as_a_session_key),
      SAY(sign_takes_only_a_digest_info_or_36_bytes_for_pkcs1),
      SAY(sign_takes_a_block_ciphers_mac_only_with_a_key_that_has_no_other_use),
      SAY(unknown_mechanism_is_taken_for_the_worst_of_its_use), SAY(flags_agree_with_the_rights),
      SAY(readable_version_of_a_master_key_does_not_look_generated),
      SAY(hkdf_that_neither_extracts_nor_expands_needs_all_rights))
