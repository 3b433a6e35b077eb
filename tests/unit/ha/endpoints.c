#include "ha/endpoints.h"
#include "tests/check.h"
#include <string.h>

static struct address address_of(const char *text)
{
	struct address address;
	struct complaint why;
	CU_ASSERT_EQUAL_FATAL(address_parse(&address, text, &why), ERR_OK);
	return address;
}

static struct endpoints endpoints_at(const char *text)
{
	struct address address = address_of(text);
	struct endpoints endpoints;
	CU_ASSERT_FATAL(endpoints_init(&endpoints, &address, false));
	return endpoints;
}

static bool learn(struct endpoints *endpoints, const char *text)
{
	struct address address = address_of(text);
	return endpoints_learn(endpoints, &address);
}

/* Chooses one for a connection, and says whether that can be made. */
static const char *try_next(struct endpoints *endpoints, const char *good_host)
{
	struct endpoint *endpoint = endpoints_choose(endpoints);
	endpoints_judge(endpoints, endpoint, strcmp(endpoint->address.host, good_host) == 0);
	return endpoint->address.host;
}

static void configured_address_is_used_while_it_works(void)
{
	struct endpoints endpoints = endpoints_at("balancer:7400");
	CU_ASSERT(learn(&endpoints, "hsm-a:7400"));
	for (int i = 0; i < 10; i++)
		CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "balancer"), "balancer");
	endpoints_finish(&endpoints);
}

static void address_of_the_list_is_used_once_the_configured_one_fails(void)
{
	struct endpoints endpoints = endpoints_at("unix:/run/craton/a/socket");
	CU_ASSERT(learn(&endpoints, "hsm-a:7400"));
	for (int i = 1; i < ADDRESS_TRIES; i++)
		CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "hsm-a"), "/run/craton/a/socket");
	for (int i = 0; i < 10; i++)
		CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "hsm-a"), "hsm-a");
	endpoints_finish(&endpoints);
}

static void changed_address_is_tried_after_the_next_failure(void)
{
	struct endpoints endpoints = endpoints_at("hsm-a:7400");
	CU_ASSERT_FALSE(learn(&endpoints, "hsm-a:7400"));
	CU_ASSERT(learn(&endpoints, "new:7400"));
	CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "new"), "hsm-a");
	CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "new"), "new");
	endpoints_finish(&endpoints);
}

static void other_address_gets_a_share_of_the_tries_while_none_works(void)
{
	unsigned others = 0;
	struct endpoints endpoints = endpoints_at("balancer:7400");
	CU_ASSERT(learn(&endpoints, "hsm-a:7400"));
	for (int i = 0; i < 10 * ADDRESS_TRIES; i++)
		others += strcmp(try_next(&endpoints, "none"), "hsm-a") == 0;
	CU_ASSERT_EQUAL(others, 10);
	CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "balancer"), "balancer");
	CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "balancer"), "balancer");
	endpoints_finish(&endpoints);
}

static void address_that_is_in_use_is_no_news(void)
{
	struct endpoints endpoints = endpoints_at("hsm-a:7400");
	CU_ASSERT_FALSE(learn(&endpoints, "hsm-a:7400"));
	CU_ASSERT(learn(&endpoints, "hsm-a:7401"));
	CU_ASSERT_FALSE(learn(&endpoints, "hsm-a:7401"));
	endpoints_finish(&endpoints);
}

static void node_that_moves_again_is_found(void)
{
	struct endpoints endpoints = endpoints_at("one:7400");
	learn(&endpoints, "two:7400");
	while (strcmp(try_next(&endpoints, "two"), "two") != 0)
		;
	learn(&endpoints, "three:7400");
	CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "three"), "two");
	CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "three"), "three");
	learn(&endpoints, "one:7400");
	CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "one"), "three");
	CU_ASSERT_STRING_EQUAL(try_next(&endpoints, "one"), "one");
	endpoints_finish(&endpoints);
}

TESTS("ha endpoints", SAY(configured_address_is_used_while_it_works),
      SAY(address_of_the_list_is_used_once_the_configured_one_fails),
      SAY(changed_address_is_tried_after_the_next_failure),
      SAY(other_address_gets_a_share_of_the_tries_while_none_works),
      SAY(address_that_is_in_use_is_no_news), SAY(node_that_moves_again_is_found))
