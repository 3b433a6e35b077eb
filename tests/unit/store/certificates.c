/* Records and revocations of certificates in the directory. */
#include "store/cluster/certificates.h"
#include "store/cluster/members.h"
#include "store/transfer/refounding.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include "common/wire/transport/revoked_keys.h"
#include <stdio.h>
#include <string.h>

#define ACCEPTED CRATON__REVOCATION__NOT_REVOKED
#define REVOKED_KEY CRATON__REVOCATION__REVOKED_KEY
#define REVOKED_IDENTITY CRATON__REVOCATION__REVOKED_IDENTITY
#define ALL_KEYS 0

static struct world world;

static struct certificate_summary make_summary(const char *identity, unsigned key)
{
	struct certificate_summary summary = { .serial = { 1 },
		                               .serial_size = 1,
		                               .expires_ms = world.time_ms + 1000 };
	snprintf(summary.identity, sizeof summary.identity, "%s", identity);
	memcpy(summary.key, &key, sizeof key);
	key_forms_add(&summary.forms, summary.key);
	return summary;
}

static Craton__Event make_record_event(Craton__CertificateInfo *entry)
{
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED;
	event.certificate_recorded = entry;
	return event;
}

static enum outcome record_key(const char *identity, unsigned key)
{
	struct certificate_summary summary = make_summary(identity, key);
	Craton__CertificateInfo entry = certificate_summary_message(&summary);
	Craton__Event event = make_record_event(&entry);
	return world_do(&world, &event, NULL);
}

static enum outcome revoke_with(Craton__CertificatesRevoked change, const char *identity,
                                unsigned key)
{
	struct certificate_summary summary = make_summary(identity, key);
	Craton__CertificateInfo target = certificate_summary_message(&summary),
				*targets[] = { &target };
	Craton__Event event = CRATON__EVENT__INIT;
	target.key.len = key == ALL_KEYS ? 0 : target.key.len;
	change.targets = targets;
	change.n_targets = 1;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED;
	event.certificates_revoked = &change;
	return world_do(&world, &event, NULL);
}

static enum outcome revoke_key(const char *identity, unsigned key)
{
	return revoke_with((Craton__CertificatesRevoked)CRATON__CERTIFICATES_REVOKED__INIT,
	                   identity, key);
}

static Craton__Revocation judge_key(const char *identity, unsigned key)
{
	struct certificate_summary summary = make_summary(identity, key);
	Craton__Revocation revocation;
	CU_ASSERT_EQUAL(certificates_judge(world.directory, identity, &summary.forms, &revocation),
	                ERR_OK);
	return revocation;
}

static size_t count_entries(void)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	CU_ASSERT_EQUAL(certificates_read(world.directory, &list), ERR_OK);
	size_t count = list.n_entries;
	certificates_release(&list);
	return count;
}

static void begin_open(void)
{
	world_begin(&world);
	world_setting(&world, SETTING_LEVEL, "3");
}

static void nothing_is_stored_before_the_gate_is_open(void)
{
	world_begin(&world);
	world_setting(&world, SETTING_LEVEL, "2");
	CU_ASSERT_EQUAL(record_key("client:web", 1), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(revoke_key("client:web", ALL_KEYS), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(count_entries(), 0);
	world_end(&world);
}

static void entry_needs_an_identity(void)
{
	static const char *const texts[] = { "",        "web",        "user:root",
		                             "client:", "client:a b", "craton:client:web" };
	begin_open();
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		CU_ASSERT_EQUAL(record_key(texts[i], 1), OUTCOME_MALFORMED);
		CU_ASSERT_EQUAL(revoke_key(texts[i], 1), OUTCOME_MALFORMED);
	}
	world_end(&world);
}

static void revoked_key_is_refused_under_every_identity(void)
{
	begin_open();
	CU_ASSERT_EQUAL(record_key("admin:alice", 1), OUTCOME_DONE);
	CU_ASSERT_EQUAL(revoke_key("client:web", 1), OUTCOME_DONE);
	CU_ASSERT_EQUAL(judge_key("client:web", 1), REVOKED_KEY);
	CU_ASSERT_EQUAL(judge_key("admin:alice", 1), REVOKED_KEY);
	CU_ASSERT_EQUAL(judge_key("client:other", 1), REVOKED_KEY);
	CU_ASSERT_EQUAL(judge_key("client:web", 2), ACCEPTED);
	CU_ASSERT_EQUAL(record_key("client:other", 1), OUTCOME_CONFLICT);
	world_end(&world);
}

static void revoked_identity_accepts_only_new_keys_that_are_recorded_later(void)
{
	begin_open();
	record_key("client:web", 1);
	record_key("client:shop", 3);
	CU_ASSERT_EQUAL(revoke_key("client:web", ALL_KEYS), OUTCOME_DONE);
	CU_ASSERT_EQUAL(judge_key("client:web", 1), REVOKED_KEY);
	CU_ASSERT_EQUAL(judge_key("client:web", 2), REVOKED_IDENTITY);
	CU_ASSERT_EQUAL(judge_key("client:web", 3), REVOKED_IDENTITY);
	CU_ASSERT_EQUAL(judge_key("client:shop", 3), ACCEPTED);
	CU_ASSERT_EQUAL(judge_key("admin:web", 4), ACCEPTED);
	CU_ASSERT_EQUAL(record_key("client:web", 1), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(record_key("client:web", 2), OUTCOME_DONE);
	CU_ASSERT_EQUAL(judge_key("client:web", 2), ACCEPTED);
	CU_ASSERT_EQUAL(revoke_key("client:web", ALL_KEYS), OUTCOME_DONE);
	CU_ASSERT_EQUAL(judge_key("client:web", 2), REVOKED_KEY);
	CU_ASSERT_EQUAL(count_entries(), 4);
	world_end(&world);
}

static void conditional_revocation_fails_after_another_one(void)
{
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	change.is_conditional = true;
	begin_open();
	CU_ASSERT_EQUAL(revoke_with(change, "node:a", ALL_KEYS), OUTCOME_DONE);
	CU_ASSERT_EQUAL(revoke_with(change, "node:b", ALL_KEYS), OUTCOME_CONFLICT);
	CU_ASSERT_EQUAL(judge_key("node:b", 1), ACCEPTED);
	world_end(&world);
}

static enum outcome destroy_as(const char *identity, unsigned key)
{
	struct certificate_summary summary = make_summary(identity, key);
	Craton__CertificateInfo actor = certificate_summary_message(&summary);
	Craton__ObjectDestroyed change = CRATON__OBJECT_DESTROYED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	struct id id = id_of(7);
	change.slot = 1;
	change.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	event.actor = &actor;
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_DESTROYED;
	event.object_destroyed = &change;
	return world_do(&world, &event, NULL);
}

static void event_of_a_revoked_actor_changes_nothing(void)
{
	world_begin_with_slot(&world);
	world_setting(&world, SETTING_LEVEL, "3");
	world_create(&world, object_make(1, 7, "key", CKO_SECRET_KEY, true));
	revoke_key("client:web", ALL_KEYS);
	CU_ASSERT_EQUAL(destroy_as("client:web", 1), OUTCOME_STALE);
	CU_ASSERT_EQUAL(world_count(&world), 1);
	CU_ASSERT_EQUAL(destroy_as("client:shop", 2), OUTCOME_DONE);
	world_end(&world);
}

static bool is_member_revoked(void)
{
	struct members members;
	CU_ASSERT_EQUAL_FATAL(members_read(world.directory, &members), ERR_OK);
	bool is_revoked = members_find_name(&members, "b")->member->is_revoked;
	members_finish(&members);
	return is_revoked;
}

static void write_member(uint64_t version)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	struct member_event event;
	member.id = 2;
	member.name = "b";
	member.address = "b:1";
	member.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	member_event_init(&event, &member, version, 0);
	CU_ASSERT_EQUAL(world_do(&world, &event.event, NULL), OUTCOME_DONE);
}

static void member_is_marked_until_a_new_key_is_recorded(void)
{
	begin_open();
	write_member(0);
	revoke_key("node:b", 1);
	CU_ASSERT_EQUAL(directory_members_version(world.directory), world.index);
	CU_ASSERT_FALSE(is_member_revoked());
	revoke_key("node:b", ALL_KEYS);
	write_member(world.index);
	CU_ASSERT_TRUE(is_member_revoked());
	record_key("node:b", 2);
	CU_ASSERT_FALSE(is_member_revoked());
	world_end(&world);
}

static void only_the_latest_keys_of_nodes_are_kept_for_clients(void)
{
	struct buf keys;
	begin_open();
	for (unsigned key = 1; key <= REVOKED_KEYS_MAX + 1; key++)
		revoke_key("node:b", key);
	revoke_key("client:web", 1000);
	buf_init(&keys, 1 << 16);
	CU_ASSERT_EQUAL_FATAL(directory_setting(world.directory, SETTING_REVOKED_NODE_KEYS, &keys),
	                      ERR_OK);
	CU_ASSERT_EQUAL(keys.size, REVOKED_KEYS_MAX * SHA256_SIZE);
	struct certificate_summary first = make_summary("node:b", 2);
	CU_ASSERT_EQUAL(memcmp(keys.data, first.key, SHA256_SIZE), 0);
	buf_finish(&keys);
	world_end(&world);
}

static void revocations_outlast_a_restart_and_travel_in_snapshots(void)
{
	char path[128];
	uint64_t index;
	begin_open();
	revoke_key("client:web", ALL_KEYS);
	world_reopen(&world);
	CU_ASSERT_EQUAL(judge_key("client:web", 1), REVOKED_IDENTITY);
	struct world from = world;
	CU_ASSERT_EQUAL(
		directory_machine.snapshot(from.directory, world_path(&from, "copy", path), &index),
		ERR_OK);
	world_begin(&world);
	CU_ASSERT_EQUAL(directory_machine.restore(world.directory, path, index), ERR_OK);
	CU_ASSERT_EQUAL(judge_key("client:web", 1), REVOKED_IDENTITY);
	world_end(&world);
	world_end(&from);
}

static size_t count_in_folder(const char *cluster)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	CHECK_EQUAL(
		certificates_read_folder(world.folder, &(struct bytes){ cluster, ID_SIZE }, &list),
		ERR_OK);
	size_t count = list.n_entries;
	certificates_release(&list);
	return count;
}

static void state_folder_is_read_only_for_its_own_cluster(void)
{
	begin_open();
	world_setting(&world, SETTING_CLUSTER, "sixteen bytes...");
	revoke_key("client:web", ALL_KEYS);
	world_close(&world);
	CU_ASSERT_EQUAL(count_in_folder("sixteen bytes..."), 1);
	CU_ASSERT_EQUAL(count_in_folder("another cluster."), 0);
	folder_remove(world.folder);
	secret_destroy(world.key);
}

/* Only the totals are set: filling the list takes long under the sanitizers. */
static void set_entry_count(uint64_t count)
{
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	struct buf value;
	buf_init(&value, 16);
	buf_add_u64(&value, count);
	buf_add_u64(&value, directory_revocations(world.directory));
	change.name = "certificates";
	change.value = (ProtobufCBinaryData){ value.size, value.data };
	event.change_case = CRATON__EVENT__CHANGE_SETTING_CHANGED;
	event.setting_changed = &change;
	world_do(&world, &event, NULL);
	buf_finish(&value);
	world_reopen(&world);
}

static void full_list_drops_expired_records_but_no_revocation(void)
{
	begin_open();
	record_key("client:old", 1);
	revoke_key("client:gone", 2);
	revoke_key("client:back", ALL_KEYS);
	record_key("client:back", 3);
	set_entry_count(CERTIFICATES_RECORDED_MAX);
	CU_ASSERT_EQUAL(record_key("client:new", 4), OUTCOME_OVER_QUOTA);
	CU_ASSERT_EQUAL(record_key("client:old", 1), OUTCOME_DONE);
	world.time_ms += 5000;
	CU_ASSERT_EQUAL(record_key("client:new", 4), OUTCOME_DONE);
	world_reopen(&world); /* which checks the digest */
	CU_ASSERT_EQUAL(count_entries(), 4);
	CU_ASSERT_EQUAL(judge_key("client:gone", 2), REVOKED_KEY);
	CU_ASSERT_EQUAL(judge_key("client:back", 3), ACCEPTED);
	world_end(&world);
}

static void revocations_have_room_beyond_the_records(void)
{
	begin_open();
	record_key("client:web", 1);
	set_entry_count(CERTIFICATES_MAX - 1);
	CU_ASSERT_EQUAL(revoke_key("client:one", ALL_KEYS), OUTCOME_DONE);
	CU_ASSERT_EQUAL(revoke_key("client:two", ALL_KEYS), OUTCOME_OVER_QUOTA);
	CU_ASSERT_EQUAL(revoke_key("client:web", 1), OUTCOME_DONE);
	world_end(&world);
}

static enum outcome revoke_all(Craton__CertificateInfo **targets, size_t count)
{
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.targets = targets;
	change.n_targets = count;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED;
	event.certificates_revoked = &change;
	return world_do(&world, &event, NULL);
}

static void revocation_of_several_targets_takes_all_or_none(void)
{
	struct certificate_summary web = make_summary("client:web", 1),
				   shop = make_summary("client:shop", 2);
	Craton__CertificateInfo first = certificate_summary_message(&web),
				second = certificate_summary_message(&shop);
	Craton__CertificateInfo *targets[] = { &first, &second };
	begin_open();
	second.key.len--;
	CU_ASSERT_EQUAL(revoke_all(targets, 2), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(judge_key("client:web", 1), ACCEPTED);
	second.key.len++;
	CU_ASSERT_EQUAL(revoke_all(targets, 2), OUTCOME_DONE);
	CU_ASSERT_EQUAL(judge_key("client:web", 1), REVOKED_KEY);
	CU_ASSERT_EQUAL(judge_key("client:shop", 2), REVOKED_KEY);
	world_end(&world);
}

static void record_without_a_key_does_not_undo_the_revocation_of_an_identity(void)
{
	struct certificate_summary summary = make_summary("client:web", 0);
	Craton__CertificateInfo entry = certificate_summary_message(&summary);
	Craton__Event event = make_record_event(&entry);
	entry.key.len = 0;
	begin_open();
	revoke_key("client:web", ALL_KEYS);
	CU_ASSERT_EQUAL(world_do(&world, &event, NULL), OUTCOME_MALFORMED);
	CU_ASSERT_EQUAL(judge_key("client:web", 1), REVOKED_IDENTITY);
	world_end(&world);
}

static void revocation_holds_although_the_leaders_clock_shows_zero(void)
{
	begin_open();
	world.time_ms = 0;
	revoke_key("client:web", 1);
	CU_ASSERT_EQUAL(judge_key("client:web", 1), REVOKED_KEY);
	world_end(&world);
}

static void event_of_an_actor_whose_key_alone_is_revoked_changes_nothing(void)
{
	begin_open();
	revoke_key("client:web", 1);
	CU_ASSERT_EQUAL(destroy_as("client:web", 1), OUTCOME_STALE);
	CU_ASSERT_EQUAL(destroy_as("client:web", 2), OUTCOME_NOT_FOUND);
	world_end(&world);
}

static void revoked_member_stays_marked_when_a_key_is_revoked_or_it_is_invited_again(void)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	struct member_event event;
	member.name = "b";
	member.address = "b:1";
	member.stage = CRATON__MEMBER_STAGE__MEMBER_INVITED;
	member_event_init(&event, &member, 0, 0);
	begin_open();
	CU_ASSERT_EQUAL(world_do(&world, &event.event, NULL), OUTCOME_DONE);
	revoke_key("node:b", ALL_KEYS);
	revoke_key("node:b", 1);
	CU_ASSERT_TRUE(is_member_revoked());
	member.learner = true;
	CU_ASSERT_EQUAL(world_do(&world, &event.event, NULL), OUTCOME_DONE);
	CU_ASSERT_TRUE(is_member_revoked());
	world_end(&world);
}

/* A node checks a connection's certificate again only when this number changes. */
static void each_revocation_is_counted(void)
{
	begin_open();
	revoke_key("client:web", 1);
	revoke_key("client:web", 2);
	CU_ASSERT_EQUAL(directory_revocations(world.directory), 2);
	world_reopen(&world);
	revoke_key("client:web", ALL_KEYS);
	CU_ASSERT_EQUAL(directory_revocations(world.directory), 3);
	world_end(&world);
}

TESTS("store: certificates", SAY(nothing_is_stored_before_the_gate_is_open),
      SAY(entry_needs_an_identity), SAY(revoked_key_is_refused_under_every_identity),
      SAY(revoked_identity_accepts_only_new_keys_that_are_recorded_later),
      SAY(conditional_revocation_fails_after_another_one),
      SAY(event_of_a_revoked_actor_changes_nothing),
      SAY(member_is_marked_until_a_new_key_is_recorded),
      SAY(only_the_latest_keys_of_nodes_are_kept_for_clients),
      SAY(revocations_outlast_a_restart_and_travel_in_snapshots),
      SAY(state_folder_is_read_only_for_its_own_cluster),
      SAY(full_list_drops_expired_records_but_no_revocation),
      SAY(revocations_have_room_beyond_the_records),
      SAY(revocation_of_several_targets_takes_all_or_none),
      SAY(record_without_a_key_does_not_undo_the_revocation_of_an_identity),
      SAY(revocation_holds_although_the_leaders_clock_shows_zero),
      SAY(event_of_an_actor_whose_key_alone_is_revoked_changes_nothing),
      SAY(revoked_member_stays_marked_when_a_key_is_revoked_or_it_is_invited_again),
      SAY(each_revocation_is_counted))
