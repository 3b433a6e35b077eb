#include "ha/distance.h"
#include "ha/group_private.h"

/* The least step by which each_us may rise, so that it can grow from zero. Six slow replies in a
 * row then outweigh a distance of 40 ms. */
#define RISE_US 1000
#define HALF_LIFE_US 1000000
#define SHIFT_MAX 30
/* A mutation waits for other sites itself, so only a quarter of its age counts. */
#define STALL_SHARE 4
#define MEASURE_FIRST_MS 1000
#define MEASURE_LAST_MS 1000000
#define MEASURE_GROWTH 4

static int64_t min_of(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int64_t max_of(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

/* ---- measurements */

void distance_note_round_trip(struct distance *distance, int64_t round_trip_us)
{
	if (round_trip_us > 0 && (!distance->least_us || round_trip_us < distance->least_us))
		distance->least_us = round_trip_us;
}

/* A far member's estimate may rise by its distance with each reply. One or two calls then show
 * whether its token is as slow as the near member's. */
void distance_note_reply(struct distance *distance, int64_t latency_us, unsigned depth,
                         int64_t now_us)
{
	int64_t each_us = max_of(latency_us - distance->least_us, 0) / depth;
	distance->each_us = min_of(each_us,
	                           2 * distance->each_us + max_of(distance->least_us, RISE_US));
	distance->replied_at_us = now_us;
}

static bool is_within_site(int64_t nearer_us, int64_t farther_us)
{
	return farther_us - nearer_us < SITE_US + nearer_us / 4;
}

bool distance_is_same_site(const struct distance *a, const struct distance *b)
{
	return !a->least_us || !b->least_us ||
	       is_within_site(min_of(a->least_us, b->least_us), max_of(a->least_us, b->least_us));
}

/* ---- the choice of a site */

static bool has_one_site(struct member *const *members, size_t count)
{
	int64_t nearest_us = INT64_MAX, farthest_us = 0;
	for (size_t i = 0; i < count; i++) {
		int64_t least_us = members[i]->distance.least_us;
		if (least_us && least_us < nearest_us)
			nearest_us = least_us;
		if (least_us > farthest_us)
			farthest_us = least_us;
	}

	return !farthest_us || is_within_site(nearest_us, farthest_us);
}

static int64_t find_fastest_each(struct member *const *members, size_t count)
{
	int64_t fastest_us = INT64_MAX;
	for (size_t i = 0; i < count; i++)
		if (!members[i]->is_lost && members[i]->distance.replied_at_us)
			fastest_us = min_of(fastest_us, members[i]->distance.each_us);
	return fastest_us;
}

/* A measurement halves with each second, so that a slow member is tried again. It does not fall
 * below the fastest member's measurement, or else slow tokens at two sites would take turns. */
static int64_t estimate_each(const struct distance *distance, int64_t fastest_us, int64_t now_us)
{
	int64_t age = min_of(max_of(now_us - distance->replied_at_us, 0) / HALF_LIFE_US, SHIFT_MAX);
	return max_of(distance->each_us >> age, min_of(distance->each_us, fastest_us));
}

/* Long operations are not measured. Their age counts while the member answers no reads beside
 * them. */
static int64_t estimate_stall(const struct member *member, int64_t now_us)
{
	if (!member->outstanding)
		return 0;

	int64_t mean_age_us = now_us - member->outstanding_since_us / member->outstanding;
	return min_of(mean_age_us, now_us - member->distance.replied_at_us) / STALL_SHARE;
}

static int64_t estimate_reply(const struct member *member, int64_t fastest_us, int64_t now_us)
{
	int64_t queue_us = estimate_each(&member->distance, fastest_us, now_us) *
	                   (member->outstanding + 1);
	return member->distance.least_us + max_of(queue_us, estimate_stall(member, now_us));
}

/* Returns the member that is expected to reply first. Whether a member is behind does not count,
 * because a near member catches up sooner than a far member replies. */
static const struct member *find_earliest(struct member *const *members, size_t count,
                                          const struct picking *picking)
{
	const struct member *best = NULL;
	int64_t best_us = 0;
	int64_t fastest_us = find_fastest_each(members, count);
	unsigned best_rank = 0;

	for (size_t i = 0; i < count; i++) {
		const struct member *member = members[i];
		if (member->is_lost || picking->tried & member->bit || !member->distance.least_us)
			continue;

		unsigned rank = member_rank(member, 0, picking->now_us / 1000);
		int64_t reply_us = estimate_reply(member, fastest_us, picking->now_us);
		if (best && (rank > best_rank || (rank == best_rank && reply_us >= best_us)))
			continue;

		best = member;
		best_us = reply_us;
		best_rank = rank;
	}
	return best;
}

uint32_t distance_find_elsewhere(struct member *const *members, size_t count,
                                 const struct picking *picking)
{
	if (has_one_site(members, count))
		return 0;

	const struct member *best = find_earliest(members, count, picking);
	uint32_t elsewhere = 0;
	for (size_t i = 0; best && i < count; i++)
		if (!distance_is_same_site(&best->distance, &members[i]->distance))
			elsewhere |= members[i]->bit;
	return elsewhere;
}

int64_t distance_find_least(const struct group *group)
{
	int64_t least_us = 0;
	for (size_t i = 0; i < group->count; i++) {
		const struct member *member = group->members[i];
		if (!member->is_lost && !member->is_suspect && member->distance.least_us &&
		    (!least_us || member->distance.least_us < least_us))
			least_us = member->distance.least_us;
	}
	return least_us;
}

/* ---- measuring again */

static void probe_far_members(struct group *group)
{
	const struct distance nearest = { .least_us = distance_find_least(group) };
	for (size_t i = 0; i < group->count; i++) {
		struct member *member = group->members[i];
		if (member->is_lost || member->is_suspect ||
		    distance_is_same_site(&nearest, &member->distance))
			continue;

		member->distance.is_probe_due = true;
		member->probe_at_ms = 0;
		recovery_start(group);
	}
}

void distance_plan_probes(struct group *group, int64_t now_ms)
{
	if (group->measure_pause_ms && group->settings.may_start_threads)
		probe_far_members(group);

	int64_t pause_ms = max_of(group->measure_pause_ms * MEASURE_GROWTH, MEASURE_FIRST_MS);
	group->measure_pause_ms = min_of(pause_ms, MEASURE_LAST_MS);
	group->measure_at_ms = now_ms + group->measure_pause_ms;
}
