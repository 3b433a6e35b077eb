#include "common/wire/transport/census.h"

struct census_vote census_read_vote(const Craton__Reply *welcome)
{
	struct census_vote vote = { .state = CENSUS_DONE,
		                    .era = welcome->hello->era,
		                    .index = welcome->index };
	if (!id_from_bytes(&vote.cluster, welcome->hello->cluster.data,
	                   welcome->hello->cluster.len))
		vote.cluster = (struct id){ { 0 } };
	return vote;
}

static size_t count_votes(const struct census_vote *votes, size_t count, const struct id *cluster)
{
	size_t same = 0;
	for (size_t i = 0; i < count && !id_is_zero(cluster); i++)
		same += id_equal(&votes[i].cluster, cluster);
	return same;
}

struct id census_find_winner(const struct census_vote *votes, size_t count)
{
	struct census_vote best = { .state = CENSUS_DONE };
	size_t most = 0;
	for (size_t i = 0; i < count; i++) {
		size_t same = count_votes(votes, count, &votes[i].cluster);
		bool is_longer = votes[i].era == best.era && votes[i].index > best.index;
		if (same > most || (same && same == most && is_longer)) {
			most = same;
			best = votes[i];
		}
	}
	return best.cluster;
}

struct census_tally {
	size_t most, second; /* votes of the winner so far, and of the next cluster */
	size_t pending, unasked;
	size_t next; /* the first member that is not asked */
};

static struct census_tally tally_votes(const struct census *census)
{
	struct id winner = census_find_winner(census->votes, census->count);
	struct census_tally tally = { .most = count_votes(census->votes, census->count, &winner) };
	for (size_t i = 0; i < census->count; i++) {
		const struct census_vote *vote = &census->votes[i];
		size_t same = id_equal(&vote->cluster, &winner)
		                      ? 0
		                      : count_votes(census->votes, census->count, &vote->cluster);
		tally.second = same > tally.second ? same : tally.second;
		tally.pending += vote->state == CENSUS_PENDING;
		if (vote->state == CENSUS_UNASKED && !tally.unasked++)
			tally.next = i;
	}
	return tally;
}

static deadline_ms find_end(const struct census *census, bool is_disputed)
{
	if (!census->has_reply)
		return census->deadline;
	int64_t since_ms = census->asked_ms > census->replied_ms ? census->asked_ms
	                                                         : census->replied_ms;
	deadline_ms end = since_ms + (is_disputed ? CENSUS_DISPUTE_MS : CENSUS_GRACE_MS) +
	                  2 * (census->replied_ms - census->begun_ms);
	return end < census->deadline ? end : census->deadline;
}

struct census_step census_next(const struct census *census, int64_t now_ms)
{
	struct census_tally tally = tally_votes(census);
	bool is_certain = tally.most > tally.second + tally.pending + tally.unasked;
	if ((is_certain && !census->asks_all) || now_ms >= census->deadline)
		return (struct census_step){ .action = CENSUS_END };
	bool needs_more = tally.most + tally.pending <= tally.second + tally.unasked;
	deadline_ms widen_at = census->begun_ms + CENSUS_WIDEN_MS,
		    end = find_end(census, tally.second && !is_certain);
	if (tally.unasked && (needs_more || census->asks_all || now_ms >= widen_at))
		return (struct census_step){ .action = CENSUS_ASK, .member = tally.next };
	if (!tally.pending || now_ms >= end)
		return (struct census_step){ .action = CENSUS_END };
	return (struct census_step){ .action = CENSUS_WAIT,
		                     .until = tally.unasked && widen_at < end ? widen_at : end };
}

void census_note_asked(struct census *census, size_t member, int64_t now_ms)
{
	census->votes[member].state = CENSUS_PENDING;
	census->asked_ms = now_ms;
}

void census_note_reply(struct census *census, size_t member, const Craton__Reply *welcome,
                       int64_t now_ms)
{
	census->votes[member] = welcome ? census_read_vote(welcome)
	                                : (struct census_vote){ .state = CENSUS_DONE };
	if (welcome && !census->has_reply) {
		census->has_reply = true;
		census->replied_ms = now_ms;
	}
}
