/* The version gate as the directory keeps it. */
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <sqlite3.h>
#include <string.h>

static void a_new_directory_is_of_the_first_level(void)
{
	struct world world;
	world_begin(&world);
	CU_ASSERT_EQUAL(directory_level(world.directory), LEVEL_FIRST);
	world_end(&world);
}

static void an_opened_gate_stays_open(void)
{
	struct world world;
	world_begin_with_slot(&world);
	CU_ASSERT_EQUAL(world_setting(&world, SETTING_LEVEL, "2"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(directory_level(world.directory), 2);
	CU_ASSERT_EQUAL(world_setting(&world, SETTING_LEVEL, "1"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(directory_level(world.directory), 2);
	world_reopen(&world);
	CU_ASSERT_EQUAL(directory_level(world.directory), 2);
	world_end(&world);
}

static void the_level_becomes_visible_with_its_batch(void)
{
	struct world world;
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	uint8_t two[] = "2";
	char name[] = SETTING_LEVEL;
	change.name = name;
	change.value = (ProtobufCBinaryData){ 1, two };
	event.level = LEVEL_KNOWN;
	event.change_case = CRATON__EVENT__CHANGE_SETTING_CHANGED;
	event.setting_changed = &change;
	world_begin(&world);
	world_apply(&world, &event, NULL);
	CU_ASSERT_EQUAL(directory_level(world.directory), LEVEL_FIRST);
	world_flush(&world);
	CU_ASSERT_EQUAL(directory_level(world.directory), 2);
	world_end(&world);
}

static void a_level_that_is_no_number_changes_nothing(void)
{
	static const char *const texts[] = { "",   "0",           "two",        "2 ", " 2",
		                             "-2", "99999999999", "4294967296", "99" };
	struct world world;
	world_begin(&world);
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		CU_ASSERT_EQUAL(world_setting(&world, SETTING_LEVEL, texts[i]), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(directory_level(world.directory), LEVEL_FIRST);
	world_end(&world);
}

/* An older program must not take a snapshot with tables that it does not know, and a newer one's is
 * no damage. */
static void a_snapshot_carries_the_level(void)
{
	struct world from, to;
	char path[128];
	uint64_t index;
	world_begin(&from);
	CU_ASSERT_EQUAL(world_setting(&from, SETTING_LEVEL, "2"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(
		directory_machine.snapshot(from.directory, world_path(&from, "copy", path), &index),
		ERR_OK);
	world_begin(&to);
	CU_ASSERT_EQUAL(directory_machine.restore(to.directory, path, index), ERR_OK);
	CU_ASSERT_EQUAL(directory_level(to.directory), 2);
	world_end(&to);
	world_end(&from);
}

static void change_file(struct world *world, const char *sql)
{
	char path[128];
	sqlite3 *db = NULL;
	CU_ASSERT_EQUAL(sqlite3_open(world_path(world, "directory.db", path), &db), SQLITE_OK);
	CU_ASSERT_EQUAL(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(db);
}

static void a_newer_programs_directory_is_refused_but_not_damaged(void)
{
	struct world world;
	struct complaint complaint = { "" };
	world_begin(&world);
	world_close(&world);
	change_file(
		&world,
		"PRAGMA user_version = 99; INSERT INTO settings VALUES ('level', x'3939', x'00')");
	CU_ASSERT_EQUAL(world_open(&world, false, &complaint), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "newer"));
	change_file(&world, "PRAGMA user_version = 1; DELETE FROM settings WHERE name = 'level'");
	CU_ASSERT_EQUAL(world_open(&world, false, &complaint), ERR_OK);
	world_end(&world);
}

TESTS("store: level", SAY(a_new_directory_is_of_the_first_level), SAY(an_opened_gate_stays_open),
      SAY(the_level_becomes_visible_with_its_batch), SAY(a_level_that_is_no_number_changes_nothing),
      SAY(a_snapshot_carries_the_level), SAY(a_newer_programs_directory_is_refused_but_not_damaged))
