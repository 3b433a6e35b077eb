#include "ha/resident_load.h"
#include "ha/call_private.h"

/* The least step by which recent_us may rise, so that it can grow from zero. */
#define RISE_US 500

/* The least cost of a request, so that requests in flight count even before any measurement. */
#define SERVICE_FLOOR_US 100

/* A new measurement has a weight of one eighth in the average. */
#define MEASURED_SHARE 8

#define HALF_LIFE_US 1000000
#define SHIFT_MAX 30

/* ---- measurements */

static int64_t compute_service_time(const struct member *member, int64_t latency_us, unsigned depth)
{
	return max_of((latency_us - member->distance.least_us) / depth, SERVICE_FLOOR_US);
}

/* Returns the most that one slow request can make of the service time `service_us`. */
static int64_t raise_once(int64_t service_us)
{
	return 2 * service_us + RISE_US;
}

static void update_recent(struct resident_load *load, int64_t service_us, int64_t now_us)
{
	load->recent_us = min_of(service_us, raise_once(load->recent_us));
	load->recent_at_us = now_us;
}

void resident_load_note_reply(struct member *member, int64_t latency_us, unsigned depth,
                              int64_t now_us)
{
	struct resident_load *load = &member->resident;
	int64_t service_us = compute_service_time(member, latency_us, depth);
	update_recent(load, service_us, now_us);

	if (load->usual_us)
		load->usual_us += (service_us - load->usual_us) / MEASURED_SHARE;
	else
		load->usual_us = service_us;
}

void resident_load_note_delay(struct member *member, int64_t waited_us, unsigned depth,
                              int64_t now_us)
{
	struct resident_load *load = &member->resident;
	int64_t service_us = compute_service_time(member, waited_us, depth);
	update_recent(load, max_of(service_us, load->recent_us), now_us);
}

/* ---- the choice of a member */

/* The best values among the members from which one is chosen. */
struct resident_baseline {
	int64_t service_us;
	struct distance distance;
};

static bool is_candidate(const struct member *member, const struct picking *picking)
{
	return !member->is_lost && !(picking->tried & member->bit);
}

static struct resident_baseline find_baseline(const struct group *group,
                                              const struct picking *picking)
{
	struct resident_baseline baseline = { .service_us = 0 };
	for (size_t i = 0; i < group->count; i++) {
		const struct member *member = group->members[i];
		if (!is_candidate(member, picking))
			continue;

		distance_note_round_trip(&baseline.distance, member->distance.least_us);
		int64_t service_us = member->resident.recent_us;
		if (service_us && (!baseline.service_us || service_us < baseline.service_us))
			baseline.service_us = service_us;
	}

	baseline.service_us = max_of(baseline.service_us, SERVICE_FLOOR_US);
	return baseline;
}

/* A measurement halves with each second, so that a slow member is tried again. A difference that
 * one slow request can cause does not count, because it would leave a token idle by chance. */
static int64_t estimate_service_time(const struct resident_load *load, int64_t fastest_us,
                                     int64_t now_us)
{
	int64_t age = min_of(max_of(now_us - load->recent_at_us, 0) / HALF_LIFE_US, SHIFT_MAX);
	int64_t service_us = load->recent_us >> age;

	if (service_us <= raise_once(fastest_us))
		return fastest_us;
	return service_us;
}

/* The age of the requests in flight counts too, so that a token that hangs gets few more. */
static int64_t estimate_cost(const struct member *member, const struct resident_baseline *baseline,
                             int64_t now_us)
{
	const struct resident_load *load = &member->resident;
	int64_t service_us = estimate_service_time(load, baseline->service_us, now_us);
	int64_t spent_us = load->outstanding * now_us - load->outstanding_since_us;
	int64_t cost_us = service_us * (load->outstanding + 1) + max_of(spent_us, 0);

	if (!distance_is_same_site(&baseline->distance, &member->distance))
		cost_us += member->distance.least_us - baseline->distance.least_us;
	return cost_us;
}

struct resident_choice {
	struct member *member;
	unsigned rank;
	int64_t cost_us;
};

static bool is_better(const struct resident_choice *choice, const struct resident_choice *best)
{
	if (!best->member)
		return true;
	if (choice->rank != best->rank)
		return choice->rank < best->rank;
	if (choice->cost_us != best->cost_us)
		return choice->cost_us < best->cost_us;
	return choice->member->resident.taken_at_us < best->member->resident.taken_at_us;
}

struct member *resident_load_pick(const struct group *group, const struct picking *picking)
{
	struct resident_baseline baseline = find_baseline(group, picking);
	struct resident_choice best = { .member = NULL };

	/* The search begins at a random member. Otherwise all processes that make only one call
	 * would choose the same holder. */
	size_t first = group->chance >> 16;

	for (size_t i = 0; i < group->count; i++) {
		struct member *member = group->members[(first + i) % group->count];
		if (!is_candidate(member, picking))
			continue;

		struct resident_choice choice = {
			.member = member,
			.rank = member_rank(member, picking->index_min, picking->now_us / 1000),
			.cost_us = estimate_cost(member, &baseline, picking->now_us),
		};
		if (choice.rank < picking->rank_end && is_better(&choice, &best))
			best = choice;
	}
	return best.member;
}
