#include "common/base/log/reminder.h"
#include "tests/check.h"
#include "tests/support/stepped_clock.h"

static void a_condition_is_logged_when_it_begins_and_not_at_every_look(void)
{
	struct reminder reminder = { 0 };
	CU_ASSERT_TRUE(reminder_is_due(&reminder, "no address"));
	CU_ASSERT_FALSE(reminder_is_due(&reminder, "no address"));
	/* reasons that take turns are not logged each time */
	CU_ASSERT_FALSE(reminder_is_due(&reminder, "no name"));
	reminder_reset(&reminder);
	CU_ASSERT_TRUE(reminder_is_due(&reminder, "no address"));
}

static void a_condition_that_lasts_is_logged_again(void)
{
	struct reminder reminder = { 0 };
	CU_ASSERT_TRUE(reminder_is_due(&reminder, "no address"));
	stepped_clock_advance(11000);
	CU_ASSERT_FALSE(reminder_is_due(&reminder, "no address"));
	CU_ASSERT_TRUE(reminder_is_due(&reminder, "no name"));
	stepped_clock_advance(601000);
	CU_ASSERT_TRUE(reminder_is_due(&reminder, "no name"));
}

TESTS("base/log/reminder", SAY(a_condition_is_logged_when_it_begins_and_not_at_every_look),
      SAY(a_condition_that_lasts_is_logged_again))
