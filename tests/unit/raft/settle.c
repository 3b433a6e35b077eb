/* What contact is for: that an index is settled. driver/apply_barrier.c. */
#include "tests/check.h"
#include "tests/unit/raft/fake_contact.h"

static void settle(struct fake_world *world, uint64_t ticket, uint64_t index)
{
	driver_apply_barrier(world->driver, world->now, ticket, world->now.ms + 60000, index);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
}

static void an_index_is_settled_when_all_have_said_that_they_applied_it(void)
{
	struct fake_world *world = fake_settled_leader();
	settle(world, 5, 2);
	contact_say(world, 2, 2, true);
	contact_say(world, 3, 1, true);
	CU_ASSERT_EQUAL(world->ticket, 0);
	contact_say(world, 3, 2, true);
	CU_ASSERT_EQUAL(world->ticket, 5);
	CU_ASSERT_EQUAL(world->result, ERR_OK);
	settle(world, 6, 2); /* known by now: nobody is asked */
	CU_ASSERT_EQUAL(world->ticket, 6);
	fake_destroy(world);
}

/* Before it is committed: later would cost the client that waits a round trip. */
static void other_nodes_are_asked_with_an_entry_to_say_when_they_applied_it(void)
{
	struct fake_world *world = fake_settled_leader();
	uint64_t number = 9;
	struct id id = { { 9 } };
	CHECK_EQUAL(driver_propose(world->driver, world->now, &id, &number, sizeof number), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	for (uint64_t node = 2; node <= 3; node++) {
		const struct message *wanted = fake_last(world, MESSAGE_CONTACT_WANTED, node);
		CU_ASSERT_PTR_NOT_NULL_FATAL(wanted);
		CU_ASSERT_EQUAL(wanted->contact_wanted.index, 3);
	}
	fake_destroy(world);
}

static void of_a_node_that_is_gone_the_lease_is_waited_for(void)
{
	struct fake_world *world = fake_settled_leader();
	fake_pass(world, 2 * CONTACT_MS); /* the term is old enough */
	CU_ASSERT_TRUE(driver_leads(world->driver));
	contact_restart_lag(world, 3);
	contact_say(world, 2, 2, true);
	contact_say(world, 3, 1, true);
	CU_ASSERT_TRUE(said_to(world, 3)->contact_result.granted);
	with_node_2(world, 200, 2);
	settle(world, 5, 2); /* node 3's last grant is 200 ms old */
	CU_ASSERT_TRUE(driver_timeout(world->driver) <= world->now.ms + CONTACT_MS + MARGIN_MS - 200);
	for (int left = CONTACT_MS + MARGIN_MS - 200; left > 0; left -= 100) {
		CU_ASSERT_EQUAL(world->ticket, 0);
		with_node_2(world, left < 100 ? left : 100, 2);
	}
	CU_ASSERT_EQUAL(world->ticket, 5);
	CU_ASSERT_EQUAL(world->result, ERR_OK);
	fake_destroy(world);
}

/* Creating an object goes on at once when a member's process ends; destroying one waits for its lease. */
static void spreading_does_not_wait_for_a_node_whose_connection_has_ended(void)
{
	struct fake_world *world = fake_settled_leader();
	fake_pass(world, 2 * CONTACT_MS);
	contact_restart_lag(world, 3);
	contact_say(world, 2, 2, true);
	contact_say(world, 3, 1, true);
	driver_spread_index(world->driver, world->now, 5, world->now.ms + 60000, 2);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 0); /* it is connected and has not applied it */
	CHECK_EQUAL(driver_disconnected(world->driver, world->now, 3), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 5);
	settle(world, 6, 2);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

/* Node 3 is a witness with a lease, and applies last. */
static void only_barriers_of_objects_leave_out_a_witness(void)
{
	struct fake_world *world = fake_settled_leader();
	world->witness = 3;
	fake_pass(world, 2 * CONTACT_MS);
	contact_restart_lag(world, 2);
	contact_restart_lag(world, 3);
	contact_say(world, 2, 1, true);
	contact_say(world, 3, 1, true);
	CU_ASSERT_TRUE(said_to(world, 3)->contact_result.granted);
	driver_object_barrier(world->driver, world->now, 5, world->now.ms + 60000, 2);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 0);
	contact_say(world, 2, 2, true);
	CU_ASSERT_EQUAL(world->ticket, 5);
	driver_spread_index(world->driver, world->now, 6, world->now.ms + 60000, 2);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 6);
	settle(world, 7, 2);
	CU_ASSERT_EQUAL(world->ticket, 6);
	contact_say(world, 3, 2, true);
	CU_ASSERT_EQUAL(world->ticket, 7);
	fake_destroy(world);
}

static void a_node_long_gone_costs_nothing(void)
{
	struct fake_world *world = fake_settled_leader();
	fake_pass(world, 2 * CONTACT_MS);
	contact_say(world, 2, 2, true);
	settle(world, 5, 2);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

/* Whom the leader before granted what, this one can't know. */
static void a_new_leader_waits_for_the_grants_of_those_before_it(void)
{
	struct fake_world *world = fake_settled_leader();
	int64_t until = world->driver->led_since_ms + CONTACT_MS + MARGIN_MS;
	contact_say(world, 2, 2, true);
	settle(world, 5, 2);
	fake_pass(world, until - 1 - world->now.ms);
	CU_ASSERT_EQUAL(world->ticket, 0);
	fake_pass(world, 1);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

/* Nor does it, where a majority tells it that they ended long before. */
static void a_new_leader_need_not_wait_for_grants_that_have_ended(void)
{
	struct fake_world *world = fake_settled_leader();
	struct message parted = { .kind = MESSAGE_PARTED, .term = world->driver->raft.current_term };
	parted.parted.since_ms = CONTACT_MS + MARGIN_MS;
	world->driver->contacts[0].parted_ms = world->now.ms - CONTACT_MS - MARGIN_MS; /* its own memory */
	CU_ASSERT_EQUAL(world->driver->contacts[0].id, 1);
	contact_say(world, 2, 2, true);
	settle(world, 5, 2);
	CU_ASSERT_EQUAL(world->ticket, 0);
	CHECK_EQUAL(fake_receive(world, 2, &parted), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 5); /* node 3 is gone */
	fake_destroy(world);
}

/* It stays in touch, but its last grant is worth nothing to it. */
static void a_node_that_applies_nothing_does_not_hold_things_up(void)
{
	struct fake_world *world = fake_settled_leader();
	fake_pass(world, 2 * CONTACT_MS);
	contact_restart_lag(world, 3);
	contact_say(world, 2, 2, true);
	contact_say(world, 3, 1, true);
	settle(world, 5, 2);
	for (int i = 0; i < 10; i++) {
		with_node_2(world, 100, 2);
		contact_say(world, 3, 1, true);
		CU_ASSERT_EQUAL(world->ticket, 0);
	}
	fake_pass(world, MARGIN_MS);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

/* Node 4, whose answers take so long. */
static struct fake_world *with_learner(int64_t answers_after_ms)
{
	struct fake_world *world = fake_settled_leader();
	struct consensus_node node = fake_node(4);
	struct message parted = { .kind = MESSAGE_PARTED, .term = 2 }, m = { .kind = MESSAGE_CONTACT, .term = 2 };
	fake_pass(world, CONTACT_MS);
	driver_add(world->driver, world->now, 6, world->now.ms + 60000, &node);
	fake_followers_agree(world, 4);
	contact_say(world, 2, 3, true);
	contact_say(world, 3, 3, true);
	CHECK_EQUAL(fake_receive(world, 4, &parted), ERR_OK);
	driver_contact_of(world->driver, 4)->timed = 0; /* time has passed in this world */
	contact_restart_lag(world, 4);
	m.contact.heard = (uint64_t)(world->now.ms - answers_after_ms);
	CHECK_EQUAL(fake_receive(world, 4, &m), ERR_OK); /* it has applied nothing yet */
	return world;
}

static void a_learner_that_is_far_away_has_no_lease_and_is_not_waited_for(void)
{
	struct fake_world *world = with_learner(200);
	CU_ASSERT_FALSE(said_to(world, 4)->contact_result.granted);
	CU_ASSERT_EQUAL(said_to(world, 4)->contact_result.age_ms, CONTACT_AGE_ASK);
	fake_pass(world, MARGIN_MS);
	settle(world, 5, 3);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

static void a_learner_that_is_near_is_waited_for(void)
{
	struct fake_world *world = with_learner(5);
	CU_ASSERT_TRUE(said_to(world, 4)->contact_result.granted);
	fake_pass(world, MARGIN_MS);
	settle(world, 5, 3);
	CU_ASSERT_EQUAL(world->ticket, 6);
	contact_say(world, 4, 3, true);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

static void a_far_witness_gives_no_lease_to_a_far_learner(void)
{
	for (uint64_t witness = 0; witness <= 3; witness += 3) {
		struct fake_world *world = with_learner(5);
		struct contact *learner = driver_contact_of(world->driver, 4);
		world->witness = witness;
		driver_contact_of(world->driver, 3)->smoothed_ms = learner->smoothed_ms *= 40;
		contact_say(world, 4, 0, true);
		CU_ASSERT_EQUAL(said_to(world, 4)->contact_result.granted, !witness);
		fake_destroy(world);
	}
}

/* Its answers are quick, but a large entry takes seconds: one change waits for the lease that it had. */
static void a_learner_that_becomes_slow_loses_its_lease(void)
{
	struct fake_world *world = with_learner(5);
	contact_say(world, 4, 3, true);
	uint64_t number = 9;
	struct id id = { { 9 } };
	CHECK_EQUAL(driver_propose(world->driver, world->now, &id, &number, sizeof number), ERR_OK);
	fake_followers_agree(world, 3);
	for (int i = 0; i < 5; i++) {
		with_node_2(world, 100, 4);
		contact_say(world, 3, 4, true);
		contact_say(world, 4, 3, true);
	}
	CU_ASSERT_FALSE(said_to(world, 4)->contact_result.granted);
	CU_ASSERT_TRUE(said_to(world, 3)->contact_result.granted);
	fake_destroy(world);
}

static void a_node_that_was_removed_is_waited_for_too(void)
{
	struct fake_world *world = fake_settled_leader();
	fake_pass(world, 2 * CONTACT_MS);
	contact_say(world, 2, 2, true);
	contact_say(world, 3, 1, true); /* granted */
	driver_remove(world->driver, world->now, 6, world->now.ms + 60000, 3);
	int64_t removed_ms = world->now.ms;
	fake_followers_agree(world, 2);
	CU_ASSERT_EQUAL_FATAL(world->ticket, 6);
	contact_say(world, 2, 3, true);
	settle(world, 5, 3);
	fake_pass(world, removed_ms + CONTACT_MS + MARGIN_MS - 1 - world->now.ms);
	CU_ASSERT_EQUAL(world->ticket, 6);
	fake_pass(world, 1);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

static void a_follower_asks_the_leader_and_the_next_one_anew(void)
{
	struct fake_world *world = contact_follower(2);
	settle(world, 5, 1);
	const struct message *asked = fake_last(world, MESSAGE_SETTLE, 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(asked);
	CU_ASSERT_EQUAL(asked->read.index, 1);
	CHECK_EQUAL(fake_append(world, 3, 3, 1, 1, 1, NULL, 0), ERR_OK); /* node 3 leads now */
	asked = fake_last(world, MESSAGE_SETTLE, 3);
	CU_ASSERT_PTR_NOT_NULL_FATAL(asked);
	struct message settled = { .kind = MESSAGE_SETTLE_RESULT, .term = 3 };
	settled.read.number = asked->read.number + 1;
	settled.read.index = 1;
	CHECK_EQUAL(fake_receive(world, 3, &settled), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 0); /* not ours */
	settled = (struct message){ .kind = MESSAGE_SETTLE_RESULT, .term = 3 };
	settled.read.number = asked->read.number;
	settled.read.index = 1;
	CHECK_EQUAL(fake_receive(world, 3, &settled), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 5);
	CU_ASSERT_EQUAL(world->result, ERR_OK);
	fake_destroy(world);
}

/* After its vote the engine still names the old leader, in the new term. The new one must be asked as soon as it is known, not when the old
 * one's answer is late. */
static void a_follower_that_voted_asks_the_new_leader_at_once(void)
{
	struct fake_world *world = contact_follower(2);
	settle(world, 5, 1);
	fake_pass(world, CONTACT_MS);
	CHECK_EQUAL(fake_vote(world, 3, 3, 1, 1, false), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(world->driver->leader, 2);
	CU_ASSERT_EQUAL_FATAL(world->driver->leader_term, 3);
	CHECK_EQUAL(fake_append(world, 3, 3, 1, 1, 1, NULL, 0), ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(fake_last(world, MESSAGE_SETTLE, 3));
	fake_destroy(world);
}

static void a_follower_is_told_once_it_is_settled(void)
{
	struct fake_world *world = fake_settled_leader();
	struct message wish = { .kind = MESSAGE_SETTLE, .term = 2 };
	wish.read.number = 41;
	wish.read.index = 2;
	CHECK_EQUAL(fake_receive(world, 2, &wish), ERR_OK);
	contact_say(world, 2, 2, true);
	CU_ASSERT_PTR_NULL(fake_last(world, MESSAGE_SETTLE_RESULT, 2));
	contact_say(world, 3, 2, true);
	CU_ASSERT_EQUAL(fake_last(world, MESSAGE_SETTLE_RESULT, 2)->read.number, 41);
	CU_ASSERT_EQUAL(fake_last(world, MESSAGE_SETTLE_RESULT, 2)->read.index, 2);
	fake_destroy(world);
}

static void what_is_not_committed_is_not_settled(void)
{
	struct fake_world *world = fake_settled_leader();
	uint64_t number = 9;
	struct id id = { { 9 } };
	CHECK_EQUAL(driver_propose(world->driver, world->now, &id, &number, sizeof number), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK); /* at 3, which nobody acknowledges */
	settle(world, 5, 3);
	for (int i = 0; i < 20; i++) {
		fake_pass(world, 100);
		CHECK_EQUAL(fake_append_result(world, 2, 0, 2), ERR_OK);
		contact_say(world, 2, 2, true);
	}
	CU_ASSERT_TRUE(driver_leads(world->driver));
	CU_ASSERT_EQUAL(world->ticket, 0);
	fake_followers_agree(world, 3);
	contact_say(world, 2, 3, true);
	contact_say(world, 3, 3, true);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

static void a_sole_voter_is_in_contact_and_settles_by_itself(void)
{
	struct fake_world *world = fake_follower(1, 1, 0, 1);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_TRUE(is_in_contact(world));
	settle(world, 5, world->machine_applied);
	CU_ASSERT_EQUAL(world->ticket, 5);
	fake_destroy(world);
}

static void settling_ends_at_its_deadline(void)
{
	struct fake_world *world = contact_follower(2);
	driver_apply_barrier(world->driver, world->now, 5, world->now.ms + 400, 1);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	fake_pass(world, 400);
	CU_ASSERT_EQUAL(world->ticket, 5);
	CU_ASSERT_EQUAL(world->result, ERR_TIMEOUT);
	CU_ASSERT_PTR_NOT_NULL(strstr(world->complaint.text, "every node"));
	fake_destroy(world);
}

TESTS("raft settle", SAY(an_index_is_settled_when_all_have_said_that_they_applied_it),
      SAY(other_nodes_are_asked_with_an_entry_to_say_when_they_applied_it),
      SAY(of_a_node_that_is_gone_the_lease_is_waited_for), SAY(spreading_does_not_wait_for_a_node_whose_connection_has_ended),
      SAY(only_barriers_of_objects_leave_out_a_witness), SAY(a_node_long_gone_costs_nothing),
      SAY(a_new_leader_waits_for_the_grants_of_those_before_it), SAY(a_new_leader_need_not_wait_for_grants_that_have_ended),
      SAY(a_node_that_applies_nothing_does_not_hold_things_up),
      SAY(a_learner_that_is_far_away_has_no_lease_and_is_not_waited_for), SAY(a_far_witness_gives_no_lease_to_a_far_learner),
      SAY(a_learner_that_is_near_is_waited_for),
      SAY(a_learner_that_becomes_slow_loses_its_lease), SAY(a_node_that_was_removed_is_waited_for_too), SAY(a_follower_asks_the_leader_and_the_next_one_anew),
      SAY(a_follower_that_voted_asks_the_new_leader_at_once), SAY(a_follower_is_told_once_it_is_settled), SAY(what_is_not_committed_is_not_settled),
      SAY(a_sole_voter_is_in_contact_and_settles_by_itself), SAY(settling_ends_at_its_deadline))
