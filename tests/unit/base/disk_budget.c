/* The division of a state folder's space. */
#include "common/base/state/disk_budget.h"
#include "tests/check.h"

#define MIB (UINT64_C(1) << 20)

static void budget_does_not_change_while_the_node_fills_it(void)
{
	struct disk_usage empty = { .free = 256 * MIB };
	struct disk_usage full = { .free = 64 * MIB,
		                   .directory = 32 * MIB,
		                   .snapshot = 32 * MIB,
		                   .scratch = 64 * MIB,
		                   .logs = 64 * MIB };
	CHECK_EQUAL(disk_budget_directory(&empty), 32 * MIB);
	CHECK_EQUAL(disk_budget_directory(&full), 32 * MIB);
	CHECK_EQUAL(disk_budget_unit(&empty), 8 * MIB);
	CHECK_EQUAL(disk_budget_unit(&full), 8 * MIB);
}

static void large_disk_gives_the_directory_a_sixth(void)
{
	CHECK_EQUAL(disk_budget_directory(&(struct disk_usage){ .free = (60000 + 512) * MIB }),
	            10000 * MIB);
}

static void files_beyond_the_plan_lower_the_budget(void)
{
	CHECK_EQUAL(
		disk_budget_directory(&(struct disk_usage){ .free = 60 * MIB, .logs = 196 * MIB }),
		10 * MIB);
	CHECK_EQUAL(disk_budget_directory(&(struct disk_usage){ .free = 40 * MIB,
	                                                        .logs = 64 * MIB,
	                                                        .directory = 100 * MIB,
	                                                        .snapshot = 52 * MIB }),
	            10 * MIB);
	CHECK_EQUAL(disk_budget_directory(&(struct disk_usage){ .directory = MIB }), 0);
}

static void folder_of_unknown_space_limits_nothing(void)
{
	CHECK_EQUAL(disk_budget_measure_unit(""), DISK_UNIT_UNKNOWN);
}

TESTS("base: disk_budget", SAY(budget_does_not_change_while_the_node_fills_it),
      SAY(large_disk_gives_the_directory_a_sixth), SAY(files_beyond_the_plan_lower_the_budget),
      SAY(folder_of_unknown_space_limits_nothing))
