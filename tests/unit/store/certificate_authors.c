/* The list of certificates after a stolen certificate has filled it. A key's number is the start of
 * its hash. */
#include "store/cluster/certificates.h"
#include "store/cluster/members.h"
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include "common/wire/transport/revoked_keys.h"
#include <stdio.h>
#include <string.h>

#define ACCEPTED CRATON__REVOCATION__NOT_REVOKED
#define REVOKED_KEY CRATON__REVOCATION__REVOKED_KEY
#define REVOKED_IDENTITY CRATON__REVOCATION__REVOKED_IDENTITY
#define ALL_KEYS 0
#define ROOT NULL
#define THIEF_KEY 1000

static struct world world;
static struct certificate_summary thief, owner;

static struct certificate_summary make_summary(const char *identity, unsigned key)
{
	struct certificate_summary summary = { .expires_ms = INT64_MAX };
	snprintf(summary.identity, sizeof summary.identity, "%s", identity);
	memcpy(summary.key, &key, sizeof key);
	key_forms_add(&summary.forms, summary.key);
	return summary;
}

static enum outcome apply_as(const struct certificate_summary *actor, Craton__Event event)
{
	Craton__CertificateInfo message = certificate_summary_message(actor ? actor : &owner);
	event.actor = actor ? &message : NULL;
	return world_do(&world, &event, NULL);
}

static enum outcome record_key(const struct certificate_summary *actor, const char *identity,
                               unsigned key)
{
	struct certificate_summary summary = make_summary(identity, key);
	Craton__CertificateInfo entry = certificate_summary_message(&summary);
	Craton__Event event = CRATON__EVENT__INIT;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATE_RECORDED;
	event.certificate_recorded = &entry;
	return apply_as(actor, event);
}

static enum outcome revoke_key(const struct certificate_summary *actor, const char *identity,
                               unsigned key)
{
	struct certificate_summary summary = make_summary(identity, key);
	Craton__CertificateInfo target = certificate_summary_message(&summary),
				*targets[] = { &target };
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	target.key.len = key == ALL_KEYS ? 0 : target.key.len;
	change.targets = targets;
	change.n_targets = 1;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATES_REVOKED;
	event.certificates_revoked = &change;
	return apply_as(actor, event);
}

/* `author` NULL: the entries of all. */
static enum outcome forget_entries(const struct certificate_summary *actor,
                                   const struct certificate_summary *author, int64_t since_ms,
                                   int64_t until_ms)
{
	Craton__CertificateInfo message = certificate_summary_message(author ? author : &owner);
	Craton__CertificateForget forget = CRATON__CERTIFICATE_FORGET__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	forget.author = author ? &message : NULL;
	forget.since_ms = since_ms;
	forget.until_ms = until_ms;
	event.change_case = CRATON__EVENT__CHANGE_CERTIFICATE_FORGET;
	event.certificate_forget = &forget;
	return apply_as(actor, event);
}

static Craton__Revocation judge_key(const char *identity, unsigned key)
{
	struct certificate_summary summary = make_summary(identity, key);
	Craton__Revocation revocation;
	CHECK_EQUAL(certificates_judge(world.directory, identity, &summary.forms, &revocation),
	            ERR_OK);
	return revocation;
}

/* The entries that are there, which must be those that the directory counts. */
static size_t count_entries(void)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	struct buf totals;
	buf_init(&totals, 16);
	CHECK_EQUAL(certificates_read(world.directory, &list), ERR_OK);
	CHECK_EQUAL(directory_setting(world.directory, SETTING_CERTIFICATES, &totals), ERR_OK);
	size_t count = list.n_entries;
	struct cursor cursor = cursor_over(totals.data, totals.size);
	CHECK_EQUAL(cursor_u64(&cursor), count);
	buf_finish(&totals);
	certificates_release(&list);
	return count;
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
	change.name = SETTING_CERTIFICATES;
	change.value = (ProtobufCBinaryData){ value.size, value.data };
	event.change_case = CRATON__EVENT__CHANGE_SETTING_CHANGED;
	event.setting_changed = &change;
	world_do(&world, &event, NULL);
	buf_finish(&value);
	world_reopen(&world);
}

static void begin_at(const char *level)
{
	world_begin(&world);
	world_setting(&world, SETTING_LEVEL, level);
	thief = make_summary("admin:bob", THIEF_KEY);
	owner = make_summary("admin:bob", THIEF_KEY + 1); /* the same name, with a new key */
}

static int64_t pass_time(void)
{
	world.time_ms += 1000;
	return world.time_ms;
}

/* ---- room */

static void thief_uses_up_only_its_own_share_of_a_full_list(void)
{
	begin_at("4");
	set_entry_count(CERTIFICATES_MAX);
	for (unsigned key = 1; key <= CERTIFICATES_SHARE; key++)
		CHECK_EQUAL(key % 2 ? revoke_key(&thief, "client:x", key)
		                    : record_key(&thief, "client:x", key),
		            OUTCOME_DONE);
	world_reopen(&world);
	CHECK_EQUAL(revoke_key(&thief, "client:y", ALL_KEYS), OUTCOME_OVER_QUOTA);
	CHECK_EQUAL(record_key(&thief, "client:y", 500), OUTCOME_OVER_QUOTA);
	CHECK_EQUAL(revoke_key(&owner, "admin:bob", THIEF_KEY), OUTCOME_DONE);
	CHECK_EQUAL(record_key(&owner, "client:y", 500), OUTCOME_DONE);
	world_end(&world);
}

static void root_has_room_after_all_administrators_and_the_list_stays_bounded(void)
{
	begin_at("4");
	set_entry_count(CERTIFICATES_SHARED_MAX);
	CHECK_EQUAL(revoke_key(&owner, "client:x", 1), OUTCOME_OVER_QUOTA);
	CHECK_EQUAL(record_key(ROOT, "client:x", 1), OUTCOME_DONE);
	set_entry_count(CERTIFICATES_ROOT_MAX - 1);
	CHECK_EQUAL(revoke_key(ROOT, "client:x", 2), OUTCOME_DONE);
	CHECK_EQUAL(revoke_key(ROOT, "client:x", 3), OUTCOME_OVER_QUOTA);
	world_end(&world);
}

static void level_3_has_no_reserve_no_authors_no_forms_and_forgets_nothing(void)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	begin_at("3");
	CHECK_EQUAL(revoke_key(&thief, "client:x", 1), OUTCOME_DONE);
	CHECK_EQUAL(forget_entries(ROOT, NULL, 0, INT64_MAX), OUTCOME_MALFORMED);
	CHECK_EQUAL(certificates_read(world.directory, &list), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(list.n_entries, 1);
	CHECK_EQUAL(list.entries[0]->author.len, 0);
	key_forms_add(&thief.forms, list.entries[0]->key.data);
	certificates_release(&list);
	set_entry_count(CERTIFICATES_MAX);
	CHECK_EQUAL(revoke_key(&thief, "client:x", 2), OUTCOME_OVER_QUOTA);
	CHECK_EQUAL(revoke_key(ROOT, "client:x", 2), OUTCOME_OVER_QUOTA);
	world_setting(&world, SETTING_LEVEL, "4");
	CHECK_EQUAL(revoke_key(&thief, "client:x", 2), OUTCOME_STALE);
	world_end(&world);
}

/* ---- forgetting */

static void forgetting_removes_the_thiefs_entries_and_keeps_real_revocations(void)
{
	begin_at("4");
	revoke_key(&thief, "client:before-theft", 1);
	int64_t theft_ms = pass_time();
	revoke_key(&owner, "client:meanwhile", 2);
	revoke_key(&thief, "client:before-theft", 1);
	revoke_key(&thief, "client:meanwhile", 2);
	revoke_key(&thief, "client:repeated", ALL_KEYS);
	revoke_key(&owner, "client:repeated", ALL_KEYS);
	record_key(&thief, "client:planted", 3);
	revoke_key(&owner, "client:planted", 3);
	record_key(&thief, "client:repeated", 4);
	record_key(&thief, "admin:bob", 5);
	revoke_key(&thief, "client:victim", ALL_KEYS);
	revoke_key(&thief, "client:victim", 6);
	revoke_key(&thief, "client:victim", 6);
	CHECK_EQUAL(forget_entries(&thief, &thief, theft_ms, INT64_MAX), OUTCOME_MALFORMED);
	revoke_key(&owner, "admin:bob", ALL_KEYS);
	uint64_t revocations = directory_revocations(world.directory);
	CHECK_EQUAL(forget_entries(ROOT, &thief, theft_ms, INT64_MAX), OUTCOME_DONE);
	CHECK_EQUAL(directory_revocations(world.directory), revocations + 1);
	world_reopen(&world); /* which checks the digest */
	for (unsigned key = 1; key <= 3; key++)
		CHECK_EQUAL(judge_key("client:any", key), REVOKED_KEY);
	CHECK_EQUAL(judge_key("client:repeated", 4), REVOKED_IDENTITY);
	CHECK_EQUAL(judge_key("admin:bob", THIEF_KEY), REVOKED_IDENTITY);
	CHECK_EQUAL(judge_key("client:victim", 6), ACCEPTED);
	CHECK_EQUAL(count_entries(), 5);
	world_end(&world);
}

static void entries_from_before_the_theft_and_an_authors_own_revocation_stay(void)
{
	begin_at("4");
	revoke_key(&thief, "client:before-theft", 1);
	record_key(&thief, "admin:bob", 2);
	int64_t theft_ms = pass_time();
	revoke_key(&thief, "admin:bob", THIEF_KEY);
	revoke_key(&owner, "admin:bob", ALL_KEYS);
	forget_entries(ROOT, &thief, theft_ms, INT64_MAX);
	forget_entries(ROOT, &owner, theft_ms, INT64_MAX);
	CHECK_EQUAL(count_entries(), 4);
	world_end(&world);
}

static void flood_of_level_3_is_forgotten_by_its_time_and_clients_learn_real_keys_again(void)
{
	struct buf keys;
	begin_at("3");
	revoke_key(&owner, "node:real", 999);
	int64_t theft_ms = pass_time();
	for (unsigned key = 1; key <= REVOKED_KEYS_MAX; key++)
		revoke_key(&thief, "node:x", key);
	int64_t end_ms = pass_time();
	revoke_key(&owner, "admin:bob", THIEF_KEY);
	world_setting(&world, SETTING_LEVEL, "4");
	CHECK_EQUAL(forget_entries(ROOT, NULL, theft_ms, end_ms), OUTCOME_DONE);
	CHECK_EQUAL(count_entries(), 2);
	buf_init(&keys, 1 << 16);
	CHECK_EQUAL(directory_setting(world.directory, SETTING_REVOKED_NODE_KEYS, &keys), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(keys.size, SHA256_SIZE);
	struct certificate_summary real = make_summary("node:real", 999);
	CHECK_EQUAL(memcmp(keys.data, real.key, SHA256_SIZE), 0);
	buf_finish(&keys);
	world_end(&world);
}

static void member_is_not_marked_once_its_revocation_is_forgotten(void)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	struct member_event event;
	struct members members;
	member.name = "b";
	member.address = "b:1";
	member.stage = CRATON__MEMBER_STAGE__MEMBER_INVITED;
	member_event_init(&event, &member, 0, 0);
	begin_at("4");
	CHECK_EQUAL(world_do(&world, &event.event, NULL), OUTCOME_DONE);
	revoke_key(&thief, "node:b", ALL_KEYS);
	forget_entries(ROOT, &thief, 0, INT64_MAX);
	CU_ASSERT_EQUAL_FATAL(members_read(world.directory, &members), ERR_OK);
	CU_ASSERT_FALSE(members_find_name(&members, "b")->member->is_revoked);
	members_finish(&members);
	world_end(&world);
}

TESTS("store: certificate_authors", SAY(thief_uses_up_only_its_own_share_of_a_full_list),
      SAY(root_has_room_after_all_administrators_and_the_list_stays_bounded),
      SAY(level_3_has_no_reserve_no_authors_no_forms_and_forgets_nothing),
      SAY(forgetting_removes_the_thiefs_entries_and_keeps_real_revocations),
      SAY(entries_from_before_the_theft_and_an_authors_own_revocation_stay),
      SAY(flood_of_level_3_is_forgotten_by_its_time_and_clients_learn_real_keys_again),
      SAY(member_is_not_marked_once_its_revocation_is_forgotten))
