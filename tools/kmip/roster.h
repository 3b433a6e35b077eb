/* The open connections, and which of them gives way at a limit. Connections in their handshake have
 * a limit of their own, so unverified peers never take the place of an accepted client. Any
 * thread. */
#pragma once
#include "common/base/clock.h"
#include <pthread.h>

#define ROSTER_CONNECTIONS_MAX 4096
#define ROSTER_HANDSHAKES_MAX 256
/* connections beyond the limit: in their handshake, or evicted and about to end */
#define ROSTER_SPARE (ROSTER_HANDSHAKES_MAX + 64)

enum roster_stage { ROSTER_FREE, ROSTER_HANDSHAKE, ROSTER_ADMITTED, ROSTER_EVICTED };

struct roster_entry {
	enum roster_stage stage;
	uint64_t owner; /* in the handshake its host, afterwards its certificate */
	/* from when it counts as idle; its thread sets DEADLINE_NEVER during a request */
	_Atomic deadline_ms idle_ms;
	int fd;
};

/* The entry at the newcomer's stage that gives way to it, or NULL: the longest idle one of the
 * owner that has most, the newcomer included. An owner never evicts one that has fewer, and a busy
 * connection only of one that has more. Pure. */
struct roster_entry *roster_choose(struct roster_entry *entries, size_t count,
                                   const struct roster_entry *newcomer, int64_t now_ms);

struct roster {
	pthread_mutex_t lock;
	pthread_cond_t left;
	size_t connections_max, capacity;
	size_t counts[ROSTER_EVICTED + 1]; /* by stage */
	struct roster_entry entries[ROSTER_CONNECTIONS_MAX + ROSTER_SPARE];
};

void roster_init(struct roster *roster, size_t connections_max);
/* Takes over an accepted socket. NULL if there is no place yet. An evicted connection's socket is
 * shut down, and its thread still has to leave. */
struct roster_entry *roster_enter(struct roster *roster, int fd, uint64_t host);
/* After the handshake. False if there is no place, or the connection has been evicted. */
bool roster_admit(struct roster *roster, struct roster_entry *entry, uint64_t certificate);
void roster_leave(struct roster *roster, struct roster_entry *entry); /* closes the socket */
/* Ends the input of all connections. False if one has not left by the deadline. */
bool roster_drain(struct roster *roster, deadline_ms deadline);
