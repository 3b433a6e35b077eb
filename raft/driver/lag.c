/* Nodes that stay connected but fall behind, usually because their disks hang.
 *
 * An apply barrier waits for every node that may hold a lease. A grant to a node that applies
 * nothing is of no use to it, and would make each barrier wait for a whole lease. So the leader
 * grants nothing while a node is overdue with a committed entry. The barriers then wait once, for
 * the last lease. The leader may refuse any grant: the proof in contact.c concerns only those that
 * it makes.
 *
 * A node that is only a little late does not notice this, because its lease outlasts the delay,
 * and its report earns it the next grant.
 *
 * A leader whose own disk hangs applies nothing either. It hands leadership over. */
#include "common/base/log/log.h"
#include "raft/driver/driver_private.h"

/* A node is overdue after twice the time of its last step plus heartbeat_ms / SLACKS_PER_HEARTBEAT,
 * and at the latest after half a lease. */
#define SLACKS_PER_HEARTBEAT 4

/* ------------------------------------------------------------------ the other nodes */

void driver_lag_track(struct driver *d, struct contact *contact)
{
	if (contact->applied < contact->owed)
		return;

	if (contact->owed)
		contact->step_ms = d->now.ms - contact->owed_ms;
	contact->owed = contact->applied < d->guard.commit ? d->guard.commit : 0;
	contact->owed_ms = d->now.ms;

	/* The node was away, which says nothing about its next step. */
	if (!contact->owed && contact->step_ms >= driver_contact_ms(d))
		contact->step_ms = 0;
}

/* A node that needs longer than a lease for each step would never be in contact. So its progress
 * earns it no grant until a step is quick enough, or it has caught up. */
bool driver_lag_is_overdue(const struct driver *d, const struct contact *contact)
{
#ifdef PLANT_WAIT_FOR_HUNG /* a mistake for the simulator to find */
	return false;
#endif
	if (!contact->owed)
		return false;
	if (contact->step_ms >= driver_contact_ms(d))
		return true;

	int64_t limit_ms = 2 * contact->step_ms + d->config.heartbeat_ms / SLACKS_PER_HEARTBEAT;
	int64_t waited_ms = d->now.ms - contact->owed_ms;
	return waited_ms > limit_ms || waited_ms > driver_contact_ms(d) / 2;
}

/* ------------------------------------------------------------------ the leader itself */

/* True if the other voters are a majority without this node, and have stored an entry that it has
 * not. So a leader stays while all disks are slow, and while the cluster needs its disk. */
static bool is_outrun(const struct driver *d)
{
	size_t ahead = 0;
	for (size_t i = 0; i < d->configuration.count; i++) {
		const struct consensus_node *node = &d->configuration.nodes[i];
		raft_index match = 0;
		if (!node->voter || node->id == d->raft.id)
			continue;
		if (!raft_match_index(&d->raft, node->id, &match) && match > d->stored)
			ahead++;
	}

	return ahead > configuration_voters(&d->configuration) / 2;
}

static void watch_own_disk(struct driver *d)
{
	struct own_lag *lag = &d->own_lag;
	if (!is_outrun(d)) {
		lag->since_ms = 0;
		return;
	}
	if (!lag->since_ms || lag->stored != d->stored)
		*lag = (struct own_lag){ .since_ms = d->now.ms, .stored = d->stored };

	int64_t waited_ms = d->now.ms - lag->since_ms;
	if (waited_ms >= d->config.election_ms / 2 && driver_resign(d))
		log_warn("raft", "slow disk, handing leadership over node=%llu waited_ms=%lld",
		         d->raft.id, (long long)waited_ms);
}

void driver_lag_chores(struct driver *d)
{
	if (d->dead != ERR_OK || !driver_leads(d)) {
		d->own_lag.since_ms = 0;
		return;
	}

	for (size_t i = 0; i < d->configuration.count; i++)
		if (d->configuration.nodes[i].id != d->raft.id)
			driver_lag_track(d, driver_contact_of(d, d->configuration.nodes[i].id));
	watch_own_disk(d);
}
