/* A node of the cluster calls a host whose node does not run yet: what both sides hear when all is
 * right, and when a setting is wrong. */
#include "raft/peer/introduction.h"
#include "tests/check.h"
#include "tests/unit/raft/cluster.h"
#include "common/wire/transport/channel.h"
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Node a calls; node b's host waits. */
static struct cluster cluster;

struct host {
	struct node *node;
	int listening;
	pthread_t thread;
	enum err err;
	struct complaint complaint;
	uint64_t id;
	char caller[IDENTITY_NAME_MAX + 1];
};

static struct introducer introducer_of(const struct node *node)
{
	return (struct introducer){
		.self = node->id, .tls = node->tls, .secret = node->secret, .age_ms_max = 30000
	};
}

/* Sends back the first message. */
static void echo(struct introduction *introduction)
{
	struct bytes message;
	struct buf copy;
	buf_init(&copy, INTRODUCTION_SIZE_MAX);
	if (introduction_receive(introduction, deadline_in(PATIENCE_MS), &message) == ERR_OK) {
		buf_add(&copy, message.data, message.size);
		(void)introduction_send(introduction, copy.data, copy.size);
	}
	buf_finish(&copy);
}

static void *wait_for_call(void *context)
{
	struct host *host = context;
	struct introducer introducer = introducer_of(host->node);
	struct introduction introduction;
	struct pollfd wanted = { .fd = host->listening, .events = POLLIN };
	poll(&wanted, 1, PATIENCE_MS);
	int fd = accept4(host->listening, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	host->err = introduction_accept(&introducer, fd, deadline_in(PATIENCE_MS), &introduction,
	                                &host->complaint);
	host->id = introduction.id;
	memcpy(host->caller, introduction.name, sizeof host->caller);
	if (host->err == ERR_OK) {
		echo(&introduction);
		introduction_end(&introduction);
	}
	return NULL;
}

static void host_start(struct host *host, struct node *node)
{
	struct address address = { .host = "127.0.0.1", .port = node->port };
	struct complaint why = { "" };
	*host = (struct host){ .node = node };
	CU_ASSERT_EQUAL_FATAL(address_listen(&address, 0600, &host->listening, &why), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&host->thread, NULL, wait_for_call, host), 0);
}

static void host_end(struct host *host)
{
	AWAIT_THREAD_EXPIRING(host->thread, NULL);
	close(host->listening);
}

static enum err call_node(const struct node *from, const struct node *to, uint64_t id,
                          struct introduction *out, struct complaint *why)
{
	struct introducer introducer = introducer_of(from);
	struct address address = { .host = "127.0.0.1", .port = to->port };
	return introduction_open(&introducer, &address, id, "b", deadline_in(PATIENCE_MS), out,
	                         why);
}

/* Both sides are refused, and hear of the setting. */
static void both_hear_of(const char *setting)
{
	struct host host;
	struct introduction introduction;
	struct complaint why = { "" };
	host_start(&host, &cluster.nodes[1]);
	CU_ASSERT_EQUAL(call_node(&cluster.nodes[0], &cluster.nodes[1], 7, &introduction, &why),
	                ERR_REFUSED);
	host_end(&host);
	CU_ASSERT_EQUAL(host.err, ERR_REFUSED);
	if (!strstr(why.text, setting) || !strstr(host.complaint.text, setting))
		printf("\ncaller: %s\nhost: %s\n", why.text, host.complaint.text);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, setting));
	CU_ASSERT_PTR_NOT_NULL(strstr(host.complaint.text, setting));
}

static void messages_go_both_ways(void)
{
	static char text[100000];
	struct host host;
	struct introduction introduction;
	struct complaint why = { "" };
	struct bytes reply;
	cluster_init(&cluster, 2, 0);
	memset(text, 'x', sizeof text);
	host_start(&host, &cluster.nodes[1]);
	CU_ASSERT_EQUAL_FATAL(
		call_node(&cluster.nodes[0], &cluster.nodes[1], 7, &introduction, &why), ERR_OK);
	CU_ASSERT_EQUAL(introduction.side, INTRODUCTION_WAITS);
	CU_ASSERT_EQUAL(introduction_send(&introduction, text, sizeof text), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(introduction_receive(&introduction, deadline_in(PATIENCE_MS), &reply),
	                      ERR_OK);
	CU_ASSERT(reply.size == sizeof text && memcmp(reply.data, text, sizeof text) == 0);
	introduction_end(&introduction);
	host_end(&host);
	CU_ASSERT_EQUAL(host.id, 7);
	CU_ASSERT_STRING_EQUAL(host.caller, "a");
	cluster_finish(&cluster);
}

static void another_secret_is_told_to_both_sides(void)
{
	static const uint8_t other[32] = "some other secret";
	cluster_init(&cluster, 2, 0);
	secret_destroy(cluster.nodes[1].secret);
	cluster.nodes[1].secret = secret_create(other, sizeof other);
	both_hear_of("[raft] secret_file");
	cluster_finish(&cluster);
}

static void another_authority_is_told_to_both_sides(void)
{
	struct test_authority *other = test_authority_create();
	cluster_init(&cluster, 2, 0);
	tls_destroy(cluster.nodes[1].tls);
	cluster.nodes[1].tls = test_authority_tls(other, IDENTITY_NODE, "b");
	both_hear_of("[tls] authority");
	cluster_finish(&cluster);
	test_authority_destroy(other);
}

static void a_host_of_another_name_is_refused(void)
{
	struct host host;
	struct introduction introduction;
	struct complaint why = { "" };
	cluster_init(&cluster, 3, 0);
	host_start(&host, &cluster.nodes[2]);
	CU_ASSERT_EQUAL(call_node(&cluster.nodes[0], &cluster.nodes[2], 7, &introduction, &why),
	                ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "craton:node:c, not craton:node:b"));
	host_end(&host);
	cluster_finish(&cluster);
}

static void a_host_that_does_not_listen_may_be_called_again(void)
{
	struct introduction introduction;
	struct complaint why = { "" };
	cluster_init(&cluster, 2, 0);
	CU_ASSERT_EQUAL(call_node(&cluster.nodes[0], &cluster.nodes[1], 7, &introduction, &why),
	                ERR_CLOSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "nothing answers"));
	cluster_finish(&cluster);
}

static void a_running_node_says_that_it_runs(void)
{
	struct introduction introduction;
	struct complaint why = { "" };
	cluster_init(&cluster, 2, 0);
	node_must_start(&cluster.nodes[1]);
	CU_ASSERT_EQUAL_FATAL(
		call_node(&cluster.nodes[0], &cluster.nodes[1], 2, &introduction, &why), ERR_OK);
	CU_ASSERT_EQUAL(introduction.side, INTRODUCTION_RUNS);
	introduction_end(&introduction);
	CU_ASSERT_EQUAL(node_status(&cluster.nodes[1]).frames_refused, 0);
	CU_ASSERT_EQUAL(call_node(&cluster.nodes[0], &cluster.nodes[1], 7, &introduction, &why),
	                ERR_CLOSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "another id"));
	cluster_finish(&cluster);
}

static void a_host_that_waits_is_told_that_the_cluster_knows_it(void)
{
	struct host host;
	cluster_init(&cluster, 2, 0);
	host_start(&host, &cluster.nodes[1]);
	node_must_start(&cluster.nodes[0]);
	host_end(&host);
	CU_ASSERT_EQUAL(host.err, ERR_BUSY);
	CU_ASSERT_EQUAL(host.id, 2);
	CU_ASSERT_STRING_EQUAL(host.caller, "a");
	cluster_finish(&cluster);
}

TESTS("introduction", SAY(messages_go_both_ways), SAY(another_secret_is_told_to_both_sides),
      SAY(another_authority_is_told_to_both_sides), SAY(a_host_of_another_name_is_refused),
      SAY(a_host_that_does_not_listen_may_be_called_again), SAY(a_running_node_says_that_it_runs),
      SAY(a_host_that_waits_is_told_that_the_cluster_knows_it))
