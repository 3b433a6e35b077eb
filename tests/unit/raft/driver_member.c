/* Who belongs: driver/member.c. */
#include "tests/check.h"
#include "tests/unit/raft/fake_world.h"
#include <stdlib.h>
#include <string.h>

static void hear_all(struct fake_world *world, unsigned voters)
{
	for (uint64_t id = 2; id <= voters; id++)
		CHECK_EQUAL(fake_append_result(world, id, 0, memory_log_last(&world->driver->log)), ERR_OK);
}

static void a_learner_votes_once_it_has_caught_up(void)
{
	struct fake_world *world = fake_settled_leader();
	struct consensus_node node = fake_node(4);
	driver_add(world->driver, world->now, 5, world->now.ms + 60000, &node);
	fake_followers_agree(world, 3);
	CU_ASSERT_EQUAL(world->ticket, 5);
	CU_ASSERT_FALSE(configuration_find(&world->configuration, 4)->voter);
	driver_promote(world->driver, world->now, 6, world->now.ms + 60000, 4);
	fake_followers_agree(world, 3);
	CU_ASSERT_EQUAL(world->ticket, 5); /* node 4 has nothing yet */
	CHECK_EQUAL(fake_append_result(world, 4, 0, memory_log_last(&world->driver->log)), ERR_OK);
	fake_followers_agree(world, 4);
	CU_ASSERT_EQUAL(world->ticket, 6);
	CU_ASSERT_EQUAL(world->result, ERR_OK);
	CU_ASSERT_TRUE(configuration_find(&world->configuration, 4)->voter);
	fake_destroy(world);
}

static void what_would_harm_the_cluster_is_refused_with_a_reason(void)
{
	struct fake_world *world = fake_leader(3, 1, 0, 1);
	struct driver *d = world->driver;
	int64_t until = world->now.ms + 60000;
	struct consensus_node node = fake_node(2);
	fake_followers_agree(world, 3);
	hear_all(world, 3);
	driver_add(d, world->now, 5, until, &node);
	CU_ASSERT(fake_was_refused(world, ERR_REFUSED, "already"));
	node.id = 8;
	driver_add(d, world->now, 5, until, &node);
	CU_ASSERT(fake_was_refused(world, ERR_REFUSED, "name"));
	driver_promote(d, world->now, 5, until, 2);
	CU_ASSERT(fake_was_refused(world, ERR_REFUSED, "votes already"));
	driver_promote(d, world->now, 5, until, 9);
	CU_ASSERT(fake_was_refused(world, ERR_NOT_FOUND, "not a member"));
	driver_remove(d, world->now, 5, until, 9);
	CU_ASSERT(fake_was_refused(world, ERR_NOT_FOUND, "not a member"));
	driver_transfer(d, world->now, 5, until, 9);
	CU_ASSERT(fake_was_refused(world, ERR_REFUSED, "no such voter"));
	fake_pass(world, 900);
	CHECK_EQUAL(fake_append_result(world, 2, 0, memory_log_last(&d->log)), ERR_OK);
	fake_pass(world, 900); /* node 3 has been silent for long, node 2 has not */
	CHECK_EQUAL(fake_append_result(world, 2, 0, memory_log_last(&d->log)), ERR_OK);
	driver_remove(d, world->now, 5, until, 2);
	CU_ASSERT(fake_was_refused(world, ERR_REFUSED, "no majority"));
	driver_remove(d, world->now, 6, until, 3); /* the silent one may go */
	fake_followers_agree(world, 2);
	CU_ASSERT_EQUAL(world->ticket, 6);
	CU_ASSERT_EQUAL(world->result, ERR_OK);
	driver_remove(d, world->now, 5, until, 2);
	CU_ASSERT(fake_was_refused(world, ERR_REFUSED, "at least two voters"));
	fake_destroy(world);
}

static bool is_at(const struct fake_world *world, uint64_t id, const char *host)
{
	return strcmp(configuration_find(&world->configuration, id)->address.host, host) == 0;
}

static void a_members_address_changes_the_leaders_own_too(void)
{
	struct fake_world *world = fake_settled_leader();
	struct driver *d = world->driver;
	struct address address = { .host = "elsewhere", .port = 7410 }, nowhere = { .host = "elsewhere" };
	int64_t until = world->now.ms + 60000;
	driver_move(d, world->now, 6, until, 3, &address);
	fake_followers_agree(world, 3);
	CU_ASSERT_EQUAL(world->ticket, 6);
	CU_ASSERT_EQUAL(world->result, ERR_OK);
	CU_ASSERT(is_at(world, 3, "elsewhere"));
	CU_ASSERT(configuration_find(&world->configuration, 3)->voter);
	uint64_t last = memory_log_last(&d->log);
	driver_move(d, world->now, 7, until, 3, &address);
	CU_ASSERT_EQUAL(world->ticket, 7);
	CU_ASSERT_EQUAL(world->result, ERR_OK);
	CU_ASSERT_EQUAL(memory_log_last(&d->log), last); /* it is there already */
	driver_move(d, world->now, 5, until, 1, &address);
	CU_ASSERT(fake_was_refused(world, ERR_REFUSED, "has this address already"));
	driver_move(d, world->now, 5, until, 9, &address);
	CU_ASSERT(fake_was_refused(world, ERR_NOT_FOUND, "not a member"));
	driver_move(d, world->now, 5, until, 1, &nowhere);
	CU_ASSERT(fake_was_refused(world, ERR_CONFIG, "host:port"));
	address.port = 7411;
	driver_move(d, world->now, 8, until, 1, &address);
	fake_followers_agree(world, 3);
	CU_ASSERT_EQUAL(world->ticket, 8);
	CU_ASSERT(is_at(world, 1, "elsewhere"));
	fake_destroy(world);
}

static void one_change_at_a_time(void)
{
	struct fake_world *world = fake_leader(3, 1, 0, 1);
	struct consensus_node four = fake_node(4), five = fake_node(5);
	driver_add(world->driver, world->now, 6, world->now.ms + 60000, &four);
	driver_add(world->driver, world->now, 5, world->now.ms + 60000, &five);
	CU_ASSERT(fake_was_refused(world, ERR_BUSY, "under way"));
	driver_transfer(world->driver, world->now, 5, world->now.ms + 60000, 2);
	CU_ASSERT(fake_was_refused(world, ERR_BUSY, "under way"));
	fake_destroy(world);
}

static void a_change_ends_with_its_leadership(void)
{
	struct fake_world *world = fake_settled_leader();
	struct consensus_node four = fake_node(4);
	driver_add(world->driver, world->now, 5, world->now.ms + 60000, &four);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->configuration.count, 4);
	CHECK_EQUAL(fake_append(world, 2, world->driver->raft.current_term + 1, 2, 2, 1, NULL, 0), ERR_OK);
	CU_ASSERT(fake_was_refused(world, ERR_NOT_LEADER, "may still take effect"));
	driver_add(world->driver, world->now, 5, world->now.ms + 60000, &four);
	CU_ASSERT(fake_was_refused(world, ERR_NOT_LEADER, "ask node 2"));
	fake_destroy(world);
}

/* Node 1 knows 1, 2 and 3; 4 was added while it was away, and leads. */
static void a_leader_we_never_heard_of_is_followed(void)
{
	struct fake_world *world = fake_follower(3, 1, 0, 1);
	struct entry *entries[] = { fake_configuration(2, 4, 0), fake_command(3, 1) };
	CHECK_EQUAL(fake_append(world, 4, 3, 1, 1, 3, entries, 2), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_EQUAL(world->applied_index, 3);
	CU_ASSERT_EQUAL(fake_last(world, MESSAGE_APPEND_RESULT, 4)->append_result.last_index, 3);
	CU_ASSERT_EQUAL(world->configuration.count, 4);
	fake_destroy(world);
}

TESTS("raft driver member", SAY(a_learner_votes_once_it_has_caught_up),
      SAY(what_would_harm_the_cluster_is_refused_with_a_reason), SAY(one_change_at_a_time),
      SAY(a_members_address_changes_the_leaders_own_too),
      SAY(a_change_ends_with_its_leadership), SAY(a_leader_we_never_heard_of_is_followed))
