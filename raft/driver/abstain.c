/* A node whose state folder is not the one it last ran with has forgotten promises: votes, and
 * entries that it said it had. It must not vote, or an acknowledged entry may be lost. Of three
 * nodes a, b, c, entry e is committed by b and c; c gets an older copy of its folder back; b is
 * down; a and c elect a, which lacks e. So the node *abstains*: it neither votes nor stands for
 * election, and nothing that it says counts towards a majority, until it has what it needs to keep
 * every promise it may have made.
 *
 * When is that? Let F be a term that is higher than any in which the node took part before (it
 * voted, or acknowledged entries).
 *
 * 1. A leader of a term above F was elected without this node: by a majority of all voters, none of
 *    them abstaining. Of 2f + 1 voters that is f + 1 of the 2f others.
 * 2. An entry that was committed with this node's help is on f others, at least. f + 1 and f of 2f
 *    others have one in common (for three nodes: both others voted, one of them has the entry; for
 *    five: three of four voted, two have it). That one voted for the leader, so the leader's log
 *    has the entry: Raft's own argument (dissertation 3.6.3), with one voter less. With k nodes
 *    abstaining at once it is f + 1 and f + 1 - k of 2f + 1 - k, which have one in common, too.
 * 3. So once this node's log holds, durably, an entry of such a term, it holds all that it ever
 *    helped to commit: logs with the same entry are the same up to there. And it has never voted in
 *    a term above F, so it can't vote twice. It is a voter like any other. From the leader's first
 *    message on it may acknowledge entries: they are of a term in which it has forgotten nothing.
 *
 * What is F? The time in milliseconds since 1970: elections take longer than a millisecond each, so
 * terms are below it, also where this node or another has raised them like this before. What a
 * leader says can't tell: it may be a former one that was held up, and knows no later term. Only
 * where the clock is behind the terms that this node knows does it take the highest of them +
 * TERMS_SKIPPED.
 *
 * To get a leader of a term above F, the node answers all others with a term above F. They step
 * down, as Raft has it for a higher term, and the others hold another election. Leaders of lower
 * terms must go in any case: they believe that this node has entries that it had before, and would
 * neither send them nor stop counting on them.
 *
 * What if a majority has forgotten, as after several nodes were moved or put back from copies? Then
 * those that remember can't elect a leader, and waiting brings nothing more once all voters are
 * there: what none of them has is lost. Those that abstain tell each other how far their logs go
 * (MESSAGE_ABSTAINS), those that remember say so when they stand for election. Then they vote, but
 * only for a log that goes as far as any voter's: so whatever is left of what was acknowledged last
 * is kept. */
#include "common/base/log/log.h"
#include "raft/driver/driver_private.h"

/* A node without a leader stands for election at least once in this many election timeouts. */
#define STANDING_ELECTIONS 4

void driver_abstain_start(struct driver *d, bool has_forgotten)
{
	d->abstention = (struct abstention){ .is_on = has_forgotten,
		                             .forgotten_since_ms = d->now.ms };
}

bool driver_abstains(const struct driver *d)
{
	return d->abstention.is_on;
}

static bool is_longer(uint64_t index, uint64_t term, uint64_t than_index, uint64_t than_term)
{
	return term > than_term || (term == than_term && index > than_index);
}

/* True if no voter has reported a log that goes further than `index` and `term`. */
static bool is_longest(const struct driver *d, uint64_t index, uint64_t term)
{
	for (size_t i = 0; i < d->heard_count; i++) {
		const struct heard *heard = &d->heard[i];
		if (driver_is_voter(d, heard->id) &&
		    is_longer(heard->last_index, heard->last_term, index, term))
			return false;
	}
	return true;
}

bool driver_may_stand(const struct driver *d)
{
#ifdef PLANT_FORGET_AND_VOTE /* a mistake for the simulator to find */
	return true;
#endif
	uint64_t last = memory_log_last(&d->log);
	return !d->abstention.is_on || (d->abstention.has_majority_forgotten &&
	                                is_longest(d, last, driver_term_of(d, last)));
}

static void refuse_leader(struct driver *d, const struct message *m)
{
	struct message reply = { .kind = MESSAGE_APPEND_RESULT };
	struct abstention *abstention = &d->abstention;
	if (!abstention->term) {
		uint64_t known = m->term > d->raft.current_term ? m->term : d->raft.current_term;
		uint64_t now = d->now.wall_ms > 0 ? (uint64_t)d->now.wall_ms : 0;
		abstention->term = now > known ? now : known + TERMS_SKIPPED;
		log_info("raft",
		         "election requested to resume voting node=%llu leader=%llu term=%llu",
		         d->raft.id, (unsigned long long)m->from, (unsigned long long)m->term);
	}

	reply.term = abstention->term + 1; /* a leader of exactly that term must step down too */
	reply.append_result.features = 1;
	driver_send(d, m->from, &reply);
}

static void note_log(struct driver *d, uint64_t id, uint64_t index, uint64_t term)
{
	struct heard *heard = driver_heard(d, id);
	heard->log_told_ms = d->now.ms;
	heard->last_index = index;
	heard->last_term = term;
}

bool driver_abstain_receive(struct driver *d, const struct message *m)
{
	if (m->kind == MESSAGE_ABSTAINS) {
		driver_heard(d, m->from)->abstained_ms = d->now.ms;
		note_log(d, m->from, m->abstains.last_index, m->abstains.last_term);
		return true;
	}

#ifdef PLANT_FORGET_AND_VOTE
	return false;
#endif
	struct abstention *abstention = &d->abstention;
	if (!abstention->is_on)
		return false;

	if (m->kind == MESSAGE_VOTE)
		note_log(d, m->from, m->vote.last_index, m->vote.last_term);
	if (abstention->has_majority_forgotten)
		return m->kind == MESSAGE_VOTE &&
		       !is_longest(d, m->vote.last_index, m->vote.last_term);

	if (m->kind == MESSAGE_VOTE || m->kind == MESSAGE_TIMEOUT_NOW)
		return true;
	if (abstention->term && m->term > abstention->term)
		return false;
	if (m->kind == MESSAGE_APPEND || m->kind == MESSAGE_INSTALL)
		refuse_leader(d, m);
	return true;
}

/* This can be known only while all voters report their logs. A voter that abstains does so in
 * MESSAGE_ABSTAINS. Any other voter without a leader does so whenever it stands for election. */
static bool has_majority_forgotten(struct driver *d, uint64_t *term)
{
	size_t remember = 0;
	*term = d->raft.current_term;

	for (size_t i = 0; i < d->configuration.count; i++) {
		const struct consensus_node *node = &d->configuration.nodes[i];
		const struct heard *heard = driver_heard(d, node->id);
		if (!node->voter || node->id == d->raft.id)
			continue;
		if (!heard->log_told_ms ||
		    d->now.ms - heard->log_told_ms > STANDING_ELECTIONS * d->config.election_ms)
			return false;

		if (!heard->abstained_ms || d->now.ms - heard->abstained_ms > d->config.election_ms)
			remember++;
		if (heard->last_term > *term)
			*term = heard->last_term;
	}

	return remember <= configuration_voters(&d->configuration) / 2;
}

/* A node's report that it abstains counts for one election timeout. The majority must therefore
 * last for two, to prove that the nodes abstained at the same time and not one after another. */
static void look_for_majority(struct driver *d)
{
	uint64_t term;
	struct abstention *abstention = &d->abstention;
	if (abstention->has_majority_forgotten)
		return;

	if (!has_majority_forgotten(d, &term)) {
		abstention->forgotten_since_ms = d->now.ms;
		return;
	}
	if (d->now.ms - abstention->forgotten_since_ms <= 2 * d->config.election_ms)
		return;

	abstention->has_majority_forgotten = true;
	abstention->term = term;
	log_warn("raft", "most state folders were replaced node=%llu last_index=%llu", d->raft.id,
	         (unsigned long long)memory_log_last(&d->log));
}

/* The reports go on after a majority is known to have forgotten: others may not know yet. */
static void tell_others(struct driver *d)
{
	struct message m = { .kind = MESSAGE_ABSTAINS, .term = d->raft.current_term };
	m.abstains.last_index = memory_log_last(&d->log);
	m.abstains.last_term = driver_term_of(d, m.abstains.last_index);

	d->abstention.next_ms = d->now.ms + d->config.heartbeat_ms;
	for (size_t i = 0; i < d->configuration.count; i++)
		if (d->configuration.nodes[i].id != d->raft.id)
			driver_send(d, d->configuration.nodes[i].id, &m);
}

void driver_abstain_chores(struct driver *d)
{
	struct abstention *abstention = &d->abstention;
	if (d->dead != ERR_OK || !abstention->is_on)
		return;

	if (abstention->term && !d->guard.installing &&
	    driver_term_of(d, d->stored) > abstention->term) {
		abstention->is_on = false;
		log_info("raft", "voting resumed node=%llu term=%llu index=%llu", d->raft.id,
		         d->raft.current_term, (unsigned long long)d->stored);
		return;
	}

	look_for_majority(d);
	if (d->now.ms >= abstention->next_ms)
		tell_others(d);
}

int64_t driver_abstain_timeout(const struct driver *d)
{
	return d->abstention.is_on ? d->abstention.next_ms : INT64_MAX;
}
