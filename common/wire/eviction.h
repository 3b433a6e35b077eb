/* The choice of the unauthenticated connection that a listener closes (evicts) when it has reached
 * its limit of connections. The listener closes a connection of the source that has the most, where
 * a source is a remote host or a local user. A host that opens many connections therefore evicts
 * only its own. */
#pragma once
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/* A connection that the listener may close to make room for a new one. */
struct eviction_candidate {
	/* The host or user that opened the connection, as eviction_source_of_socket returns it. */
	uint64_t source;

	/* The listener's own object for the connection. eviction_choose returns this pointer. */
	void *connection;
};

/* Returns a number that identifies the host with this IP address. An IPv4 address gives the same
 * number when it is mapped into IPv6. All IPv6 addresses in one /64 network give the same number,
 * because one host may own them all. */
uint64_t eviction_source_of_address(const struct sockaddr_storage *address);

/* Returns a number that identifies the peer of the accepted socket `fd`. For TCP, it is
 * eviction_source_of_address of the peer's address. For a Unix socket, it is the peer's user id. */
uint64_t eviction_source_of_socket(int fd);

/* Returns the connection that a full listener closes to make room: the oldest connection of the
 * source (remote host or local user) that has the most connections. `newcomer` is the source of the
 * connection that needs room, and that connection is counted too. If several sources have equally
 * many, the source with the oldest connection is chosen. `count` must be at least 1. The function
 * has no side effects. */
void *eviction_choose(const struct eviction_candidate *newest_first, size_t count,
                      uint64_t newcomer);
