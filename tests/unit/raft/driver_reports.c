/* The leader's replies to reports of applied entries: driver/contact.c. */
#include "tests/check.h"
#include "tests/unit/raft/fake_contact.h"

static unsigned count_replies_to_contact(struct fake_world *world, uint64_t applied)
{
	fake_forget(world);
	contact_say(world, 2, applied, true);
	return fake_count(world, MESSAGE_CONTACT_RESULT, 2);
}

static void report_right_after_a_grant_gets_no_reply(void)
{
	struct fake_world *world = fake_settled_leader();
	contact_restart_lag(world, 2);
	CHECK_EQUAL(count_replies_to_contact(world, 0), 1);
	CHECK_EQUAL(count_replies_to_contact(world, 1), 0);
	CHECK_EQUAL(driver_contact_of(world->driver, 2)->applied, 1);
	CHECK_EQUAL(count_replies_to_contact(world, 1), 1);
	fake_pass(world, world->driver->config.heartbeat_ms / 4);
	CHECK_EQUAL(count_replies_to_contact(world, 2), 1);
	fake_destroy(world);
}

static void shortest_lease_is_renewed_by_every_report(void)
{
	struct fake_world *world = fake_settled_leader();
	contact_restart_lag(world, 2);
	world->driver->config.contact_ms = 2 * world->driver->config.heartbeat_ms;
	CHECK_EQUAL(count_replies_to_contact(world, 1), 1);
	CHECK_EQUAL(count_replies_to_contact(world, 2), 1);
	fake_destroy(world);
}

TESTS("raft reports", SAY(report_right_after_a_grant_gets_no_reply),
      SAY(shortest_lease_is_renewed_by_every_report))
