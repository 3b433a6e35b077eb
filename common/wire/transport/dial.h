/* A dial is the process of connecting to a host that has several IP addresses, as in RFC 8305,
 * section 5. The next address is tried when an attempt has failed, or has had no answer for
 * DIAL_DELAY_MS. The earlier attempts continue, and the first connection that succeeds is used.
 * Only one thread may use a dial. */
#pragma once
#include "common/wire/transport/socket.h"

/* The time for which a connection attempt may stay unanswered before the host's next IP address is
 * tried as well. It is the minimum that RFC 8305 recommends, so that all PLACES_MAX addresses are
 * tried within a second. */
#define DIAL_DELAY_MS 100

/* The socket of one connection attempt. */
struct dial_socket {
	/* The descriptor, or -1 if the socket is closed. */
	int fd;

	/* The kernel's id of the socket, which shows whether `fd` still refers to it
	 * (common/wire/transport/descriptors.h). */
	uint64_t cookie;
};

struct dial {
	/* The host's addresses, in the order in which they are tried. */
	struct resolved where;

	/* One socket for each address in `where`. Only the first `started` elements are valid. */
	struct dial_socket sockets[PLACES_MAX];

	size_t started;

	/* The index of the socket that is connected, or else of the socket that the caller must
	 * poll. */
	size_t current;

	bool is_connected;

	/* The time at which the next address will be tried. */
	deadline_ms next_due;

	/* The time at which the caller must stop polling and call dial_step again. */
	deadline_ms until;

	/* The error of the last attempt that failed. */
	enum err err;

	/* The errno of the last attempt that failed. */
	int error;
};

/* Prepares `dial` with a copy of the addresses in `where`, and does no I/O. A dial that was only
 * set to zeros needs no dial_finish. */
void dial_init(struct dial *dial, const struct resolved *where);

/* Checks the running attempts and starts those that are due, without blocking. If it returns ERR_OK
 * and `is_connected` is false, the caller polls `sockets[current]` for POLLOUT, at most until the
 * time `until`, and calls again. Returns ERR_CLOSED if all addresses have failed, and ERR_IO if no
 * socket could be opened. */
enum err dial_step(struct dial *dial);

/* Calls dial_step and polls until a connection is made. Returns the errors of dial_step, or
 * ERR_TIMEOUT when `deadline` passes. */
enum err dial_wait(struct dial *dial, deadline_ms deadline);

/* Returns the connected socket, which the caller then owns, and closes the other sockets. */
struct dial_socket dial_take(struct dial *dial);

/* Closes all sockets that dial_take has not handed out. It is safe to call this function again. */
void dial_finish(struct dial *dial);
