#include "backend/queue/fair_queue.h"
#include <stddef.h>

/* Returns the sort key for a new entry of `caller`. The queue is served in rounds, with one entry
 * of each process per round. The new entry joins the round after its process's last entry, or the
 * queue's next round if the process has no entry. The key is twice the round, plus 1 if the process
 * already has an entry. So a process that was not waiting goes first within a round. */
static uint64_t find_order(const struct fair_queue *queue, struct queue_caller caller)
{
	for (const struct fair_entry *other = queue->last; other; other = other->previous)
		if (other->caller.client == caller.client &&
		    other->caller.process == caller.process)
			return (2 * ((other->order / 2) + 1)) + 1;
	return 2 * (queue->round + 1);
}

void fair_queue_add(struct fair_queue *queue, struct fair_entry *entry)
{
	entry->order = find_order(queue, entry->caller);

	struct fair_entry *previous = queue->last;
	while (previous && previous->order > entry->order)
		previous = previous->previous;

	entry->previous = previous;
	entry->next = previous ? previous->next : queue->first;
	*(previous ? &previous->next : &queue->first) = entry;
	*(entry->next ? &entry->next->previous : &queue->last) = entry;
}

void fair_queue_remove(struct fair_queue *queue, struct fair_entry *entry)
{
	if (entry == queue->first && entry->order / 2 > queue->round)
		queue->round = entry->order / 2;

	*(entry->previous ? &entry->previous->next : &queue->first) = entry->next;
	*(entry->next ? &entry->next->previous : &queue->last) = entry->previous;
}
