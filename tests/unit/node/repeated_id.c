/* A recorded outcome answers only the request that made it, and a retry is still applied once
 * (node/request/binding.h). All requests of a case have the same request id. */
#include "common/wire/shared_id.h"
#include "node/request/change.h"
#include "tests/unit/node/asks.h"
#include <string.h>
#include <sys/param.h>

#define USER CRATON__ROLE__ROLE_USER

/* The level that the node sees. The directory applies entries at its real level, so a lower value
 * imitates a node that has not yet applied the opening of the version gate. */
static atomic_uint seen_level = LEVEL_KNOWN;

/* The key that replaces the domain's, or NULL. */
static const struct secret *_Atomic foreign_key;

typeof(directory_level) __real_directory_level, __wrap_directory_level;
typeof(domain_ticket_key) __real_domain_ticket_key, __wrap_domain_ticket_key;

uint32_t __wrap_directory_level(struct directory *directory)
{
	return MIN(__real_directory_level(directory), seen_level);
}

const struct secret *__wrap_domain_ticket_key(const struct domain *domain)
{
	return foreign_key ? foreign_key : __real_domain_ticket_key(domain);
}

static ProtobufCBinaryData text_field(const char *text)
{
	return (ProtobufCBinaryData){ strlen(text), (uint8_t *)(uintptr_t)text };
}

static void keep_one_id(void)
{
	talk.request = id_random();
	talk.keep_request = true;
}

static void begin_with_one_id(void)
{
	begin();
	keep_one_id();
}

static void become_client(enum identity_kind kind, const char *name)
{
	talk.client = (struct client){ .identity.kind = kind };
	snprintf(talk.client.identity.name, sizeof talk.client.identity.name, "%s", name);
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
}

static CK_RV import_key(const char *value)
{
	struct template wanted = { .count = 0 };
	Craton__Reply *reply;
	template_bool(&wanted, CKA_TOKEN, true);
	template_number(&wanted, CKA_CLASS, CKO_SECRET_KEY);
	template_number(&wanted, CKA_KEY_TYPE, CKK_AES);
	template_bytes(&wanted, CKA_LABEL, "imported key", strlen("imported key"));
	template_bytes(&wanted, CKA_VALUE, value, strlen(value));

	CK_RV rv = create(&wanted, &reply);
	reply_free(reply);
	return rv;
}

static CK_RV change_pin(const char *old_pin, const char *new_pin)
{
	Craton__SetPin body = CRATON__SET_PIN__INIT;
	REQUEST(SET_PIN, set_pin, body);
	body.role = USER;
	body.old_pin = text_field(old_pin);
	body.new_pin = text_field(new_pin);
	return talk_rv(&talk, &request, NULL);
}

static uint32_t create_slot(const char *label, const char *so_pin)
{
	Craton__SlotCreate body = CRATON__SLOT_CREATE__INIT;
	REQUEST(SLOT_CREATE, slot_create, body);
	body.label = (char *)(uintptr_t)label;
	body.so_pin = text_field(so_pin);

	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_SLOT_CREATE);
	uint32_t slot = reply->slot_create->slot;
	reply_free(reply);
	return slot;
}

/* ---- Another request */

static void other_objects_are_created_changed_and_destroyed(void)
{
	begin_with_one_id();
	struct id first = generate_token_key("first");
	struct id second = generate_token_key("second");
	CHECK_EQUAL(count_of("second"), 1);

	CHECK_EQUAL(relabel(&first, "third"), CKR_OK);
	CHECK_EQUAL(relabel(&first, "fourth"), CKR_OK);
	CHECK_EQUAL(count_of("fourth"), 1);

	CHECK_EQUAL(destroy(&first, NULL), CKR_OK);
	CHECK_EQUAL(destroy(&second, NULL), CKR_OK);
	CHECK_EQUAL(count_of("fourth") + count_of("second"), 0);
}

static void import_of_another_value_is_made(void)
{
	begin_with_one_id();
	CHECK_EQUAL(import_key("0123456789abcdef"), CKR_OK);
	CHECK_EQUAL(import_key("0123456789abcdef"), CKR_OK);
	CHECK_EQUAL(count_of("imported key"), 1);

	CHECK_EQUAL(import_key("0123456789abcdeg"), CKR_OK);
	CHECK_EQUAL(count_of("imported key"), 2);
}

static void change_with_another_pin_is_judged_by_itself(void)
{
	begin_with_one_id();
	CHECK_EQUAL(change_pin(USER_PIN, "second pin"), CKR_OK);
	CHECK_EQUAL(change_pin(USER_PIN, "second pin"), CKR_OK);
	CHECK_EQUAL(change_pin(USER_PIN, "third pin"), CKR_PIN_INCORRECT);
	CHECK_EQUAL(change_pin("wrong pin", "second pin"), CKR_PIN_INCORRECT);

	CHECK_EQUAL(change_pin("second pin", "third pin"), CKR_OK);
	CHECK_EQUAL(talk_login(&talk, USER, "third pin"), CKR_OK);
}

static void other_requests_of_an_administrator_are_made(void)
{
	struct slot_record slot;
	begin_with_one_id();
	uint32_t first = create_slot("twin", "first pin");
	CHECK_EQUAL(create_slot("twin", "first pin"), first);
	CHECK_EQUAL(create_slot("twin", "second pin"), first + 1);

	Craton__SlotSet body = CRATON__SLOT_SET__INIT;
	REQUEST(SLOT_SET, slot_set, body);
	body.slot = first;
	body.sets_objects_max = true;
	for (body.objects_max = 1; body.objects_max <= 2; body.objects_max++) {
		CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
		CHECK_EQUAL(directory_slot(house.node->directory, first, &slot), ERR_OK);
		CHECK_EQUAL(slot.limits.objects_max, body.objects_max);
	}
}

static void equal_request_of_another_client_is_made(void)
{
	begin_with_one_id();
	become_client(IDENTITY_CLIENT, "web");
	generate_token_key("own");
	become_client(IDENTITY_CLIENT, "mail");
	struct id key = generate_token_key("own");
	struct id again = generate_token_key("own");

	CU_ASSERT_TRUE(id_equal(&key, &again));
	CHECK_EQUAL(count_of("own"), 2);
}

static void generate_other_key(void *label)
{
	generate_token_key(label);
}

static void request_that_is_overtaken_by_another_is_made(void)
{
	begin_with_one_id();
	fake_before_next(generate_other_key, "quick");
	generate_token_key("slow");

	CHECK_EQUAL(count_of("quick"), 1);
	CHECK_EQUAL(count_of("slow"), 1);
}

/* ---- A retry */

/* The ways in which one attempt can reach the cluster. */
static const struct route {
	const char *name;
	enum identity_kind kind;
	uint32_t level;
} routes[] = {
	{ "web", IDENTITY_CLIENT, BOUND_KEY_LEVEL },
	{ "web", IDENTITY_CLIENT, BOUND_KEY_LEVEL - 1 },
	{ "uid:0", IDENTITY_LOCAL_USER, BOUND_KEY_LEVEL },
	{ "uid:0", IDENTITY_LOCAL_USER, BOUND_KEY_LEVEL - 1 },
};

#define ROUTES (sizeof routes / sizeof *routes)

/* Each attempt has a ticket of its own. */
static struct id generate_through(const struct route *route)
{
	become_client(route->kind, route->name);
	seen_level = route->level;
	struct id key = generate_token_key("retried");
	seen_level = LEVEL_KNOWN;
	return key;
}

static struct id overtaking_key;

static void overtake_through(void *route)
{
	overtaking_key = generate_through(route);
}

static void retry_is_applied_once_through_any_route(void)
{
	begin();
	for (size_t i = 0; i < 2 * ROUTES * ROUTES; i++) {
		struct route first = routes[i % ROUTES];
		bool is_concurrent = i >= ROUTES * ROUTES;
		keep_one_id();

		if (is_concurrent)
			fake_before_next(overtake_through, &first);
		else
			overtake_through(&first);
		struct id key = generate_through(&routes[i / ROUTES % ROUTES]);

		CU_ASSERT_TRUE(id_equal(&key, &overtaking_key));
		CHECK_EQUAL(count_of("retried"), i + 1);
	}
}

static void retry_may_change_the_fields_around_its_body(void)
{
	Craton__DestroyObject body = CRATON__DESTROY_OBJECT__INIT;
	REQUEST(DESTROY_OBJECT, destroy_object, body);
	begin_with_one_id();
	struct id key = generate_token_key("doomed");
	body.id = (ProtobufCBinaryData){ ID_SIZE, key.bytes };
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);

	request.index_min = 1;
	request.timeout_ms = 60000;
	request.knows_may_differ = request.knows_deferred_check = true;
	request.doubts_index = request.has_other_member = true;
	request.released_keys = body.id;
	talk.ticket_size = 0;
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

/* This is the entry that a node of release 0.6.0 proposes, without a bound key. */
static void retry_finds_an_outcome_from_before_the_gate(void)
{
	Craton__ObjectDestroyed change = CRATON__OBJECT_DESTROYED__INIT;
	Craton__Event event = EVENT_OF(OBJECT_DESTROYED, object_destroyed, &change);
	begin_with_one_id();
	struct id object = generate_token_key("doomed");
	struct id key = change_key(talk.slot, &(ProtobufCBinaryData){ ID_SIZE, talk.request.bytes },
	                           0);

	change.slot = talk.slot;
	change.id = (ProtobufCBinaryData){ ID_SIZE, object.bytes };
	CHECK_EQUAL(node_propose(house.node, &key, &event, deadline_in(PATIENCE_MS)), ERR_OK);
	CHECK_EQUAL(count_of("doomed"), 0);
	CHECK_EQUAL(destroy(&object, NULL), CKR_OK);
}

static void commands_with_a_shared_id_create_one_slot(void)
{
	begin_with_one_id();
	talk.request = shared_id_derive("shared", SHARED_IDS_MAX - 1);
	uint32_t slot = create_slot("shared", "first pin");
	CHECK_EQUAL(create_slot("shared", "second pin"), slot);
	CHECK_EQUAL(create_slot("other", "first pin"), slot + 1);
}

/* ---- Secrets */

/* A thief may know the directory, the cluster secret, the request id and the right PIN. */
static void record_is_not_found_without_the_domain_key(void)
{
	begin_with_one_id();
	talk.ticket_size = 0;
	CHECK_EQUAL(change_pin(USER_PIN, "second pin"), CKR_OK);

	foreign_key = house.node->cluster_secret;
	CHECK_EQUAL(change_pin(USER_PIN, "second pin"), CKR_PIN_INCORRECT);
	foreign_key = NULL;
}

static bool may_hold_secret(const ProtobufCMessageDescriptor *message)
{
	for (size_t i = 0; i < message->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &message->fields[i];
		bool is_bytes = field->type == PROTOBUF_C_TYPE_BYTES;
		if (is_bytes && (strstr(field->name, "pin") || strstr(field->name, "code")))
			return true;
		if (field->type == PROTOBUF_C_TYPE_MESSAGE && may_hold_secret(field->descriptor))
			return true;
	}
	return message == &craton__attribute__descriptor ||
	       message == &craton__mechanism__descriptor;
}

/* Only the digest of a request that needs the token is keyed. */
static void each_mutation_with_a_secret_needs_the_token(void)
{
	unsigned count = 0;
	for (unsigned number = 0; number < REQUEST_NUMBERS; number++) {
		const ProtobufCFieldDescriptor *body = protobuf_c_message_descriptor_get_field(
			&craton__request__descriptor, number);
		unsigned needs = request_types[number].needs;
		if (!(needs & NEEDS_REQUEST) || !may_hold_secret(body->descriptor))
			continue;

		count++;
		CU_ASSERT_STRING_EQUAL(needs & NEEDS_SERVING ? "" : body->name, "");
	}
	CU_ASSERT_NOT_EQUAL(count, 0);
}

static void close_house(void)
{
	house_close(&house);
}

TESTS_WITH("node/repeated_id", NULL, close_house,
           SAY(other_objects_are_created_changed_and_destroyed),
           SAY(import_of_another_value_is_made), SAY(change_with_another_pin_is_judged_by_itself),
           SAY(other_requests_of_an_administrator_are_made),
           SAY(equal_request_of_another_client_is_made),
           SAY(request_that_is_overtaken_by_another_is_made),
           SAY(retry_is_applied_once_through_any_route),
           SAY(retry_may_change_the_fields_around_its_body),
           SAY(retry_finds_an_outcome_from_before_the_gate),
           SAY(commands_with_a_shared_id_create_one_slot),
           SAY(record_is_not_found_without_the_domain_key),
           SAY(each_mutation_with_a_secret_needs_the_token))
