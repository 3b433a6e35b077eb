/* [founder NAME] compared with the configuration of a running cluster. */
#include "node/reconcile/founding.h"
#include "tests/check.h"
#include <string.h>

static struct node_config config = { .file = (char *)"a.conf", .name = (char *)"a" };

static struct node_founder founder_make(const char *name, const char *host, uint16_t port)
{
	struct node_founder founder = { .name = (char *)(uintptr_t)name,
		                        .address_text = (char *)"10.0.0.9:7410",
		                        .address.port = port };
	snprintf(founder.address.host, sizeof founder.address.host, "%s", host);
	return founder;
}

/* Node a itself, and b. */
static struct consensus_status cluster_make(void)
{
	return (struct consensus_status){
		.self = { .id = 1, .name = "a", .address = { .host = "10.0.0.1", .port = 7410 } },
		.peers = { { .node = { .id = 2,
		                       .name = "b",
		                       .address = { .host = "10.0.0.2", .port = 7410 } } } },
		.peer_count = 1,
	};
}

static void unchanged_founders_are_in_order(void)
{
	struct consensus_status status = cluster_make();
	struct complaint why = { "" };
	struct node_founder a = founder_make("a", "10.0.0.1", 7410),
			    b = founder_make("b", "10.0.0.2", 7410);
	CU_ASSERT_EQUAL(founder_compare(&config, &a, &status, &why), ERR_OK);
	CU_ASSERT_EQUAL(founder_compare(&config, &b, &status, &why), ERR_OK);
}

static void a_changed_address_names_the_command_that_moves_the_node(void)
{
	struct consensus_status status = cluster_make();
	struct complaint why = { "" };
	struct node_founder b = founder_make("b", "10.0.0.9", 7410),
			    port = founder_make("a", "10.0.0.1", 7411);
	CU_ASSERT_EQUAL(founder_compare(&config, &b, &status, &why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "at 10.0.0.2:7410."));
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "craton member move b --address 10.0.0.9:7410"));
	CU_ASSERT_EQUAL(founder_compare(&config, &port, &status, &why), ERR_CONFIG);
}

static void a_founder_that_was_removed_names_the_command_that_adds_it(void)
{
	struct consensus_status status = cluster_make();
	struct complaint why = { "" };
	struct node_founder c = founder_make("c", "10.0.0.9", 7410);
	CU_ASSERT_EQUAL(founder_compare(&config, &c, &status, &why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "craton member add c --address 10.0.0.9:7410"));
}

TESTS("founders", SAY(unchanged_founders_are_in_order),
      SAY(a_changed_address_names_the_command_that_moves_the_node),
      SAY(a_founder_that_was_removed_names_the_command_that_adds_it))
