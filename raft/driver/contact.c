/* Leases, as the leader grants them. A node with a lease is in contact: it has applied every index
 * whose apply barrier is complete.
 *
 * Every heartbeat a node sends the leader its clock as a stamp. The leader replies with the stamp,
 * its commit index, and the age of its knowledge that a majority was in its term. The lease lasts
 * for contact_ms from the stamp on, less that age, and begins when the node has applied that commit
 * index. A leader grants the same to itself. It learns of its majority from the same messages: a
 * voter echoes the leader's clock from the last reply, so it was still in that term at that moment
 * or later.
 *
 * An apply barrier (apply_barrier.c) is complete when each node has reported the index as applied,
 * or when contact_ms and a margin have passed since the last grant that did not include the index,
 * and since this leader began to lead. That is enough:
 *
 * - Grants of this leader. Those made since the index was committed carry a commit index at or
 *   above it. Those made before end contact_ms after a stamp that was older than the grant.
 * - Grants of leaders of earlier terms, also to themselves. A grant ends contact_ms after a moment
 *   at which a majority was still in the granting leader's term. One voter of that majority voted
 *   for this leader later, since a vote moves it to this term for good; and this leadership began
 *   later still. The argument relies neither on pre-vote nor on a leader that steps down in time,
 *   and not on when the election took place. An early election (election.c) or a transfer only
 *   means that more of the wait is left. Delayed messages and closed connections play no part.
 *   After an election timeout the wait is usually over already. Each node tells a new leader for
 *   how long it has had no reply from another one, and in this term it will take none. Once a
 *   majority has told that, one of them was in the other majority too, so the latest of their times
 *   is a bound. If the two majorities are of configurations more than one change apart, one in
 *   between was committed in a later term than the other leader's, before the present one was made.
 *   So the time at which this node learned of the present one is a bound.
 * - Grants of leaders of later terms. They have the index in their logs, and grant nothing before a
 *   later entry of their own term is committed.
 * - A node that has reported the index and restarts with less has no lease: stamps count within one
 *   life. It takes grants only from the leader of its own term, and the term is on its disk.
 * - Only members of a committed configuration get grants, so every later leader knows of them. A
 *   node gets none once its removal is in the leader's log. Every other leader learns of the
 *   removal later, so contact_ms and a margin after that is late enough.
 *
 * A lease ends sooner only if its holder returns it (lease_return.c). A slow learner (learner.c)
 * and a node that is overdue with a committed entry (lag.c) get no further grants.
 *
 * A clock is only compared with itself. The margin is for the clocks' rates: if they are within 4 %
 * of the true one (0.9 / 1.1 of each other), a lease has ended everywhere before the leader takes
 * it for ended. */
#include "raft/driver/driver_private.h"
#include <stdlib.h>

int64_t driver_contact_ms(const struct driver *d)
{
	return d->config.contact_ms > 0 ? d->config.contact_ms : d->config.election_ms;
}

int64_t driver_contact_over_ms(const struct driver *d)
{
	/* clocks are read in whole milliseconds */
	return driver_contact_ms(d) + driver_contact_ms(d) / 10 + 2;
}

struct contact *driver_contact_of(struct driver *d, uint64_t id)
{
	struct contact *free_one = NULL;
	for (size_t i = 0; i < NODES_MAX; i++) {
		struct contact *contact = &d->contacts[i];
		if (contact->id == id)
			return contact;
		if (!free_one &&
		    (!contact->id || !configuration_find(&d->configuration, contact->id)))
			free_one = contact;
	}

	/* A free entry exists: a configuration has at most NODES_MAX nodes, and callers pass only
	 * their ids. */
	*free_one = (struct contact){ .id = id,
		                      .heard_ms = -1,
		                      .granted_ms = NEVER_MS,
		                      .others_granted_ms = NEVER_MS,
		                      .parted_ms = INT64_MAX };
	return free_one;
}

static int later_first(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	if (x < y)
		return 1;
	return x > y ? -1 : 0;
}

static int earlier_first(const void *a, const void *b)
{
	return -later_first(a, b);
}

int64_t driver_contact_earlier_ms(struct driver *d)
{
	int64_t parted[NODES_MAX];
	size_t voters = 0;
	for (size_t i = 0; i < d->configuration.count; i++)
		if (d->configuration.nodes[i].voter)
			parted[voters++] =
				driver_contact_of(d, d->configuration.nodes[i].id)->parted_ms;
	if (!voters)
		return d->led_since_ms;

	qsort(parted, voters, sizeof parted[0], earlier_first);
/* a mistake for the simulator to find: one node's word is taken for all */
#ifdef PLANT_PARTED_ALONE
	return parted[0];
#endif

	int64_t bound = parted[voters / 2];
	if (bound < d->configured_ms)
		bound = d->configured_ms;
	return bound < d->led_since_ms ? bound : d->led_since_ms;
}

void driver_contact_parted(struct driver *d, const struct message *m)
{
	if (!driver_leads(d) || m->term != d->raft.current_term ||
	    !configuration_find(&d->configuration, m->from))
		return;

	struct contact *contact = driver_contact_of(d, m->from);
	int64_t parted_ms = 0;
	if (m->parted.since_ms < (uint64_t)d->now.ms)
		parted_ms = d->now.ms - (int64_t)m->parted.since_ms;

	if (parted_ms < contact->parted_ms)
		contact->parted_ms = parted_ms;
}

/* Returns a time at or after which a majority was in this leader's term, or -1 if there is none. */
static int64_t majority_ms(struct driver *d)
{
	int64_t heard[NODES_MAX];
	size_t voters = 0;
	for (size_t i = 0; i < d->configuration.count; i++) {
		const struct consensus_node *node = &d->configuration.nodes[i];
		if (!node->voter)
			continue;

		if (node->id == d->raft.id)
			heard[voters] = d->now.ms;
		else
			heard[voters] = driver_contact_of(d, node->id)->heard_ms;
		voters++;
	}

#ifdef PLANT_CONTACT_ALONE /* a mistake for the simulator to find */
	return d->now.ms;
#endif
	if (!voters)
		return -1;

	qsort(heard, voters, sizeof heard[0], later_first);
	return heard[voters / 2];
}

/* Only the committed configuration counts. An uncommitted one may be discarded, and the next leader
 * would then never learn of the node. */
static bool is_committed_member(const struct driver *d, uint64_t id)
{
	const struct raft_configuration *committed = &d->raft.configuration;
	if (d->raft.configuration_uncommitted_index)
		committed = &d->raft.configuration_committed;

	for (unsigned i = 0; i < committed->n; i++)
		if (committed->servers[i].id == id)
			return true;
	return false;
}

/* Whether the leader may grant the node a lease. *from_ms is the time from which the lease counts.
 * Until an entry of its own term is committed, a leader does not know all that was committed. */
static bool may_grant(struct driver *d, uint64_t id, int64_t *from_ms)
{
	*from_ms = majority_ms(d);
	return is_committed_member(d, id) && *from_ms >= 0 && driver_own_term_committed(d) &&
	       d->now.ms - *from_ms < driver_contact_ms(d);
}

static void reply_to_contact(struct driver *d, struct contact *contact, uint64_t stamp)
{
	driver_learner_judge(d, contact);

	struct message m = { .kind = MESSAGE_CONTACT_RESULT, .term = d->raft.current_term };
	int64_t from_ms;
	m.contact_result.stamp = stamp;
	m.contact_result.at = (uint64_t)d->now.ms;
	m.contact_result.commit = d->guard.commit;

	bool has_majority = may_grant(d, contact->id, &from_ms);
	if (has_majority && !driver_waits_for(d, contact)) {
		m.contact_result.age_ms = CONTACT_AGE_ASK;
	} else if (has_majority && driver_lag_is_overdue(d, contact)) {
		m.contact_result.age_ms = CONTACT_AGE_BEHIND;
	} else if (has_majority) {
		m.contact_result.granted = true;
		m.contact_result.age_ms = (uint64_t)(d->now.ms - from_ms);
		d->lease.followed_ms = d->now.ms;
		driver_note_grant(d, contact, stamp);
	}

	driver_send(d, contact->id, &m);
}

/* A node that sends a message of this term is alive, even if its replies to the engine are delayed
 * by log entries in the connection. So the engine gets a reply that repeats the node's known match
 * index. A leader that hears from a majority does not step down. */
static void node_lives(struct driver *d, uint64_t id)
{
	raft_index match = 0;
	struct message m = { .kind = MESSAGE_APPEND_RESULT,
		             .from = id,
		             .term = d->raft.current_term };
	if (raft_match_index(&d->raft, id, &match))
		return;

	m.append_result.last_index = match;
	m.append_result.features = 1;
	driver_step_message(d, &m);
}

/* A node reports each batch that it applies. Renewing its lease as often would cost a message each
 * time, and gain nothing. */
static bool was_just_granted(const struct driver *d, const struct contact *contact)
{
	int64_t spare_ms = driver_contact_ms(d) - 2 * d->config.heartbeat_ms;
	if (spare_ms > d->config.heartbeat_ms)
		spare_ms = d->config.heartbeat_ms;
	return d->now.ms - contact->granted_ms < spare_ms / 4;
}

void driver_contact_asked(struct driver *d, const struct message *m)
{
	if (!driver_leads(d) || m->term != d->raft.current_term ||
	    !configuration_find(&d->configuration, m->from))
		return;

	struct contact *contact = driver_contact_of(d, m->from);
	if (m->contact.heard && m->contact.heard <= (uint64_t)d->now.ms &&
	    (int64_t)m->contact.heard > contact->heard_ms)
		contact->heard_ms = (int64_t)m->contact.heard;

	bool is_report = m->contact.applied > contact->applied;
	if (is_report)
		contact->applied = m->contact.applied;
	driver_timing_end(d, contact, m->contact.heard);
	driver_lag_track(d, contact);

	struct heard *peer = driver_heard(d, m->from);
	peer->declines = m->contact.declines;
	/* The node has heard this leader since it was lost, so a connection exists, even if none
	 * was reported. */
	if (contact->heard_ms > peer->gone_ms)
		peer->gone_ms = 0;

	if (!is_report || !was_just_granted(d, contact))
		reply_to_contact(d, contact, m->contact.stamp);
	node_lives(d, m->from);
}

/* The leader grants itself a lease by the same rules as any other node. */
void driver_grant_self(struct driver *d)
{
	int64_t from_ms;
	struct contact *contact = driver_contact_of(d, d->raft.id);
	contact->applied = driver_applied(d);

	if (!may_grant(d, d->raft.id, &from_ms))
		return;
	if (from_ms <= contact->heard_ms)
		return;

	contact->heard_ms = from_ms;
	contact->granted_ms = d->lease.followed_ms = d->now.ms;
	driver_granted(d, from_ms, d->guard.commit);
}

/* Forgets the contacts, because they belong to an earlier term. */
void driver_contact_led(struct driver *d)
{
	for (size_t i = 0; i < NODES_MAX; i++)
		d->contacts[i] = (struct contact){ .id = 0 };

	d->led_since_ms = d->now.ms;
	if (driver_leads(d))
		driver_contact_of(d, d->raft.id)->parted_ms = d->lease.followed_ms;
}

static bool lacks_any_of(const struct configuration *next, const struct configuration *before)
{
	for (size_t i = 0; i < before->count; i++)
		if (!configuration_find(next, before->nodes[i].id))
			return true;
	return false;
}

/* At the start, which nodes were removed before is not known. */
void driver_contact_configured(struct driver *d, const struct configuration *next)
{
	if (d->raft.configuration_committed_index <= 1 &&
	    d->raft.configuration_uncommitted_index <= 1)
		return;

	d->configured_ms = d->now.ms;
	if (!d->configuration.count || lacks_any_of(next, &d->configuration))
		d->removed_ms = d->now.ms;
}
