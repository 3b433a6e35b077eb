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
		if (id_equal(&votes[i].cluster, cluster))
			same++;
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
		if (!id_equal(&vote->cluster, &winner)) {
			size_t same = count_votes(census->votes, census->count, &vote->cluster);
			if (same > tally.second)
				tally.second = same;
		}

		if (vote->state == CENSUS_PENDING)
			tally.pending++;
		if (vote->state == CENSUS_UNASKED) {
			if (!tally.unasked)
				tally.next = i;
			tally.unasked++;
		}
	}
	return tally;
}

static deadline_ms find_end(const struct census *census, bool is_disputed)
{
	if (!census->has_reply)
		return census->deadline;

	int64_t since_ms = census->replied_ms;
	if (census->asked_ms > since_ms)
		since_ms = census->asked_ms;

	int64_t grace_ms = is_disputed ? CENSUS_DISPUTE_MS : CENSUS_GRACE_MS;
	int64_t first_reply_ms = census->replied_ms - census->begun_ms;
	deadline_ms end = since_ms + grace_ms + 2 * first_reply_ms;
	return end < census->deadline ? end : census->deadline;
}

struct census_step census_next(const struct census *census, int64_t now_ms)
{
	struct census_tally tally = tally_votes(census);
	bool is_certain = tally.most > tally.second + tally.pending + tally.unasked;
	if ((is_certain && !census->asks_all) || now_ms >= census->deadline)
		return (struct census_step){ .action = CENSUS_END };

	/* More members must be asked if the winner stays uncertain even with all pending votes. */
	bool needs_more = tally.most + tally.pending <= tally.second + tally.unasked;
	deadline_ms widen_at = census->begun_ms + CENSUS_WIDEN_MS;
	deadline_ms end = find_end(census, tally.second && !is_certain);
	if (tally.unasked && (needs_more || census->asks_all || now_ms >= widen_at))
		return (struct census_step){ .action = CENSUS_ASK, .member = tally.next };
	if (!tally.pending || now_ms >= end)
		return (struct census_step){ .action = CENSUS_END };

	deadline_ms until = tally.unasked && widen_at < end ? widen_at : end;
	return (struct census_step){ .action = CENSUS_WAIT, .until = until };
}

void census_note_asked(struct census *census, size_t member, int64_t now_ms)
{
	census->votes[member].state = CENSUS_PENDING;
	census->asked_ms = now_ms;
}

void census_note_reply(struct census *census, size_t member, const Craton__Reply *welcome,
                       int64_t now_ms)
{
	if (!welcome) {
		census->votes[member] = (struct census_vote){ .state = CENSUS_DONE };
		return;
	}

	census->votes[member] = census_read_vote(welcome);
	if (!census->has_reply) {
		census->has_reply = true;
		census->replied_ms = now_ms;
	}
}

void census_postpone(struct census *census, int64_t delay_ms, int64_t asked_ms)
{
	census->begun_ms += delay_ms;
	census->asked_ms = asked_ms;
	census->replied_ms += delay_ms;
	if (census->deadline != DEADLINE_NEVER)
		census->deadline += delay_ms;
}
