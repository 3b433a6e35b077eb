/* driver/snapshot.c. */
#include "tests/check.h"
#include "tests/unit/raft/fake_world.h"
#include <stdlib.h>
#include <string.h>

static void fill_log(struct fake_world *world, uint8_t count)
{
	for (uint8_t n = 1; n <= count; n++)
		fake_propose(world, n);
	fake_followers_agree(world, 3);
}

static void a_snapshot_is_recorded_and_the_log_trimmed(void)
{
	struct fake_world *world = fake_leader(3, 1, 0, 1);
	fill_log(world, 10); /* up to 12 */
	driver_snapshot(world->driver, world->now, 5, world->now.ms + 5000);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->snapshots_asked, 1);
	fill_log(world, 12); /* the machine goes on meanwhile */
	uint64_t index = world->machine_applied - 1;
	CHECK_EQUAL(driver_snapshot_taken(world->driver, world->now, ERR_OK, index, malloc(1)), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(world->job_count, 1);
	CU_ASSERT_EQUAL(world->jobs->kind, LOG_SNAPSHOT);
	CU_ASSERT_EQUAL(world->jobs->meta.index, index);
	CU_ASSERT_EQUAL(world->jobs->meta.term, 2);
	CU_ASSERT_EQUAL(world->jobs->meta.configuration_index, 1);
	CU_ASSERT_EQUAL(world->jobs->trim_to, index - 4);
	CU_ASSERT_EQUAL(world->ticket, 0);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 5);
	CU_ASSERT_EQUAL(world->result_index, index);
	CU_ASSERT_EQUAL(world->driver->log.base, index - 4);
	CU_ASSERT_EQUAL(world->driver->snapshot.index, index);
	fake_destroy(world);
}

static void a_copy_that_failed_is_told_and_may_be_tried_again(void)
{
	struct fake_world *world = fake_leader(3, 1, 0, 1);
	fill_log(world, 3);
	driver_snapshot(world->driver, world->now, 5, world->now.ms + 5000);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CHECK_EQUAL(driver_snapshot_taken(world->driver, world->now, ERR_IO, 0, NULL), ERR_OK);
	CU_ASSERT_EQUAL(world->ticket, 5);
	CU_ASSERT_EQUAL(world->result, ERR_IO);
	driver_snapshot(world->driver, world->now, 6, world->now.ms + 5000);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->snapshots_asked, 2);
	fake_pass(world, 6000);
	CU_ASSERT_EQUAL(world->ticket, 6);
	CU_ASSERT_EQUAL(world->result, ERR_TIMEOUT);
	fake_destroy(world);
}

/* Unasked, that is; it would be begun again with every turn. */
static void a_copy_that_failed_is_not_tried_again_soon(void)
{
	struct fake_world *world = fake_leader(3, 1, 0, 1);
	world->driver->config.snapshot_entries = 3;
	fill_log(world, 3);
	CU_ASSERT_EQUAL(world->snapshots_asked, 1);
	CHECK_EQUAL(driver_snapshot_taken(world->driver, world->now, ERR_TOO_BIG, 0, NULL), ERR_OK);
	fake_pass(world, 20000);
	CU_ASSERT_EQUAL(world->snapshots_asked, 1);
	fake_pass(world, 20000);
	CU_ASSERT_EQUAL(world->snapshots_asked, 2);
	fake_destroy(world);
}

static void a_large_machine_is_copied_after_more_entries(void)
{
	struct fake_world *world = fake_leader(3, 1, 0, 1);
	world->machine_size = 80ull << 30;
	world->driver->config.snapshot_entries = 3;
	fill_log(world, 10);
	CU_ASSERT_EQUAL(world->snapshots_asked, 0);
	world->driver->bytes_applied = SNAPSHOT_BYTES_MAX; /* they are in memory */
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->snapshots_asked, 1);
	fake_destroy(world);
}

static void take_snapshot(struct fake_world *world, uint64_t index)
{
	driver_snapshot(world->driver, world->now, 5, world->now.ms + 5000);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CHECK_EQUAL(driver_snapshot_taken(world->driver, world->now, ERR_OK, index, malloc(1)), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
}

static void entries_behind_a_snapshot_are_bounded_in_bytes(void)
{
	struct fake_world *world = fake_leader(3, 1, 0, 1);
	fill_log(world, 10);
	world->driver->config.trailing_entries = 8;
	world->driver->config.trailing_bytes = 1;
	take_snapshot(world, 10);
	CU_ASSERT_EQUAL(world->driver->log.base, 9);
	fake_destroy(world);
}

/* Or it would need another snapshot when it has that one, and so on. */
static void a_node_that_is_sent_a_snapshot_finds_the_entries_after_it(void)
{
	struct fake_world *world = fake_leader(3, 1, 0, 1);
	for (uint8_t n = 1; n <= 20; n++)
		fake_propose(world, n);
	fake_followers_agree(world, 2); /* the third is silent */
	take_snapshot(world, 10);
	CU_ASSERT_EQUAL(world->driver->log.base, 6);
	driver_heard(world->driver, 3)->snapshot_index = 10;
	take_snapshot(world, 20);
	CU_ASSERT_EQUAL(world->driver->log.base, 9);
	fake_destroy(world);
}

static void a_snapshot_of_ours_that_a_leaders_has_overtaken_is_dropped(void)
{
	struct fake_world *world = fake_following(2);
	struct entry *entries[] = { fake_command(2, 1), fake_command(2, 2) };
	CHECK_EQUAL(fake_append(world, 2, 2, 1, 1, 3, entries, 2), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	driver_snapshot(world->driver, world->now, 5, world->now.ms + 5000);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CHECK_EQUAL(fake_install(world, 2, 2, 90, 2), ERR_OK);
	CHECK_EQUAL(driver_snapshot_taken(world->driver, world->now, ERR_OK, 3, malloc(1)), ERR_OK);
	CU_ASSERT_EQUAL(world->files_discarded, 1);
	CU_ASSERT_EQUAL(world->job_count, 1);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_EQUAL(world->driver->applied, 90);
	CU_ASSERT_EQUAL(world->driver->snapshot.index, 90);
	fake_destroy(world);
}

/* A cluster that was recovered goes on at such an index, and nodes that join have nothing before it. */
static void a_heartbeat_that_overtakes_a_snapshot_costs_no_step_for_each_index_before_it(void)
{
	const uint64_t index = 1797926400ull << 16;
	struct fake_world *world = fake_following(3);
	struct entry *entry = fake_command(3, 1);
	CU_ASSERT_EQUAL(fake_install(world, 2, 3, index, 3), ERR_OK);
	CU_ASSERT_EQUAL(fake_append(world, 2, 3, index, 3, index + 1, NULL, 0), ERR_OK);
	CU_ASSERT_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_EQUAL(world->restored, index);
	CU_ASSERT_EQUAL(fake_append(world, 2, 3, index, 3, index + 1, &entry, 1), ERR_OK);
	CU_ASSERT_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(world->machine_applied, index + 1);
	fake_destroy(world);
}

TESTS("raft driver snapshot", SAY(a_snapshot_is_recorded_and_the_log_trimmed),
      SAY(a_copy_that_failed_is_told_and_may_be_tried_again),
      SAY(a_copy_that_failed_is_not_tried_again_soon),
      SAY(a_large_machine_is_copied_after_more_entries), SAY(entries_behind_a_snapshot_are_bounded_in_bytes),
      SAY(a_node_that_is_sent_a_snapshot_finds_the_entries_after_it),
      SAY(a_snapshot_of_ours_that_a_leaders_has_overtaken_is_dropped),
      SAY(a_heartbeat_that_overtakes_a_snapshot_costs_no_step_for_each_index_before_it))
