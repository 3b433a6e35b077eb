/* The state that server.c (listening sockets and threads) and server_places.c (limits on
 * connections) share. */
#pragma once
#include "node/node.h"
#include "node/request/budget.h"
#include "node/server/server.h"
#include <pthread.h>
#include <sys/queue.h>

#define LISTENERS_MAX 2

/* One socket on which the node accepts clients, with the thread that accepts them. */
struct listener {
	struct server *server;

	/* The address to listen at. It belongs to the node's configuration. */
	const struct address *address;

	/* The listening socket, or -1 while it cannot be opened. The listener's thread then keeps
	 * trying. */
	int fd;

	bool has_tls;
	pthread_t thread;

	/* True if `thread` was started and has not been joined yet. */
	bool is_running;

	/* True after the log has reported that connections cannot be accepted, until accepting
	 * works again. Only the listener's thread uses it. */
	bool is_paused;
};

/* The part of a node that accepts and tracks the connections of clients. */
struct server {
	const struct node_config *config;

	/* True if an address that cannot be listened at yet is retried later, instead of failing
	 * the start. */
	bool is_patient;

	struct node *node;
	struct listener listeners[LISTENERS_MAX];
	size_t listener_count;

	/* The most unauthenticated connections of one listener. */
	size_t unknown_max;

	/* An eventfd that becomes readable when the server stops. */
	int stop_fd;

	/* The limit on the memory that the messages of all connections take together. */
	struct frame_budget budget;

	pthread_t watchdog;

	/* True if the thread `watchdog` was started and has not been joined yet. */
	bool has_watchdog;

	/* The lock that guards all fields below. */
	pthread_mutex_t lock;

	/* The condition that is broadcast when the connections change or the server stops. */
	pthread_cond_t changed;

	bool is_stopping;

	/* All client connections, the newest first. */
	LIST_HEAD(, connection) connections;

	/* `count` is the number of all connections, and `known` the number of authenticated
	 * ones. */
	size_t count, known;
};

/* Raises the process's soft limit on descriptors to that of the systemd unit, as far as the hard
 * limit allows, and sets `unknown_max`. */
void server_fit_to_descriptors(struct server *server);

/* Makes room for one more unauthenticated connection from `source`, if necessary by closing another
 * one. TLS and Unix socket connections have separate limits. Returns false if there is no room or
 * the server is stopping. The caller holds server->lock, which the function may release for up to a
 * second while it waits. */
bool server_expect_locked(struct server *server, bool has_tls, uint64_t source);
