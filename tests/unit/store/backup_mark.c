/* Which objects and changes the latest backup has. */
#include "store/cluster/backup_mark.h"
#include "common/base/array.h"
#include "store/object/history.h"
#include "store/parts.h"
#include "store/transfer/refounding.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"
#include <stdio.h>
#include <string.h>

#define HOUR_MS INT64_C(3600000)
#define UNKNOWN CRATON__IN_BACKUP__IN_BACKUP_UNKNOWN
#define LACKS CRATON__IN_BACKUP__IN_BACKUP_LACKS
#define OLDER CRATON__IN_BACKUP__IN_BACKUP_OLDER
#define HAS CRATON__IN_BACKUP__IN_BACKUP_HAS

static struct world world;

/* The log begins a day ago, so no time that a test reaches is in the future. */
static void begin_at_level(const char *level)
{
	world_begin_with_slot(&world);
	world.time_ms = clock_wall_ms() - 24 * HOUR_MS;
	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, level), OUTCOME_DONE);
}

static void create_key(unsigned number)
{
	CHECK_EQUAL(world_create(&world, object_make(1, number, "key", CKO_SECRET_KEY, true)),
	            OUTCOME_DONE);
}

static void change_key(unsigned number)
{
	struct id id = id_of(number);
	Craton__Object *object;
	uint64_t version;
	CU_ASSERT_EQUAL_FATAL(directory_object(world.directory, 1, &id, &object, &version), ERR_OK);
	object_set(object, CKA_LABEL, "renamed", strlen("renamed"));
	CHECK_EQUAL(world_update(&world, object, version), OUTCOME_DONE);
}

static void undelete_number(uint64_t number, bool is_slot)
{
	Craton__Undelete change = CRATON__UNDELETE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.numbers = &number;
	change.n_numbers = 1;
	change.is_slot = is_slot;
	event.change_case = CRATON__EVENT__CHANGE_UNDELETE;
	event.undelete = &change;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
}

static void record_replacing_backup(uint64_t index, uint64_t replaced_index)
{
	char name[] = SETTING_BACKUP, text[24];
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.name = name;
	change.value = (ProtobufCBinaryData){
		(size_t)snprintf(text, sizeof text, "%" PRId64, world.time_ms), (uint8_t *)text
	};
	change.backup_index = index;
	change.replaced_index = replaced_index;
	event.change_case = CRATON__EVENT__CHANGE_SETTING_CHANGED;
	event.setting_changed = &change;
	CHECK_EQUAL(world_do(&world, &event, NULL), OUTCOME_DONE);
}

/* A backup that was taken now. With index 0 only its time is known. */
static void record_backup(uint64_t index)
{
	record_replacing_backup(index, 0);
}

static struct backup_mark read_mark(void)
{
	struct backup_mark mark;
	CU_ASSERT_EQUAL_FATAL(directory_backup_mark(world.directory, &mark), ERR_OK);
	return mark;
}

static Craton__InBackup find_state_in(unsigned number, bool is_second)
{
	Craton__InventoryRequest request = CRATON__INVENTORY_REQUEST__INIT;
	Craton__InventoryPage *page;
	struct id id = id_of(number);
	size_t at = 0;
	CU_ASSERT_EQUAL_FATAL(directory_inventory(world.directory, &request, &page), ERR_OK);
	while (at < page->n_entries && memcmp(page->entries[at]->id.data, id.bytes, ID_SIZE) != 0)
		at++;
	CU_ASSERT_FATAL(at < page->n_entries);
	Craton__InBackup state = is_second ? page->entries[at]->in_second_backup
	                                   : page->entries[at]->in_backup;
	craton__inventory_page__free_unpacked(page, NULL);
	return state;
}

static Craton__InBackup find_state(unsigned number)
{
	return find_state_in(number, false);
}

static Craton__InBackup find_second_state(unsigned number)
{
	return find_state_in(number, true);
}

static uint64_t refound_cluster(bool is_restore)
{
	char name[] = "a", address[] = "h:1";
	Craton__Member self = CRATON__MEMBER__INIT;
	struct directory_place last = directory_last_place(world.directory);
	struct refounding refounding;
	struct complaint complaint;
	uint64_t id;
	self.name = name;
	self.address = address;
	refounding_begin(&refounding, &last, clock_wall_ms() * 1000);
	refounding.self = &self;
	refounding.backup_ms = is_restore ? world.time_ms : 0;
	CU_ASSERT_EQUAL_FATAL(directory_refound(world.directory, &refounding, &id, &complaint),
	                      ERR_OK);
	return world.index = refounding.era;
}

static void object_is_compared_by_its_creation_and_last_change(void)
{
	begin_at_level("4");
	create_key(1);
	create_key(2);
	CHECK_EQUAL(find_state(1), LACKS);
	record_backup(world.index);
	create_key(3);
	change_key(2);
	change_key(3);
	world_reopen(&world);
	CHECK_EQUAL(find_state(1), HAS);
	CHECK_EQUAL(find_state(2), OLDER);
	CHECK_EQUAL(find_state(3), LACKS);
	world_end(&world);
}

static void index_stays_within_the_gate_and_the_log_and_never_goes_back(void)
{
	begin_at_level("3");
	create_key(1);
	record_backup(world.index);
	CHECK_EQUAL(directory_find_setting(world.directory, SETTING_BACKUP_MARK), ERR_NOT_FOUND);
	uint64_t early = world.index;
	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, "4"), OUTCOME_DONE);
	CHECK_EQUAL(read_mark().change_index, world.index);
	record_backup(early);
	record_backup(world.index + 1);
	CHECK_EQUAL(read_mark().backup_index, 0);
	uint64_t index = world.index;
	record_backup(index);
	record_backup(index - 1);
	CHECK_EQUAL(read_mark().backup_index, index);
	change_key(1);
	CHECK_EQUAL(find_state(1), OLDER);
	world_end(&world);
}

static void undelete_counts_as_a_change_of_what_the_backup_has(void)
{
	begin_at_level("4");
	CHECK_EQUAL(world_setting(&world, "keep-destroyed", "7d"), OUTCOME_DONE);
	create_key(1);
	CHECK_EQUAL(world_destroy(&world, 1, 1), OUTCOME_DONE);
	uint64_t number = world.index;
	record_backup(world.index);
	undelete_number(number, false);
	CHECK_EQUAL(find_state(1), OLDER);
	CHECK_EQUAL(world_remove(&world, 1), OUTCOME_DONE);
	number = world.index;
	record_backup(world.index);
	undelete_number(number, true);
	CHECK_EQUAL(find_state(1), OLDER);
	record_backup(world.index);
	CHECK_EQUAL(find_state(1), HAS);
	world_end(&world);
}

static void only_objects_slots_and_pins_count_as_changes(void)
{
	begin_at_level("4");
	record_backup(world.index);
	uint64_t index = read_mark().change_index;
	CHECK_EQUAL(world_login(&world, 1, CRATON__ROLE__ROLE_USER, 0, false), OUTCOME_DONE);
	CHECK_EQUAL(world_setting(&world, "minority", "refuse"), OUTCOME_DONE);
	CHECK_EQUAL(world_destroy(&world, 1, 9), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(read_mark().change_index, index);
	CHECK_EQUAL(read_mark().unsaved_ms, 0);
	CHECK_EQUAL(world_pin(&world, 1, CRATON__ROLE__ROLE_USER, true, 0), OUTCOME_DONE);
	CHECK_EQUAL(read_mark().change_index, world.index);
	world_slot(&world, "second");
	CHECK_EQUAL(read_mark().change_index, world.index);
	world_end(&world);
}

/* Returns true if the last event in the cluster with approvers has counted as a change. */
static bool has_last_event_counted(void)
{
	struct backup_mark mark;
	CU_ASSERT_EQUAL_FATAL(directory_backup_mark(cluster.directory, &mark), ERR_OK);
	return mark.change_index == cluster.index;
}

static void check_approval_counts(const char *level, bool counts)
{
	char words[] = "export the domain keys";
	Craton__ActBegun act = CRATON__ACT_BEGUN__INIT;
	act.words = words;
	cluster_renew();
	CHECK_EQUAL(world_setting(&cluster, SETTING_LEVEL, level), OUTCOME_DONE);

	CHECK_EQUAL(cluster_send(ALICE, EVENT_WITH(ACT_BEGUN, act_begun, &act)), OUTCOME_WAITS);
	CU_ASSERT_FALSE(has_last_event_counted());
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(has_last_event_counted(), counts);
	CHECK_EQUAL(cluster_send(ALICE, EVENT_WITH(ACT_BEGUN, act_begun, &act)), OUTCOME_DONE);
	CHECK_EQUAL(has_last_event_counted(), counts);

	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_DONE);
	CU_ASSERT_TRUE(has_last_event_counted());
	cluster_end();
}

static void votes_count_as_changes_only_below_level_6(void)
{
	check_approval_counts("5", true);
	check_approval_counts("6", false);
}

static void check_revocation_and_settings_count(const char *level, bool counts)
{
	static const char *const settings[][2] = {
		{ "keep-destroyed", "7d" },
		{ SETTING_OLD_TICKETS, "refuse" },
		{ SETTING_MEANINGS, "" },
	};
	cluster_renew();
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_DONE);
	CHECK_EQUAL(world_setting(&cluster, SETTING_LEVEL, level), OUTCOME_DONE);

	CHECK_EQUAL(cluster_revoke(ALICE, (struct holder){ "client:web", 9 }), OUTCOME_DONE);
	CHECK_EQUAL(has_last_event_counted(), counts);
	for (size_t i = 0; i < COUNT(settings); i++) {
		CHECK_EQUAL(cluster_set(ALICE, settings[i][0], settings[i][1]), OUTCOME_DONE);
		CHECK_EQUAL(has_last_event_counted(), counts);
	}

	CHECK_EQUAL(world_setting(&cluster, SETTING_MEANINGS, ""), OUTCOME_DONE);
	CU_ASSERT_FALSE(has_last_event_counted());
	CHECK_EQUAL(cluster_set(ALICE, SETTING_VERIFIED, ""), OUTCOME_DONE);
	CU_ASSERT_FALSE(has_last_event_counted());
	cluster_end();
}

static void revocations_and_settings_count_as_changes_from_level_6(void)
{
	check_revocation_and_settings_count("5", false);
	check_revocation_and_settings_count("6", true);
}

static void backup_that_raced_leaves_the_time_of_the_first_change_after_it(void)
{
	begin_at_level("4");
	record_backup(world.index);
	int64_t first_ms = world.time_ms;
	create_key(1);
	uint64_t index = world.index;
	world.time_ms += HOUR_MS;
	int64_t second_ms = world.time_ms;
	create_key(2);
	world.time_ms += HOUR_MS;
	create_key(3);
	CHECK_EQUAL(read_mark().unsaved_ms, first_ms);
	record_backup(index);
	world_reopen(&world);
	CHECK_EQUAL(read_mark().unsaved_ms, second_ms);
	record_backup(world.index);
	CHECK_EQUAL(read_mark().unsaved_ms, 0);
	world_end(&world);
}

static void pruned_requests_do_not_understate_the_age(void)
{
	Craton__Tick tick = CRATON__TICK__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_TICK;
	event.tick = &tick;
	begin_at_level("4");
	uint64_t index = world.index;
	create_key(1);
	int64_t changed_ms = world.time_ms;
	world.time_ms += 2 * HOUR_MS;
	for (unsigned i = 0; i < REQUESTS_MIN + 8; i++)
		world_apply(&world, &event, NULL);
	record_backup(index);
	CHECK_EQUAL(read_mark().backup_index, index);
	CU_ASSERT(read_mark().unsaved_ms > 0 && read_mark().unsaved_ms <= changed_ms);
	world_end(&world);
}

static void recovery_keeps_the_mark_and_a_restored_directory_is_in_its_backup(void)
{
	begin_at_level("4");
	create_key(1);
	record_backup(world.index);
	create_key(2);
	refound_cluster(false);
	CHECK_EQUAL(find_state(1), HAS);
	CHECK_EQUAL(find_state(2), LACKS);
	CU_ASSERT(read_mark().unsaved_ms > 0);
	uint64_t era = refound_cluster(true);
	CHECK_EQUAL(read_mark().backup_index, era);
	CHECK_EQUAL(read_mark().unsaved_ms, 0);
	create_key(3);
	CHECK_EQUAL(find_state(2), HAS);
	CHECK_EQUAL(find_state(3), LACKS);
	world_end(&world);
}

static void backup_without_an_index_leaves_earlier_objects_unknown(void)
{
	begin_at_level("3");
	create_key(1);
	CHECK_EQUAL(find_state(1), LACKS);
	record_backup(0);
	CHECK_EQUAL(find_state(1), UNKNOWN);
	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, "4"), OUTCOME_DONE);
	create_key(2);
	CHECK_EQUAL(find_state(1), UNKNOWN);
	CHECK_EQUAL(find_state(2), LACKS);
	world_end(&world);
}

static void record_loss(const char *name, uint64_t lost_index, uint64_t kept_index)
{
	uint8_t packed[32];
	char text[SETTING_NAME_MAX];
	Craton__BackupFailure failure = CRATON__BACKUP_FAILURE__INIT;
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	failure.lost_index = lost_index;
	failure.kept_index = kept_index;
	snprintf(text, sizeof text, SETTING_BACKUP_FAILURE "%s", name);
	change.name = text;
	change.value = (ProtobufCBinaryData){ craton__backup_failure__pack(&failure, packed),
		                              packed };
	CHECK_EQUAL(world_do(&world, EVENT_WITH(SETTING_CHANGED, setting_changed, &change), NULL),
	            OUTCOME_DONE);
}

static void lost_backup_vouches_for_no_object_until_there_is_a_later_one(void)
{
	begin_at_level("6");
	create_key(1);
	uint64_t earlier = world.index;
	record_backup(earlier);
	create_key(2);
	change_key(1);
	record_backup(world.index);
	create_key(3);
	record_loss("2", earlier, 0);
	CHECK_EQUAL(find_state(1), HAS);

	record_loss("1", read_mark().backup_index, earlier);
	CHECK_EQUAL(find_state(1), OLDER);
	CHECK_EQUAL(find_state(2), UNKNOWN);
	CHECK_EQUAL(find_state(3), LACKS);

	record_loss("2", read_mark().backup_index, 0);
	CHECK_EQUAL(find_state(1), UNKNOWN);
	refound_cluster(false);
	CHECK_EQUAL(find_state(1), UNKNOWN);

	record_backup(world.index);
	CHECK_EQUAL(find_state(1), HAS);

	record_loss("1", read_mark().backup_index, 0);
	refound_cluster(true);
	CHECK_EQUAL(find_state(1), HAS);
	world_end(&world);
}

static void second_backup_is_recorded_only_behind_the_gate(void)
{
	begin_at_level("6");
	create_key(1);
	record_backup(world.index);
	record_backup(world.index);
	CHECK_EQUAL(directory_find_setting(world.directory, SETTING_SECOND_BACKUP), ERR_NOT_FOUND);
	CHECK_EQUAL(find_second_state(1), UNKNOWN);

	CHECK_EQUAL(world_setting(&world, SETTING_LEVEL, "7"), OUTCOME_DONE);
	create_key(2);
	record_backup(world.index);
	CHECK_EQUAL(find_second_state(1), HAS);
	CHECK_EQUAL(find_second_state(2), LACKS);

	change_key(1);
	CHECK_EQUAL(find_second_state(1), OLDER);
	world_end(&world);
}

static void backup_that_replaces_the_latest_is_no_second_one(void)
{
	begin_at_level("7");
	create_key(1);
	record_backup(world.index);
	record_replacing_backup(world.index, read_mark().backup_index);
	CHECK_EQUAL(find_state(1), HAS);
	CHECK_EQUAL(find_second_state(1), UNKNOWN);

	/* Two files are written in turn. */
	uint64_t first_file = read_mark().backup_index;
	record_backup(world.index);
	record_replacing_backup(world.index, first_file);
	CHECK_EQUAL(find_second_state(1), HAS);
	world_end(&world);
}

static void repeated_lost_or_restored_backup_does_not_count_twice(void)
{
	begin_at_level("7");
	create_key(1);
	record_backup(world.index);
	record_backup(read_mark().backup_index);
	CHECK_EQUAL(find_second_state(1), UNKNOWN);

	record_loss("1", read_mark().backup_index, 0);
	record_backup(world.index);
	CHECK_EQUAL(find_second_state(1), UNKNOWN);

	uint64_t kept_index = read_mark().backup_index;
	record_backup(world.index);
	CHECK_EQUAL(find_second_state(1), HAS);
	record_loss("1", read_mark().backup_index, kept_index);
	CHECK_EQUAL(find_second_state(1), UNKNOWN);

	refound_cluster(true);
	CHECK_EQUAL(find_second_state(1), UNKNOWN);
	world_end(&world);
}

TESTS("store backup mark", SAY(second_backup_is_recorded_only_behind_the_gate),
      SAY(backup_that_replaces_the_latest_is_no_second_one),
      SAY(repeated_lost_or_restored_backup_does_not_count_twice),
      SAY(object_is_compared_by_its_creation_and_last_change),
      SAY(index_stays_within_the_gate_and_the_log_and_never_goes_back),
      SAY(undelete_counts_as_a_change_of_what_the_backup_has),
      SAY(only_objects_slots_and_pins_count_as_changes),
      SAY(votes_count_as_changes_only_below_level_6),
      SAY(revocations_and_settings_count_as_changes_from_level_6),
      SAY(backup_that_raced_leaves_the_time_of_the_first_change_after_it),
      SAY(pruned_requests_do_not_understate_the_age),
      SAY(recovery_keeps_the_mark_and_a_restored_directory_is_in_its_backup),
      SAY(backup_without_an_index_leaves_earlier_objects_unknown),
      SAY(lost_backup_vouches_for_no_object_until_there_is_a_later_one))
