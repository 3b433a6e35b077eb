/* Watches that each running peer answers at its recorded address. A peer that does not is still reached at the address that it names when it connects, so
 * the mistake would show only after later restarts. The result is node->misaddressed_id. */
#pragma once
#include "node/node.h"

struct address_check {
	uint64_t id;
	char address[ADDRESS_TEXT_SIZE];
	unsigned failures; /* in a row */
	deadline_ms due;
};

/* Begins as { .node = node }. */
struct address_watch {
	struct node *node;
	struct address_check checks[NODES_MAX]; /* by the peer's place in the configuration */
};

/* One turn of a routine (base/routine.h). It connects only to peers that are heard, but not reached at their recorded address. */
int64_t address_watch_take_turn(void *context);
