/* Connecting to a host that has several addresses, as in RFC 8305, section 5: the next address is
 * tried when the earlier ones have failed or have been silent for DIAL_DELAY_MS. The earlier
 * attempts go on, and the first connection wins. For one thread. */
#pragma once
#include "common/wire/transport/socket.h"

/* the least that the RFC recommends: PLACES_MAX addresses fit into a second */
#define DIAL_DELAY_MS 100

struct dial_socket {
	int fd;          /* -1: closed */
	uint64_t cookie; /* common/wire/transport/descriptors.h */
};

struct dial {
	struct resolved where;
	struct dial_socket sockets[PLACES_MAX]; /* by place; those below `started` are valid */
	size_t started;
	size_t current; /* the place that is connected, or whose socket is to be polled */
	bool is_connected;
	deadline_ms next_due; /* of the next address */
	deadline_ms until;    /* poll no longer than this */
	enum err err;         /* of the last attempt that failed */
	int error;            /* its errno */
};

/* Does no I/O. A dial that is all zeros needs no dial_finish. */
void dial_init(struct dial *dial, const struct resolved *where);
/* Does what is possible now. ERR_OK and not `is_connected`: poll sockets[current] for POLLOUT, at
 * most until `until`, and call again. ERR_CLOSED: all addresses have failed. ERR_IO: no socket
 * could be opened. */
enum err dial_step(struct dial *dial);
/* Steps until it is connected. Also ERR_TIMEOUT. */
enum err dial_wait(struct dial *dial, deadline_ms deadline);
/* Hands the connected socket to the caller, and closes the others. */
struct dial_socket dial_take(struct dial *dial);
/* Closes the sockets that were not taken. May be called again. */
void dial_finish(struct dial *dial);
