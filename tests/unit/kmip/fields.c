/* A field that changes the meaning of a request is obeyed or refused, and never skipped. */
#include "common/base/array.h"
#include "tests/unit/kmip/client.h"
#include "tests/unit/kmip/notation.h"
#include "tools/kmip/service/message/fields.h"

#define WRAPPED(filters) "TEMPLATE_ATTRIBUTE{" filters "}"
#define HEADER(fields) \
	"REQUEST_HEADER{VERSION{VERSION_MAJOR=1 VERSION_MINOR=4} " fields " BATCH_COUNT=1}"
#define LOCATE_ITEM(fields) " BATCH_ITEM{OPERATION=8 REQUEST_PAYLOAD{} " fields "}"
#define VENDOR_TAG 0x541234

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

/* Appends the structure `tag` to `out`, with a vendor's field as its only content. */
static void add_vendor_field(struct buf *out, uint32_t tag)
{
	size_t start = ttlv_begin(out, tag);
	ttlv_add_text(out, VENDOR_TAG, "tenant");
	ttlv_end(out, start);
}

static void vendor_field_is_accepted_in_the_header_but_not_in_a_payload(void)
{
	struct complaint refusal = { "" };
	struct buf message = { .size_max = 1024 };
	struct buf item = { .size_max = 1024 };

	add_vendor_field(&message, TAG_REQUEST_HEADER);
	CU_ASSERT(fields_check_message(ttlv_view_buffer(&message), &refusal));

	notation_encode("OPERATION=8", &item);
	add_vendor_field(&item, TAG_REQUEST_PAYLOAD);
	CU_ASSERT(!fields_check_item(ttlv_view_buffer(&item), &refusal));
	CU_ASSERT_STRING_EQUAL(refusal.text,
	                       "the field with the tag 0x541234 is not supported in this place");

	buf_finish(&message);
	buf_finish(&item);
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
           SAY(harmless_fields_are_accepted),
           SAY(vendor_field_is_accepted_in_the_header_but_not_in_a_payload))
