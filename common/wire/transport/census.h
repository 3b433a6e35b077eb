/* The census finds out to which cluster the members in a craton.conf belong, in case an address
 * leads to a node of a foreign cluster. Each member names its cluster in its reply to Hello, which
 * counts as a vote. The cluster with the most votes wins. The library and `craton` use the same
 * rule.
 *
 * These functions do no I/O and read no clock. The caller makes the connections and passes the
 * time. */
#pragma once
#include "common/base/clock.h"
#include "common/base/id.h"
#include "common/wire/client_config.h"
#include "common/messages/craton.pb-c.h"

/* The census first asks only a majority of the members. If it has no result after this time, it
 * also asks the others, which may be nearer. */
#define CENSUS_WIDEN_MS 15

/* After the first reply, the census waits this long for the other members, plus twice the time that
 * the first reply took. */
#define CENSUS_GRACE_MS 250

/* The census waits this long for missing replies, instead of CENSUS_GRACE_MS, while the replies
 * name different clusters, and the members that have not replied could decide the result. */
#define CENSUS_DISPUTE_MS 2000

/* One member's answer to the question which cluster it belongs to. */
struct census_vote {
	enum { CENSUS_UNASKED, CENSUS_PENDING, CENSUS_DONE } state;

	/* The id of the member's cluster. It is zero if the member has not replied, has failed, or
	 * belongs to a cluster that has no id yet. */
	struct id cluster;

	/* The member's era (the cluster's life since its last restore or recovery) and its log
	 * index. They break a tie between clusters. */
	uint64_t era, index;
};

/* Returns the vote in `welcome`, which must be a reply to Hello that accepts the client. */
struct census_vote census_read_vote(const Craton__Reply *welcome);

/* Returns the id of the cluster with the most votes, or zero if no vote names a cluster. In a tie,
 * the cluster that is listed first wins, unless another cluster in the same era has a longer log.
 * The reason is that a cluster that was founded by mistake has almost no log. */
struct id census_find_winner(const struct census_vote *votes, size_t count);

/* The state of one census. The caller sets `count`, `asks_all`, `begun_ms` and `deadline`, and sets
 * the other fields to zero. */
struct census {
	/* The number of members, at most MEMBERS_MAX. */
	size_t count;

	/* If true, the census asks every member, so that all members of foreign clusters are found.
	 * Otherwise it ends as soon as the winner is certain. */
	bool asks_all;

	int64_t begun_ms;
	deadline_ms deadline;
	bool has_reply;

	/* The time at which the first reply arrived. It is valid only if `has_reply` is true. */
	int64_t replied_ms;

	/* The time at which a member was last asked. */
	int64_t asked_ms;

	struct census_vote votes[MEMBERS_MAX];
};

/* The next thing that the caller must do for a census. */
struct census_step {
	enum {
		/* The caller calls census_note_asked, connects to `member` and sends Hello. */
		CENSUS_ASK,

		/* The caller waits until a connection has an event, or until the time `until`. */
		CENSUS_WAIT,

		/* The census is over, and census_find_winner gives its result. */
		CENSUS_END,
	} action;
	size_t member;
	deadline_ms until;
};

/* Returns the caller's next step at the time `now_ms`: ask a member, wait, or end the census. */
struct census_step census_next(const struct census *census, int64_t now_ms);

/* Records that the caller has begun to ask the member with the index `member`. */
void census_note_asked(struct census *census, size_t member, int64_t now_ms);

/* Records the outcome for the member with the index `member`. `welcome` is its reply to Hello, or
 * NULL if the member has failed or has refused the client. */
void census_note_reply(struct census *census, size_t member, const Craton__Reply *welcome,
                       int64_t now_ms);
