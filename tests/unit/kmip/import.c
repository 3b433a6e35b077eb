/* The operation Import. */
#include "common/cryptoki/key/kmip_head.h"
#include "tests/unit/kmip/client.h"

#define OLD "UNIQUE_IDENTIFIER=1"
#define OLD_KEY(fields, value) OLD " OBJECT_TYPE=2 " fields " " KEY_BLOCK(value)

static void start_at_1_4(void)
{
	client_start();
	client.minor = 4;
}

static void imported_key_keeps_its_identifier_state_and_dates(void)
{
	start_at_1_4();
	CHECK_REPLY(
		IMPORT,
		OLD_KEY("[State]=4 [Initial Date]=1000 [Last Change Date]=2000 [x-a/3]=b", VALUE_A),
		OLD);

	CHECK_REPLY(GET, OLD, "OBJECT_TYPE=2 " OLD " " KEY_BLOCK(VALUE_A));
	CHECK_REPLY(
		GET_ATTRIBUTES,
		OLD STATE
		" ATTRIBUTE_NAME=Initial_Date ATTRIBUTE_NAME=Last_Change_Date ATTRIBUTE_NAME=x-a",
		OLD " [State]=4 [Initial Date]=1000 [Last Change Date]=2000 [x-a/3]=b");
	CHECK_EQUAL(attribute_list_bool(&fake.objects[1], CKA_ENCRYPT, true), false);
}

static void object_type_may_be_an_attribute_and_dates_give_the_state(void)
{
	start_at_1_4();
	CHECK_REPLY(IMPORT, OLD " [Object Type]=7 " ACTIVE " " SECRET_BLOCK("pw"), OLD);
	CHECK_REPLY(GET_ATTRIBUTES, OLD STATE, OLD " [State]=2");
}

static void same_object_is_imported_only_once(void)
{
	start_at_1_4();
	fake.lost_replies = 1;

	CHECK_REPLY(IMPORT, OLD_KEY(NAME("a"), VALUE_A), OLD);
	CHECK_REPLY(IMPORT, OLD_KEY(NAME("a"), VALUE_A), OLD);
	CHECK_REPLY(IMPORT, OLD_KEY("REPLACE_EXISTING=1 " NAME("a"), VALUE_A), OLD);
	CHECK_EQUAL(fake.count, 1);
}

static void different_object_is_never_replaced(void)
{
	start_at_1_4();
	CHECK_REPLY(IMPORT, OLD_KEY(NAME("a"), VALUE_A), OLD);

	CHECK_FAILURE(IMPORT, OLD_KEY("REPLACE_EXISTING=1 " NAME("a"), VALUE_B),
	              OBJECT_ALREADY_EXISTS);
	CHECK_FAILURE(IMPORT, OLD_KEY(NAME("a") " [x-a]=b", VALUE_A), OBJECT_ALREADY_EXISTS);
	CHECK_FAILURE(IMPORT, OLD_KEY("", VALUE_A), OBJECT_ALREADY_EXISTS);
	CHECK_FAILURE(IMPORT, OLD_KEY(NAME("a") " [Sensitive]=1", VALUE_A), OBJECT_ALREADY_EXISTS);
	CHECK_FAILURE(IMPORT, OLD " OBJECT_TYPE=7 " SECRET_BLOCK(VALUE_A), OBJECT_ALREADY_EXISTS);
	CHECK_REPLY(GET, OLD, "OBJECT_TYPE=2 " OLD " " KEY_BLOCK(VALUE_A));

	CREATE_KEY("", 2);
	CHECK_FAILURE(IMPORT, ID(2) " OBJECT_TYPE=2 " KEY_BLOCK(VALUE_B), OBJECT_ALREADY_EXISTS);
}

static void import_does_not_undo_a_revocation(void)
{
	start_at_1_4();
	CHECK_REPLY(IMPORT, OLD_KEY("[State]=2", VALUE_A), OLD);
	CHECK_REPLY(REVOKE, OLD DEACTIVATE, OLD);

	CHECK_FAILURE(IMPORT, OLD_KEY("REPLACE_EXISTING=1 [State]=2", VALUE_A),
	              OBJECT_ALREADY_EXISTS);
	CHECK_REPLY(IMPORT, OLD_KEY("[State]=3 [Deactivation Date]=1000", VALUE_A), OLD);
}

static void imported_name_never_adopts_another_identifier(void)
{
	start_at_1_4();
	CHECK_REPLY(REGISTER, GIVEN_KEY(NAME("a"), VALUE_A), ID(1));
	CHECK_FAILURE(IMPORT, OLD_KEY(NAME("a"), VALUE_A), INVALID_FIELD);
}

static void invalid_imports_store_nothing(void)
{
	start_at_1_4();
	CHECK_FAILURE(IMPORT, "OBJECT_TYPE=2 " KEY_BLOCK(VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(IMPORT, OLD "%00 OBJECT_TYPE=2 " KEY_BLOCK(VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(IMPORT, OLD " " KEY_BLOCK(VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(IMPORT, OLD_KEY("[Object Type]=7", VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(IMPORT, OLD_KEY("[Unique Identifier]=2", VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(IMPORT, OLD_KEY("[State]=5", VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(IMPORT, OLD_KEY("[State]=2 [State]=3", VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(IMPORT, OLD_KEY("KEY_WRAP_TYPE=3", VALUE_A), INVALID_FIELD);
	CHECK_FAILURE(IMPORT, OLD_KEY("[Digest]{HASHING_ALGORITHM=6 DIGEST_VALUE=a}", VALUE_A),
	              INVALID_FIELD);
	CHECK_FAILURE(IMPORT,
	              OLD " OBJECT_TYPE=2 KEY_WRAP_TYPE=2 SYMMETRIC_KEY{KEY_BLOCK{KEY_FORMAT=1 "
	                  "KEY_VALUE{KEY_MATERIAL=" VALUE_A "} KEY_WRAPPING_DATA{}}}",
	              FEATURE_NOT_SUPPORTED);
	CHECK_EQUAL(fake.count, 0);
}

static void digest_of_an_imported_secret_is_not_stored(void)
{
	start_at_1_4();
	CHECK_REPLY(IMPORT,
	            OLD
	            " OBJECT_TYPE=7 [Digest]{HASHING_ALGORITHM=4 DIGEST_VALUE=hash} " SECRET_BLOCK(
			    "pw"),
	            OLD);

	struct bytes record = attribute_list_bytes(&fake.objects[1], CKA_CRATON_KMIP);
	CU_ASSERT_PTR_NULL(memmem(record.data, record.size, "Digest", 6));
}

static void closed_server_imports_closed_keys(void)
{
	start_at_1_4();
	fake_settings.closes_keys = true;

	CHECK_REPLY(IMPORT, OLD_KEY("", VALUE_A), OLD);
	CHECK_REPLY(IMPORT, OLD_KEY("", VALUE_A), OLD);
	CHECK_FAILURE(IMPORT, OLD_KEY("", VALUE_B), OBJECT_ALREADY_EXISTS);

	fake_settings.closes_keys = false;
	CHECK_FAILURE(IMPORT, OLD_KEY("REPLACE_EXISTING=1", VALUE_A), OBJECT_ALREADY_EXISTS);
	CHECK_FAILURE(GET, OLD, NOT_EXTRACTABLE);
}

static void compromise_date_without_a_state_revokes_the_key(void)
{
	start_at_1_4();
	CHECK_REPLY(IMPORT, OLD_KEY(ACTIVE " [Compromise Date]=1000", VALUE_A), OLD);
	CHECK_REPLY(GET_ATTRIBUTES, OLD STATE, OLD " [State]=4");
}

TESTS_WITH("import", NULL, client_stop, SAY(imported_key_keeps_its_identifier_state_and_dates),
           SAY(object_type_may_be_an_attribute_and_dates_give_the_state),
           SAY(same_object_is_imported_only_once), SAY(different_object_is_never_replaced),
           SAY(import_does_not_undo_a_revocation),
           SAY(imported_name_never_adopts_another_identifier), SAY(invalid_imports_store_nothing),
           SAY(digest_of_an_imported_secret_is_not_stored), SAY(closed_server_imports_closed_keys),
           SAY(compromise_date_without_a_state_revokes_the_key))
