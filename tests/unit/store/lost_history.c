/* A restore turns the directory back, but applications keep what the lost history gave them: slot
 * ids, tickets, indexes. */
#include "store/cluster/superseded.h"
#include "store/transfer/refounding.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"

#define NOW_US INT64_C(1797926400123456)
#define SECOND_US INT64_C(1000000)
#define DAY_US (86400 * SECOND_US)
#define USER CRATON__ROLE__ROLE_USER

static struct world lost, restored;

/* Both worlds are at the same entry, which stands for a backup. */
static void begin(void)
{
	world_begin_with_slot(&lost);
	world_begin_with_slot(&restored);
	CU_ASSERT_EQUAL(world_setting(&lost, SETTING_LEVEL, "3"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_setting(&restored, SETTING_LEVEL, "3"), OUTCOME_DONE);
}

static void end(void)
{
	world_end(&lost);
	world_end(&restored);
}

static void refound_with(struct world *world, int64_t now_us, bool ends_logins, int64_t backup_ms)
{
	struct complaint complaint = { "" };
	struct directory_place last = directory_last_place(world->directory);
	struct refounding refounding;
	Craton__Member self = CRATON__MEMBER__INIT;
	uint64_t id = 0;
	self.name = "a";
	self.address = "h:1";
	refounding_begin(&refounding, &last, now_us);
	refounding.self = &self;
	refounding.ends_logins = ends_logins;
	refounding.backup_ms = backup_ms;
	CU_ASSERT_EQUAL_FATAL(directory_refound(world->directory, &refounding, &id, &complaint),
	                      ERR_OK);
	world->index = refounding.era;
}

static void refound(struct world *world, int64_t now_us)
{
	refound_with(world, now_us, false, 0);
}

static void check_new_slots_differ(void)
{
	uint32_t ids[20];
	for (size_t i = 0; i < 20; i++)
		ids[i] = world_slot(&lost, "lost");
	for (size_t made = 0; made < 20; made++) {
		uint32_t id = world_slot(&restored, "new");
		CU_ASSERT_FATAL(id > 1 && id <= INT32_MAX);
		for (size_t i = 0; i < 20; i++)
			CU_ASSERT_NOT_EQUAL(id, ids[i]);
		CU_ASSERT_NOT_EQUAL(world_slot_record(&restored, id).user_logins,
		                    world_slot_record(&lost, ids[made]).user_logins);
	}
}

static void new_slot_has_no_id_of_a_lost_one(void)
{
	begin();
	refound(&restored, NOW_US);
	check_new_slots_differ();
	end();
}

static void two_restores_of_one_backup_give_different_ids(void)
{
	begin();
	refound(&lost, NOW_US);
	refound(&restored, NOW_US + SECOND_US);
	check_new_slots_differ();
	end();
}

static void removed_slot_of_this_era_keeps_its_id(void)
{
	begin();
	refound(&restored, NOW_US);
	uint32_t first = world_slot(&restored, "first");
	CU_ASSERT_EQUAL(world_remove(&restored, first), OUTCOME_DONE);
	world_reopen(&restored);
	CU_ASSERT_EQUAL(world_slot(&restored, "second"), first + 1);
	end();
}

/* A node of release 0.2.0 applies the same entries. */
static void restored_cluster_counts_as_before_until_the_gate_opens(void)
{
	struct world old;
	world_begin_with_slot(&old);
	CU_ASSERT_EQUAL(world_setting(&old, SETTING_LEVEL, "2"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_setting(&old, SETTING_ERA, "1797926400123456"), OUTCOME_DONE);
	world_reopen(&old);
	CU_ASSERT_EQUAL(world_slot(&old, "second"), 2);
	CU_ASSERT_EQUAL(world_init_token(&old, 1), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_slot_record(&old, 1).user_logins, 2);
	world_end(&old);
}

static void ticket_of_a_lost_init_token_fits_no_later_one(void)
{
	begin();
	refound(&restored, NOW_US);
	CU_ASSERT_EQUAL(world_init_token(&lost, 1), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_init_token(&restored, 1), OUTCOME_DONE);
	CU_ASSERT(world_slot_record(&restored, 1).so_logins > lost.index);
	CU_ASSERT(world_slot_record(&restored, 1).user_logins > lost.index);
	end();
}

static void ticket_of_a_lost_user_pin_fits_no_later_one(void)
{
	begin();
	refound(&lost, NOW_US);
	refound(&restored, NOW_US + SECOND_US);
	CU_ASSERT_EQUAL(world_pin(&lost, 1, USER, true, 0), OUTCOME_DONE);
	CU_ASSERT_EQUAL(world_pin(&restored, 1, USER, true, 0), OUTCOME_DONE);
	CU_ASSERT(world_slot_record(&restored, 1).user_logins > lost.index);
	end();
}

static void logins_outlive_a_restore_unless_it_ends_them(void)
{
	begin();
	struct slot_record before = world_slot_record(&restored, 1);
	refound(&restored, NOW_US);
	CU_ASSERT_EQUAL(world_slot_record(&restored, 1).user_logins, before.user_logins);
	uint64_t index = restored.index;
	refound_with(&restored, NOW_US + SECOND_US, true, 0);
	world_reopen(&restored);
	CU_ASSERT(world_slot_record(&restored, 1).user_logins > index);
	CU_ASSERT(world_slot_record(&restored, 1).so_logins > index);
	end();
}

static void import_all(struct directory_export *export, const struct world *to)
{
	struct complaint complaint = { "" };
	struct directory_import *import = NULL;
	const Craton__BackupRecord *record = NULL;
	CU_ASSERT_EQUAL_FATAL(directory_import_begin(to->folder, to->key,
	                                             directory_export_head(export), &import,
	                                             &complaint),
	                      ERR_OK);
	while (directory_export_next(export, &record, &complaint) == ERR_OK && record)
		CU_ASSERT_EQUAL(directory_import_add(import, record, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(directory_import_finish(import, &complaint), ERR_OK);
	directory_import_destroy(import);
}

static void backup_of_a_later_era_has_its_slots(void)
{
	begin();
	struct complaint complaint = { "" };
	struct directory_export *export = NULL;
	refound_with(&lost, NOW_US, true, 0);
	uint32_t id = world_slot(&lost, "later");
	CU_ASSERT_EQUAL(world_create(&lost, object_make(id, 1, "key", CKO_DATA, false)),
	                OUTCOME_DONE);
	world_close(&restored);
	CU_ASSERT_EQUAL_FATAL(directory_export_begin(lost.directory, &export, &complaint), ERR_OK);
	import_all(export, &restored);
	directory_export_end(export);
	CU_ASSERT_EQUAL_FATAL(world_open(&restored, false, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(world_find(&restored, id, "key", true), 1);
	end();
}

static void time_of_a_clock_that_was_ahead_does_not_outlive_a_restore(void)
{
	begin();
	struct buf value;
	restored.time_ms = (NOW_US + 200 * DAY_US) / 1000;
	CU_ASSERT_EQUAL(world_setting(&restored, "name", "value"), OUTCOME_DONE);
	refound_with(&restored, NOW_US, false, restored.time_ms);
	CU_ASSERT_EQUAL(directory_era(restored.directory), NOW_US);
	CU_ASSERT_EQUAL(directory_last_place(restored.directory).time_ms, NOW_US / 1000);
	buf_init(&value, 32);
	CU_ASSERT_EQUAL(directory_setting(restored.directory, SETTING_BACKUP, &value), ERR_OK);
	buf_add_u8(&value, 0);
	CU_ASSERT_STRING_EQUAL((const char *)value.data, "1797926400123");
	buf_finish(&value);
	end();
}

static uint64_t choose_era(uint64_t era, uint64_t index, int64_t now_us)
{
	struct refounding refounding;
	refounding_begin(&refounding, &(struct directory_place){ era, index, 0 }, now_us);
	return refounding.era;
}

static void era_of_the_future_is_followed_by_higher_ones(void)
{
	const uint64_t ahead = NOW_US + 200 * DAY_US, lost_entries = 1000000000;
	uint64_t first = choose_era(ahead, ahead + 500, NOW_US);
	CU_ASSERT(first > ahead + 500 + lost_entries);
	CU_ASSERT(choose_era(ahead, ahead + 500, NOW_US + 60 * SECOND_US) > first + 50000);
	/* an older backup, and the era that the token has */
	CU_ASSERT(choose_era(first, 500, NOW_US) > first + lost_entries);
	CU_ASSERT(choose_era(ahead, ahead + 500, 0) > ahead + 500 + lost_entries);
	CU_ASSERT(choose_era(0, 500, -7) > 500 + lost_entries);
}

static void report_era(struct world *world, uint64_t era)
{
	struct request_record record;
	Craton__Tick tick = CRATON__TICK__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_TICK;
	event.tick = &tick;
	event.later_era = era;
	CHECK_EQUAL(world_do(world, &event, &record), OUTCOME_DONE);
}

static enum outcome create_key(struct world *world, unsigned number)
{
	return world_create(world, object_make(1, number, "key", CKO_SECRET_KEY, true));
}

static uint64_t read_later_era(struct world *world)
{
	uint64_t era = 1;
	CHECK_EQUAL(directory_read_later_era(world->directory, &era), ERR_OK);
	return era;
}

static void later_era_ends_changes_until_a_recovery(void)
{
	struct request_record record;
	Craton__SlotLoggedOut logout = CRATON__SLOT_LOGGED_OUT__INIT;
	Craton__Event revocation = CRATON__EVENT__INIT;
	logout.slot = 1;
	revocation.change_case = CRATON__EVENT__CHANGE_SLOT_LOGGED_OUT;
	revocation.slot_logged_out = &logout;

	begin();
	refound(&lost, NOW_US);
	report_era(&lost, NOW_US);
	CHECK_EQUAL(create_key(&lost, 1), OUTCOME_DONE);

	report_era(&lost, NOW_US + SECOND_US);
	world_reopen(&lost);
	CHECK_EQUAL(read_later_era(&lost), NOW_US + SECOND_US);
	CHECK_EQUAL(create_key(&lost, 2), OUTCOME_SUPERSEDED);
	CHECK_EQUAL(world_destroy(&lost, 1, 1), OUTCOME_SUPERSEDED);
	CHECK_EQUAL(world_init_token(&lost, 1), OUTCOME_SUPERSEDED);
	CHECK_EQUAL(world_count(&lost), 1);
	CHECK_EQUAL(world_do(&lost, &revocation, &record), OUTCOME_DONE);
	CHECK_EQUAL(world_setting(&lost, SETTING_BACKUP, "1"), OUTCOME_DONE);

	refound(&lost, NOW_US + DAY_US);
	CHECK_EQUAL(read_later_era(&lost), 0);
	CHECK_EQUAL(create_key(&lost, 2), OUTCOME_DONE);
	end();
}

static void later_era_is_ignored_until_the_gate_opens(void)
{
	begin();
	report_era(&lost, NOW_US);
	CHECK_EQUAL(read_later_era(&lost), 0);
	CHECK_EQUAL(create_key(&lost, 1), OUTCOME_DONE);
	end();
}

TESTS("store: lost_history", SAY(later_era_ends_changes_until_a_recovery),
      SAY(later_era_is_ignored_until_the_gate_opens), SAY(new_slot_has_no_id_of_a_lost_one),
      SAY(two_restores_of_one_backup_give_different_ids),
      SAY(removed_slot_of_this_era_keeps_its_id),
      SAY(restored_cluster_counts_as_before_until_the_gate_opens),
      SAY(ticket_of_a_lost_init_token_fits_no_later_one),
      SAY(ticket_of_a_lost_user_pin_fits_no_later_one),
      SAY(logins_outlive_a_restore_unless_it_ends_them), SAY(backup_of_a_later_era_has_its_slots),
      SAY(time_of_a_clock_that_was_ahead_does_not_outlive_a_restore),
      SAY(era_of_the_future_is_followed_by_higher_ones))
