/* The memory for the messages of all client connections: [limits] frame_memory.
 *
 * A connection has one claim, which covers the largest of its request, the stored objects that it
 * reads, and its reply. Up to CLAIM_FREE_SIZE it needs no part of the budget, so small requests
 * never wait. A quarter of the budget is for claims of up to 2 MiB and the rest for larger ones,
 * and one client gets half of each part. A claim that is larger than that is granted once it is
 * alone there.
 *
 * Only an empty claim waits, so there is no deadlock. */
#pragma once
#include "common/base/clock.h"
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CLAIM_FREE_SIZE (32u << 10)

struct budget_claim {
	struct frame_budget *budget;
	uint64_t client;
	/* under the budget's lock; the claim's own thread may read them without it */
	size_t size;
	bool is_waiting;
	struct budget_claim *next;
	bool is_cancelled; /* only under the lock */
};

struct frame_budget {
	size_t size;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct budget_claim *claims; /* those that are not empty, the oldest first */
};

void budget_init(struct frame_budget *budget, size_t size);
void budget_finish(struct frame_budget *budget);

/* For a new request: the claim must be empty. Waits behind earlier claims. False at the deadline,
 * or after budget_cancel. */
bool budget_await(struct budget_claim *claim, size_t size, deadline_ms deadline);
/* Makes the claim cover `size` bytes if that is possible at once. A NULL claim covers
 * everything. */
bool budget_extend(struct budget_claim *claim, size_t size);
void budget_release(struct budget_claim *claim);
/* Ends the present wait and all later ones. From any thread. */
void budget_cancel(struct budget_claim *claim);
