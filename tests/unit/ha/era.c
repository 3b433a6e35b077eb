/* A cluster was restored or recovered while an application runs. */
#include "ha/connection.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/ha/requests.h"
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define LATER 1797926400

static const struct group_settings settings = {
	.slot = 1,
	.command_ms = PATIENCE_MS,
	.recovery_retries = -1,
	.recovery_interval_ms = 10,
	.recovery_wait_ms = PATIENCE_MS,
	.may_start_threads = true,
};

struct host {
	const char *name;
	char path[64];
	struct fake_node *node;
};
static char folder[] = "/tmp/craton-test-XXXXXX";
static struct host a = { .name = "a" }, b = { .name = "b" };

static void answer(void *context, struct fake_call *call, const Craton__Request *request,
                   Craton__Reply *reply)
{
	(void)context;
	(void)call;
	reply->index = request->index_min;
}

static void host_start(struct host *host, uint64_t era)
{
	snprintf(host->path, sizeof host->path, "%s/%s.sock", folder, host->name);
	unlink(host->path);
	host->node = fake_node_start(host->name, host->path, answer, NULL);
	fake_node_enter_era(host->node, era);
}

static struct member *host_member(const struct host *host)
{
	struct client_member config = { .name = (char *)(uintptr_t)host->name,
		                        .address = { .is_unix = true } };
	snprintf(config.address.host, sizeof config.address.host, "%s", host->path);
	return node_member_create(&config, NULL, PATIENCE_MS, true);
}

static struct group *begin(uint64_t era_of_a, uint64_t era_of_b)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	stepped_clock_expire_waits(true);
	host_start(&a, era_of_a);
	host_start(&b, era_of_b);
	struct member *members[] = { host_member(&a), host_member(&b) };
	return group_create(&settings, members, 2);
}

static void end(struct group *group)
{
	group_destroy(group);
	fake_node_stop(a.node);
	fake_node_stop(b.node);
	unlink(a.path);
	unlink(b.path);
	rmdir(folder);
	snprintf(folder, sizeof folder, "/tmp/craton-test-XXXXXX");
}

/* Reads until that node has had one. */
static void read_until_served_by(struct group *group, const struct host *host)
{
	unsigned before = fake_node_requests(host->node);
	AWAIT_STEPPING("a read at the node", 10,
	               read_once(group) != ERR_OK || fake_node_requests(host->node) != before);
	CU_ASSERT_NOT_EQUAL(fake_node_requests(host->node), before);
}

static void nodes_that_were_left_behind_serve_no_more(void)
{
	struct group *group = begin(0, 0);
	read_until_served_by(group, &a);
	read_until_served_by(group, &b);
	fake_node_stop(b.node);
	host_start(&b, LATER);
	read_until_served_by(group, &b);
	unsigned before = fake_node_requests(a.node);
	for (int i = 0; i < 50; i++)
		CU_ASSERT_EQUAL(read_once(group), ERR_OK);
	CU_ASSERT_EQUAL(fake_node_requests(a.node), before);
	end(group);
}

static void an_application_tells_the_latest_era_that_it_knows(void)
{
	struct group *group = begin(LATER, LATER);
	read_until_served_by(group, &a);
	read_until_served_by(group, &b);
	fake_node_stop(b.node);
	host_start(&b, 0);
	AWAIT_STEPPING("a probe at b", 10,
	               read_once(group) != ERR_OK || fake_node_era_heard(b.node));
	CU_ASSERT_EQUAL(fake_node_era_heard(b.node), LATER);
	CU_ASSERT_EQUAL(fake_node_requests(b.node), 0);
	end(group);
}

/* The word that its cluster has gone on without it comes between a request and its reply. */
static void a_reply_of_an_earlier_era_is_refused(void)
{
	struct group *group = begin(0, 0);
	struct member *member = host_member(&a);
	struct member_connection *connection = NULL;
	struct connection_poll poll = { 0 };
	enum connection_state state;
	struct request request = a_read();
	CU_ASSERT_EQUAL(member->ops->send(member, &connection, &request.message, REUSE_ANY, &state),
	                ERR_OK);
	AWAIT("the welcome", member->ops->poll(member, &connection, 0, &poll) != ERR_OK ||
	                             poll.event != CONNECTION_SILENT);
	CU_ASSERT_EQUAL_FATAL(poll.event, CONNECTION_WELCOME);
	reply_free(poll.reply);
	CU_ASSERT_EQUAL(member->ops->send(member, &connection, &request.message, REUSE_ANY, &state),
	                ERR_OK);
	atomic_store(&member->era, LATER);
	CU_ASSERT_EQUAL(member->ops->poll(member, &connection, PATIENCE_MS, &poll), ERR_REFUSED);
	CU_ASSERT_PTR_NULL(connection);
	member->ops->destroy(member);
	end(group);
}

TESTS("ha: era", SAY(nodes_that_were_left_behind_serve_no_more),
      SAY(an_application_tells_the_latest_era_that_it_knows),
      SAY(a_reply_of_an_earlier_era_is_refused))
