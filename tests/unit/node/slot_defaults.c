/* The settings that a node gives to a new slot, before and after the version gate opens. */
#include "common/messages/bytes.h"
#include "node/propose.h"
#include "store/level.h"
#include "store/slot/slot_access.h"
#include "tests/unit/node/asks.h"

constexpr uint32_t ALL_CHOICES = CRATON__SLOT_CHOICE__CHOSEN_ACCESS |
                                 CRATON__SLOT_CHOICE__CHOSEN_LOGIN |
                                 CRATON__SLOT_CHOICE__CHOSEN_COPYING |
                                 CRATON__SLOT_CHOICE__CHOSEN_QUOTA;

/* Without `limits`, this is the request of release 0.6.0. */
static void create_slot(Craton__SlotSet *limits)
{
	Craton__SlotCreate body = CRATON__SLOT_CREATE__INIT;
	REQUEST(SLOT_CREATE, slot_create, body);
	body.label = wire_text("new");
	body.so_pin = (ProtobufCBinaryData){ strlen(SO_PIN), (uint8_t *)wire_text(SO_PIN) };
	body.user_pin = (ProtobufCBinaryData){ strlen(USER_PIN), (uint8_t *)wire_text(USER_PIN) };
	body.limits = limits;

	talk.ticket_size = 0;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_SLOT_CREATE);
	talk.slot = reply->slot_create->slot;
	reply_free(reply);
}

static struct slot_limits read_limits(void)
{
	struct slot_record slot = {};
	CHECK_EQUAL(directory_slot(house.node->directory, talk.slot, &slot), ERR_OK);
	return slot.limits;
}

static void check_defaults(void)
{
	struct slot_access access;
	CHECK_EQUAL(directory_slot_access(house.node->directory, talk.slot, &access), ERR_OK);
	CHECK_EQUAL(slot_access_get_rights(&access, "client:web"), RIGHTS_NONE);
	slot_access_finish(&access);

	struct slot_limits limits = read_limits();
	CHECK_EQUAL(limits.objects_max, 1'000'000);
	CHECK_EQUAL(limits.bytes_max, 1 << 30);
	CHECK_EQUAL(limits.requires_login, true);
	CHECK_EQUAL(limits.refuses_copying, true);
}

/* Creates a public data object. `id` may be nullptr. */
static CK_RV create_data(bool is_token, struct id *id)
{
	struct template wanted = { .count = 0 };
	template_number(&wanted, CKA_CLASS, CKO_DATA);
	template_bool(&wanted, CKA_TOKEN, is_token);
	template_bool(&wanted, CKA_PRIVATE, false);

	Craton__Reply *reply = nullptr;
	CK_RV rv = create(&wanted, &reply);
	if (rv == CKR_OK && id)
		memcpy(id->bytes, reply->created->list[0]->id.data, ID_SIZE);
	reply_free(reply);
	return rv;
}

static void request_of_older_command_gets_all_defaults(void)
{
	begin();
	create_slot(nullptr);
	check_defaults();
	CHECK_EQUAL(read_limits().choices, ALL_CHOICES);
}

static void only_token_objects_need_a_login_by_default(void)
{
	struct id id = {};
	begin();
	create_slot(nullptr);
	CHECK_EQUAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, USER_PIN), CKR_OK);
	CHECK_EQUAL(create_data(true, &id), CKR_OK);

	talk.ticket_size = 0;
	CHECK_EQUAL(create_data(true, nullptr), CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(relabel(&id, "other"), CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(destroy(&id, nullptr), CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(create_data(false, nullptr), CKR_OK);
}

static void given_limits_replace_only_their_defaults(void)
{
	Craton__SlotSet limits = CRATON__SLOT_SET__INIT;
	limits.sets_requires_login = limits.requires_login = true;
	limits.sets_objects_max = true;
	begin();
	create_slot(&limits);

	CHECK_EQUAL(create_data(false, nullptr), CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(read_limits().objects_max, 0);
	CHECK_EQUAL(read_limits().bytes_max, 1 << 30);
	CHECK_EQUAL(read_limits().refuses_copying, true);
}

static void start_behind_gate(void)
{
	begin();
	house_stop(&house);
	house_forget_cluster(&house);
	fake_limit_level(LEVEL_FLOOR);
	house_start(&house, true);
	talk_begin(&talk, &house, 0);
	CHECK_EQUAL(directory_level(house.node->directory), LEVEL_FLOOR);
}

static void open_gate(void)
{
	struct setting_event setting;
	fake_limit_level(LEVEL_KNOWN);
	setting_event_init(&setting, SETTING_LEVEL, "7", 1);
	CHECK_EQUAL(node_propose(house.node, nullptr, &setting.event, deadline_in(PATIENCE_MS)),
	            ERR_OK);
}

static void slot_from_behind_the_gate_is_stricter_until_it_opens(void)
{
	start_behind_gate();
	create_slot(nullptr);
	check_defaults();
	CHECK_EQUAL(create_data(false, nullptr), CKR_USER_NOT_LOGGED_IN);

	open_gate();
	check_defaults();
	CHECK_EQUAL(read_limits().choices, ALL_CHOICES);
	CHECK_EQUAL(create_data(false, nullptr), CKR_OK);
	CHECK_EQUAL(create_data(true, nullptr), CKR_USER_NOT_LOGGED_IN);
}

static void stop_house(void)
{
	house_close(&house);
}

TESTS_WITH("node: a new slot's defaults", nullptr, stop_house,
           SAY(request_of_older_command_gets_all_defaults),
           SAY(only_token_objects_need_a_login_by_default),
           SAY(given_limits_replace_only_their_defaults),
           SAY(slot_from_behind_the_gate_is_stricter_until_it_opens))
