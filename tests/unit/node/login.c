/* PINs and tickets of a virtual slot: what a wrong one costs, and how long a right one is good. */
#include "common/base/clock.h"
#include "node/login/guess.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/pin_asks.h"
#include <string.h>

/* The same slot, as another client sees it. */
static struct talk as(const char *name)
{
	struct talk other = { .node = talk.node, .slot = talk.slot };
	other.client.identity.kind = IDENTITY_CLIENT;
	snprintf(other.client.identity.name, sizeof other.client.identity.name, "%s", name);
	return other;
}

static uint32_t failures(Craton__Role role)
{
	struct guess_state state;
	CU_ASSERT_EQUAL_FATAL(
		guess_state(house.node, &talk.client.identity, talk.slot, role, &state), ERR_OK);
	return state.failures;
}

static void guess_wrong(struct talk *who, Craton__Role role, unsigned times)
{
	while (times--)
		CU_ASSERT_EQUAL(talk_login(who, role, "wrong"),
		                times ? CKR_PIN_INCORRECT : CKR_PIN_LOCKED);
}

static void a_label_is_printable_and_short(void)
{
	begin();
	CU_ASSERT_EQUAL(init_token(SO_PIN, "\x1b[2J"), CKR_ARGUMENTS_BAD);
	CU_ASSERT_EQUAL(init_token(SO_PIN, "a label of thirty-three bytes see"), CKR_ARGUMENTS_BAD);
	CU_ASSERT_EQUAL(init_token(SO_PIN, "a label of thirty-two bytes, see"), CKR_OK);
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

static void each_role_has_its_pin(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, SO_PIN), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, USER_PIN), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(talk_login(&talk, (Craton__Role)7, USER_PIN), CKR_USER_TYPE_INVALID);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, ""), CKR_PIN_INCORRECT);
}

static void a_lock_expires(void)
{
	begin();
	CU_ASSERT_EQUAL(pin_flags() & LOW_FINAL_LOCKED, 0);
	for (unsigned i = 1; i < GUESSES_FREE; i++) {
		CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
		CU_ASSERT_EQUAL(pin_flags() & LOW_FINAL_LOCKED,
		                i + 1 < GUESSES_FREE
		                        ? CKF_USER_PIN_COUNT_LOW
		                        : CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY);
	}
	guess_wrong(&talk, USER, 1);
	for (int i = 0; i < 3; i++) /* which makes it no longer */
		CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_PIN_LOCKED);
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, "a new pin"), CKR_PIN_LOCKED);
	CU_ASSERT_EQUAL(pin_flags() & LOW_FINAL_LOCKED,
	                CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_LOCKED);
	stepped_clock_advance(GUESS_LOCK_MS);
	CU_ASSERT_EQUAL(pin_flags() & LOW_FINAL_LOCKED,
	                CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(pin_flags() & LOW_FINAL_LOCKED, 0);
}

static void a_client_locks_no_other_and_no_other_clears_its_count(void)
{
	begin();
	struct talk busy = as("busy"), guesser = as("guesser");
	for (unsigned i = 0; i < GUESSES_FREE; i++) {
		CU_ASSERT_EQUAL(talk_login(&busy, USER, USER_PIN), CKR_OK);
		CU_ASSERT_EQUAL(talk_login(&guesser, USER, "wrong"),
		                i + 1 < GUESSES_FREE ? CKR_PIN_INCORRECT : CKR_PIN_LOCKED);
	}
	guess_wrong(&guesser, SO, GUESSES_FREE);
	CU_ASSERT_EQUAL(talk_login(&guesser, USER, USER_PIN), CKR_PIN_LOCKED);
	CU_ASSERT_EQUAL(talk_login(&busy, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(talk_login(&busy, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(pin_flags() & LOW_FINAL_LOCKED, 0);
}

static CK_RV slot_command(Craton__Request__BodyCase kind)
{
	Craton__SlotUnlock unlock = CRATON__SLOT_UNLOCK__INIT;
	Craton__SlotLogout logout = CRATON__SLOT_LOGOUT__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	struct talk admin = { .node = talk.node };
	admin.client.identity.kind = IDENTITY_ADMIN;
	admin.client.may_administer = true;
	unlock.slot = logout.slot = talk.slot;
	request.body_case = kind;
	if (kind == CRATON__REQUEST__BODY_SLOT_UNLOCK)
		request.slot_unlock = &unlock;
	else
		request.slot_logout = &logout;
	return talk_rv(&admin, &request, NULL);
}

static void guessing_under_many_names_stops_strangers_alone(void)
{
	char name[16];
	begin();
	struct talk known = as("known"), stranger = as("stranger");
	CU_ASSERT_EQUAL(talk_login(&known, USER, USER_PIN), CKR_OK);
	for (unsigned i = 0; i < STRANGERS_FREE; i++) {
		snprintf(name, sizeof name, "name-%u", i);
		struct talk one = as(name);
		talk_login(&one, USER, "wrong");
	}
	CU_ASSERT_EQUAL(talk_login(&stranger, USER, USER_PIN), CKR_PIN_LOCKED);
	CU_ASSERT_EQUAL(talk_login(&known, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(slot_command(CRATON__REQUEST__BODY_SLOT_UNLOCK), CKR_OK);
	CU_ASSERT_EQUAL(talk_login(&stranger, USER, USER_PIN), CKR_OK);
}

static void whatever_shows_a_pin_counts(void)
{
	begin();
	for (unsigned i = 0; i < GUESSES_FREE; i++) {
		CK_RV wanted = i + 1 < GUESSES_FREE ? CKR_PIN_INCORRECT : CKR_PIN_LOCKED;
		CU_ASSERT_EQUAL(i % 2 ? set_pin(SO, "wrong", "a new pin")
		                      : init_token("wrong", "again"),
		                wanted);
	}
	CU_ASSERT_EQUAL(init_token(SO_PIN, "again"), CKR_PIN_LOCKED);
	CU_ASSERT_EQUAL(slot_command(CRATON__REQUEST__BODY_SLOT_UNLOCK), CKR_OK);
	CU_ASSERT_EQUAL(init_token(SO_PIN, "again"), CKR_OK);
}

static void a_client_unlocks_nothing_itself(void)
{
	Craton__SlotUnlock body = CRATON__SLOT_UNLOCK__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Fault fault;
	begin();
	struct talk guesser = as("guesser");
	guess_wrong(&guesser, USER, GUESSES_FREE);
	body.slot = talk.slot;
	request.body_case = CRATON__REQUEST__BODY_SLOT_UNLOCK;
	request.slot_unlock = &body;
	talk_rv(&guesser, &request, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_EQUAL(talk_login(&guesser, USER, USER_PIN), CKR_PIN_LOCKED);
}

static void the_so_unlocks_by_setting_a_new_pin(void)
{
	begin();
	guess_wrong(&talk, USER, GUESSES_FREE);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(init_pin("a new pin"), CKR_OK);
	CU_ASSERT_EQUAL(pin_flags() & LOW_FINAL_LOCKED, 0);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "a new pin"), CKR_OK);
}

static Craton__Fault login_fault(struct talk *who, const char *pin)
{
	Craton__Login body = CRATON__LOGIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Fault fault;
	body.role = USER;
	body.pin = bytes(pin);
	request.body_case = CRATON__REQUEST__BODY_LOGIN;
	request.login = &body;
	talk_rv(who, &request, &fault);
	return fault;
}

/* Otherwise each node that is cut off would let as many pass as the whole cluster. */
static void without_a_majority_one_wrong_pin_passes(void)
{
	begin();
	struct talk known = as("known"), other = as("other"), stranger = as("stranger"),
		    second = as("second");
	CU_ASSERT_EQUAL(talk_login(&known, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(talk_login(&other, USER, USER_PIN), CKR_OK);
	fake_majority(false);
	CU_ASSERT_EQUAL(talk_login(&known, USER, "wrong"), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(login_fault(&known, "wrong too"), CRATON__FAULT__FAULT_NO_MAJORITY);
	CU_ASSERT_EQUAL(login_fault(&known, USER_PIN), CRATON__FAULT__FAULT_NO_MAJORITY);
	CU_ASSERT_EQUAL(talk_login(&other, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(talk_login(&stranger, USER, "wrong"), CKR_PIN_INCORRECT);
	/* for these it is one for all */
	CU_ASSERT_EQUAL(login_fault(&second, "wrong"), CRATON__FAULT__FAULT_NO_MAJORITY);
	fake_majority(true);
	talk.client.identity = known.client.identity;
	CU_ASSERT_EQUAL(talk_login(&known, USER, "wrong"), CKR_PIN_INCORRECT);
	fake_commit_what_was_lost();
	CU_ASSERT_EQUAL(failures(USER), 2); /* the first one, once, and this */
	CU_ASSERT_EQUAL(talk_login(&known, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(talk_login(&second, USER, USER_PIN), CKR_OK);
}

/* Otherwise whoever names all guesses alike could guess for ever. */
static void one_request_id_is_no_shelter_for_many_guesses(void)
{
	char guess[16];
	begin();
	talk.request = id_random();
	talk.keep_request = true;
	for (unsigned i = 1; i <= 3; i++) {
		snprintf(guess, sizeof guess, "guess %u", i);
		CU_ASSERT_EQUAL(talk_login(&talk, USER, guess), CKR_PIN_INCORRECT);
		/* sent twice, guessed once */
		CU_ASSERT_EQUAL(talk_login(&talk, USER, guess), CKR_PIN_INCORRECT);
		CU_ASSERT_EQUAL(failures(USER), i);
	}
}

/* A slot's PINs are tried one at a time, so one who waits for ever must not make the others
 * wait. */
static void a_patient_guesser_holds_nobody_up(void)
{
	Craton__Login body = CRATON__LOGIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	begin();
	fake_majority(false);
	body.role = USER;
	body.pin = bytes("wrong");
	request.body_case = CRATON__REQUEST__BODY_LOGIN;
	request.login = &body;
	request.timeout_ms = 600000;
	CU_ASSERT_EQUAL(talk_rv(&talk, &request, NULL), CKR_PIN_INCORRECT);
	CU_ASSERT(deadline_left(fake_deadline()) <= 5000);
	fake_majority(true);
	fake_commit_what_was_lost();
}

static void right_pin_clears_the_count_while_contact_lapses(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
	fake_contact(false);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	fake_contact(true);
	CU_ASSERT_EQUAL(failures(USER), 0);
}

static void only_the_first_login_waits_for_a_lost_majority(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
	fake_majority(false);
	unsigned before = fake_proposals();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(fake_proposals(), before + 1);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(fake_proposals(), before + 1);
	fake_majority(true);
}

static void a_right_pin_needs_no_majority(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
	fake_majority(false);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	fake_majority(true);
}

static uint64_t read_pin_generation(void)
{
	Craton__SlotInfoRequest body = CRATON__SLOT_INFO_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_SLOT_INFO;
	request.slot_info = &body;
	Craton__Reply *reply = talk_ask(&talk, &request);
	uint64_t generation = reply->body_case == CRATON__REPLY__BODY_SLOT_INFO
	                              ? reply->slot_info->pin_generation
	                              : 0;
	reply_free(reply);
	return generation;
}

static void pin_generation_changes_with_the_pin_and_not_with_logins(void)
{
	begin();
	uint64_t first = read_pin_generation();
	CU_ASSERT_NOT_EQUAL(first, 0);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "wrong"), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(read_pin_generation(), first);
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, "the next pin"), CKR_OK);
	CU_ASSERT_NOT_EQUAL(read_pin_generation(), first);
}

static void a_login_outlives_a_change_of_pin(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	struct talk other = talk;
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, "the next pin"), CKR_OK);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	talk = other;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(set_pin(SO, SO_PIN, "the next so pin"), CKR_OK);
	talk = other;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
}

static void the_so_ends_the_users_logins_with_a_new_pin(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	struct talk user = talk;
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	struct talk so = talk;
	CU_ASSERT_EQUAL(init_pin("new user pin"), CKR_OK);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	talk = so; /* as before the answer */
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	talk = user;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
}

/* Also for a request that is sent again: a change of PIN gives a new ticket only to who is still
 * logged in. */
static void an_administrator_ends_all_logins(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	struct talk so = talk;
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	talk.request = id_random();
	talk.keep_request = true;
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, "the next pin"), CKR_OK);
	CU_ASSERT_EQUAL(slot_command(CRATON__REQUEST__BODY_SLOT_LOGOUT), CKR_OK);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
	Craton__SetPin body = CRATON__SET_PIN__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Fault fault;
	body.role = USER;
	body.old_pin = bytes(USER_PIN);
	body.new_pin = bytes("the next pin");
	request.body_case = CRATON__REQUEST__BODY_SET_PIN;
	request.set_pin = &body;
	talk_rv(&talk, &request, &fault);
	CU_ASSERT_EQUAL(fault, CRATON__FAULT__FAULT_TICKET);
	talk = so;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, "the next pin"), CKR_OK);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
}

static void a_pins_length_has_bounds(void)
{
	char longest[257];
	begin();
	memset(longest, 'p', sizeof longest);
	longest[256] = '\0';
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, "abc"), CKR_PIN_LEN_RANGE);
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, longest), CKR_PIN_LEN_RANGE);
	longest[255] = '\0';
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, longest), CKR_OK);
	CU_ASSERT_EQUAL(set_pin(USER, "wrong", USER_PIN), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(failures(USER), 1);
}

static void only_the_so_initialises_the_users_pin(void)
{
	begin();
	CU_ASSERT_EQUAL(init_pin("some pin"), CKR_USER_NOT_LOGGED_IN);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(init_pin("some pin"), CKR_USER_NOT_LOGGED_IN);
}

static void initialising_the_token_needs_the_so_pin_and_forgets_the_user(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	struct talk user = talk;
	talk.ticket_size = 0;
	CU_ASSERT_EQUAL(init_token("wrong so pin", "again"), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(failures(SO), 1);
	CU_ASSERT_EQUAL(init_token(SO_PIN, "initialised"), CKR_OK);
	CU_ASSERT_TRUE(pin_flags() & CKF_TOKEN_INITIALIZED);
	CU_ASSERT_FALSE(pin_flags() & CKF_USER_PIN_INITIALIZED);
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_USER_PIN_NOT_INITIALIZED);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	talk = user;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
}

struct pins {
	Craton__Role role;
	const char *before, *after;
};

static void change_meanwhile(void *context)
{
	const struct pins *pins = context;
	struct id request = talk.request;
	talk.request = id_random();
	CU_ASSERT_EQUAL(set_pin(pins->role, pins->before, pins->after), CKR_OK);
	talk.request = request;
}

static CK_RV init_token_while_a_pin_is_changed(struct pins *pins)
{
	talk.request = id_random();
	talk.keep_request = true;
	fake_before_next(change_meanwhile, pins);
	CK_RV rv = init_token(SO_PIN, "raced");
	CU_ASSERT_EQUAL(init_token(SO_PIN, "raced"), rv); /* a retry of the same */
	talk.keep_request = false;
	return rv;
}

/* It was right when the token was asked, but what it would have set is the old PIN. */
static void an_so_pin_that_is_replaced_meanwhile_initialises_nothing(void)
{
	struct pins pins = { SO, SO_PIN, "the new so pin" };
	begin();
	CU_ASSERT_EQUAL(init_token_while_a_pin_is_changed(&pins), CKR_PIN_INCORRECT);
	CU_ASSERT_TRUE(pin_flags() & CKF_USER_PIN_INITIALIZED);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, "the new so pin"), CKR_OK);
}

static void the_users_may_be_changed_meanwhile(void)
{
	struct pins pins = { USER, USER_PIN, "new user pin" };
	begin();
	CU_ASSERT_EQUAL(init_token_while_a_pin_is_changed(&pins), CKR_OK);
	CU_ASSERT_FALSE(pin_flags() & CKF_USER_PIN_INITIALIZED);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
}

static void a_ticket_of_one_slot_is_no_use_in_another(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	struct talk other = talk;
	begin();
	memcpy(talk.ticket, other.ticket, TICKET_SIZE);
	talk.ticket_size = TICKET_SIZE;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
}

static void a_slot_that_is_not_there_has_no_login(void)
{
	begin();
	talk.slot = 4711;
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_SLOT_ID_INVALID);
}

static void token_without_a_user_pin_is_initialised_only_with_the_so_pin(void)
{
	begin();
	CU_ASSERT_EQUAL(init_token(SO_PIN, "no user"), CKR_OK);
	CU_ASSERT_EQUAL(init_token("another pin", "taken"), CKR_PIN_INCORRECT);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
}

static void ticket_from_a_change_of_pin_has_the_role_of_the_login(void)
{
	begin();
	CU_ASSERT_EQUAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(set_pin(USER, USER_PIN, "a new pin"), CKR_OK);
	CU_ASSERT_EQUAL(init_pin("set by the user"), CKR_USER_NOT_LOGGED_IN);
	CU_ASSERT_EQUAL(talk_login(&talk, SO, SO_PIN), CKR_OK);
	CU_ASSERT_EQUAL(set_pin(USER, "a new pin", USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(init_pin("set by the SO"), CKR_OK);
	CU_ASSERT_EQUAL(init_pin("set once more"), CKR_OK);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node login", NULL, tear_down, SAY(a_label_is_printable_and_short),
           SAY(label_of_another_slot_is_refused), SAY(each_role_has_its_pin), SAY(a_lock_expires),
           SAY(a_client_locks_no_other_and_no_other_clears_its_count),
           SAY(guessing_under_many_names_stops_strangers_alone), SAY(whatever_shows_a_pin_counts),
           SAY(a_client_unlocks_nothing_itself), SAY(the_so_unlocks_by_setting_a_new_pin),
           SAY(without_a_majority_one_wrong_pin_passes),
           SAY(one_request_id_is_no_shelter_for_many_guesses),
           SAY(a_patient_guesser_holds_nobody_up),
           SAY(right_pin_clears_the_count_while_contact_lapses),
           SAY(only_the_first_login_waits_for_a_lost_majority), SAY(a_right_pin_needs_no_majority),
           SAY(a_login_outlives_a_change_of_pin), SAY(the_so_ends_the_users_logins_with_a_new_pin),
           SAY(an_administrator_ends_all_logins), SAY(a_pins_length_has_bounds),
           SAY(only_the_so_initialises_the_users_pin),
           SAY(initialising_the_token_needs_the_so_pin_and_forgets_the_user),
           SAY(an_so_pin_that_is_replaced_meanwhile_initialises_nothing),
           SAY(the_users_may_be_changed_meanwhile), SAY(a_ticket_of_one_slot_is_no_use_in_another),
           SAY(a_slot_that_is_not_there_has_no_login),
           SAY(pin_generation_changes_with_the_pin_and_not_with_logins),
           SAY(token_without_a_user_pin_is_initialised_only_with_the_so_pin),
           SAY(ticket_from_a_change_of_pin_has_the_role_of_the_login))
