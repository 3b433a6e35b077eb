/* A member whose host name has several addresses. */
#include "ha/connection.h"
#include "tests/check.h"
#include "tests/support/await.h"
#include "tests/support/certificates.h"
#include "tests/support/silent_port.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/socket.h"
#include <pthread.h>

static struct resolved host;
static int listening = -1, handshakes;

enum err __wrap_socket_resolve(const struct address *address, struct resolved *out);
enum err __wrap_socket_resolve(const struct address *address, struct resolved *out)
{
	(void)address;
	*out = host;
	return ERR_OK;
}

static void add_place(int fd)
{
	struct place *place = &host.places[host.count++];
	place->size = sizeof place->name;
	CU_ASSERT_EQUAL_FATAL(getsockname(fd, (struct sockaddr *)&place->name, &place->size), 0);
}

/* Completes one TLS handshake, and hangs up. */
static void *accept_client(void *tls)
{
	struct channel *channel = NULL;
	deadline_ms deadline = deadline_in(PATIENCE_MS);
	if (socket_wait(listening, POLLIN, deadline) == ERR_OK &&
	    channel_accept(accept4(listening, NULL, NULL, SOCK_CLOEXEC), tls, deadline, &channel) ==
	            ERR_OK)
		handshakes++;
	channel_close(channel);
	return NULL;
}

/* Polls as a call does, until the node hangs up. Returns how often the delay before a further
 * address ran out. */
static int connect_member(struct member *member, struct tls *node_tls)
{
	pthread_t node = 0;
	struct member_connection *connection = NULL;
	struct connection_poll next;
	enum connection_state state = CONNECTION_CONNECTING;
	deadline_ms deadline = deadline_in(PATIENCE_MS);
	int timers = 0;
	CU_ASSERT_EQUAL_FATAL(member->ops->send(member, &connection, NULL, REUSE_NONE, &state),
	                      ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&node, NULL, accept_client, node_tls), 0);
	while (member->ops->poll(member, &connection, 0, &next) == ERR_OK)
		timers += socket_wait(next.fd, next.events, next.until) == ERR_TIMEOUT &&
		                          next.until < deadline
		                  ? 1
		                  : 0;
	AWAIT_THREAD(node, NULL);
	return timers;
}

static void second_address_is_tried_and_then_comes_first(void)
{
	struct test_authority *authority = test_authority_create();
	struct tls *tls = test_authority_tls(authority, IDENTITY_CLIENT, "web");
	struct client_member config = { .name = (char[]){ "a" },
		                        .address = { .host = "two.test", .port = 7400 } };
	struct silent_port silent = silent_port_open();
	struct tls *node_tls = test_authority_tls(authority, IDENTITY_NODE, "a");
	CU_ASSERT_EQUAL_FATAL(
		address_listen(&(struct address){ .host = "127.0.0.1" }, 0, &listening, NULL),
		ERR_OK);
	add_place(silent.listening);
	add_place(listening);
	struct member *member = node_member_create(&config, tls, PATIENCE_MS, false);
	connect_member(member, node_tls);
	CHECK_EQUAL(connect_member(member, node_tls), 0);
	CHECK_EQUAL(handshakes, 2);
	member->ops->destroy(member);
	close(listening);
	silent_port_close(&silent);
	tls_destroy(node_tls);
	tls_destroy(tls);
	test_authority_destroy(authority);
}

TESTS("ha addresses", SAY(second_address_is_tried_and_then_comes_first))
