/* Logins and wrong PINs since the version gate is open: what ends a login, and whose count an event
 * is. */
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <string.h>

#define USER CRATON__ROLE__ROLE_USER
#define SO CRATON__ROLE__ROLE_SO

static const uint8_t alice[GUESSER_SIZE] = "alice", bob[GUESSER_SIZE] = "bob";

static void open_gate(struct world *world)
{
	CU_ASSERT_EQUAL(world_setting(world, SETTING_LEVEL, "2"), OUTCOME_DONE);
}

static enum outcome fail(struct world *world, Craton__Role role, const uint8_t *client)
{
	Craton__LoginFailed change = CRATON__LOGIN_FAILED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.role = role;
	change.client = (ProtobufCBinaryData){ client ? GUESSER_SIZE : 0,
		                               (uint8_t *)(uintptr_t)client };
	event.change_case = CRATON__EVENT__CHANGE_LOGIN_FAILED;
	event.login_failed = &change;
	return world_do(world, &event, NULL);
}

static enum outcome succeed(struct world *world, Craton__Role role, const uint8_t *client)
{
	Craton__LoginSucceeded change = CRATON__LOGIN_SUCCEEDED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.role = role;
	change.client = (ProtobufCBinaryData){ client ? GUESSER_SIZE : 0,
		                               (uint8_t *)(uintptr_t)client };
	event.change_case = CRATON__EVENT__CHANGE_LOGIN_SUCCEEDED;
	event.login_succeeded = &change;
	return world_do(world, &event, NULL);
}

static enum outcome unlock(struct world *world, uint32_t slot)
{
	Craton__SlotUnlocked change = CRATON__SLOT_UNLOCKED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = slot;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_UNLOCKED;
	event.slot_unlocked = &change;
	return world_do(world, &event, NULL);
}

static enum outcome end_logins(struct world *world, uint32_t slot)
{
	Craton__SlotLoggedOut change = CRATON__SLOT_LOGGED_OUT__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = slot;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_LOGGED_OUT;
	event.slot_logged_out = &change;
	return world_do(world, &event, NULL);
}

static struct guess_state state(struct world *world, Craton__Role role, const uint8_t *client)
{
	struct guesses guesses;
	CU_ASSERT_EQUAL_FATAL(directory_guesses(world->directory, 1, role, &guesses), ERR_OK);
	return guesses_of(&guesses, client, world->time_ms);
}

static void wrong_pins_are_counted_by_client_and_role(void)
{
	struct world world;
	world_begin_with_slot(&world);
	open_gate(&world);
	for (unsigned i = 0; i < GUESSES_FREE; i++)
		CU_ASSERT_EQUAL(fail(&world, USER, bob), OUTCOME_DONE);
	CU_ASSERT_EQUAL(succeed(&world, USER, alice), OUTCOME_DONE);
	world_reopen(&world);
	CU_ASSERT(state(&world, USER, bob).is_locked);
	CU_ASSERT(!state(&world, SO, bob).is_locked);
	CU_ASSERT(!state(&world, USER, alice).is_locked && state(&world, USER, alice).is_known);
	/* the old count is no longer used */
	CU_ASSERT_EQUAL(world_slot_record(&world, 1).user.failures, 0);
	world.time_ms += GUESS_LOCK_MS;
	CU_ASSERT(!state(&world, USER, bob).is_locked);
	world_end(&world);
}

/* The release would have refused both PINs for ever. */
static void a_slot_that_was_locked_before_the_gate_opened_can_be_used(void)
{
	struct world world;
	world_begin_with_slot(&world);
	for (unsigned i = 0; i < LOGIN_FAILURES_MAX; i++)
		fail(&world, USER, NULL);
	struct slot_record slot = world_slot_record(&world, 1);
	CU_ASSERT(PIN_LOCKED(&slot.user));
	CU_ASSERT_EQUAL(world_pin(&world, 1, USER, false, slot.generation), OUTCOME_LOCKED);
	open_gate(&world);
	CU_ASSERT(!state(&world, USER, alice).is_locked);
	CU_ASSERT_EQUAL(world_pin(&world, 1, USER, false, slot.generation), OUTCOME_DONE);
	world_end(&world);
}

/* Proposed just before the gate opened, applied after it. */
static void an_event_without_a_client_counts_as_a_strangers(void)
{
	struct world world;
	world_begin_with_slot(&world);
	open_gate(&world);
	succeed(&world, USER, alice);
	for (unsigned i = 0; i < STRANGERS_FREE; i++)
		CU_ASSERT_EQUAL(fail(&world, USER, NULL), OUTCOME_DONE);
	CU_ASSERT_EQUAL(succeed(&world, USER, NULL), OUTCOME_DONE);
	CU_ASSERT(state(&world, USER, bob).is_locked);
	CU_ASSERT(!state(&world, USER, alice).is_locked);
	CU_ASSERT_EQUAL(unlock(&world, 1), OUTCOME_DONE);
	CU_ASSERT(!state(&world, USER, bob).is_locked);
	CU_ASSERT_EQUAL(unlock(&world, 9), OUTCOME_NOT_FOUND);
	world_end(&world);
}

static void a_login_outlives_a_change_of_its_pin_but_not_one_by_the_so(void)
{
	struct world world;
	world_begin_with_slot(&world);
	world_pin(&world, 1, USER, false, 0);
	struct slot_record before = world_slot_record(&world, 1);
	/* tickets from before the gate opened stay good */
	CU_ASSERT_EQUAL(before.user_logins, before.generation);
	open_gate(&world);
	CU_ASSERT_EQUAL(world_pin(&world, 1, USER, false, before.generation), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_pin(&world, 1, SO, false, 0), OUTCOME_DONE);
	world_reopen(&world);
	struct slot_record after = world_slot_record(&world, 1);
	CU_ASSERT_EQUAL(after.generation, before.generation + 2);
	CU_ASSERT(after.user_logins == before.user_logins && after.so_logins == before.so_logins);
	fail(&world, USER, bob);
	CU_ASSERT_EQUAL(world_pin(&world, 1, USER, true, 0), OUTCOME_DONE);
	after = world_slot_record(&world, 1);
	CU_ASSERT(after.user_logins > before.user_logins && after.so_logins == before.so_logins);
	CU_ASSERT_EQUAL(state(&world, USER, bob).failures, 0);
	world_end(&world);
}

/* A ticket must never become good again. */
static void the_number_of_logins_only_grows(void)
{
	struct world world;
	world_begin_with_slot(&world);
	open_gate(&world);
	uint64_t user = 0, so = 0;
	for (int i = 0; i < 12; i++) {
		struct slot_record slot = world_slot_record(&world, 1);
		CU_ASSERT(slot.user_logins > user && slot.so_logins > so);
		user = slot.user_logins;
		so = slot.so_logins;
		world_pin(&world, 1, USER, true, 0);
		world_pin(&world, 1, SO, false, 0);
		CU_ASSERT_EQUAL(i % 3 ? end_logins(&world, 1) : world_init_token(&world, 1),
		                OUTCOME_DONE);
		world_reopen(&world);
	}
	CU_ASSERT_EQUAL(end_logins(&world, 9), OUTCOME_NOT_FOUND);
	world_end(&world);
}

static uint64_t logins_after(struct world *world, const char *const *allowed, size_t count)
{
	CU_ASSERT_EQUAL(world_access(world, 1, allowed, count), OUTCOME_DONE);
	return world_slot_record(world, 1).user_logins;
}

static void taking_access_away_ends_logins_and_giving_it_does_not(void)
{
	static const char *const names[] = { "client:a", "client:b", "client:c" };
	struct world world;
	world_begin_with_slot(&world);
	open_gate(&world);
	uint64_t logins = world_slot_record(&world, 1).user_logins;
	CU_ASSERT_EQUAL(logins_after(&world, names, 2), logins + 1); /* it was open to everyone */
	CU_ASSERT_EQUAL(logins_after(&world, names, 3), logins + 1);
	CU_ASSERT_EQUAL(logins_after(&world, names, 3), logins + 1);
	CU_ASSERT_EQUAL(logins_after(&world, names + 1, 2), logins + 2);
	CU_ASSERT_EQUAL(logins_after(&world, NULL, 0), logins + 2);
	world_end(&world);
}

static void a_snapshot_carries_counts_and_logins(void)
{
	struct world from, to;
	char path[128];
	uint64_t index;
	world_begin_with_slot(&from);
	open_gate(&from);
	world_pin(&from, 1, USER, false, 0);
	end_logins(&from, 1);
	fail(&from, USER, bob);
	CU_ASSERT_EQUAL(
		directory_machine.snapshot(from.directory, world_path(&from, "copy", path), &index),
		ERR_OK);
	world_begin(&to);
	CU_ASSERT_EQUAL(directory_machine.restore(to.directory, path, index), ERR_OK);
	CU_ASSERT_STRING_EQUAL(world_digest(&to).text, world_digest(&from).text);
	CU_ASSERT_EQUAL(state(&to, USER, bob).failures, 1);
	CU_ASSERT_EQUAL(world_slot_record(&to, 1).user_logins,
	                world_slot_record(&from, 1).user_logins);
	world_end(&to);
	world_end(&from);
}

static void unlock_frees_the_so_too(void)
{
	struct world world;
	world_begin_with_slot(&world);
	open_gate(&world);
	for (unsigned i = 0; i < GUESSES_FREE; i++)
		CU_ASSERT_EQUAL(fail(&world, SO, bob), OUTCOME_DONE);
	CU_ASSERT_TRUE(state(&world, SO, bob).is_locked);
	CU_ASSERT_EQUAL(unlock(&world, 1), OUTCOME_DONE);
	CU_ASSERT_FALSE(state(&world, SO, bob).is_locked);
	world_end(&world);
}

static enum outcome init_token(struct world *world, uint64_t generation)
{
	uint8_t salt[16] = { 0 }, mac[32] = { 0 };
	Craton__PinVerifier pin = CRATON__PIN_VERIFIER__INIT;
	Craton__TokenInitialised change = CRATON__TOKEN_INITIALISED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	pin.salt = (ProtobufCBinaryData){ sizeof salt, salt };
	pin.mac = (ProtobufCBinaryData){ sizeof mac, mac };
	change.slot = 1;
	change.so_pin = &pin;
	change.generation = generation;
	event.change_case = CRATON__EVENT__CHANGE_TOKEN_INITIALISED;
	event.token_initialised = &change;
	return world_do(world, &event, NULL);
}

static void init_token_that_was_checked_against_an_earlier_pin_is_refused(void)
{
	struct world world;
	world_begin_with_slot(&world);
	uint64_t generation = world_slot_record(&world, 1).generation;
	CU_ASSERT_EQUAL(world_pin(&world, 1, SO, false, generation), OUTCOME_DONE);
	CU_ASSERT_EQUAL(init_token(&world, generation), OUTCOME_STALE);
	CU_ASSERT_EQUAL(init_token(&world, generation + 1), OUTCOME_DONE);
	world_end(&world);
}

TESTS("store: logins", SAY(wrong_pins_are_counted_by_client_and_role),
      SAY(a_slot_that_was_locked_before_the_gate_opened_can_be_used),
      SAY(an_event_without_a_client_counts_as_a_strangers),
      SAY(a_login_outlives_a_change_of_its_pin_but_not_one_by_the_so),
      SAY(the_number_of_logins_only_grows),
      SAY(taking_access_away_ends_logins_and_giving_it_does_not),
      SAY(a_snapshot_carries_counts_and_logins), SAY(unlock_frees_the_so_too),
      SAY(init_token_that_was_checked_against_an_earlier_pin_is_refused))
