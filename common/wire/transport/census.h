/* The census: which cluster do the members of a craton.conf belong to? Each tells its cluster in
 * the reply to Hello, and the cluster with the most members wins. The library and `craton` use the
 * same rule.
 *
 * Pure: the caller makes the connections, and passes the time. */
#pragma once
#include "common/base/clock.h"
#include "common/base/id.h"
#include "common/wire/client_config.h"
#include "common/messages/craton.pb-c.h"

/* for the first majority of the members, before the others are asked too: these may be nearer */
#define CENSUS_WIDEN_MS 15
/* for silent members after the first reply, plus twice the time that this reply took */
#define CENSUS_GRACE_MS 250
/* in place of that, while members disagree and the silent ones would decide */
#define CENSUS_DISPUTE_MS 2000

struct census_vote {
	enum { CENSUS_UNASKED, CENSUS_PENDING, CENSUS_DONE } state;
	struct id cluster; /* zero: the member has failed, or its cluster has no id yet */
	uint64_t era, index;
};

/* The vote in an accepted reply to Hello. */
struct census_vote census_read_vote(const Craton__Reply *welcome);
/* The cluster with the most votes; zero if there is no vote. In a tie the first listed wins, unless
 * another of the same era has a longer log: a cluster that was founded by mistake has next to
 * none. */
struct id census_find_winner(const struct census_vote *votes, size_t count);

/* The caller sets the first four fields, and zeroes the rest. */
struct census {
	size_t count;
	/* so that every foreign member is found; else the census ends as soon as the result is
	 * certain */
	bool asks_all;
	int64_t begun_ms;
	deadline_ms deadline;
	bool has_reply;
	int64_t replied_ms; /* time of the first reply */
	int64_t asked_ms;   /* time at which the last member was asked */
	struct census_vote votes[MEMBERS_MAX];
};

struct census_step {
	enum {
		CENSUS_ASK,  /* census_note_asked, and connect to `member` */
		CENSUS_WAIT, /* until a connection has an event, or `until` */
		CENSUS_END,
	} action;
	size_t member;
	deadline_ms until;
};

struct census_step census_next(const struct census *census, int64_t now_ms);
void census_note_asked(struct census *census, size_t member, int64_t now_ms);
/* `welcome`: the accepted reply to Hello; NULL: the member has failed or refused. */
void census_note_reply(struct census *census, size_t member, const Craton__Reply *welcome,
                       int64_t now_ms);
