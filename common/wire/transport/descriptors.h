/* Protection of the library's sockets in an application's process. An application may close all
 * descriptors at any time, for example with closefrom when it becomes a daemon. Files that it opens
 * afterwards get the same numbers. The owner of a socket therefore keeps the socket's cookie, a
 * unique id from the kernel (SO_COOKIE), beside the descriptor. It compares the cookie before each
 * use that follows a wait, and before closing. If the socket is gone, the owner forgets the
 * descriptor without closing it, and opens a new socket.
 *
 * A comparison costs one getsockopt. The application can still close and reuse the descriptor
 * between the comparison and the next system call, because the kernel cannot do both atomically.
 * This race matters only while other threads are in PKCS#11 calls, or while the library's own
 * thread probes lost members. The getaddrinfo of libc makes no such comparison while it waits for a
 * name server.
 *
 * These functions take no locks, so a forked child can use them in whatever state the fork left the
 * process. They leave errno unspecified. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* Moves the new socket `fd` to a higher descriptor if it has the number of stdin, stdout or stderr.
 * An application that has closed those may be about to reopen them. Returns the descriptor to use,
 * or -1 on failure, in which case `fd` is closed. */
int descriptor_move_up(int fd);

/* Registers `fd` as one of the library's own sockets, which descriptors_close_inherited closes in a
 * forked child. The library calls this once for each socket that it opens. Returns the socket's
 * cookie, an id that no other socket gets before the next boot. Returns 0 if `fd` is not an open
 * socket. */
uint64_t descriptor_opened(int fd);

/* Returns true if `fd` still refers to the socket for which descriptor_opened returned `cookie`. */
bool descriptor_is_ours(int fd, uint64_t cookie);

/* Removes `fd` from the list of the library's own sockets. `cookie` is the socket's id from
 * descriptor_opened. Call this before close(), because another thread may get the same number right
 * afterwards. Returns false if `fd` has been closed or reused by the application, in which case the
 * caller must not close it. */
bool descriptor_closing(int fd, uint64_t cookie);

/* Closes, in a forked child, the library's sockets that were inherited from the parent. The
 * parent's connections stay open. */
void descriptors_close_inherited(void);
