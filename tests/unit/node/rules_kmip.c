/* The rules for creating and changing a KMIP record. */
#include "common/base/array.h"
#include "tests/support/kmip_record.h"
#include "tests/unit/node/rules_asks.h"

static struct attribute_list add_record(struct attribute_list wanted)
{
	set_bool(&wanted, CKA_TOKEN, true);
	set_bool(&wanted, CKA_PRIVATE, true);
	set(&wanted, CKA_LABEL, "name", 4);
	set(&wanted, CKA_CRATON_KMIP, RECORD(KMIP_PRE_ACTIVE, 1));
	return wanted;
}

static CK_RV create_key_with(CK_ATTRIBUTE_TYPE type, const void *value, size_t size)
{
	struct attribute_list wanted = add_record(aes_to_create());
	set(&wanted, type, value, size);
	return creating(&user, wanted);
}

static void only_private_stored_secrets_and_data_have_a_record(void)
{
	CHECK_EQUAL(creating(&user, add_record(aes_to_create())), CKR_OK);
	CHECK_EQUAL(creating(&user, add_record(data_to_create())), CKR_OK);
	CHECK_EQUAL(generating(&user, CKM_AES_KEY_GEN, add_record(aes_to_generate())), CKR_OK);
	CHECK_EQUAL(creating(&anyone, add_record(aes_to_create())), CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(create_key_with(CKA_PRIVATE, "\0", 1), CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(create_key_with(CKA_TOKEN, "\0", 1), CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(creating(&user, add_record(certificate_to_create())),
	            CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(creating(&user, add_record(ec_private_to_create())), CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(creating(&user, add_record(of_class(CKO_SECRET_KEY, CKA_KEY_TYPE, CKK_RC4))),
	            CKR_TEMPLATE_INCONSISTENT);
}

static void first_record_has_a_valid_head_and_revision_1(void)
{
	static uint8_t large[KMIP_RECORD_SIZE_MAX + 1];
	memcpy(large, RECORD(KMIP_ACTIVE, 1));
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP, large, KMIP_HEAD_SIZE), CKR_OK);
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP, large, KMIP_RECORD_SIZE_MAX), CKR_OK);
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP, large, sizeof large),
	            CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP, large, KMIP_HEAD_SIZE - 1),
	            CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP, "", 0), CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 2)),
	            CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP, RECORD(KMIP_COMPROMISED + 1, 1)),
	            CKR_TEMPLATE_INCONSISTENT);
	large[3] = 3;
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP, large, KMIP_HEAD_SIZE),
	            CKR_TEMPLATE_INCONSISTENT);
}

static void unwrapping_deriving_and_copying_give_no_record(void)
{
	struct attribute_list key = object_of(add_record(aes_to_create())), none = { 0 }, out;
	struct attribute_list wanted = add_record(of_class(CKO_SECRET_KEY, CKA_KEY_TYPE, CKK_AES));
	CHECK_EQUAL(rules_unwrap(&user, &key, &wanted, &other_id, &out),
	            CKR_ATTRIBUTE_TYPE_INVALID);
	CHECK_EQUAL(
		rules_derive(&user, CKM_AES_ECB_ENCRYPT_DATA, &key, 1, &wanted, &other_id, &out),
		CKR_ATTRIBUTE_TYPE_INVALID);
	CHECK_EQUAL(rules_copy(&user, &key, &wanted, &other_id, &out), CKR_ATTRIBUTE_TYPE_INVALID);
	CHECK_EQUAL(rules_copy(&user, &key, &none, &other_id, &out), CKR_OK);
	CU_ASSERT_FALSE(has(&out, CKA_CRATON_KMIP));
	attribute_list_finish(&out);
	attribute_list_finish(&wanted);
	attribute_list_finish(&key);
}

static void record_is_neither_added_nor_removed(void)
{
	struct attribute_list key = object_of(add_record(aes_to_create()));
	const Craton__Attribute *read = NULL;
	CHECK_EQUAL(changing(&user, &key, CKA_CRATON_KMIP, "", 0), CKR_TEMPLATE_INCONSISTENT);
	attribute_list_remove(&key, CKA_CRATON_KMIP);
	CHECK_EQUAL(changing(&user, &key, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1)),
	            CKR_ATTRIBUTE_TYPE_INVALID);
	CHECK_EQUAL(rules_read(&key, CKA_CRATON_KMIP, &read), CKR_ATTRIBUTE_TYPE_INVALID);
	attribute_list_finish(&key);
}

static void change_needs_the_next_revision(void)
{
	struct attribute_list key = object_of(add_record(aes_to_create()));
	for (uint64_t revision = 0; revision < 4; revision++)
		CHECK_EQUAL(
			changing(&user, &key, CKA_CRATON_KMIP, RECORD(KMIP_PRE_ACTIVE, revision)),
			revision == 2 ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID);
	attribute_list_finish(&key);
}

static void label_uses_and_value_change_only_with_the_record(void)
{
	static const CK_ATTRIBUTE_TYPE uses[] = { CKA_ENCRYPT, CKA_DECRYPT, CKA_SIGN,  CKA_VERIFY,
		                                  CKA_WRAP,    CKA_UNWRAP,  CKA_DERIVE };
	struct attribute_list key = object_of(add_record(aes_to_create())),
			      data = object_of(add_record(data_to_create())), changes = { 0 }, out;
	for (size_t i = 0; i < COUNT(uses); i++) {
		CHECK_EQUAL(changing_bool(&user, &key, uses[i], !is_true(&key, uses[i])),
		            CKR_ACTION_PROHIBITED);
		CHECK_EQUAL(changing_bool(&user, &key, uses[i], is_true(&key, uses[i])), CKR_OK);
	}
	CHECK_EQUAL(changing(&user, &key, CKA_LABEL, "other", 5), CKR_ACTION_PROHIBITED);
	CHECK_EQUAL(changing(&user, &data, CKA_VALUE, "other", 5), CKR_ACTION_PROHIBITED);
	CHECK_EQUAL(changing(&user, &key, CKA_ID, "id", 2), CKR_OK);
	set(&changes, CKA_LABEL, "other", 5);
	set_bool(&changes, CKA_ENCRYPT, false);
	set(&changes, CKA_CRATON_KMIP, RECORD(KMIP_DEACTIVATED, 2));
	CHECK_EQUAL(rules_change(&user, &key, &changes, &out), CKR_OK);
	CU_ASSERT(is_false(&out, CKA_ENCRYPT));
	attribute_list_finish(&out);
	attribute_list_finish(&changes);
	attribute_list_finish(&data);
	attribute_list_finish(&key);
}

static void opaque_key_of_an_earlier_release_is_no_kmip_object(void)
{
	struct attribute_list key =
		add_record(object_of(of_class(CKO_SECRET_KEY, CKA_KEY_TYPE, CKK_RC4)));
	const Craton__Attribute *read = NULL;
	CU_ASSERT_FALSE(kmip_head_of_object(&key, NULL));
	CHECK_EQUAL(rules_read(&key, CKA_CRATON_KMIP, &read), CKR_OK);
	CHECK_EQUAL(changing(&user, &key, CKA_LABEL, "other", 5), CKR_OK);
	CHECK_EQUAL(changing(&user, &key, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 2)),
	            CKR_ATTRIBUTE_READ_ONLY);
	attribute_list_finish(&key);
}

/* ---- extended records */

static struct attribute_list add_identifier(struct attribute_list wanted, const void *text,
                                            size_t size)
{
	wanted = add_record(wanted);
	set(&wanted, CKA_CRATON_KMIP, EXTENDED_RECORD(KMIP_PRE_ACTIVE, 1));
	set(&wanted, CKA_CRATON_KMIP_ID, text, size);
	return wanted;
}

static void identifier_is_a_short_text_beside_an_extended_record(void)
{
	char text[KMIP_ID_SIZE_MAX + 1];
	memset(text, 'i', sizeof text);
	CHECK_EQUAL(creating(&user, add_identifier(rsa_public_to_create(), text, sizeof text - 1)),
	            CKR_OK);
	CHECK_EQUAL(creating(&user, add_identifier(data_to_create(), text, sizeof text)),
	            CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(creating(&user, add_identifier(data_to_create(), "", 0)),
	            CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(creating(&user, add_identifier(data_to_create(), "a\0b", 3)),
	            CKR_ATTRIBUTE_VALUE_INVALID);
	CHECK_EQUAL(create_key_with(CKA_CRATON_KMIP_ID, "7", 1), CKR_TEMPLATE_INCONSISTENT);

	struct attribute_list plain = data_to_create();
	set(&plain, CKA_CRATON_KMIP_ID, "7", 1);
	CHECK_EQUAL(creating(&user, plain), CKR_TEMPLATE_INCONSISTENT);
}

static void extended_key_keeps_its_format_identifier_and_uses(void)
{
	struct attribute_list key = object_of(add_identifier(ec_private_to_create(), "7", 1));
	const Craton__Attribute *read = NULL;
	CHECK_EQUAL(rules_read(&key, CKA_CRATON_KMIP_ID, &read), CKR_OK);
	CHECK_EQUAL(changing(&user, &key, CKA_CRATON_KMIP_ID, "8", 1), CKR_ATTRIBUTE_READ_ONLY);
	CHECK_EQUAL(changing_bool(&user, &key, CKA_SIGN, !is_true(&key, CKA_SIGN)),
	            CKR_ACTION_PROHIBITED);
	CHECK_EQUAL(changing(&user, &key, CKA_END_DATE, "20300101", 8), CKR_ACTION_PROHIBITED);
	CHECK_EQUAL(changing(&user, &key, CKA_CRATON_KMIP, EXTENDED_RECORD(KMIP_ACTIVE, 2)),
	            CKR_OK);
	attribute_list_finish(&key);

	key = object_of(add_identifier(aes_to_create(), "7", 1));
	CHECK_EQUAL(changing(&user, &key, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 2)),
	            CKR_TEMPLATE_INCONSISTENT);
	attribute_list_finish(&key);
}

static void basic_record_gets_no_extension_later(void)
{
	struct attribute_list key = object_of(add_record(aes_to_create()));
	CHECK_EQUAL(changing(&user, &key, CKA_CRATON_KMIP, EXTENDED_RECORD(KMIP_ACTIVE, 2)),
	            CKR_TEMPLATE_INCONSISTENT);
	CHECK_EQUAL(changing(&user, &key, CKA_CRATON_KMIP_ID, "7", 1), CKR_ATTRIBUTE_TYPE_INVALID);
	CHECK_EQUAL(changing(&user, &key, CKA_END_DATE, "20300101", 8), CKR_OK);
	attribute_list_finish(&key);
}

static void copy_has_no_identifier(void)
{
	struct attribute_list key = object_of(add_identifier(aes_to_create(), "7", 1));
	struct attribute_list none = { 0 }, out;
	CHECK_EQUAL(rules_copy(&user, &key, &none, &other_id, &out), CKR_OK);
	CU_ASSERT_FALSE(has(&out, CKA_CRATON_KMIP_ID));
	attribute_list_finish(&out);
	attribute_list_finish(&key);
}

static void pair_has_a_record_on_both_halves_or_on_neither(void)
{
	for (unsigned records = 0; records < 4; records++) {
		struct attribute_list wanted[2] = { { 0 } }, out[2];
		set_ulong(&wanted[0], CKA_MODULUS_BITS, 2048);
		for (unsigned half = 0; half < 2; half++)
			if (records & 1U << half)
				wanted[half] = add_identifier(wanted[half], "7", 1);

		CK_RV rv = rules_generate_pair(&user, CKM_RSA_PKCS_KEY_PAIR_GEN, &wanted[0],
		                               &other_id, &wanted[1], &other_id, &out[0], &out[1]);
		CHECK_EQUAL(rv, records == 0 || records == 3 ? CKR_OK : CKR_TEMPLATE_INCONSISTENT);

		for (unsigned half = 0; half < 2; half++) {
			attribute_list_finish(&wanted[half]);
			attribute_list_finish(&out[half]);
		}
	}
}

TESTS("node: rules_kmip", SAY(only_private_stored_secrets_and_data_have_a_record),
      SAY(first_record_has_a_valid_head_and_revision_1),
      SAY(unwrapping_deriving_and_copying_give_no_record), SAY(record_is_neither_added_nor_removed),
      SAY(change_needs_the_next_revision), SAY(label_uses_and_value_change_only_with_the_record),
      SAY(opaque_key_of_an_earlier_release_is_no_kmip_object),
      SAY(identifier_is_a_short_text_beside_an_extended_record),
      SAY(extended_key_keeps_its_format_identifier_and_uses),
      SAY(basic_record_gets_no_extension_later), SAY(copy_has_no_identifier),
      SAY(pair_has_a_record_on_both_halves_or_on_neither))
