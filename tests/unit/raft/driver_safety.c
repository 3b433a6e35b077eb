/* Promises of the driver that only a restart, a conflict of logs or a message from another term
 * puts to the test. */
#include "tests/check.h"
#include "tests/unit/raft/fake_contact.h"

static bool grants_vote(struct fake_world *world, uint64_t to, uint64_t term, uint64_t last_index,
                        uint64_t last_term)
{
	fake_forget(world);
	CHECK_EQUAL(fake_vote(world, to, term, last_index, last_term, false), ERR_OK);
	const struct message *result = fake_last(world, MESSAGE_VOTE_RESULT, to);
	return result && result->vote_result.granted;
}

static struct fake_world *restart(struct saved_state saved, bool has_forgotten)
{
	struct fake_world *world = calloc(1, sizeof *world);
	world->has_forgotten = has_forgotten;
	CU_ASSERT_EQUAL_FATAL(fake_start(world, &saved, 0), ERR_OK);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	return world;
}

static void saved_vote_binds_a_restarted_node(void)
{
	struct saved_state saved = fake_saved(3, 3, 0, 1);
	saved.vote = 2;
	struct fake_world *world = restart(saved, false);
	CU_ASSERT_FALSE(grants_vote(world, 3, 3, 9, 2));
	CU_ASSERT_TRUE(grants_vote(world, 2, 3, 9, 2));
	fake_destroy(world);
}

static void nodes_that_have_all_forgotten_elect_the_later_term_before_the_longer_log(void)
{
	struct fake_world *world = restart(fake_saved(3, 2, 2, 2), true);
	for (unsigned i = 0; i < 30; i++) {
		CHECK_EQUAL(fake_receive(world, 2,
		                         &(struct message){
						 .kind = MESSAGE_ABSTAINS,
						 .term = 2,
						 .abstains = { .last_index = 9, .last_term = 2 } }),
		            ERR_OK);
		CHECK_EQUAL(fake_receive(world, 3,
		                         &(struct message){
						 .kind = MESSAGE_ABSTAINS,
						 .term = 3,
						 .abstains = { .last_index = 2, .last_term = 3 } }),
		            ERR_OK);
		fake_pass(world, CONTACT_MS / 10);
	}
	CU_ASSERT_FALSE(grants_vote(world, 2, 4, 9, 2));
	CU_ASSERT_TRUE(grants_vote(world, 3, 5, 2, 3));
	fake_destroy(world);
}

static void entry_that_replaces_written_ones_counts_only_once_it_is_written(void)
{
	struct fake_world *world = fake_following(2);
	struct entry *old[] = { fake_command(2, 1), fake_command(2, 2) },
		     *replacement = fake_command(3, 3);
	CHECK_EQUAL(fake_append(world, 2, 2, 1, 1, 1, old, 2), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CHECK_EQUAL(fake_append(world, 3, 3, 1, 1, 2, &replacement, 1), ERR_OK);
	CU_ASSERT_EQUAL(world->applied_index, 1);
	fake_forget(world);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	const struct message *result = fake_last(world, MESSAGE_APPEND_RESULT, 3);
	CU_ASSERT_PTR_NOT_NULL_FATAL(result);
	CU_ASSERT_EQUAL(result->append_result.last_index, 2);
	fake_destroy(world);
}

static void add_learner(struct fake_world *world, uint64_t id)
{
	struct consensus_node node = fake_node(id);
	driver_add(world->driver, world->now, 5, world->now.ms + 100, &node);
	CHECK_EQUAL(fake_settle(world), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
}

static void change_of_members_waits_for_an_earlier_one_that_timed_out(void)
{
	struct fake_world *world = fake_settled_leader();
	add_learner(world, 4);
	fake_pass(world, 100);
	CU_ASSERT_TRUE(fake_was_refused(world, ERR_TIMEOUT, "may still take effect"));
	add_learner(world, 5);
	CU_ASSERT_EQUAL(fake_settle(world), ERR_OK);
	CU_ASSERT_EQUAL(memory_log_last(&world->driver->log), 3);
	fake_destroy(world);
}

static void change_of_a_leader_with_another_log_does_not_confirm_the_pending_one(void)
{
	struct fake_world *world = fake_following(2);
	struct entry *pending = fake_configuration(2, 3, 4), *later = fake_configuration(3, 3, 5),
		     *replacement = fake_command(3, 1);
	CHECK_EQUAL(fake_append(world, 2, 2, 1, 1, 1, &pending, 1), ERR_OK);
	CHECK_EQUAL(fake_written_all(world), ERR_OK);
	CU_ASSERT_EQUAL(world->configuration.count, 4);
	CHECK_EQUAL(fake_append(world, 3, 3, 2, 3, 1, &later, 1), ERR_OK);
	CHECK_EQUAL(fake_append(world, 3, 3, 1, 1, 1, &replacement, 1), ERR_OK);
	CU_ASSERT_EQUAL(world->configuration.count, 3);
	fake_destroy(world);
}

static void grant_with_a_stamp_from_the_future_gives_no_lease(void)
{
	struct fake_world *world = contact_follower(2);
	const struct message *request = fake_last(world, MESSAGE_CONTACT, 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(request);
	struct message grant = { .kind = MESSAGE_CONTACT_RESULT,
		                 .term = 2,
		                 .contact_result = { .stamp = request->contact.stamp + 1,
		                                     .commit = 1,
		                                     .granted = true } };
	CHECK_EQUAL(fake_receive(world, 2, &grant), ERR_OK);
	CU_ASSERT_FALSE(is_in_contact(world));
	contact_answer(world, 2, 0, 1, true);
	CU_ASSERT_TRUE(is_in_contact(world));
	fake_destroy(world);
}

static void leader_does_not_believe_that_it_was_heard_in_the_future(void)
{
	struct fake_world *world = fake_settled_leader();
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){
					 .kind = MESSAGE_CONTACT,
					 .term = 2,
					 .contact = { .applied = 2,
	                                              .heard = (uint64_t)world->now.ms + 1 } }),
	            ERR_OK);
	CU_ASSERT_FALSE(is_in_contact(world));
	fake_destroy(world);
}

static void only_reports_of_its_own_term_shorten_a_leaders_wait_for_earlier_leases(void)
{
	struct fake_world *world = fake_settled_leader();
	int64_t bound_ms = driver_contact_earlier_ms(world->driver);
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){ .kind = MESSAGE_PARTED,
	                                            .term = 1,
	                                            .parted.since_ms = 2000 }),
	            ERR_OK);
	CU_ASSERT_EQUAL(driver_contact_earlier_ms(world->driver), bound_ms);
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){ .kind = MESSAGE_PARTED,
	                                            .term = 2,
	                                            .parted.since_ms = 2000 }),
	            ERR_OK);
	CU_ASSERT_TRUE(driver_contact_earlier_ms(world->driver) < bound_ms);
	fake_destroy(world);
}

/* Commits the entry at index 2, and destroys the world. */
static void check_stop(struct fake_world *world, struct entry *entry, enum err expected)
{
	/* Whichever step meets the error, fake_settle repeats it. */
	(void)fake_append(world, 2, 2, 1, 1, 2, &entry, 1);
	(void)fake_written_all(world);
	CU_ASSERT_EQUAL(fake_settle(world), expected);
	CU_ASSERT_EQUAL(world->applied_index, 1);
	fake_destroy(world);
}

static void node_stops_if_an_entry_cannot_be_written_applied_or_flushed(void)
{
	for (size_t i = 0; i < 3; i++) {
		struct fake_world *world = fake_following(2);
		enum err *errors[] = { &world->write_error, &world->apply_error,
			               &world->flush_error };
		*errors[i] = ERR_IO;
		check_stop(world, fake_command(2, 1), ERR_IO);
	}
}

static void node_stops_at_a_committed_entry_with_a_wrong_checksum(void)
{
	struct entry *entry = fake_command(2, 1);
	entry->data[entry->size - 1] ^= 1;
	check_stop(fake_following(2), entry, ERR_DAMAGED);
}

static void timeout_now_of_an_earlier_term_starts_no_election(void)
{
	struct fake_world *world = fake_following(2);
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){
					 .kind = MESSAGE_TIMEOUT_NOW,
					 .term = 1,
					 .timeout_now = { .last_index = 1, .last_term = 1 } }),
	            ERR_OK);
	CU_ASSERT_PTR_NULL(fake_last(world, MESSAGE_VOTE, 3));
	CHECK_EQUAL(fake_receive(world, 2,
	                         &(struct message){
					 .kind = MESSAGE_TIMEOUT_NOW,
					 .term = 2,
					 .timeout_now = { .last_index = 1, .last_term = 1 } }),
	            ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(fake_last(world, MESSAGE_VOTE, 3));
	fake_destroy(world);
}

TESTS("raft: driver_safety", SAY(saved_vote_binds_a_restarted_node),
      SAY(nodes_that_have_all_forgotten_elect_the_later_term_before_the_longer_log),
      SAY(entry_that_replaces_written_ones_counts_only_once_it_is_written),
      SAY(change_of_members_waits_for_an_earlier_one_that_timed_out),
      SAY(change_of_a_leader_with_another_log_does_not_confirm_the_pending_one),
      SAY(grant_with_a_stamp_from_the_future_gives_no_lease),
      SAY(leader_does_not_believe_that_it_was_heard_in_the_future),
      SAY(only_reports_of_its_own_term_shorten_a_leaders_wait_for_earlier_leases),
      SAY(node_stops_if_an_entry_cannot_be_written_applied_or_flushed),
      SAY(node_stops_at_a_committed_entry_with_a_wrong_checksum),
      SAY(timeout_now_of_an_earlier_term_starts_no_election))
