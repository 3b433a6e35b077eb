/* The roster is the KMIP server's table of open connections. It enforces the limits on their
 * number, and chooses which connection to evict when a limit is reached. Connections in their TLS
 * handshake have a separate limit, so an unverified peer never displaces an authenticated client.
 * Any thread may call these functions. */
#pragma once
#include "common/base/clock.h"
#include <pthread.h>

/* The highest value that the setting [limits] connections may have. */
#define ROSTER_CONNECTIONS_MAX 4096

/* The largest number of connections that may be in their TLS handshake at once. */
#define ROSTER_HANDSHAKES_MAX 256

/* The number of entries that the roster has beyond the connection limit. They are for connections
 * that are in their handshake, or that have been evicted and are about to end. */
#define ROSTER_SPARE (ROSTER_HANDSHAKES_MAX + 64)

/* The state of an entry. It is unused, or its connection is in the TLS handshake, or is
 * authenticated, or has been evicted and waits for its thread to end. */
enum roster_stage { ROSTER_FREE, ROSTER_HANDSHAKE, ROSTER_ADMITTED, ROSTER_EVICTED };

struct roster_entry {
	enum roster_stage stage;

	/* The party whose share of the limit this connection counts towards. It identifies the
	 * peer's host during the handshake, and the client's certificate afterwards. */
	uint64_t owner;

	/* The time from which the connection counts as idle, on the clock of clock_ms. The
	 * connection's thread sets it to DEADLINE_NEVER during a request. */
	_Atomic deadline_ms idle_ms;

	/* The connection's socket, which roster_leave closes. */
	int fd;
};

/* Returns the connection to evict in favour of `newcomer`, or NULL if none may be evicted. Only
 * entries at the same stage as `newcomer` count. The function picks the owner with the most
 * connections, counting `newcomer` too, and returns that owner's longest idle connection.
 *
 * An idle connection may be evicted only if its owner has at least as many connections as the owner
 * of `newcomer`. A busy connection may be evicted only if its owner has more. The function is pure:
 * it changes nothing and takes no lock. */
struct roster_entry *roster_choose(struct roster_entry *entries, size_t count,
                                   const struct roster_entry *newcomer, int64_t now_ms);

struct roster {
	/* Guards `counts` and `entries`, except for each entry's `idle_ms`. */
	pthread_mutex_t lock;

	/* Signalled each time a connection leaves the roster. */
	pthread_cond_t left;

	/* The limit on authenticated connections, and the number of usable entries, which is larger
	 * by ROSTER_SPARE. */
	size_t connections_max, capacity;

	/* The number of entries at each stage, indexed by enum roster_stage. */
	size_t counts[ROSTER_EVICTED + 1];

	struct roster_entry entries[ROSTER_CONNECTIONS_MAX + ROSTER_SPARE];
};

/* Initialises an empty roster that admits `connections_max` authenticated connections, at most
 * ROSTER_CONNECTIONS_MAX. */
void roster_init(struct roster *roster, size_t connections_max);

/* Adds the accepted socket `fd` as a connection in its handshake, and returns its entry, which then
 * owns the socket. `host` identifies the peer's host. Returns NULL if there is no place yet, and
 * the caller then keeps `fd`.
 *
 * At the limit, another handshake may be evicted. Its socket is shut down, and its thread must
 * still call roster_leave. */
struct roster_entry *roster_enter(struct roster *roster, int fd, uint64_t host);

/* Marks `entry` as authenticated after its handshake, and evicts another connection if the limit
 * requires that. `certificate` is a hash of the client's certificate. Returns false if there is no
 * place, or if `entry` itself has been evicted. */
bool roster_admit(struct roster *roster, struct roster_entry *entry, uint64_t certificate);

/* Closes the socket of `entry`, and makes the entry available for another connection. */
void roster_leave(struct roster *roster, struct roster_entry *entry);

bool roster_is_empty(struct roster *roster);

/* Shuts down the receiving side of all connections, and waits until they have left the roster.
 * Returns false if a connection is still there at `deadline`. */
bool roster_drain(struct roster *roster, deadline_ms deadline);
