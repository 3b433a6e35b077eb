/* An administrator changes the PINs of a virtual slot. */
#include "node/login/guess.h"
#include "tests/unit/node/pin_asks.h"

#define NEW_PIN "a new pin"

static struct talk admin;

static void begin_as_admin(void)
{
	begin();
	admin = (struct talk){ .node = talk.node, .slot = talk.slot };
	admin.client.identity = (struct identity){ .kind = IDENTITY_ADMIN, .name = "root" };
	admin.client.may_administer = true;
}

static CK_RV send_change(Craton__Role role, Craton__Role shown_role, const char *pin,
                         const char *new_pin)
{
	Craton__SlotPin body = CRATON__SLOT_PIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.role = role;
	body.shown_role = shown_role;
	body.pin = bytes(pin);
	body.new_pin = bytes(new_pin);
	request.body_case = CRATON__REQUEST__BODY_SLOT_PIN;
	request.slot_pin = &body;
	Craton__Reply *reply = talk_ask(&admin, &request);
	CK_RV rv = reply->fault ? CKR_FUNCTION_FAILED : reply->rv;
	CHECK_EQUAL(reply->body_case,
	            rv == CKR_OK ? CRATON__REPLY__BODY_SLOT_PIN : CRATON__REPLY__BODY__NOT_SET);
	if (rv == CKR_OK)
		CHECK_EQUAL(reply->slot_pin->has_ended_logins, role != shown_role && *new_pin);
	reply_free(reply);
	return rv;
}

static uint32_t count_failures(Craton__Role role)
{
	struct guess_state state;
	CU_ASSERT_EQUAL_FATAL(
		guess_state(house.node, &admin.client.identity, admin.slot, role, &state), ERR_OK);
	return state.failures;
}

static void old_pin_changes_its_own_role_and_ends_no_login(void)
{
	begin_as_admin();
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CHECK_EQUAL(send_change(USER, USER, USER_PIN, NEW_PIN), CKR_OK);
	CHECK_EQUAL(send_change(SO, SO, SO_PIN, "a new so pin"), CKR_OK);
	CHECK_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_PIN_INCORRECT);
	CHECK_EQUAL(talk_login(&talk, USER, NEW_PIN), CKR_OK);
	CHECK_EQUAL(talk_login(&talk, SO, "a new so pin"), CKR_OK);
}

static void so_pin_resets_the_user_pin_and_ends_its_logins(void)
{
	begin_as_admin();
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CHECK_EQUAL(send_change(USER, SO, SO_PIN, NEW_PIN), CKR_OK);
	CHECK_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
	CHECK_EQUAL(talk_login(&talk, USER, NEW_PIN), CKR_OK);
}

static void user_pin_does_not_change_the_so_pin(void)
{
	begin_as_admin();
	CHECK_EQUAL(send_change(SO, USER, USER_PIN, NEW_PIN), CKR_USER_TYPE_INVALID);
	CHECK_EQUAL(
		send_change(CRATON__ROLE__ROLE_NONE, CRATON__ROLE__ROLE_NONE, USER_PIN, NEW_PIN),
		CKR_USER_TYPE_INVALID);
	CHECK_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
}

static void wrong_pins_change_nothing_and_lock_the_administrator(void)
{
	begin_as_admin();
	CHECK_EQUAL(send_change(USER, SO, USER_PIN, NEW_PIN), CKR_PIN_INCORRECT);
	CHECK_EQUAL(count_failures(SO), 1);
	for (unsigned i = 1; i < LOGIN_FAILURES_MAX; i++)
		CHECK_EQUAL(send_change(USER, USER, "", i % 2 ? NEW_PIN : ""), CKR_PIN_INCORRECT);
	CHECK_EQUAL(send_change(USER, USER, "wrong", NEW_PIN), CKR_PIN_LOCKED);
	CHECK_EQUAL(send_change(USER, USER, USER_PIN, NEW_PIN), CKR_PIN_LOCKED);
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
}

static void verification_changes_nothing_and_opens_no_slot(void)
{
	begin_as_admin();
	CHECK_EQUAL(send_change(USER, USER, USER_PIN, ""), CKR_OK);
	CHECK_EQUAL(send_change(USER, USER, USER_PIN, "abc"), CKR_PIN_LEN_RANGE);
	CHECK_EQUAL(talk_login(&admin, USER, USER_PIN), CKR_SLOT_ID_INVALID);
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	admin.slot = 9999;
	CHECK_EQUAL(send_change(USER, USER, USER_PIN, NEW_PIN), CKR_SLOT_ID_INVALID);
}

static void retried_change_succeeds_once_and_is_no_wrong_pin(void)
{
	begin_as_admin();
	admin.request = id_random();
	admin.keep_request = true;
	CHECK_EQUAL(send_change(USER, USER, USER_PIN, NEW_PIN), CKR_OK);
	CHECK_EQUAL(set_pin(USER, NEW_PIN, "a later pin"), CKR_OK);
	CHECK_EQUAL(send_change(USER, USER, USER_PIN, NEW_PIN), CKR_OK);
	CHECK_EQUAL(count_failures(USER), 0);
	CHECK_EQUAL(talk_login(&talk, USER, "a later pin"), CKR_OK);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node slot pin", NULL, tear_down, SAY(old_pin_changes_its_own_role_and_ends_no_login),
           SAY(so_pin_resets_the_user_pin_and_ends_its_logins),
           SAY(user_pin_does_not_change_the_so_pin),
           SAY(wrong_pins_change_nothing_and_lock_the_administrator),
           SAY(verification_changes_nothing_and_opens_no_slot),
           SAY(retried_change_succeeds_once_and_is_no_wrong_pin))
