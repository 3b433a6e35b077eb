/* How wrong PINs are counted by client, in virtual time. */
#include "store/slot/guesses.h"
#include "tests/check.h"
#include <stdio.h>
#include <string.h>

#define NOW 1800000000000ll
#define SECOND 1000ll
#define HOUR (3600 * SECOND)

static const uint8_t alice[GUESSER_SIZE] = "alice", bob[GUESSER_SIZE] = "bob";

static const uint8_t *client(unsigned number)
{
	static uint8_t name[GUESSER_SIZE];
	memset(name, 0, sizeof name);
	memcpy(name, &number, sizeof number);
	name[GUESSER_SIZE - 1] = 1;
	return name;
}

static void fail(struct guesses *guesses, const uint8_t *who, unsigned times, int64_t now_ms)
{
	while (times--)
		guesses_fail(guesses, who, now_ms);
}

/* Guesses as fast as the lock allows; how many fit into the time. */
static unsigned guess_for(struct guesses *guesses, const uint8_t *who, int64_t from_ms, int64_t ms)
{
	unsigned count = 0;
	for (int64_t now_ms = from_ms; now_ms < from_ms + ms; now_ms += SECOND)
		while (!guesses_of(guesses, who, now_ms).is_locked) {
			guesses_fail(guesses, who, now_ms);
			count++;
		}
	return count;
}

static void a_client_has_some_wrong_pins_and_is_warned_before_the_last(void)
{
	struct guesses guesses = { .count = 0 };
	for (unsigned i = 0; i < GUESSES_FREE; i++) {
		struct guess_state state = guesses_of(&guesses, alice, NOW);
		CU_ASSERT_EQUAL(state.failures, i);
		CU_ASSERT(!state.is_locked);
		CU_ASSERT_EQUAL(state.is_final, i + 1 == GUESSES_FREE);
		guesses_fail(&guesses, alice, NOW);
	}
	CU_ASSERT(guesses_of(&guesses, alice, NOW).is_locked);
	CU_ASSERT(!guesses_of(&guesses, alice, NOW).is_final);
	CU_ASSERT(!guesses_of(&guesses, bob, NOW).is_locked);
	CU_ASSERT_EQUAL(guesses_of(&guesses, bob, NOW).failures, 0);
}

static void a_lock_expires_and_the_next_is_twice_as_long(void)
{
	struct guesses guesses = { .count = 0 };
	int64_t now_ms = NOW, lock_ms = GUESS_LOCK_MS;
	fail(&guesses, alice, GUESSES_FREE, now_ms);
	for (int i = 0; i < 15; i++) {
		CU_ASSERT(guesses_of(&guesses, alice, now_ms + lock_ms - 1).is_locked);
		now_ms += lock_ms;
		CU_ASSERT(!guesses_of(&guesses, alice, now_ms).is_locked);
		CU_ASSERT(guesses_of(&guesses, alice, now_ms).is_final);
		guesses_fail(&guesses, alice, now_ms);
		lock_ms = lock_ms * 2 < GUESS_LOCK_MS_MAX ? lock_ms * 2 : GUESS_LOCK_MS_MAX;
	}
	CU_ASSERT_EQUAL(lock_ms, HOUR);
}

static void a_login_clears_the_clients_own_count_only(void)
{
	struct guesses guesses = { .count = 0 };
	fail(&guesses, alice, 3, NOW);
	fail(&guesses, bob, 5, NOW);
	guesses_login(&guesses, alice, NOW);
	CU_ASSERT_EQUAL(guesses_of(&guesses, alice, NOW).failures, 0);
	CU_ASSERT_EQUAL(guesses_of(&guesses, bob, NOW).failures, 5);
	CU_ASSERT(!guesses_of(&guesses, alice, NOW).needs_login);
	CU_ASSERT(guesses_of(&guesses, bob, NOW).needs_login);
	CU_ASSERT(guesses_of(&guesses, alice, NOW + 2 * GUESSES_LOGIN_AGE_MS).needs_login);
}

/* Nodes that were cut off, or asked at the same moment, have let them pass: the client waits for
 * each of them. */
static void wrong_pins_of_one_moment_cost_as_much_as_one_after_the_other(void)
{
	struct guesses at_once = { .count = 0 };
	guesses_login(&at_once, alice, NOW);
	fail(&at_once, alice, GUESSES_FREE + 3, NOW);
	int64_t sum_ms = GUESS_LOCK_MS * (1 + 2 + 4 + 8);
	CU_ASSERT(guesses_of(&at_once, alice, NOW + sum_ms - 1).is_locked);
	CU_ASSERT(!guesses_of(&at_once, alice, NOW + sum_ms).is_locked);
}

static void guessing_under_many_names_is_slow_too(void)
{
	struct guesses guesses = { .count = 0 };
	unsigned count = 0, day = 24;
	guesses_login(&guesses, alice, NOW);
	for (unsigned hour = 0; hour < day; hour++)
		for (unsigned i = 0; i < 1000; i++)
			count += guess_for(&guesses, client(hour * 1000 + i), NOW + hour * HOUR,
			                   SECOND);
	CU_ASSERT(count <= STRANGERS_FREE + day * HOUR / STRANGERS_MS);
	CU_ASSERT(guesses_of(&guesses, bob, NOW + (day - 1) * HOUR).is_locked);
	/* it has logged in before */
	CU_ASSERT(!guesses_of(&guesses, alice, NOW + (day - 1) * HOUR).is_locked);
	CU_ASSERT(!guesses_of(&guesses, bob, NOW + day * HOUR + STRANGERS_MS).is_locked);
}

static void one_name_alone_shuts_out_no_new_client(void)
{
	struct guesses guesses = { .count = 0 };
	unsigned count = guess_for(&guesses, bob, NOW, 72 * HOUR);
	CU_ASSERT(count > GUESSES_FREE && count < 100);
	CU_ASSERT(!guesses_of(&guesses, alice, NOW + 72 * HOUR).is_locked);
}

/* Neither by failing under other names nor by anything that only strangers do. */
static void a_locked_client_is_not_forgotten_for_others(void)
{
	struct guesses guesses = { .count = 0 };
	fail(&guesses, bob, GUESSES_FREE, NOW);
	for (unsigned i = 0; i < 10 * GUESSERS_STRANGE_MAX; i++)
		fail(&guesses, client(i), 1 + i % (GUESSES_FREE - 1), NOW);
	CU_ASSERT_EQUAL(guesses_of(&guesses, bob, NOW).failures, GUESSES_FREE);
	for (unsigned i = 0; i < 10 * GUESSERS_KNOWN_MAX; i++)
		guesses_login(&guesses, client(i), NOW + i);
	CU_ASSERT_EQUAL(guesses_of(&guesses, bob, NOW).failures, GUESSES_FREE);
	CU_ASSERT(guesses.count <= GUESSERS_KNOWN_MAX + GUESSERS_STRANGE_MAX);
	CU_ASSERT(guesses_of(&guesses, client(10 * GUESSERS_KNOWN_MAX - 1), NOW).is_known);
	CU_ASSERT(!guesses_of(&guesses, client(0), NOW).is_known); /* its login is the oldest */
}

static void unlocking_frees_every_client_and_keeps_who_is_known(void)
{
	struct guesses guesses = { .count = 0 };
	guesses_login(&guesses, alice, NOW);
	fail(&guesses, alice, GUESSES_FREE, NOW);
	for (unsigned i = 0; i < 100; i++)
		fail(&guesses, client(i), 2, NOW);
	CU_ASSERT(guesses_worst(&guesses, NOW).is_locked);
	guesses_unlock(&guesses);
	CU_ASSERT(!guesses_worst(&guesses, NOW).is_locked);
	CU_ASSERT_EQUAL(guesses_worst(&guesses, NOW).failures, 0);
	CU_ASSERT(guesses_of(&guesses, alice, NOW).is_known);
	CU_ASSERT(!guesses_of(&guesses, bob, NOW).is_locked);
}

/* A leader whose clock was a year ahead has locked it. */
static void a_lock_set_by_a_wrong_clock_is_ignored_after_correction(void)
{
	struct guesses guesses = { .count = 0 };
	fail(&guesses, bob, 60, NOW + 365 * 24 * HOUR);
	CU_ASSERT(!guesses_of(&guesses, bob, NOW).is_locked);
	guesses_fail(&guesses, bob, NOW);
	CU_ASSERT(guesses_of(&guesses, bob, NOW).is_locked);
	CU_ASSERT(!guesses_of(&guesses, bob, NOW + HOUR).is_locked);
}

static void bytes_give_the_same_again(void)
{
	struct guesses before = { .count = 0 }, after;
	struct buf packed, again;
	for (unsigned i = 0; i < 1000; i++) {
		guesses_fail(&before, client(i), NOW + i);
		if (i % 2)
			guesses_login(&before, client(i), NOW + i);
	}
	buf_init(&packed, 64u << 10); /* what a setting may have */
	CU_ASSERT_EQUAL(guesses_pack(&before, &packed), ERR_OK);
	CU_ASSERT_EQUAL(guesses_unpack(&(struct bytes){ packed.data, packed.size }, &after),
	                ERR_OK);
	buf_init(&again, 64u << 10);
	CU_ASSERT_EQUAL(guesses_pack(&after, &again), ERR_OK);
	CU_ASSERT(after.count == before.count && again.size == packed.size &&
	          memcmp(again.data, packed.data, packed.size) == 0);
	CU_ASSERT_EQUAL(guesses_unpack(&(struct bytes){ packed.data, packed.size - 1 }, &after),
	                ERR_DAMAGED);
	CU_ASSERT_EQUAL(guesses_unpack(&(struct bytes){ NULL, 0 }, &after), ERR_OK);
	CU_ASSERT_EQUAL(after.count, 0);
	buf_finish(&again);
	buf_finish(&packed);
}

static void clients_that_differ_in_one_byte_have_separate_counts(void)
{
	struct guesses guesses = { .count = 0 };
	fail(&guesses, alice, 1, NOW);
	for (size_t i = 0; i < GUESSER_SIZE; i++) {
		uint8_t other[GUESSER_SIZE];
		memcpy(other, alice, sizeof other);
		other[i] ^= 1;
		CU_ASSERT_EQUAL(guesses_of(&guesses, other, NOW).failures, 0);
	}
	CU_ASSERT_EQUAL(guesses_of(&guesses, alice, NOW).failures, 1);
}

TESTS("store: guesses", SAY(a_client_has_some_wrong_pins_and_is_warned_before_the_last),
      SAY(a_lock_expires_and_the_next_is_twice_as_long),
      SAY(a_login_clears_the_clients_own_count_only),
      SAY(wrong_pins_of_one_moment_cost_as_much_as_one_after_the_other),
      SAY(guessing_under_many_names_is_slow_too), SAY(one_name_alone_shuts_out_no_new_client),
      SAY(a_locked_client_is_not_forgotten_for_others),
      SAY(unlocking_frees_every_client_and_keeps_who_is_known),
      SAY(a_lock_set_by_a_wrong_clock_is_ignored_after_correction), SAY(bytes_give_the_same_again),
      SAY(clients_that_differ_in_one_byte_have_separate_counts))
