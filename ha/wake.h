/* Wakes the threads of the library in the application's process. */
#pragma once
#include "common/wire/transport/descriptors.h"

/* Wakes a thread that waits in poll. The application may close the descriptors at any time:
 * wake_open then opens new ones, and a thread that is polling the old ones wakes up. Callers hold
 * the lock that guards it. */
struct wake {
	int fds[2]; /* two ends of a socket: the first is polled, the second is written to */
	uint64_t cookies[2]; /* of each; 0: not open */
};

/* False also once the application has closed it. */
bool wake_is_open(const struct wake *wake);
/* Opens it unless it is open. False: no descriptor is left. */
bool wake_open(struct wake *wake);
void wake_signal(const struct wake *wake); /* wake_fd is readable from here on */
void wake_drain(const struct wake *wake);  /* and now it is not */
void wake_close(struct wake *wake);
int wake_fd(const struct wake *wake); /* -1: not open */
