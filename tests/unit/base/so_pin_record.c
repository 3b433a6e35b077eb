/* The record that limits the wrong SO PINs of commands. */
#include "common/base/pin/so_pin_record.h"
#include "common/base/file.h"
#include "tests/check.h"
#include "tests/unit/raft/scratch.h"

static struct scratch scratch;
static struct path record;

static void make_folder(void)
{
	scratch_make_in_memory(&scratch);
	record = so_pin_record_locate(scratch.path, nullptr, nullptr, 0);
}

static void remove_folder(void)
{
	scratch_remove(&scratch);
}

/* Returns true if the PIN has reached the token, which then answers with `outcome`. A PIN without
 * an `origin` is a typed one. */
static bool send_pin(const char *text, const char *origin, enum pin_outcome outcome)
{
	struct complaint complaint;
	struct secret *pin = secret_create_from(text, strlen(text), origin);
	bool is_sent = so_pin_record_check(record.text, pin, &complaint) == ERR_OK;
	if (is_sent)
		so_pin_record_update(record.text, pin, outcome);
	secret_destroy(pin);
	return is_sent;
}

static void refused_pin_is_sent_once_and_its_correction_passes(void)
{
	CU_ASSERT_TRUE(send_pin("stale", "file", PIN_OUTCOME_REFUSED));
	CU_ASSERT_FALSE(send_pin("stale", "file", PIN_OUTCOME_REFUSED));
	CU_ASSERT_TRUE(send_pin("right", "file", PIN_OUTCOME_ACCEPTED));
	CU_ASSERT_FALSE(path_exists(record));
}

static void no_third_pin_is_sent_until_the_record_is_removed(void)
{
	CU_ASSERT_TRUE(send_pin("first", nullptr, PIN_OUTCOME_REFUSED));
	CU_ASSERT_TRUE(send_pin("second", "file", PIN_OUTCOME_REFUSED));
	CU_ASSERT_FALSE(send_pin("third", nullptr, PIN_OUTCOME_REFUSED));
	CU_ASSERT_FALSE(send_pin("third", "file", PIN_OUTCOME_REFUSED));

	CHECK_EQUAL(file_unlink(record.text), ERR_OK);
	CU_ASSERT_TRUE(send_pin("right", "file", PIN_OUTCOME_ACCEPTED));
}

static void vague_failure_counts_but_its_pin_is_sent_again(void)
{
	CU_ASSERT_TRUE(send_pin("right", "file", PIN_OUTCOME_UNJUDGED));
	CU_ASSERT_TRUE(send_pin("right", "file", PIN_OUTCOME_UNJUDGED));
	CU_ASSERT_FALSE(send_pin("right", "file", PIN_OUTCOME_UNJUDGED));
}

static void empty_record_of_a_node_leaves_one_attempt(void)
{
	CHECK_EQUAL(file_write(record.text, "", 0, 0600), ERR_OK);
	CU_ASSERT_TRUE(send_pin("first", "file", PIN_OUTCOME_REFUSED));
	CU_ASSERT_FALSE(send_pin("second", "file", PIN_OUTCOME_REFUSED));
}

static void pin_is_sent_if_nothing_can_be_recorded(void)
{
	record = path_join(scratch.path, "missing/record");
	CU_ASSERT_TRUE(send_pin("stale", "file", PIN_OUTCOME_REFUSED));
	CU_ASSERT_TRUE(send_pin("right", "file", PIN_OUTCOME_ACCEPTED));
}

TESTS_WITH("base: so_pin_record", make_folder, remove_folder,
           SAY(refused_pin_is_sent_once_and_its_correction_passes),
           SAY(no_third_pin_is_sent_until_the_record_is_removed),
           SAY(vague_failure_counts_but_its_pin_is_sent_again),
           SAY(empty_record_of_a_node_leaves_one_attempt),
           SAY(pin_is_sent_if_nothing_can_be_recorded))
