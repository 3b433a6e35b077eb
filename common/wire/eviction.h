/* Which unauthenticated connection a listener closes when its places are taken. A host that opens
 * many then evicts only its own. */
#pragma once
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/* A connection that may be evicted. */
struct eviction_candidate {
	uint64_t source;
	void *connection; /* the listener's */
};

/* Equal for the addresses that one host may have: an IPv4 address, also when mapped into IPv6, or
 * an IPv6 /64. */
uint64_t eviction_source_of_address(const struct sockaddr_storage *address);
/* That of an accepted socket's peer; on a Unix socket its user. */
uint64_t eviction_source_of_socket(int fd);

/* The oldest connection of the source that has most, the newcomer included. Of several such
 * sources, that with the oldest connection. Pure. `newest_first` has at least one. */
void *eviction_choose(const struct eviction_candidate *newest_first, size_t count,
                      uint64_t newcomer);
