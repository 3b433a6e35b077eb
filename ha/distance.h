/* Sites, as the library finds them without a setting. A member's distance is its least round trip,
 * which does not decay. Members at about the same distance form a site. A call goes to the site
 * that is expected to reply first, and members_pick shares the load within it.
 *
 * The choice of a site does not go by peaks, as members_pick does: on a busy host one late reply
 * would send a second's calls far away.
 *
 * No function reads a clock or waits. The group's lock is held. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* distances that differ by less than this plus a quarter are those of one site */
#define SITE_US 3000

struct group;
struct member;
struct picking;

struct distance {
	int64_t least_us; /* 0: not measured yet */
	/* the time beyond it for each request in flight; falls at once, and at most doubles with
	 * one reply */
	int64_t each_us;
	int64_t replied_at_us; /* when each_us was measured; 0: never */
	bool is_probe_due;     /* a probe must measure least_us again */
};

/* The clock must have been read before the message was sent: a round trip that is too short is
 * never corrected. 0 is ignored. */
void distance_note_round_trip(struct distance *distance, int64_t round_trip_us);
/* `depth`: the member's requests in flight when this one was sent, including it. */
void distance_note_reply(struct distance *distance, int64_t latency_us, unsigned depth,
                         int64_t now_us);
bool distance_is_same_site(const struct distance *a, const struct distance *b);

/* The set of members at other sites than the best one for this call. Duty and fitness come before
 * distance. A member that is not measured is never in it. */
uint32_t distance_find_elsewhere(struct member *const *members, size_t count,
                                 const struct picking *picking);
/* The least distance of a member that can serve; 0: none is measured. */
int64_t distance_find_least(const struct group *group);

/* A near member may have seemed far because its host was busy, and no call would show that. So the
 * recovery thread measures far members again, after pauses that grow. To be called with a reply,
 * once group->measure_at_ms has come. */
void distance_plan_probes(struct group *group, int64_t now_ms);
