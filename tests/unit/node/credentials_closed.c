/* While the version gate is closed, a change of PIN ends all logins of its slot. Only the retry of
 * that very change may come with its old ticket. */
#include "node/request/change.h"
#include "tests/unit/node/pin_asks.h"

static Craton__Fault send_init_pin(struct talk *from)
{
	Craton__Fault fault;
	Craton__InitPin body = CRATON__INIT_PIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.pin = bytes(USER_PIN);
	request.body_case = CRATON__REQUEST__BODY_INIT_PIN;
	request.init_pin = &body;
	talk_rv(from, &request, &fault);
	return fault;
}

/* Leaves `talk` with the ticket that the change has ended, and with the change's request id. */
static void change_pin_and_lose_the_reply(void)
{
	begin();
	CU_ASSERT_EQUAL_FATAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(send_init_pin(&talk), CRATON__FAULT__FAULT_NONE);
	talk.keep_request = true;
}

static void retry_does_not_make_the_old_ticket_valid_for_other_requests(void)
{
	change_pin_and_lose_the_reply();
	CU_ASSERT_EQUAL(send_init_pin(&talk), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
}

static void old_ticket_is_refused_for_a_new_change_of_pin(void)
{
	change_pin_and_lose_the_reply();
	talk.keep_request = false;
	CU_ASSERT_EQUAL(send_init_pin(&talk), CRATON__FAULT__FAULT_TICKET);
}

static void retry_is_refused_after_a_later_change_of_pin(void)
{
	change_pin_and_lose_the_reply();
	struct talk other = talk;
	other.keep_request = false;
	CU_ASSERT_EQUAL_FATAL(talk_login(&other, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(send_init_pin(&other), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(send_init_pin(&talk), CRATON__FAULT__FAULT_TICKET);
}

/* A node of the first release would stop at its event. */
static void logout_of_all_clients_is_refused(void)
{
	Craton__Fault fault;
	Craton__SlotLogout body = CRATON__SLOT_LOGOUT__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	begin();
	body.slot = talk.slot;
	request.body_case = CRATON__REQUEST__BODY_SLOT_LOGOUT;
	request.slot_logout = &body;
	talk_rv(&talk, &request, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_REFUSED);
}

static void rights_are_refused_with_the_advice_to_upgrade(void)
{
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	begin();
	body.slot = talk.slot;
	body.allowed = (char *[]){ "client:web=sign" };
	body.n_allowed = 1;
	request.body_case = BODY(SLOT_ACCESS);
	request.slot_access = &body;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL(reply->fault, CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(reply->complaint, "craton cluster upgrade"));
	reply_free(reply);
}

/* The fake opens no gate, so nothing else raises the level. The event names no slot, and changes
 * nothing. */
static void event_gets_the_level_in_the_row_of_its_request(void)
{
	Craton__SlotLogout body = CRATON__SLOT_LOGOUT__INIT;
	Craton__SlotLoggedOut change = CRATON__SLOT_LOGGED_OUT__INIT;
	Craton__Event event = EVENT_OF(SLOT_LOGGED_OUT, slot_logged_out, &change);
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply reply = CRATON__REPLY__INIT;
	struct request_record record;
	struct id key = id_random();
	begin();
	request.body_case = BODY(SLOT_LOGOUT);
	request.slot_logout = &body;
	change.slot = UINT32_MAX;
	struct context context = {
		.node = house.node, .client = &talk.client, .request = &request, .reply = &reply
	};
	change_commit(&context, &key, &event, DEADLINE_NEVER, &record);
	context_clear_fault(&context);
	CHECK_EQUAL(fake_level(), LOGINS_LEVEL);
}

static void start_node(void)
{
	fake_keep_gate_closed();
	house_keep_gate_closed();
	begin();
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: credentials_closed", start_node, stop_node,
           SAY(retry_does_not_make_the_old_ticket_valid_for_other_requests),
           SAY(old_ticket_is_refused_for_a_new_change_of_pin),
           SAY(retry_is_refused_after_a_later_change_of_pin), SAY(logout_of_all_clients_is_refused),
           SAY(rights_are_refused_with_the_advice_to_upgrade),
           SAY(event_gets_the_level_in_the_row_of_its_request))
