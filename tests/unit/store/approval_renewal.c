/* Renewals beside approvals: the members' published keys, and the votes of an approver's new key.
 */
#include "common/messages/bytes.h"
#include "store/approval/member_keys.h"
#include "store/cluster/certificates.h"
#include "store/level.h"
#include "store/cluster/members.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"

#define MEMBER_ID 7
#define NODE(key) ((struct holder){ "node:c", key })
#define CLIENT(key) ((struct holder){ "client:decoy", key })
#define NEW_ALICE ((struct holder){ "admin:alice", 11 })

enum { PRESENT = 20, NEXT, NEXT_COMPRESSED, FOREIGN };

static void add_form(struct key_forms *forms, unsigned key)
{
	struct held_certificate certificate;
	key_forms_add(forms, holder_describe(NODE(key), &certificate)->key.data);
}

static void publish_keys(void)
{
	struct setting_name name = setting_name_member(SETTING_MEMBER_KEYS, MEMBER_ID);
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	struct member_keys keys = { .present.count = 0 };
	struct request_record record;
	struct buf value;

	add_form(&keys.present, PRESENT);
	add_form(&keys.next, NEXT);
	add_form(&keys.next, NEXT_COMPRESSED);
	buf_init(&value, SETTING_SIZE_MAX);
	CU_ASSERT_TRUE(member_keys_pack(&keys, &value));

	change.name = name.text;
	change.value = (ProtobufCBinaryData){ value.size, value.data };
	CHECK_EQUAL(
		world_do(&cluster, EVENT_WITH(SETTING_CHANGED, setting_changed, &change), &record),
		OUTCOME_DONE);
	buf_finish(&value);
}

static void begin_with_member(const char *level, Craton__MemberStage stage)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	struct member_event event;
	struct request_record record;

	cluster_renew();
	CHECK_EQUAL(world_setting(&cluster, SETTING_LEVEL, level), OUTCOME_DONE);

	member.id = MEMBER_ID;
	member.name = wire_text("c");
	member.address = wire_text("c:1");
	member.stage = stage;
	member_event_init(&event, &member, 0, 0);
	CHECK_EQUAL(world_do(&cluster, &event.event, &record), OUTCOME_DONE);
	publish_keys();
}

static void begin_case(void)
{
	begin_with_member("5", CRATON__MEMBER_STAGE__MEMBER_ADMITTED);
}

static void run_approved(enum outcome (*send)(struct holder, struct holder), struct holder subject)
{
	CHECK_EQUAL(send(ALICE, subject), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(send(ALICE, subject), OUTCOME_DONE);
}

static void bring_node_back(void)
{
	run_approved(cluster_revoke, NODE(0));
	run_approved(cluster_record, NODE(PRESENT));
}

static enum outcome renew_approver(struct holder present, struct holder next)
{
	return cluster_change_approver(present, CRATON__APPROVER_CHANGE__APPROVER_RENEW, "", next);
}

static void only_a_members_own_key_is_recorded_without_votes(void)
{
	begin_case();
	bring_node_back();
	CHECK_EQUAL(cluster_record(DAVE, NODE(FOREIGN)), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_record(DAVE, NODE(NEXT)), OUTCOME_DONE);
}

static void next_key_of_a_revoked_member_needs_votes(void)
{
	begin_case();
	bring_node_back();
	run_approved(cluster_revoke, NODE(PRESENT));
	CHECK_EQUAL(cluster_record(DAVE, NODE(NEXT)), OUTCOME_WAITS);
}

static void published_keys_do_not_count_below_the_gate(void)
{
	begin_with_member("4", CRATON__MEMBER_STAGE__MEMBER_ADMITTED);
	bring_node_back();
	CHECK_EQUAL(cluster_record(DAVE, NODE(NEXT)), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_revoke(DAVE, CLIENT(NEXT)), OUTCOME_DONE);
}

static void published_keys_of_a_removed_member_do_not_count(void)
{
	begin_with_member("5", CRATON__MEMBER_STAGE__MEMBER_REMOVED);
	bring_node_back();
	CHECK_EQUAL(cluster_record(DAVE, NODE(NEXT)), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_revoke(DAVE, CLIENT(NEXT)), OUTCOME_DONE);
}

static void only_the_name_of_a_removed_member_is_revoked_without_votes(void)
{
	begin_with_member("6", CRATON__MEMBER_STAGE__MEMBER_REMOVED);
	CHECK_EQUAL(cluster_revoke(DAVE, NODE(0)), OUTCOME_WAITS);
	begin_with_member("7", CRATON__MEMBER_STAGE__MEMBER_INVITED);
	CHECK_EQUAL(cluster_revoke(DAVE, NODE(0)), OUTCOME_WAITS);

	begin_with_member("7", CRATON__MEMBER_STAGE__MEMBER_REMOVED);
	CHECK_EQUAL(cluster_record(DAVE, NODE(PRESENT)), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "node:d", 0 }), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_revoke(DAVE, NODE(0)), OUTCOME_DONE);
}

static void another_nodes_key_under_a_removed_name_needs_votes(void)
{
	begin_with_member("7", CRATON__MEMBER_STAGE__MEMBER_REMOVED);
	CHECK_EQUAL(cluster_record(DAVE, (struct holder){ "node:b", FOREIGN }), OUTCOME_DONE);
	CHECK_EQUAL(cluster_record(DAVE, NODE(FOREIGN)), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(DAVE, NODE(0)), OUTCOME_WAITS);
}

static void only_the_holder_of_a_revoked_name_renews_it_without_votes(void)
{
	struct holder erin = { "admin:erin", 30 }, next = { "admin:erin", 31 };
	begin_case();
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "admin:erin", 0 }), OUTCOME_DONE);
	CHECK_EQUAL(cluster_record(erin, erin), OUTCOME_STALE);

	run_approved(cluster_record, erin);
	CHECK_EQUAL(cluster_record(DAVE, next), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_record(erin, next), OUTCOME_DONE);

	struct held_certificate similar;
	Craton__CertificateInfo *entry = holder_describe(next, &similar);
	similar.key[SHA256_SIZE - 1] = 1;
	CHECK_EQUAL(
		cluster_send(erin, EVENT_WITH(CERTIFICATE_RECORDED, certificate_recorded, entry)),
		OUTCOME_WAITS);
}

static void revoking_a_published_key_needs_votes_under_any_name(void)
{
	for (unsigned key = PRESENT; key <= FOREIGN; key++) {
		enum outcome expected = key == FOREIGN ? OUTCOME_DONE : OUTCOME_WAITS;
		begin_case();
		CHECK_EQUAL(cluster_record(DAVE, CLIENT(key)), OUTCOME_DONE);
		CHECK_EQUAL(cluster_revoke(DAVE, CLIENT(0)), expected);
		CHECK_EQUAL(cluster_revoke(DAVE, CLIENT(key)), expected);
	}
}

static void revoking_a_hash_that_begins_like_a_nodes_needs_votes(void)
{
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	struct held_certificate similar;
	Craton__CertificateInfo *target = holder_describe(CLIENT(PRESENT), &similar);
	similar.key[SHA256_SIZE - 1] = 1;
	change.targets = &target;
	change.n_targets = 1;

	begin_case();
	CHECK_EQUAL(cluster_record(DAVE, NODE(PRESENT)), OUTCOME_DONE);
	CHECK_EQUAL(
		cluster_send(DAVE, EVENT_WITH(CERTIFICATES_REVOKED, certificates_revoked, &change)),
		OUTCOME_WAITS);
}

static void recording_a_hash_that_begins_alike_undoes_no_revocation(void)
{
	struct held_certificate similar;
	Craton__CertificateInfo *entry = holder_describe(CLIENT(FOREIGN), &similar);
	similar.key[SHA256_SIZE - 1] = 1;

	begin_case();
	CHECK_EQUAL(cluster_revoke(ALICE, CLIENT(FOREIGN)), OUTCOME_DONE);
	CHECK_EQUAL(
		cluster_send(DAVE, EVENT_WITH(CERTIFICATE_RECORDED, certificate_recorded, entry)),
		OUTCOME_CONFLICT);
}

static void hash_that_begins_alike_is_not_revoked_in_place_of_the_key(void)
{
	struct held_certificate real, similar;
	Craton__CertificateInfo *entry = holder_describe(CLIENT(FOREIGN), &similar);
	similar.key[SHA256_SIZE - 1] = 1;

	begin_case();
	CHECK_EQUAL(
		cluster_send(DAVE, EVENT_WITH(CERTIFICATE_RECORDED, certificate_recorded, entry)),
		OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(ALICE, CLIENT(FOREIGN)), OUTCOME_DONE);

	Craton__Revocation revocation;
	struct key_forms forms = certificate_get_forms(holder_describe(CLIENT(FOREIGN), &real));
	CHECK_EQUAL(certificates_judge(cluster.directory, entry->identity, &forms, &revocation),
	            ERR_OK);
	CHECK_EQUAL(revocation, CRATON__REVOCATION__REVOKED_KEY);
}

static void act_and_vote_move_to_the_approvers_new_key(void)
{
	begin_case();
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(renew_approver(ALICE, NEW_ALICE), OUTCOME_DONE);
	CHECK_EQUAL(renew_approver(BOB, BOB), OUTCOME_DONE);

	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_remove_slot(NEW_ALICE, 1), OUTCOME_DONE);
}

static enum outcome remove_carol(struct holder sender, struct holder carol)
{
	return cluster_change_approver(sender, CRATON__APPROVER_CHANGE__APPROVER_REMOVE, "carol",
	                               carol);
}

static void key_of_a_removed_approver_brings_no_second_vote(void)
{
	begin_case();
	CHECK_EQUAL(cluster_remove_slot(DAVE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(ALICE, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_vote(CAROL, cluster_waiting), OUTCOME_DONE);
	run_approved(remove_carol, CAROL);

	CHECK_EQUAL(renew_approver(ALICE, CAROL), OUTCOME_DONE);
	CHECK_EQUAL(cluster_remove_slot(DAVE, 1), OUTCOME_WAITS);
}

static void new_key_brings_no_further_places_for_acts(void)
{
	begin_case();
	for (unsigned i = 0; i < ACTS_OF_ASKER_MAX; i++)
		CHECK_EQUAL(cluster_revoke(ALICE, NODE(FOREIGN + i)), OUTCOME_WAITS);

	CHECK_EQUAL(cluster_remove_slot(NEW_ALICE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(renew_approver(ALICE, NEW_ALICE), OUTCOME_TOO_MANY_ACTS);
}

TESTS_WITH("store: approval renewal", NULL, cluster_end,
           SAY(only_a_members_own_key_is_recorded_without_votes),
           SAY(next_key_of_a_revoked_member_needs_votes),
           SAY(published_keys_do_not_count_below_the_gate),
           SAY(published_keys_of_a_removed_member_do_not_count),
           SAY(only_the_name_of_a_removed_member_is_revoked_without_votes),
           SAY(another_nodes_key_under_a_removed_name_needs_votes),
           SAY(only_the_holder_of_a_revoked_name_renews_it_without_votes),
           SAY(revoking_a_published_key_needs_votes_under_any_name),
           SAY(revoking_a_hash_that_begins_like_a_nodes_needs_votes),
           SAY(recording_a_hash_that_begins_alike_undoes_no_revocation),
           SAY(hash_that_begins_alike_is_not_revoked_in_place_of_the_key),
           SAY(act_and_vote_move_to_the_approvers_new_key),
           SAY(key_of_a_removed_approver_brings_no_second_vote),
           SAY(new_key_brings_no_further_places_for_acts))
