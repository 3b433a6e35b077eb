/* Root sets a slot's SO PIN, which is lost or pending. */
#include "node/propose.h"
#include "node/request/change.h"
#include "tests/support/await.h"
#include "tests/unit/node/pin_asks.h"

#define NEW_PIN "a new pin"
#define STATE_FLAGS \
	(CKF_TOKEN_INITIALIZED | CKF_USER_PIN_INITIALIZED | CKF_SO_PIN_TO_BE_CHANGED | \
	 CKF_USER_PIN_TO_BE_CHANGED)

static struct talk sender;
static Craton__Fault fault;

static void begin_as(struct identity identity)
{
	begin();
	sender = (struct talk){ .node = talk.node };
	sender.client.identity = identity;
	sender.client.may_administer = true;
	identity_text(&identity, sender.client.name);
}

static void begin_as_root(void)
{
	begin_as((struct identity){ .kind = IDENTITY_LOCAL_USER, .name = "uid:0" });
}

static CK_RV send_reset(const char *pin)
{
	Craton__SoPinResetRequest body = CRATON__SO_PIN_RESET_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.slot = talk.slot;
	body.pin = bytes(pin);
	request.body_case = CRATON__REQUEST__BODY_SO_PIN_RESET;
	request.so_pin_reset = &body;
	return talk_rv(&sender, &request, &fault);
}

static void make_pending(Craton__Role role)
{
	struct pin_record zeros = { .is_set = true };
	Craton__PinVerifier verifier = CRATON__PIN_VERIFIER__INIT;
	verifier.salt = (ProtobufCBinaryData){ sizeof zeros.salt, zeros.salt };
	verifier.mac = (ProtobufCBinaryData){ sizeof zeros.mac, zeros.mac };

	Craton__PinSet change = CRATON__PIN_SET__INIT;
	Craton__Event event = EVENT_OF(PIN_SET, pin_set, &change);
	change.slot = talk.slot;
	change.role = role;
	change.pin = &verifier;
	CHECK_EQUAL(node_propose(house.node, NULL, &event, deadline_in(PATIENCE_MS)), ERR_OK);
}

static void reset_ends_the_logins_and_lockout_of_the_so(void)
{
	begin_as_root();
	CHECK_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	struct talk guesser = talk;
	for (unsigned i = 0; i < LOGIN_FAILURES_MAX; i++)
		talk_login(&guesser, SO, "wrong");
	CHECK_EQUAL(talk_login(&guesser, SO, SO_PIN), CKR_PIN_LOCKED);
	CHECK_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);

	CHECK_EQUAL(send_reset(NEW_PIN), CKR_OK);
	CHECK_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
	CHECK_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_PIN_INCORRECT);
	CHECK_EQUAL(talk_login(&talk, SO, NEW_PIN), CKR_OK);
}

static void reset_leaves_the_user_logged_in(void)
{
	begin_as_root();
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CHECK_EQUAL(send_reset(NEW_PIN), CKR_OK);
	CHECK_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
}

static void check_refusal(struct identity identity)
{
	begin_as(identity);
	CHECK_EQUAL(send_reset(NEW_PIN), CKR_FUNCTION_FAILED);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
}

static void administrator_and_daemon_user_cannot_reset(void)
{
	check_refusal((struct identity){ .kind = IDENTITY_ADMIN, .name = "root" });
	check_refusal((struct identity){ .kind = IDENTITY_LOCAL_USER, .name = "uid:998" });
}

static void reset_refuses_short_pin_and_unknown_slot(void)
{
	begin_as_root();
	CHECK_EQUAL(send_reset("123"), CKR_PIN_LEN_RANGE);
	talk.slot++;
	CHECK_EQUAL(send_reset(NEW_PIN), CKR_SLOT_ID_INVALID);
}

static void retried_reset_does_not_undo_a_later_change(void)
{
	begin_as_root();
	sender.request = id_random();
	sender.keep_request = true;
	CHECK_EQUAL(send_reset(NEW_PIN), CKR_OK);
	CHECK_EQUAL(set_pin(SO, NEW_PIN, "a later pin"), CKR_OK);
	CHECK_EQUAL(send_reset(NEW_PIN), CKR_OK);
	CHECK_EQUAL(talk_login(&talk, SO, "a later pin"), CKR_OK);
}

static void initialise_slot(void *unused)
{
	(void)unused;
	CHECK_EQUAL(init_token(SO_PIN, "initialised"), CKR_OK);
}

static void reset_is_refused_if_the_slot_is_initialised_before_its_commit(void)
{
	begin_as_root();
	fake_before_next(initialise_slot, NULL);
	CHECK_EQUAL(send_reset(NEW_PIN), CKR_FUNCTION_FAILED);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_REFUSED);

	CHECK_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CHECK_EQUAL(send_reset(NEW_PIN), CKR_OK);
}

static void pending_pins_match_nothing_and_lock_no_client(void)
{
	begin_as_root();
	make_pending(SO);
	make_pending(USER);
	CHECK_EQUAL(pin_flags() & STATE_FLAGS, STATE_FLAGS & ~CKF_USER_PIN_INITIALIZED);
	for (unsigned i = 0; i <= LOGIN_FAILURES_MAX; i++) {
		CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_USER_PIN_NOT_INITIALIZED);
		CHECK_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_PIN_INCORRECT);
	}
	CHECK_EQUAL(set_pin(USER, "", NEW_PIN), CKR_USER_PIN_NOT_INITIALIZED);
	CHECK_EQUAL(set_pin(SO, "", NEW_PIN), CKR_PIN_INCORRECT);
	CHECK_EQUAL(init_token(NEW_PIN, "erased"), CKR_PIN_INCORRECT);

	CHECK_EQUAL(send_reset(NEW_PIN), CKR_OK);
	CHECK_EQUAL(talk_login(&talk, SO, NEW_PIN), CKR_OK);
	CHECK_EQUAL(init_pin(USER_PIN), CKR_OK);
	CHECK_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CHECK_EQUAL(pin_flags() & STATE_FLAGS, CKF_TOKEN_INITIALIZED | CKF_USER_PIN_INITIALIZED);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node SO PIN reset", NULL, tear_down, SAY(reset_ends_the_logins_and_lockout_of_the_so),
           SAY(reset_leaves_the_user_logged_in), SAY(administrator_and_daemon_user_cannot_reset),
           SAY(reset_refuses_short_pin_and_unknown_slot),
           SAY(retried_reset_does_not_undo_a_later_change),
           SAY(pending_pins_match_nothing_and_lock_no_client),
           SAY(reset_is_refused_if_the_slot_is_initialised_before_its_commit))
