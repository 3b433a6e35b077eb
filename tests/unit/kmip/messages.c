/* Headers, batches, limits and refusals. */
#include "tests/unit/kmip/client.h"
#include "tests/unit/kmip/notation.h"

#define VERSION(minor) "VERSION{VERSION_MAJOR=1 VERSION_MINOR=" #minor "}"
#define HEADER(minor, fields, count) \
	"REQUEST_HEADER{" VERSION(minor) " " fields " BATCH_COUNT=" #count "}"
#define ITEM(operation, payload) \
	" BATCH_ITEM{OPERATION=" #operation " REQUEST_PAYLOAD{" payload "}}"
#define CHECK_HAS(fields, part) \
	CU_ASSERT_STRING_EQUAL(find_part(client_send_message(fields), part), part)

static const char *find_part(const char *reply, const char *part)
{
	return strstr(reply, part) ? part : reply;
}

static void reply_has_the_version_of_its_request_and_no_optional_field(void)
{
	client_start();
	CU_ASSERT_STRING_EQUAL(
		client_send_message(HEADER(
			0, "", 1) " BATCH_ITEM{OPERATION=8 BATCH_ITEM_ID=7 REQUEST_PAYLOAD{}}"),
		"RESPONSE_HEADER{" VERSION(
			0) " TIME_STAMP=+0 BATCH_COUNT=1} BATCH_ITEM{OPERATION=8 BATCH_ITEM_ID=7 "
			   "RESULT_STATUS=0 RESPONSE_PAYLOAD{}}");
	CHECK_HAS(HEADER(3, "", 1) ITEM(8, ""), VERSION(3));
	CHECK_HAS("REQUEST_HEADER{VERSION{VERSION_MAJOR=2 VERSION_MINOR=0} BATCH_COUNT=1}" ITEM(8,
	                                                                                        ""),
	          "RESULT_STATUS=1 RESULT_REASON=4 ");
}

static void discover_versions_gives_the_shared_ones_newest_first(void)
{
	client_start();
	CHECK_REPLY(DISCOVER_VERSIONS, "",
	            VERSION(4) " " VERSION(3) " " VERSION(2) " " VERSION(1) " " VERSION(0));
	CHECK_REPLY(DISCOVER_VERSIONS,
	            VERSION(0) " VERSION{VERSION_MAJOR=2 VERSION_MINOR=1} " VERSION(2),
	            VERSION(2) " " VERSION(0));
	CHECK_REPLY(DISCOVER_VERSIONS, VERSION(9), "");
}

static void query_answers_without_the_cluster(void)
{
	client_start();
	fake.lacks_majority = true;
	CHECK_REPLY(QUERY, "QUERY_FUNCTION=2",
	            "OBJECT_TYPE=1 OBJECT_TYPE=2 OBJECT_TYPE=3 OBJECT_TYPE=4 OBJECT_TYPE=7 "
	            "OBJECT_TYPE=8");
	CHECK_HAS(HEADER(2, "", 1) ITEM(24, "QUERY_FUNCTION=1"),
	          "OPERATION=30 OPERATION=31 OPERATION=32 OPERATION=33 OPERATION=34}");
	CHECK_HAS(HEADER(0, "", 1) ITEM(24, "QUERY_FUNCTION=1"), "OPERATION=4 OPERATION=9}");
}

static void batch_passes_the_placeholder_on(void)
{
	client_start();
	CHECK_HAS(HEADER(2, "", 3) ITEM(1, NEW_KEY(NAME("a"))) ITEM(18, "") ITEM(11, STATE),
	          ID(1) " [State]=2");
	CREATE_KEY("", 2);
	CHECK_HAS(HEADER(0, "", 2) ITEM(8, NAME("a")) ITEM(11, STATE), ID(1) " [State]=2");
	CHECK_HAS(HEADER(0, "", 2) ITEM(8, "") ITEM(20, ""),
	          "OPERATION=20 RESULT_STATUS=1 RESULT_REASON=1 ");
	CHECK_FAILURE(GET, "", ITEM_NOT_FOUND);
}

static void failed_item_leaves_no_earlier_object_in_the_placeholder(void)
{
	client_start();
	CHECK_HAS(HEADER(2, "BATCH_ERROR_OPTION=1", 3) ITEM(1, NEW_KEY(NAME("a")))
	                  ITEM(1, NEW_KEY(NAME("a"))) ITEM(20, ""),
	          "OPERATION=20 RESULT_STATUS=1 RESULT_REASON=1 ");
	CHECK_REPLY(LOCATE, "", ID(1));
}

static void batch_stops_at_a_failure_and_refuses_undo(void)
{
	client_start();
	CHECK_HAS(HEADER(2, "", 2) ITEM(10, ID(9)) ITEM(1, NEW_KEY("")), "BATCH_COUNT=1}");
	CHECK_HAS(HEADER(2, "BATCH_ERROR_OPTION=3", 2) ITEM(1, NEW_KEY("")) ITEM(18, ""),
	          "RESULT_REASON=8 ");
	CHECK_EQUAL(fake.count, 0);
}

static void malformed_requests_get_the_standard_refusal(void)
{
	client_start();
	CHECK_HAS(HEADER(2, "", 2) ITEM(8, ""), "RESULT_REASON=4 ");
	CHECK_HAS(HEADER(2, "", 0), "RESULT_REASON=4 ");
	CHECK_HAS(ITEM(8, ""), "RESULT_REASON=4 ");
	CHECK_HAS(HEADER(2, "", 1) " BATCH_ITEM{OPERATION=8}", "RESULT_REASON=4 ");
	CHECK_HAS(HEADER(2, "", 1) ITEM(5, ""), "OPERATION=5 RESULT_STATUS=1 RESULT_REASON=5 ");
	CHECK_HAS(HEADER(2, "", 1) " BATCH_ITEM{OPERATION=8 REQUEST_PAYLOAD{} "
	                           "MESSAGE_EXTENSION{CRITICALITY_INDICATOR=1}}",
	          "RESULT_REASON=8 ");
	CHECK_HAS(HEADER(2, "MAXIMUM_RESPONSE_SIZE=256", 1) ITEM(24, "QUERY_FUNCTION=1"),
	          "OPERATION=24 RESULT_STATUS=1 RESULT_REASON=2 ");
	CHECK_FAILURE(LOCATE, "MAXIMUM_ITEMS:7=1", INVALID_FIELD);
	CU_ASSERT_STRING_EQUAL(
		client_send_bytes((struct bytes){
			"\x42\x00\x78\x01\0\0\0\x08\x42\x00\x77\x01\0\0\0\x08", 16 }),
		"failed 4");
}

static void change_whose_reply_would_be_too_large_is_not_made(void)
{
	client_start();
	CHECK_HAS(HEADER(2, "MAXIMUM_RESPONSE_SIZE=150", 1) ITEM(1, NEW_KEY("")),
	          "RESULT_REASON=2 ");
	CREATE_KEY("", 1);
	CHECK_HAS(HEADER(2, "MAXIMUM_RESPONSE_SIZE=200", 1) ITEM(13, ID(1) " [x-a]=" VALUE_A),
	          "RESULT_REASON=2 ");
	CHECK_REPLY(LOCATE, "[x-a]=" VALUE_A, "");
}

static bool is_batch_answered(int count)
{
	struct buf fields;
	buf_init(&fields, SIZE_MAX);
	buf_add_format(&fields, "REQUEST_HEADER{" VERSION(2) " BATCH_COUNT=%d}", count);
	for (int i = 0; i < count; i++)
		buf_add_format(&fields, ITEM(24, ""));
	bool is_answered = !strstr(client_send_message((const char *)fields.data),
	                           "RESULT_STATUS=1");
	buf_finish(&fields);
	return is_answered;
}

static void batch_length_is_limited(void)
{
	client_start();
	CHECK_EQUAL(is_batch_answered(256), true);
	CHECK_EQUAL(is_batch_answered(257), false);
}

static size_t measure_prefix(const char *prefix)
{
	struct buf reply;
	struct ttlv message = { .type = TTLV_NONE };
	buf_init(&reply, SERVICE_REPLY_SIZE_MAX);
	size_t size = service_measure_request((const uint8_t *)prefix, &reply);
	ttlv_parse((struct bytes){ reply.data, reply.size }, &message);
	CHECK_EQUAL(ttlv_find_number(ttlv_find(message, TAG_BATCH_ITEM), TAG_RESULT_REASON,
	                             REASON_NONE),
	            size ? REASON_NONE : REASON_INVALID_MESSAGE);
	buf_finish(&reply);
	return size;
}

static void size_is_refused_by_the_prefix(void)
{
	CHECK_EQUAL(measure_prefix("\x42\x00\x78\x01\x00\x0f\xff\xf8"), 1 << 20);
	CHECK_EQUAL(measure_prefix("\x42\x00\x78\x01\x00\x10\x00\x00"), 0);
	CHECK_EQUAL(measure_prefix("\x42\x00\x78\x01\xff\xff\xff\xff"), 0);
	CHECK_EQUAL(measure_prefix("POST /km"), 0);
}

TESTS_WITH("messages", NULL, client_stop,
           SAY(reply_has_the_version_of_its_request_and_no_optional_field),
           SAY(discover_versions_gives_the_shared_ones_newest_first),
           SAY(query_answers_without_the_cluster), SAY(batch_passes_the_placeholder_on),
           SAY(failed_item_leaves_no_earlier_object_in_the_placeholder),
           SAY(batch_stops_at_a_failure_and_refuses_undo),
           SAY(malformed_requests_get_the_standard_refusal),
           SAY(change_whose_reply_would_be_too_large_is_not_made), SAY(batch_length_is_limited),
           SAY(size_is_refused_by_the_prefix))
