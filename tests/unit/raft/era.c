/* A cluster was restored or recovered, and nodes that it left behind return. */
#include "raft/peer/greeting.h"
#include "tests/check.h"
#include "tests/unit/raft/cluster.h"
#include "common/wire/transport/channel.h"

#define LATER 1797926400

static struct cluster cluster;

static void becomes_left_behind(const struct node *node)
{
	AWAIT_EXPIRING("the node to hear of the later era", node->left_behind);
	CU_ASSERT_EQUAL(node->left_behind, 1);
	CU_ASSERT_EQUAL(node->expelled, 0);
	CU_ASSERT_EQUAL(node->fatals, 0);
}

static void goes_on(const struct node *node)
{
	CU_ASSERT_EQUAL(node->left_behind, 0);
	CU_ASSERT_EQUAL(node->expelled, 0);
	CU_ASSERT_EQUAL(node->fatals, 0);
}

/* ------------------------------------------------------------------ a node that says of itself
 * what the test wants */

struct caller {
	struct greeter greeter;
	struct greeted with;
	uint64_t era;
	struct id copy;
};

static uint64_t caller_era(void *context)
{
	const struct caller *caller = context;
	return caller->era;
}

static struct id caller_copy(void *context)
{
	const struct caller *caller = context;
	return caller->copy;
}

static struct address no_address(void *context)
{
	(void)context;
	return (struct address){ 0 };
}

static enum access anybody(void *context, uint64_t id, const char *name)
{
	(void)context;
	(void)id;
	(void)name;
	return ACCESS_GRANTED;
}

static bool any_incarnation(void *context, uint64_t id, const struct id *incarnation)
{
	(void)context;
	(void)id;
	(void)incarnation;
	return true;
}

/* With the certificate of `as`, and as node `id`; it takes node `at` for node `to`. */
static enum err call(struct caller *caller, struct node *as, uint64_t id, struct node *at,
                     uint64_t to)
{
	struct address address = { .host = "127.0.0.1", .port = at->port };
	int fd;
	caller->greeter = (struct greeter){
		.self = id,
		.tls = as->tls,
		.secret = as->secret,
		.age_ms_max = 30000,
		.payload_max = 1 << 20,
		.level = 2,
		.era = caller_era,
		.copy = caller_copy,
		.address = no_address,
		.access = anybody,
		.is_remembered = any_incarnation,
		.context = caller,
	};
	CU_ASSERT_EQUAL_FATAL(address_connect(&address, deadline_in(PATIENCE_MS), &fd), ERR_OK);
	return greeting_open(&caller->greeter, fd, to, at->name, deadline_in(PATIENCE_MS),
	                     &caller->with);
}

/* ------------------------------------------------------------------ stories */

static void a_majority_that_returns_stops(void)
{
	cluster_init(&cluster, 3, 0);
	cluster_start(&cluster);
	node_propose(&cluster.nodes[0], 1);
	for (size_t i = 0; i < 3; i++)
		node_stop(&cluster.nodes[i]);
	cluster.nodes[0].era = LATER;
	cluster_start(&cluster);
	becomes_left_behind(&cluster.nodes[1]);
	becomes_left_behind(&cluster.nodes[2]);
	goes_on(&cluster.nodes[0]);
	cluster_finish(&cluster);
}

/* The survivor knows no node 8, and its own id is another than the caller looks for. */
static void a_node_of_an_earlier_era_is_told_whatever_it_takes_the_other_for(void)
{
	struct caller caller = { .era = 1 };
	cluster_init(&cluster, 1, 1);
	cluster.nodes[0].era = LATER;
	cluster_start(&cluster);
	CU_ASSERT_EQUAL(call(&caller, &cluster.nodes[1], 8, &cluster.nodes[0], 9), ERR_REFUSED);
	CU_ASSERT_EQUAL(caller.with.era_order, ERA_LATER);
	CU_ASSERT_EQUAL(caller.with.era, LATER);
	goes_on(&cluster.nodes[0]);
	cluster_finish(&cluster);
}

/* Of the same era nothing has changed: there is no word for the caller. */
static void a_node_that_means_another_of_the_same_era_is_told_nothing(void)
{
	struct caller caller = { .era = LATER };
	cluster_init(&cluster, 1, 1);
	cluster.nodes[0].era = LATER;
	cluster_start(&cluster);
	CU_ASSERT_EQUAL(call(&caller, &cluster.nodes[1], 8, &cluster.nodes[0], 9), ERR_CLOSED);
	CU_ASSERT_FALSE(caller.with.is_expelled || caller.with.is_forgetful);
	goes_on(&cluster.nodes[0]);
	cluster_finish(&cluster);
}

/* One of the two that are left of three hears of the later era; the other reaches no node that is
 * in it. */
static void a_node_that_was_left_behind_tells_the_others(void)
{
	struct caller caller = { .era = LATER };
	cluster_init(&cluster, 3, 0);
	node_must_start(&cluster.nodes[0]);
	node_must_start(&cluster.nodes[1]);
	node_propose(&cluster.nodes[0], 1);
	CU_ASSERT_NOT_EQUAL(call(&caller, &cluster.nodes[2], 8, &cluster.nodes[0], 9), ERR_OK);
	becomes_left_behind(&cluster.nodes[0]);
	becomes_left_behind(&cluster.nodes[1]);
	cluster_finish(&cluster);
}

/* A copy for a rehearsal is of a later era, and may have the real cluster's secret, certificates
 * and addresses. Whoever calls, both go on. */
static void a_copy_ends_no_node_of_the_real_cluster(void)
{
	struct caller caller = { .era = LATER, .copy = { { 1 } } };
	cluster_init(&cluster, 1, 1);
	cluster_start(&cluster);
	CU_ASSERT_EQUAL(call(&caller, &cluster.nodes[1], 8, &cluster.nodes[0], 1), ERR_CLOSED);
	caller.era = 0;
	cluster.nodes[0].era = LATER;
	CU_ASSERT_EQUAL(call(&caller, &cluster.nodes[1], 8, &cluster.nodes[0], 1), ERR_CLOSED);
	CU_ASSERT_EQUAL(caller.with.era_order, ERA_SAME);
	CU_ASSERT_FALSE(caller.with.is_expelled || caller.with.is_forgetful);
	goes_on(&cluster.nodes[0]);
	cluster_finish(&cluster);
}

/* It has no state yet, and so no era. */
static void a_node_that_joins_is_let_in(void)
{
	struct caller caller = { .era = ERA_UNKNOWN };
	cluster_init(&cluster, 3, 0);
	cluster.nodes[0].era = LATER;
	node_must_start(&cluster.nodes[0]);
	CU_ASSERT_EQUAL(call(&caller, &cluster.nodes[2], 3, &cluster.nodes[0], 1), ERR_OK);
	CU_ASSERT_EQUAL(caller.with.era, LATER);
	greeted_finish(&caller.with);
	goes_on(&cluster.nodes[0]);
	cluster_finish(&cluster);
}

TESTS("eras", SAY(a_majority_that_returns_stops),
      SAY(a_node_of_an_earlier_era_is_told_whatever_it_takes_the_other_for),
      SAY(a_node_that_means_another_of_the_same_era_is_told_nothing),
      SAY(a_node_that_was_left_behind_tells_the_others),
      SAY(a_copy_ends_no_node_of_the_real_cluster), SAY(a_node_that_joins_is_let_in))
