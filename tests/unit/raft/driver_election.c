/* Early elections: raft/driver/election.c. The driver is node 1, and its leader is node 2 unless a
 * case says otherwise. */
#include "tests/check.h"
#include "tests/unit/raft/fake_contact.h"

#define SOON_MS 10
#define TURN_MS 20
#define ROUND_MS 50

static void lose(struct fake_world *world, uint64_t id)
{
	CHECK_EQUAL(driver_disconnected(world->driver, world->now, id), ERR_OK);
	CHECK_EQUAL(driver_lost(world->driver, world->now, id), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
}

/* As the raft thread does: the driver runs only at the times that it asks for. */
static void run_for(struct fake_world *world, int64_t ms)
{
	int64_t end_ms = world->now.ms + ms;
	for (int64_t due_ms; (due_ms = driver_timeout(world->driver)) <= end_ms;)
		fake_pass(world, due_ms > world->now.ms ? due_ms - world->now.ms : 0);
	world->now.ms = end_ms;
}

static unsigned count_rounds(const struct fake_world *world)
{
	return fake_count(world, MESSAGE_VOTE, 3);
}

static void reply(struct fake_world *world, uint64_t from, bool is_granted)
{
	const struct message *request = fake_last(world, MESSAGE_VOTE, from);
	CU_ASSERT_PTR_NOT_NULL_FATAL(request);
	struct message m = { .kind = MESSAGE_VOTE_RESULT, .term = request->term };
	m.vote_result.pre_vote = request->vote.pre_vote;
	m.vote_result.granted = is_granted;
	CHECK_EQUAL(fake_receive(world, from, &m), ERR_OK);
}

static bool ask_for_vote(struct fake_world *world, uint64_t from, bool is_pre_vote)
{
	CHECK_EQUAL(fake_vote(world, from, 2, 1, 1, is_pre_vote), ERR_OK);
	const struct message *result = fake_last(world, MESSAGE_VOTE_RESULT, from);
	return result && result->vote_result.granted;
}

/* Has lost its leader, and has just sent its first pre-vote. */
static struct fake_world *make_candidate(void)
{
	struct fake_world *world = fake_following(1);
	lose(world, 2);
	run_for(world, SOON_MS);
	CHECK_EQUAL(count_rounds(world), 1);
	return world;
}

static void lost_leader_starts_a_pre_vote(void)
{
	struct fake_world *world = make_candidate();
	const struct message *request = fake_last(world, MESSAGE_VOTE, 3);
	CU_ASSERT_PTR_NOT_NULL_FATAL(request);
	CU_ASSERT_TRUE(request->vote.pre_vote);
	CU_ASSERT_FALSE(request->vote.disrupt_leader);
	CHECK_EQUAL(world->driver->raft.current_term, 1);
	fake_destroy(world);
}

static void closed_connection_or_lost_follower_starts_no_election(void)
{
	struct fake_world *world = fake_following(1);
	CHECK_EQUAL(driver_disconnected(world->driver, world->now, 2), ERR_OK);
	lose(world, 3);
	run_for(world, CONTACT_MS - 1);
	CHECK_EQUAL(count_rounds(world), 0);
	CU_ASSERT_FALSE(ask_for_vote(world, 3, true));
	fake_destroy(world);
}

static void voter_is_loyal_unless_it_has_lost_the_leader_itself(void)
{
	struct fake_world *world = fake_following(1);
	CU_ASSERT_FALSE(ask_for_vote(world, 3, true));
	lose(world, 2);
	CU_ASSERT_TRUE(ask_for_vote(world, 3, true));
	CHECK_EQUAL(fake_append(world, 2, 1, 1, 1, 1, NULL, 0), ERR_OK);
	CU_ASSERT_FALSE(ask_for_vote(world, 3, true));
	run_for(world, CONTACT_MS - 1);
	CHECK_EQUAL(count_rounds(world), 0);
	fake_destroy(world);
}

static void restarted_leader_stays_lost(void)
{
	struct fake_world *world = fake_following(1);
	lose(world, 2);
	CHECK_EQUAL(driver_connected(world->driver, world->now, 2), ERR_OK);
	run_for(world, SOON_MS);
	CHECK_EQUAL(count_rounds(world), 1);
	fake_destroy(world);
}

static void voter_that_declines_stands_after_the_others(void)
{
	struct fake_world *world = fake_following(1);
	driver_decline(world->driver, true);
	lose(world, 2);
	/* node 3 leaves the first turn to this node, and takes the second */
	run_for(world, SOON_MS + TURN_MS);
	CHECK_EQUAL(count_rounds(world), 0);
	run_for(world, TURN_MS);
	CHECK_EQUAL(count_rounds(world), 1);
	fake_destroy(world);
}

static void refused_pre_vote_is_repeated_for_one_election_timeout(void)
{
	struct fake_world *world = make_candidate();
	reply(world, 3, false);
	run_for(world, ROUND_MS);
	CHECK_EQUAL(count_rounds(world), 2);
	run_for(world, CONTACT_MS);
	CHECK_EQUAL(count_rounds(world), CONTACT_MS / ROUND_MS + 1);
	lose(world, 2);
	run_for(world, CONTACT_MS / 2);
	CHECK_EQUAL(count_rounds(world), CONTACT_MS / ROUND_MS + 1);
	CHECK_EQUAL(world->driver->raft.current_term, 1);
	fake_destroy(world);
}

static void split_vote_is_repeated_from_the_pre_vote(void)
{
	struct fake_world *world = make_candidate();
	reply(world, 3, true);
	reply(world, 3, false);
	CHECK_EQUAL(count_rounds(world), 2);
	run_for(world, ROUND_MS);
	CHECK_EQUAL(count_rounds(world), 3);
	CU_ASSERT_TRUE(fake_last(world, MESSAGE_VOTE, 3)->vote.pre_vote);
	CHECK_EQUAL(world->driver->raft.current_term, 2);
	fake_destroy(world);
}

static void refused_vote_of_a_transfer_is_repeated_from_the_pre_vote(void)
{
	struct fake_world *world = fake_following(1);
	struct message m = { .kind = MESSAGE_TIMEOUT_NOW,
		             .term = 1,
		             .timeout_now = { .last_index = 1, .last_term = 1 } };
	CHECK_EQUAL(fake_receive(world, 2, &m), ERR_OK);
	CHECK_EQUAL(count_rounds(world), 1);
	reply(world, 3, false);
	run_for(world, ROUND_MS);
	CHECK_EQUAL(count_rounds(world), 2);
	CU_ASSERT_TRUE(fake_last(world, MESSAGE_VOTE, 3)->vote.pre_vote);
	CU_ASSERT_FALSE(fake_last(world, MESSAGE_VOTE, 3)->vote.disrupt_leader);
	fake_destroy(world);
}

static void slow_vote_is_not_interrupted(void)
{
	struct fake_world *world = make_candidate();
	reply(world, 3, true);
	run_for(world, CONTACT_MS / 2);
	reply(world, 3, true);
	CU_ASSERT_TRUE(driver_leads(world->driver));
	CHECK_EQUAL(world->driver->raft.current_term, 2);
	fake_destroy(world);
}

static void election_begins_when_the_write_ends(void)
{
	struct fake_world *world = fake_following(1);
	struct entry *entry = fake_command(1, 1);
	CHECK_EQUAL(fake_append(world, 2, 1, 1, 1, 1, &entry, 1), ERR_OK);
	lose(world, 2);
	run_for(world, 3 * ROUND_MS + SOON_MS);
	CHECK_EQUAL(count_rounds(world), 0);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CHECK_EQUAL(count_rounds(world), 1);
	fake_destroy(world);
}

/* Node 3 may end its write at the same moment. This node declines, so it has the third turn. */
static void voter_keeps_its_turn_after_a_slow_write(void)
{
	struct fake_world *world = fake_following(1);
	struct entry *entry = fake_command(1, 1);
	driver_decline(world->driver, true);
	CHECK_EQUAL(fake_append(world, 2, 1, 1, 1, 1, &entry, 1), ERR_OK);
	lose(world, 2);
	run_for(world, ROUND_MS);

	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	run_for(world, 2 * TURN_MS - 1);
	CHECK_EQUAL(count_rounds(world), 0);

	run_for(world, 1);
	CHECK_EQUAL(count_rounds(world), 1);
	fake_destroy(world);
}

static void voter_waits_for_its_candidate_until_that_is_lost_too(void)
{
	struct fake_world *world = fake_follower(5, 1, 0, 1);
	CHECK_EQUAL(fake_append(world, 2, 1, 1, 1, 1, NULL, 0), ERR_OK);
	lose(world, 2);
	CU_ASSERT_TRUE(ask_for_vote(world, 4, true));
	run_for(world, ROUND_MS - 1);
	CU_ASSERT_TRUE(ask_for_vote(world, 4, false));
	lose(world, 2);
	run_for(world, CONTACT_MS / 2);
	CHECK_EQUAL(count_rounds(world), 0);
	lose(world, 4);
	run_for(world, SOON_MS);
	CHECK_EQUAL(count_rounds(world), 1);
	fake_destroy(world);
}

static void voter_with_a_longer_log_lets_a_running_vote_end(void)
{
	struct fake_world *world = fake_follower(5, 1, 1, 1);
	CHECK_EQUAL(fake_append(world, 2, 1, 2, 1, 1, NULL, 0), ERR_OK);
	lose(world, 2);
	CU_ASSERT_FALSE(ask_for_vote(world, 4, false));
	run_for(world, ROUND_MS);
	CHECK_EQUAL(count_rounds(world), 0);
	run_for(world, ROUND_MS);
	CHECK_EQUAL(count_rounds(world), 1);
	fake_destroy(world);
}

static void abstaining_node_does_not_stand_early(void)
{
	struct fake_world *world = fake_following(1);
	driver_abstain_start(world->driver, true);
	lose(world, 2);
	run_for(world, CONTACT_MS);
	CHECK_EQUAL(count_rounds(world), 0);
	fake_destroy(world);
}

static void learner_does_not_stand(void)
{
	struct fake_world *world = fake_following(1);
	world->driver->configuration.nodes[0].voter = false;
	lose(world, 2);
	run_for(world, CONTACT_MS / 2);
	CHECK_EQUAL(count_rounds(world), 0);
	fake_destroy(world);
}

static void forwarded_proposal_goes_to_the_new_leader_at_once(void)
{
	struct fake_world *world = fake_following(1);
	fake_propose(world, 1);
	lose(world, 2);
	CHECK_EQUAL(fake_append(world, 3, 2, 1, 1, 1, NULL, 0), ERR_OK);
	CHECK_EQUAL(fake_count(world, MESSAGE_FORWARD, 3), 1);
	fake_destroy(world);
}

/* The report of the old process's end may come after the new connection. */
static void creation_waits_for_a_restarted_node_that_is_connected(void)
{
	struct fake_world *world = fake_settled_leader();
	CHECK_EQUAL(driver_connected(world->driver, world->now, 3), ERR_OK);
	CHECK_EQUAL(driver_lost(world->driver, world->now, 3), ERR_OK);
	driver_spread_index(world->driver, world->now, 5, INT64_MAX, 2);
	contact_say(world, 2, 2, true);
	CHECK_EQUAL(world->ticket, 0);
	fake_destroy(world);
}

static void lost_leader_does_not_end_the_followers_lease(void)
{
	struct fake_world *world = contact_follower(1);
	contact_answer(world, 1, 0, 1, true);
	int64_t until_ms = driver_contact_until(world->driver);
	lose(world, 2);
	CU_ASSERT_TRUE(is_in_contact(world));
	CHECK_EQUAL(driver_contact_until(world->driver), until_ms);
	fake_destroy(world);
}

static void pass_with_node_3(struct fake_world *world, int64_t ms)
{
	fake_pass(world, ms);
	CHECK_EQUAL(fake_append_result(world, 3, 0, 2), ERR_OK);
	contact_say(world, 3, 2, true);
}

/* The old leader may be alive behind broken links, with a lease that it has granted to itself until
 * the loss. */
static void early_leader_creates_at_once_but_waits_for_the_old_leaders_lease(void)
{
	struct fake_world *world = contact_follower(1);
	struct message parted = { .kind = MESSAGE_PARTED,
		                  .term = 2,
		                  .parted.since_ms = CONTACT_MS };
	world->now.ms += CONTACT_MS / 2;
	contact_answer(world, 1, 0, 1, true);
	int64_t over_ms = world->now.ms + CONTACT_MS + MARGIN_MS;
	lose(world, 2);
	run_for(world, SOON_MS);
	reply(world, 3, true);
	reply(world, 3, true);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CHECK_EQUAL(fake_receive(world, 3, &parted), ERR_OK);
	driver_apply_barrier(world->driver, world->now, 6, INT64_MAX, 2);
	driver_spread_index(world->driver, world->now, 5, INT64_MAX, 2);
	pass_with_node_3(world, 0);
	CHECK_EQUAL(world->ticket, 5);
	while (world->now.ms + 100 < over_ms)
		pass_with_node_3(world, 100);
	pass_with_node_3(world, over_ms - 1 - world->now.ms);
	CHECK_EQUAL(world->ticket, 5);
	pass_with_node_3(world, 1);
	CHECK_EQUAL(world->ticket, 6);
	CHECK_EQUAL(world->result, ERR_OK);
	fake_destroy(world);
}

TESTS("early elections", SAY(lost_leader_starts_a_pre_vote),
      SAY(closed_connection_or_lost_follower_starts_no_election),
      SAY(voter_is_loyal_unless_it_has_lost_the_leader_itself), SAY(restarted_leader_stays_lost),
      SAY(voter_that_declines_stands_after_the_others),
      SAY(refused_pre_vote_is_repeated_for_one_election_timeout),
      SAY(split_vote_is_repeated_from_the_pre_vote), SAY(slow_vote_is_not_interrupted),
      SAY(refused_vote_of_a_transfer_is_repeated_from_the_pre_vote),
      SAY(election_begins_when_the_write_ends), SAY(voter_keeps_its_turn_after_a_slow_write),
      SAY(voter_waits_for_its_candidate_until_that_is_lost_too),
      SAY(abstaining_node_does_not_stand_early),
      SAY(voter_with_a_longer_log_lets_a_running_vote_end), SAY(learner_does_not_stand),
      SAY(forwarded_proposal_goes_to_the_new_leader_at_once),
      SAY(lost_leader_does_not_end_the_followers_lease),
      SAY(creation_waits_for_a_restarted_node_that_is_connected),
      SAY(early_leader_creates_at_once_but_waits_for_the_old_leaders_lease))
