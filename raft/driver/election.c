/* Early elections: a voter that has lost its leader (driver_lost) does not wait for the election
 * timeout.
 *
 * It only makes the engine's timer expire, so the pre-vote comes first. A voter that still has its
 * leader refuses the pre-vote (guard_vote_before), and so does the leader. A leader is therefore
 * replaced only if a majority has lost it, never because of one broken link. No lease ends early:
 * contact.c does not rely on the timing of elections.
 *
 * Voters stand one after another, so that the vote is seldom split. For one election timeout a
 * failed round is repeated; by then every voter has given up a dead leader by itself. After
 * that the engine's own timer is left. */
#include "common/base/log/log.h"
#include "raft/driver/driver_private.h"

#define FIRST_MS 3    /* for the other voters to lose the leader, too */
#define STAGGER_MS 20 /* between two voters */
#define RETRY_MS 50

/* A node goes last if it would rather not lead, or if its apply barriers would have to wait for the
 * lease of a removed node. The other voters do not know that, so its usual turn stays empty. In a
 * turn that two voters share, the vote would be split in every round. */
static int64_t count_voters_ahead(struct driver *d)
{
	bool goes_last = d->declines || d->removed_ms + driver_contact_over_ms(d) > d->now.ms;

	int64_t voters = 0, ahead = 0;
	for (size_t i = 0; i < d->configuration.count; i++) {
		const struct consensus_node *node = &d->configuration.nodes[i];
		if (!node->voter || node->id == d->raft.id || driver_heard(d, node->id)->gone_ms)
			continue;

		voters++;
		if (node->id < d->raft.id)
			ahead++;
	}

	return goes_last ? voters + 1 + ahead : ahead;
}

/* The leader of this term. Before its first message, that is the candidate for which this node has
 * just voted. */
static uint64_t find_awaited_leader(struct driver *d)
{
	if (d->guard.leader_seen_term == d->raft.current_term)
		return d->leader;
	if (d->raft.voted_for && driver_heard(d, d->raft.voted_for)->ms >= 0)
		return d->raft.voted_for;
	return 0;
}

enum err driver_lost(struct driver *d, struct moment now, uint64_t id)
{
	d->now = now;
	if (d->dead != ERR_OK || id != find_awaited_leader(d))
		return d->dead;
	if (d->guard.is_leader_lost && d->election.lost_term == d->raft.current_term)
		return ERR_OK;

	log_info("raft", "leader lost node=%llu leader=%llu term=%llu", d->raft.id,
	         (unsigned long long)id, d->raft.current_term);

	d->guard.is_leader_lost = true;
	d->election = (struct early_election){
		.is_on = true,
		.lost_term = d->raft.current_term,
		.next_ms = now.ms + FIRST_MS + count_voters_ahead(d) * STAGGER_MS,
		.until_ms = now.ms + d->config.election_ms,
	};

	driver_note_leader(d);
	return ERR_OK;
}

void driver_election_end(struct driver *d)
{
	d->guard.is_leader_lost = false;
	d->election.is_on = false;
}

static bool is_past_pre_vote(const struct driver *d)
{
	return d->raft.state == RAFT_CANDIDATE && !d->raft.candidate_state.in_pre_vote;
}

void driver_election_note_transfer(struct driver *d)
{
	if (is_past_pre_vote(d) && !d->election.is_on)
		d->election =
			(struct early_election){ .is_on = true,
			                         .round_ms = d->now.ms,
			                         .until_ms = d->now.ms + d->config.election_ms };
}

static void postpone_round(struct driver *d, int64_t ms)
{
	if (d->election.next_ms < d->now.ms + ms)
		d->election.next_ms = d->now.ms + ms;
}

/* A voter cannot stand while it writes the lost leader's last entries. All voters write the same
 * entries, so slow disks can release them together, after their turns have passed. The turns
 * therefore count from the end of the write; otherwise the vote would be split. */
void driver_election_note_write(struct driver *d)
{
	if (d->election.is_on)
		postpone_round(d, count_voters_ahead(d) * STAGGER_MS);
}

/* Reacts to this node's own replies to candidates. A candidate that got the vote repeats its rounds
 * itself. A candidate that got the pre-vote is given time to ask for the vote. A candidate that was
 * refused the vote may still win with the other votes, and a round in the next term would depose
 * it. */
void driver_election_note_reply(struct driver *d, const struct raft_update *update)
{
	if (!(update->flags & (RAFT_UPDATE_MESSAGES)))
		return;

	for (unsigned i = 0; i < update->messages.n; i++) {
		const struct raft_request_vote_result *reply =
			&update->messages.batch[i].request_vote_result;
		if (update->messages.batch[i].type != RAFT_REQUEST_VOTE_RESULT)
			continue;

		if (reply->vote_granted && !reply->pre_vote)
			d->election.is_on = false;
		else if (reply->vote_granted)
			postpone_round(d, RETRY_MS);
		else if (!reply->pre_vote && d->raft.state == RAFT_FOLLOWER)
			postpone_round(d, 2 * RETRY_MS);
	}
}

/* The vote may be split. The pause grows with the time that the round has taken: on slow disks or
 * lines the other votes are still to come. */
void driver_election_note_refusal(struct driver *d)
{
	struct early_election *election = &d->election;
	if (!election->is_on || !is_past_pre_vote(d) ||
	    election->refused_term == d->raft.current_term)
		return;

	int64_t round_ms = election->round_ms ? d->now.ms - election->round_ms : 0;
	election->refused_term = d->raft.current_term;
	election->next_ms = d->now.ms + STAGGER_MS +
	                    (count_voters_ahead(d) + 1) * (STAGGER_MS + round_ms);
}

/* The engine does not stand while entries are on their way to the disk, and would begin a whole new
 * timeout. A vote that no voter has refused is left to run, however slow it is. */
static bool is_ready_to_stand(const struct driver *d)
{
	if (!d->election.is_on || !driver_is_voter(d, d->raft.id) || !driver_may_stand(d) ||
	    d->lease.is_returned)
		return false;
	if (d->guard.installing || d->stored < memory_log_last(&d->log))
		return false;

	return !is_past_pre_vote(d) || d->election.refused_term == d->raft.current_term;
}

int64_t driver_election_timeout(const struct driver *d)
{
	return is_ready_to_stand(d) ? d->election.next_ms : INT64_MAX;
}

void driver_election_chores(struct driver *d)
{
	struct step step = { .event.type = RAFT_TIMEOUT };
	if (d->dead != ERR_OK || d->now.ms < driver_election_timeout(d))
		return;

	d->election.is_on = d->now.ms < d->election.until_ms;
	d->election.round_ms = d->now.ms;
	d->election.next_ms = d->now.ms + RETRY_MS;

	guard_expire_timer(&d->raft);
	driver_step(d, &step);
}
