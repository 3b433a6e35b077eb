/* A list of waiting threads in which the applications' processes take turns.
 *
 * Each round has one thread of each process that waits, so a process with 64 threads delays another
 * one by a single call. A process that had no thread in the list goes first in the next round. The
 * threads of one process keep the order of their arrival. The owner's lock guards the list. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

/* The identity of a caller. All zeros stand for the node itself. */
struct queue_caller {
	/* A number for the certificate's name or the local user. */
	uint64_t client;

	/* A number for the process, which differs from that of any other client's process. */
	uint64_t process;
};

/* A waiting thread. Its owner sets `caller`, and embeds it as the first field of its own waiter. */
struct fair_entry {
	struct queue_caller caller;

	/* Twice the entry's round, plus 1 if it has queued behind a thread of its own process. */
	uint64_t order;

	struct fair_entry *next, *previous;
};

/* A structure of zeros is an empty list. */
struct fair_queue {
	struct fair_entry *first, *last;

	/* The latest round of an entry that has left from the head of the list. */
	uint64_t round;
};

void fair_queue_add(struct fair_queue *queue, struct fair_entry *entry);
void fair_queue_remove(struct fair_queue *queue, struct fair_entry *entry);

/* Returns true if the list had no other thread of the process when `entry` was added. */
static inline bool fair_entry_is_alone(const struct fair_entry *entry)
{
	return entry->order % 2 == 0;
}
