/* Leases that end before their time, so that an orderly stop delays no apply barrier.
 *
 * A node that stops gives its lease up for the rest of its life, and then tells the leader of its
 * term (MESSAGE_LEASE_RETURN). However late or often that message arrives, it proves two things and
 * no more:
 *
 * - The grants to this life of the node are void. The upper half of a stamp is drawn at each start,
 *   and names the life. Grants to any other life are still waited for, because the leader cannot
 *   tell which of two lives is the later one.
 * - The node will never again hold a lease of an earlier term. Its earlier lives are over, and
 *   later ones begin in this term at least.
 *
 * A new leader does not know the grants of earlier leaders, and would wait for a node that has
 * stopped a moment, or an hour, before. So the leader of term T names to the leader of term T + 1
 * the nodes that hold no lease (MESSAGE_LEASE_ENDED). It grants nothing after its term, and no
 * leader was in between. It does the same for all removed nodes together: once it has committed an
 * entry of its own term, its successor's log begins as its own does, and has no removal that it has
 * not seen. */
#include "raft/driver/driver_private.h"

#define RETURN_HEARTBEATS 3 /* how long a stopping node waits for the leader's reply */

/* ------------------------------------------------------------------ the node that stops */

static void finish_return(struct driver *d, enum err err, const char *why)
{
	uint64_t ticket = d->lease.return_ticket;
	d->lease.return_ticket = 0;
	if (ticket)
		driver_finished(d, ticket, err, 0, "%s", why);
}

void driver_return_lease(struct driver *d, struct moment now, uint64_t ticket, int64_t deadline)
{
	struct lease *lease = &d->lease;
	int64_t until_ms = now.ms + RETURN_HEARTBEATS * d->config.heartbeat_ms;

	d->now = now;
	finish_return(d, ERR_TIMEOUT, "the lease is being returned again");

	lease->is_returned = true;
	lease->is_in = false;
	lease->until_ms = lease->asks_until_ms = 0;
	lease->grant_count = 0;

	lease->next_ms = now.ms;
	lease->return_ticket = ticket;
	lease->return_deadline = deadline < until_ms ? deadline : until_ms;
}

void driver_send_lease_return(struct driver *d)
{
	struct message m = { .kind = MESSAGE_LEASE_RETURN, .term = d->raft.current_term };
	m.lease_return.stamp = (uint64_t)d->now.ms + d->lease.salt;
	driver_send(d, d->leader, &m);
}

static bool has_connected_majority(struct driver *d)
{
	size_t connected = 0;
	for (size_t i = 0; i < d->configuration.count; i++) {
		const struct consensus_node *node = &d->configuration.nodes[i];
		if (!node->voter)
			continue;
		if (node->id == d->raft.id || !driver_heard(d, node->id)->gone_ms)
			connected++;
	}

	return connected > configuration_voters(&d->configuration) / 2;
}

void driver_lease_return_chores(struct driver *d)
{
	if (!d->lease.return_ticket)
		return;

	if (driver_may_submit(d)) /* it leads, and is not about to hand over */
		finish_return(d, ERR_BUSY, "this node is the leader");
	else if (!has_connected_majority(d))
		finish_return(d, ERR_REFUSED, "no majority is connected");
	else if (d->now.ms >= d->lease.return_deadline)
		finish_return(d, ERR_TIMEOUT, "no leader has confirmed it in time");
}

/* ------------------------------------------------------------------ the leader */

static uint32_t get_life(uint64_t stamp)
{
#ifdef PLANT_RETURN_ANY_LIFE /* a mistake for the simulator to find */
	stamp = 0;
#endif
	return (uint32_t)(stamp >> 32);
}

void driver_note_grant(struct driver *d, struct contact *contact, uint64_t stamp)
{
	if (get_life(stamp) != contact->life)
		contact->others_granted_ms = contact->granted_ms;
	contact->life = get_life(stamp);
	contact->granted_ms = d->now.ms;
}

static void receive_return(struct driver *d, const struct message *m)
{
	struct message reply = { .kind = MESSAGE_LEASE_RETURN_RESULT,
		                 .term = m->term,
		                 .lease_return = m->lease_return };
	if (!configuration_find(&d->configuration, m->from))
		return;

	struct contact *contact = driver_contact_of(d, m->from);
	contact->has_no_earlier_lease = true;
	if (get_life(m->lease_return.stamp) == contact->life)
		contact->granted_ms = contact->others_granted_ms;

	driver_heard(d, m->from)->declines = true;
	driver_send(d, m->from, &reply);
}

/* ------------------------------------------------------------------ from one leader to the next */

static void receive_ended(struct driver *d, uint64_t id)
{
	if (id == LEASE_OF_REMOVED && d->removed_ms < d->led_since_ms)
		d->removed_ms = NEVER_MS;
	else if (configuration_find(&d->configuration, id))
		driver_contact_of(d, id)->has_no_earlier_lease = true;
}

void driver_list_ended_leases(struct driver *d, uint64_t led_term)
{
	struct ended_leases *ended = &d->ended_leases;
	bool has_committed = driver_term_of(d, d->guard.commit) == led_term;
	int64_t ended_ms = d->now.ms - driver_contact_over_ms(d);
	bool have_earlier_ended = has_committed && driver_contact_earlier_ms(d) <= ended_ms;

	*ended = (struct ended_leases){ .led_term = led_term };
	if (has_committed && d->removed_ms <= ended_ms)
		ended->ids[ended->count++] = LEASE_OF_REMOVED;

	for (size_t i = 0; i < d->configuration.count; i++) {
		const struct contact *contact = driver_contact_of(d, d->configuration.nodes[i].id);
		if (contact->granted_ms <= ended_ms &&
		    (have_earlier_ended || contact->has_no_earlier_lease))
			ended->ids[ended->count++] = contact->id;
	}
}

void driver_send_ended_leases(struct driver *d)
{
	struct message m = { .kind = MESSAGE_LEASE_ENDED, .term = d->raft.current_term };
	if (m.term != d->ended_leases.led_term + 1)
		return;

	for (size_t i = 0; i < d->ended_leases.count; i++) {
		m.lease_ended.id = d->ended_leases.ids[i];
		driver_send(d, d->leader, &m);
	}
}

void driver_lease_return_receive(struct driver *d, const struct message *m)
{
	if (m->term != d->raft.current_term)
		return;

	if (m->kind == MESSAGE_LEASE_RETURN && driver_leads(d))
		receive_return(d, m);
	else if (m->kind == MESSAGE_LEASE_ENDED && driver_leads(d))
		receive_ended(d, m->lease_ended.id);
	else if (m->kind == MESSAGE_LEASE_RETURN_RESULT &&
	         m->lease_return.stamp - d->lease.salt <= (uint64_t)d->now.ms)
		finish_return(d, ERR_OK, "");
}
