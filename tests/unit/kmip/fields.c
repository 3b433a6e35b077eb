/* A field that changes the meaning of a request is obeyed or refused, and never skipped. */
#include "common/base/array.h"
#include "common/cryptoki/key/kmip_head.h"
#include "tests/unit/kmip/client.h"
#include "tests/unit/kmip/notation.h"
#include "tools/kmip/service/message/fields.h"

#define WRAPPED(filters) "TEMPLATE_ATTRIBUTE{" filters "}"
#define HEADER(fields) \
	"REQUEST_HEADER{VERSION{VERSION_MAJOR=1 VERSION_MINOR=4} " fields " BATCH_COUNT=1}"
#define LOCATE_ITEM(fields) " BATCH_ITEM{OPERATION=8 REQUEST_PAYLOAD{} " fields "}"
#define VENDOR " 0x541234=tenant "

/* The tags of a record's group, of its mark of a ReKey, and of its hashed Digest. */
#define RECORD_TAGS " 0x540001=planted 0x540010:8=planted 0x540020:8=planted "

static void start_with_two_keys(void)
{
	client_start();
	CREATE_KEY(NAME("master"), 1);
	CREATE_KEY(NAME("tunnel") " [x-use]=vpn", 2);
}

static void check_reply_contains(const char *request, const char *part)
{
	const char *reply = client_send_message(request);

	CU_ASSERT_STRING_EQUAL(strstr(reply, part) ? part : reply, part);
}

static void locate_obeys_filters_inside_a_template(void)
{
	start_with_two_keys();

	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=1 " WRAPPED(NAME("tunnel")), ID(2));
	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=1 " WRAPPED(NAME("absent")), "");
	CHECK_REPLY(LOCATE, NAME("master") " " WRAPPED("[x-use]=vpn"), "");
}

static void page_with_another_wrapped_filter_is_a_new_search(void)
{
	start_with_two_keys();

	CHECK_REPLY(LOCATE, "MAXIMUM_ITEMS=1", ID(1));
	CHECK_REPLY(LOCATE, "OFFSET_ITEMS=1 " WRAPPED(NAME("master")), "");
}

static void locate_refuses_filters_in_other_places(void)
{
	start_with_two_keys();

	CHECK_FAILURE(LOCATE, ID(2), INVALID_FIELD);
	CHECK_FAILURE(LOCATE, "OBJECT_TYPE=7", INVALID_FIELD);
	CHECK_FAILURE(LOCATE, "NAME{NAME_VALUE=tunnel}", INVALID_FIELD);
	CHECK_FAILURE(LOCATE, WRAPPED("NAME{NAME_VALUE=tunnel}"), INVALID_FIELD);
	CHECK_FAILURE(LOCATE, WRAPPED(WRAPPED(NAME("tunnel"))), INVALID_FIELD);
	CHECK_FAILURE(LOCATE, WRAPPED("") " " WRAPPED(NAME("tunnel")), INVALID_FIELD);

	check_reply_contains(HEADER("") LOCATE_ITEM(NAME("tunnel")), "RESULT_REASON=7 ");
	check_reply_contains(HEADER(NAME("tunnel")) LOCATE_ITEM(""), "RESULT_REASON=4 ");
	check_reply_contains(HEADER("") LOCATE_ITEM("") " " NAME("tunnel"), "RESULT_REASON=4 ");
}

static void misplaced_field_changes_nothing(void)
{
	start_with_two_keys();

	CHECK_FAILURE(CREATE, NEW_KEY("") " [Sensitive]=1", INVALID_FIELD);
	CHECK_FAILURE(CREATE, NEW_KEY("USAGE_MASK=4"), INVALID_FIELD);
	CHECK_FAILURE(GET, ID(1) " " NAME("tunnel"), INVALID_FIELD);
	CHECK_FAILURE(DESTROY, ID(1) " " NAME("tunnel"), INVALID_FIELD);
	CHECK_FAILURE(ACTIVATE, ID(1) " [Activation Date]=+1000", INVALID_FIELD);
	CHECK_FAILURE(DELETE_ATTRIBUTE, ID(2) " ATTRIBUTE_NAME=x-use ATTRIBUTE_VALUE=other",
	              INVALID_FIELD);

	CHECK_REPLY(LOCATE, "[State]=1", ID(1) " " ID(2));
	CHECK_REPLY(LOCATE, "[x-use]=vpn", ID(2));
}

static void contradicting_repetition_is_refused(void)
{
	start_with_two_keys();

	CHECK_FAILURE(DESTROY, ID(1) " " ID(2), INVALID_FIELD);
	CHECK_FAILURE(ADD_ATTRIBUTE, ID(1) " [x-a]=1 [x-b]=2", INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_KEY("", VALUE_A) " " SECRET_BLOCK("s"), INVALID_FIELD);
	CHECK_FAILURE(REGISTER, GIVEN_KEY("", VALUE_A " KEY_MATERIAL=" VALUE_B), INVALID_FIELD);

	CHECK_REPLY(DESTROY, ID(1) " " ID(1), ID(1));
	CHECK_REPLY(LOCATE, "", ID(2));
}

static void harmless_fields_are_accepted(void)
{
	static const char *const requests[] = {
		HEADER("TIME_STAMP=5 BATCH_ORDER_OPTION=0 ASYNCHRONOUS_INDICATOR=1")
			LOCATE_ITEM(""),
		HEADER("AUTHENTICATION{CREDENTIAL{CREDENTIAL_VALUE{PASSWORD:8=p}}}")
			LOCATE_ITEM(""),
		HEADER("") LOCATE_ITEM("MESSAGE_EXTENSION{VENDOR_EXTENSION{P:7=p}}"),
	};

	start_with_two_keys();

	for (size_t i = 0; i < COUNT(requests); i++)
		check_reply_contains(requests[i], ID(1) " " ID(2));
	CHECK_REPLY(ACTIVATE, ID(1) " " WRAPPED(""), ID(1));
	CHECK_REPLY(REGISTER,
	            "OBJECT_TYPE=2 SYMMETRIC_KEY{KEY_BLOCK{KEY_FORMAT=1 KEY_COMPRESSION_TYPE=1 "
	            "KEY_VALUE{KEY_MATERIAL=" VALUE_A "} ALGORITHM=3 LENGTH=128}}",
	            ID(3));
}

static void vendor_field_is_skipped_outside_locate(void)
{
	client_start();

	CHECK_REPLY(CREATE, VENDOR NEW_KEY(VENDOR NAME("master")), "OBJECT_TYPE=2 " ID(1));
	CHECK_REPLY(REGISTER, GIVEN_KEY("", VALUE_A VENDOR), ID(2));
	client_check_has(client_send(OPERATION_GET, ID(2) VENDOR), "KEY_MATERIAL=" VALUE_A "}");
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) VENDOR STATE, ID(1) " [State]=1");
	CHECK_REPLY(DESTROY, ID(2) " 0x541234{0x541235:2=7}", ID(2));

	check_reply_contains(
		HEADER("") " BATCH_ITEM{OPERATION=18 REQUEST_PAYLOAD{" ID(1) "}" VENDOR "}" VENDOR,
		"RESULT_STATUS=0 ");
	CHECK_REPLY(LOCATE, "[State]=2", ID(1));
}

static void vendor_field_is_refused_in_locate(void)
{
	start_with_two_keys();

	CHECK_FAILURE(LOCATE, VENDOR, INVALID_FIELD);
	CU_ASSERT_STRING_EQUAL(client.message,
	                       "the field with the tag 0x541234 is not supported in this place");
	CHECK_FAILURE(LOCATE, WRAPPED(VENDOR), INVALID_FIELD);
	check_reply_contains(HEADER("") LOCATE_ITEM(VENDOR), "RESULT_REASON=7 ");

	check_reply_contains(HEADER(VENDOR) LOCATE_ITEM("MESSAGE_EXTENSION{" VENDOR "}"),
	                     ID(1) " " ID(2));
}

static void client_cannot_store_the_tags_of_a_record(void)
{
	client_start();
	client.minor = 4;

	CHECK_REPLY(CREATE, RECORD_TAGS NEW_KEY(RECORD_TAGS), "OBJECT_TYPE=2 " ID(1));
	CHECK_REPLY(REGISTER, RECORD_TAGS GIVEN_KEY(RECORD_TAGS, VALUE_A RECORD_TAGS), ID(2));
	CHECK_REPLY(IMPORT,
	            "UNIQUE_IDENTIFIER=a OBJECT_TYPE=2" RECORD_TAGS KEY_BLOCK(VALUE_B RECORD_TAGS),
	            "UNIQUE_IDENTIFIER=a");
	CHECK_REPLY(ADD_ATTRIBUTE,
	            ID(1) RECORD_TAGS "ATTRIBUTE{ATTRIBUTE_NAME=x-a ATTRIBUTE_VALUE:7=b" RECORD_TAGS
	                              "}",
	            ID(1) " [x-a]=b");
	CHECK_REPLY(REKEY, ID(2) RECORD_TAGS WRAPPED(RECORD_TAGS), ID(4));

	for (size_t i = 1; i <= 4; i++) {
		struct bytes record = attribute_list_bytes(&fake.objects[i], CKA_CRATON_KMIP);
		CU_ASSERT_FATAL(record.size > 0);
		CU_ASSERT_PTR_NULL(memmem(record.data, record.size, "planted", strlen("planted")));
	}
}

static void stray_object_type_must_be_that_of_the_object(void)
{
	start_with_two_keys();

	client_check_has(client_send(OPERATION_GET, ID(1) " OBJECT_TYPE=2"), "KEY_MATERIAL=");
	CHECK_REPLY(GET_ATTRIBUTES, ID(1) " OBJECT_TYPE=2" STATE, ID(1) " [State]=1");
	CHECK_FAILURE(GET, ID(1) " OBJECT_TYPE=7", INVALID_FIELD);
	CHECK_FAILURE(DESTROY, ID(1) " OBJECT_TYPE=7", INVALID_FIELD);

	CHECK_REPLY(DESTROY, ID(2) " OBJECT_TYPE=2", ID(2));
	CHECK_REPLY(LOCATE, "", ID(1));
}

static void structure_has_at_most_1024_fields(void)
{
	struct buf item = { .size_max = SIZE_MAX };
	struct complaint refusal;

	for (int i = 0; i < 1024; i++)
		notation_encode("OPERATION=8", &item);
	CU_ASSERT(fields_check_item(ttlv_view_buffer(&item), &refusal));

	notation_encode("OPERATION=8", &item);
	CU_ASSERT(!fields_check_item(ttlv_view_buffer(&item), &refusal));

	buf_finish(&item);
}

TESTS_WITH("fields", NULL, client_stop, SAY(locate_obeys_filters_inside_a_template),
           SAY(page_with_another_wrapped_filter_is_a_new_search),
           SAY(locate_refuses_filters_in_other_places), SAY(misplaced_field_changes_nothing),
           SAY(contradicting_repetition_is_refused), SAY(structure_has_at_most_1024_fields),
           SAY(harmless_fields_are_accepted), SAY(vendor_field_is_skipped_outside_locate),
           SAY(vendor_field_is_refused_in_locate), SAY(client_cannot_store_the_tags_of_a_record),
           SAY(stray_object_type_must_be_that_of_the_object))
