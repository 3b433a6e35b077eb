/* When `craton backup follow` saves, and which backups it keeps, on a simulated clock. */
#include "tools/cli/backup/backup_plan.h"
#include "tests/check.h"

#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS BACKUP_DAY_MS
#define START_MS (20000 * DAY_MS) /* a midnight */
#define KEPT_MAX 200

/* ---- when to save */

static void backup_is_due_at_start_after_a_change_a_restore_and_midnight(void)
{
	struct backup_plan plan = backup_plan_next(
		&(Craton__BackupHead){
			.era = 5, .index = 100, .taken_ms = START_MS + 23 * HOUR_MS },
		10, 0);
	CU_ASSERT_TRUE(backup_plan_is_due(&(struct backup_plan){ .era = 0 }, 0, 0, 0));
	CU_ASSERT_FALSE(backup_plan_is_due(&plan, 5, 100, HOUR_MS - 1));
	CU_ASSERT_TRUE(backup_plan_is_due(&plan, 5, 100, HOUR_MS));
	CU_ASSERT_FALSE(backup_plan_is_due(&plan, 5, 101, 999));
	CU_ASSERT_TRUE(backup_plan_is_due(&plan, 5, 101, 1000));
	CU_ASSERT_TRUE(backup_plan_is_due(&plan, 6, 7, 1000));
}

static int64_t simulate_work_in_an_hour(int64_t work_ms, bool fails)
{
	struct backup_plan plan = { .era = 0 };
	int64_t worked_ms = 0;
	for (int64_t now_ms = 0; now_ms < HOUR_MS; now_ms += 100) {
		if (!backup_plan_is_due(&plan, 0, (uint64_t)now_ms, now_ms))
			continue;
		Craton__BackupHead saved = { .index = (uint64_t)now_ms,
			                     .taken_ms = START_MS + now_ms };
		plan = backup_plan_next(fails ? NULL : &saved, work_ms, now_ms + work_ms);
		worked_ms += work_ms;
	}
	return worked_ms;
}

static void flood_of_changes_gets_a_tenth_of_the_time(void)
{
	CHECK_EQUAL(simulate_work_in_an_hour(200, false), HOUR_MS / 10);
	CHECK_EQUAL(simulate_work_in_an_hour(20000, false), HOUR_MS / 10);
	CHECK_EQUAL(simulate_work_in_an_hour(20000, true), HOUR_MS / 10);
}

static void failed_backup_is_retried_without_a_change(void)
{
	struct backup_plan plan = backup_plan_next(NULL, 10, 0);
	CU_ASSERT_FALSE(backup_plan_is_due(&plan, 0, 0, 4999));
	CU_ASSERT_TRUE(backup_plan_is_due(&plan, 0, 0, 5000));
}

/* ---- which backups to keep */

static struct {
	struct backup_entry list[KEPT_MAX];
	size_t count;
	uint64_t era, index;
} folder;

static void save(int64_t taken_ms, int64_t wall_ms, uint64_t days)
{
	size_t kept = 0;
	CU_ASSERT_FATAL(folder.count < KEPT_MAX);
	folder.list[folder.count++] = (struct backup_entry){ .era = folder.era,
		                                             .index = ++folder.index,
		                                             .taken_ms = taken_ms };
	backup_plan_thinning(folder.list, folder.count, wall_ms, days);
	for (size_t i = 0; i < folder.count; i++)
		if (folder.list[i].is_kept)
			folder.list[kept++] = folder.list[i];
	folder.count = kept;
}

static void save_each(int64_t step_ms, int64_t from_ms, int64_t until_ms, uint64_t days)
{
	for (int64_t now_ms = from_ms; now_ms < until_ms; now_ms += step_ms)
		save(now_ms, now_ms, days);
}

static bool has_backup(int64_t taken_ms)
{
	for (size_t i = 0; i < folder.count; i++)
		if (folder.list[i].taken_ms == taken_ms)
			return true;
	return false;
}

/* One backup at each noon of 14 days. Returns the midnight after them. */
static int64_t begin_with_daily_backups(void)
{
	folder.count = folder.era = folder.index = 0;
	save_each(DAY_MS, START_MS + 12 * HOUR_MS, START_MS + 14 * DAY_MS, 14);
	return START_MS + 14 * DAY_MS;
}

static int count_daily_backups(void)
{
	int count = 0;
	for (int day = 0; day < 14; day++)
		count += has_backup(START_MS + day * DAY_MS + 12 * HOUR_MS);
	return count;
}

static void flood_of_backups_is_thinned_and_leaves_the_daily_ones(void)
{
	int64_t from_ms = begin_with_daily_backups() - 11 * HOUR_MS,
		until_ms = from_ms + 2 * HOUR_MS;
	save_each(1000, from_ms, until_ms, 14);
	CHECK_EQUAL(count_daily_backups(), 14);
	CHECK_EQUAL(folder.count, 14 + 1 + 12 + 60);
	CU_ASSERT_TRUE(has_backup(from_ms) && has_backup(until_ms - 5 * MINUTE_MS) &&
	               has_backup(until_ms - 1000));
}

static void daily_backups_end_after_their_days_or_never(void)
{
	int64_t now_ms = begin_with_daily_backups();
	save_each(HOUR_MS, now_ms, now_ms + 3 * DAY_MS, 0);
	CHECK_EQUAL(count_daily_backups(), 14);
	CHECK_EQUAL(folder.count, 14 + 2 + 24);
	save(now_ms + 3 * DAY_MS, now_ms + 3 * DAY_MS, 14);
	CHECK_EQUAL(count_daily_backups(), 10);
	CU_ASSERT_FALSE(has_backup(START_MS + 3 * DAY_MS + 12 * HOUR_MS));
}

static void backup_of_the_last_day_outlives_midnight(void)
{
	int64_t midnight_ms = begin_with_daily_backups();
	save_each(HOUR_MS, midnight_ms - HOUR_MS, midnight_ms + HOUR_MS, 1);
	CU_ASSERT_TRUE(has_backup(midnight_ms - HOUR_MS));
	CHECK_EQUAL(count_daily_backups(), 1);
}

static void wrong_clocks_remove_neither_daily_backups_nor_the_newest(void)
{
	static const int64_t errors_ms[] = { 0, 400 * DAY_MS, -400 * DAY_MS,
		                             -5 * DAY_MS - 20 * HOUR_MS };
	for (size_t node = 0; node < 4; node++) {
		for (size_t own = 0; own < 4; own++) {
			int64_t now_ms = begin_with_daily_backups() - HOUR_MS;
			for (int i = 0; i < 300; i++, now_ms += 1000) {
				save(now_ms + errors_ms[node], now_ms + errors_ms[own], 14);
				CU_ASSERT_TRUE_FATAL(has_backup(now_ms + errors_ms[node]));
			}
			CHECK_EQUAL(count_daily_backups(), 14);
		}
	}
}

static void days_of_the_future_do_not_count(void)
{
	int64_t now_ms = begin_with_daily_backups();
	for (int day = 100; day < 120; day++)
		save(now_ms + day * DAY_MS, now_ms, 14);
	CHECK_EQUAL(count_daily_backups(), 14);
}

static void last_backup_before_a_restore_is_kept(void)
{
	int64_t now_ms = begin_with_daily_backups();
	save_each(1000, now_ms, now_ms + 10000, 14);
	folder.era = 1;
	folder.index = 0;
	save_each(HOUR_MS, now_ms + 20000, now_ms + 20 * DAY_MS, 14);
	CU_ASSERT_TRUE(has_backup(now_ms + 9000));
	CU_ASSERT_FALSE(has_backup(now_ms + 8000));
}

TESTS_WITH("cli backup plan", NULL, NULL,
           SAY(backup_is_due_at_start_after_a_change_a_restore_and_midnight),
           SAY(flood_of_changes_gets_a_tenth_of_the_time),
           SAY(failed_backup_is_retried_without_a_change),
           SAY(flood_of_backups_is_thinned_and_leaves_the_daily_ones),
           SAY(daily_backups_end_after_their_days_or_never),
           SAY(wrong_clocks_remove_neither_daily_backups_nor_the_newest),
           SAY(days_of_the_future_do_not_count), SAY(backup_of_the_last_day_outlives_midnight),
           SAY(last_backup_before_a_restore_is_kept))
