/* PINs and tickets as long as the version gate is closed: nodes count and answer as the first
 * release does. */
#include "tests/unit/node/pin_asks.h"
#include <string.h>

static void keep_gate_closed(void)
{
	fake_keep_gate_closed();
	house_keep_gate_closed();
}

static void the_gate_is_closed(void)
{
	begin();
	CU_ASSERT_EQUAL(directory_level(house.node->directory), LEVEL_FIRST);
}

static uint32_t failures(Craton__Role role)
{
	struct slot_record slot;
	CU_ASSERT_EQUAL_FATAL(directory_slot(house.node->directory, talk.slot, &slot), ERR_OK);
	return role == SO ? slot.so.failures : slot.user.failures;
}

static void a_wrong_pin_is_counted_and_a_right_one_clears_the_count(void)
{
	begin();
	CU_ASSERT_EQUAL(pin_flags() & (CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY |
	                               CKF_USER_PIN_LOCKED),
	                0);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(failures(USER), 1);
	CU_ASSERT_EQUAL(failures(SO), 0);
	CU_ASSERT_TRUE(pin_flags() & CKF_USER_PIN_COUNT_LOW);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(failures(USER), 0);
	CU_ASSERT_FALSE(pin_flags() & CKF_USER_PIN_COUNT_LOW);
}

static void too_many_wrong_pins_lock_it(void)
{
	begin();
	for (unsigned i = 1; i < LOGIN_FAILURES_MAX; i++)
		CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
	CU_ASSERT_TRUE(pin_flags() & CKF_USER_PIN_FINAL_TRY);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_LOCKED);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_PIN_LOCKED);
	CU_ASSERT_TRUE(pin_flags() & CKF_USER_PIN_LOCKED);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(init_pin("a new pin"), CKR_OK);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "a new pin"), CKR_OK);
}

static void without_a_majority_guesses_are_counted_here(void)
{
	begin();
	fake_majority(false);
	for (unsigned i = 1; i < LOGIN_FAILURES_MAX; i++)
		CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_LOCKED);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_PIN_LOCKED);
	CU_ASSERT_EQUAL(failures(USER), 0);
	fake_majority(true);
	fake_commit_what_was_lost();
	CU_ASSERT_EQUAL(failures(USER), LOGIN_FAILURES_MAX);
}

static void what_was_counted_late_is_counted_once(void)
{
	begin();
	fake_majority(false);
	for (unsigned i = 0; i < 6; i++)
		CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
	fake_majority(true);
	fake_commit_what_was_lost();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT); /* 7, not 13 */
	CU_ASSERT_EQUAL(failures(USER), 7);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
}

static void a_new_pin_makes_older_tickets_void_but_not_its_makers(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	struct talk other = talk;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, "the next pin"), CKR_OK);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	talk = other;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "the next pin"), CKR_OK);
}

/* The answer was lost; the ticket that comes with the retry is the one that the change made
 * void. */
static void a_retried_change_of_pin_is_the_same_change(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	struct talk before = talk;
	talk.request = before.request = id_random();
	talk.keep_request = before.keep_request = true;
	CU_ASSERT_EQUAL(init_pin("new user pin"), CKR_OK);
	talk = before;
	CU_ASSERT_EQUAL(init_pin("new user pin"), CKR_OK);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	talk.keep_request = false;
	CU_ASSERT_EQUAL(init_pin("newer user pin"), CKR_OK);
	talk = before;
	/* void for good: something else came between */
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
}

static void label_of_another_slot_is_refused(void)
{
	begin();
	CU_ASSERT_EQUAL(init_token(SO_PIN, "payments"), CKR_OK);
	CU_ASSERT_EQUAL(init_token(SO_PIN, "payments"), CKR_OK);
	begin();
	/* only the SO learns that the label is taken */
	CU_ASSERT_EQUAL(init_token("wrong", "payments"), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(init_token(SO_PIN, "payments"), CKR_ARGUMENTS_BAD);
	CU_ASSERT_EQUAL(init_token(SO_PIN, "payments "), CKR_ARGUMENTS_BAD);
	CU_ASSERT_TRUE(pin_flags() & CKF_USER_PIN_INITIALIZED);
	talk_create_slot(&talk, "payments");
	CU_ASSERT_EQUAL(init_token(SO_PIN, "payments"), CKR_OK);
}

static void what_needs_the_gate_says_so(void)
{
	Craton__SlotUnlock body = CRATON__SLOT_UNLOCK__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	begin();
	body.slot = talk.slot;
	request.body_case = CRATON__REQUEST__BODY_SLOT_UNLOCK;
	request.slot_unlock = &body;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL(reply->fault, CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(reply->complaint, "craton cluster upgrade"));
	reply_free(reply);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node login, gate closed", keep_gate_closed, tear_down, SAY(the_gate_is_closed),
           SAY(a_wrong_pin_is_counted_and_a_right_one_clears_the_count),
           SAY(too_many_wrong_pins_lock_it), SAY(without_a_majority_guesses_are_counted_here),
           SAY(what_was_counted_late_is_counted_once),
           SAY(a_new_pin_makes_older_tickets_void_but_not_its_makers),
           SAY(a_retried_change_of_pin_is_the_same_change), SAY(label_of_another_slot_is_refused),
           SAY(what_needs_the_gate_says_so))
