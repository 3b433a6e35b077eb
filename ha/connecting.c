/* Makes a new connection to a node without blocking: the name, the socket, TLS, and Hello. */
#include "ha/connection_private.h"
#include "ha/timing/host_load.h"
#include "common/base/log/report.h"
#include "common/wire/transport/revoked_keys.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The pause before a Unix socket with a full queue is dialled again. The kernel offers no event
 * that says when the queue has room. */
#define REDIAL_MS 20

/* Reports a failure that needs an operator, unlike a node that is merely down. It reports only
 * once, until a connection succeeds. */
static void report_obstacle(struct node_member *node, const struct address *address,
                            const char *reason)
{
	char text[ADDRESS_TEXT_SIZE];
	if (atomic_exchange(&node->has_obstacle, true))
		return;

	address_text(address, text);
	report_line(LOG_WARN_LINE, "ha", reason,
	            "cannot connect to member name=%s address=%s reason=\"%s\"", node->member.name,
	            text, reason);
}

/* Reports why dialing failed, and returns the error for the call. */
static enum err explain_dialing(struct node_member *node, const struct address *address,
                                enum err err)
{
	if (err == ERR_NOT_FOUND)
		report_obstacle(node, address, "the host name cannot be resolved");
	else if (err == ERR_IO)
		report_obstacle(
			node, address,
			"the process cannot open a socket; it may be out of file descriptors");
	else if (address->is_unix && err == ERR_REFUSED)
		report_obstacle(node, address,
		                "the listening process does not run as root, as this user or as "
		                "the owner of the socket's folder");
	else if (address->is_unix && err == ERR_CLOSED &&
	         faccessat(AT_FDCWD, address->host, W_OK, AT_EACCESS) != 0 && errno == EACCES)
		report_obstacle(node, address, "this user has no permission to open the socket");

	return err == ERR_NOT_FOUND ? ERR_CLOSED : err;
}

/* Does nothing while the host's address is not known. */
static enum err dial_node(struct node_member *node, struct member_connection *connection,
                          const struct resolved *where)
{
	const struct endpoint *endpoint = connection->endpoint;
	struct channel *channel;
	if (endpoint->names && !where->count)
		return ERR_OK;

	enum err err = channel_dial(&endpoint->address, where, node->tls, &node->expected,
	                            &channel);
	if (err == ERR_TIMEOUT && endpoint->address.is_unix) {
		connection->stage = STAGE_AWAITING_ROOM;
		return ERR_OK;
	}
	if (err != ERR_OK)
		return err;

	connection->stage = STAGE_CONNECTING;
	return pool_add_channel(&node->pool, connection, channel);
}

enum err connecting_begin(struct node_member *node, struct member_connection **out)
{
	struct resolved where = { .count = 0 };
	struct member_connection *connection = calloc(1, sizeof *connection);
	if (!connection)
		return ERR_NO_MEMORY;

	struct endpoint *endpoint = endpoints_choose(&node->endpoints);
	connection->endpoint = endpoint;
	connection->stage = STAGE_RESOLVING;
	int64_t now_ms = clock_ms();
	connection->deadline = now_ms + node->connect_ms;
	connection->delay = own_delay_begin(now_ms);
	connection->tls_generation = node->tls ? tls_generation(node->tls) : 0;

	enum err err = pool_add(&node->pool, connection);
	if (err == ERR_OK && endpoint->names)
		err = names_resolve(endpoint->names, &where);
	if (err == ERR_OK)
		err = dial_node(node, connection, &where);
	if (err != ERR_OK) {
		err = explain_dialing(node, &endpoint->address, err);
		endpoints_judge(&node->endpoints, endpoint, false);
		pool_return(&node->pool, connection, RELEASE_BROKEN);
		return err;
	}

	*out = connection;
	return ERR_OK;
}

static enum err resolve_address(struct node_member *node, struct member_connection *connection,
                                short *events)
{
	struct resolved where;
	enum err err = names_result(connection->endpoint->names, &where);
	if (err == ERR_OK)
		err = dial_node(node, connection, &where);

	*events = POLLIN;
	return explain_dialing(node, &connection->endpoint->address, err);
}

static enum err redial_node(struct node_member *node, struct member_connection *connection)
{
	enum err err = dial_node(node, connection, &(struct resolved){ .count = 0 });
	return explain_dialing(node, &connection->endpoint->address, err);
}

/* Returns the time, after it has extended the connection's deadline by the process's own delay. */
static int64_t read_clock(struct member_connection *connection)
{
	int64_t now_ms = clock_ms();
	connection->deadline += own_delay_note(&connection->delay, now_ms);
	return now_ms;
}

static enum err finish_dialing(struct node_member *node, struct member_connection *connection,
                               short *events)
{
	char program[128];
	int64_t before_us = clock_us();
	enum err err = channel_dial_on(connection->channel, events);
	if (*events == POLLIN && !connection->asked_us)
		connection->asked_us = before_us;
	if (err != ERR_OK || *events)
		return err;

	connection->handshake_us = connection->asked_us ? clock_us() - connection->asked_us : 0;
	connection->asked_us = clock_us();
	if (connection->endpoint->names)
		names_prefer(connection->endpoint->names, channel_place(connection->channel));

	/* A node that has answered the handshake is alive, however long its other clients made it
	 * take. */
	if (connection->handshake_us) {
		int64_t now_ms = read_clock(connection);
		connection->deadline = now_ms + node->connect_ms;
	}

	connection->stage = STAGE_GREETING;
	snprintf(program, sizeof program, "libcraton-pkcs11 in %s", program_invocation_short_name);
	return call_send_hello(connection->channel, program, atomic_load(&node->member.era));
}

static enum err check_name(struct node_member *node, const Craton__HelloReply *hello)
{
	const char *name = node->member.name;
	bool is_misnamed = strcmp(hello->node, name) != 0;
	bool was_misnamed = atomic_exchange(&node->is_misnamed, is_misnamed);
	if (is_misnamed && !was_misnamed)
		report_line(LOG_ERROR_LINE, "ha", "misnamed",
		            "member has another name name=%s node=%s do=\"correct [member %s] in "
		            "craton.conf\"",
		            name, hello->node, name);

	return is_misnamed ? ERR_REFUSED : ERR_OK;
}

/* Returns the shorter of the round trips of the handshake and the hello, because a busy host can
 * delay either. */
static int64_t measure_round_trip(const struct member_connection *connection)
{
	int64_t hello_us = clock_us() - connection->asked_us;
	if (connection->handshake_us && connection->handshake_us < hello_us)
		return connection->handshake_us;
	return hello_us;
}

static enum err receive_hello(struct node_member *node, struct member_connection *connection,
                              struct connection_poll *out)
{
	enum received received;
	enum err err = call_receive_reply(connection->channel, FRAME_SIZE_MAX_EARLY, 0, &received,
	                                  &out->reply, &out->events);
	if (err != ERR_OK || received == RECEIVED_NOTHING)
		return err;

	connection->stage = STAGE_READY;
	connection->heard_ms = clock_ms();
	out->round_trip_us = measure_round_trip(connection);

	err = received == RECEIVED_REPLY ? call_judge_hello(out->reply) : ERR_MALFORMED;
	if (revoked_keys_check_peer(connection->channel)) {
		report_obstacle(node, &connection->endpoint->address,
		                "a member reports that its certificate is revoked");
		err = ERR_REFUSED;
	} else if (err == ERR_OK && call_is_node_too_old(out->reply)) {
		/* The upgraded nodes refuse it, so it would go on serving destroyed keys. */
		report_obstacle(node, &connection->endpoint->address,
		                "its cratond is too old for this library, and must be upgraded");
		err = ERR_REFUSED;
	} else if (err == ERR_OK) {
		atomic_store(&node->has_obstacle, false);
		err = check_name(node, out->reply->hello);
	} else if (err != ERR_BUSY && received == RECEIVED_REPLY && out->reply->complaint[0]) {
		report_obstacle(node, &connection->endpoint->address, out->reply->complaint);
	}

	if (err == ERR_OK)
		connection->era = out->reply->hello->era;
	out->event = err == ERR_BUSY ? CONNECTION_REFUSED : CONNECTION_WELCOME;
	return err;
}

bool connecting_is_authenticating(const struct member_connection *connection)
{
	return connection->stage == STAGE_GREETING ||
	       (connection->stage == STAGE_CONNECTING && channel_place(connection->channel));
}

/* A new connection would only go to the end of a busy node's queue, and add to its work. */
static void extend_deadline_for_load(const struct node_member *node,
                                     struct member_connection *connection, int64_t now_ms)
{
	bool has_patience = connection->extended_ms < (HOST_LOAD_PATIENCE - 1) * node->connect_ms;
	if (now_ms < connection->deadline || !has_patience)
		return;
	if (!host_load_is_excessive())
		return;

	connection->deadline = now_ms + OWN_DELAY_SLICE_MS;
	connection->extended_ms += OWN_DELAY_SLICE_MS;
}

/* Returns the time at which the connection must be polled again, even without an event. */
static deadline_ms plan_poll(struct member_connection *connection, int64_t now_ms)
{
	deadline_ms until = DEADLINE_NEVER;
	if (connection->stage == STAGE_AWAITING_ROOM)
		until = now_ms + REDIAL_MS;
	else if (connection->stage == STAGE_CONNECTING)
		until = channel_dial_until(connection->channel);

	if (connection->deadline < until)
		until = connection->deadline;
	return own_delay_plan_wait(&connection->delay, until);
}

enum err connecting_poll(struct node_member *node, struct member_connection *connection,
                         struct connection_poll *out)
{
	enum err err = ERR_OK;
	if (connection->channel && !channel_has_socket(connection->channel))
		err = ERR_CLOSED;

	/* A stage that completes leads straight into the next stage. */
	if (err == ERR_OK && connection->stage == STAGE_AWAITING_ROOM)
		err = redial_node(node, connection);
	if (err == ERR_OK && connection->stage == STAGE_RESOLVING)
		err = resolve_address(node, connection, &out->events);
	if (err == ERR_OK && connection->stage == STAGE_CONNECTING)
		err = finish_dialing(node, connection, &out->events);
	if (err == ERR_OK && connection->stage == STAGE_GREETING)
		err = receive_hello(node, connection, out);

	int64_t now_ms = read_clock(connection);
	if (err == ERR_OK && out->event == CONNECTION_SILENT) {
		out->is_queued = connection->stage == STAGE_AWAITING_ROOM ||
		                 connecting_is_authenticating(connection);
		if (out->is_queued)
			extend_deadline_for_load(node, connection, now_ms);
		if (now_ms >= connection->deadline)
			err = ERR_TIMEOUT;
	}
	out->until = plan_poll(connection, now_ms);

	if (err != ERR_OK || out->event != CONNECTION_SILENT)
		endpoints_judge(&node->endpoints, connection->endpoint,
		                err == ERR_OK || out->event == CONNECTION_REFUSED);
	return err;
}
