/* Limits the memory that the messages of all client connections take together to
 * [limits] frame_memory.
 *
 * Each connection has one claim on this budget. The claim covers the largest of its request, the
 * stored objects that the request reads, and its reply. Up to CLAIM_FREE_SIZE bytes need no claim,
 * so small requests never wait.
 *
 * A quarter of the budget is for claims of up to 2 MiB, and the rest is for larger claims. One
 * client may take half of each part. A claim that alone exceeds one of these limits is granted when
 * no other claim counts against that limit.
 *
 * A connection waits only while it holds no memory of the budget, so there is no deadlock. */
#pragma once
#include "backend/queue/progress.h"
#include "common/base/clock.h"
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The number of bytes that a connection may use beyond its claim on the memory budget. */
#define CLAIM_FREE_SIZE (32u << 10)

/* One connection's share of the memory for messages. The budget's lock guards `size`, `is_waiting`
 * and `next`, but the connection's own thread may read `size` and `is_waiting` without it. */
struct budget_claim {
	struct frame_budget *budget;

	/* A number that identifies the client. All connections of one client share its limit. */
	uint64_t client;

	/* The number of bytes that the connection holds or waits for. It is 0 in an empty claim. */
	size_t size;

	/* True while the connection waits for `size` bytes and does not hold them yet. */
	bool is_waiting;

	/* True if it waits for the other claims of its own client. The budget's lock guards it. */
	bool exceeds_share;

	struct budget_claim *next;

	/* True after budget_cancel. Every thread needs the budget's lock to read or write it. */
	bool is_cancelled;
};

struct frame_budget {
	/* The total size of the budget in bytes. */
	size_t size;

	pthread_mutex_t lock;
	pthread_cond_t changed;

	/* The list of all claims that hold memory or wait for it, the oldest first. */
	struct budget_claim *claims;

	/* The progress of the claims of up to 2 MiB, and of the larger ones. */
	struct queue_progress medium, large;
};

void budget_init(struct frame_budget *budget, size_t size);
void budget_finish(struct frame_budget *budget);

/* Claims `size` bytes for a new request, and waits until the budget has room. `claim` must be
 * empty. The waiting claims of one client are granted in order. Each release of a claim from the
 * same part of the budget restarts the time until `deadline`. Returns false if the deadline or
 * budget_cancel ends the wait. */
bool budget_await(struct budget_claim *claim, size_t size, deadline_ms deadline);

/* Enlarges `claim` so that it covers `size` bytes in total. Never waits, and returns false if the
 * budget has no room at the moment. A NULL `claim` has no limit, and always succeeds. */
bool budget_extend(struct budget_claim *claim, size_t size);

/* Gives all memory of `claim` back to the budget, and wakes the connections that wait for it. */
void budget_release(struct budget_claim *claim);

/* Ends the wait of budget_await for `claim`, and keeps later calls from waiting. Any thread may
 * call this. */
void budget_cancel(struct budget_claim *claim);
