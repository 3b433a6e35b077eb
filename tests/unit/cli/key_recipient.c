/* A key in escrow remembers its recipient, on a slot in memory. */
#include "common/cryptoki/key/key_period.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"

#define TIMER "key rotate --due --require majority "

/* The stored key, after its extractable original and the recipient's key for each encryption. */
static constexpr CK_OBJECT_HANDLE FIRST_VERSION = 4;

/* The key "legal" is due, and in escrow for the file "recipient" in the folder "first". */
static void begin_with_due_key(void)
{
	begin_case();
	runner_write_recipient("other", 2);
	runner_check("key create legal --escrow recipient --folder first --rotate-after 1s", 0, "");

	uint8_t schedule[KEY_SCHEDULE_SIZE];
	key_schedule_encode(&(struct key_schedule){ .period_s = 1, .is_due = true }, schedule);
	fake_slot_set(FIRST_VERSION, CKA_CRATON_SCHEDULE, schedule, sizeof schedule);
	set_flag(FIRST_VERSION, CKA_CRATON_HAS_PERIOD, CK_TRUE);
	fake_slot_back_up();
}

static void begin_with_key_of_release_6(void)
{
	begin_with_due_key();
	fake_slot_set(FIRST_VERSION, FAKE_UNWRAPS_WITH(CKA_ID), nullptr, 0);
}

/* A refused command has neither made a version nor wrapped a key. */
static void check_refused(const char *words)
{
	size_t count = fake_slot->count;
	CHECK_EQUAL(runner_run(words), 1);
	CHECK_EQUAL(fake_slot->count, count);
}

static void check_rotated(const char *words)
{
	size_t count = fake_slot_count_stored();
	runner_check(words, 0, "");
	CHECK_EQUAL(fake_slot_count_stored(), count + 1);
}

static void timer_escrows_a_key_only_for_its_own_recipient(void)
{
	begin_with_due_key();
	check_refused(TIMER "--escrow other --folder nightly");
	check_refused(TIMER "--escrow other --folder nightly --yes legal");
	check_refused(TIMER "--escrow other --folder nightly --force legal");
	check_rotated(TIMER "--escrow recipient --folder nightly");
}

static void recipient_changes_only_by_force(void)
{
	begin_with_due_key();
	check_refused("key rotate legal --escrow other --folder second --yes");
	check_rotated("key rotate legal --escrow other --folder second --force");

	check_refused("key rotate legal --escrow recipient --folder first");
	check_rotated("key rotate legal --escrow other --folder third");
}

static void key_of_release_6_shows_its_recipient_by_its_file(void)
{
	begin_with_key_of_release_6();
	check_refused(TIMER "--escrow other --folder first");
	check_refused("key rotate legal --escrow other --folder first");
	check_rotated(TIMER "--escrow recipient --folder first");
}

static void key_of_release_6_without_its_file_needs_force_once(void)
{
	begin_with_key_of_release_6();
	check_refused(TIMER "--escrow recipient --folder nightly");
	check_refused(TIMER "--escrow other --folder nightly legal");
	check_refused("key rotate legal --escrow other --folder nightly --yes");
	CHECK_EQUAL(runner_run(TIMER "--escrow recipient --folder nightly --force"), 2);
	check_rotated(TIMER "--escrow recipient --folder nightly --force legal");
	check_refused("key rotate legal --escrow other --folder second");
}

static void timer_fails_while_a_due_key_waits(void)
{
	begin_with_due_key();
	fake_slot->objects[FIRST_VERSION].backup_state = CK_CRATON_BACKUP_LACKS;
	check_refused(TIMER "--escrow recipient");
}

TESTS_WITH("cli: key recipient", nullptr, end_case,
           SAY(timer_escrows_a_key_only_for_its_own_recipient),
           SAY(recipient_changes_only_by_force),
           SAY(key_of_release_6_shows_its_recipient_by_its_file),
           SAY(key_of_release_6_without_its_file_needs_force_once),
           SAY(timer_fails_while_a_due_key_waits))
