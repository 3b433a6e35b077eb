/* The apply barrier, on the leader. It is complete when every node has reported the index as
 * applied, or its lease has expired. After that no node in contact can act on an earlier state;
 * contact.c has the proof. The barrier of an object leaves out witnesses, which never act on
 * one. */
#include "raft/driver/driver_private.h"
#include <stdlib.h>

void driver_apply_barrier_add(struct driver *d, uint64_t origin, uint64_t number, uint64_t index)
{
	for (const struct barrier_wait *wait = d->barrier_waits; wait; wait = wait->next)
		if (wait->origin == origin && wait->number == number)
			return; /* a repeated request: the barrier exists already */

	/* The origin repeats a request that is dropped here. */
	if (index > memory_log_last(&d->log))
		return;
	struct barrier_wait *wait = malloc(sizeof *wait);
	if (!wait)
		return;

	*wait = (struct barrier_wait){ .next = d->barrier_waits,
		                       .origin = origin,
		                       .number = number,
		                       .index = index,
		                       .since_ms = -1 };
	d->barrier_waits = wait;
}

void driver_apply_barrier_lost(struct driver *d)
{
	while (d->barrier_waits) {
		struct barrier_wait *wait = d->barrier_waits;
		d->barrier_waits = wait->next;
		free(wait);
	}
}

/* Returns the time from which the node can't be in contact without having applied the index. */
static int64_t get_lease_end_ms(struct driver *d, const struct barrier_wait *wait, uint64_t id,
                                int64_t earlier_ms)
{
	const struct contact *contact = driver_contact_of(d, id);
	int64_t last = contact->granted_ms < wait->since_ms ? contact->granted_ms : wait->since_ms;

	if (contact->applied >= wait->index)
		return NEVER_MS;
	if ((wait->number & BARRIER_CONNECTED) && driver_heard(d, id)->gone_ms)
		return NEVER_MS;
	if ((wait->number & BARRIER_NO_WITNESS) && driver_is_witness(d, id))
		return NEVER_MS;

	if (last < earlier_ms && !contact->has_no_earlier_lease)
		last = earlier_ms;
	return last + driver_contact_over_ms(d);
}

/* The time at which the barrier is complete even without further reports. */
static int64_t get_completion_ms(struct driver *d, const struct barrier_wait *wait)
{
	int64_t by = d->removed_ms + driver_contact_over_ms(d);
	int64_t earlier_ms = driver_contact_earlier_ms(d);

	for (size_t i = 0; i < d->configuration.count; i++) {
		int64_t from = get_lease_end_ms(d, wait, d->configuration.nodes[i].id, earlier_ms);
		if (from > by)
			by = from;
	}
	return by;
}

static void send_result(struct driver *d, const struct barrier_wait *wait)
{
	struct message m = { .kind = MESSAGE_SETTLE_RESULT, .term = d->raft.current_term };
	m.read.number = wait->number;
	m.read.index = wait->index;

	if (wait->origin == d->raft.id)
		driver_apply_barrier_done(d, wait->number, wait->index);
	else
		driver_send(d, wait->origin, &m);
}

/* Most entries have a client that waits until every node has applied them. So the leader asks each
 * node for its report together with the entry. If it asked after the commit, the report would come
 * a round trip later; if it did not ask, only with the node's next heartbeat. */
void driver_apply_barrier_ask(struct driver *d)
{
	struct message m = { .kind = MESSAGE_CONTACT_WANTED, .term = d->raft.current_term };
	uint64_t index = memory_log_last(&d->log);
	if (d->dead != ERR_OK || !driver_leads(d) || !driver_own_term_committed(d))
		return;

	m.contact_wanted.index = index;
	for (size_t i = 0; i < d->configuration.count; i++) {
		struct contact *contact = driver_contact_of(d, d->configuration.nodes[i].id);
		if (contact->id == d->raft.id || contact->applied >= index ||
		    contact->wanted >= index)
			continue;

		contact->wanted = index;
		driver_timing_begin(d, contact, index);
		driver_send(d, contact->id, &m);
	}
}

/* A barrier begins when its index is committed. */
static void begin_waiting(struct driver *d)
{
	for (struct barrier_wait *wait = d->barrier_waits; wait; wait = wait->next)
		if (wait->since_ms < 0 && wait->index <= d->guard.commit)
			wait->since_ms = d->now.ms;
}

/* Sends the result and returns true if the barrier is complete. */
static bool finish_if_complete(struct driver *d, const struct barrier_wait *wait)
{
	if (wait->since_ms < 0)
		return false;

	int64_t by = get_completion_ms(d, wait);
	if (by <= d->now.ms) {
		send_result(d, wait);
		return true;
	}

	if (by < d->barrier_due_ms)
		d->barrier_due_ms = by;
	return false;
}

void driver_apply_barrier_chores(struct driver *d)
{
	d->barrier_due_ms = INT64_MAX;
	if (!driver_leads(d) || !driver_own_term_committed(d))
		return;

	begin_waiting(d);

	for (struct barrier_wait **link = &d->barrier_waits; *link;) {
		struct barrier_wait *wait = *link;
		if (finish_if_complete(d, wait)) {
			*link = wait->next;
			free(wait);
		} else {
			link = &wait->next;
		}
	}
}
