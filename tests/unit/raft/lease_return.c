/* Leases that are returned, and leases that a leader knows to have ended:
 * raft/driver/lease_return.c. The driver is node 1. */
#include "tests/check.h"
#include "tests/unit/raft/fake_contact.h"

#define BARRIER 5
#define RETURN 6

static uint64_t get_term(const struct fake_world *world)
{
	return world->driver->raft.current_term;
}

static uint64_t make_stamp(uint64_t life)
{
	return life << 32 | 1234;
}

/* ------------------------------------------------------------------ the leader; node 3 is the one
 * that stops */

static void grant(struct fake_world *world, uint64_t life)
{
	struct message m = { .kind = MESSAGE_CONTACT,
		             .term = get_term(world),
		             .contact = { .stamp = make_stamp(life), .applied = 1 } };
	CHECK_EQUAL(fake_receive(world, 3, &m), ERR_OK);
	CU_ASSERT_TRUE(said_to(world, 3)->contact_result.granted);
}

static void receive_return(struct fake_world *world, uint64_t term, uint64_t life)
{
	struct message m = { .kind = MESSAGE_LEASE_RETURN,
		             .term = term,
		             .lease_return.stamp = make_stamp(life) + 1 };
	CHECK_EQUAL(fake_receive(world, 3, &m), ERR_OK);
}

static void receive_ended(struct fake_world *world, uint64_t term, uint64_t id)
{
	struct message m = { .kind = MESSAGE_LEASE_ENDED, .term = term, .lease_ended.id = id };
	CHECK_EQUAL(fake_receive(world, 2, &m), ERR_OK);
}

/* Leases of earlier terms may still run. Node 2 has applied index 2, and a barrier waits for node
 * 3. */
static struct fake_world *make_waiting_leader(void)
{
	struct fake_world *world = fake_settled_leader();
	driver_apply_barrier(world->driver, world->now, BARRIER, INT64_MAX, 2);
	contact_say(world, 2, 2, true);
	CHECK_EQUAL(world->ticket, 0);
	return world;
}

static void returned_lease_is_not_waited_for(void)
{
	struct fake_world *world = make_waiting_leader();
	grant(world, 1);
	receive_return(world, get_term(world), 1);
	CHECK_EQUAL(world->ticket, BARRIER);
	CHECK_EQUAL(world->result, ERR_OK);
	CHECK_EQUAL(fake_count(world, MESSAGE_LEASE_RETURN_RESULT, 3), 1);
	fake_destroy(world);
}

static void lost_node_keeps_its_lease(void)
{
	struct fake_world *world = make_waiting_leader();
	grant(world, 1);
	receive_ended(world, get_term(world), 3);
	CHECK_EQUAL(driver_disconnected(world->driver, world->now, 3), ERR_OK);
	CHECK_EQUAL(driver_lost(world->driver, world->now, 3), ERR_OK);
	with_node_2(world, CONTACT_MS / 2, 2);
	CHECK_EQUAL(world->ticket, 0);
	fake_destroy(world);
}

static void stale_return_does_not_end_the_lease_of_a_later_life(void)
{
	struct fake_world *world = make_waiting_leader();
	grant(world, 2);
	receive_return(world, get_term(world), 1);
	CHECK_EQUAL(world->ticket, 0);
	grant(world, 1); /* as stale as the return that follows it */
	receive_return(world, get_term(world), 1);
	CHECK_EQUAL(world->ticket, 0);
	fake_destroy(world);
}

static void return_of_an_earlier_term_is_ignored(void)
{
	struct fake_world *world = make_waiting_leader();
	receive_return(world, get_term(world) - 1, 1);
	receive_ended(world, get_term(world) - 1, 3);
	CHECK_EQUAL(world->ticket, 0);
	CHECK_EQUAL(fake_count(world, MESSAGE_LEASE_RETURN_RESULT, 3), 0);
	fake_destroy(world);
}

static void new_leader_does_not_wait_for_an_ended_lease(void)
{
	struct fake_world *world = make_waiting_leader();
	receive_ended(world, get_term(world), 3);
	CHECK_EQUAL(world->ticket, BARRIER);
	fake_destroy(world);
}

static void previous_leader_speaks_only_for_removals_of_earlier_terms(void)
{
	for (int64_t later_ms = -1; later_ms <= 0; later_ms++) {
		struct fake_world *world = make_waiting_leader();
		world->driver->removed_ms = world->driver->led_since_ms + later_ms;
		contact_say(world, 3, 2, true);
		CHECK_EQUAL(world->ticket, 0);
		receive_ended(world, get_term(world), LEASE_OF_REMOVED);
		CHECK_EQUAL(world->ticket, later_ms < 0 ? BARRIER : 0);
		fake_destroy(world);
	}
}

/* ------------------------------------------------------------------ node 2 takes over from the
 * leader */

static bool has_told_ended(const struct fake_world *world, uint64_t id)
{
	for (size_t i = 0; i < world->sent_count; i++)
		if (world->sent[i].to == 2 && world->sent[i].message.kind == MESSAGE_LEASE_ENDED &&
		    world->sent[i].message.lease_ended.id == id)
			return true;
	return false;
}

static void follow_node_2(struct fake_world *world, uint64_t terms_later)
{
	CHECK_EQUAL(fake_append(world, 2, get_term(world) + terms_later, 2, get_term(world), 2,
	                        NULL, 0),
	            ERR_OK);
}

static void leader_names_ended_leases_only_to_the_next_terms_leader(void)
{
	for (uint64_t terms_later = 1; terms_later <= 2; terms_later++) {
		struct fake_world *world = make_waiting_leader();
		grant(world, 1);
		receive_return(world, get_term(world), 1);
		follow_node_2(world, terms_later);
		CHECK_EQUAL(has_told_ended(world, 3), terms_later == 1);
		CHECK_EQUAL(has_told_ended(world, LEASE_OF_REMOVED), terms_later == 1);
		fake_destroy(world);
	}
}

static void leader_does_not_name_a_lease_that_it_has_granted(void)
{
	struct fake_world *world = make_waiting_leader();
	receive_return(world, get_term(world), 1);
	grant(world, 2);
	follow_node_2(world, 1);
	CU_ASSERT_FALSE(has_told_ended(world, 3));
	CU_ASSERT_FALSE(has_told_ended(world, 1));
	fake_destroy(world);
}

static void leader_does_not_name_leases_that_earlier_leaders_may_have_granted(void)
{
	struct fake_world *world = make_waiting_leader();
	world->driver->removed_ms = world->now.ms;
	follow_node_2(world, 1);
	CHECK_EQUAL(fake_count(world, MESSAGE_LEASE_ENDED, 2), 0);
	fake_destroy(world);
}

/* ------------------------------------------------------------------ the node that stops */

static void begin_return(struct fake_world *world)
{
	driver_return_lease(world->driver, world->now, RETURN, INT64_MAX);
	CU_ASSERT_FALSE(is_in_contact(world));
	CHECK_EQUAL(fake_settle(world), ERR_OK);
}

static void confirm_return(struct fake_world *world, uint64_t leader)
{
	const struct message *sent = fake_last(world, MESSAGE_LEASE_RETURN, leader);
	CU_ASSERT_PTR_NOT_NULL_FATAL(sent);
	struct message m = { .kind = MESSAGE_LEASE_RETURN_RESULT,
		             .term = sent->term,
		             .lease_return = sent->lease_return };
	CHECK_EQUAL(fake_receive(world, leader, &m), ERR_OK);
}

static void node_takes_no_lease_after_it_has_returned_one(void)
{
	struct fake_world *world = contact_follower(1);
	struct entry *entry = fake_command(1, 1);
	contact_answer(world, 1, 0, 1, true);
	contact_answer(world, 1, 0, 2, true); /* begins when index 2 is applied */
	CU_ASSERT_TRUE(is_in_contact(world));
	begin_return(world);
	contact_answer(world, 1, 0, 1, true);
	CHECK_EQUAL(fake_append(world, 2, 1, 1, 1, 2, &entry, 1), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_FALSE(is_in_contact(world));
	confirm_return(world, 2);
	CHECK_EQUAL(world->ticket, RETURN);
	CHECK_EQUAL(world->result, ERR_OK);
	fake_destroy(world);
}

static void lease_is_returned_again_when_leadership_moves(void)
{
	struct fake_world *world = contact_follower(1);
	begin_return(world);
	CHECK_EQUAL(fake_append(world, 3, 2, 1, 1, 1, NULL, 0), ERR_OK);
	confirm_return(world, 2);
	CHECK_EQUAL(world->ticket, 0);
	confirm_return(world, 3);
	CHECK_EQUAL(world->ticket, RETURN);
	fake_destroy(world);
}

static void stopping_node_does_not_take_leadership(void)
{
	struct fake_world *world = contact_follower(1);
	struct message m = { .kind = MESSAGE_TIMEOUT_NOW,
		             .term = 1,
		             .timeout_now = { .last_index = 1, .last_term = 1 } };
	begin_return(world);
	CHECK_EQUAL(fake_receive(world, 2, &m), ERR_OK);
	CHECK_EQUAL(fake_count(world, MESSAGE_VOTE, 3), 0);
	fake_destroy(world);
}

static void return_to_a_silent_leader_times_out(void)
{
	struct fake_world *world = contact_follower(1);
	begin_return(world);
	fake_pass(world, 3 * world->driver->config.heartbeat_ms);
	CHECK_EQUAL(world->ticket, RETURN);
	CHECK_EQUAL(world->result, ERR_TIMEOUT);
	fake_destroy(world);
}

static void return_ends_at_once_without_a_majority(void)
{
	struct fake_world *world = contact_follower(1);
	CHECK_EQUAL(driver_disconnected(world->driver, world->now, 2), ERR_OK);
	CHECK_EQUAL(driver_disconnected(world->driver, world->now, 3), ERR_OK);
	begin_return(world);
	CHECK_EQUAL(world->result, ERR_REFUSED);
	fake_destroy(world);
}

static void leader_that_returns_its_lease_grants_itself_none(void)
{
	struct fake_world *world = make_waiting_leader();
	CU_ASSERT_TRUE(is_in_contact(world));
	begin_return(world);
	CHECK_EQUAL(world->result, ERR_BUSY);
	with_node_2(world, 100, 2);
	CU_ASSERT_FALSE(is_in_contact(world));
	fake_destroy(world);
}

/* ------------------------------------------------------------------ words that prove nothing */

/* Its successor's log may hold a removal that it has not seen. */
static void leader_names_no_ended_lease_before_it_has_committed_in_its_term(void)
{
	for (int has_committed = 0; has_committed <= 1; has_committed++) {
		struct fake_world *world = has_committed ? fake_settled_leader()
		                                         : fake_leader(3, 1, 0, 1);
		/* so the grants of earlier leaders have ended */
		world->driver->led_since_ms -= 2 * CONTACT_MS;
		CHECK_EQUAL(fake_append(world, 2, get_term(world) + 1, 1, 1, 1, NULL, 0), ERR_OK);
		CU_ASSERT_PTR_NOT_NULL(fake_last(world, MESSAGE_CONTACT, 2));
		CHECK_EQUAL(has_told_ended(world, 3), has_committed);
		CHECK_EQUAL(has_told_ended(world, LEASE_OF_REMOVED), has_committed);
		fake_destroy(world);
	}
}

static void leader_names_its_own_grant_only_after_the_margin_for_slow_clocks(void)
{
	for (int64_t margin_ms = MARGIN_MS - 1; margin_ms <= MARGIN_MS; margin_ms++) {
		struct fake_world *world = make_waiting_leader();
		receive_ended(world, get_term(world), 3);
		grant(world, 1);
		with_node_2(world, CONTACT_MS / 2, 2);
		with_node_2(world, CONTACT_MS / 2 + margin_ms, 2);
		follow_node_2(world, 1);
		CHECK_EQUAL(has_told_ended(world, 3), margin_ms == MARGIN_MS);
		fake_destroy(world);
	}
}

static void ended_lease_of_one_node_says_nothing_of_others(void)
{
	struct fake_world *world = make_waiting_leader();
	receive_ended(world, get_term(world), 2);
	receive_ended(world, get_term(world), LEASE_OF_REMOVED);
	CHECK_EQUAL(world->ticket, 0);
	world->driver->removed_ms = world->driver->led_since_ms - 1;
	receive_ended(world, get_term(world), 3);
	contact_say(world, 3, 2, true);
	CHECK_EQUAL(world->ticket, 0);
	fake_destroy(world);
}

static void only_the_leader_confirms_a_return_and_only_to_a_member(void)
{
	struct fake_world *world = contact_follower(1);
	receive_return(world, 1, 1);
	CHECK_EQUAL(fake_count(world, MESSAGE_LEASE_RETURN_RESULT, 3), 0);
	fake_destroy(world);
	world = make_waiting_leader();
	CHECK_EQUAL(fake_receive(world, 9,
	                         &(struct message){ .kind = MESSAGE_LEASE_RETURN,
	                                            .term = get_term(world) }),
	            ERR_OK);
	CHECK_EQUAL(fake_count(world, MESSAGE_LEASE_RETURN_RESULT, 9), 0);
	fake_destroy(world);
}

static void confirmation_for_another_life_does_not_end_a_return(void)
{
	struct fake_world *world = contact_follower(1);
	begin_return(world);
	struct message m = { .kind = MESSAGE_LEASE_RETURN_RESULT,
		             .term = 1,
		             .lease_return.stamp = world->driver->lease.salt + make_stamp(1) };
	CHECK_EQUAL(fake_receive(world, 2, &m), ERR_OK);
	CHECK_EQUAL(world->ticket, 0);
	fake_destroy(world);
}

static void node_reads_through_no_leader_after_it_has_returned_its_lease(void)
{
	struct fake_world *world = contact_follower(1);
	contact_answer(world, 1, CONTACT_AGE_ASK, 1, false);
	CU_ASSERT_TRUE(driver_asks_until(world->driver) > world->now.ms);
	begin_return(world);
	CHECK_EQUAL(driver_asks_until(world->driver), 0);
	contact_answer(world, 1, CONTACT_AGE_ASK, 1, false);
	CHECK_EQUAL(driver_asks_until(world->driver), 0);
	fake_destroy(world);
}

TESTS("returned leases", SAY(returned_lease_is_not_waited_for), SAY(lost_node_keeps_its_lease),
      SAY(stale_return_does_not_end_the_lease_of_a_later_life),
      SAY(return_of_an_earlier_term_is_ignored), SAY(new_leader_does_not_wait_for_an_ended_lease),
      SAY(previous_leader_speaks_only_for_removals_of_earlier_terms),
      SAY(leader_names_ended_leases_only_to_the_next_terms_leader),
      SAY(leader_does_not_name_a_lease_that_it_has_granted),
      SAY(leader_does_not_name_leases_that_earlier_leaders_may_have_granted),
      SAY(node_takes_no_lease_after_it_has_returned_one),
      SAY(lease_is_returned_again_when_leadership_moves),
      SAY(stopping_node_does_not_take_leadership), SAY(return_to_a_silent_leader_times_out),
      SAY(return_ends_at_once_without_a_majority),
      SAY(leader_that_returns_its_lease_grants_itself_none),
      SAY(leader_names_no_ended_lease_before_it_has_committed_in_its_term),
      SAY(leader_names_its_own_grant_only_after_the_margin_for_slow_clocks),
      SAY(ended_lease_of_one_node_says_nothing_of_others),
      SAY(only_the_leader_confirms_a_return_and_only_to_a_member),
      SAY(confirmation_for_another_life_does_not_end_a_return),
      SAY(node_reads_through_no_leader_after_it_has_returned_its_lease))
