/* The copy of one object by `craton-kmip import`, when the source or the slot fails. */
#include "tools/kmip/import/copy.h"
#include "common/base/array.h"
#include "tests/unit/kmip/client.h"
#include "tests/unit/kmip/notation.h"

#define REPLY(fields) "RESPONSE_MESSAGE{BATCH_ITEM{" fields "}}"
#define SUCCESS(payload) REPLY("RESULT_STATUS=0 RESPONSE_PAYLOAD{" payload "}")
#define REFUSAL REPLY("RESULT_STATUS=1 RESULT_REASON=256 RESULT_MESSAGE=broken")
#define KEY "OBJECT_TYPE=2 " KEY_BLOCK(VALUE_A)

/* The source's reply to each operation. NULL stands for a timeout. */
static const char *replies[OPERATION_GET_ATTRIBUTE_LIST + 1];

static enum err answer_as_source(void *context, struct bytes request, struct buf *reply,
                                 struct complaint *complaint)
{
	struct ttlv item = ttlv_find(ttlv_read_head(request.data), TAG_BATCH_ITEM);
	const char *text = replies[ttlv_find_number(item, TAG_OPERATION, 0)];
	(void)context;
	if (!text)
		return complain(complaint, ERR_TIMEOUT, "timeout");

	notation_encode(text, reply);
	return ERR_OK;
}

static void start_source(void)
{
	client_start();
	replies[OPERATION_GET] = SUCCESS(KEY);
	replies[OPERATION_GET_ATTRIBUTES] = SUCCESS("[State]=2");
	replies[OPERATION_GET_ATTRIBUTE_LIST] = SUCCESS(STATE);
}

/* `words` are a part of the first note, or else of the reason. `before_request` may be NULL. */
static void check_copy(void (*before_request)(void *), enum kmip_copy_outcome outcome,
                       const char *words)
{
	struct kmip_remote source = { answer_as_source, .minor = 4 };
	struct kmip_copier copier = { &source, client_session_at(0),
		                      .before_request = before_request };
	struct kmip_copy copy = { "old", .notes = json_array() };
	client.waits = 0;
	kmip_copy_object(&copier, &copy);

	const char *note = json_string_value(json_array_get(copy.notes, 0));
	CHECK_EQUAL(copy.outcome, outcome);
	client_check_has(note ? note : copy.reason.text, words);

	json_decref(copy.notes);
	remote_finish(&source);
}

static void invalid_reply_stores_nothing(void)
{
	static const char *const cases[][2] = {
		{ "", "not valid KMIP" },
		{ "REQUEST_MESSAGE{BATCH_ITEM{}}", "not valid KMIP" },
		{ "RESPONSE_MESSAGE{BATCH_ITEM{} BATCH_ITEM{}}", "not valid KMIP" },
		{ REPLY("RESPONSE_PAYLOAD{" KEY "}"), "does not match" },
		{ REPLY("OPERATION=1 RESULT_STATUS=0 RESPONSE_PAYLOAD{" KEY "}"),
		  "does not match" },
		{ REPLY("RESULT_STATUS=0 RESPONSE_PAYLOAD:8=a"), "does not match" },
		{ SUCCESS("OBJECT_TYPE=7 " KEY_BLOCK(VALUE_A)), "has no object" },
	};
	start_source();
	for (size_t i = 0; i < COUNT(cases); i++) {
		replies[OPERATION_GET] = cases[i][0];
		check_copy(NULL, COPY_FAILED, cases[i][1]);
	}
	CHECK_EQUAL(fake.count, 0);

	replies[OPERATION_GET] = SUCCESS(KEY);
	check_copy(NULL, COPY_CREATED, "");
}

static void key_is_not_copied_without_its_attributes(void)
{
	start_source();
	replies[OPERATION_GET_ATTRIBUTES] = REFUSAL;
	check_copy(NULL, COPY_FAILED, "attributes cannot be fetched: broken");
	CHECK_EQUAL(fake.count, 0);

	start_source();
	replies[OPERATION_GET_ATTRIBUTE_LIST] = NULL;
	check_copy(NULL, COPY_FAILED, "attributes cannot be fetched: timeout");
	CHECK_EQUAL(fake.count, 0);

	replies[OPERATION_GET_ATTRIBUTE_LIST] = REFUSAL;
	check_copy(NULL, COPY_CREATED, "");
}

static void withheld_attribute_makes_the_copy_incomplete(void)
{
	start_source();
	replies[OPERATION_GET_ATTRIBUTE_LIST] = SUCCESS(STATE " ATTRIBUTE_NAME=x-a");
	check_copy(NULL, COPY_INCOMPLETE, "\"x-a\" is missing");
}

static void failed_write_fails_the_copy(void)
{
	start_source();
	fake.refusal = CKR_DEVICE_MEMORY;
	check_copy(NULL, COPY_FAILED, "cannot be stored: the slot's quota");
	fake.refusal = CKR_DEVICE_ERROR;
	check_copy(NULL, COPY_FAILED, "cannot be stored: the cluster gave no reliable answer");
	CHECK_EQUAL(fake.count, 0);

	fake.refusal = CKR_OK;
	check_copy(NULL, COPY_CREATED, "");
}

static void destroyed_original_needs_a_reliable_search(void)
{
	start_source();
	replies[OPERATION_GET_ATTRIBUTES] = SUCCESS("[State]=5");
	fake.lacks_majority = true;
	check_copy(NULL, COPY_FAILED, "the slot cannot be searched");

	fake.lacks_majority = false;
	check_copy(NULL, COPY_DESTROYED, "no longer has its value");
}

static void destroy_copy(void *context)
{
	(void)context;
	attribute_list_finish(&fake.objects[1]);
}

static void copy_that_has_vanished_fails_its_check(void)
{
	start_source();
	check_copy(destroy_copy, COPY_FAILED, "check failed: it has been destroyed");
	check_copy(NULL, COPY_CREATED, "");
}

/* The value changes after the trial has compared it, so only Get shows the change. */
static void change_compared_value(void *context)
{
	(void)context;
	if (fake.value_reads)
		CHECK_EQUAL(
			attribute_list_set(&fake.objects[1], CKA_VALUE, VALUE_B, strlen(VALUE_B)),
			ERR_OK);
}

static void copy_with_another_value_fails_its_check(void)
{
	start_source();
	check_copy(change_compared_value, COPY_FAILED, "check failed: Get returns another value");
}

/* Copies into an empty slot. The * in `reply` stands for `count` repetitions of `part`. */
static void check_long_reply(enum operation_number operation, const char *reply, const char *part,
                             size_t count, enum kmip_copy_outcome outcome, const char *words)
{
	struct buf text = { .size_max = SIZE_MAX };
	size_t star = strcspn(reply, "*");
	buf_add(&text, reply, star);
	for (size_t i = 0; i < count; i++)
		buf_add(&text, part, strlen(part));
	buf_add_format(&text, "%s", reply + star + 1);

	start_source();
	replies[operation] = (const char *)text.data;
	check_copy(NULL, outcome, words);
	CHECK_EQUAL(fake.count, outcome != COPY_FAILED);

	buf_finish(&text);
}

static void oversized_attribute_is_reported(void)
{
	const enum operation_number operation = OPERATION_GET_ATTRIBUTES;
	const char *reply = SUCCESS("[State]=2 [x-a]=*");

	check_long_reply(operation, reply, "a", 28 << 10, COPY_CREATED, "");
	check_long_reply(operation, reply, "a", 30 << 10, COPY_INCOMPLETE, "at most 30 KiB");
	check_long_reply(operation, reply, "a", 1 << 20, COPY_FAILED, "they are far too large");
}

static void oversized_value_is_not_copied(void)
{
	const char *reply = SUCCESS("OBJECT_TYPE=7 " SECRET_BLOCK("*"));

	check_long_reply(OPERATION_GET, reply, "a", 1 << 10, COPY_CREATED, "");
	check_long_reply(OPERATION_GET, reply, "a", 512 << 10, COPY_FAILED, "it is far too large");
}

static void too_many_names_make_the_copy_incomplete(void)
{
	const enum operation_number operation = OPERATION_GET_ATTRIBUTE_LIST;

	check_long_reply(operation, SUCCESS("*"), STATE, 1024, COPY_CREATED, "");
	check_long_reply(operation, SUCCESS("*"), STATE, 1025, COPY_INCOMPLETE, "1024 of its 1025");
}

TESTS_WITH("copy", NULL, client_stop, SAY(invalid_reply_stores_nothing),
           SAY(key_is_not_copied_without_its_attributes),
           SAY(withheld_attribute_makes_the_copy_incomplete), SAY(failed_write_fails_the_copy),
           SAY(destroyed_original_needs_a_reliable_search),
           SAY(copy_that_has_vanished_fails_its_check),
           SAY(copy_with_another_value_fails_its_check), SAY(oversized_attribute_is_reported),
           SAY(oversized_value_is_not_copied), SAY(too_many_names_make_the_copy_incomplete))
