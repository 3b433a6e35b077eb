/* Opaque objects, inert keys, malformed certificates, the values of single fields, and Check. */
#include "tests/unit/kmip/client.h"

#define OPAQUE(value) "OPAQUE_OBJECT{OPAQUE_DATA_TYPE=7 OPAQUE_DATA_VALUE=" value "}"
#define GIVEN_OPAQUE(attributes, value) \
	"OBJECT_TYPE=8 TEMPLATE_ATTRIBUTE{" attributes "} " OPAQUE(value)
#define LONG_KEY(format, algorithm, bits) \
	"SYMMETRIC_KEY{KEY_BLOCK{KEY_FORMAT=" #format \
	" KEY_VALUE{KEY_MATERIAL=" VALUE_A VALUE_B VALUE_A "} ALGORITHM=" #algorithm \
	" LENGTH=" #bits "}}"
#define LIMITS(count) \
	"[Usage Limits]{USAGE_LIMITS_TOTAL=9 USAGE_LIMITS_COUNT=" #count " USAGE_LIMITS_UNIT=1}"

#define LINK "[Link]{LINK_TYPE=257 LINKED_OBJECT_IDENTIFIER=x}"

/* The reply has the reason Permission Denied, and repeats only the denied field. */
#define CHECK_DENIAL(field) CHECK_REPLY(CHECK, ID(1) " " field " LEASE_TIME=60", "failed 12" field)

static void link_from_a_client_is_among_all_attributes(void)
{
	client_start();
	CHECK_REPLY(REGISTER, GIVEN_OPAQUE(LINK, "abc"), ID(1));
	CU_ASSERT_PTR_NOT_NULL(strstr(client_send(OPERATION_GET_ATTRIBUTES, ID(1)), LINK));
}

static void opaque_object_is_returned_as_given(void)
{
	client_start();
	CHECK_REPLY(REGISTER, GIVEN_OPAQUE(NAME("blob"), "abc"), ID(1));
	CHECK_REPLY(GET, ID(1), "OBJECT_TYPE=8 " ID(1) " " OPAQUE("abc"));
	CHECK_REPLY(GET, ID(1) " KEY_FORMAT=2", "OBJECT_TYPE=8 " ID(1) " " OPAQUE("abc"));

	CHECK_REPLY(REGISTER, GIVEN_OPAQUE(NAME("blob"), "abc"), ID(1));
	CHECK_FAILURE(REGISTER, GIVEN_OPAQUE(NAME("blob"), "abd"), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_SECRET(NAME("blob"), "abc"), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_OPAQUE("", ""), INVALID_FIELD);
}

static void oversized_key_is_returned_as_given(void)
{
	client_start();
	CHECK_REPLY(REGISTER, "OBJECT_TYPE=2 " LONG_KEY(2, 3, 256), ID(1));
	CHECK_REPLY(REGISTER, "OBJECT_TYPE=2 " LONG_KEY(1, 3, 384), ID(2));
	CHECK_REPLY(GET, ID(1), "OBJECT_TYPE=2 " ID(1) " " LONG_KEY(2, 3, 256));
	CHECK_REPLY(GET, ID(2), "OBJECT_TYPE=2 " ID(2) " " LONG_KEY(1, 3, 384));

	CHECK_FAILURE(REKEY, ID(1), PERMISSION_DENIED);
	CHECK_FAILURE(REGISTER, "OBJECT_TYPE=2 " LONG_KEY(1, 3, 256), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, "OBJECT_TYPE=2 " LONG_KEY(2, 24, 384), FEATURE_NOT_SUPPORTED);
}

static void closed_server_refuses_objects_that_need_get(void)
{
	client_start();
	fake_settings.closes_keys = true;

	CHECK_FAILURE(REGISTER, GIVEN_OPAQUE("", "abc"), PERMISSION_DENIED);
	CHECK_FAILURE(REGISTER, "OBJECT_TYPE=2 " LONG_KEY(2, 3, 256), PERMISSION_DENIED);
	CHECK_FAILURE(CREATE, NEW_KEY("[Sensitive]=0"), PERMISSION_DENIED);
	CHECK_FAILURE(CREATE, NEW_KEY("[Extractable]=1"), PERMISSION_DENIED);
	CREATE_KEY("[Extractable]=0", 1);
}

static void only_x509_certificates_are_stored(void)
{
	client_start();
	CHECK_FAILURE(REGISTER, "OBJECT_TYPE=1 CERTIFICATE{CERTIFICATE_TYPE=1 CERTIFICATE_VALUE=a}",
	              INVALID_FIELD);
	CHECK_FAILURE(REGISTER, "OBJECT_TYPE=1 CERTIFICATE{CERTIFICATE_TYPE=2 CERTIFICATE_VALUE=a}",
	              FEATURE_NOT_SUPPORTED);
}

static void new_default_names_stay_unique_for_symmetric_keys(void)
{
	client_start();
	CREATE_KEY(NAME("Opaque_Object"), 1);
	CHECK_FAILURE(CREATE, NEW_KEY(NAME("Opaque_Object")), INVALID_FIELD);

	CHECK_REPLY(REGISTER, GIVEN_OPAQUE(NAME("Opaque_Object"), "a"), ID(2));
	CHECK_REPLY(REGISTER, GIVEN_OPAQUE(NAME("Opaque_Object"), "a"), ID(3));
	CHECK_REPLY(LOCATE, NAME("Opaque_Object"), ID(1) " " ID(2) " " ID(3));
}

static void refused_get_reads_no_value(void)
{
	client_start();
	CHECK_REPLY(REGISTER, GIVEN_KEY("", VALUE_A), ID(1));
	CHECK_FAILURE(GET, ID(1) " KEY_FORMAT=4", KEY_FORMAT_NOT_SUPPORTED);
	CHECK_FAILURE(GET, ID(1) " KEY_WRAP_TYPE=3", FEATURE_NOT_SUPPORTED);
	CHECK_EQUAL(fake.value_reads, 0);

	CHECK_REPLY(GET, ID(1) " KEY_WRAP_TYPE=2 KEY_COMPRESSION_TYPE=1",
	            "OBJECT_TYPE=2 " ID(1) " " KEY_BLOCK(VALUE_A));
}

static void create_refuses_values_that_it_cannot_obey(void)
{
	client_start();
	CHECK_FAILURE(CREATE, NEW_KEY(LIMITS(10)), INVALID_FIELD);
	CHECK_FAILURE(CREATE, NEW_KEY("[y-own]=a"), INVALID_FIELD);
	CHECK_FAILURE(CREATE, NEW_KEY("[Random Number Generator]{RNG_ALGORITHM=3}"),
	              FEATURE_NOT_SUPPORTED);
}

static void check_follows_mask_limits_and_state(void)
{
	client_start();
	CREATE_KEY(LIMITS(5), 1);
	CHECK_REPLY(CHECK, ID(1) " LEASE_TIME=60", ID(1));
	CHECK_DENIAL("USAGE_MASK=8");
	CHECK_FAILURE(CHECK, ID(2), ITEM_NOT_FOUND);

	CHECK_REPLY(ACTIVATE, ID(1), ID(1));
	CHECK_REPLY(CHECK, ID(1) " USAGE_LIMITS_COUNT=5 USAGE_MASK=12", ID(1));
	CHECK_DENIAL("USAGE_LIMITS_COUNT=6");
	CHECK_DENIAL("USAGE_MASK=13");

	CHECK_REPLY(REVOKE, ID(1) DEACTIVATE, ID(1));
	CHECK_DENIAL("USAGE_MASK=4");
	CHECK_REPLY(CHECK, ID(1) " USAGE_MASK=8", ID(1));
}

TESTS_WITH("types", NULL, client_stop, SAY(opaque_object_is_returned_as_given),
           SAY(link_from_a_client_is_among_all_attributes), SAY(oversized_key_is_returned_as_given),
           SAY(closed_server_refuses_objects_that_need_get), SAY(only_x509_certificates_are_stored),
           SAY(new_default_names_stay_unique_for_symmetric_keys), SAY(refused_get_reads_no_value),
           SAY(create_refuses_values_that_it_cannot_obey), SAY(check_follows_mask_limits_and_state))
