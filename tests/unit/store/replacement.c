/* The event that replaces a member, and the hosts that its approval covers. */
#include "store/cluster/replacement.h"
#include "common/messages/bytes.h"
#include "store/cluster/backup_mark.h"
#include "store/cluster/certificates.h"
#include "store/level.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"
#include <string.h>

#define ZEROS "00000000000000000000000000000000000000000000000000000000000000"
#define OLD_KEY ((struct holder){ "node:c", 7 })
#define NEW_KEY ((struct holder){ "node:c", 8 })

static uint8_t transport_key[SHA256_SIZE] = { 9 }, code_hash[SHA256_SIZE] = { 10 };
static uint8_t other_hash[SHA256_SIZE] = { 11 };

static struct held_certificate certificate, revoked_name;
static Craton__CertificateInfo *targets[1];
static Craton__CertificatesRevoked revoked;
static Craton__Replacement host;
static Craton__MemberReplaced change;

static void add_founder(uint64_t id, const char *name, const char *address)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	struct member_event event;
	member.id = id;
	member.name = wire_text(name);
	member.address = wire_text(address);
	member.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	member_event_init(&event, &member, 0, 0);

	CHECK_EQUAL(cluster_send(ALICE, &event.event), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_send(ALICE, &event.event), OUTCOME_DONE);
}

static void reset_change(void)
{
	craton__member_replaced__init(&change);
	change.host = &host;
	change.revoked = &revoked;
	change.certificate = holder_describe(NEW_KEY, &certificate);
	change.version = directory_members_version(cluster.directory);

	craton__replacement__init(&host);
	host.old_id = 3;
	host.address = wire_text("new:1");
	host.level = wire_text("trusted");
	host.tls_key = change.certificate->key;
	host.transport_key = (ProtobufCBinaryData){ SHA256_SIZE, transport_key };
	host.code_hash = (ProtobufCBinaryData){ SHA256_SIZE, code_hash };

	craton__certificates_revoked__init(&revoked);
	targets[0] = holder_describe((struct holder){ "node:c", 0 }, &revoked_name);
	revoked.targets = targets;
	revoked.n_targets = 1;
	revoked.spared = host.tls_key;
}

static void prepare_cluster(void)
{
	cluster_renew();
	CHECK_EQUAL(world_setting(&cluster, SETTING_LEVEL, "5"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_record(ALICE, OLD_KEY), OUTCOME_DONE);
	add_founder(1, "a", "a:1");
	add_founder(2, "b", "b:1");
	add_founder(3, "c", "c:1");
	reset_change();
}

/* Sends the change, and then undoes the test's alterations of it. */
static enum outcome send_change(void)
{
	enum outcome outcome = cluster_send(ALICE,
	                                    EVENT_WITH(MEMBER_REPLACED, member_replaced, &change));
	reset_change();
	return outcome;
}

static void approve_change(void)
{
	CHECK_EQUAL(send_change(), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
}

static Craton__Revocation judge_holder(struct holder holder)
{
	struct held_certificate held;
	struct key_forms forms = certificate_get_forms(holder_describe(holder, &held));
	Craton__Revocation revocation;
	CHECK_EQUAL(certificates_judge(cluster.directory, holder.identity, &forms, &revocation),
	            ERR_OK);
	return revocation;
}

/* Checks `host` against the new member's record, and then undoes the test's alterations of it. */
static bool try_admission(int64_t after_ms, Craton__MemberStage stage)
{
	struct members members;
	CU_ASSERT_EQUAL_FATAL(members_read(cluster.directory, &members), ERR_OK);

	Craton__Member *member = members_find_id(&members, 4)->member;
	member->stage = stage;
	bool is_approved = replacement_approves_host(member, &host,
	                                             member->replacement->begun_ms + after_ms);

	members_finish(&members);
	reset_change();
	return is_approved;
}

static bool try_host(void)
{
	return try_admission(0, CRATON__MEMBER_STAGE__MEMBER_INVITED);
}

static void one_act_removes_revokes_and_invites(void)
{
	prepare_cluster();
	approve_change();
	CU_ASSERT_STRING_EQUAL(cluster_get_words(cluster_waiting),
	                       "replace the member \"c\" (id 3) by a new member at \"new:1\" with "
	                       "the TLS key 08" ZEROS
	                       ": revoke all other keys of that name, give the cluster secret to "
	                       "the host whose code has the mark 0a00000000000000, and give the "
	                       "domain keys at level trusted to the transport key 09000000 "
	                       "00000000 00000000 00000000 00000000 00000000 00000000 00000000");
	CU_ASSERT_FALSE(directory_has_removed(cluster.directory, 3));
	CHECK_EQUAL(judge_holder(OLD_KEY), CRATON__REVOCATION__NOT_REVOKED);

	CHECK_EQUAL(send_change(), OUTCOME_DONE);
	CU_ASSERT_TRUE(directory_has_removed(cluster.directory, 3));
	CHECK_EQUAL(judge_holder(OLD_KEY), CRATON__REVOCATION__REVOKED_KEY);
	CHECK_EQUAL(judge_holder((struct holder){ "node:c", 12 }),
	            CRATON__REVOCATION__REVOKED_IDENTITY);
	CHECK_EQUAL(judge_holder(NEW_KEY), CRATON__REVOCATION__NOT_REVOKED);

	CHECK_EQUAL(send_change(), OUTCOME_CONFLICT);
}

static void each_other_parameter_needs_other_votes(void)
{
	prepare_cluster();
	approve_change();

	host.address = wire_text("other:1");
	CHECK_EQUAL(send_change(), OUTCOME_WAITS);
	host.level = wire_text("user");
	CHECK_EQUAL(send_change(), OUTCOME_WAITS);
	host.transport_key.data = other_hash;
	CHECK_EQUAL(send_change(), OUTCOME_WAITS);
	host.code_hash.data = other_hash;
	CHECK_EQUAL(send_change(), OUTCOME_WAITS);
	certificate.key[1] = 1;
	CHECK_EQUAL(send_change(), OUTCOME_WAITS);
	change.learner = true;
	CHECK_EQUAL(send_change(), OUTCOME_WAITS);
}

static void event_cannot_do_more_than_its_words_say(void)
{
	prepare_cluster();
	approve_change();

	targets[0]->identity = wire_text("node:a");
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	change.certificate->identity = wire_text("admin:eve");
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	change.certificate->key.data = other_hash;
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	host.is_witness = true;
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	change.host = NULL;
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);

	host.address = wire_text("a:1");
	CHECK_EQUAL(send_change(), OUTCOME_CONFLICT);
	change.version--;
	CHECK_EQUAL(send_change(), OUTCOME_CONFLICT);
	CHECK_EQUAL(send_change(), OUTCOME_DONE);
}

static void replacement_must_revoke_the_whole_name(void)
{
	prepare_cluster();
	approve_change();

	change.revoked = NULL;
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	revoked.n_targets = 0;
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	revoked.is_conditional = true;
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	holder_describe(OLD_KEY, &revoked_name);
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);

	CU_ASSERT_FALSE(directory_has_removed(cluster.directory, 3));
	CHECK_EQUAL(send_change(), OUTCOME_DONE);
}

static void malformed_host_gets_no_act(void)
{
	prepare_cluster();
	host.code_hash.len--;
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	host.address = wire_text("");
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);
	host.transport_key.len = 0;
	CHECK_EQUAL(send_change(), OUTCOME_MALFORMED);

	host.transport_key.len = 0;
	host.level = wire_text("");
	CHECK_EQUAL(send_change(), OUTCOME_WAITS);
	CU_ASSERT_PTR_NOT_NULL(strstr(cluster_get_words(cluster_waiting), "no domain keys"));
}

static void approval_admits_only_the_named_host(void)
{
	prepare_cluster();
	approve_change();
	CHECK_EQUAL(send_change(), OUTCOME_DONE);
	CU_ASSERT_TRUE(try_host());

	host.address = wire_text("other:1");
	CU_ASSERT_FALSE(try_host());
	host.level = wire_text("user");
	CU_ASSERT_FALSE(try_host());
	host.is_witness = true;
	CU_ASSERT_FALSE(try_host());
	host.tls_key.data = other_hash;
	CU_ASSERT_FALSE(try_host());
	host.transport_key.data = other_hash;
	CU_ASSERT_FALSE(try_host());
	host.code_hash.data = other_hash;
	CU_ASSERT_FALSE(try_host());

	CU_ASSERT_FALSE(try_admission(ACT_LIFE_MS, CRATON__MEMBER_STAGE__MEMBER_INVITED));
	CU_ASSERT_FALSE(try_admission(0, CRATON__MEMBER_STAGE__MEMBER_ADMITTED));

	/* The host has received everything, but its admission was not recorded. */
	host.transport_key.len = 0;
	host.code_hash.len = 0;
	CU_ASSERT_TRUE(try_host());
}

static void replacement_without_votes_approves_no_host(void)
{
	prepare_cluster();
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_DONE);

	host.has_votes = true;
	CHECK_EQUAL(send_change(), OUTCOME_DONE);
	CU_ASSERT_FALSE(try_host());
}

static bool is_replacement_a_change(const char *level)
{
	struct backup_mark mark;
	prepare_cluster();
	CHECK_EQUAL(world_setting(&cluster, SETTING_LEVEL, level), OUTCOME_DONE);
	approve_change();
	CHECK_EQUAL(send_change(), OUTCOME_DONE);

	CHECK_EQUAL(directory_backup_mark(cluster.directory, &mark), ERR_OK);
	return mark.change_index == cluster.index;
}

static void replacement_needs_a_new_backup_from_level_6(void)
{
	CU_ASSERT_FALSE(is_replacement_a_change("5"));
	CU_ASSERT_TRUE(is_replacement_a_change("6"));
}

TESTS_WITH("store: replacement", NULL, cluster_end, SAY(one_act_removes_revokes_and_invites),
           SAY(each_other_parameter_needs_other_votes),
           SAY(event_cannot_do_more_than_its_words_say), SAY(approval_admits_only_the_named_host),
           SAY(replacement_without_votes_approves_no_host),
           SAY(replacement_must_revoke_the_whole_name), SAY(malformed_host_gets_no_act),
           SAY(replacement_needs_a_new_backup_from_level_6))
