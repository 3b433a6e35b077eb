/* The era as the directory keeps it. */
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include "store/transfer/refounding.h"

static void a_new_directory_has_no_era(void)
{
	struct world world;
	world_begin(&world);
	CU_ASSERT_EQUAL(directory_era(world.directory), 0);
	world_end(&world);
}

static void the_era_is_there_after_a_start_and_in_snapshots(void)
{
	struct world from, to;
	char path[128];
	uint64_t index;
	world_begin(&from);
	CU_ASSERT_EQUAL(world_setting(&from, SETTING_ERA, "1797926400"), OUTCOME_DONE);
	world_reopen(&from);
	CU_ASSERT_EQUAL(directory_era(from.directory), 1797926400);
	CU_ASSERT_EQUAL(
		directory_machine.snapshot(from.directory, world_path(&from, "copy", path), &index),
		ERR_OK);
	world_begin(&to);
	CU_ASSERT_EQUAL(directory_machine.restore(to.directory, path, index), ERR_OK);
	CU_ASSERT_EQUAL(directory_era(to.directory), 1797926400);
	world_end(&to);
	world_end(&from);
}

static void an_era_that_is_no_number_is_damage(void)
{
	static const char *const texts[] = { "", "x", "-1", "18446744073709551616" };
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		struct world world;
		struct complaint complaint = { "" };
		world_begin(&world);
		CU_ASSERT_EQUAL(world_setting(&world, SETTING_ERA, texts[i]), OUTCOME_DONE);
		world_close(&world);
		CU_ASSERT_EQUAL(world_open(&world, false, &complaint), ERR_DAMAGED);
		world_end(&world);
	}
}

TESTS("store: era", SAY(a_new_directory_has_no_era),
      SAY(the_era_is_there_after_a_start_and_in_snapshots), SAY(an_era_that_is_no_number_is_damage))
