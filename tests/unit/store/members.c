/* Records of the cluster's nodes. */
#include "store/cluster/members.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <stdlib.h>
#include <string.h>

#define ADMITTED CRATON__MEMBER_STAGE__MEMBER_ADMITTED
#define INVITED CRATON__MEMBER_STAGE__MEMBER_INVITED
#define REMOVED CRATON__MEMBER_STAGE__MEMBER_REMOVED

static Craton__Member member_of(uint64_t id, const char *name, const char *address,
                                Craton__MemberStage stage)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	member.id = id;
	member.name = (char *)(uintptr_t)name;
	member.address = (char *)(uintptr_t)address;
	member.stage = stage;
	return member;
}

static enum outcome write_member(struct world *world, const Craton__Member *member,
                                 uint64_t version, uint64_t above)
{
	struct member_event event;
	member_event_init(&event, member, version, above);
	return world_do(world, &event.event, NULL);
}

static enum outcome add(struct world *world, const char *name, const char *address, uint64_t above)
{
	Craton__Member member = member_of(0, name, address, INVITED);
	return write_member(world, &member, 0, above);
}

static enum outcome found(struct world *world, uint64_t id, const char *name, const char *address)
{
	Craton__Member member = member_of(id, name, address, ADMITTED);
	return write_member(world, &member, 0, 0);
}

/* The record as it is, with another stage. */
static enum outcome set_stage(struct world *world, uint64_t id, Craton__MemberStage stage)
{
	struct members members;
	CU_ASSERT_EQUAL(members_read(world->directory, &members), ERR_OK);
	const Craton__MemberRecord *record = members_find_id(&members, id);
	CU_ASSERT_PTR_NOT_NULL_FATAL(record);
	Craton__Member member = *record->member;
	member.stage = stage;
	enum outcome outcome = write_member(world, &member, record->version, 0);
	members_finish(&members);
	return outcome;
}

/* Id of the present member with this name; 0: there is none. */
static uint64_t id_named(struct world *world, const char *name)
{
	struct members members;
	CU_ASSERT_EQUAL(members_read(world->directory, &members), ERR_OK);
	const Craton__MemberRecord *record = members_find_name(&members, name);
	uint64_t id = record ? record->member->id : 0;
	members_finish(&members);
	return id;
}

static void begin(struct world *world)
{
	world_begin(world);
	CU_ASSERT_EQUAL(world_setting(world, SETTING_LEVEL, "2"), OUTCOME_DONE);
}

static void begin_with_three(struct world *world)
{
	begin(world);
	CU_ASSERT_EQUAL(found(world, 1, "a", "a:1"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(found(world, 2, "b", "b:1"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(found(world, 3, "c", "c:1"), OUTCOME_DONE);
}

static void nothing_is_recorded_before_the_gate_is_open(void)
{
	struct world world;
	struct members members;
	world_begin(&world);
	CU_ASSERT_EQUAL(add(&world, "d", "d:1", 3), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(members_read(world.directory, &members), ERR_OK);
	CU_ASSERT_EQUAL(members.count, 0);
	CU_ASSERT_EQUAL(directory_members_version(world.directory), 0);
	members_finish(&members);
	world_end(&world);
}

static uint64_t get_version(struct world *world, uint64_t id)
{
	struct members members;
	CU_ASSERT_EQUAL_FATAL(members_read(world->directory, &members), ERR_OK);
	uint64_t version = members_find_id(&members, id)->version;
	members_finish(&members);
	return version;
}

static void consensus_learns_which_members_are_witnesses(void)
{
	struct world world;
	Craton__Member witness = member_of(4, "w", "w:1", ADMITTED);
	witness.is_witness = true;
	begin_with_three(&world);
	CU_ASSERT_EQUAL(world_setting(&world, SETTING_LEVEL, "4"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(add(&world, "w", "w:1", 3), OUTCOME_DONE);
	CU_ASSERT_FALSE(directory_machine.is_witness(world.directory, 4));
	CU_ASSERT_EQUAL(write_member(&world, &witness, get_version(&world, 4), 0), OUTCOME_DONE);
	for (uint64_t id = 1; id <= 5; id++)
		CU_ASSERT_EQUAL(directory_machine.is_witness(world.directory, id), id == 4);
	world_reopen(&world);
	CU_ASSERT_TRUE(directory_machine.is_witness(world.directory, 4));
	CU_ASSERT_EQUAL(set_stage(&world, 4, REMOVED), OUTCOME_DONE);
	CU_ASSERT_FALSE(directory_machine.is_witness(world.directory, 4));
	world_end(&world);
}

static uint64_t admit_witness(struct world *world, const char *name, const char *address)
{
	CU_ASSERT_EQUAL(add(world, name, address, 3), OUTCOME_DONE);
	Craton__Member witness = member_of(id_named(world, name), name, address, ADMITTED);
	witness.is_witness = true;
	CU_ASSERT_EQUAL(write_member(world, &witness, get_version(world, witness.id), 0),
	                OUTCOME_DONE);
	return witness.id;
}

static void member_keeps_the_role_of_its_admission(void)
{
	struct world world;
	begin_with_three(&world);
	CU_ASSERT_EQUAL(world_setting(&world, SETTING_LEVEL, "4"), OUTCOME_DONE);
	Craton__Member witness = member_of(admit_witness(&world, "w", "w:1"), "w", "w:2", ADMITTED),
		       other = member_of(1, "a", "a:2", ADMITTED);
	other.is_witness = true;
	CU_ASSERT_EQUAL(write_member(&world, &witness, get_version(&world, witness.id), 0),
	                OUTCOME_DONE);
	CU_ASSERT_EQUAL(write_member(&world, &other, get_version(&world, other.id), 0),
	                OUTCOME_DONE);
	CU_ASSERT_TRUE(directory_has_witness(world.directory, witness.id));
	CU_ASSERT_FALSE(directory_has_witness(world.directory, other.id));
	world_end(&world);
}

static void last_token_stays_however_many_witnesses_vote(void)
{
	struct world world;
	begin_with_three(&world);
	CU_ASSERT_EQUAL(world_setting(&world, SETTING_LEVEL, "4"), OUTCOME_DONE);
	uint64_t witness = admit_witness(&world, "v", "v:1");
	admit_witness(&world, "w", "w:1");
	CU_ASSERT_EQUAL(add(&world, "invited", "i:1", 3), OUTCOME_DONE);
	CU_ASSERT_EQUAL(set_stage(&world, 1, REMOVED), OUTCOME_DONE);
	CU_ASSERT_EQUAL(set_stage(&world, 2, REMOVED), OUTCOME_DONE);
	CU_ASSERT_EQUAL(set_stage(&world, 3, REMOVED), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(set_stage(&world, witness, REMOVED), OUTCOME_DONE);
	world_end(&world);
}

static void id_is_never_given_twice(void)
{
	struct world world;
	begin_with_three(&world);
	CU_ASSERT_EQUAL(add(&world, "d", "d:1", 3), OUTCOME_DONE);
	CU_ASSERT_EQUAL(id_named(&world, "d"), 4);
	CU_ASSERT_EQUAL(set_stage(&world, 4, REMOVED), OUTCOME_DONE);
	CU_ASSERT_EQUAL(id_named(&world, "d"), 0);
	CU_ASSERT_EQUAL(add(&world, "d", "d:1", 3), OUTCOME_DONE);
	CU_ASSERT_EQUAL(id_named(&world, "d"), 5);
	CU_ASSERT_EQUAL(add(&world, "e", "e:1", 20), OUTCOME_DONE);
	CU_ASSERT_EQUAL(id_named(&world, "e"), 21);
	world_reopen(&world);
	CU_ASSERT_EQUAL(add(&world, "f", "f:1", 0), OUTCOME_DONE);
	CU_ASSERT_EQUAL(id_named(&world, "f"), 22);
	world_end(&world);
}

static void repeated_add_gives_the_same_id(void)
{
	struct world world;
	begin_with_three(&world);
	CU_ASSERT_EQUAL(add(&world, "d", "d:1", 3), OUTCOME_DONE);
	uint64_t version = directory_members_version(world.directory);
	CU_ASSERT_EQUAL(add(&world, "d", "d:1", 3), OUTCOME_DONE);
	CU_ASSERT_EQUAL(id_named(&world, "d"), 4);
	CU_ASSERT_EQUAL(directory_members_version(world.directory), version);
	CU_ASSERT_EQUAL(set_stage(&world, 4, ADMITTED), OUTCOME_DONE);
	CU_ASSERT_EQUAL(add(&world, "d", "d:1", 3), OUTCOME_DONE);
	CU_ASSERT_EQUAL(id_named(&world, "d"), 4);
	world_end(&world);
}

static void name_and_address_belong_to_one_present_member(void)
{
	struct world world;
	begin_with_three(&world);
	CU_ASSERT_EQUAL(add(&world, "c", "other:1", 3), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(add(&world, "d", "c:1", 3), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(set_stage(&world, 3, REMOVED), OUTCOME_DONE);
	CU_ASSERT_EQUAL(add(&world, "c", "c:1", 3), OUTCOME_DONE);
	CU_ASSERT_EQUAL(id_named(&world, "c"), 4);
	world_end(&world);
}

static void removed_record_never_changes(void)
{
	struct world world;
	begin_with_three(&world);
	CU_ASSERT_EQUAL(set_stage(&world, 3, REMOVED), OUTCOME_DONE);
	uint64_t version = directory_members_version(world.directory);
	Craton__Member member = member_of(3, "c", "c:1", REMOVED);
	CU_ASSERT_EQUAL(write_member(&world, &member, version, 0), OUTCOME_CONFLICT);
	member.stage = ADMITTED;
	CU_ASSERT_EQUAL(write_member(&world, &member, version, 0), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(world_setting(&world, "member.3", ""), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(directory_members_version(world.directory), version);
	CU_ASSERT_EQUAL(id_named(&world, "c"), 0);
	world_end(&world);
}

static void change_of_an_older_record_is_refused(void)
{
	struct world world;
	begin_with_three(&world);
	uint64_t version = directory_members_version(world.directory);
	Craton__Member member = member_of(3, "c", "new:1", ADMITTED);
	CU_ASSERT_EQUAL(write_member(&world, &member, version, 0), OUTCOME_DONE);
	member.address = (char *)(uintptr_t)"newer:1";
	CU_ASSERT_EQUAL(write_member(&world, &member, version, 0), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(write_member(&world, &member, 0, 0), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(
		write_member(&world, &member, directory_members_version(world.directory), 0),
		OUTCOME_DONE);
	world_end(&world);
}

static void two_voters_stay_however_many_are_removed_at_once(void)
{
	struct world world;
	begin_with_three(&world);
	CU_ASSERT_EQUAL(add(&world, "d", "d:1", 3), OUTCOME_DONE);
	CU_ASSERT_EQUAL(set_stage(&world, 1, REMOVED), OUTCOME_DONE);
	CU_ASSERT_EQUAL(set_stage(&world, 2, REMOVED), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(set_stage(&world, 4, ADMITTED), OUTCOME_DONE);
	CU_ASSERT_EQUAL(set_stage(&world, 2, REMOVED), OUTCOME_DONE);
	world_end(&world);
}

static void member_without_name_or_address_is_malformed(void)
{
	static char long_name[IDENTITY_NAME_MAX + 2], long_address[MEMBER_ADDRESS_MAX + 2];
	struct world world;
	begin_with_three(&world);
	memset(long_name, 'n', sizeof long_name - 1);
	memset(long_address, 'h', sizeof long_address - 1);
	CU_ASSERT_EQUAL(add(&world, "", "d:1", 3), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(add(&world, "d", "", 3), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(add(&world, long_name, "d:1", 3), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(add(&world, "d", long_address, 3), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(add(&world, "d", "d:1", UINT64_MAX), OUTCOME_MALFORMED);
	world_end(&world);
}

static void snapshot_carries_the_records(void)
{
	struct world from, to;
	char path[128];
	uint64_t index;
	begin_with_three(&from);
	CU_ASSERT_EQUAL(
		directory_machine.snapshot(from.directory, world_path(&from, "copy", path), &index),
		ERR_OK);
	world_begin(&to);
	CU_ASSERT_EQUAL(directory_machine.restore(to.directory, path, index), ERR_OK);
	CU_ASSERT_EQUAL(directory_members_version(to.directory),
	                directory_members_version(from.directory));
	CU_ASSERT_EQUAL(id_named(&to, "b"), 2);
	world_end(&to);
	world_end(&from);
}

TESTS("store: members", SAY(nothing_is_recorded_before_the_gate_is_open),
      SAY(consensus_learns_which_members_are_witnesses),
      SAY(member_keeps_the_role_of_its_admission),
      SAY(last_token_stays_however_many_witnesses_vote), SAY(id_is_never_given_twice),
      SAY(repeated_add_gives_the_same_id), SAY(name_and_address_belong_to_one_present_member),
      SAY(removed_record_never_changes), SAY(change_of_an_older_record_is_refused),
      SAY(two_voters_stay_however_many_are_removed_at_once),
      SAY(member_without_name_or_address_is_malformed), SAY(snapshot_carries_the_records))
