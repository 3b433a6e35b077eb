/* Groups the members into sites by measuring them, so that calls stay near the application without
 * any setting. A member's distance is the shortest round-trip time measured to it, and does not
 * decay over time. Members at about the same distance form a site. A call goes to the site that is
 * expected to reply first, and members_pick shares the load within that site.
 *
 * Unlike members_pick, the choice of a site does not use peak latencies. On a busy host, one late
 * reply would otherwise send all calls to a distant site for a second.
 *
 * These functions read no clock and never wait. The caller holds the group's lock. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Two members are at the same site if their round-trip times differ by less than SITE_US plus a
 * quarter of the shorter time. */
#define SITE_US 3000

struct group;
struct member;
struct picking;

/* The measurements of one member from which the library estimates how soon it would reply. */
struct distance {
	/* The shortest round-trip time measured to the member, or 0 if none was measured yet. */
	int64_t least_us;

	/* The estimated time that each request in flight adds to the member's reply time, on top of
	 * the network's round trip. One fast reply lowers the estimate at once, but one slow reply
	 * can only roughly double it. */
	int64_t each_us;

	/* The time of the reply that last updated `each_us`, or 0 if there was no such reply. */
	int64_t replied_at_us;

	/* True if the library's background thread should probe the member to measure its round-trip
	 * time again, or to learn its duty. */
	bool is_probe_due;
};

/* Records a measured round trip, which lowers distance->least_us if it is the shortest so far. A
 * value of 0 is ignored. The caller must have read the start time before it sent the message,
 * because a measurement that is too short is never corrected. */
void distance_note_round_trip(struct distance *distance, int64_t round_trip_us);

/* Updates distance->each_us, the estimated delay that each request in flight adds, from a reply
 * that took `latency_us`. `depth` is the number of requests that the member had in flight when the
 * request was sent, including the request itself. */
void distance_note_reply(struct distance *distance, int64_t latency_us, unsigned depth,
                         int64_t now_us);

/* Returns true if the two round-trip times are close enough for one site (see SITE_US), or if
 * either has not been measured. */
bool distance_is_same_site(const struct distance *a, const struct distance *b);

/* Finds the best site for a call, and returns the members at all other sites as a bit mask. A site
 * is a set of members with about the same round-trip time. The best site is that of the member with
 * the best rank (member_rank), which puts active members before standby members, and healthy
 * members before those that timed out. Among members of equal rank, the one that is expected to
 * reply first decides. A member whose round-trip time is not measured is never in the result. */
uint32_t distance_find_elsewhere(struct member *const *members, size_t count,
                                 const struct picking *picking);

/* Returns the shortest round-trip time, in microseconds, among the members that are neither lost
 * (unreachable) nor suspect (timed out, or just added). Returns 0 if none of them has been
 * measured. */
int64_t distance_find_least(const struct group *group);

/* Asks the library's background thread to measure the round-trip times of the distant members
 * again, and schedules the next measurement after a longer pause. A nearby member may have seemed
 * distant only because its host was busy. It then gets no calls that could correct the mistake.
 *
 * The caller calls this function when a reply arrives and group->measure_at_ms has passed. */
void distance_plan_probes(struct group *group, int64_t now_ms);
