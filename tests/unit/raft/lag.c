/* Nodes that fall behind: raft/driver/lag.c. The driver is node 1. */
#include "tests/check.h"
#include "tests/unit/raft/fake_contact.h"

#define BARRIER 5
#define HEARTBEAT_MS 100

static uint64_t get_last(const struct fake_world *world)
{
	return memory_log_last(&world->driver->log);
}

/* ------------------------------------------------------------------ node 3 falls behind */

/* Nodes 1 and 2 commit and apply one more entry. */
static void commit_entry(struct fake_world *world)
{
	fake_propose(world, (uint8_t)get_last(world));
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	with_node_2(world, 0, get_last(world));
}

static bool ask_for_lease(struct fake_world *world, uint64_t applied)
{
	fake_forget(world);
	contact_say(world, 3, applied, true);
	CU_ASSERT_PTR_NOT_NULL_FATAL(said_to(world, 3));
	return said_to(world, 3)->contact_result.granted;
}

/* Node 3 asks for a lease with every heartbeat, and applies nothing. */
static void pass_while_stuck(struct fake_world *world, int64_t ms, uint64_t applied)
{
	for (; ms > 0; ms -= HEARTBEAT_MS) {
		with_node_2(world, HEARTBEAT_MS, get_last(world));
		ask_for_lease(world, applied);
	}
}

/* Node 3 usually takes no time. It has just got a lease, and has applied entry 2. Entry 3 is
 * committed. */
static struct fake_world *make_leader_ahead(void)
{
	struct fake_world *world = fake_settled_leader();
	with_node_2(world, CONTACT_MS, 2); /* node 3 has been away */
	pass_while_stuck(world, CONTACT_MS, 2);
	CU_ASSERT_TRUE(ask_for_lease(world, 2));
	commit_entry(world);
	CHECK_EQUAL(world->driver->guard.commit, 3);
	return world;
}

static void begin_barrier(struct fake_world *world)
{
	world->ticket = 0;
	driver_apply_barrier(world->driver, world->now, BARRIER, INT64_MAX, get_last(world));
	CHECK_EQUAL(fake_settle(world), ERR_OK);
}

static void overdue_node_is_awaited_for_its_last_lease_only(void)
{
	struct fake_world *world = make_leader_ahead();
	begin_barrier(world);
	pass_while_stuck(world, CONTACT_MS, 2);
	CHECK_EQUAL(said_to(world, 3)->contact_result.age_ms, CONTACT_AGE_BEHIND);
	CHECK_EQUAL(world->ticket, 0);

	with_node_2(world, MARGIN_MS, 3);
	CHECK_EQUAL(world->ticket, BARRIER);

	commit_entry(world);
	begin_barrier(world);
	CHECK_EQUAL(world->ticket, BARRIER);
	CHECK_EQUAL(world->result, ERR_OK);
	fake_destroy(world);
}

static void node_that_catches_up_gets_a_lease_and_is_awaited_again(void)
{
	struct fake_world *world = make_leader_ahead();
	pass_while_stuck(world, 3 * CONTACT_MS, 2);
	CU_ASSERT_TRUE(ask_for_lease(world, 3));

	commit_entry(world);
	begin_barrier(world);
	CHECK_EQUAL(world->ticket, 0);
	fake_destroy(world);
}

static void briefly_late_node_gets_a_lease_with_its_next_step(void)
{
	struct fake_world *world = make_leader_ahead();
	commit_entry(world);
	pass_while_stuck(world, 3 * HEARTBEAT_MS, 2);
	CU_ASSERT_FALSE(ask_for_lease(world, 2));
	CU_ASSERT_TRUE(ask_for_lease(world, 3));
	fake_destroy(world);
}

static void step_that_outlasts_a_lease_earns_no_lease(void)
{
	struct fake_world *world = make_leader_ahead();
	commit_entry(world);
	pass_while_stuck(world, CONTACT_MS, 2);
	CU_ASSERT_FALSE(ask_for_lease(world, 3));

	commit_entry(world);
	CU_ASSERT_TRUE(ask_for_lease(world, 4));
	fake_destroy(world);
}

static void node_that_is_always_slow_keeps_its_lease(void)
{
	struct fake_world *world = make_leader_ahead();
	for (int i = 0; i < 10; i++) {
		pass_while_stuck(world, 4 * HEARTBEAT_MS, get_last(world) - 1);
		contact_say(world, 3, get_last(world), true);
		commit_entry(world);
	}

	pass_while_stuck(world, 4 * HEARTBEAT_MS, get_last(world) - 1);
	CU_ASSERT_TRUE(ask_for_lease(world, get_last(world) - 1));
	fake_destroy(world);
}

static void earlier_slow_step_does_not_prolong_the_pause(void)
{
	struct fake_world *world = make_leader_ahead();
	pass_while_stuck(world, 8 * HEARTBEAT_MS, 2);
	contact_say(world, 3, 3, true);
	commit_entry(world);
	contact_say(world, 3, 4, true);

	commit_entry(world);
	with_node_2(world, HEARTBEAT_MS, 5);
	CU_ASSERT_FALSE(ask_for_lease(world, 4));
	fake_destroy(world);
}

/* ------------------------------------------------------------------ node 1 is refused */

static void refused_node_is_behind_until_its_next_grant(void)
{
	struct fake_world *world = contact_follower(2);
	contact_answer(world, 2, CONTACT_AGE_BEHIND, 2, false);
	CHECK_EQUAL(driver_behind_until(world->driver), world->now.ms + CONTACT_MS);
	CHECK_EQUAL(driver_asks_until(world->driver), 0);
	CU_ASSERT_FALSE(is_in_contact(world));

	contact_answer(world, 2, 0, 1, true);
	CHECK_EQUAL(driver_behind_until(world->driver), 0);
	fake_destroy(world);
}

/* ------------------------------------------------------------------ the leader's own disk */

/* The leader does not store its new entry. Node 2 does, and node 3 has stored up to `third`. */
static bool hands_over_within(int64_t ms, uint64_t third)
{
	struct fake_world *world = fake_settled_leader();
	fake_propose(world, 1);
	CHECK_EQUAL(fake_settle(world), ERR_OK);

	for (int64_t passed_ms = 0; passed_ms <= ms; passed_ms += HEARTBEAT_MS) {
		CHECK_EQUAL(fake_append_result(world, 2, 0, 3), ERR_OK);
		CHECK_EQUAL(fake_append_result(world, 3, 0, third), ERR_OK);
		fake_pass(world, HEARTBEAT_MS);
	}

	unsigned asked = fake_count(world, MESSAGE_TIMEOUT_NOW, 2) +
	                 fake_count(world, MESSAGE_TIMEOUT_NOW, 3);
	CHECK_EQUAL(world->ticket, 0);
	fake_destroy(world);
	return asked > 0;
}

static void leader_with_a_hung_disk_hands_over_after_half_an_election_timeout(void)
{
	CU_ASSERT_FALSE(hands_over_within(3 * HEARTBEAT_MS, 3));
	CU_ASSERT_TRUE(hands_over_within(5 * HEARTBEAT_MS, 3));
}

static void leader_stays_while_the_majority_needs_its_disk(void)
{
	CU_ASSERT_FALSE(hands_over_within(8 * HEARTBEAT_MS, 2));
}

TESTS("raft lag", SAY(overdue_node_is_awaited_for_its_last_lease_only),
      SAY(node_that_catches_up_gets_a_lease_and_is_awaited_again),
      SAY(briefly_late_node_gets_a_lease_with_its_next_step),
      SAY(step_that_outlasts_a_lease_earns_no_lease), SAY(node_that_is_always_slow_keeps_its_lease),
      SAY(earlier_slow_step_does_not_prolong_the_pause),
      SAY(refused_node_is_behind_until_its_next_grant),
      SAY(leader_with_a_hung_disk_hands_over_after_half_an_election_timeout),
      SAY(leader_stays_while_the_majority_needs_its_disk))
