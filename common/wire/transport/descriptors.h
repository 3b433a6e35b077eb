/* Sockets in a process that belongs to an application. An application may close every descriptor at
 * any time (closefrom, a daemon's loop over close) and open files of its own, which then get the
 * same numbers. So the owner of a socket keeps the kernel's cookie of it beside the number, and
 * compares before each use that follows a wait and before closing. A socket that is gone is
 * forgotten, not closed, and a new one is opened.
 *
 * A comparison is one getsockopt. The application's close and open can still fall between it and
 * the system call that follows, for nothing in the kernel does both at once. That gap matters only
 * while other threads are in calls, or the library's own looks for lost members. libc's
 * getaddrinfo, while it waits for a name server, compares nothing.
 *
 * Functions take no locks, so that a forked child can use them in whatever state the fork left the
 * process. errno is unspecified. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* Moves a new socket away from the numbers of stdin, stdout and stderr: an application that has
 * closed these may be about to open them again. Returns the number, or -1. */
int descriptor_move_up(int fd);
/* To be called once for each socket the library opens. Returns its cookie, which no other socket
 * gets before the next boot; 0: it is not an open socket. */
uint64_t descriptor_opened(int fd);
/* Whether the number still means the socket with that cookie. */
bool descriptor_is_ours(int fd, uint64_t cookie);
/* To be called before closing: another thread may get the number next. False: the number is the
 * application's, so it must not be closed. */
bool descriptor_closing(int fd, uint64_t cookie);

/* In a forked child: closes all sockets that were open in the parent, without ending their
 * connections. */
void descriptors_close_inherited(void);
