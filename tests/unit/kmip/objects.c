/* Keys and secrets: their values, names, states and attributes. */
#include "tests/unit/kmip/client.h"
#include "common/cryptoki/key/kmip_head.h"

#define CHECK_USES(number, encrypts, decrypts) \
	do { \
		CHECK_EQUAL(attribute_list_bool(&fake.objects[number], CKA_ENCRYPT, true), \
		            encrypts); \
		CHECK_EQUAL(attribute_list_bool(&fake.objects[number], CKA_DECRYPT, true), \
		            decrypts); \
	} while (0)

static void registered_values_come_back_before_activation(void)
{
	client_start();
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("a"), VALUE_A), ID(1));
	CHECK_REPLY(REGISTER, GIVEN_SECRET("", "%00pw"), ID(2));
	CHECK_REPLY(GET, ID(1), "OBJECT_TYPE=2 " ID(1) " " KEY_BLOCK(VALUE_A));
	CHECK_REPLY(GET, ID(2), "OBJECT_TYPE=7 " ID(2) " " SECRET_BLOCK("%00pw"));
	CHECK_REPLY(GET, ID(1) " KEY_FORMAT=7",
	            "OBJECT_TYPE=2 " ID(1) " SYMMETRIC_KEY{KEY_BLOCK{KEY_FORMAT=7 "
	                                   "KEY_VALUE{KEY_MATERIAL{KEY=" VALUE_A
	                                   "}} ALGORITHM=3 LENGTH=128}}");
	CHECK_FAILURE(GET, ID(1) " KEY_FORMAT=3", KEY_FORMAT_NOT_SUPPORTED);
	CHECK_FAILURE(GET, ID(1) " KEY_WRAPPING_SPECIFICATION{}", FEATURE_NOT_SUPPORTED);
}

static void wrong_objects_are_refused(void)
{
	client_start();
	CHECK_FAILURE(REGISTER, GIVEN_KEY("", "short"), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_KEY("[Cryptographic Length]=256", VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_SECRET("", ""), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, "OBJECT_TYPE=5", FEATURE_NOT_SUPPORTED);
	CHECK_FAILURE(
		REGISTER,
		"OBJECT_TYPE=2 SYMMETRIC_KEY{KEY_BLOCK{KEY_FORMAT=1 KEY_VALUE{KEY_MATERIAL=" VALUE_A
		"} ALGORITHM=3 LENGTH=128 KEY_WRAPPING_DATA{}}}",
		FEATURE_NOT_SUPPORTED);
	CHECK_FAILURE(CREATE,
	              "OBJECT_TYPE=2 TEMPLATE_ATTRIBUTE{[Cryptographic Algorithm]=3 [Cryptographic "
	              "Length]=-128}",
	              INVALID_FIELD);
	CHECK_FAILURE(CREATE, NEW_KEY("[State]=2"), INVALID_FIELD);
	CHECK_FAILURE(CREATE, NEW_KEY("[Colour]=red"), INVALID_FIELD);
	CHECK_FAILURE(CREATE, NEW_KEY("[Object Group]:2=1"), INVALID_FIELD);
	CHECK_FAILURE(CREATE, NEW_KEY(NAME("a%00")), INVALID_FIELD);
	CHECK_FAILURE(CREATE, NEW_KEY(NAME("a") NAME("b")), INDEX_OUT_OF_BOUNDS);
	CHECK_EQUAL(fake.count, 0);
}

static void name_is_unique_unless_pykmip_gave_it(void)
{
	client_start();
	CREATE_KEY(NAME("a"), 1);
	CHECK_FAILURE(CREATE, NEW_KEY(NAME("a")), INVALID_FIELD);
	CREATE_KEY(NAME("Symmetric_Key"), 2);
	CREATE_KEY(NAME("Symmetric_Key") NAME("b"), 3);
	CHECK_REPLY(LOCATE, NAME("Symmetric_Key"), ID(2) " " ID(3));
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(2) " " NAME("b"), ILLEGAL_OPERATION);
	CHECK_REPLY(MODIFY_ATTRIBUTE, ID(1) " " NAME("c"), ID(1) " " NAME("c"));
	CREATE_KEY(NAME("a"), 4);
	CHECK_REPLY(LOCATE, NAME("c"), ID(1));
}

static void repeat_registration(bool is_closed)
{
	client_start();
	fake_settings.closes_keys = is_closed;
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("a"), VALUE_A), ID(1));
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("a"), VALUE_A), ID(1));
	CHECK_FAILURE(REGISTER, GIVEN_KEY(NAME("a"), VALUE_B), INVALID_FIELD);
	fake.refusal = CKR_DEVICE_MEMORY;
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("a"), VALUE_A), ID(1));
	CHECK_FAILURE(REGISTER, GIVEN_KEY(NAME("b"), VALUE_A), GENERAL_FAILURE);
	CHECK_EQUAL(fake.count, 1);
}

static void repeated_register_returns_the_first_key_only_for_the_same_value(void)
{
	repeat_registration(true);
	repeat_registration(false);
	fake.refusal = CKR_OK;
	CHECK_FAILURE(REGISTER, GIVEN_SECRET(NAME("a"), VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_KEY(NAME("a") " [Sensitive]=1", VALUE_A), INVALID_FIELD);
	CHECK_REPLY(REVOKE, ID(1) COMPROMISE, ID(1));
	CHECK_FAILURE(REGISTER, GIVEN_KEY(NAME("a"), VALUE_A), INVALID_FIELD);
}

static void closed_key_is_never_returned(void)
{
	client_start();
	CHECK_REPLY(REGISTER, GIVEN_KEY("", VALUE_A), ID(1));
	CREATE_KEY("[Extractable]=0", 2);
	fake_settings.closes_keys = true;
	CREATE_KEY("", 3);
	CHECK_FAILURE(GET, ID(1), PERMISSION_DENIED);
	CHECK_FAILURE(REGISTER, GIVEN_SECRET("", "pw"), PERMISSION_DENIED);
	fake_settings.closes_keys = false;
	CHECK_FAILURE(GET, ID(2), PERMISSION_DENIED);
	CHECK_FAILURE(GET, ID(3), PERMISSION_DENIED);
	client.minor = 4;
	CHECK_FAILURE(GET, ID(3), NOT_EXTRACTABLE);
	CHECK_EQUAL(attribute_list_bool(&fake.objects[3], CKA_SENSITIVE, false), true);
}

static void digest_of_a_secret_is_computed_and_not_stored(void)
{
	client_start();
	CHECK_REPLY(REGISTER, GIVEN_SECRET("", "abc"), ID(1));
	struct bytes record = attribute_list_bytes(&fake.objects[1], CKA_CRATON_KMIP);
	CU_ASSERT_PTR_EQUAL(memmem(record.data, record.size, "\xba\x78\x16\xbf", 4), NULL);
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) STATE, ID(1) " [State]=1");
	CHECK_EQUAL(fake.value_reads, 0);
	client.minor = 0;
	CHECK_REPLY(
		GET_ATTRIBUTES, ID(1) " ATTRIBUTE_NAME=Digest",
		ID(1) " [Digest]{HASHING_ALGORITHM=6 "
		      "DIGEST_VALUE=%bax%16%bf%8f%01%cf%eaAA@%de]%ae\"%23%b0%03a%a3%96%17z%9c%b4%"
		      "10%ffa%f2%00%15%ad}");
}

static void states_follow_the_standard_and_set_the_uses(void)
{
	client_start();
	CREATE_KEY("", 1);
	CHECK_USES(1, false, false);
	CHECK_FAILURE(REVOKE, ID(1) DEACTIVATE, PERMISSION_DENIED);
	CHECK_REPLY(ACTIVATE, ID(1), ID(1));
	CHECK_USES(1, true, true);
	CHECK_FAILURE(ACTIVATE, ID(1), PERMISSION_DENIED);
	CHECK_FAILURE(DESTROY, ID(1), PERMISSION_DENIED);
	CHECK_REPLY(REVOKE, ID(1) DEACTIVATE, ID(1));
	CHECK_USES(1, false, true);
	CHECK_FAILURE(ACTIVATE, ID(1), PERMISSION_DENIED);
	CHECK_REPLY(REVOKE, ID(1) COMPROMISE " COMPROMISE_OCCURRENCE_DATE=6", ID(1));
	CHECK_REPLY(REVOKE, ID(1) COMPROMISE " COMPROMISE_OCCURRENCE_DATE=7", ID(1));
	CHECK_FAILURE(REVOKE, ID(1) DEACTIVATE, PERMISSION_DENIED);
	CHECK_REPLY(GET_ATTRIBUTES,
	            ID(1) STATE " ATTRIBUTE_NAME=Deactivation_Date ATTRIBUTE_NAME=Compromise_Date "
	                        "ATTRIBUTE_NAME=Compromise_Occurrence_Date",
	            ID(1) " [State]=4 [Deactivation Date]=+0 [Compromise Date]=+0 [Compromise "
	                  "Occurrence Date]=6");
	CHECK_REPLY(DESTROY, ID(1), ID(1));
	CHECK_FAILURE(GET, ID(1), ITEM_NOT_FOUND);
}

static void dates_decide_the_state_and_cannot_undo_it(void)
{
	client_start();
	CREATE_KEY("[Activation Date]=+9999", 1);
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) STATE, ID(1) " [State]=1");
	CHECK_REPLY(MODIFY_ATTRIBUTE, ID(1) " [Activation Date]=5", ID(1) " [Activation Date]=5");
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) STATE, ID(1) " [State]=2");
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [Activation Date]=+9999", PERMISSION_DENIED);
	CHECK_REPLY(ADD_ATTRIBUTE, ID(1) " [Deactivation Date]=6", ID(1) " [Deactivation Date]=6");
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) STATE, ID(1) " [State]=3");
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [Deactivation Date]=+9999", PERMISSION_DENIED);
	CHECK_FAILURE(DELETE_ATTRIBUTE, ID(1) " ATTRIBUTE_NAME=Deactivation_Date",
	              PERMISSION_DENIED);
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [State]=2", PERMISSION_DENIED);
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [Cryptographic Usage Mask]=255", PERMISSION_DENIED);
}

static void protect_stop_date_is_fixed_once_it_has_passed(void)
{
	client_start();
	CREATE_KEY(ACTIVE " [Protect Stop Date]=+9999", 1);
	CHECK_REPLY(MODIFY_ATTRIBUTE, ID(1) " [Protect Stop Date]=5",
	            ID(1) " [Protect Stop Date]=5");

	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [Protect Stop Date]=+9999", PERMISSION_DENIED);
	CHECK_FAILURE(ADD_ATTRIBUTE, ID(1) " [Protect Stop Date]=+9999", PERMISSION_DENIED);
	CHECK_FAILURE(DELETE_ATTRIBUTE, ID(1) " ATTRIBUTE_NAME=Protect_Stop_Date",
	              PERMISSION_DENIED);
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) " ATTRIBUTE_NAME=Protect_Stop_Date",
	            ID(1) " [Protect Stop Date]=5");

	CREATE_KEY(ACTIVE " [Protect Stop Date]=+0", 2);
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(2) " [Protect Stop Date]=+9999", PERMISSION_DENIED);
}

static void process_start_date_is_fixed_once_it_has_passed(void)
{
	client_start();
	CREATE_KEY(ACTIVE, 1);
	CHECK_REPLY(ADD_ATTRIBUTE, ID(1) " [Process Start Date]=5",
	            ID(1) " [Process Start Date]=5");
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [Process Start Date]=+9999", PERMISSION_DENIED);
}

static void future_dates_of_a_deactivated_key_are_fixed(void)
{
	client_start();
	CREATE_KEY(ACTIVE " [Protect Stop Date]=+9999", 1);
	CHECK_REPLY(REVOKE, ID(1) DEACTIVATE, ID(1));

	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [Protect Stop Date]=+99999", PERMISSION_DENIED);
	CHECK_FAILURE(ADD_ATTRIBUTE, ID(1) " [Process Start Date]=+9999", PERMISSION_DENIED);
}

static void instances_of_an_attribute_keep_their_indexes(void)
{
	client_start();
	CREATE_KEY("[x-a]=one [x-a/0]:2=2 [Contact Information]=Joe", 1);
	CHECK_REPLY(ADD_ATTRIBUTE, ID(1) " [x-a]{NAME_VALUE:6=1}",
	            ID(1) " [x-a/2]{NAME_VALUE:6=1}");
	CHECK_REPLY(DELETE_ATTRIBUTE, ID(1) " ATTRIBUTE_NAME=x-a", ID(1) " [x-a]=one");
	CHECK_REPLY(MODIFY_ATTRIBUTE, ID(1) " [x-a/2]:8=three", ID(1) " [x-a/2]:8=three");
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) " ATTRIBUTE_NAME=x-a ATTRIBUTE_NAME=x-b",
	            ID(1) " [x-a/1]:2=2 [x-a/2]:8=three");
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [x-a]=none", ITEM_NOT_FOUND);
	CHECK_FAILURE(MODIFY_ATTRIBUTE, ID(1) " [x-b]=none", INVALID_FIELD);
	CHECK_FAILURE(DELETE_ATTRIBUTE, ID(1) " ATTRIBUTE_NAME=x-b", ITEM_NOT_FOUND);
	CHECK_FAILURE(ADD_ATTRIBUTE, ID(1) " [Contact Information]=Ann", ILLEGAL_OPERATION);
}

static void older_version_sees_no_newer_attribute(void)
{
	client_start();
	CREATE_KEY("[Description]=text", 1);
	client.minor = 4;
	CU_ASSERT_PTR_NOT_NULL(
		strstr(client_send(OPERATION_GET_ATTRIBUTE_LIST, ID(1)), "=Description "));
	client.minor = 3;
	CU_ASSERT_PTR_NULL(strstr(client_send(OPERATION_GET_ATTRIBUTE_LIST, ID(1)), "Description"));
	CU_ASSERT_PTR_NULL(strstr(client_send(OPERATION_GET_ATTRIBUTES, ID(1)), "Sensitive"));
	client.minor = 0;
	CU_ASSERT_PTR_NULL(strstr(client_send(OPERATION_GET_ATTRIBUTES, ID(1)), "Digest"));
}

static void full_record_can_still_be_revoked(void)
{
	char payload[1100];
	client_start();
	CREATE_KEY("", 1);
	for (int size = 1000; size >= 1; size /= 10) {
		snprintf(payload, sizeof payload, ID(1) " [x-a]=%0*d", size, 0);
		while (strncmp(client_send(OPERATION_ADD_ATTRIBUTE, payload), "failed", 6) != 0)
			;
	}
	CHECK_FAILURE(ADD_ATTRIBUTE, payload, INVALID_FIELD);
	CHECK_REPLY(ACTIVATE, ID(1), ID(1));
	CHECK_REPLY(REVOKE, ID(1) DEACTIVATE, ID(1));
	snprintf(payload, sizeof payload,
	         ID(1) " REVOCATION_REASON{REVOCATION_REASON_CODE=2 REVOCATION_MESSAGE=%01000d}",
	         0);
	CHECK_REPLY(REVOKE, payload, ID(1));
}

static void changes_of_state_need_no_further_quota(void)
{
	client_start();
	CREATE_KEY("", 1);
	size_t size = attribute_list_bytes(&fake.objects[1], CKA_CRATON_KMIP).size;
	CHECK_REPLY(ACTIVATE, ID(1), ID(1));
	CHECK_REPLY(REVOKE, ID(1) DEACTIVATE, ID(1));
	CHECK_REPLY(REVOKE,
	            ID(1) " REVOCATION_REASON{REVOCATION_REASON_CODE=2 "
	                  "REVOCATION_MESSAGE=The_host_of_the_database_was_stolen}",
	            ID(1));
	CHECK_EQUAL(attribute_list_bytes(&fake.objects[1], CKA_CRATON_KMIP).size, size);
}

static void other_clients_objects_are_invisible(void)
{
	client_start();
	for (int i = 0; i < 5; i++)
		client_send(OPERATION_CREATE, NEW_KEY(""));
	uint8_t damaged[KMIP_HEAD_SIZE + 8];
	memcpy(damaged, attribute_list_bytes(&fake.objects[1], CKA_CRATON_KMIP).data,
	       sizeof damaged);
	CHECK_EQUAL(attribute_list_set(&fake.objects[1], CKA_CRATON_KMIP, damaged, sizeof damaged),
	            ERR_OK);
	attribute_list_remove(&fake.objects[2], CKA_CRATON_KMIP);
	CHECK_EQUAL(attribute_list_set_bool(&fake.objects[3], CKA_PRIVATE, false), ERR_OK);
	CHECK_EQUAL(attribute_list_set_ulong(&fake.objects[4], CKA_KEY_TYPE, CKK_VENDOR_DEFINED),
	            ERR_OK);
	CHECK_REPLY(LOCATE, "", ID(5));
	CHECK_FAILURE(GET, ID(2), ITEM_NOT_FOUND);
	CHECK_FAILURE(DESTROY, ID(2), ITEM_NOT_FOUND);
}

TESTS_WITH("objects", NULL, client_stop, SAY(registered_values_come_back_before_activation),
           SAY(wrong_objects_are_refused), SAY(name_is_unique_unless_pykmip_gave_it),
           SAY(repeated_register_returns_the_first_key_only_for_the_same_value),
           SAY(closed_key_is_never_returned), SAY(digest_of_a_secret_is_computed_and_not_stored),
           SAY(states_follow_the_standard_and_set_the_uses),
           SAY(dates_decide_the_state_and_cannot_undo_it),
           SAY(instances_of_an_attribute_keep_their_indexes),
           SAY(older_version_sees_no_newer_attribute), SAY(full_record_can_still_be_revoked),
           SAY(changes_of_state_need_no_further_quota), SAY(other_clients_objects_are_invisible),
           SAY(protect_stop_date_is_fixed_once_it_has_passed),
           SAY(process_start_date_is_fixed_once_it_has_passed),
           SAY(future_dates_of_a_deactivated_key_are_fixed))
