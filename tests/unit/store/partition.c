/* Destroyed keys beside a member that was cut off. Members 1 and 2 have tokens, and 3 is a
 * witness. */
#include "store/object/partition.h"
#include "store/cluster/members.h"
#include "store/object/destroyed_private.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <stdio.h>
#include <stdlib.h>

constexpr int64_t MINUTE_MS = 60000;

static struct world world;

static void write_member(uint64_t id, Craton__MemberStage stage)
{
	char name[] = { (char)('a' + id - 1), '\0' };
	Craton__Member member = CRATON__MEMBER__INIT;
	struct member_event event;
	struct members members;
	member.id = stage == CRATON__MEMBER_STAGE__MEMBER_INVITED ? 0 : id;
	member.name = member.address = name;
	member.stage = stage;
	member.is_witness = id == 3;

	CHECK_EQUAL(members_read(world.directory, &members), ERR_OK);
	const Craton__MemberRecord *record = members_find_id(&members, id);
	member_event_init(&event, &member, record ? record->version : 0, 0);
	CHECK_EQUAL(world_do(&world, &event.event, nullptr), OUTCOME_DONE);
	members_finish(&members);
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
	CHECK_EQUAL(world_do(&world, &event, nullptr), OUTCOME_DONE);
}

/* Readers compare with the wall clock, so the log starts at it. */
static void begin_at_level(const char *level)
{
	world_begin_with_slot(&world);
	world.time_ms = clock_wall_ms();
	world_setting(&world, SETTING_LEVEL, level);
	world_setting(&world, "keep-destroyed", "5m");
	set_quota(10);

	write_member(1, CRATON__MEMBER_STAGE__MEMBER_ADMITTED);
	write_member(2, CRATON__MEMBER_STAGE__MEMBER_ADMITTED);
	write_member(3, CRATON__MEMBER_STAGE__MEMBER_INVITED);
	write_member(3, CRATON__MEMBER_STAGE__MEMBER_ADMITTED);
}

static void end_checked(void)
{
	world_reopen(&world);
	world_end(&world);
}

static void confirm(uint64_t id)
{
	char index[24];
	snprintf(index, sizeof index, "%" PRIu64, world.index);
	world_setting(&world, setting_name_member(SETTING_CONFIRMED, id).text, index);
}

static void create_key(unsigned number, const char *label, CK_OBJECT_CLASS class)
{
	CHECK_EQUAL(world_create(&world, object_make(1, number, label, class, true)), OUTCOME_DONE);
}

/* Returns the number under which the key is kept. */
static uint64_t destroy_key(unsigned number)
{
	CHECK_EQUAL(world_destroy(&world, 1, number), OUTCOME_DONE);
	return world.index;
}

static void tick_after(int64_t step_ms)
{
	Craton__Tick tick = CRATON__TICK__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_TICK;
	event.tick = &tick;
	world.time_ms += step_ms;
	CHECK_EQUAL(world_do(&world, &event, nullptr), OUTCOME_DONE);
}

static enum outcome undelete(uint64_t number, bool is_slot)
{
	Craton__Undelete change = CRATON__UNDELETE__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.numbers = &number;
	change.n_numbers = 1;
	change.is_slot = is_slot;
	event.change_case = CRATON__EVENT__CHANGE_UNDELETE;
	event.undelete = &change;
	return world_do(&world, &event, nullptr);
}

/* Member b reports that it used the key `age_ms` ago without contact. Its clock is decades
 * behind. */
static void report_use(unsigned number, int64_t age_ms)
{
	char name[] = "b", action[] = "encrypt";
	struct id id = id_of(number);
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	record.chain = CRATON__AUDIT_CHAIN__AUDIT_USES;
	record.action = action;
	record.slot = 1;
	record.object = (ProtobufCBinaryData){ ID_SIZE, id.bytes };

	Craton__UsageSum sum = CRATON__USAGE_SUM__INIT, *sums[] = { &sum };
	sum.record = &record;
	sum.used_ms = sum.cut_off_ms = MINUTE_MS;

	Craton__UsageCounted change = CRATON__USAGE_COUNTED__INIT;
	change.node = name;
	change.node_id = 2;
	change.run = world.index;
	change.sums = sums;
	change.n_sums = 1;
	change.sent_ms = sum.cut_off_ms + age_ms;

	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_USAGE_COUNTED;
	event.usage_counted = &change;
	CHECK_EQUAL(world_do(&world, &event, nullptr), OUTCOME_DONE);
}

static Craton__GraceStatus read_status(void)
{
	Craton__GraceStatus status;
	CHECK_EQUAL(directory_grace_status(world.directory, &status), ERR_OK);
	return status;
}

static uint64_t read_usage(void)
{
	struct slot_record slot;
	CHECK_EQUAL(directory_slot(world.directory, 1, &slot), ERR_OK);
	return slot.usage.objects;
}

static bool is_tick_due(void)
{
	struct retention_time time;
	int64_t due_ms;
	CHECK_EQUAL(directory_retention(world.directory, &time, &due_ms), ERR_OK);
	return due_ms <= time.now_ms;
}

static void check_only_b_is_unconfirmed(void)
{
	Craton__GraceStatus *status = malloc(sizeof *status);
	*status = read_status();
	CHECK_EQUAL(directory_name_unconfirmed(world.directory, status), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(status->n_unconfirmed, 1);
	CU_ASSERT_STRING_EQUAL(status->unconfirmed[0], "b");
	craton__grace_status__free_unpacked(status, nullptr);
}

static void key_is_held_outside_the_quota_until_each_member_has_confirmed(void)
{
	begin_at_level("7");
	create_key(1, "confirmed", CKO_SECRET_KEY);
	create_key(2, "held", CKO_SECRET_KEY);
	destroy_key(1);
	confirm(2);
	destroy_key(2);
	confirm(1);
	CHECK_EQUAL(read_usage(), 2);

	tick_after(6 * MINUTE_MS);
	CHECK_EQUAL(read_status().objects, 1);
	CHECK_EQUAL(read_status().awaiting_members, 1);
	check_only_b_is_unconfirmed();
	CU_ASSERT_FALSE(is_tick_due());
	CHECK_EQUAL(read_usage(), 0);

	/* Setting a quota counts the objects again. */
	create_key(3, "living", CKO_SECRET_KEY);
	set_quota(0);
	set_quota(10);
	CHECK_EQUAL(read_usage(), 1);

	confirm(2);
	CU_ASSERT_TRUE(is_tick_due());
	tick_after(0);
	CHECK_EQUAL(read_status().objects, 0);
	CHECK_EQUAL(read_usage(), 1);
	end_checked();
}

static void held_key_comes_back_even_before_a_tick_and_beyond_the_quota(void)
{
	begin_at_level("7");
	create_key(1, "first", CKO_SECRET_KEY);
	create_key(2, "second", CKO_SECRET_KEY);
	uint64_t first = destroy_key(1), second = destroy_key(2);
	world.time_ms += 6 * MINUTE_MS;
	CHECK_EQUAL(undelete(first, false), OUTCOME_DONE);

	tick_after(0);
	set_quota(1);
	CHECK_EQUAL(undelete(second, false), OUTCOME_DONE);
	CHECK_EQUAL(read_usage(), 2);
	end_checked();
}

static void removed_member_holds_no_key(void)
{
	begin_at_level("7");
	create_key(1, "key", CKO_SECRET_KEY);
	destroy_key(1);
	confirm(1);
	tick_after(6 * MINUTE_MS);

	write_member(2, CRATON__MEMBER_STAGE__MEMBER_REMOVED);
	tick_after(0);
	CHECK_EQUAL(read_status().objects, 0);
	end_checked();
}

static void nothing_is_held_before_the_gate_opens(void)
{
	begin_at_level("6");
	create_key(1, "key", CKO_SECRET_KEY);
	destroy_key(1);
	report_use(1, 0);
	tick_after(6 * MINUTE_MS);
	CHECK_EQUAL(read_status().objects, 0);
	end_checked();
}

static void only_a_use_after_the_destruction_holds_a_key_for_the_owner(void)
{
	begin_at_level("7");
	create_key(1, "before", CKO_SECRET_KEY);
	create_key(2, "after", CKO_SECRET_KEY);
	uint64_t before = destroy_key(1), after = destroy_key(2);
	tick_after(6 * MINUTE_MS);
	report_use(1, 7 * MINUTE_MS);
	report_use(2, 5 * MINUTE_MS);

	confirm(1);
	confirm(2);
	tick_after(6 * MINUTE_MS);
	CHECK_EQUAL(read_status().used_since, 1);
	CU_ASSERT_FALSE(is_tick_due());
	CHECK_EQUAL(read_usage(), 0);
	CHECK_EQUAL(undelete(before, false), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(undelete(after, false), OUTCOME_DONE);
	CHECK_EQUAL(read_status().used_since, 0);
	end_checked();
}

static void use_of_a_public_key_holds_its_private_key(void)
{
	begin_at_level("7");
	for (unsigned number = 1; number <= 3; number++) {
		Craton__Object *key = object_make(
			1, number, "key", number == 1 ? CKO_PUBLIC_KEY : CKO_PRIVATE_KEY, true);
		object_set(key, CKA_ID, number == 3 ? "b" : "a", 1);
		CHECK_EQUAL(world_create(&world, key), OUTCOME_DONE);
	}
	destroy_key(1);
	uint64_t half = destroy_key(2), other = destroy_key(3);
	report_use(1, 0);

	confirm(1);
	confirm(2);
	tick_after(6 * MINUTE_MS);
	CHECK_EQUAL(undelete(other, false), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(undelete(half, false), OUTCOME_DONE);
	end_checked();
}

static void use_of_a_key_holds_its_removed_slot(void)
{
	begin_at_level("7");
	create_key(1, "key", CKO_SECRET_KEY);
	CHECK_EQUAL(world_remove(&world, 1), OUTCOME_DONE);
	uint64_t number = world.index;
	report_use(1, 0);

	confirm(1);
	confirm(2);
	tick_after(6 * MINUTE_MS);
	CHECK_EQUAL(undelete(number, true), OUTCOME_DONE);
	CHECK_EQUAL(read_usage(), 1);
	end_checked();
}

TESTS("store partition", SAY(key_is_held_outside_the_quota_until_each_member_has_confirmed),
      SAY(held_key_comes_back_even_before_a_tick_and_beyond_the_quota),
      SAY(removed_member_holds_no_key), SAY(nothing_is_held_before_the_gate_opens),
      SAY(only_a_use_after_the_destruction_holds_a_key_for_the_owner),
      SAY(use_of_a_public_key_holds_its_private_key), SAY(use_of_a_key_holds_its_removed_slot))
