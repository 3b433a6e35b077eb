/* The list of another server's objects, against servers that page in various ways. */
#include "tools/kmip/import/inventory.h"
#include "common/cryptoki/key/kmip_head.h"
#include "tests/unit/kmip/client.h"
#include "tools/kmip/service/message/attribute.h"
#include <stdio.h>

/* The objects have the numbers from `first` to `count` - 1. Those below `secret_count` are Secret
 * Data, the others are keys, and all are active. */
struct listed_server {
	int first, count, secret_count;

	/* The most identifiers in a reply, or 0. */
	int cap;

	bool ignores_offset, states_total, needs_filter, fails_filters;

	/* True if the first object is destroyed after the first reply. */
	bool loses_object;

	/* A request with this field is refused. */
	uint32_t refused_tag;
	bool refuses_all;

	/* The request with this number times out. The first has the number 1. */
	int late_request;
	int request_count;
};

static bool is_match(const struct listed_server *server, struct ttlv request, int number)
{
	int type = number < server->secret_count ? OBJECT_SECRET_DATA : OBJECT_SYMMETRIC_KEY;
	if (ttlv_find(request, TAG_STORAGE_STATUS_MASK).type)
		return false;

	ATTRIBUTE_FOR_EACH (each, request) {
		int own = attribute_has_kind(each, ATTRIBUTE_STATE) ? 2 : type;
		if (server->fails_filters || ttlv_get_number(each.value, 0) != own)
			return false;
	}

	return !server->needs_filter || ttlv_find(request, TAG_ATTRIBUTE).type;
}

static void write_matches(const struct listed_server *server, struct ttlv request, struct buf *out)
{
	int64_t offset = server->ignores_offset ? 0
	                                        : ttlv_find_number(request, TAG_OFFSET_ITEMS, 0);
	int total = 0;

	for (int number = server->first; number < server->count; number++) {
		char id[16];
		snprintf(id, sizeof id, "%d", number);
		if (!is_match(server, request, number))
			continue;

		if (total >= offset && (!server->cap || total < offset + server->cap))
			ttlv_add_text(out, TAG_UNIQUE_IDENTIFIER, id);
		total++;
	}

	if (server->states_total)
		ttlv_add_number(out, TAG_LOCATED_ITEMS, TTLV_INTEGER, total);
}

static enum err answer_locate(void *context, struct bytes request, struct buf *reply,
                              struct complaint *complaint)
{
	struct listed_server *server = context;
	struct ttlv sent = ttlv_find(ttlv_read_head(request.data), TAG_BATCH_ITEM);
	if (++server->request_count == server->late_request)
		return complain(complaint, ERR_TIMEOUT, "timeout");

	struct ttlv fields = ttlv_find(sent, TAG_REQUEST_PAYLOAD);
	bool is_refused = server->refuses_all || ttlv_find(fields, server->refused_tag).type;

	size_t message = ttlv_begin(reply, TAG_RESPONSE_MESSAGE);
	size_t item = ttlv_begin(reply, TAG_BATCH_ITEM);
	ttlv_add_number(reply, TAG_RESULT_STATUS, TTLV_ENUMERATION, is_refused);
	size_t payload = ttlv_begin(reply, TAG_RESPONSE_PAYLOAD);
	if (!is_refused)
		write_matches(server, fields, reply);
	ttlv_end(reply, payload);
	ttlv_end(reply, item);
	ttlv_end(reply, message);

	server->first = server->loses_object;

	return ERR_OK;
}

static const char *describe_list(struct listed_server server)
{
	static char text[40];
	struct kmip_remote source = { answer_locate, &server, .minor = 4 };
	struct kmip_inventory inventory = { .ids = json_object() };

	CHECK_EQUAL(kmip_inventory_take(&inventory, &source), ERR_OK);
	snprintf(text, sizeof text, "%s %zu", inventory.is_complete ? "all" : "at least",
	         json_object_size(inventory.ids));
	json_decref(inventory.ids);
	remote_finish(&source);

	return text;
}

#define CHECK_LIST(expected, ...) \
	CU_ASSERT_STRING_EQUAL(describe_list((struct listed_server){ __VA_ARGS__ }), expected)

static void pages_are_followed_to_their_end(void)
{
	CHECK_LIST("all 0", .count = 0);
	CHECK_LIST("all 1", .count = 1);
	for (int cap = 0; cap <= 11; cap++)
		CHECK_LIST("all 10", .count = 10, .cap = cap);
}

static void destruction_between_pages_hides_no_object(void)
{
	CHECK_LIST("all 10", .count = 10, .cap = 4, .loses_object = true);
}

static void list_without_pages_is_complete_only_with_evidence(void)
{
	CHECK_LIST("at least 10", .count = 10, .ignores_offset = true);
	CHECK_LIST("all 10", .count = 10, .ignores_offset = true, .states_total = true);
	CHECK_LIST("all 10", .count = 10, .ignores_offset = true, .secret_count = 5, .cap = 6);
}

static void capped_list_is_never_complete(void)
{
	CHECK_LIST("at least 1", .count = 10, .ignores_offset = true, .cap = 1);
	CHECK_LIST("at least 6", .count = 10, .ignores_offset = true, .cap = 4, .secret_count = 2);
	CHECK_LIST("at least 4", .count = 10, .ignores_offset = true, .cap = 4,
	           .states_total = true);
	CHECK_LIST("at least 4", .count = 10, .ignores_offset = true, .cap = 4,
	           .fails_filters = true);
}

static void server_that_needs_a_filter_is_listed_by_type(void)
{
	CHECK_LIST("all 10", .count = 10, .secret_count = 3, .needs_filter = true);
}

static void refused_page_is_not_the_end_of_the_list(void)
{
	CHECK_LIST("at least 4", .count = 10, .cap = 4, .refused_tag = TAG_OFFSET_ITEMS);
	CHECK_LIST("all 10", .count = 10, .cap = 4, .refused_tag = TAG_MAXIMUM_ITEMS);
}

/* Adds the server's objects to `ids`, and returns the number of requests. */
static int check_outcome(struct listed_server server, json_t *ids, enum err err, const char *words)
{
	struct kmip_remote source = { answer_locate, &server, .minor = 4 };
	struct kmip_inventory inventory = { .ids = ids };

	CHECK_EQUAL(kmip_inventory_take(&inventory, &source), err);
	CHECK_EQUAL(inventory.is_complete, err == ERR_OK);
	client_check_has(source.failure.text, words);
	remote_finish(&source);

	return server.request_count;
}

static void refusal_is_not_an_empty_list(void)
{
	json_t *ids = json_object();
	check_outcome((struct listed_server){ .refuses_all = true }, ids, ERR_REFUSED,
	              "the objects cannot be listed");
	check_outcome((struct listed_server){ .count = 0 }, ids, ERR_OK, "");
	json_decref(ids);
}

static void timeout_of_any_request_ends_the_listing(void)
{
	json_t *ids = json_object();
	struct listed_server server = { .count = 10, .cap = 4 };
	int count = check_outcome(server, ids, ERR_OK, "");

	for (int number = 1; number <= count; number++) {
		server.late_request = number;
		CHECK_EQUAL(check_outcome(server, ids, ERR_TIMEOUT, "timeout"), number);
	}

	json_decref(ids);
}

static void too_many_objects_are_refused(void)
{
	json_t *ids = json_object();
	for (int number = 1; number < INVENTORY_OBJECTS_MAX; number++) {
		char id[16];
		snprintf(id, sizeof id, "x%d", number);
		json_object_set_new_nocheck(ids, id, json_true());
	}

	check_outcome((struct listed_server){ .count = 1 }, ids, ERR_OK, "");
	check_outcome((struct listed_server){ .count = 2 }, ids, ERR_TOO_BIG, "lists more than");
	json_decref(ids);
}

static bool is_listed_as_valid(const char *id, size_t size)
{
	json_t *ids = json_object();
	CU_ASSERT(kmip_inventory_add(ids, (struct bytes){ id, size }));
	CHECK_EQUAL(json_object_size(ids), 1);

	bool is_valid = json_is_true(json_object_iter_value(json_object_iter(ids)));
	json_decref(ids);

	return is_valid;
}

static void unusable_identifier_is_listed_as_invalid(void)
{
	char id[KMIP_ID_SIZE_MAX + 1];
	memset(id, 'a', sizeof id);

	CU_ASSERT(is_listed_as_valid(id, KMIP_ID_SIZE_MAX));
	CU_ASSERT_FALSE(is_listed_as_valid(id, sizeof id));
	CU_ASSERT_FALSE(is_listed_as_valid(id, 0));
	CU_ASSERT_FALSE(is_listed_as_valid("a\0b", 3));
}

TESTS_WITH("inventory", NULL, NULL, SAY(pages_are_followed_to_their_end),
           SAY(destruction_between_pages_hides_no_object),
           SAY(list_without_pages_is_complete_only_with_evidence),
           SAY(capped_list_is_never_complete), SAY(server_that_needs_a_filter_is_listed_by_type),
           SAY(refused_page_is_not_the_end_of_the_list), SAY(refusal_is_not_an_empty_list),
           SAY(timeout_of_any_request_ends_the_listing), SAY(too_many_objects_are_refused),
           SAY(unusable_identifier_is_listed_as_invalid))
