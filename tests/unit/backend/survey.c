#include "backend/key/held.h"
#include "backend/survey/sample.h"
#include "tests/unit/backend/house.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <string.h>

static struct house house;
static struct capabilities plain; /* without wishes */

static void set_up(void)
{
	house_open(&house, 1);
	CU_ASSERT_EQUAL_FATAL(survey_token(house.domains[0], NULL, &plain), ERR_OK);
}

static void what_the_token_can_seal_and_use_is_offered(void)
{
	static const CK_MECHANISM_TYPE wanted[] = {
		CKM_RSA_PKCS_KEY_PAIR_GEN, CKM_EC_KEY_PAIR_GEN, CKM_AES_KEY_GEN, CKM_GENERIC_SECRET_KEY_GEN, CKM_DES3_KEY_GEN,
		CKM_RSA_PKCS, CKM_RSA_X_509, CKM_RSA_PKCS_OAEP, CKM_RSA_PKCS_PSS, CKM_SHA1_RSA_PKCS, CKM_SHA256_RSA_PKCS,
		CKM_SHA384_RSA_PKCS, CKM_SHA512_RSA_PKCS, CKM_SHA256_RSA_PKCS_PSS, CKM_SHA512_RSA_PKCS_PSS, CKM_ECDSA, CKM_ECDSA_SHA1,
		CKM_ECDSA_SHA256, CKM_ECDSA_SHA384, CKM_ECDSA_SHA512, CKM_SHA_1_HMAC, CKM_SHA224_HMAC, CKM_SHA256_HMAC, CKM_SHA384_HMAC,
		CKM_SHA512_HMAC, CKM_AES_CMAC, CKM_AES_ECB, CKM_AES_CBC, CKM_AES_CBC_PAD, CKM_AES_CTR, CKM_AES_GCM,
		CKM_DSA_KEY_PAIR_GEN, CKM_DSA, CKM_DSA_SHA1, CKM_DSA_SHA256, CKM_DH_PKCS_KEY_PAIR_GEN, CKM_DSA_PARAMETER_GEN,
		CKM_DH_PKCS_PARAMETER_GEN, CKM_DES2_KEY_GEN, CKM_DES3_ECB, CKM_DES3_CBC, CKM_DES3_CMAC,
	};
	for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++) {
		const Craton__MechanismInfo *info = capabilities_find(&plain, wanted[i]);
		CU_ASSERT_PTR_NOT_NULL(info);
		if (!info)
			printf("\n\tmissing %s", mechanism_name(wanted[i]));
		else if (info->flags == 0)
			CU_FAIL("a mechanism without a use");
	}
	for (size_t i = 1; i < plain.count; i++)
		CU_ASSERT(plain.list[i - 1].type < plain.list[i].type);
}

/* SoftHSM 2.6.1 makes Ed25519 keys, signs with them, and says CKM_EDDSA; but it can't wrap them. */
static void what_can_not_be_sealed_is_not_offered(void)
{
	CU_ASSERT_PTR_NULL(capabilities_find(&plain, CKM_EC_EDWARDS_KEY_PAIR_GEN));
	CU_ASSERT_PTR_NULL(capabilities_find(&plain, CKM_EDDSA));
	CU_ASSERT_PTR_NULL(capabilities_find(&plain, CKM_SHA256)); /* the library's */
	bool told = false;
	for (size_t i = 0; i < SAMPLE_KINDS_MAX; i++)
		told = told || (strcmp(sample_kind_name(i), "Ed25519") == 0 && plain.shortfalls[i].stage == KEY_STAGE_MAKE && plain.shortfalls[i].why != CKR_OK);
	CU_ASSERT(told);
}

/* By the operator's word. Where the token does not know a declared mechanism, that changes nothing. */
static void what_the_operator_allows_is_offered(void)
{
	static const struct survey_settings wishes = { .bytes = { 0x80000001 }, .bytes_count = 1, .node_generated = HELD_ED25519 };
	struct capabilities capabilities = { 0 };
	CU_ASSERT_FATAL(survey_token(house.domains[0], &wishes, &capabilities) == ERR_OK);
	const Craton__MechanismInfo *generation = capabilities_find(&capabilities, CKM_EC_EDWARDS_KEY_PAIR_GEN);
	const Craton__MechanismInfo *signing = capabilities_find(&capabilities, CKM_EDDSA);
	CU_ASSERT_FATAL(generation != NULL && signing != NULL);
	/* Not Ed448, which was not allowed. */
	CU_ASSERT(generation->key_size_min == 256 && generation->key_size_max == 256 && (generation->flags & CKF_GENERATE_KEY_PAIR));
	CU_ASSERT((signing->flags & (CKF_SIGN | CKF_VERIFY)) == (CKF_SIGN | CKF_VERIFY));
	CU_ASSERT_PTR_NULL(capabilities_find(&capabilities, 0x80000001));
	CU_ASSERT(!capabilities_take_bytes(&capabilities, 0x80000001) && !capabilities_take_bytes(&capabilities, CKM_EDDSA));
	capabilities_finish(&capabilities);
}

/* A declared mechanism is taken at the token's word, flags and all: here one that SoftHSM has plays the vendor's. */
static void a_declared_mechanism_is_offered_as_the_token_says(void)
{
	static const struct survey_settings wishes = { .bytes = { CKM_AES_CTR }, .bytes_count = 1 };
	struct capabilities capabilities = { 0 };
	CK_MECHANISM_INFO says = { 0 };
	CU_ASSERT_FATAL(survey_token(house.domains[0], &wishes, &capabilities) == ERR_OK);
	CU_ASSERT(token_functions(house.tokens[0])->C_GetMechanismInfo(token_slot(house.tokens[0]), CKM_AES_CTR, &says) == CKR_OK);
	const Craton__MechanismInfo *info = capabilities_find(&capabilities, CKM_AES_CTR);
	CU_ASSERT_FATAL(info != NULL);
	CU_ASSERT(info->takes_bytes && capabilities_take_bytes(&capabilities, CKM_AES_CTR));
	CU_ASSERT_EQUAL(info->flags, CKF_ENCRYPT | CKF_DECRYPT);
	CU_ASSERT(info->key_size_min == says.ulMinKeySize && info->key_size_max == says.ulMaxKeySize);
	capabilities_finish(&capabilities);
}

static void keys_come_out_of_keys_where_the_token_does_it(void)
{
	static const struct { CK_MECHANISM_TYPE type; CK_FLAGS flags; } wanted[] = {
		{ CKM_AES_KEY_WRAP, CKF_WRAP | CKF_UNWRAP }, { CKM_AES_KEY_WRAP_PAD, CKF_WRAP | CKF_UNWRAP },
		{ CKM_RSA_PKCS, CKF_WRAP | CKF_UNWRAP }, { CKM_RSA_PKCS_OAEP, CKF_WRAP | CKF_UNWRAP },
		{ CKM_ECDH1_DERIVE, CKF_DERIVE }, { CKM_DH_PKCS_DERIVE, CKF_DERIVE }, { CKM_AES_ECB_ENCRYPT_DATA, CKF_DERIVE },
		{ CKM_AES_CBC_ENCRYPT_DATA, CKF_DERIVE }, { CKM_DES3_ECB_ENCRYPT_DATA, CKF_DERIVE }, { CKM_DES3_CBC_ENCRYPT_DATA, CKF_DERIVE },
		{ CKM_DSA_PARAMETER_GEN, CKF_GENERATE }, { CKM_DH_PKCS_PARAMETER_GEN, CKF_GENERATE },
	};
	for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++) {
		const Craton__MechanismInfo *info = capabilities_find(&plain, wanted[i].type);
		CU_ASSERT(info && (info->flags & wanted[i].flags) == wanted[i].flags);
	}
	/* It says CKF_SIGN_RECOVER of none, and of CKM_AES_CBC CKF_WRAP but not CKF_UNWRAP. */
	const Craton__MechanismInfo *rsa = capabilities_find(&plain, CKM_RSA_PKCS), *cbc = capabilities_find(&plain, CKM_AES_CBC);
	CU_ASSERT(rsa && !(rsa->flags & (CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER)));
	CU_ASSERT(cbc && (cbc->flags & CKF_WRAP) && !(cbc->flags & CKF_UNWRAP));
}

/* The token at its doors, with two mechanisms more than it has, and a record of what is called. */
#define OF_VENDOR 0x80000001
static CK_FUNCTION_LIST real;
static unsigned standard_calls, vendor_calls, surplus_uses;

static CK_RV list_more(CK_SLOT_ID slot, CK_MECHANISM_TYPE *list, CK_ULONG *count)
{
	CK_RV rv = real.C_GetMechanismList(slot, list, count);
	if (rv == CKR_OK && list) {
		list[*count] = CKM_RC2_MAC_GENERAL;
		list[*count + 1] = OF_VENDOR;
	}
	*count += 2;
	return rv;
}

static CK_RV tell_more(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *info)
{
	*info = (CK_MECHANISM_INFO){ .flags = CKF_SIGN | CKF_VERIFY };
	return type == CKM_RC2_MAC_GENERAL || type == OF_VENDOR ? CKR_OK : real.C_GetMechanismInfo(slot, type, info);
}

static CK_RV begin_signing(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	standard_calls += mechanism->mechanism == CKM_RC2_MAC_GENERAL;
	vendor_calls += mechanism->mechanism == OF_VENDOR;
	return real.C_SignInit(session, mechanism, key);
}

static unsigned count_uses(const CK_ATTRIBUTE *list, CK_ULONG count, const CK_ATTRIBUTE_TYPE *types, size_t type_count)
{
	unsigned uses = 0;
	for (CK_ULONG i = 0; i < count; i++)
		for (size_t j = 0; j < type_count; j++)
			uses += list[i].type == types[j] && *(CK_BBOOL *)list[i].pValue;
	return uses;
}

static CK_RV make_pair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_ATTRIBUTE *public_template, CK_ULONG public_count,
                       CK_ATTRIBUTE *private_template, CK_ULONG private_count, CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key)
{
	static const CK_ATTRIBUTE_TYPE of_private[] = { CKA_SIGN, CKA_SIGN_RECOVER, CKA_DECRYPT, CKA_UNWRAP, CKA_DERIVE };
	static const CK_ATTRIBUTE_TYPE of_public[] = { CKA_VERIFY, CKA_VERIFY_RECOVER, CKA_ENCRYPT, CKA_WRAP };
	surplus_uses += count_uses(public_template, public_count, of_private, 5) + count_uses(private_template, private_count, of_public, 4);
	if (mechanism->mechanism == CKM_RSA_PKCS_KEY_PAIR_GEN)
		surplus_uses += count_uses(private_template, private_count, &(CK_ATTRIBUTE_TYPE){ CKA_DERIVE }, 1);
	return real.C_GenerateKeyPair(session, mechanism, public_template, public_count, private_template, private_count, public_key, private_key);
}

/* A standard mechanism may need a parameter, and NSS crashes without it. */
static void only_known_and_vendor_mechanisms_are_tried(void)
{
	struct capabilities capabilities = { 0 };
	CK_FUNCTION_LIST *p11 = token_functions(house.tokens[0]);
	real = *p11;
	p11->C_GetMechanismList = list_more;
	p11->C_GetMechanismInfo = tell_more;
	p11->C_SignInit = begin_signing;
	p11->C_GenerateKeyPair = make_pair;
	CU_ASSERT_EQUAL(survey_token(house.domains[0], NULL, &capabilities), ERR_OK);
	*p11 = real;
	CU_ASSERT_EQUAL(standard_calls, 0);
	CU_ASSERT(vendor_calls > 0);
	CU_ASSERT_EQUAL(surplus_uses, 0);
	capabilities_finish(&capabilities);
}

static void sizes_and_flags_are_those_that_work(void)
{
	const Craton__MechanismInfo *ec = capabilities_find(&plain, CKM_EC_KEY_PAIR_GEN);
	CU_ASSERT_FATAL(ec != NULL);
	CU_ASSERT(ec->key_size_min == 256 && ec->key_size_max == 521);
	CU_ASSERT(ec->flags & CKF_GENERATE_KEY_PAIR);
	const Craton__MechanismInfo *cbc = capabilities_find(&plain, CKM_AES_CBC);
	CU_ASSERT_FATAL(cbc != NULL);
	CU_ASSERT((cbc->flags & (CKF_ENCRYPT | CKF_DECRYPT)) == (CKF_ENCRYPT | CKF_DECRYPT));
	const Craton__MechanismInfo *hashed = capabilities_find(&plain, CKM_ECDSA_SHA256);
	CU_ASSERT_FATAL(hashed != NULL);
	CU_ASSERT((hashed->flags & (CKF_SIGN | CKF_VERIFY)) == (CKF_SIGN | CKF_VERIFY));
}

static void tear_down(void)
{
	capabilities_finish(&plain);
	house_close(&house);
}

TESTS_WITH("backend: survey", set_up, tear_down,
      SAY(what_the_token_can_seal_and_use_is_offered),
      SAY(what_can_not_be_sealed_is_not_offered),
      SAY(what_the_operator_allows_is_offered),
      SAY(a_declared_mechanism_is_offered_as_the_token_says),
      SAY(keys_come_out_of_keys_where_the_token_does_it),
      SAY(only_known_and_vendor_mechanisms_are_tried),
      SAY(sizes_and_flags_are_those_that_work))
