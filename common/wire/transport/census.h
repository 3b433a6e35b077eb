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

/* The census (the check of which cluster the configured members belong to) first asks only a
 * majority of the members. If it has no result after this time, it also asks the others, which may
 * be nearer. */
#define CENSUS_WIDEN_MS 15

/* Once one member has replied, the census (the check of which cluster the configured members belong
 * to) waits this long for the others, plus twice the time that the first reply took. The wait
 * counts from that reply, or from when a member was last asked if that is later. */
#define CENSUS_GRACE_MS 250

/* The census (the check of which cluster the configured members belong to) waits this long for
 * missing replies, instead of CENSUS_GRACE_MS, while the replies name different clusters, and the
 * members that have not replied could decide the result. */
#define CENSUS_DISPUTE_MS 2000

/* One member's answer to the question which cluster it belongs to. */
struct census_vote {
	enum { CENSUS_UNASKED, CENSUS_PENDING, CENSUS_DONE } state;

	/* The id of the member's cluster. It is zero if the member has not replied, has failed, or
	 * belongs to a cluster that has no id yet. */
	struct id cluster;

	/* `era` is a number that grows with each restore or recovery of the member's cluster, and
	 * `index` is the member's log index. If two clusters are named by equally many members and
	 * have the same `era`, the higher `index` wins. */
	uint64_t era, index;
};

/* Extracts from `welcome` which cluster the member says it belongs to. `welcome` must be a reply
 * that accepts the client's Hello, the first request of a connection. */
struct census_vote census_read_vote(const Craton__Reply *welcome);

/* Returns the id of the cluster that the most members say they belong to, or zero if none of
 * `votes` names a cluster. In a tie, the cluster that is listed first wins, unless another has a
 * longer log and the same `era` (a number that grows with each restore or recovery). The reason is
 * that a cluster that was founded by mistake has almost no log. */
struct id census_find_winner(const struct census_vote *votes, size_t count);

/* The state of one census, in which a client asks the configured members which cluster they belong
 * to, and chooses the cluster that most of them name. The caller sets `count`, `asks_all`,
 * `begun_ms` and `deadline`, and sets the other fields to zero. */
struct census {
	/* The number of members, at most MEMBERS_MAX. */
	size_t count;

	/* If true, every member is asked which cluster it belongs to, so that all members of other
	 * clusters are found. Otherwise the asking ends as soon as it is certain which cluster most
	 * members name. */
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

/* The next thing that the caller must do for a census (the check of which cluster the configured
 * members belong to). */
struct census_step {
	enum {
		/* The caller calls census_note_asked, connects to `member` and sends Hello. */
		CENSUS_ASK,

		/* The caller waits until a connection has an event, or until the time `until`. */
		CENSUS_WAIT,

		/* The caller stops asking and waiting. census_find_winner then tells which cluster
		 * most members belong to. */
		CENSUS_END,
	} action;
	size_t member;
	deadline_ms until;
};

/* Returns the caller's next step at the time `now_ms`: ask a member, wait, or end the census (the
 * check of which cluster the configured members belong to). */
struct census_step census_next(const struct census *census, int64_t now_ms);

/* Records that the caller has begun to ask the member with the index `member` which cluster it
 * belongs to. */
void census_note_asked(struct census *census, size_t member, int64_t now_ms);

/* Records which cluster the member with the index `member` says it belongs to. `welcome` is its
 * reply to Hello (the first request of a connection), or NULL if the member has failed or has
 * refused the client. */
void census_note_reply(struct census *census, size_t member, const Craton__Reply *welcome,
                       int64_t now_ms);

/* Moves the time limits of the census by `delay_ms`. The wait for missing replies counts from
 * `asked_ms` afterwards. */
void census_postpone(struct census *census, int64_t delay_ms, int64_t asked_ms);
