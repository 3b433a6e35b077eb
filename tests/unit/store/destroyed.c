/* The grace period as events are applied. Reopening a directory checks its digest and its search
 * rows. */
#include "common/base/array.h"
#include "store/audit.h"
#include "store/object/destroyed_private.h"
#include "store/object/history.h"
#include "store/read/walk.h"
#include "store/slot/slot_access.h"
#include "store/cluster/cluster_setting.h"
#include "store/transfer/refounding.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MINUTE_MS INT64_C(60000)
#define YEAR_MS (365 * QUANTITY_DAY_MS)

static struct world world;

/* Readers compare with the wall clock, so the log starts at it. */
static void begin_with_period(const char *period)
{
	world_begin_with_slot(&world);
	world.time_ms = clock_wall_ms();
	world_setting(&world, SETTING_LEVEL, "3");
	world_setting(&world, "keep-destroyed", period);
}

static void end_checked(void)
{
	world_reopen(&world);
	world_end(&world);
}

static void create_objects(unsigned first, unsigned count, const char *label)
{
	for (unsigned i = first; i < first + count; i++)
		CHECK_EQUAL(world_create(&world, object_make(1, i, label, CKO_SECRET_KEY, true)),
		            OUTCOME_DONE);
}

/* These three return the number under which it is kept. */
static uint64_t destroy_object(unsigned number)
{
	CHECK_EQUAL(world_destroy(&world, 1, number), OUTCOME_DONE);
	return world.index;
}

static uint64_t remove_slot(void)
{
	CHECK_EQUAL(world_remove(&world, 1), OUTCOME_DONE);
	return world.index;
}

static uint64_t initialise_slot(void)
{
	CHECK_EQUAL(world_init_token(&world, 1), OUTCOME_DONE);
	return world.index;
}

static enum outcome send_undelete_for(uint32_t slot, uint64_t *numbers, size_t count, bool is_slot,
                                      const char *label)
{
	Craton__Undelete change = CRATON__UNDELETE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = slot;
	change.numbers = numbers;
	change.n_numbers = count;
	change.is_slot = is_slot;
	change.label = (char *)(uintptr_t)label;
	event.change_case = CRATON__EVENT__CHANGE_UNDELETE;
	event.undelete = &change;
	return world_do(&world, &event, NULL);
}

static enum outcome send_undelete(uint64_t *numbers, size_t count, bool is_slot, const char *label)
{
	return send_undelete_for(1, numbers, count, is_slot, label);
}

static enum outcome undelete_object(uint64_t number)
{
	return send_undelete(&number, 1, false, "");
}

static enum outcome undelete_slot(uint64_t number)
{
	return send_undelete(&number, 1, true, "");
}

static void send_purge(uint32_t slot, uint64_t first, uint64_t last, bool ends_longer_period)
{
	Craton__Purge change = CRATON__PURGE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = slot;
	change.first = first;
	change.last = last;
	change.ends_longer_period = ends_longer_period;
	event.change_case = CRATON__EVENT__CHANGE_PURGE;
	event.purge = &change;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
}

static void tick_after(int64_t step_ms)
{
	Craton__Tick tick = CRATON__TICK__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_TICK;
	event.tick = &tick;
	world.time_ms += step_ms;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
}

static void pass_minutes(unsigned count)
{
	for (unsigned passed = 0; passed < count; passed += 5)
		tick_after(5 * MINUTE_MS);
}

static void set_quota(uint64_t objects_max)
{
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.sets_objects_max = true;
	change.objects_max = objects_max;
	event.change_case = CRATON__EVENT__CHANGE_SLOT_SET;
	event.slot_set = &change;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
}

static Craton__GraceStatus read_status(void)
{
	Craton__GraceStatus status;
	CHECK_EQUAL(directory_grace_status(world.directory, &status), ERR_OK);
	return status;
}

static enum err count_visit(void *context, const Craton__Destroyed *destroyed)
{
	(void)destroyed;
	++*(unsigned *)context;
	return ERR_OK;
}

static unsigned count_listed_objects(uint64_t after)
{
	unsigned count = 0;
	CHECK_EQUAL(directory_destroyed_objects(world.directory, 1, after, count_visit, &count),
	            ERR_OK);
	return count;
}

static enum err read_object(unsigned number)
{
	Craton__Object *object;
	struct id id = id_of(number);
	enum err err = directory_object(world.directory, 1, &id, &object, NULL);
	if (object)
		craton__object__free_unpacked(object, NULL);
	return err;
}

/* ---- objects */

static void destroyed_objects_vanish_and_come_back_together_with_their_history(void)
{
	struct packed_history before, after;
	struct id id = id_of(1);
	begin_with_period("1h");
	create_objects(1, 2, "pair");
	CHECK_EQUAL(history_read(world.directory, 1, &id, &before), ERR_OK);
	uint64_t numbers[3] = { destroy_object(1) };
	numbers[1] = destroy_object(2);
	numbers[2] = numbers[0];
	CHECK_EQUAL(read_object(1), ERR_NOT_FOUND);
	CHECK_EQUAL(count_listed_objects(0), 2);
	CHECK_EQUAL(count_listed_objects(numbers[0]), 1);
	world_reopen(&world);
	CHECK_EQUAL(send_undelete(numbers, 3, false, ""), OUTCOME_CONFLICT);
	CHECK_EQUAL(world_find(&world, 1, "pair", true), 0);
	CHECK_EQUAL(send_undelete(numbers, 2, false, ""), OUTCOME_DONE);
	CHECK_EQUAL(world_find(&world, 1, "pair", true), 2);
	CHECK_EQUAL(history_read(world.directory, 1, &id, &after), ERR_OK);
	CHECK_EQUAL(after.size, before.size);
	CHECK_EQUAL(memcmp(after.data, before.data, before.size), 0);
	CHECK_EQUAL(undelete_object(numbers[0]), OUTCOME_NOT_FOUND);
	end_checked();
}

static void repeated_destroy_request_does_not_destroy_an_undeleted_object(void)
{
	Craton__ObjectDestroyed change = CRATON__OBJECT_DESTROYED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	struct id id = id_of(1), request = id_random();
	begin_with_period("1h");
	create_objects(1, 1, "key");
	change.slot = 1;
	change.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_DESTROYED;
	event.object_destroyed = &change;
	world_ask(&world, &event, &request, NULL);
	CHECK_EQUAL(undelete_object(world.index), OUTCOME_DONE);
	CHECK_EQUAL(world_ask(&world, &event, &request, NULL), OUTCOME_DONE);
	CHECK_EQUAL(read_object(1), ERR_OK);
	world_end(&world);
}

static void kept_objects_count_towards_the_quota_until_they_are_purged_or_expire(void)
{
	begin_with_period("20m");
	create_objects(1, 3, "key");
	uint64_t first = destroy_object(1);
	set_quota(3);
	destroy_object(2);
	initialise_slot();
	CHECK_EQUAL(world_create(&world, object_make(1, 4, "key", CKO_DATA, false)),
	            OUTCOME_OVER_QUOTA);
	send_purge(2, 0, UINT64_MAX, false);
	send_purge(1, first, first, false);
	CHECK_EQUAL(world_slot_record(&world, 1).usage.objects, 2);
	pass_minutes(25);
	CHECK_EQUAL(world_slot_record(&world, 1).usage.objects, 0);
	CHECK_EQUAL(world_slot_record(&world, 1).usage.bytes, 0);
	end_checked();
}

/* ---- time */

static void wrong_clocks_advance_the_period_by_one_step_for_each_leap(void)
{
	begin_with_period("1h");
	create_objects(1, 2, "key");
	uint64_t first = destroy_object(1), second = destroy_object(2);
	tick_after(YEAR_MS);
	tick_after(-2 * YEAR_MS);
	tick_after(YEAR_MS);
	world_reopen(&world);
	pass_minutes(35);
	CHECK_EQUAL(undelete_object(first), OUTCOME_DONE);
	world.time_ms += 6 * MINUTE_MS;
	CHECK_EQUAL(undelete_object(second), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(count_listed_objects(0), 0);
	tick_after(0);
	CHECK_EQUAL(read_status().objects, 0);
	end_checked();
}

static void shorter_period_takes_effect_after_the_earlier_one(void)
{
	begin_with_period("1h");
	create_objects(1, 2, "key");
	world_setting(&world, "keep-destroyed", "1s");
	tick_after(MINUTE_MS);
	world_setting(&world, "keep-destroyed", "off");
	CHECK_EQUAL(read_status().period_ms, 60 * MINUTE_MS);
	CHECK_EQUAL(read_status().next_period_ms, 0);
	pass_minutes(55);
	uint64_t kept = destroy_object(1);
	pass_minutes(10);
	CHECK_EQUAL(read_status().period_ms, 0);
	CHECK_EQUAL(undelete_object(destroy_object(2)), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(undelete_object(kept), OUTCOME_DONE);
	end_checked();
}

static void purge_of_the_cluster_lets_a_shorter_period_take_effect(void)
{
	begin_with_period("3650d");
	world_setting(&world, "keep-destroyed", "1h");
	send_purge(0, 0, UINT64_MAX, false);
	CHECK_EQUAL(read_status().period_ms, 3650 * QUANTITY_DAY_MS);
	send_purge(0, 0, UINT64_MAX, true);
	CHECK_EQUAL(read_status().period_ms, 60 * MINUTE_MS);
	world_end(&world);
}

/* Returns the period of an existing cluster after the version gate has opened. */
static uint64_t open_gate_with(const char *chosen, uint64_t objects_max)
{
	world_begin_with_slot(&world);
	world_setting(&world, SETTING_CLUSTER, "0123456789abcdef");
	world_setting(&world, SETTING_LEVEL, "6");
	if (chosen)
		world_setting(&world, "keep-destroyed", chosen);
	set_quota(objects_max);

	world_setting(&world, SETTING_LEVEL, "7");
	uint64_t period_ms = read_status().period_ms;
	end_checked();
	return period_ms;
}

static void gate_switches_the_period_on_unless_the_owner_has_chosen_or_set_a_quota(void)
{
	CHECK_EQUAL(open_gate_with(nullptr, 0), 7 * QUANTITY_DAY_MS);
	CHECK_EQUAL(open_gate_with(nullptr, 100), 0);
	CHECK_EQUAL(open_gate_with("off", 0), 0);
	CHECK_EQUAL(open_gate_with("1h", 0), 60 * MINUTE_MS);
}

static void shorter_period_takes_effect_at_once_only_in_an_empty_cluster(void)
{
	begin_with_period("7d");
	world_setting(&world, "keep-destroyed", "2h");
	world_setting(&world, SETTING_LEVEL, "7");
	CHECK_EQUAL(read_status().period_ms, 120 * MINUTE_MS);
	world_setting(&world, "keep-destroyed", "1h");
	CHECK_EQUAL(read_status().period_ms, 60 * MINUTE_MS);

	create_objects(1, 1, "key");
	world_setting(&world, "keep-destroyed", "1m");
	CHECK_EQUAL(read_status().period_ms, 60 * MINUTE_MS);
	destroy_object(1);
	world_setting(&world, "keep-destroyed", "off");
	CHECK_EQUAL(read_status().period_ms, 60 * MINUTE_MS);
	end_checked();
}

/* ---- slots */

static void removed_slot_is_closed_to_events_and_comes_back_with_its_logins_ended(void)
{
	static const char *const allowed[] = { "client:app=sign" };
	struct slot_access access;
	begin_with_period("1h");
	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, "4"), OUTCOME_DONE);
	world_access(&world, 1, allowed, 1);
	create_objects(1, 1, "key");
	uint64_t version = world.index;
	struct slot_record before = world_slot_record(&world, 1);
	uint64_t number = remove_slot();
	CHECK_EQUAL(world_count(&world), 0);
	CHECK_EQUAL(read_object(1), ERR_NOT_FOUND);
	CHECK_EQUAL(world_destroy(&world, 1, 1), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(
		world_update(&world, object_make(1, 1, "changed", CKO_SECRET_KEY, true), version),
		OUTCOME_NOT_FOUND);
	CHECK_EQUAL(world_slot(&world, "craton"), 2);
	CHECK_EQUAL(undelete_slot(number), OUTCOME_CONFLICT);
	CHECK_EQUAL(send_undelete(&number, 1, true, "again"), OUTCOME_DONE);
	struct slot_record after = world_slot_record(&world, 1);
	CU_ASSERT_STRING_EQUAL(after.label, "again");
	CU_ASSERT_STRING_EQUAL(after.serial, before.serial);
	CU_ASSERT_TRUE(after.user.is_set && after.user_logins > before.user_logins &&
	               after.so_logins > before.so_logins);
	CHECK_EQUAL(directory_slot_access(world.directory, 1, &access), ERR_OK);
	CHECK_EQUAL(slot_access_get_rights(&access, "client:app"), RIGHTS_SIGN);
	slot_access_finish(&access);
	CHECK_EQUAL(world_find(&world, 1, "key", true), 1);
	end_checked();
}

static void new_owner_of_a_slot_gets_no_key_of_the_old_one(void)
{
	begin_with_period("1h");
	create_objects(1, 3, "old");
	uint64_t old_key = destroy_object(1), old_life = initialise_slot();
	create_objects(4, 1, "new");
	CHECK_EQUAL(count_listed_objects(0), 0);
	CHECK_EQUAL(undelete_object(old_key), OUTCOME_STALE);
	CHECK_EQUAL(undelete_slot(old_life), OUTCOME_STALE);
	CHECK_EQUAL(world_find(&world, 1, NULL, true), 1);
	uint64_t new_life = remove_slot();
	CHECK_EQUAL(undelete_slot(old_life), OUTCOME_DONE);
	CHECK_EQUAL(undelete_object(old_key), OUTCOME_DONE);
	world_reopen(&world);
	CHECK_EQUAL(world_find(&world, 1, "old", true), 3);
	CHECK_EQUAL(world_find(&world, 1, NULL, true), 3);
	remove_slot();
	CHECK_EQUAL(undelete_slot(new_life), OUTCOME_DONE);
	CHECK_EQUAL(world_find(&world, 1, "new", true), 1);
	CHECK_EQUAL(world_count(&world), 1);
	end_checked();
}

static void empty_slot_is_not_kept_when_it_is_initialised(void)
{
	begin_with_period("1h");
	initialise_slot();
	CHECK_EQUAL(read_status().slots, 0);
	create_objects(1, 1, "key");
	destroy_object(1);
	initialise_slot();
	CHECK_EQUAL(read_status().slots, 1);
	world_end(&world);
}

static void large_slot_is_purged_in_bounded_steps_that_ticks_complete(void)
{
	begin_with_period("1h");
	create_objects(1, DESTROYED_PRUNE_MAX + 3, "key");
	uint64_t number = remove_slot();
	send_purge(1, 0, UINT64_MAX, false);
	CHECK_EQUAL(read_status().objects, 3);
	CHECK_EQUAL(undelete_slot(number), OUTCOME_NOT_FOUND);
	tick_after(0);
	CHECK_EQUAL(read_status().slots, 0);
	CHECK_EQUAL(world_count(&world), 0);
	end_checked();
}

/* ---- backups and damage */

typedef void destroyed_edit(Craton__Destroyed *destroyed);

static enum err import_record(struct directory_import *import, const Craton__BackupRecord *record,
                              destroyed_edit *edit)
{
	Craton__BackupRecord edited = *record;
	Craton__Destroyed *destroyed;
	uint8_t packed[2000];
	if (edit && record->content_case == CRATON__BACKUP_RECORD__CONTENT_DESTROYED) {
		CU_ASSERT_EQUAL_FATAL(backup_unpack_destroyed(record, &destroyed), ERR_OK);
		edit(destroyed);
		edited.destroyed =
			(ProtobufCBinaryData){ craton__destroyed__pack(destroyed, packed), packed };
		craton__destroyed__free_unpacked(destroyed, NULL);
	}
	return directory_import_add(import, &edited, &(struct complaint){ "" });
}

static enum err copy_directory(const char *folder, destroyed_edit *edit)
{
	struct complaint complaint = { "" };
	struct directory_export *export;
	struct directory_import *import;
	const Craton__BackupRecord *record;
	CU_ASSERT_EQUAL_FATAL(directory_export_begin(world.directory, &export, &complaint), ERR_OK);
	enum err err = directory_import_begin(folder, world.key, directory_export_head(export),
	                                      &import, &complaint);
	while (err == ERR_OK &&
	       (err = directory_export_next(export, &record, &complaint)) == ERR_OK && record)
		err = import_record(import, record, edit);
	if (err == ERR_OK)
		err = directory_import_finish(import, &complaint);
	directory_import_destroy(import);
	directory_export_end(export);
	return err;
}

static void move_to_next_slot(Craton__Destroyed *destroyed)
{
	destroyed->slot++;
}

static void shelve_in_own_slot(Craton__Destroyed *destroyed)
{
	destroyed->shelf = destroyed->object ? 0 : destroyed->slot;
}

static void begin_new_era(void)
{
	Craton__Member self = CRATON__MEMBER__INIT;
	struct refounding refounding;
	struct directory_place last = directory_last_place(world.directory);
	uint64_t id;
	self.name = "a";
	self.address = "a:1";
	refounding_begin(&refounding, &last, world.time_ms * 1000);
	refounding.self = &self;
	CHECK_EQUAL(directory_refound(world.directory, &refounding, &id, &(struct complaint){ "" }),
	            ERR_OK);
	world.index = refounding.era;

	/* The member confirms all destructions in advance, so that none is held. */
	world_setting(&world, setting_name_member(SETTING_CONFIRMED, id).text,
	              "4000000000000000000");
}

static void restore_of_an_old_backup_gives_all_that_is_kept_a_whole_period(void)
{
	char folder[sizeof world.folder];
	begin_with_period("1h");
	create_objects(1, 3, "key");
	uint64_t key = destroy_object(1), life = initialise_slot();
	pass_minutes(55);
	snprintf(folder, sizeof folder, "%.50s-XXXXXX", world.folder);
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	CHECK_EQUAL(copy_directory(folder, move_to_next_slot), ERR_MALFORMED);
	CHECK_EQUAL(copy_directory(folder, shelve_in_own_slot), ERR_MALFORMED);
	CHECK_EQUAL(copy_directory(folder, NULL), ERR_OK);
	world_close(&world);
	folder_remove(world.folder);
	memcpy(world.folder, folder, sizeof folder);
	world_reopen(&world);
	world.time_ms += YEAR_MS;
	begin_new_era();
	pass_minutes(55);
	remove_slot();
	CHECK_EQUAL(undelete_slot(life), OUTCOME_DONE);
	CHECK_EQUAL(world_find(&world, 1, "key", true), 2);
	pass_minutes(15);
	CHECK_EQUAL(undelete_object(key), OUTCOME_NOT_FOUND);
	end_checked();
}

static void altered_expiry_is_found_at_start(void)
{
	begin_with_period("1h");
	create_objects(1, 1, "key");
	destroy_object(1);
	CHECK_EQUAL(sqlite3_exec(world.directory->writer.db, "UPDATE destroyed SET expires = 1",
	                         NULL, NULL, NULL),
	            SQLITE_OK);
	world_close(&world);
	CHECK_EQUAL(world_open(&world, false, &(struct complaint){ "" }), ERR_DAMAGED);
	world_end(&world);
}

static void period_is_a_whole_number_with_a_unit_within_its_limits(void)
{
	static const char *const invalid[] = { "",      "7",     "0d",
		                               "-1d",   "1.5d",  "7 d",
		                               "7days", "3651d", "18446744073709551617s",
		                               "1MiB" };
	const struct cluster_setting *setting = &cluster_settings[SETTING_KEEP_DESTROYED];
	char text[QUANTITY_TEXT_SIZE];
	uint64_t value;
	for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
		CU_ASSERT_STRING_EQUAL(
			cluster_setting_parse(setting, invalid[i], &value) ? "valid" : invalid[i],
			invalid[i]);
	CU_ASSERT_TRUE(cluster_setting_parse(setting, "2w", &value));
	CU_ASSERT_STRING_EQUAL(cluster_setting_format(setting, value, text), "14d");
	CU_ASSERT_STRING_EQUAL(cluster_setting_format(setting, 90 * MINUTE_MS, text), "90m");
	CU_ASSERT_FALSE(
		cluster_setting_parse(&cluster_settings[SETTING_AUDIT_RETENTION], "off", &value));
}

/* ---- what must not come back, or go early */

static void partly_purged_slot_stays_purged_after_a_restore(void)
{
	unsigned listed = 0;
	begin_with_period("1h");
	create_objects(1, DESTROYED_PRUNE_MAX + 3, "key");
	uint64_t number = remove_slot();
	send_purge(1, 0, UINT64_MAX, false);
	begin_new_era();
	CHECK_EQUAL(directory_destroyed_slots(world.directory, 0, count_visit, &listed), ERR_OK);
	CHECK_EQUAL(listed, 0);
	CHECK_EQUAL(undelete_slot(number), OUTCOME_NOT_FOUND);
	tick_after(0);
	CHECK_EQUAL(read_status().objects, 0);
	end_checked();
}

static void purge_removes_only_the_numbers_that_it_names(void)
{
	begin_with_period("1h");
	create_objects(1, 5, "key");
	uint64_t first = destroy_object(1);
	for (unsigned number = 2; number <= 5; number++)
		destroy_object(number);
	send_purge(1, first + 1, first + 1, false);
	send_purge(0, first + 3, first + 3, false);
	send_purge(0, UINT64_MAX, UINT64_MAX, false);
	for (uint64_t i = 0; i < 5; i++)
		CHECK_EQUAL(undelete_object(first + i), i % 2 ? OUTCOME_NOT_FOUND : OUTCOME_DONE);
	end_checked();
}

static void object_comes_back_only_by_its_slot_as_an_object_and_to_a_free_id(void)
{
	begin_with_period("1h");
	uint32_t other = world_slot(&world, "other");
	create_objects(1, 1, "old");
	uint64_t number = destroy_object(1);
	CHECK_EQUAL(send_undelete_for(other, &number, 1, false, ""), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(undelete_slot(number), OUTCOME_NOT_FOUND);
	create_objects(1, 1, "new");
	CHECK_EQUAL(undelete_object(number), OUTCOME_CONFLICT);
	CHECK_EQUAL(world_find(&world, 1, "old", true), 0);
	end_checked();
}

static void invalid_undelete_changes_nothing(void)
{
	uint64_t numbers[UNDELETE_NUMBERS_MAX + 1] = { 0 };
	world_begin_with_slot(&world);
	CHECK_EQUAL(undelete_object(1), OUTCOME_MALFORMED);
	world_end(&world);
	begin_with_period("1h");
	numbers[0] = remove_slot();
	CHECK_EQUAL(send_undelete(numbers, 0, false, ""), OUTCOME_MALFORMED);
	CHECK_EQUAL(send_undelete(numbers, COUNT(numbers), false, ""), OUTCOME_MALFORMED);
	CHECK_EQUAL(send_undelete(numbers, 2, true, ""), OUTCOME_MALFORMED);
	CHECK_EQUAL(send_undelete(numbers, 1, true, "a\nb"), OUTCOME_MALFORMED);
	CHECK_EQUAL(read_status().slots, 1);
	world_end(&world);
}

static void undeleted_slot_takes_no_earlier_pin_change_and_is_counted_again(void)
{
	begin_with_period("1h");
	set_quota(5);
	create_objects(1, 2, "key");
	uint64_t key = destroy_object(1), generation = world_slot_record(&world, 1).generation,
		 number = remove_slot();
	send_purge(1, key, key, false);
	CHECK_EQUAL(undelete_slot(number), OUTCOME_DONE);
	CHECK_EQUAL(world_slot_record(&world, 1).usage.objects, 1);
	CHECK_EQUAL(world_pin(&world, 1, CRATON__ROLE__ROLE_USER, false, generation),
	            OUTCOME_STALE);
	end_checked();
}

static void restore_without_a_period_keeps_what_is_kept_for_a_day(void)
{
	begin_with_period("10m");
	create_objects(1, 2, "key");
	uint64_t first = destroy_object(1), second = destroy_object(2);
	world_setting(&world, "keep-destroyed", "off");
	send_purge(0, 0, 0, true);
	begin_new_era();
	pass_minutes(24 * 60 + 5);
	CHECK_EQUAL(undelete_object(first), OUTCOME_DONE);
	pass_minutes(10);
	CHECK_EQUAL(undelete_object(second), OUTCOME_NOT_FOUND);
	end_checked();
}

static void end_of_a_longer_period_leaves_the_period_of_a_restore(void)
{
	begin_with_period("1h");
	create_objects(1, 1, "key");
	uint64_t key = destroy_object(1);
	pass_minutes(55);
	begin_new_era();
	world_setting(&world, "keep-destroyed", "1s");
	send_purge(0, 0, 0, true);
	pass_minutes(30);
	CHECK_EQUAL(undelete_object(key), OUTCOME_DONE);
	end_checked();
}

static void number_beyond_the_log(Craton__Destroyed *destroyed)
{
	destroyed->number += world.index;
}

static void number_alike(Craton__Destroyed *destroyed)
{
	destroyed->number = 1;
}

static void expire_before_the_clock(Craton__Destroyed *destroyed)
{
	destroyed->expires_ms = -1;
}

static void expire_never(Craton__Destroyed *destroyed)
{
	destroyed->expires_ms = INT64_MAX;
}

static void take_object_from_slot_2(Craton__Destroyed *destroyed)
{
	if (destroyed->object)
		destroyed->object->slot = 2;
}

static void shelve_in_slot_3(Craton__Destroyed *destroyed)
{
	destroyed->shelf = destroyed->object ? 0 : 3;
}

static void backup_with_an_impossible_destroyed_row_is_refused(void)
{
	destroyed_edit *const edits[] = { number_beyond_the_log,   number_alike,
		                          expire_before_the_clock, expire_never,
		                          take_object_from_slot_2, shelve_in_slot_3 };
	struct world target;
	begin_with_period("1h");
	world_slot(&world, "other");
	create_objects(1, 1, "key");
	destroy_object(1);
	remove_slot();
	world_begin(&target);
	world_close(&target);
	for (size_t i = 0; i < COUNT(edits); i++)
		CHECK_EQUAL(copy_directory(target.folder, edits[i]), ERR_MALFORMED);
	CHECK_EQUAL(copy_directory(target.folder, NULL), ERR_OK);
	world_reopen(&target);
	world_end(&target);
	world_end(&world);
}

static void check_records_after(uint64_t after, const char *expected)
{
	char text[1024] = "";
	Craton__AuditPage *page;
	CU_ASSERT_EQUAL_FATAL(directory_audit_query(world.directory,
	                                            &(struct audit_query){ .after = after }, &page),
	                      ERR_OK);
	for (size_t i = 0; i < page->n_records; i++)
		snprintf(text + strlen(text), sizeof text - strlen(text), "%s %s\n",
		         page->records[i]->action, page->records[i]->outcome);
	craton__audit_page__free_unpacked(page, NULL);
	CU_ASSERT_STRING_EQUAL(text, expected);
}

static uint64_t get_last_record(void)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	CU_ASSERT_EQUAL_FATAL(directory_audit_extents(world.directory, extents, NULL), ERR_OK);
	return extents[CRATON__AUDIT_CHAIN__AUDIT_CHANGES].last;
}

static void undelete_purge_and_expiry_are_recorded(void)
{
	begin_with_period("10m");
	create_objects(1, 4, "key");
	uint64_t first = destroy_object(1), second = destroy_object(2);
	destroy_object(3);
	world_setting(&world, "keep-destroyed", "5m");
	uint64_t after = get_last_record();
	undelete_object(first);
	send_purge(0, second, second, true);
	undelete_object(second);
	pass_minutes(15);
	undelete_slot(remove_slot());
	check_records_after(after,
	                    "object.undelete ok\ncluster.purge ok\nobject.purge "
	                    "ok\nobject.undelete not-found\nobject.expire ok\n"
	                    "object.destroy ok\nobject.destroy ok\nslot.remove ok\nobject.undelete "
	                    "ok\nobject.undelete ok\nslot.undelete ok\n");
	end_checked();
}

static void swap_shelves(Craton__Destroyed *destroyed)
{
	destroyed->shelf ^= destroyed->shelf >= SHELF_FIRST;
}

static void backup_that_gives_a_slot_the_shelf_of_another_is_refused(void)
{
	struct world target;
	begin_with_period("1h");
	world_slot(&world, "other");
	for (uint32_t slot = 1; slot <= 2; slot++) {
		CHECK_EQUAL(
			world_create(&world, object_make(slot, slot, "key", CKO_SECRET_KEY, true)),
			OUTCOME_DONE);
		CHECK_EQUAL(world_init_token(&world, slot), OUTCOME_DONE);
		CHECK_EQUAL(world_remove(&world, slot), OUTCOME_DONE); /* frees the label */
	}
	world_begin(&target);
	world_close(&target);
	CHECK_EQUAL(copy_directory(target.folder, swap_shelves), ERR_MALFORMED);
	CHECK_EQUAL(copy_directory(target.folder, NULL), ERR_OK);
	world_reopen(&target);
	world_end(&target);
	world_end(&world);
}

static bool is_first_object_walked_as_destroyed(void)
{
	struct walked_object walked;
	CU_ASSERT_EQUAL_FATAL(directory_walk_objects(world.directory, 0, &walked), ERR_OK);
	craton__object__free_unpacked(walked.object, NULL);
	return walked.is_destroyed;
}

static void walk_marks_the_objects_of_removed_and_erased_slots(void)
{
	uint64_t (*const ways[])(void) = { remove_slot, initialise_slot };
	for (size_t i = 0; i < COUNT(ways); i++) {
		begin_with_period("1d");
		create_objects(1, 1, "key");
		CU_ASSERT_FALSE(is_first_object_walked_as_destroyed());

		ways[i]();
		CU_ASSERT_TRUE(is_first_object_walked_as_destroyed());
		end_checked();
	}
}

TESTS("store destroyed", SAY(destroyed_objects_vanish_and_come_back_together_with_their_history),
      SAY(repeated_destroy_request_does_not_destroy_an_undeleted_object),
      SAY(kept_objects_count_towards_the_quota_until_they_are_purged_or_expire),
      SAY(wrong_clocks_advance_the_period_by_one_step_for_each_leap),
      SAY(shorter_period_takes_effect_after_the_earlier_one),
      SAY(gate_switches_the_period_on_unless_the_owner_has_chosen_or_set_a_quota),
      SAY(shorter_period_takes_effect_at_once_only_in_an_empty_cluster),
      SAY(purge_of_the_cluster_lets_a_shorter_period_take_effect),
      SAY(removed_slot_is_closed_to_events_and_comes_back_with_its_logins_ended),
      SAY(new_owner_of_a_slot_gets_no_key_of_the_old_one),
      SAY(empty_slot_is_not_kept_when_it_is_initialised),
      SAY(large_slot_is_purged_in_bounded_steps_that_ticks_complete),
      SAY(restore_of_an_old_backup_gives_all_that_is_kept_a_whole_period),
      SAY(altered_expiry_is_found_at_start),
      SAY(period_is_a_whole_number_with_a_unit_within_its_limits),
      SAY(partly_purged_slot_stays_purged_after_a_restore),
      SAY(purge_removes_only_the_numbers_that_it_names),
      SAY(object_comes_back_only_by_its_slot_as_an_object_and_to_a_free_id),
      SAY(invalid_undelete_changes_nothing),
      SAY(undeleted_slot_takes_no_earlier_pin_change_and_is_counted_again),
      SAY(restore_without_a_period_keeps_what_is_kept_for_a_day),
      SAY(end_of_a_longer_period_leaves_the_period_of_a_restore),
      SAY(backup_with_an_impossible_destroyed_row_is_refused),
      SAY(walk_marks_the_objects_of_removed_and_erased_slots),
      SAY(undelete_purge_and_expiry_are_recorded),
      SAY(backup_that_gives_a_slot_the_shelf_of_another_is_refused))
