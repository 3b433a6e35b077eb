/* A connection remembers its last valid slot and ticket until the next log entry is applied. So
 * each case first makes it remember them, and then sends the request under test without a mutation
 * in between. */
#include "tests/unit/node/asks.h"

static void check_signs(const struct id *key)
{
	Craton__Fault fault;
	CU_ASSERT_EQUAL(mac_rv(key, NULL, &fault), CKR_OK);
}

/* Twice: a refused ticket must not be remembered either. */
static void check_ticket_is_refused(const struct id *key)
{
	for (int i = 0; i < 2; i++) {
		Craton__Fault fault;
		mac_rv(key, NULL, &fault);
		CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_TICKET);
	}
}

static void log_out_everyone(void)
{
	struct talk administrator;
	Craton__SlotLogout body = CRATON__SLOT_LOGOUT__INIT;
	body.slot = talk.slot;
	REQUEST(SLOT_LOGOUT, slot_logout, body);
	talk_begin(&administrator, &house, 0);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&administrator, &request, NULL), CKR_OK);
}

static void allow_only(char *name)
{
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	body.slot = talk.slot;
	body.allowed = &name;
	body.n_allowed = 1;
	REQUEST(SLOT_ACCESS, slot_access, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void connect_as(const char *name)
{
	talk.client = (struct client){ .identity.kind = IDENTITY_CLIENT };
	snprintf(talk.client.identity.name, sizeof talk.client.identity.name, "%s", name);
}

static void remembered_ticket_does_not_sign_in_another_slot(void)
{
	begin();
	struct id others_key = generate_token_key("other");
	uint32_t other_slot = talk.slot;
	begin();
	struct id own_key = generate_token_key("own");
	check_signs(&own_key);
	talk.slot = other_slot;
	check_ticket_is_refused(&others_key);
}

static void remembered_ticket_does_not_vouch_for_an_altered_one(void)
{
	begin();
	struct id key = generate_token_key("key");
	for (size_t i = 0; i < TICKET_SIZE; i++) {
		check_signs(&key);
		talk.ticket[i] ^= 1;
		check_ticket_is_refused(&key);
		talk.ticket[i] ^= 1;
	}
	check_signs(&key);
	talk.ticket_size--;
	check_ticket_is_refused(&key);
}

static void remembered_ticket_gives_no_role_to_a_request_without_it(void)
{
	Craton__Fault fault;
	begin();
	struct id key = generate_token_key("key");
	struct talk officer = talk;
	CU_ASSERT_EQUAL_FATAL(talk_login(&officer, CRATON__ROLE__ROLE_SO, SO_PIN), CKR_OK);
	check_signs(&key);
	talk.ticket_size = 0;
	CU_ASSERT_EQUAL(mac_rv(&key, NULL, &fault), CKR_USER_NOT_LOGGED_IN);
	memcpy(talk.ticket, officer.ticket, TICKET_SIZE);
	talk.ticket_size = TICKET_SIZE;
	CU_ASSERT_EQUAL(mac_rv(&key, NULL, &fault), CKR_USER_NOT_LOGGED_IN);
}

static void remembered_ticket_ends_with_a_logout_on_another_connection(void)
{
	begin();
	struct id key = generate_token_key("key");
	check_signs(&key);
	log_out_everyone();
	check_ticket_is_refused(&key);
	CU_ASSERT_EQUAL_FATAL(talk_login(&talk, CRATON__ROLE__ROLE_SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(count_of("key"), 0);
	log_out_everyone();
	check_ticket_is_refused(&key);
}

static void ticket_is_refused_to_another_client(void)
{
	begin();
	struct id key = generate_token_key("key");
	connect_as("web");
	CU_ASSERT_EQUAL_FATAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, USER_PIN), CKR_OK);
	check_signs(&key);
	connect_as("mail");
	check_ticket_is_refused(&key);
}

/* The reply to a change of PIN holds a new ticket. */
static void repeated_change_of_pin_does_not_renew_an_ended_login(void)
{
	Craton__Fault fault;
	Craton__SetPin body = CRATON__SET_PIN__INIT;
	body.role = CRATON__ROLE__ROLE_USER;
	body.old_pin = body.new_pin = (ProtobufCBinaryData){ strlen(USER_PIN),
		                                             (uint8_t *)USER_PIN };
	REQUEST(SET_PIN, set_pin, body);
	begin();
	CU_ASSERT_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	log_out_everyone();
	talk.keep_request = true;
	talk_rv(&talk, &request, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_TICKET);
}

static CK_RV read_slot_info(uint32_t slot)
{
	Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;
	REQUEST(SLOT_INFO, slot_info, body);
	talk.slot = slot;
	return talk_rv(&talk, &request, NULL);
}

static void remembered_slot_does_not_open_a_hidden_one(void)
{
	begin();
	uint32_t hidden = talk.slot;
	allow_only("client:mail");
	begin();
	uint32_t visible = talk.slot;
	connect_as("web");
	CU_ASSERT_EQUAL(read_slot_info(visible), CKR_OK);
	CU_ASSERT_EQUAL(read_slot_info(hidden), CKR_SLOT_ID_INVALID);
	CU_ASSERT_EQUAL(read_slot_info(hidden), CKR_SLOT_ID_INVALID);
}

static void remembered_slot_is_hidden_once_its_list_changes(void)
{
	begin();
	struct talk administrator = talk;
	connect_as("web");
	CU_ASSERT_EQUAL(read_slot_info(talk.slot), CKR_OK);
	struct talk client = talk;
	talk = administrator;
	allow_only("client:mail");
	talk = client;
	CU_ASSERT_EQUAL(read_slot_info(talk.slot), CKR_SLOT_ID_INVALID);
}

static void slot_that_is_created_with_a_list_is_hidden_from_other_clients(void)
{
	char name[] = "client:mail", label[] = "listed", *allowed = name;
	Craton__SlotCreate body = CRATON__SLOT_CREATE__INIT;
	body.label = label;
	body.so_pin = (ProtobufCBinaryData){ strlen(SO_PIN), (uint8_t *)SO_PIN };
	body.allowed = &allowed;
	body.n_allowed = 1;
	REQUEST(SLOT_CREATE, slot_create, body);
	begin();
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_SLOT_CREATE);
	talk.ticket_size = 0;
	connect_as("web");
	CU_ASSERT_EQUAL(read_slot_info(reply->slot_create->slot), CKR_SLOT_ID_INVALID);
	connect_as("mail");
	CU_ASSERT_EQUAL(read_slot_info(reply->slot_create->slot), CKR_OK);
	reply_free(reply);
}

static void start_node(void)
{
	begin();
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: credentials", start_node, stop_node,
           SAY(remembered_ticket_does_not_sign_in_another_slot),
           SAY(remembered_ticket_does_not_vouch_for_an_altered_one),
           SAY(remembered_ticket_gives_no_role_to_a_request_without_it),
           SAY(remembered_ticket_ends_with_a_logout_on_another_connection),
           SAY(ticket_is_refused_to_another_client),
           SAY(repeated_change_of_pin_does_not_renew_an_ended_login),
           SAY(remembered_slot_does_not_open_a_hidden_one),
           SAY(remembered_slot_is_hidden_once_its_list_changes),
           SAY(slot_that_is_created_with_a_list_is_hidden_from_other_clients))
