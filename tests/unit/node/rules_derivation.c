#include "common/cryptoki/key/resident_key.h"
#include "node/rules/derivation.h"
#include "tests/support/kmip_record.h"
#include "tests/unit/node/rules_asks.h"

static struct attribute_list key;
static Craton__Sealed seal;

static void release_key(void)
{
	attribute_list_finish(&key);
}

static void describe_closed_key(CK_OBJECT_CLASS class, CK_KEY_TYPE type)
{
	release_key();
	seal.kind = 0;
	key = of_class(class, CKA_KEY_TYPE, type);
	set_bool(&key, CKA_SENSITIVE, true);
	set_bool(&key, CKA_EXTRACTABLE, false);
}

static Craton__Object view_key(void)
{
	return (Craton__Object){ .attributes = key.items,
		                 .n_attributes = key.count,
		                 .sealed = &seal };
}

static enum derivation_verdict judge_use(CK_MECHANISM_TYPE type)
{
	Craton__Object object = view_key();
	return derivation_judge_use(&object, &(Craton__Mechanism){ .type = type });
}

static void check_copying(enum derivation_verdict expected)
{
	static const CK_MECHANISM_TYPE numbers[] = { 0x360, 0x362, 0x363, 0x364, 0x365 };
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		CHECK_EQUAL(judge_use(numbers[i]), expected);
}

static void private_key_is_never_copied(void)
{
	describe_closed_key(CKO_PRIVATE_KEY, CKK_EC);
	check_copying(DERIVATION_REFUSED);
	CHECK_EQUAL(judge_use(CKM_ECDH1_DERIVE), DERIVATION_ALLOWED);
	CHECK_EQUAL(judge_use(CKM_VENDOR_DEFINED + 1), DERIVATION_ALLOWED);

	set_bool(&key, CKA_SENSITIVE, false);
	set_bool(&key, CKA_EXTRACTABLE, true);
	check_copying(DERIVATION_REFUSED);
}

static void marked_secret_derives_only_in_other_ways(void)
{
	describe_closed_key(CKO_SECRET_KEY, CKK_AES);
	set_bool(&key, CKA_CRATON_GAINED_DERIVE, true);
	check_copying(DERIVATION_REFUSED);
	CHECK_EQUAL(judge_use(CKM_VENDOR_DEFINED + 1), DERIVATION_REFUSED);
	CHECK_EQUAL(judge_use(CKM_AES_ECB_ENCRYPT_DATA), DERIVATION_ALLOWED);
	CHECK_EQUAL(judge_use(CKM_SP800_108_COUNTER_KDF), DERIVATION_ALLOWED);
	CHECK_EQUAL(judge_use(CKM_SHA256_KEY_DERIVATION), DERIVATION_ALLOWED);
}

static void setting_decides_for_other_unreadable_secrets(void)
{
	describe_closed_key(CKO_SECRET_KEY, CKK_AES);
	check_copying(DERIVATION_BY_SETTING);
	set_bool(&key, CKA_EXTRACTABLE, true);
	check_copying(DERIVATION_BY_SETTING);
	set_bool(&key, CKA_SENSITIVE, false);
	check_copying(DERIVATION_ALLOWED);
	set_bool(&key, CKA_EXTRACTABLE, false);
	check_copying(DERIVATION_BY_SETTING);
}

static void hash_that_works_as_the_key_counts_as_a_copy(void)
{
	describe_closed_key(CKO_SECRET_KEY, CKK_GENERIC_SECRET);
	set_ulong(&key, CKA_VALUE_LEN, 64);
	CHECK_EQUAL(judge_use(CKM_SHA256_KEY_DERIVATION), DERIVATION_ALLOWED);
	set_ulong(&key, CKA_VALUE_LEN, 65);
	CHECK_EQUAL(judge_use(CKM_SHA256_KEY_DERIVATION), DERIVATION_BY_SETTING);
	seal.kind = RESIDENT_SEAL_KIND;
	CHECK_EQUAL(judge_use(CKM_SHA256_KEY_DERIVATION), DERIVATION_REFUSED);

	describe_closed_key(CKO_PRIVATE_KEY, CKK_EC_EDWARDS);
	CHECK_EQUAL(judge_use(CKM_SHA512_KEY_DERIVATION), DERIVATION_REFUSED);
	CHECK_EQUAL(judge_use(CKM_SHAKE_256_KEY_DERIVATION), DERIVATION_REFUSED);
	CHECK_EQUAL(judge_use(CKM_ECDH1_DERIVE), DERIVATION_ALLOWED);
}

static void hkdf_needs_one_of_its_steps(void)
{
	describe_closed_key(CKO_SECRET_KEY, CKK_GENERIC_SECRET);
	Craton__Object object = view_key();
	for (int steps = 0; steps < 4; steps++) {
		Craton__HkdfParameter hkdf = { .extract = steps & 1, .expand = steps & 2 };
		Craton__Mechanism mechanism = { .type = CKM_HKDF_DERIVE,
			                        .parameter_case = CRATON__MECHANISM__PARAMETER_HKDF,
			                        .hkdf = &hkdf };
		CHECK_EQUAL(derivation_judge_use(&object, &mechanism),
		            steps ? DERIVATION_ALLOWED : DERIVATION_REFUSED);
	}
}

static enum derive_change judge_gain(bool is_extractable)
{
	struct attribute_list after = { NULL, 0 };
	CHECK_EQUAL(attribute_list_set_all(&after, &key), ERR_OK);
	set_bool(&after, CKA_DERIVE, true);
	set_bool(&after, CKA_EXTRACTABLE, is_extractable);

	Craton__Object object = view_key();
	enum derive_change change = derivation_judge_change(&object, &after);
	attribute_list_finish(&after);
	return change;
}

static void only_unextractable_secret_is_marked_when_it_gains_derive(void)
{
	describe_closed_key(CKO_SECRET_KEY, CKK_AES);
	CHECK_EQUAL(judge_gain(false), DERIVE_CHANGE_NEEDS_MARK);
	set_bool(&key, CKA_SENSITIVE, false);
	set_bool(&key, CKA_EXTRACTABLE, true);
	CHECK_EQUAL(judge_gain(false), DERIVE_CHANGE_NEEDS_MARK);
	CHECK_EQUAL(judge_gain(true), DERIVE_CHANGE_ALLOWED);
	set_bool(&key, CKA_DERIVE, true);
	CHECK_EQUAL(judge_gain(false), DERIVE_CHANGE_ALLOWED);

	describe_closed_key(CKO_PRIVATE_KEY, CKK_EC);
	CHECK_EQUAL(judge_gain(false), DERIVE_CHANGE_ALLOWED);
}

static void set_wrap_template(bool is_extractable)
{
	struct attribute_list limit = with_template(CKA_WRAP_TEMPLATE, CKA_EXTRACTABLE,
	                                            is_extractable);
	CHECK_EQUAL(attribute_list_set_all(&key, &limit), ERR_OK);
	attribute_list_finish(&limit);
}

static void generated_master_key_cannot_gain_derive(void)
{
	describe_closed_key(CKO_SECRET_KEY, CKK_AES);
	set_wrap_template(false);
	CHECK_EQUAL(judge_gain(false), DERIVE_CHANGE_NEEDS_MARK);
	set_bool(&key, CKA_LOCAL, true);
	CHECK_EQUAL(judge_gain(false), DERIVE_CHANGE_REFUSED);
	set_wrap_template(true);
	CHECK_EQUAL(judge_gain(false), DERIVE_CHANGE_NEEDS_MARK);
}

static void closed_kmip_secret_cannot_gain_derive(void)
{
	describe_closed_key(CKO_SECRET_KEY, CKK_AES);
	set_bool(&key, CKA_TOKEN, true);
	set_bool(&key, CKA_PRIVATE, true);
	set(&key, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1));
	CHECK_EQUAL(judge_gain(false), DERIVE_CHANGE_REFUSED);

	set_bool(&key, CKA_EXTRACTABLE, true);
	CHECK_EQUAL(judge_gain(true), DERIVE_CHANGE_ALLOWED);
}

static bool is_exposed(void)
{
	Craton__Object object = view_key();
	return derivation_exposes_key(&object);
}

static void key_is_exposed_only_if_a_copying_mechanism_takes_it(void)
{
	uint8_t allowed[CANONICAL_ULONG_SIZE];
	describe_closed_key(CKO_SECRET_KEY, CKK_AES);
	CU_ASSERT_FALSE(is_exposed());
	set_bool(&key, CKA_DERIVE, true);
	CU_ASSERT_TRUE(is_exposed());

	canonical_put(allowed, CKM_AES_ECB_ENCRYPT_DATA);
	set(&key, CKA_ALLOWED_MECHANISMS, allowed, sizeof allowed);
	CU_ASSERT_FALSE(is_exposed());
	canonical_put(allowed, CKM_XOR_BASE_AND_DATA);
	set(&key, CKA_ALLOWED_MECHANISMS, allowed, sizeof allowed);
	CU_ASSERT_TRUE(is_exposed());

	set_bool(&key, CKA_CRATON_GAINED_DERIVE, true);
	CU_ASSERT_FALSE(is_exposed());
}

TESTS_WITH("node: rules_derivation", NULL, release_key, SAY(private_key_is_never_copied),
           SAY(marked_secret_derives_only_in_other_ways),
           SAY(setting_decides_for_other_unreadable_secrets),
           SAY(hash_that_works_as_the_key_counts_as_a_copy), SAY(hkdf_needs_one_of_its_steps),
           SAY(only_unextractable_secret_is_marked_when_it_gains_derive),
           SAY(generated_master_key_cannot_gain_derive), SAY(closed_kmip_secret_cannot_gain_derive),
           SAY(key_is_exposed_only_if_a_copying_mechanism_takes_it))
