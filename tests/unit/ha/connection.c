#include "ha/connection_private.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/support/stepped_clock.h"
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char folder[] = "/tmp/craton-test-XXXXXX";
static char path[64];
static atomic_uint hanging; /* requests */
static atomic_bool hangs;

static void answer(void *context, struct fake_call *call, const Craton__Request *request,
                   Craton__Reply *reply)
{
	(void)context;
	(void)call;
	reply->index = request->index_min + 1;
	if (!atomic_load(&hangs))
		return;
	atomic_fetch_add(&hanging, 1);
	AWAIT("the release of the hanging node", !hangs);
}

static void hang(void)
{
	atomic_store(&hanging, 0);
	atomic_store(&hangs, true);
}

static void hang_no_more(void)
{
	atomic_store(&hangs, false);
}

static struct member *member_named(const char *name)
{
	struct client_member config = { .name = (char *)(uintptr_t)name,
		                        .address = { .is_unix = true } };
	snprintf(config.address.host, sizeof config.address.host, "%s", path);
	return node_member_create(&config, NULL, PATIENCE_MS, true);
}

/* Until there is an event. */
static enum err wait_for(struct member *member, struct member_connection **connection,
                         struct connection_poll *poll)
{
	enum err err;
	AWAIT("an event on the connection",
	      (err = member->ops->poll(member, connection, 0, poll)) != ERR_OK ||
	              poll->event != CONNECTION_SILENT);
	return err;
}

/* A request of NULL is a probe. */
static enum err call_member(struct member *member, const Craton__Request *request,
                            Craton__Reply **reply)
{
	struct member_connection *connection = NULL;
	struct connection_poll poll = { 0 };
	enum connection_state state;
	enum err err;
	do {
		err = member->ops->send(member, &connection, request, REUSE_ANY, &state);
		if (err == ERR_OK)
			err = wait_for(member, &connection, &poll);
		if (err == ERR_OK && request && poll.event == CONNECTION_WELCOME)
			reply_free(poll.reply);
	} while ((err == ERR_OK && request && poll.event == CONNECTION_WELCOME) ||
	         (err != ERR_OK && poll.is_stale));
	if (connection)
		member->ops->release(member, connection, RELEASE_FREE);
	*reply = err == ERR_OK ? poll.reply : NULL;
	return err;
}

static enum err probe(struct member *member)
{
	Craton__Reply *reply = NULL;
	enum err err = call_member(member, NULL, &reply);
	reply_free(reply);
	return err;
}

static enum err ask(struct member *member)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Random body = CRATON__RANDOM__INIT;
	Craton__Reply *reply = NULL;
	request.body_case = CRATON__REQUEST__BODY_RANDOM;
	request.random = &body;
	request.index_min = 41;
	enum err err = call_member(member, &request, &reply);
	if (err == ERR_OK)
		CU_ASSERT_EQUAL(reply->index, 42);
	reply_free(reply);
	return err;
}

static void one_connection_serves_many_calls(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	for (int i = 0; i < 20; i++)
		CU_ASSERT_EQUAL(ask(member), ERR_OK);
	CU_ASSERT_EQUAL(fake_node_connections(node), 1);
	CU_ASSERT_EQUAL(fake_node_requests(node), 20);
	member->ops->destroy(member);
	fake_node_stop(node);
}

static void restart_of_the_node_costs_the_caller_nothing(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	CU_ASSERT_EQUAL(ask(member), ERR_OK);
	fake_node_stop(node);
	node = fake_node_start("a", path, answer, NULL);
	CU_ASSERT_EQUAL(ask(member), ERR_OK);
	CU_ASSERT_EQUAL(fake_node_connections(node), 1);
	member->ops->destroy(member);
	fake_node_stop(node);
}

static void missing_node_is_an_error_at_once(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	CU_ASSERT_EQUAL(ask(member), ERR_OK);
	fake_node_stop(node);
	CU_ASSERT(ask(member) != ERR_OK);
	CU_ASSERT(probe(member) != ERR_OK);
	node = fake_node_start("a", path, answer, NULL);
	CU_ASSERT_EQUAL(probe(member), ERR_OK);
	CU_ASSERT_EQUAL(ask(member), ERR_OK); /* on the connection that the probe made */
	CU_ASSERT_EQUAL(fake_node_connections(node), 1);
	member->ops->close_free(member, INT64_MAX);
	CU_ASSERT_EQUAL(ask(member), ERR_OK);
	CU_ASSERT_EQUAL(fake_node_connections(node), 2);
	member->ops->destroy(member);
	fake_node_stop(node);
}

static void probes_leave_only_a_few_connections(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	for (int i = 0; i < 20; i++)
		CU_ASSERT_EQUAL(probe(member), ERR_OK);
	size_t count = ((struct node_member *)member)->pool.free_count;
	CU_ASSERT(count >= 1 && count <= 4);
	CU_ASSERT_EQUAL(ask(member), ERR_OK);
	CU_ASSERT_EQUAL(fake_node_connections(node), 20); /* on one of them */
	member->ops->destroy(member);
	fake_node_stop(node);
}

static bool is_readable(int fd)
{
	return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 0) == 1;
}

/* Where a second member was quicker, the reply comes when nothing waits for it. */
static void leave_outstanding_reply(struct member *member)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Random body = CRATON__RANDOM__INIT;
	struct member_connection *connection = NULL;
	struct connection_poll poll;
	enum connection_state state;
	request.body_case = CRATON__REQUEST__BODY_RANDOM;
	request.random = &body;
	CU_ASSERT_EQUAL(ask(member), ERR_OK);
	hang();
	CU_ASSERT_EQUAL(member->ops->send(member, &connection, &request, REUSE_ANY, &state),
	                ERR_OK);
	CU_ASSERT_EQUAL(state, CONNECTION_FRESH);
	CU_ASSERT(member->ops->poll(member, &connection, 0, &poll) == ERR_OK &&
	          poll.event == CONNECTION_SILENT);
	AWAIT("the request to hang", hanging >= 1);
	member->ops->release(member, connection, RELEASE_OWING);
	hang_no_more();
	AWAIT("the outstanding reply", is_readable(poll.fd));
}

static void connection_is_used_again_once_its_outstanding_reply_has_come(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	leave_outstanding_reply(member);
	CU_ASSERT_EQUAL(ask(member), ERR_OK); /* it is not taken for the reply to this */
	CU_ASSERT_EQUAL(fake_node_connections(node), 1);
	member->ops->destroy(member);
	fake_node_stop(node);
}

static struct member_connection *send_one(struct member *member, enum connection_reuse reuse,
                                          enum connection_state *state)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Random body = CRATON__RANDOM__INIT;
	struct member_connection *connection = NULL;
	request.body_case = CRATON__REQUEST__BODY_RANDOM;
	request.random = &body;
	CU_ASSERT_EQUAL_FATAL(member->ops->send(member, &connection, &request, reuse, state),
	                      ERR_OK);
	return connection;
}

static void idle_connection_is_only_used_where_that_is_allowed(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	enum connection_state state;
	CU_ASSERT_EQUAL(ask(member), ERR_OK);
	stepped_clock_advance(IDLE_MS);
	struct member_connection *fresh = send_one(member, REUSE_FRESH, &state);
	CU_ASSERT_EQUAL(state, CONNECTION_CONNECTING);
	struct member_connection *idle = send_one(member, REUSE_ANY, &state);
	CU_ASSERT_EQUAL(state, CONNECTION_IDLE);
	member->ops->release(member, fresh, RELEASE_BROKEN);
	member->ops->release(member, idle, RELEASE_BROKEN);
	member->ops->destroy(member);
	fake_node_stop(node);
}

/* It may have come long ago, and the way have forgotten the connection since. */
static void outstanding_reply_makes_no_connection_fresh(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	enum connection_state state;
	leave_outstanding_reply(member);
	stepped_clock_advance(IDLE_MS);
	struct member_connection *fresh = send_one(member, REUSE_FRESH, &state);
	CU_ASSERT_EQUAL(state, CONNECTION_CONNECTING);
	struct member_connection *idle = send_one(member, REUSE_ANY, &state);
	CU_ASSERT_EQUAL(state, CONNECTION_IDLE);
	member->ops->release(member, fresh, RELEASE_BROKEN);
	member->ops->release(member, idle, RELEASE_BROKEN);
	member->ops->destroy(member);
	fake_node_stop(node);
}

static void connections_that_were_silent_since_a_time_are_closed(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	struct pool *pool = &((struct node_member *)member)->pool;
	enum connection_state state;
	struct member_connection *connections[3];
	for (int i = 0; i < 3; i++)
		CU_ASSERT_EQUAL(probe(member), ERR_OK);
	CU_ASSERT_EQUAL(pool->free_count, 3);
	stepped_clock_advance(IDLE_MS);
	int64_t before_ms = clock_ms();
	connections[0] = send_one(member, REUSE_ANY, &state);
	CU_ASSERT_EQUAL(state, CONNECTION_IDLE);
	CU_ASSERT_EQUAL(probe(member), ERR_OK); /* a new one */
	CU_ASSERT_EQUAL(pool->free_count, 3);
	member->ops->release(member, connections[0], RELEASE_BROKEN);
	member->ops->close_free(member, before_ms);
	CU_ASSERT_EQUAL(pool->free_count, 1);
	connections[1] = send_one(member, REUSE_ANY, &state);
	CU_ASSERT_EQUAL(state, CONNECTION_FRESH);
	member->ops->release(member, connections[1], RELEASE_BROKEN);
	member->ops->destroy(member);
	fake_node_stop(node);
}

static void node_of_another_name_is_refused(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("b", path, answer, NULL);
	CU_ASSERT_EQUAL(ask(member), ERR_REFUSED);
	member->ops->destroy(member);
	fake_node_stop(node);
}

static void *turn_one_away(void *listening)
{
	Craton__Reply reply = CRATON__REPLY__INIT;
	Craton__Request *request;
	struct channel *channel;
	reply.fault = CRATON__FAULT__FAULT_BUSY;
	AWAIT("a connection", is_readable(*(int *)listening));
	int fd = accept4(*(int *)listening, NULL, NULL, SOCK_CLOEXEC);
	if (fd < 0 || channel_accept(fd, NULL, DEADLINE_NEVER, &channel) != ERR_OK)
		return NULL;
	if (call_receive(channel, FRAME_SIZE_MAX_EARLY, DEADLINE_NEVER, PATIENCE_MS, &request) ==
	    ERR_OK) {
		(void)call_answer(channel, &reply, DEADLINE_NEVER);
		request_free(request);
	}
	channel_close(channel);
	return NULL;
}

static void node_without_room_refuses_the_connection(void)
{
	struct member *member = member_named("a");
	struct address address = { .is_unix = true };
	struct member_connection *connection = NULL;
	struct connection_poll poll;
	enum connection_state state;
	pthread_t thread;
	int listening;
	snprintf(address.host, sizeof address.host, "%s", path);
	CU_ASSERT_EQUAL_FATAL(address_listen(&address, 0600, &listening, NULL), ERR_OK);
	pthread_create(&thread, NULL, turn_one_away, &listening);
	CU_ASSERT_EQUAL_FATAL(member->ops->send(member, &connection, NULL, REUSE_NONE, &state),
	                      ERR_OK);
	CU_ASSERT_EQUAL(wait_for(member, &connection, &poll), ERR_OK);
	CU_ASSERT_EQUAL(poll.event, CONNECTION_REFUSED);
	CU_ASSERT_PTR_NULL(connection);
	CU_ASSERT(poll.reply && poll.reply->fault == CRATON__FAULT__FAULT_BUSY);
	reply_free(poll.reply);
	CU_ASSERT_EQUAL(((struct node_member *)member)->pool.free_count, 0);
	AWAIT_THREAD(thread, NULL);
	close(listening);
	member->ops->destroy(member);
}

static void *ask_in_thread(void *member)
{
	return (void *)(uintptr_t)ask(member);
}

static void interrupt_ends_the_wait_for_a_reply(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	pthread_t thread;
	void *result;
	hang();
	pthread_create(&thread, NULL, ask_in_thread, member);
	AWAIT("the request to hang", hanging >= 1);
	member->ops->interrupt(member);
	AWAIT_THREAD(thread, &result);
	CU_ASSERT_EQUAL((enum err)(uintptr_t)result, ERR_CLOSED);
	CU_ASSERT_EQUAL(ask(member), ERR_CLOSED);
	hang_no_more();
	member->ops->destroy(member);
	fake_node_stop(node);
}

static void retired_member_keeps_no_connection(void)
{
	struct member *member = member_named("a");
	struct fake_node *node = fake_node_start("a", path, answer, NULL);
	struct pool *pool = &((struct node_member *)member)->pool;
	CU_ASSERT_EQUAL(ask(member), ERR_OK);
	CU_ASSERT_EQUAL(pool->free_count, 1);
	member->ops->retire(member);
	CU_ASSERT_EQUAL(pool->free_count, 0);
	CU_ASSERT_EQUAL(ask(member), ERR_OK); /* a request that was under way ends well */
	CU_ASSERT_EQUAL(pool->free_count, 0);
	member->ops->destroy(member);
	fake_node_stop(node);
}

static void make_folder(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(path, sizeof path, "%s/node.sock", folder);
}

static void remove_folder(void)
{
	unlink(path);
	CU_ASSERT_EQUAL(rmdir(folder), 0);
}

TESTS_WITH("ha connection", make_folder, remove_folder, SAY(one_connection_serves_many_calls),
           SAY(restart_of_the_node_costs_the_caller_nothing), SAY(missing_node_is_an_error_at_once),
           SAY(connection_is_used_again_once_its_outstanding_reply_has_come),
           SAY(probes_leave_only_a_few_connections),
           SAY(idle_connection_is_only_used_where_that_is_allowed),
           SAY(outstanding_reply_makes_no_connection_fresh),
           SAY(connections_that_were_silent_since_a_time_are_closed),
           SAY(retired_member_keeps_no_connection), SAY(node_of_another_name_is_refused),
           SAY(node_without_room_refuses_the_connection), SAY(interrupt_ends_the_wait_for_a_reply))
