/* Whether this host has far more work than processors, as when hundreds of processes start at once.
 * A node on the same host then waits seconds for a processor, and a node elsewhere has all their
 * handshakes to answer. So a node that is slow to greet is probably busy, and not lost. */
#pragma once
#include <stdbool.h>

/* On an overloaded host, a node gets up to this multiple of [timeouts] connect to greet. */
#define HOST_LOAD_PATIENCE 10

/* Returns true if far more threads are ready to run at this moment than there are processors.
 * Returns false if the kernel does not tell, as in a chroot without /proc. */
bool host_load_is_excessive(void);
