/* The structures that connection.c and connecting.c share: a connection to a node, the pool of
 * these connections, and the member that owns the pool. */
#pragma once
#include "ha/connection.h"
#include "ha/endpoints.h"
#include "ha/timing/own_delay.h"
#include "common/wire/transport/call.h"
#include <pthread.h>
#include <stdatomic.h>

/* A connection counts as idle when nothing has arrived on it for this long. An idle connection is
 * not trusted, because a firewall or NAT may have dropped it. */
#define IDLE_MS 1000

/* The stages of a connection, in order. It resolves the host name, connects (including the TLS
 * handshake), and exchanges Hello with the node. Then it alternates between being ready for a
 * request and waiting for the reply to a request that was sent. A connection to a Unix socket has
 * no name to resolve, but may have to wait for room in the socket's queue. */
enum stage {
	STAGE_AWAITING_ROOM,
	STAGE_RESOLVING,
	STAGE_CONNECTING,
	STAGE_GREETING,
	STAGE_READY,
	STAGE_SENT
};

/* One connection to a node. */
struct member_connection {
	/* The socket and its TLS state. It is NULL before STAGE_CONNECTING. */
	struct channel *channel;

	/* The node's address that this connection uses. */
	struct endpoint *endpoint;

	enum stage stage;

	/* True once a reply or heartbeat for a request has arrived on the connection. The pool
	 * keeps only a few connections that were never used. */
	bool is_used;

	/* True between sending a request and the first poll for its reply. Sending has just checked
	 * that the application has not closed the socket, so that poll skips the check. */
	bool is_just_sent;

	/* True if the connection was taken from the pool and nothing has arrived on it since. If it
	 * turns out to be closed, that does not show that the node is down. */
	bool was_free;

	/* The era that the node reported in its reply to Hello. The era rises whenever the cluster
	 * is restored or recovered. */
	uint64_t era;

	/* The value of tls_generation when connecting began. If the certificates have been reloaded
	 * since, the connection is closed instead of being returned to the pool. */
	uint64_t tls_generation;

	/* The time at which the last reply or heartbeat arrived. */
	int64_t heard_ms;

	/* The start of the round trip that is being measured: first of the TLS handshake, and later
	 * of Hello. It is 0 until the first of these begins. */
	int64_t asked_us;

	/* The duration of the TLS handshake, or 0 if there was no handshake. */
	int64_t handshake_us;

	/* The time by which the connection must be ready for requests. Otherwise connecting fails
	 * with ERR_TIMEOUT. */
	deadline_ms deadline;

	/* The time that this process has lost by itself while connecting. It extends `deadline`. */
	struct own_delay delay;

	/* The time that was added to `deadline` because this host is overloaded. */
	int64_t extended_ms;

	/* The links in one of the pool's lists. `place` is the address of the pointer that points
	 * to this connection. */
	struct member_connection *next, **place;
};

/* All connections to one node. */
struct pool {
	/* Guards the other fields of the pool. */
	pthread_mutex_t lock;

	/* The three lists of connections. Those in `free` are ready for a request, with the most
	 * recently used first. Those in `owing` still await the reply to an abandoned request.
	 * Those in `busy` are lent to a call or a probe. */
	struct member_connection *free, *owing, *busy;

	size_t free_count, owing_count;

	/* `is_interrupted` is set when the group stops, and `is_retired` when the member is dropped
	 * from the group. In both cases, a connection is closed when it is returned. */
	bool is_interrupted, is_retired;
};

/* A member that is a real node, reached over sockets. */
struct node_member {
	/* The part that the group sees. It must be the first field, because pointers to it are cast
	 * to struct node_member. */
	struct member member;

	struct endpoints endpoints;
	struct tls *tls;

	/* The identity that the node's TLS certificate must show. */
	struct identity expected;

	/* The time limit for connecting. After a TLS handshake, Hello gets the same time again. */
	int64_t connect_ms;

	struct pool pool;

	/* True if the node's last reply to Hello gave a name other than the member's. The flag
	 * keeps this error from being logged repeatedly. */
	atomic_bool is_misnamed;

	/* True if a reason why connections fail has been logged. No further reason is logged until
	 * a connection succeeds. */
	atomic_bool has_obstacle;
};

/* ---- the pool (connection.c) */

/* Adds a new connection. It counts as busy from the start, so that node_interrupt finds it. Returns
 * ERR_CLOSED if the member is already interrupted; the pool has the connection even then. */
enum err pool_add(struct pool *pool, struct member_connection *connection);

/* Gives a connection of the pool its channel. Returns ERR_CLOSED as pool_add does. */
enum err pool_add_channel(struct pool *pool, struct member_connection *connection,
                          struct channel *channel);

/* Takes a busy connection back, and keeps it for later use or closes it. */
void pool_return(struct pool *pool, struct member_connection *connection,
                 enum connection_release how);

/* ---- making a connection (connecting.c) */

/* Begins a new connection to the node. On success, `*out` is busy in the node's pool. */
enum err connecting_begin(struct node_member *node, struct member_connection **out);

/* Advances a connection that is not ready yet as far as is possible without waiting. `out` says
 * what has happened, or what to wait for. Returns ERR_TIMEOUT after the connection's deadline. */
enum err connecting_poll(struct node_member *node, struct member_connection *connection,
                         struct connection_poll *out);

/* Returns true if the node's host has accepted the connection, and the node has yet to greet. */
bool connecting_is_authenticating(const struct member_connection *connection);
