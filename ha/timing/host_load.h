/* Whether this host has far more work than processors, as when hundreds of processes start at once.
 * A node on the same host then waits seconds for a processor, and a node elsewhere has all their
 * handshakes to answer. So a node that is slow to greet is probably busy, and not lost. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* On an overloaded host, a node gets up to this multiple of [timeouts] connect to greet. */
#define HOST_LOAD_PATIENCE 10

/* Returns the number of runnable threads for each processor if the host is overloaded at this
 * moment, and otherwise 1. It also returns 1 in a chroot without /proc. */
int64_t host_load_get_slowdown(void);

static inline bool host_load_is_excessive(void)
{
	return host_load_get_slowdown() > 1;
}
