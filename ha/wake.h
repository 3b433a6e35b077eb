/* A socket pair through which one thread of the library wakes another thread that waits in poll().
 *
 * The library runs in the application's process, and the application may close any descriptor at
 * any time. A thread that is polling the closed descriptors then wakes up, and wake_open opens a
 * new pair. The functions never read, write or close a descriptor number that the application has
 * reused. */
#pragma once
#include "common/wire/transport/descriptors.h"

/* A socket pair that wakes a thread from poll(). A zeroed struct is not open. The struct has no
 * lock of its own, so callers hold the lock of the structure that contains it. */
struct wake {
	/* The two ends of the socket pair. The waiting thread polls fds[0], and wake_signal writes
	 * to fds[1]. */
	int fds[2];

	/* The kernel's unique cookie of each socket, or 0 if the socket is not open. The cookie
	 * reveals when the application has closed the descriptor and reused its number. */
	uint64_t cookies[2];
};

/* Returns true if both sockets are open. Returns false if they were never opened, or if the library
 * or the application has closed either of them. */
bool wake_is_open(const struct wake *wake);

/* Opens a new socket pair, unless both sockets are still open. Returns false if the process has no
 * file descriptors left. */
bool wake_open(struct wake *wake);

/* Wakes the polling thread by making wake_fd readable. The descriptor stays readable until
 * wake_drain is called. */
void wake_signal(const struct wake *wake);

/* Discards all pending signals, so that wake_fd is not readable until the next wake_signal. */
void wake_drain(const struct wake *wake);

/* Closes the sockets, except any that the application has already closed. */
void wake_close(struct wake *wake);

/* Returns the descriptor to poll for POLLIN, or -1 if the pair has not been opened. */
int wake_fd(const struct wake *wake);
