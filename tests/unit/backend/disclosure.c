/* The test for tokens that reveal closed keys. The token is the stand-in, and a case replaces
 * single functions of it for habits that the stand-in lacks. */
#include "backend/domain/domain_pair.h"
#include "backend/domain/key_trials.h"
#include "backend/domain/template.h"
#include "common/cryptoki/mechanism/copying.h"
#include "tests/unit/backend/house.h"
#include <stdlib.h>

#define ALL_MECHANISMS ((1u << COPYING_MECHANISM_COUNT) - 1)

static struct softhsm softhsm;
static struct token_config config;
static struct ceremony ceremony;
static struct domain_keys keys;
static CK_FUNCTION_LIST *real, changed;

static CK_MECHANISM_TYPE only_mechanism;
static CK_RV refusal;

static void remove_token(void)
{
	if (!softhsm.pin)
		return;

	ceremony_end(&ceremony);
	softhsm_stop(&softhsm);
	softhsm.pin = NULL;
}

static void make_token(const char *habits)
{
	static const char *const labels[] = { "a" };
	struct complaint why = { "" };
	remove_token();
	setenv("CRATON_STANDIN", habits, 1);
	softhsm_start(&softhsm, labels, COUNT(labels));
	config = softhsm_config(&softhsm, 0);

	CU_ASSERT_EQUAL_FATAL(domain_create(&config, softhsm.so_pin, &why), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(ceremony_begin_as_user(&config, softhsm.so_pin, &ceremony, &why),
	                      ERR_OK);
	CHECK_EQUAL(ceremony_find_keys(&ceremony, &keys, &why), ERR_OK);
	CHECK_EQUAL(domain_keys_check(&ceremony.module, ceremony.session, &keys, false, &why),
	            ERR_OK);
	real = ceremony.module.p11;
	changed = *real;
}

static struct disclosure run_test(unsigned avoided)
{
	struct module module = ceremony.module;
	module.p11 = &changed;
	return disclosure_test_run(
		&(struct disclosure_test){ &module, ceremony.session, &keys, avoided });
}

/* ---- habits */

static CK_RV list_nothing(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *info)
{
	(void)slot, (void)type, (void)info;
	return CKR_MECHANISM_INVALID;
}

static CK_RV derive_by_one(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                           CK_OBJECT_HANDLE base, CK_ATTRIBUTE *list, CK_ULONG count,
                           CK_OBJECT_HANDLE *out)
{
	if (mechanism->mechanism != only_mechanism)
		return refusal;
	return real->C_DeriveKey(session, mechanism, base, list, count, out);
}

static CK_RV derive_from_open_base(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                   CK_OBJECT_HANDLE base, CK_ATTRIBUTE *list, CK_ULONG count,
                                   CK_OBJECT_HANDLE *out)
{
	const struct trial_session trial = { &ceremony.module, session };
	if (key_is_told_as(&trial, base, CKA_WRAP_WITH_TRUSTED, true))
		return CKR_KEY_FUNCTION_NOT_PERMITTED;
	return real->C_DeriveKey(session, mechanism, base, list, count, out);
}

static CK_RV unwrap_without_derive(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                   CK_OBJECT_HANDLE key, CK_BYTE *data, CK_ULONG size,
                                   CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	for (CK_ULONG i = 0; i < count; i++)
		if (list[i].type == CKA_DERIVE)
			return CKR_TEMPLATE_INCONSISTENT;
	return real->C_UnwrapKey(session, mechanism, key, data, size, list, count, out);
}

static CK_RV unwrap_whole_by_aes(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                 CK_OBJECT_HANDLE key, CK_BYTE *data, CK_ULONG size,
                                 CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	struct adapted template_;
	adapt_template(&template_, &ceremony.module.traits, CKO_SECRET_KEY, list, count);
	CK_ULONG length = adapted_get_number(&template_, CKA_VALUE_LEN, 0);
	if (length && mechanism->mechanism == CKM_RSA_PKCS_OAEP) {
		/* Only the length of the result matters. */
		CK_MECHANISM generation = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
		return real->C_GenerateKey(session, &generation, list, count, out);
	}

	adapted_remove(&template_, CKA_VALUE_LEN);
	return real->C_UnwrapKey(session, mechanism, key, data, size, template_.list,
	                         template_.count, out);
}

/* ---- cases */

static void token_without_copying_mechanisms_passes(void)
{
	make_token("lacks=0x360+0x362+0x363");
	struct disclosure result = run_test(0);
	CHECK_EQUAL(result.flags, 0);
	CU_ASSERT_STRING_EQUAL(disclosure_describe(&result).text, "");
}

static void each_unlisted_mechanism_is_found(void)
{
	make_token("copying");
	changed.C_GetMechanismInfo = list_nothing;
	changed.C_DeriveKey = derive_by_one;
	refusal = CKR_GENERAL_ERROR;

	for (size_t i = 0; i < COPYING_MECHANISM_COUNT; i++) {
		only_mechanism = copying_mechanisms[i];
		struct disclosure result = run_test(0);
		CHECK_EQUAL(result.flags, DISCLOSURE_DERIVES);
		CHECK_EQUAL(result.mechanisms, 1u << i);
		CU_ASSERT_PTR_NOT_NULL(strstr(disclosure_describe(&result).text, " by CKM_"));
	}
}

static void closed_second_key_is_found(void)
{
	make_token("copying");
	changed.C_DeriveKey = derive_from_open_base;
	struct disclosure result = run_test(0);
	CU_ASSERT_STRING_EQUAL(disclosure_describe(&result).text,
	                       "it derives pieces of a closed key by CKM_CONCATENATE_BASE_AND_KEY");
}

static void key_that_gains_derive_after_unwrapping_is_found(void)
{
	make_token("copying");
	changed.C_UnwrapKey = unwrap_without_derive;
	CHECK_EQUAL(run_test(0).mechanisms, ALL_MECHANISMS);
}

static void shortening_is_found_under_either_domain_key(void)
{
	make_token("unwrap-shortens,lacks=0x360+0x362+0x363");
	CHECK_EQUAL(run_test(0).flags, DISCLOSURE_SHORTENS);

	changed.C_UnwrapKey = unwrap_whole_by_aes;
	CHECK_EQUAL(run_test(0).flags, 0);

	CHECK_EQUAL(ceremony_complete_pair(&ceremony, NULL), ERR_OK);
	CHECK_EQUAL(ceremony_find_keys(&ceremony, &keys, NULL), ERR_OK);
	keys.is_trusted = true;
	CHECK_EQUAL(run_test(0).flags, DISCLOSURE_SHORTENS);
}

static void failed_test_is_not_a_pass(void)
{
	static const CK_RV failures[] = { CKR_DEVICE_ERROR, CKR_DEVICE_MEMORY, CKR_GENERAL_ERROR,
		                          CKR_VENDOR_DEFINED };
	make_token("copying");
	CHECK_EQUAL(run_test(ALL_MECHANISMS).flags, DISCLOSURE_UNTESTED);

	changed.C_DeriveKey = derive_by_one;
	only_mechanism = CKM_VENDOR_DEFINED;
	for (size_t i = 0; i < COUNT(failures); i++) {
		refusal = failures[i];
		CHECK_EQUAL(run_test(0).flags, DISCLOSURE_UNTESTED);
	}

	refusal = CKR_ACTION_PROHIBITED;
	CHECK_EQUAL(run_test(0).flags, 0);
	keys.key[DOMAIN_CLOSED] = keys.key[DOMAIN_OPEN];
	CHECK_EQUAL(run_test(0).flags, DISCLOSURE_UNTESTED);
}

/* clang-format off */
TESTS_WITH("backend: disclosure", NULL, remove_token,
           SAY(token_without_copying_mechanisms_passes),
           SAY(each_unlisted_mechanism_is_found),
           SAY(closed_second_key_is_found),
           SAY(key_that_gains_derive_after_unwrapping_is_found),
           SAY(shortening_is_found_under_either_domain_key),
           SAY(failed_test_is_not_a_pass))
