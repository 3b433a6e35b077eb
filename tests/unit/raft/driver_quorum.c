/* The boundaries of the driver's majorities and votes: half of the voters, learners, and logs that
 * differ by one entry or one term. */
#include "tests/check.h"
#include "tests/unit/raft/fake_contact.h"

#define LEARNER 9

/* Node 1 stands for election among voters 1 to `voters` and one learner. */
static struct fake_world *start_candidate(unsigned voters)
{
	struct fake_world *world = calloc(1, sizeof *world);
	struct saved_state saved = fake_saved(voters, 1, 0, 1);
	entry_drop(saved.entries[0]);
	saved.entries[0] = fake_configuration(1, voters, LEARNER);
	CU_ASSERT_EQUAL_FATAL(fake_start(world, &saved, 0), ERR_OK);
	fake_pass(world, 2500);
	return world;
}

/* The pre-votes, and then the votes. */
static void give_votes(struct fake_world *world, uint64_t first, uint64_t last)
{
	for (unsigned round = 0; round < 2; round++)
		for (uint64_t from = first; from <= last; from++)
			CHECK_EQUAL(
				fake_receive(world, from,
			                     &(struct message){
						     .kind = MESSAGE_VOTE_RESULT,
						     .term = 2,
						     .vote_result = { .granted = true,
			                                              .pre_vote = round == 0 } }),
				ERR_OK);
}

/* All nodes have its log. */
static struct fake_world *start_leader(unsigned voters)
{
	struct fake_world *world = start_candidate(voters);
	give_votes(world, 2, voters / 2 + 1);
	CU_ASSERT_TRUE_FATAL(driver_leads(world->driver));
	fake_followers_agree(world, LEARNER);
	return world;
}

/* With the leader's own, `answer` gives the answers of the learner and of half of the voters, and
 * then that of one more voter. */
static void check_majority(void (*begin)(struct fake_world *world),
                           void (*answer)(struct fake_world *world, uint64_t from),
                           bool (*is_done)(const struct fake_world *world))
{
	for (unsigned voters = 2; voters <= 7; voters++) {
		struct fake_world *world = start_leader(voters);
		begin(world);
		answer(world, LEARNER);
		for (uint64_t from = 2; from <= voters / 2; from++)
			answer(world, from);
		CU_ASSERT_FALSE(is_done(world));
		answer(world, voters / 2 + 1);
		CU_ASSERT_TRUE(is_done(world));
		fake_destroy(world);
	}
}

static void begin_proposal(struct fake_world *world)
{
	fake_propose(world, 1);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
}

static void acknowledge_log(struct fake_world *world, uint64_t from)
{
	CHECK_EQUAL(fake_append_result(world, from, 0, memory_log_last(&world->driver->log)),
	            ERR_OK);
}

static bool is_applied(const struct fake_world *world)
{
	return fake_was_applied(world, 1);
}

static void entry_is_applied_only_with_more_than_half_of_the_voters(void)
{
	check_majority(begin_proposal, acknowledge_log, is_applied);
}

static void begin_read(struct fake_world *world)
{
	driver_barrier(world->driver, world->now, 5, world->now.ms + 60000);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
}

static void confirm_round(struct fake_world *world, uint64_t from)
{
	struct message m = { .kind = MESSAGE_ROUND_RESULT,
		             .term = 2,
		             .round.number = world->driver->round };
	CHECK_EQUAL(fake_receive(world, from, &m), ERR_OK);
}

static bool is_read(const struct fake_world *world)
{
	return world->ticket == 5;
}

static void read_is_confirmed_only_by_more_than_half_of_the_voters(void)
{
	check_majority(begin_read, confirm_round, is_read);
}

static void renew_contact(struct fake_world *world, uint64_t from)
{
	contact_say(world, from, 2, true);
}

static void lease_is_granted_only_with_more_than_half_of_the_voters(void)
{
	check_majority(fake_forget, renew_contact, is_in_contact);
}

static void status_lists_voters_and_learners(void)
{
	struct fake_world *world = start_leader(3);
	struct consensus_status status = { 0 };
	driver_status(world->driver, &status);
	CU_ASSERT_EQUAL(status.peer_count, 3);
	CU_ASSERT_EQUAL(status.peers[1].node.id, 3);
	CU_ASSERT_EQUAL(status.peers[2].node.id, LEARNER);
	CU_ASSERT_FALSE(status.peers[2].node.voter);
	fake_destroy(world);
}

static void leader_applies_no_entry_before_it_is_on_its_own_disk(void)
{
	struct fake_world *world = fake_settled_leader();
	fake_propose(world, 1);
	acknowledge_log(world, 2);
	CU_ASSERT_FALSE(is_applied(world));
	acknowledge_log(world, 3);
	CU_ASSERT_FALSE(is_applied(world));
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_TRUE(is_applied(world));
	fake_destroy(world);
}

static void follower_applies_only_entries_that_are_committed_and_on_its_disk(void)
{
	struct fake_world *world = fake_following(2);
	struct entry *entries[] = { fake_command(2, 1), fake_command(2, 2) };
	CHECK_EQUAL(fake_append(world, 2, 2, 1, 1, 2, entries, 2), ERR_OK);
	CU_ASSERT_EQUAL(world->applied_index, 1);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_EQUAL(world->applied_index, 2);
	fake_destroy(world);
}

/* Node 1 is a learner by its newest configuration, so the driver decides on its vote instead of the
 * engine. Its log ends at index 2, in term 2. */
static struct fake_world *start_demoted_node(void)
{
	struct fake_world *world = fake_follower(3, 1, 0, 1);
	struct entry *demotion = fake_configuration(2, 3, 1);
	CHECK_EQUAL(fake_append(world, 2, 2, 1, 1, 1, &demotion, 1), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	fake_pass(world, 60000);
	return world;
}

static bool grants_vote(struct fake_world *world, uint64_t term, uint64_t last_index,
                        uint64_t last_term)
{
	fake_forget(world);
	CHECK_EQUAL(fake_vote(world, 3, term, last_index, last_term, false), ERR_OK);
	const struct message *result = fake_last(world, MESSAGE_VOTE_RESULT, 3);
	return result && result->vote_result.granted;
}

static void demoted_node_votes_only_for_a_log_that_is_as_new_as_its_own(void)
{
	struct fake_world *world = start_demoted_node();
	CU_ASSERT_FALSE(grants_vote(world, 3, 1, 2));
	CU_ASSERT_FALSE(grants_vote(world, 4, 9, 1));
	CU_ASSERT_TRUE(grants_vote(world, 5, 2, 2));
	CU_ASSERT_TRUE(grants_vote(world, 6, 1, 3));
	fake_destroy(world);
}

static void demoted_node_does_not_vote_in_an_earlier_term(void)
{
	struct fake_world *world = start_demoted_node();
	CU_ASSERT_FALSE(grants_vote(world, 5, 1, 1));
	CU_ASSERT_FALSE(grants_vote(world, 4, 9, 2));
	CU_ASSERT_EQUAL(world->vote, 0);
	fake_destroy(world);
}

static void vote_within_a_known_term_is_saved(void)
{
	struct fake_world *world = start_demoted_node();
	CU_ASSERT_FALSE(grants_vote(world, 5, 1, 1));
	CU_ASSERT_EQUAL(world->term, 5);
	CU_ASSERT_TRUE(grants_vote(world, 5, 2, 2));
	CU_ASSERT_EQUAL(world->vote, 3);
	fake_destroy(world);
}

static void node_cannot_request_a_vote_for_another(void)
{
	struct fake_world *world = fake_follower(3, 1, 0, 1);
	struct message m = {
		.kind = MESSAGE_VOTE,
		.term = 2,
		.vote = { .candidate = 2, .last_index = 9, .last_term = 1, .disrupt_leader = true }
	};
	CHECK_EQUAL(fake_receive(world, 3, &m), ERR_OK);
	CU_ASSERT_EQUAL(world->vote, 0);
	fake_destroy(world);
}

static void leader_starts_no_round_for_a_node_outside_its_configuration(void)
{
	struct fake_world *world = fake_settled_leader();
	struct message m = { .kind = MESSAGE_READ, .term = 2, .read.number = 1 };
	CHECK_EQUAL(fake_receive(world, 8, &m), ERR_OK);
	CU_ASSERT_PTR_NULL(fake_last(world, MESSAGE_ROUND, 2));
	fake_destroy(world);
}

static void vote_of_a_learner_does_not_count(void)
{
	struct fake_world *world = start_candidate(3);
	give_votes(world, LEARNER, LEARNER);
	CU_ASSERT_FALSE(driver_leads(world->driver));
	give_votes(world, 2, 2);
	CU_ASSERT_TRUE(driver_leads(world->driver));
	fake_destroy(world);
}

static void removal_is_refused_if_only_a_learner_would_make_up_the_majority(void)
{
	struct fake_world *world = start_leader(3);
	for (unsigned i = 0; i < 4; i++) {
		fake_pass(world, CONTACT_MS / 2);
		acknowledge_log(world, 2);
		acknowledge_log(world, LEARNER);
	}
	driver_remove(world->driver, world->now, 5, world->now.ms + 60000, 2);
	CU_ASSERT_TRUE(fake_was_refused(world, ERR_REFUSED, "no majority"));
	fake_destroy(world);
}

/* As if the configuration were older than any lease. */
static void age_configuration(struct fake_world *world)
{
	world->driver->configured_ms = NEVER_MS;
}

static void report_parting(struct fake_world *world, uint64_t from)
{
	CHECK_EQUAL(fake_receive(world, from,
	                         &(struct message){ .kind = MESSAGE_PARTED,
	                                            .term = 2,
	                                            .parted.since_ms = 2000 }),
	            ERR_OK);
}

static bool is_wait_shortened(const struct fake_world *world)
{
	return driver_contact_earlier_ms(world->driver) < world->driver->led_since_ms;
}

static void wait_for_earlier_leases_is_shortened_only_by_more_than_half_of_the_voters(void)
{
	check_majority(age_configuration, report_parting, is_wait_shortened);
}

static void wait_for_earlier_leases_begins_no_earlier_than_the_last_change_of_members(void)
{
	struct fake_world *world = start_leader(3);
	world->driver->configured_ms = world->driver->led_since_ms - 10;
	report_parting(world, 2);
	CU_ASSERT_EQUAL(driver_contact_earlier_ms(world->driver), world->driver->configured_ms);
	fake_destroy(world);
}

static void acknowledgement_of_an_earlier_term_commits_nothing(void)
{
	struct fake_world *world = start_leader(3);
	begin_proposal(world);
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){
					 .kind = MESSAGE_APPEND_RESULT,
					 .term = 1,
					 .append_result = { .last_index = 3, .features = 1 } }),
	            ERR_OK);
	CU_ASSERT_FALSE(is_applied(world));
	acknowledge_log(world, 2);
	CU_ASSERT_TRUE(is_applied(world));
	fake_destroy(world);
}

static void vote_of_an_earlier_term_does_not_count(void)
{
	struct fake_world *world = start_candidate(3);
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){
					 .kind = MESSAGE_VOTE_RESULT,
					 .term = 2,
					 .vote_result = { .granted = true, .pre_vote = true } }),
	            ERR_OK);
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){ .kind = MESSAGE_VOTE_RESULT,
	                                            .term = 1,
	                                            .vote_result.granted = true }),
	            ERR_OK);
	CU_ASSERT_FALSE(driver_leads(world->driver));
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){ .kind = MESSAGE_VOTE_RESULT,
	                                            .term = 2,
	                                            .vote_result.granted = true }),
	            ERR_OK);
	CU_ASSERT_TRUE(driver_leads(world->driver));
	fake_destroy(world);
}

TESTS("raft: driver_quorum", SAY(entry_is_applied_only_with_more_than_half_of_the_voters),
      SAY(read_is_confirmed_only_by_more_than_half_of_the_voters),
      SAY(lease_is_granted_only_with_more_than_half_of_the_voters),
      SAY(status_lists_voters_and_learners),
      SAY(leader_applies_no_entry_before_it_is_on_its_own_disk),
      SAY(follower_applies_only_entries_that_are_committed_and_on_its_disk),
      SAY(demoted_node_votes_only_for_a_log_that_is_as_new_as_its_own),
      SAY(demoted_node_does_not_vote_in_an_earlier_term), SAY(vote_within_a_known_term_is_saved),
      SAY(node_cannot_request_a_vote_for_another),
      SAY(leader_starts_no_round_for_a_node_outside_its_configuration),
      SAY(vote_of_a_learner_does_not_count),
      SAY(removal_is_refused_if_only_a_learner_would_make_up_the_majority),
      SAY(wait_for_earlier_leases_is_shortened_only_by_more_than_half_of_the_voters),
      SAY(wait_for_earlier_leases_begins_no_earlier_than_the_last_change_of_members),
      SAY(acknowledgement_of_an_earlier_term_commits_nothing),
      SAY(vote_of_an_earlier_term_does_not_count))
