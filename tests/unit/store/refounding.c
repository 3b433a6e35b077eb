/* A directory whose cluster begins again with one member. */
#include "store/transfer/refounding.h"
#include "store/cluster/certificates.h"
#include "store/cluster/members.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define NOW_US 1797926400123456
#define REMOVED CRATON__MEMBER_STAGE__MEMBER_REMOVED
#define ADMITTED CRATON__MEMBER_STAGE__MEMBER_ADMITTED

static Craton__Member member_of(uint64_t id, const char *name, const char *address)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	member.id = id;
	member.name = (char *)(uintptr_t)name;
	member.address = (char *)(uintptr_t)address;
	member.stage = ADMITTED;
	return member;
}

/* As a cluster of the first release: its nodes have no records. */
static void begin(struct world *world)
{
	world_begin_with_slot(world);
	CU_ASSERT_EQUAL(world_create(world, object_make(1, 5, "key", CKO_DATA, false)),
	                OUTCOME_DONE);
}

static enum err refound(struct world *world, struct refounding *refounding, uint64_t *id)
{
	struct complaint complaint = { "" };
	struct directory_place last = directory_last_place(world->directory);
	struct refounding begun;
	refounding_begin(&begun, &last, NOW_US);
	refounding->era = begun.era;
	return directory_refound(world->directory, refounding, id, &complaint);
}

static Craton__MemberStage stage_of(struct world *world, uint64_t id)
{
	struct members members;
	CU_ASSERT_EQUAL_FATAL(members_read(world->directory, &members), ERR_OK);
	const Craton__MemberRecord *record = members_find_id(&members, id);
	CU_ASSERT_PTR_NOT_NULL_FATAL(record);
	Craton__MemberStage stage = record->member->stage;
	members_finish(&members);
	return stage;
}

static void check_place(struct world *world, const struct refounding *refounding)
{
	CU_ASSERT_EQUAL(directory_era(world->directory), refounding->era);
	CU_ASSERT_EQUAL(directory_applied(world->directory), refounding->era);
	CU_ASSERT_EQUAL(directory_level(world->directory), LEVEL_KNOWN);
	CU_ASSERT_EQUAL(world_count(world), 1);
}

static void one_member_stays_and_the_others_are_removed_for_good(void)
{
	struct world world;
	uint64_t id = 0;
	Craton__Member a = member_of(1, "a", "h:1"), b = member_of(2, "b", "h:2"),
		       c = member_of(3, "c", "h:3");
	Craton__Member *founders[] = { &a, &b, &c };
	struct refounding refounding = { .self = &b, .others = founders, .other_count = 3 };
	begin(&world);
	CU_ASSERT_EQUAL(refound(&world, &refounding, &id), ERR_OK);
	CU_ASSERT_EQUAL(id, 2);
	check_place(&world, &refounding);
	world_reopen(&world);
	check_place(&world, &refounding);
	CU_ASSERT_EQUAL(stage_of(&world, 1), REMOVED);
	CU_ASSERT_EQUAL(stage_of(&world, 2), ADMITTED);
	CU_ASSERT_EQUAL(stage_of(&world, 3), REMOVED);
	CU_ASSERT(directory_has_removed(world.directory, 3));
	world_end(&world);
}

static void a_new_member_gets_an_id_that_none_had_and_may_have_a_removed_ones_name(void)
{
	struct world world;
	uint64_t id = 0;
	Craton__Member a = member_of(1, "a", "h:1"), d = member_of(4, "d", "h:4"),
		       self = member_of(0, "a", "h:1");
	Craton__Member *founders[] = { &a, &d };
	struct refounding refounding = { .self = &self, .others = founders, .other_count = 2 };
	begin(&world);
	d.stage = REMOVED;
	CU_ASSERT_EQUAL(refound(&world, &refounding, &id), ERR_OK);
	CU_ASSERT_EQUAL(id, 5);
	CU_ASSERT_EQUAL(stage_of(&world, 1), REMOVED);
	CU_ASSERT_EQUAL(stage_of(&world, 5), ADMITTED);
	/* and once more, with records now */
	CU_ASSERT_EQUAL(refound(&world, &refounding, &id), ERR_OK);
	CU_ASSERT_EQUAL(id, 6);
	CU_ASSERT_EQUAL(stage_of(&world, 5), REMOVED);
	CU_ASSERT_EQUAL(stage_of(&world, 6), ADMITTED);
	world_end(&world);
}

static void a_copy_gets_an_id_of_its_own(void)
{
	struct world world;
	struct id copy = id_of(77);
	struct buf value;
	uint64_t id = 0;
	Craton__Member self = member_of(0, "a", "h:1");
	struct refounding refounding = { .self = &self, .cluster = &copy };
	begin(&world);
	CU_ASSERT_EQUAL(world_setting(&world, SETTING_CLUSTER, "0123456789abcdef"), OUTCOME_DONE);
	CU_ASSERT_EQUAL(refound(&world, &refounding, &id), ERR_OK);
	buf_init(&value, 64);
	CU_ASSERT_EQUAL(directory_setting(world.directory, SETTING_CLUSTER, &value), ERR_OK);
	CU_ASSERT_EQUAL(value.size, ID_SIZE);
	CU_ASSERT(value.size == ID_SIZE && memcmp(value.data, copy.bytes, ID_SIZE) == 0);
	buf_finish(&value);
	world_end(&world);
}

static void entries_go_on_after_the_new_place(void)
{
	struct world world;
	uint64_t id = 0;
	Craton__Member self = member_of(0, "a", "h:1");
	struct refounding refounding = { .self = &self };
	begin(&world);
	CU_ASSERT_EQUAL(refound(&world, &refounding, &id), ERR_OK);
	world.index = refounding.era;
	CU_ASSERT_EQUAL(world_create(&world, object_make(1, 6, "later", CKO_DATA, false)),
	                OUTCOME_DONE);
	world_reopen(&world);
	CU_ASSERT_EQUAL(directory_applied(world.directory), refounding.era + 1);
	CU_ASSERT_EQUAL(world_find(&world, 1, NULL, true), 2);
	world_end(&world);
}

static void a_member_without_a_name_is_refused(void)
{
	struct world world;
	uint64_t id = 0;
	Craton__Member self = member_of(0, "", "h:1");
	struct refounding refounding = { .self = &self };
	begin(&world);
	uint64_t applied = directory_applied(world.directory);
	CU_ASSERT_EQUAL(refound(&world, &refounding, &id), ERR_CONFIG);
	CU_ASSERT_EQUAL(directory_applied(world.directory), applied);
	world_end(&world);
}

static void a_copy_of_the_directory_opens_and_has_the_same_rows(void)
{
	struct world world;
	struct complaint complaint = { "" };
	struct directory *copy = NULL;
	uint8_t digests[2][DIRECTORY_DIGEST_SIZE];
	uint64_t index, objects;
	char folder[128];
	begin(&world);
	CU_ASSERT_EQUAL_FATAL(mkdir(world_path(&world, "next", folder), 0700), 0);
	CU_ASSERT_EQUAL(directory_copy(world.folder, folder, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(directory_open(folder, world.key, false, &copy, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(directory_digest(world.directory, digests[0], &index, &objects), ERR_OK);
	CU_ASSERT_EQUAL(directory_digest(copy, digests[1], &index, &objects), ERR_OK);
	CU_ASSERT_EQUAL(memcmp(digests[0], digests[1], sizeof digests[0]), 0);
	directory_close(copy);
	folder_remove(folder);
	world_end(&world);
}

/* Returns the standing of `founder` after it has founded a cluster that has revoked `target`. */
static Craton__Revocation found_after_revoking(struct holder target, struct holder founder)
{
	struct held_certificate held;
	Craton__Member self = member_of(0, "a", "h:1");
	struct refounding refounding = { .self = &self,
		                         .certificate = holder_describe(founder, &held) };
	uint64_t id;

	cluster_renew();
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(ALICE, target), OUTCOME_DONE);
	CHECK_EQUAL(refound(&cluster, &refounding, &id), ERR_OK);
	world_reopen(&cluster);

	Craton__Revocation revocation;
	struct key_forms forms = certificate_get_forms(refounding.certificate);
	CHECK_EQUAL(certificates_judge(cluster.directory, founder.identity, &forms, &revocation),
	            ERR_OK);
	cluster_end();
	return revocation;
}

static void founder_is_accepted_under_a_revoked_name_but_not_with_a_revoked_key(void)
{
	const struct holder name = { "node:a", 0 }, founder = { "node:a", 9 };
	CHECK_EQUAL(found_after_revoking(name, founder), CRATON__REVOCATION__NOT_REVOKED);
	CHECK_EQUAL(found_after_revoking(founder, founder), CRATON__REVOCATION__REVOKED_KEY);
}

TESTS("store: refounding", SAY(one_member_stays_and_the_others_are_removed_for_good),
      SAY(a_new_member_gets_an_id_that_none_had_and_may_have_a_removed_ones_name),
      SAY(a_copy_gets_an_id_of_its_own), SAY(entries_go_on_after_the_new_place),
      SAY(a_member_without_a_name_is_refused),
      SAY(founder_is_accepted_under_a_revoked_name_but_not_with_a_revoked_key),
      SAY(a_copy_of_the_directory_opens_and_has_the_same_rows))
