/* How an act gets its votes, is used once, and ends. */
#include "store/audit.h"
#include "store/transfer/refounding.h"
#include "tests/check.h"
#include "tests/unit/store/approvers.h"
#include <stdio.h>
#include <string.h>

#define ADD CRATON__APPROVER_CHANGE__APPROVER_ADD
#define REMOVE CRATON__APPROVER_CHANGE__APPROVER_REMOVE
#define RENEW CRATON__APPROVER_CHANGE__APPROVER_RENEW
#define HOUR_MS (3600 * QUANTITY_SECOND_MS)

/* An act that can be done again and again. */
static enum outcome unlock(struct holder sender)
{
	Craton__SlotUnlocked change = CRATON__SLOT_UNLOCKED__INIT;
	change.slot = 1;
	return cluster_send(sender, EVENT_WITH(SLOT_UNLOCKED, slot_unlocked, &change));
}

static uint32_t approve_unlock(void)
{
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	return cluster_waiting;
}

static enum outcome begin_act(const char *words, bool is_for_each_node)
{
	Craton__ActBegun act = CRATON__ACT_BEGUN__INIT;
	act.words = (char *)(uintptr_t)words;
	act.is_for_each_node = is_for_each_node;
	return cluster_send(ALICE, EVENT_WITH(ACT_BEGUN, act_begun, &act));
}

static void act_changes_nothing_until_it_has_its_votes(void)
{
	struct slot_record slot;
	cluster_renew();
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_WAITS);
	uint32_t id = cluster_waiting;
	CHECK_EQUAL(cluster_vote(ALICE, id), OUTCOME_DONE);
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_waiting, id);
	CHECK_EQUAL(cluster_vote(BOB, id), OUTCOME_DONE);
	CHECK_EQUAL(directory_slot(cluster.directory, 1, &slot), ERR_OK);
	world_reopen(&cluster);
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_DONE);
	CHECK_EQUAL(directory_slot(cluster.directory, 1, &slot), ERR_NOT_FOUND);
}

static void approval_is_used_once(void)
{
	cluster_renew();
	uint32_t id = approve_unlock();
	CHECK_EQUAL(unlock(ALICE), OUTCOME_DONE);
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(CAROL, id), OUTCOME_NOT_FOUND);
}

static void approval_serves_only_its_asker_and_its_parameters(void)
{
	cluster_renew();
	uint32_t other = world_slot(&cluster, "other");
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_remove_slot(ALICE, other), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_remove_slot(DAVE, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_remove_slot(ROOT, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_remove_slot((struct holder){ "admin:alice", 9 }, 1), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_remove_slot(ALICE, 1), OUTCOME_DONE);
}

static void vote_for_other_words_is_refused(void)
{
	char words[] = "something harmless";
	Craton__ApprovalVote vote = CRATON__APPROVAL_VOTE__INIT;
	cluster_renew();
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
	vote.id = cluster_waiting;
	vote.words = words;
	CHECK_EQUAL(cluster_send(BOB, EVENT_WITH(APPROVAL_VOTED, approval_voted, &vote)),
	            OUTCOME_NOT_FOUND);
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
}

static void only_the_keys_of_approvers_count(void)
{
	cluster_renew();
	CHECK_EQUAL(unlock(DAVE), OUTCOME_WAITS);
	uint32_t id = cluster_waiting;
	CHECK_EQUAL(cluster_vote(DAVE, id), OUTCOME_LOCKED);
	CHECK_EQUAL(cluster_vote(ROOT, id), OUTCOME_LOCKED);
	CHECK_EQUAL(cluster_vote((struct holder){ "admin:bob", 9 }, id), OUTCOME_LOCKED);
	CHECK_EQUAL(cluster_vote((struct holder){ "admin:robert", BOB.key }, id), OUTCOME_LOCKED);
	CHECK_EQUAL(cluster_vote(ALICE, id), OUTCOME_DONE);
	CHECK_EQUAL(cluster_vote(ALICE, id), OUTCOME_DONE);
	CHECK_EQUAL(unlock(DAVE), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, id), OUTCOME_DONE);
	CHECK_EQUAL(unlock(DAVE), OUTCOME_DONE);
}

static void vote_of_a_revoked_approver_counts_no_more(void)
{
	cluster_renew();
	approve_unlock();
	CHECK_EQUAL(cluster_revoke(ALICE, BOB), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(CAROL, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(ALICE, BOB), OUTCOME_DONE);
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
}

static void approval_expires_after_a_day(void)
{
	cluster_renew();
	approve_unlock();
	cluster.time_ms += ACT_LIFE_MS - HOUR_MS;
	CHECK_EQUAL(unlock(ALICE), OUTCOME_DONE);
	uint32_t id = approve_unlock();
	cluster.time_ms += ACT_LIFE_MS;
	CU_ASSERT_STRING_EQUAL(cluster_get_words(id), "");
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
}

static void approval_from_a_clock_that_was_ahead_ends_when_it_is_corrected(void)
{
	cluster_renew();
	cluster.time_ms += 30 * QUANTITY_DAY_MS;
	approve_unlock();
	cluster.time_ms -= 30 * QUANTITY_DAY_MS;
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
}

static void voter_withdraws_a_vote_and_only_the_asker_or_root_the_act(void)
{
	cluster_renew();
	uint32_t id = approve_unlock();
	CHECK_EQUAL(cluster_withdraw(DAVE, id), OUTCOME_LOCKED);
	CHECK_EQUAL(cluster_withdraw(BOB, id), OUTCOME_DONE);
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_waiting, id);
	CHECK_EQUAL(cluster_withdraw(ALICE, id), OUTCOME_DONE);
	CHECK_EQUAL(cluster_vote(BOB, id), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(cluster_withdraw(ROOT, approve_unlock()), OUTCOME_DONE);
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
}

static void new_era_ends_all_approvals_and_keeps_the_approvers(void)
{
	char name[] = "a", address[] = "host:1";
	Craton__Member self = CRATON__MEMBER__INIT;
	struct complaint complaint = { "" };
	struct refounding refounding;
	uint64_t id;
	cluster_renew();
	self.name = name;
	self.address = address;
	approve_unlock();
	struct directory_place last = directory_last_place(cluster.directory);
	refounding_begin(&refounding, &last, (cluster.time_ms + 1) * 1000);
	refounding.self = &self;
	CU_ASSERT_EQUAL_FATAL(directory_refound(cluster.directory, &refounding, &id, &complaint),
	                      ERR_OK);
	cluster.index = refounding.era;
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_waiting, 1);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(unlock(ALICE), OUTCOME_DONE);
}

static void switching_off_and_on_ends_all_approvals(void)
{
	cluster_renew();
	approve_unlock();
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(DAVE, "approvals", "2"), OUTCOME_DONE);
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
}

static void only_root_switches_approvals_off_after_the_wait(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "1"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "off"), OUTCOME_WAITS);
	uint32_t id = cluster_waiting;
	CHECK_EQUAL(cluster_withdraw(ALICE, id), OUTCOME_DONE);
	cluster.time_ms += QUANTITY_DAY_MS - HOUR_MS;
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_waiting, id);
	cluster.time_ms += 2 * HOUR_MS;
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "1"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "off"), OUTCOME_DONE);
	CHECK_EQUAL(unlock(DAVE), OUTCOME_DONE);
}

static void quorum_cannot_restart_the_wait_of_root(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "off"), OUTCOME_WAITS);
	cluster.time_ms += QUANTITY_DAY_MS - HOUR_MS;
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "off"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "1"), OUTCOME_DONE);
	cluster.time_ms += 2 * HOUR_MS;
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "off"), OUTCOME_DONE);
}

static void root_revokes_approvers_alone_only_during_its_wait(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_revoke(ROOT, BOB), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "off"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_revoke(DAVE, BOB), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_revoke(ROOT, BOB), OUTCOME_DONE);
	CHECK_EQUAL(cluster_revoke(ROOT, ALICE), OUTCOME_DONE);
	CHECK_EQUAL(cluster_remove_slot(ROOT, 1), OUTCOME_TOO_FEW_APPROVERS);
	cluster.time_ms += QUANTITY_DAY_MS;
	CHECK_EQUAL(cluster_set(ROOT, "approvals", "off"), OUTCOME_DONE);
}

static void act_from_a_node_that_names_no_client_changes_nothing(void)
{
	cluster_renew();
	CHECK_EQUAL(world_remove(&cluster, 1), OUTCOME_STALE);
}

static void change_that_leaves_too_few_approvers_is_refused(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "4"), OUTCOME_TOO_FEW_APPROVERS);
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "3"), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(cluster_set(ALICE, "approvals", "3"), OUTCOME_DONE);
	CHECK_EQUAL(cluster_change_approver(ALICE, REMOVE, "bob", ROOT), OUTCOME_TOO_FEW_APPROVERS);
	CHECK_EQUAL(cluster_revoke(ALICE, BOB), OUTCOME_TOO_FEW_APPROVERS);
	CHECK_EQUAL(cluster_revoke(ROOT, (struct holder){ "admin:bob", 0 }),
	            OUTCOME_TOO_FEW_APPROVERS);
}

static void one_key_or_identity_is_one_approver(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_change_approver(ALICE, ADD, "dave",
	                                    (struct holder){ "admin:dave", ALICE.key }),
	            OUTCOME_CONFLICT);
	CHECK_EQUAL(cluster_change_approver(ALICE, ADD, "dave",
	                                    (struct holder){ "admin:alice", DAVE.key }),
	            OUTCOME_CONFLICT);
	CHECK_EQUAL(cluster_change_approver(ALICE, ADD, "bob", DAVE), OUTCOME_CONFLICT);
	CHECK_EQUAL(cluster_change_approver(ALICE, RENEW, "", BOB), OUTCOME_CONFLICT);
	CHECK_EQUAL(cluster_change_approver(ALICE, ADD, "dave",
	                                    (struct holder){ "client:dave", DAVE.key }),
	            OUTCOME_MALFORMED);
	CHECK_EQUAL(cluster_change_approver(ALICE, ADD, "da ve", DAVE), OUTCOME_MALFORMED);
}

static void only_the_old_key_names_the_new_one_and_gains_no_vote(void)
{
	const struct holder renewed = { "admin:bob", 9 };
	cluster_renew();
	CHECK_EQUAL(unlock(DAVE), OUTCOME_WAITS);
	uint32_t id = cluster_waiting;
	CHECK_EQUAL(cluster_vote(BOB, id), OUTCOME_DONE);
	CHECK_EQUAL(cluster_change_approver(renewed, RENEW, "bob", renewed), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(cluster_change_approver(ROOT, RENEW, "bob", renewed), OUTCOME_NOT_FOUND);
	CHECK_EQUAL(cluster_change_approver(BOB, RENEW, "alice", renewed), OUTCOME_DONE);
	CHECK_EQUAL(cluster_vote(BOB, id), OUTCOME_LOCKED);
	CHECK_EQUAL(cluster_vote(renewed, id), OUTCOME_DONE);
	CHECK_EQUAL(unlock(DAVE), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(ALICE, id), OUTCOME_DONE);
	CHECK_EQUAL(unlock(DAVE), OUTCOME_DONE);
}

static void revoked_key_does_not_become_an_approver(void)
{
	cluster_renew();
	CHECK_EQUAL(cluster_revoke(ALICE, DAVE), OUTCOME_DONE);
	CHECK_EQUAL(cluster_change_approver(BOB, RENEW, "", DAVE), OUTCOME_LOCKED);
}

static enum outcome ask_many(struct holder sender, unsigned count)
{
	enum outcome outcome = OUTCOME_WAITS;
	for (unsigned i = 1; outcome == OUTCOME_WAITS && i <= count; i++) {
		char value[16];
		snprintf(value, sizeof value, "%ud", i);
		outcome = cluster_set(sender, "audit-retention", value);
	}
	return outcome;
}

static void flood_of_acts_leaves_approvers_and_root_their_places(void)
{
	const unsigned first = 100, last = first + ACTS_OF_OTHERS_MAX / ACTS_OF_ASKER_MAX;
	cluster_renew();
	for (unsigned key = first; key < last; key++)
		CHECK_EQUAL(ask_many((struct holder){ "admin:thief", key }, ACTS_OF_ASKER_MAX),
		            OUTCOME_WAITS);
	CHECK_EQUAL(unlock(DAVE), OUTCOME_TOO_MANY_ACTS);
	CHECK_EQUAL(ask_many(BOB, ACTS_OF_ASKER_MAX), OUTCOME_WAITS);
	CHECK_EQUAL(unlock(BOB), OUTCOME_TOO_MANY_ACTS);
	CHECK_EQUAL(unlock(ALICE), OUTCOME_WAITS);
	CHECK_EQUAL(unlock(ROOT), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_revoke(DAVE, (struct holder){ "admin:thief", 0 }), OUTCOME_DONE);
	CHECK_EQUAL(unlock(DAVE), OUTCOME_WAITS);
}

static void renewal_ends_the_acts_of_the_old_key(void)
{
	cluster_renew();
	CHECK_EQUAL(unlock(BOB), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_change_approver(BOB, RENEW, "", (struct holder){ "admin:bob", 9 }),
	            OUTCOME_DONE);
	CU_ASSERT_STRING_EQUAL(cluster_get_words(cluster_waiting), "");
}

static void act_for_each_node_serves_each_once_until_the_next_such_act(void)
{
	cluster_renew();
	CHECK_EQUAL(begin_act("trust x", true), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(begin_act("trust x", true), OUTCOME_DONE);
	cluster_node = "b";
	CHECK_EQUAL(begin_act("trust x", true), OUTCOME_DONE);
	CHECK_EQUAL(begin_act("trust x", true), OUTCOME_WAITS);
	CHECK_EQUAL(begin_act("withdraw x", true), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(begin_act("withdraw x", true), OUTCOME_DONE);
	cluster_node = "c";
	CHECK_EQUAL(begin_act("trust x", true), OUTCOME_WAITS);
}

static void other_act_outside_the_log_serves_one_node(void)
{
	cluster_renew();
	CHECK_EQUAL(begin_act("export", false), OUTCOME_WAITS);
	CHECK_EQUAL(cluster_vote(BOB, cluster_waiting), OUTCOME_DONE);
	CHECK_EQUAL(begin_act("export", false), OUTCOME_DONE);
	cluster_node = "b";
	CHECK_EQUAL(begin_act("export", false), OUTCOME_WAITS);
}

static void requests_votes_and_uses_are_in_the_audit_trail(void)
{
	struct audit_extent extents[AUDIT_CHAIN_COUNT];
	Craton__AuditPage *page;
	char text[1024] = "";
	cluster_renew();
	CU_ASSERT_EQUAL_FATAL(directory_audit_extents(cluster.directory, extents, NULL), ERR_OK);
	uint32_t id = approve_unlock();
	cluster_withdraw(BOB, id);
	cluster_vote(CAROL, id);
	unlock(ALICE);
	unlock(DAVE);
	cluster_withdraw(DAVE, cluster_waiting);
	CU_ASSERT_EQUAL_FATAL(
		directory_audit_query(cluster.directory,
	                              &(struct audit_query){ .after = extents[0].last }, &page),
		ERR_OK);
	for (size_t i = 0; i < page->n_records; i++) {
		const Craton__AuditRecord *record = page->records[i];
		snprintf(text + strlen(text), sizeof text - strlen(text), "%s %s %.*s\n",
		         record->client, record->action, (int)strcspn(record->detail, " "),
		         record->detail);
	}
	CU_ASSERT_STRING_EQUAL(
		text, "admin:alice approval.request votes=alice\nadmin:bob approval.vote "
		      "votes=alice,bob\nadmin:bob approval.unvote votes=alice\n"
		      "admin:carol approval.vote votes=alice,carol\nadmin:alice slot.unlock "
		      "\nadmin:alice approval.use votes=alice,carol\n"
		      "admin:dave approval.request votes=\nadmin:dave approval.withdraw votes=\n");
	craton__audit_page__free_unpacked(page, NULL);
}

TESTS_WITH("store: approval votes", NULL, cluster_end,
           SAY(act_changes_nothing_until_it_has_its_votes), SAY(approval_is_used_once),
           SAY(approval_serves_only_its_asker_and_its_parameters),
           SAY(vote_for_other_words_is_refused), SAY(only_the_keys_of_approvers_count),
           SAY(vote_of_a_revoked_approver_counts_no_more), SAY(approval_expires_after_a_day),
           SAY(approval_from_a_clock_that_was_ahead_ends_when_it_is_corrected),
           SAY(voter_withdraws_a_vote_and_only_the_asker_or_root_the_act),
           SAY(new_era_ends_all_approvals_and_keeps_the_approvers),
           SAY(switching_off_and_on_ends_all_approvals),
           SAY(only_root_switches_approvals_off_after_the_wait),
           SAY(quorum_cannot_restart_the_wait_of_root),
           SAY(root_revokes_approvers_alone_only_during_its_wait),
           SAY(act_from_a_node_that_names_no_client_changes_nothing),
           SAY(change_that_leaves_too_few_approvers_is_refused),
           SAY(one_key_or_identity_is_one_approver),
           SAY(only_the_old_key_names_the_new_one_and_gains_no_vote),
           SAY(revoked_key_does_not_become_an_approver),
           SAY(flood_of_acts_leaves_approvers_and_root_their_places),
           SAY(renewal_ends_the_acts_of_the_old_key),
           SAY(act_for_each_node_serves_each_once_until_the_next_such_act),
           SAY(other_act_outside_the_log_serves_one_node),
           SAY(requests_votes_and_uses_are_in_the_audit_trail))
