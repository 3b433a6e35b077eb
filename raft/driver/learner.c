/* Learners that are slow, or far away. A change is done when every node with a lease has applied it
 * (apply_barrier.c), so one learner behind a long or thin line would slow down every change. The
 * leader therefore grants no lease to a learner that takes longer than the slowest voter, by more
 * than a bound, from when an entry is sent until the leader hears that it is applied. Such a
 * learner is not waited for. It is told that the leader has a majority, and asks the leader before
 * it answers an application (consensus_read_settled).
 *
 * Why an application that uses it still finds all that was settled before: so does the leader, as
 * long as it is in contact (contact.c), and else it asks the voters (read.c); and the learner
 * answers once it has applied as much as the leader had. Leases that it had before are waited for
 * until they end, as those of any node.
 *
 * A node answers a new leader's first word at once, and is timed by that before there are entries.
 */
#include "common/base/log/log.h"
#include "raft/driver/driver_private.h"

/* A late learner is slower than the slowest voter by more than this part of a heartbeat. */
#define BOUNDS_PER_HEARTBEAT 4
#define SMOOTHING 8 /* so that a single slow disk write does not make a learner late */
/* A late learner gets no lease for this many contact_ms. The pause doubles if it is soon late
 * again. */
#define PAUSE_CONTACTS 10
#define DOUBLINGS_MAX 5

void driver_timing_begin(struct driver *d, struct contact *contact, uint64_t index)
{
	if (contact->timed)
		return;

	contact->timed = index;
	contact->timed_ms = d->now.ms;
}

/* A sample of contact_ms or more is ignored: the node was away, which says nothing about its
 * distance. */
static void add_sample(const struct driver *d, struct contact *contact, int64_t took_ms)
{
	if (took_ms >= driver_contact_ms(d))
		return;

	if (contact->was_timed)
		contact->smoothed_ms = contact->smoothed_ms + took_ms -
		                       contact->smoothed_ms / SMOOTHING;
	else
		contact->smoothed_ms = took_ms * SMOOTHING;
	contact->was_timed = true;
}

void driver_timing_end(struct driver *d, struct contact *contact, uint64_t heard)
{
	if (contact->timed && contact->applied >= contact->timed) {
		add_sample(d, contact, d->now.ms - contact->timed_ms);
		contact->timed = 0;
	} else if (!contact->was_timed && heard && heard <= (uint64_t)d->now.ms) {
		add_sample(d, contact, d->now.ms - (int64_t)heard);
	}
}

/* A witness sets no bound, because changes of objects do not wait for it. */
static int64_t slowest_voter_ms(struct driver *d)
{
	int64_t slowest_ms = 0;
	for (size_t i = 0; i < d->configuration.count; i++) {
		const struct consensus_node *node = &d->configuration.nodes[i];
		const struct contact *contact = driver_contact_of(d, node->id);
		if (node->voter && !driver_is_witness(d, node->id) &&
		    contact->smoothed_ms / SMOOTHING > slowest_ms)
			slowest_ms = contact->smoothed_ms / SMOOTHING;
	}
	return slowest_ms;
}

static bool is_late(struct driver *d, const struct contact *contact)
{
	int64_t bound_ms = d->config.heartbeat_ms / BOUNDS_PER_HEARTBEAT;
	int64_t voter_ms = slowest_voter_ms(d);
	int64_t waiting_ms = contact->timed ? d->now.ms - contact->timed_ms : 0;

	return contact->smoothed_ms / SMOOTHING > voter_ms + bound_ms ||
	       waiting_ms > voter_ms + SMOOTHING * bound_ms;
}

void driver_learner_judge(struct driver *d, struct contact *contact)
{
	int64_t pause_ms = PAUSE_CONTACTS * driver_contact_ms(d);
	if (driver_is_voter(d, contact->id) || d->now.ms < contact->late_until_ms ||
	    !is_late(d, contact))
		return;

	bool again = contact->late_until_ms && d->now.ms - contact->late_until_ms < pause_ms;
	if (!again)
		contact->doublings = 0;
	else if (contact->doublings < DOUBLINGS_MAX)
		contact->doublings++;
	else
		contact->doublings = DOUBLINGS_MAX;
	contact->late_until_ms = d->now.ms + (pause_ms << contact->doublings);

	log_info("raft", "slow learner not awaited node=%llu takes_ms=%lld voters_ms=%lld",
	         (unsigned long long)contact->id, (long long)contact->smoothed_ms / SMOOTHING,
	         (long long)slowest_voter_ms(d));
}

bool driver_waits_for(const struct driver *d, const struct contact *contact)
{
#ifdef PLANT_WAIT_FOR_FAR /* a mistake for the simulator to find */
	return true;
#endif
	if (driver_is_voter(d, contact->id))
		return true;
	return contact->was_timed && d->now.ms >= contact->late_until_ms;
}
