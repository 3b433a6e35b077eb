/* A node that has forgotten what it promised does not vote before that is safe:
 * driver/abstain.c. */
#include "tests/check.h"
#include "tests/unit/raft/fake_world.h"
#include <stdlib.h>

#define ELECTION_MS 1000
#define TERM 4

/* Node 1 of three, with an older copy of its log: entries 1 to 3, the last of term 2. */
static struct fake_world *forgetful(void)
{
	struct fake_world *world = calloc(1, sizeof *world);
	struct saved_state saved = fake_saved(3, 2, 2, 2);
	world->has_forgotten = true;
	CU_ASSERT_EQUAL_FATAL(fake_start(world, &saved, 0), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	return world;
}

static void hear_heartbeat(struct fake_world *world, uint64_t from, uint64_t term)
{
	CHECK_EQUAL(fake_append(world, from, term, 3, 2, 3, NULL, 0), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
}

/* A leader of a term that is surely later than any before. */
static uint64_t later_term(const struct fake_world *world)
{
	return fake_last(world, MESSAGE_APPEND_RESULT, 2)->term + 1;
}

static void it_neither_votes_nor_stands_for_election(void)
{
	struct fake_world *world = forgetful();
	for (unsigned i = 0; i < 10; i++)
		fake_pass(world, ELECTION_MS);
	CU_ASSERT_EQUAL(fake_count(world, MESSAGE_VOTE, 2), 0);
	CHECK_EQUAL(fake_vote(world, 2, 9, 50, 8, true), ERR_OK);
	CHECK_EQUAL(fake_vote(world, 2, 9, 50, 8, false), ERR_OK);
	struct message now = { .kind = MESSAGE_TIMEOUT_NOW, .term = 2, .timeout_now = { 3, 2 } };
	CHECK_EQUAL(fake_receive(world, 2, &now), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(fake_count(world, MESSAGE_VOTE_RESULT, 2), 0);
	CU_ASSERT_EQUAL(fake_count(world, MESSAGE_VOTE, 2), 0);
	CU_ASSERT_EQUAL(world->vote, 0);
	CU_ASSERT(driver_abstains(world->driver));
	fake_destroy(world);
}

/* Its word would count towards that leader's majority. */
static void it_tells_a_leader_nothing_but_a_later_term(void)
{
	struct fake_world *world = forgetful();
	hear_heartbeat(world, 2, TERM);
	const struct message *answer = fake_last(world, MESSAGE_APPEND_RESULT, 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(answer);
	CU_ASSERT(answer->term > (uint64_t)world->now.wall_ms);
	CU_ASSERT_EQUAL(answer->append_result.last_index, 0);
	struct message round = { .kind = MESSAGE_ROUND, .term = 2, .round.number = 1 };
	CHECK_EQUAL(fake_receive(world, 2, &round), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(fake_count(world, MESSAGE_ROUND_RESULT, 2), 0);
	CU_ASSERT_EQUAL(fake_count(world, MESSAGE_CONTACT, 2), 0);
	/* a leader in the very term that it asked for must go, too */
	uint64_t asked = answer->term;
	fake_forget(world);
	hear_heartbeat(world, 3, asked - 1);
	CU_ASSERT_EQUAL(fake_last(world, MESSAGE_APPEND_RESULT, 3)->term, asked);
	fake_destroy(world);
}

static void it_votes_again_once_an_entry_of_a_later_term_is_on_its_disk(void)
{
	struct fake_world *world = forgetful();
	hear_heartbeat(world, 2, TERM);
	uint64_t term = later_term(world);
	hear_heartbeat(world, 2, term);
	CU_ASSERT_EQUAL(world->driver->leader, 2);
	CU_ASSERT(driver_abstains(world->driver)); /* what was committed may be missing still */
	struct entry *old = fake_command(TERM, 1), *new = fake_command(term, 2);
	CHECK_EQUAL(fake_append(world, 2, term, 3, 2, 3, &old, 1), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT(driver_abstains(world->driver));
	CHECK_EQUAL(fake_append(world, 2, term, 4, TERM, 4, &new, 1), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT(driver_abstains(world->driver)); /* not durable yet */
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT(!driver_abstains(world->driver));
	fake_pass(world, 5 * ELECTION_MS);
	fake_forget(world);
	CHECK_EQUAL(fake_vote(world, 3, term + 1, 5, term, false), ERR_OK);
	CU_ASSERT_PTR_NOT_NULL_FATAL(fake_last(world, MESSAGE_VOTE_RESULT, 3));
	CU_ASSERT(fake_last(world, MESSAGE_VOTE_RESULT, 3)->vote_result.granted);
	fake_destroy(world);
}

/* Another node has a clock that is ahead, and asked for an election before. */
static void a_slow_clock_does_not_hide_later_terms(void)
{
	struct fake_world *world = forgetful();
	uint64_t term = (uint64_t)world->now.wall_ms + 5000;
	hear_heartbeat(world, 2, term);
	CU_ASSERT(fake_last(world, MESSAGE_APPEND_RESULT, 2)->term > term + 100);
	fake_destroy(world);
}

/* Its first entry was written, its first term not: it looks as if nothing had been promised from it
 * yet. */
static void a_copy_made_while_the_cluster_was_founded_does_not_vote(void)
{
	struct fake_world *world = calloc(1, sizeof *world);
	struct saved_state saved = fake_saved(3, 0, 0, 1);
	world->has_forgotten = true;
	CU_ASSERT_EQUAL_FATAL(fake_start(world, &saved, 3), ERR_OK);
	CHECK_EQUAL(fake_vote(world, 2, 5, 1, 1, false), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(fake_count(world, MESSAGE_VOTE_RESULT, 2), 0);
	CU_ASSERT_EQUAL(world->vote, 0);
	fake_destroy(world);
}

static void say_that_it_abstains(struct fake_world *world, uint64_t from, uint64_t last)
{
	struct message m = { .kind = MESSAGE_ABSTAINS, .term = 1, .abstains = { last, 2 } };
	CHECK_EQUAL(fake_receive(world, from, &m), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
}

static bool gets_its_vote(struct fake_world *world, uint64_t from, uint64_t term, uint64_t last)
{
	fake_forget(world);
	CHECK_EQUAL(fake_vote(world, from, term, last, 2, false), ERR_OK);
	const struct message *answer = fake_last(world, MESSAGE_VOTE_RESULT, from);
	return answer && answer->vote_result.granted;
}

/* A whole cluster was put back from copies: no node remembers more. The log of node 3 goes
 * furthest, to `last`. */
static void all_forget(struct fake_world *world, uint64_t last)
{
	for (unsigned i = 0; i < 30; i++) {
		say_that_it_abstains(world, 2, 2);
		say_that_it_abstains(world, 3, last);
		fake_pass(world, ELECTION_MS / 10);
	}
}

static void when_all_have_forgotten_the_longest_log_is_elected(void)
{
	struct fake_world *world = forgetful(); /* to 3 */
	CU_ASSERT(fake_count(world, MESSAGE_ABSTAINS, 2) > 0);
	all_forget(world, 5);
	fake_pass(world, 3 * ELECTION_MS);
	CU_ASSERT_EQUAL(fake_count(world, MESSAGE_VOTE, 2), 0);
	CU_ASSERT(!gets_its_vote(world, 2, 3, 4));
	CU_ASSERT(gets_its_vote(world, 3, 4, 5));
	fake_destroy(world);
	world = forgetful();
	all_forget(world, 3);
	for (unsigned i = 0; i < 10 && !fake_count(world, MESSAGE_VOTE, 2); i++)
		fake_pass(world, ELECTION_MS);
	CU_ASSERT(fake_count(world, MESSAGE_VOTE, 2) > 0);
	fake_destroy(world);
}

/* Node 3 remembers, and is alone with that: it can't be elected without those that don't. */
static void when_a_majority_has_forgotten_one_that_remembers_is_elected(void)
{
	struct fake_world *world = forgetful();
	for (unsigned i = 0; i < 30; i++) {
		say_that_it_abstains(world, 2, 3);
		if (i % 10 == 0)
			CU_ASSERT(!gets_its_vote(world, 3, 3, 5));
		fake_pass(world, ELECTION_MS / 10);
	}
	CU_ASSERT(gets_its_vote(world, 3, 4, 5));
	fake_destroy(world);
}

static void while_a_majority_may_remember_it_waits(void)
{
	struct fake_world *world = forgetful();
	for (unsigned i = 0; i < 100; i++) {
		say_that_it_abstains(world, 2, 3); /* node 3 is silent */
		fake_pass(world, ELECTION_MS / 10);
	}
	for (unsigned i = 0; i < 10; i++) { /* now it is node 2 that stands for election */
		CU_ASSERT(!gets_its_vote(world, 3, 3 + i, 5));
		CU_ASSERT(!gets_its_vote(world, 2, 3 + i, 5));
		fake_pass(world, ELECTION_MS);
	}
	CU_ASSERT_EQUAL(fake_count(world, MESSAGE_VOTE, 2), 0);
	fake_destroy(world);
}

/* There is no other to remember more. */
static void a_cluster_of_one_goes_on(void)
{
	struct fake_world *world = calloc(1, sizeof *world);
	struct saved_state saved = fake_saved(1, 2, 2, 2);
	world->has_forgotten = true;
	CU_ASSERT_EQUAL_FATAL(fake_start(world, &saved, 0), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT(driver_leads(world->driver));
	CU_ASSERT(!driver_abstains(world->driver));
	fake_destroy(world);
}

TESTS("raft: abstaining", SAY(it_neither_votes_nor_stands_for_election),
      SAY(it_tells_a_leader_nothing_but_a_later_term), SAY(a_slow_clock_does_not_hide_later_terms),
      SAY(it_votes_again_once_an_entry_of_a_later_term_is_on_its_disk),
      SAY(a_copy_made_while_the_cluster_was_founded_does_not_vote),
      SAY(when_all_have_forgotten_the_longest_log_is_elected),
      SAY(when_a_majority_has_forgotten_one_that_remembers_is_elected),
      SAY(while_a_majority_may_remember_it_waits), SAY(a_cluster_of_one_goes_on))
