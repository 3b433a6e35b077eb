/* Balances the requests that use resident keys (docs/resident.md) over their holders.
 *
 * Such a key may be in a member's second token, which can be a thousand times slower than its own
 * token, and can hang alone. So these requests are counted and timed apart from all others, and
 * neither kind steers the other.
 *
 * These functions read no clock and never wait. The caller holds the group's lock. */
#pragma once
#include <stdint.h>

struct group;
struct member;
struct picking;

/* The load that this process puts on one member's resident keys. A service time is the latency of
 * a reply, less the network's round trip, divided by the number of requests that were in flight. */
struct resident_load {
	/* The number of requests in flight, and the sum of their start times. */
	unsigned outstanding;
	int64_t outstanding_since_us;

	/* The time at which the latest request began, or 0 if there was none. */
	int64_t taken_at_us;

	/* The recent service time, by which a member is chosen. One fast reply lowers it at once,
	 * but one slow request can only roughly double it. */
	int64_t recent_us;

	/* The time at which `recent_us` was last updated, or 0 if it never was. */
	int64_t recent_at_us;

	/* The average service time of the requests that were served, or 0 if none was. */
	int64_t usual_us;
};

/* Records that `member` has served a request in `latency_us`. `depth` is the number of its requests
 * that were in flight when this one began, including this one. */
void resident_load_note_reply(struct member *member, int64_t latency_us, unsigned depth,
                              int64_t now_us);

/* Records that a request has waited `waited_us` at `member` without being served. This can only
 * make the member seem slower. */
void resident_load_note_delay(struct member *member, int64_t waited_us, unsigned depth,
                              int64_t now_us);

/* Returns the member that is expected to reply first among those with the best rank, or NULL if no
 * reachable member meets the criteria in `picking`. Members that are about equal take turns. */
struct member *resident_load_pick(const struct group *group, const struct picking *picking);
