/* What the house's sockets have in common. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/wire/transport/address.h"
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

/* Until one of `events`, or an error, is there to be found; ERR_TIMEOUT. */
enum err socket_wait(int fd, short events, deadline_ms deadline);
/* The same, but ERR_OK at `until` if that comes first. */
enum err socket_wait_until(int fd, short events, deadline_ms until, deadline_ms deadline);
/* After recv or send has failed: ERR_OK where it is to be called again once `wanted` can be polled
 * (*events), else ERR_CLOSED. */
enum err socket_failure(short wanted, short *events);
/* Non-blocking, close-on-exec, no delay, keep-alive: for one that was accepted. */
void socket_tune(int fd);
/* Lets socket_read wait. */
void socket_set_blocking(int fd);
/* 0: for ever. */
void socket_set_wait(int fd, int64_t wait_ms);

/* As tls_read and tls_write. `waits`: inside the system call, for as long as socket_set_wait has
 * said, or until a signal comes. */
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

static inline enum err socket_write(int fd, const void *data, size_t size, size_t *done,
                                    short *events)
{
	ssize_t sent = send(fd, data, size, MSG_DONTWAIT | MSG_NOSIGNAL);
	*done = sent > 0 ? (size_t)sent : 0;
	*events = 0;
	return sent >= 0 ? ERR_OK : socket_failure(POLLOUT, events);
}

/* Where a host is. */
#define PLACES_MAX 8 /* no more are tried */
struct place {
	struct sockaddr_storage name;
	socklen_t size;
};
struct resolved {
	size_t count;
	struct place places[PLACES_MAX];
};

/* Moves `place` to the front, if it is there. */
void resolved_prefer(struct resolved *where, const struct place *place);

/* The address of the other end. Unlike getpeername(2) it also works after the peer has reset a TCP
 * connection. */
bool socket_get_peer(int fd, struct place *out);

/* Connecting by steps. ERR_NOT_FOUND. Takes as long as a name server does; of a number at once, and
 * of anything else it is none. */
enum err socket_resolve(const struct address *address, struct resolved *out);
enum err socket_resolve_number(const struct address *address, struct resolved *out);
/* 0.0.0.0 or ::, however it is written: where to listen, and nowhere to connect to. */
bool address_is_wildcard(const struct address *address);
/* A socket that is about to be connected: poll it for POLLOUT. ERR_CLOSED or ERR_IO, with errno.
 * `cookie`: of common/wire/transport/descriptors.h. */
enum err socket_dial(const struct place *place, int *fd, uint64_t *cookie);
/* 0 once it is connected, EINPROGRESS before, or the errno of its failure. */
int socket_dialled(int fd);
/* Leaves the number alone if it is the application's by now. */
void socket_close_dialled(int fd, uint64_t cookie);
/* Connected at once. ERR_TIMEOUT if the listener's queue is full, ERR_CLOSED if there is no
 * listener; errno is set. */
enum err socket_dial_unix(const struct address *address, int *fd, uint64_t *cookie);
