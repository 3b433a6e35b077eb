/* How long a request waits for the majority, and what a node answers that has fallen behind
 * (node/request/contact.c). The clock stands still unless a test steps it. */
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/asks.h"

static Craton__Fault try_creation(void)
{
	struct template template_ = token_key("new");
	Craton__Reply *reply = generate(&template_);
	Craton__Fault fault = reply->fault;
	reply_free(reply);
	return fault;
}

static bool has_other_member;

static Craton__Fault try_access_edit(void)
{
	Craton__Fault fault;
	Craton__SlotAccessEdit body = CRATON__SLOT_ACCESS_EDIT__INIT;
	body.slot = talk.slot;
	body.name = "client:web";
	REQUEST(SLOT_ACCESS_EDIT, slot_access_edit, body);
	request.has_other_member = has_other_member;
	talk_rv(&talk, &request, &fault);
	return fault;
}

static Craton__Fault try_use(const struct id *key)
{
	Craton__Fault fault;
	mac_rv(key, NULL, &fault);
	return fault;
}

static int64_t get_last_wait_ms(void)
{
	return deadline_left(fake_deadline());
}

static void only_the_first_change_of_a_library_waits_for_a_lost_majority(void)
{
	begin();
	const struct node_config *config = house.node->config;
	fake_majority(false);
	CHECK_EQUAL(try_creation(), CRATON__FAULT__FAULT_NO_MAJORITY);
	CU_ASSERT(get_last_wait_ms() > 2 * config->election_ms);

	unsigned proposals = fake_proposals();
	CHECK_EQUAL(try_creation(), CRATON__FAULT__FAULT_NO_MAJORITY);
	CHECK_EQUAL(fake_proposals(), proposals);

	fake_majority(true);
	CHECK_EQUAL(try_creation(), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT(get_last_wait_ms() > 2 * config->election_ms);
}

static void use_of_a_key_in_contact_ends_the_outage(void)
{
	begin();
	struct id key = generate_token_key("used");
	fake_majority(false);
	CHECK_EQUAL(try_creation(), CRATON__FAULT__FAULT_NO_MAJORITY);

	fake_majority(true);
	CHECK_EQUAL(try_use(&key), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_FALSE(house.node->is_cut_off);
}

static void each_change_of_an_administrator_waits_for_a_lost_majority(void)
{
	begin();
	fake_majority(false);
	CHECK_EQUAL(try_creation(), CRATON__FAULT__FAULT_NO_MAJORITY);
	CHECK_EQUAL(try_access_edit(), CRATON__FAULT__FAULT_NO_MAJORITY);
	CU_ASSERT(get_last_wait_ms() > 2 * house.node->config->election_ms);
	fake_majority(true);
}

/* The first request of a connection catches up with the leader. */
static void lose_majority(void *context)
{
	(void)context;
	fake_majority(false);
	stepped_clock_advance(house.node->config->election_ms);
}

static void failing_waits_of_one_request_share_two_election_timeouts(void)
{
	begin();
	talk.client.was_awaited = false;
	fake_with_barrier(lose_majority, NULL);

	CHECK_EQUAL(try_access_edit(), CRATON__FAULT__FAULT_NO_MAJORITY);
	CHECK_EQUAL(get_last_wait_ms(), house.node->config->election_ms);
	fake_majority(true);
}

static void use_up_timeout(void *context)
{
	(void)context;
	stepped_clock_advance(house.node->config->command_ms);
}

static void commit_gets_time_after_the_request_has_used_up_its_timeout(void)
{
	begin();
	struct id key = generate_token_key("old");
	talk.client.was_awaited = false;
	fake_with_barrier(use_up_timeout, NULL);

	CHECK_EQUAL(relabel(&key, "new"), CKR_OK);
	CHECK_EQUAL(get_last_wait_ms(), 2 * house.node->config->election_ms);
}

static unsigned failing_barriers;
static int64_t barrier_ms;

static bool pass_barrier(void)
{
	if (!failing_barriers)
		return true;

	failing_barriers--;
	stepped_clock_advance(barrier_ms);
	return false;
}

/* The first `count` apply barriers of the change time out, each after `ms`. */
static Craton__Fault try_with_failing_barriers(Craton__Fault (*attempt)(void), unsigned count,
                                               int64_t ms)
{
	failing_barriers = count;
	barrier_ms = ms;
	fake_with_settle(pass_barrier);
	Craton__Fault fault = attempt();
	fake_with_settle(NULL);
	return fault;
}

static void barrier_is_repeated_only_for_a_command_without_another_member(void)
{
	begin();
	const Craton__Fault failure = CRATON__FAULT__FAULT_NO_MAJORITY;
	int64_t elections_ms = 2 * house.node->config->election_ms;
	CHECK_EQUAL(try_with_failing_barriers(try_access_edit, 2, elections_ms),
	            CRATON__FAULT__FAULT_NONE);

	int64_t command_ms = house.node->config->command_ms;
	CHECK_EQUAL(try_with_failing_barriers(try_access_edit, 1, command_ms), failure);
	CHECK_EQUAL(try_with_failing_barriers(try_access_edit, 1, 0), failure);
	CHECK_EQUAL(try_with_failing_barriers(try_creation, 1, elections_ms), failure);

	has_other_member = true;
	CHECK_EQUAL(try_with_failing_barriers(try_access_edit, 1, elections_ms), failure);
	has_other_member = false;
}

static void node_with_a_hung_disk_defers_without_waiting(void)
{
	begin();
	struct id key = generate_token_key("kept");
	fake_hang_disk(1000, false);
	CHECK_EQUAL(try_use(&key), CRATON__FAULT__FAULT_NONE);

	unsigned waits = fake_barriers() + fake_waits();
	fake_hang_disk(1000, true);
	CHECK_EQUAL(try_use(&key), CRATON__FAULT__FAULT_BEHIND);
	CHECK_EQUAL(fake_barriers() + fake_waits(), waits);
	fake_hang_disk(0, false);
}

/* The destruction did not wait for this node, which has not heard of it yet. */
static void node_that_is_behind_asks_the_leader_before_it_uses_a_key(void)
{
	Craton__Fault fault;
	begin();
	struct id key = generate_token_key("doomed");
	fake_majority(false);
	destroy(&key, &fault);

	fake_fall_behind(true);
	CHECK_EQUAL(try_use(&key), CRATON__FAULT__FAULT_BEHIND);

	fake_majority(true);
	fake_contact(false);
	CHECK_EQUAL(try_use(&key), CRATON__FAULT__FAULT_UNKNOWN_OBJECT);
	fake_contact(true);
	fake_fall_behind(false);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node waits", NULL, tear_down,
           SAY(only_the_first_change_of_a_library_waits_for_a_lost_majority),
           SAY(use_of_a_key_in_contact_ends_the_outage),
           SAY(each_change_of_an_administrator_waits_for_a_lost_majority),
           SAY(failing_waits_of_one_request_share_two_election_timeouts),
           SAY(commit_gets_time_after_the_request_has_used_up_its_timeout),
           SAY(barrier_is_repeated_only_for_a_command_without_another_member),
           SAY(node_with_a_hung_disk_defers_without_waiting),
           SAY(node_that_is_behind_asks_the_leader_before_it_uses_a_key))
