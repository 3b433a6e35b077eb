/* Low-level socket functions that the connections of clients and of nodes share: waiting, reading,
 * writing, resolving host names, and connecting without blocking. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/wire/transport/address.h"
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

/* Waits until `fd` has one of the poll `events` or a pending error, and then returns ERR_OK.
 * Returns ERR_TIMEOUT when `deadline` passes, ERR_CLOSED if `fd` is not open, and ERR_IO if poll()
 * fails. */
enum err socket_wait(int fd, short events, deadline_ms deadline);

/* Waits like socket_wait, but also returns ERR_OK at the time `until` if that is earlier than
 * `deadline`. */
enum err socket_wait_until(int fd, short events, deadline_ms until, deadline_ms deadline);

/* Interprets errno after recv() or send() has failed. If the call would have blocked or was
 * interrupted, the function sets `*events` to `wanted` and returns ERR_OK. The caller then polls
 * for those events and tries again. For any other errno it returns ERR_CLOSED. */
enum err socket_failure(short wanted, short *events);

/* Sets the options of an accepted socket: non-blocking, close-on-exec, TCP_NODELAY and TCP
 * keep-alive. */
void socket_tune(int fd);

/* Puts `fd` into blocking mode, so that socket_read can wait for data. */
void socket_set_blocking(int fd);

/* Sets the longest time for which a blocking read of `fd` waits. A `wait_ms` of 0 means no
 * limit. */
void socket_set_wait(int fd, int64_t wait_ms);

/* Reads up to `size` bytes and stores their number in `*done`. If it returns ERR_OK and `*done` is
 * 0, the caller polls for `*events` and calls again. Returns ERR_CLOSED at the end of the stream or
 * after an error. If `waits` is true and the socket is blocking, the call waits for data until the
 * time from socket_set_wait has passed or a signal arrives. */
static inline enum err socket_read(int fd, void *data, size_t size, bool waits, size_t *done,
                                   short *events)
{
	ssize_t got = recv(fd, data, size, waits ? 0 : MSG_DONTWAIT);
	*done = got > 0 ? (size_t)got : 0;
	*events = 0;
	if (got >= 0)
		return got ? ERR_OK : ERR_CLOSED;
	return socket_failure(POLLIN, events);
}

/* Writes up to `size` bytes without blocking, and stores their number in `*done`. If it returns
 * ERR_OK and `*done` is 0, the caller polls for `*events` and calls again. Returns ERR_CLOSED if
 * the connection is broken, and never raises SIGPIPE. */
static inline enum err socket_write(int fd, const void *data, size_t size, size_t *done,
                                    short *events)
{
	ssize_t sent = send(fd, data, size, MSG_DONTWAIT | MSG_NOSIGNAL);
	*done = sent > 0 ? (size_t)sent : 0;
	*events = 0;
	return sent >= 0 ? ERR_OK : socket_failure(POLLOUT, events);
}

/* The most IP addresses of one host that are tried. Further addresses are ignored. */
#define PLACES_MAX 8

/* One socket address of a host: an IP address and a port. */
struct place {
	struct sockaddr_storage name;
	socklen_t size;
};

/* The socket addresses to which a host's name resolves, in the order in which they are tried. */
struct resolved {
	size_t count;
	struct place places[PLACES_MAX];
};

/* Moves `place` to the front of `where`, so that it is tried first. The function does nothing if
 * `where` does not contain `place`. */
void resolved_prefer(struct resolved *where, const struct place *place);

/* Stores the address of the peer of `fd` in `out`, and returns false on failure. Unlike
 * getpeername(2), it also works after the peer has reset a TCP connection. */
bool socket_get_peer(int fd, struct place *out);

/* Resolves the host of `address` to its IP addresses, and blocks for as long as the name server
 * takes. Returns ERR_NOT_FOUND if the name cannot be resolved. */
enum err socket_resolve(const struct address *address, struct resolved *out);

/* Converts the host of `address` if it is a numeric IP address, and never asks a name server.
 * Returns ERR_NOT_FOUND for a host name. */
enum err socket_resolve_number(const struct address *address, struct resolved *out);

/* Returns true if `address` is 0.0.0.0 or ::, in any spelling. A node can listen at such an
 * address, but other hosts cannot connect to it. */
bool address_is_wildcard(const struct address *address);

/* Opens a non-blocking TCP socket and begins to connect it to `place`. The caller polls `*fd` for
 * POLLOUT, and then calls socket_dialled. `*cookie` gets the kernel's id of the socket
 * (common/wire/transport/descriptors.h). Returns ERR_IO if no socket can be opened, and ERR_CLOSED
 * if the connection fails at once. errno then gives the reason. */
enum err socket_dial(const struct place *place, int *fd, uint64_t *cookie);

/* Checks a socket from socket_dial without blocking. Returns 0 if it is connected, EINPROGRESS if
 * it is still connecting, and otherwise the errno of the failure. */
int socket_dialled(int fd);

/* Closes a socket from socket_dial or socket_dial_unix. The descriptor is left alone if `cookie`
 * (the kernel's id of the socket) shows that the application has closed or reused it. */
void socket_close_dialled(int fd, uint64_t cookie);

/* Connects to the Unix socket at `address` without blocking, and sets `*fd` and `*cookie` as
 * socket_dial does. Returns ERR_TIMEOUT if the listener's queue is full, ERR_CLOSED if no process
 * listens there, and ERR_IO if no socket can be opened. errno then gives the reason. */
enum err socket_dial_unix(const struct address *address, int *fd, uint64_t *cookie);
