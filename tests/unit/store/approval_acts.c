/* Which events are acts, and their words. */
#include "store/cluster/members.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"
#include <string.h>

#define ZEROS "00000000000000000000000000000000000000000000000000000000000000"
#define STALE_MARK 9

/* The change waits with these words, and is done after one more vote. */
#define CHECK_ACT(change, words) \
	do { \
		CHECK_EQUAL(change, OUTCOME_WAITS); \
		CU_ASSERT_STRING_EQUAL(cluster_get_words(cluster_waiting), words); \
		CHECK_EQUAL(cluster_vote(CAROL, cluster_waiting), OUTCOME_DONE); \
		CHECK_EQUAL(change, OUTCOME_DONE); \
	} while (0)

static char *as_field(const char *text)
{
	return (char *)(uintptr_t)text;
}

/* NULL ends the list. */
static enum outcome set_access(const char *first, const char *second)
{
	Craton__SlotAccessSet change = CRATON__SLOT_ACCESS_SET__INIT;
	char *entries[] = { as_field(first), as_field(second) };
	change.slot = 2;
	change.allowed = entries;
	change.n_allowed = (size_t)(first != NULL) + (second != NULL);
	return cluster_send(ALICE, EVENT_WITH(SLOT_ACCESS_SET, slot_access_set, &change));
}

static enum outcome edit_access(const char *entry, bool is_removed)
{
	Craton__SlotAccessEdit change = CRATON__SLOT_ACCESS_EDIT__INIT;
	change.slot = 2;
	change.name = as_field(entry);
	change.is_removed = is_removed;
	return cluster_send(ALICE, EVENT_WITH(SLOT_ACCESS_EDITED, slot_access_edited, &change));
}

static void label_cannot_pass_for_the_words_around_it(void)
{
	cluster_renew();
	world_slot(&cluster, "a\" b\\ \x1b[2K");
	CHECK_ACT(cluster_remove_slot(ALICE, 2),
	          "remove, with all its keys, slot 2 \"a\\\" b\\\\ \\\\x1b[2K\"");
	CHECK_EQUAL(cluster_remove_slot(ALICE, 2), OUTCOME_NOT_FOUND);
}

static void more_access_is_an_act_and_less_is_not(void)
{
	cluster_renew();
	world_slot(&cluster, "pay");
	CHECK_EQUAL(set_access("client:web=sign", "client:db"), OUTCOME_DONE);
	CHECK_EQUAL(set_access("client:db", "client:web"), OUTCOME_DONE);
	CHECK_EQUAL(edit_access("client:web", false), OUTCOME_DONE);
	CHECK_EQUAL(edit_access("client:db=use", false), OUTCOME_DONE);
	CHECK_ACT(edit_access("client:web=use", false),
	          "give more access to slot 2 \"pay\": admit \"client:web\" with the rights use");
	CHECK_ACT(edit_access("client:new", false),
	          "give more access to slot 2 \"pay\": admit \"client:new\" with the rights all");
	CHECK_ACT(set_access("client:web", "client:x=sign"),
	          "give more access to slot 2 \"pay\": admit only \"client:web\" with the rights "
	          "use, \"client:x\" with the rights sign");
	CHECK_EQUAL(edit_access("client:web", true), OUTCOME_DONE);
	CHECK_EQUAL(edit_access("client:x", true), OUTCOME_DONE);
	CHECK_ACT(set_access(NULL, NULL),
	          "give more access to slot 2 \"pay\": admit every client with the rights all");
}

static enum outcome require_login(bool is_required)
{
	Craton__SlotSet change = CRATON__SLOT_SET__INIT;
	change.slot = 2;
	change.sets_requires_login = change.sets_objects_max = true;
	change.requires_login = is_required;
	change.objects_max = 5;
	return cluster_send(ALICE, EVENT_WITH(SLOT_SET, slot_set, &change));
}

static void ending_a_required_login_is_an_act(void)
{
	cluster_renew();
	world_slot(&cluster, "pay");
	CHECK_EQUAL(require_login(false), OUTCOME_DONE);
	CHECK_EQUAL(require_login(true), OUTCOME_DONE);
	CHECK_ACT(
		require_login(false),
		"let clients without a login change objects of slot 2 \"pay\", with max-objects 5");
}

static enum outcome set_pin(struct holder sender, bool by_so, bool by_administrator, uint8_t mark)
{
	uint8_t salt[16] = { 0 }, mac[32] = { mark };
	Craton__PinVerifier pin = CRATON__PIN_VERIFIER__INIT;
	Craton__PinSet change = CRATON__PIN_SET__INIT;
	pin.salt = (ProtobufCBinaryData){ sizeof salt, salt };
	pin.mac = (ProtobufCBinaryData){ sizeof mac, mac };
	change.slot = 2;
	change.role = CRATON__ROLE__ROLE_USER;
	change.pin = &pin;
	change.by_so = by_so;
	change.generation = mark == STALE_MARK ? 1 : 0;
	change.by_administrator = by_administrator;
	return cluster_send(sender, EVENT_WITH(PIN_SET, pin_set, &change));
}

static void administrators_reset_of_a_pin_is_an_act(void)
{
	cluster_renew();
	world_slot(&cluster, "pay");
	CHECK_EQUAL(set_pin((struct holder){ "client:officer", 7 }, true, false, 1), OUTCOME_DONE);
	CHECK_EQUAL(set_pin(ALICE, false, false, 2), OUTCOME_DONE);
	CHECK_EQUAL(set_pin(ALICE, true, true, STALE_MARK), OUTCOME_STALE);
	CHECK_EQUAL(set_pin(ROOT, true, true, 3), OUTCOME_WAITS);
	/* through a node that has not seen the gate open */
	CHECK_EQUAL(set_pin(DAVE, true, false, 3), OUTCOME_WAITS);
	CHECK_ACT(set_pin(ALICE, true, true, 4),
	          "reset the user PIN of slot 2 \"pay\" to the PIN with the mark 0400000000000000");
}

static enum outcome undelete_slot(uint64_t number)
{
	Craton__Undelete change = CRATON__UNDELETE__INIT;
	change.slot = 2;
	change.numbers = &number;
	change.n_numbers = 1;
	change.is_slot = true;
	return cluster_send(ALICE, EVENT_WITH(UNDELETE, undelete, &change));
}

static void undeleting_a_slot_is_an_act(void)
{
	cluster_renew();
	world_setting(&cluster, "keep-destroyed", "7d");
	world_slot_for(&cluster, "pay", (const char *[]){ "client:web" }, 1);
	CHECK_EQUAL(cluster_remove_slot(ALICE, 2), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	cluster.index = 99;
	CHECK_EQUAL(cluster_remove_slot(ALICE, 2), OUTCOME_DONE);
	CHECK_EQUAL(undelete_slot(99), OUTCOME_NOT_FOUND);
	CHECK_ACT(undelete_slot(100), "undelete slot 2 (number 100) as \"pay\", with its keys and "
	                              "PINs, and admit only \"client:web\" with the rights all");
}

static void lowering_a_protection_is_an_act_and_raising_it_is_not(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_set(ALICE, "keep-destroyed", "7d"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "audit-retention", "500d"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "minority", "refuse"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "minority", "serve"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "reads", "linearizable"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "reads", "session"), OUTCOME_DONE);
	CHECK_ACT(cluster_set(ALICE, "keep-destroyed", "1d"),
	          "change the setting keep-destroyed from 7d to 1d");
	CHECK_ACT(cluster_set(ALICE, "keep-destroyed", "off"),
	          "change the setting keep-destroyed from 1d to off");
	CHECK_ACT(cluster_set(ALICE, "audit-retention", "400d"),
	          "change the setting audit-retention from 500d to 400d");
	CHECK_ACT(cluster_set(ALICE, "audit-size", "1MiB"),
	          "change the setting audit-size from 256MiB to 1MiB");
	CHECK_ACT(cluster_set(ALICE, "approvals-wait", "1h"),
	          "change the setting approvals-wait from 1d to 1h");
	CHECK_ACT(cluster_set(ALICE, "approvals-wait", "2h"),
	          "change the setting approvals-wait from 1h to 2h");
	CHECK_ACT(cluster_set(ALICE, "approvals", "1"), "change the setting approvals from 2 to 1");
	CHECK_EQUAL(cluster_remove_slot(DAVE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_DONE);
}

static enum outcome change_member(uint64_t id, const char *address, Craton__MemberStage stage,
                                  bool is_learner)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	struct member_event event;
	member.id = id;
	member.name = as_field("d");
	member.address = as_field(address);
	member.stage = stage;
	member.learner = is_learner;
	member_event_init(&event, &member, id ? directory_members_version(cluster.directory) : 0,
	                  0);
	return cluster_send(ALICE, &event.event);
}

static void adding_moving_and_removing_a_member_are_acts(void)
{
	const Craton__MemberStage invited = CRATON__MEMBER_STAGE__MEMBER_INVITED;
	cluster_renew();
	CHECK_ACT(change_member(0, "host:1", invited, true), "add the learner \"d\" at \"host:1\"");
	CHECK_EQUAL(change_member(0, "host:1", invited, true), OUTCOME_DONE);
	CHECK_EQUAL(change_member(1, "host:1", invited, false), OUTCOME_DONE);
	CHECK_ACT(change_member(1, "other:1", invited, false),
	          "move the member \"d\" (id 1) to \"other:1\"");
	CHECK_ACT(change_member(1, "other:1", CRATON__MEMBER_STAGE__MEMBER_REMOVED, false),
	          "remove the member \"d\" (id 1) at \"other:1\"");
}

static Craton__SpareToken make_spare(const char *serial, int64_t passed_ms)
{
	Craton__SpareToken token = CRATON__SPARE_TOKEN__INIT;
	token.name = token.label = as_field("safe");
	token.serial = as_field(serial);
	token.passed_ms = passed_ms;
	return token;
}

static enum outcome record_spare(const char *serial, int64_t passed_ms)
{
	Craton__SpareToken token = make_spare(serial, passed_ms);
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	uint8_t packed[64];
	change.name = as_field(SETTING_SPARE "safe");
	change.value = (ProtobufCBinaryData){ craton__spare_token__pack(&token, packed), packed };
	return cluster_send(ALICE, EVENT_WITH(SETTING_CHANGED, setting_changed, &change));
}

static void recording_a_new_spare_token_is_an_act(void)
{
	cluster_renew();
	CHECK_ACT(record_spare("1", 0),
	          "record the spare token \"safe\" with the label \"safe\" and the serial \"1\"");
	CHECK_EQUAL(record_spare("1", 1000), OUTCOME_DONE);
	CHECK_EQUAL(record_spare("2", 0), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_set(ALICE, SETTING_SPARE "safe", ""), OUTCOME_DONE);
}

static void approved_export_covers_the_record_of_its_spare_token_but_no_second_export(void)
{
	Craton__SpareToken token = make_spare("1", 0);
	Craton__ActBegun act = CRATON__ACT_BEGUN__INIT;
	cluster_renew();
	act.words = as_field("export");
	act.spare = &token;
	CHECK_ACT(cluster_send(ALICE, EVENT_WITH(ACT_BEGUN, act_begun, &act)), "export");
	CHECK_EQUAL(cluster_send(ALICE, EVENT_WITH(ACT_BEGUN, act_begun, &act)), OUTCOME_WAITS);
	CHECK_EQUAL(record_spare("2", 0), OUTCOME_WAITS);
	CHECK_EQUAL(record_spare("1", 0), OUTCOME_DONE);
}

static void revoking_a_client_is_no_act_but_accepting_its_name_again_is(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_record(ALICE, (struct holder){ "client:web", 7 }), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "client:web", 0 }), OUTCOME_DONE);
	CHECK_ACT(cluster_record(ALICE, (struct holder){ "client:web", 8 }),
	          "accept again the revoked name \"client:web\" with the key 08" ZEROS);
	CHECK_EQUAL(cluster_record(ALICE, (struct holder){ "client:web", 8 }), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(ALICE, DAVE), OUTCOME_DONE);
}

static void each_way_of_revoking_an_approver_is_an_act(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "admin:bob", 0 }), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "client:x", BOB.key }), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "admin:bob", 9 }), OUTCOME_DONE);
	CHECK_EQUAL(cluster_record(DAVE, BOB), OUTCOME_DONE);
	CHECK_ACT(cluster_record(ALICE, (struct holder){ "client:x", BOB.key }),
	          "record an approver's key under the name \"client:x\" with the key 02" ZEROS);
	CHECK_ACT(cluster_revoke(ALICE, (struct holder){ "client:x", 0 }),
	          "revoke \"client:x\", and so the approver bob");
}

static void each_way_of_revoking_a_node_is_an_act(void)
{
	Craton__CertificatesRevoked change = CRATON__CERTIFICATES_REVOKED__INIT;
	struct held_certificate unrecorded;
	Craton__CertificateInfo *targets[] = { holder_describe((struct holder){ "client:x", 8 },
		                                               &unrecorded) };
	cluster_renew();
	change.targets = targets;
	change.n_targets = 1;
	change.is_conditional = true;
	CHECK_EQUAL(
		cluster_send(DAVE, EVENT_WITH(CERTIFICATES_REVOKED, certificates_revoked, &change)),
		OUTCOME_WAITS);
	CHECK_EQUAL(cluster_record(DAVE, (struct holder){ "node:b", 7 }), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "client:x", 7 }), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_record(DAVE, (struct holder){ "client:x", 7 }), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "client:x", 0 }), OUTCOME_WAITS);
	CHECK_ACT(cluster_revoke(ALICE, (struct holder){ "node:c", 0 }),
	          "revoke \"node:c\", and so a node's certificate");
}

static void adding_and_removing_an_approver_are_acts(void)
{
	cluster_renew();
	CHECK_ACT(
		cluster_change_approver(ALICE, CRATON__APPROVER_CHANGE__APPROVER_ADD, "dave", DAVE),
		"add the approver dave, who is \"admin:dave\" with the key 04" ZEROS);
	CHECK_ACT(cluster_change_approver(ALICE, CRATON__APPROVER_CHANGE__APPROVER_REMOVE, "bob",
	                                  ROOT),
	          "remove the approver bob, who is \"admin:bob\" with the key 02" ZEROS);
}

TESTS_WITH("store: approval acts", NULL, cluster_end,
           SAY(label_cannot_pass_for_the_words_around_it),
           SAY(more_access_is_an_act_and_less_is_not), SAY(ending_a_required_login_is_an_act),
           SAY(administrators_reset_of_a_pin_is_an_act), SAY(undeleting_a_slot_is_an_act),
           SAY(lowering_a_protection_is_an_act_and_raising_it_is_not),
           SAY(adding_moving_and_removing_a_member_are_acts),
           SAY(recording_a_new_spare_token_is_an_act),
           SAY(approved_export_covers_the_record_of_its_spare_token_but_no_second_export),
           SAY(revoking_a_client_is_no_act_but_accepting_its_name_again_is),
           SAY(each_way_of_revoking_an_approver_is_an_act),
           SAY(each_way_of_revoking_a_node_is_an_act),
           SAY(adding_and_removing_an_approver_are_acts))
