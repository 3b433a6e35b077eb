#include "ha/group_private.h"
#include "common/base/log/report.h"
#include <stdio.h>
#include <string.h>

#define BACKOFF_FIRST_SHIFT 3 /* an eighth of the interval */
#define BACKOFF_LAST_SHIFT 6  /* eight intervals */
#define HALF_LIFE_US 1000000
#define SHIFT_MAX 30
#define MEASURED_SHARE 8 /* a new measurement has a weight of one eighth */
#define PREFERENCE 4     /* loading a key takes a member about as long as using it a few times */
/* The least cost of a request, so that requests in flight count even before any measurement. */
#define COST_FLOOR_US 100

unsigned members_hold(struct group *group)
{
	group->running[group->phase]++;
	return group->phase;
}

void members_release(struct group *group, unsigned phase)
{
	group->running[phase]--;
}

/* ---- when the next probe is */

/* Varies the delay by up to a quarter, so that many processes do not probe in step. The generator
 * is xorshift. */
static int64_t add_jitter(struct group *group, int64_t delay)
{
	group->chance ^= group->chance << 13;
	group->chance ^= group->chance >> 17;
	group->chance ^= group->chance << 5;

	return delay - delay / 4 + delay * (group->chance >> 16) / (2 * (UINT16_MAX + 1)) + 1;
}

/* Returns the delay before the next probe. It doubles with each probe while other members are
 * reachable. While all members are lost, it stays at one interval. */
static int64_t backoff_ms(struct group *group, unsigned probes)
{
	unsigned shift = probes < BACKOFF_LAST_SHIFT ? probes : BACKOFF_LAST_SHIFT;
	int64_t interval = group->settings.recovery_interval_ms;

	if (group->lost_count == group->count)
		return add_jitter(group, interval);
	return add_jitter(group, (interval << shift) >> BACKOFF_FIRST_SHIFT);
}

static void plan_probe(struct group *group, struct member *member, int64_t now_ms)
{
	int64_t retries = group->settings.recovery_retries;
	bool is_given_up = retries >= 0 && (int64_t)member->probes >= retries;

	member->failed_at_ms = now_ms;
	if (is_given_up)
		member->probe_at_ms = DEADLINE_NEVER;
	else
		member->probe_at_ms = now_ms + backoff_ms(group, member->probes);
}

void members_probe_now(struct group *group)
{
	for (size_t i = 0; i < group->count; i++)
		group->members[i]->probe_at_ms = 0;
	recovery_start(group);
}

/* ---- lost, suspect, recovered */

/* Returns true if every member is lost and has been tried since the last loss. Until then, a member
 * may have recovered unnoticed. */
static bool is_none_there(const struct group *group)
{
	for (size_t i = 0; i < group->count; i++)
		if (!group->members[i]->is_lost || group->members[i]->loss_seen != group->losses)
			return false;
	return true;
}

static struct member_change declare_all_lost(struct group *group, int64_t now_ms)
{
	if (group->is_stopping || group->is_all_lost || !is_none_there(group))
		return (struct member_change){ .what = CHANGE_NONE };

	group->is_all_lost = true;
	group->all_lost_at_ms = now_ms;
	group->total_losses++;
	pthread_cond_broadcast(&group->changed);
	return (struct member_change){ .what = CHANGE_ALL_LOST, .group = group };
}

struct member_change member_probe_failed(struct group *group, struct member *member,
                                         uint64_t losses, int64_t now_ms)
{
	member->probes++;
	member->loss_seen = losses;
	member->missed_at_ms = member->sought_at_ms;
	plan_probe(group, member, now_ms);
	if (group->lost_count == group->count && losses != group->losses)
		member->probe_at_ms = 0; /* a probe from before the last loss proves nothing */

	if (group->settings_file && !group->is_stopping && is_none_there(group))
		return (struct member_change){ .what = CHANGE_NONE_LEFT, .group = group };
	return declare_all_lost(group, now_ms);
}

struct member_change member_lose(struct group *group, struct member *member, enum err err,
                                 int64_t now_ms)
{
	if (member->is_lost || member->is_dropped)
		return (struct member_change){ .what = CHANGE_NONE };

	member->is_lost = true;
	member->is_suspect = member->is_absent = false;
	/* The member may return at another site, so its distance is measured again. */
	member->distance = (struct distance){ .least_us = 0 };
	member->probes = 0;
	group->losses++;
	group->lost_count++;

	plan_probe(group, member, now_ms);
	if (group->lost_count == group->count)
		members_probe_now(group);
	else
		recovery_start(group);

	pthread_cond_broadcast(&group->changed);
	return (struct member_change){ .what = CHANGE_LOST,
		                       .member = member,
		                       .err = err,
		                       .outstanding = member->outstanding };
}

void member_probe_again(struct group *group, struct member *member, int64_t now_ms)
{
	bool is_unplanned = member->probe_at_ms == DEADLINE_NEVER && !member->is_probed &&
	                    !group->has_thread;
	if ((member->is_lost || member->is_suspect) && is_unplanned)
		member->probe_at_ms = now_ms +
		                      add_jitter(group, group->settings.recovery_interval_ms);
}

struct member_change member_suspect(struct group *group, struct member *member)
{
	if (member->is_lost || member->is_suspect || member->is_dropped)
		return (struct member_change){ .what = CHANGE_NONE };

	member->is_suspect = true;
	member->probe_at_ms = 0;
	recovery_start(group);
	return (struct member_change){ .what = CHANGE_SUSPECT,
		                       .member = member,
		                       .outstanding = member->outstanding };
}

/* When a member recovers after all were lost, the others may be about to recover too. So they are
 * probed at once, and their backoff starts again. */
static void restart_backoff(struct group *group)
{
	for (size_t i = 0; i < group->count; i++)
		group->members[i]->probes = 0;
	members_probe_now(group);
}

struct member_change member_recover(struct group *group, struct member *member)
{
	bool was_none = group->lost_count == group->count;
	bool was_all_lost = group->is_all_lost;

	member->is_suspect = member->is_absent = false;
	if (!member->is_lost)
		return (struct member_change){ .what = CHANGE_NONE };

	member->is_lost = false;
	member->rests_until_ms = member->rest_ms = 0;
	group->lost_count--;
	group->is_all_lost = false;
	group->measure_at_ms = group->measure_pause_ms = 0;

	if (was_none)
		restart_backoff(group);
	pthread_cond_broadcast(&group->changed);
	return (struct member_change){ .what = CHANGE_RECOVERED,
		                       .member = member,
		                       .was_all_lost = was_all_lost };
}

/* ---- reports */

static const char *loss_text(enum err err)
{
	switch (err) {
	case ERR_CLOSED:
		return "no connection";
	case ERR_TIMEOUT:
		return "no answer in time";
	case ERR_REFUSED:
		return "refused";
	default:
		return err_name(err);
	}
}

static void report_all_lost(struct group *group)
{
	char reasons[512] = "";
	size_t used = 0;

	pthread_mutex_lock(&group->lock);
	for (size_t i = 0; i < group->count && used < sizeof reasons; i++)
		used += (size_t)snprintf(reasons + used, sizeof reasons - used, "%s%s: %s",
		                         i ? ", " : "", group->members[i]->name,
		                         loss_text(group->members[i]->loss));
	pthread_mutex_unlock(&group->lock);

	report_line(LOG_ERROR_LINE, "ha", "no member",
	            "no member reachable reason=\"%s\" do=\"run craton doctor\"", reasons);
}

/* Declares all members lost, but only if craton.conf names no new members either. */
static void end_search(struct group *group)
{
	if (!membership_read_settings(group))
		return;

	pthread_mutex_lock(&group->lock);
	struct member_change change = declare_all_lost(group, clock_ms());
	pthread_mutex_unlock(&group->lock);

	if (change.what == CHANGE_ALL_LOST)
		report_all_lost(group);
}

void member_change_report(const struct member_change *change)
{
	switch (change->what) {
	case CHANGE_NONE:
		break;
	case CHANGE_NONE_LEFT:
		end_search(change->group);
		break;
	case CHANGE_LOST:
		log_warn("ha", "member lost name=%s err=%s in_flight=%u", change->member->name,
		         err_name(change->err), change->outstanding);
		change->member->ops->close_free(change->member, INT64_MAX);
		break;
	case CHANGE_ALL_LOST:
		report_all_lost(change->group);
		break;
	case CHANGE_RECOVERED:
		if (change->was_all_lost)
			report_line(LOG_INFO_LINE, "ha", "back", "cluster reachable again name=%s",
			            change->member->name);
		else
			log_info("ha", "member recovered name=%s", change->member->name);
		break;
	case CHANGE_SUSPECT:
		log_debug("ha", "member suspect name=%s in_flight=%u", change->member->name,
		          change->outstanding);
		break;
	case CHANGE_FOREIGN:
		report_line(LOG_ERROR_LINE, "ha", NULL,
		            "member belongs to a foreign cluster name=%s do=\"correct [member %s] "
		            "in craton.conf\"",
		            change->member->name, change->member->name);
		break;
	case CHANGE_LEFT_BEHIND:
		report_line(LOG_ERROR_LINE, "ha", NULL,
		            "member predates restore or recovery name=%s do=\"if craton status "
		            "agrees, stop its node\"",
		            change->member->name);
		break;
	}
}

/* ---- what a member tells of itself */

void member_told(struct group *group, struct member *member, const Craton__Reply *reply,
                 int64_t now_ms)
{
	member->duty = reply->duty;
	member->heard_at_ms = now_ms;
	member_index_heard(member, reply->index, now_ms);
	if (member->has_false_index)
		return;

	if (reply->index > group->index_seen)
		group->index_seen = reply->index;
	if (reply->members > group->membership.told)
		group->membership.told = reply->members;
}

/* Without a thread for probes, a call asks: it greets the member on a new connection, and turns to
 * another member if the duty is unchanged (call_connected). */
static void ask_for_duty(struct group *group, struct member *member)
{
	if (group->settings.may_start_threads) {
		member->distance.is_probe_due = true;
		member->probe_at_ms = 0;
		recovery_start(group);
	} else {
		member->ops->close_free(member, INT64_MAX);
		member->duty = CRATON__DUTY__DUTY_ACTIVE;
	}
}

void members_check_duties(struct group *group, int64_t now_ms)
{
	group->duty_check_at_ms = now_ms + DUTY_CHECK_MS;
	for (size_t i = 0; i < group->count; i++) {
		struct member *member = group->members[i];
		if (member->duty == CRATON__DUTY__DUTY_ACTIVE || member->is_lost ||
		    member->is_suspect)
			continue;

		if (member->heard_at_ms && now_ms - member->heard_at_ms >= DUTY_CHECK_MS)
			ask_for_duty(group, member);
	}
}

void members_refute_index(struct group *group, uint64_t index)
{
	struct member *source = NULL;
	uint64_t highest = 0;

	for (size_t i = 0; i < group->count; i++) {
		struct member *member = group->members[i];
		if (member->index >= index && source)
			return;

		if (member->index >= index)
			source = member;
		else if (member->index > highest && !member->has_false_index)
			highest = member->index;
	}

	if (source)
		source->has_false_index = true;
	if (group->index_seen >= index)
		group->index_seen = highest;
	if (group->membership.told >= index)
		group->membership.told = group->membership.known = 0;
	group->doubts_index = true;
}

/* Returns true if `cluster` is not the group's cluster. A group without a cluster adopts this one.
 * A cluster that is too new to have an id does not count as foreign. */
static bool is_foreign(struct group *group, const ProtobufCBinaryData *cluster)
{
	struct id id;
	if (!id_from_bytes(&id, cluster->data, cluster->len) || id_is_zero(&id))
		return false;

	if (id_is_zero(&group->cluster))
		group->cluster = id;
	return !id_equal(&group->cluster, &id);
}

/* Returns true if `era` is earlier than the latest era that the group has seen. A later era becomes
 * the group's era. From then on, all connections to nodes of earlier eras count as broken, even
 * those in use. */
static bool is_left_behind(struct group *group, uint64_t era)
{
	if (era <= group->era)
		return era < group->era;

	group->era = era;
	for (size_t i = 0; i < group->count; i++)
		atomic_store(&group->members[i]->era, era);
	for (struct member *member = group->dropped; member; member = member->next_dropped)
		atomic_store(&member->era, era);
	return false;
}

enum err member_welcome(struct group *group, struct member *member,
                        const struct connection_poll *welcome, int64_t now_ms,
                        struct member_change *change)
{
	const Craton__HelloReply *hello = welcome->reply->hello;
	bool was_foreign = member->is_foreign;
	bool was_left_behind = member->is_left_behind;

	/* The log of an era begins at the era's number. A false era would shut all others out. */
	if (hello->era > group->era && welcome->reply->index < hello->era)
		return ERR_MALFORMED;

	member->is_foreign = is_foreign(group, &hello->cluster);
	if (member->is_foreign)
		member->is_left_behind = false;
	else
		member->is_left_behind = is_left_behind(group, hello->era);

	if (member->is_foreign && !was_foreign)
		*change = (struct member_change){ .what = CHANGE_FOREIGN, .member = member };
	if (member->is_left_behind && !was_left_behind)
		*change = (struct member_change){ .what = CHANGE_LEFT_BEHIND, .member = member };
	if (member->is_foreign || member->is_left_behind)
		return ERR_REFUSED;

	member_told(group, member, welcome->reply, now_ms);
	distance_note_round_trip(&member->distance, welcome->round_trip_us);
	return ERR_OK;
}

/* ---- choosing the best member */

/* Returns the member's latency, halved for each HALF_LIFE_US since it was measured. */
static int64_t decayed(const struct member *member, int64_t now_us)
{
	int64_t age = (now_us - member->latency_at_ms * 1000) / HALF_LIFE_US;
	if (age < 0)
		age = 0;
	else if (age > SHIFT_MAX)
		age = SHIFT_MAX;

	return member->latency_us >> age;
}

int64_t member_expected(const struct member *member, int64_t floor_us, int64_t now_us)
{
	int64_t expected = decayed(member, now_us);
	return expected > floor_us ? expected : floor_us;
}

int64_t member_cost(const struct member *member, int64_t floor_us, int64_t now_us)
{
	int64_t spent = member->outstanding * now_us - member->outstanding_since_us;
	return member_expected(member, floor_us, now_us) * (int64_t)(member->outstanding + 1) +
	       (spent > 0 ? spent : 0);
}

void member_measured(struct member *member, int64_t latency_us, int64_t now_us)
{
	int64_t before = decayed(member, now_us);
	if (latency_us >= before)
		member->latency_us = latency_us;
	else
		member->latency_us = before - (before - latency_us) / MEASURED_SHARE;

	if (member->latency_at_ms)
		member->usual_us += (latency_us - member->usual_us) / MEASURED_SHARE;
	else
		member->usual_us = latency_us;

	member->latency_at_ms = now_us / 1000;
}

void member_index_heard(struct member *member, uint64_t index, int64_t now_ms)
{
	if (index < member->index)
		return;
	member->index = index;
	member->index_at_ms = now_ms;
}

bool member_is_behind(const struct member *member, uint64_t index_min, int64_t now_ms)
{
	return member->index < index_min && now_ms - member->index_at_ms < INDEX_FRESH_MS;
}

/* A duty that only a newer node knows ranks as draining. */
static unsigned duty_rank(Craton__Duty duty)
{
	switch (duty) {
	case CRATON__DUTY__DUTY_ACTIVE:
		return 0;
	case CRATON__DUTY__DUTY_STANDBY:
		return 1;
	default:
		return 2;
	}
}

unsigned member_rank(const struct member *member, uint64_t index_min, int64_t now_ms)
{
	bool is_unfit = member->is_suspect || member->has_false_index ||
	                member->rests_until_ms > now_ms;
	return (unsigned)is_unfit * 3 * RANKS_PER_DUTY + duty_rank(member->duty) * RANKS_PER_DUTY +
	       member_is_behind(member, index_min, now_ms);
}

/* Returns the latency of the fastest reachable member, but at least COST_FLOOR_US. */
static int64_t fastest_us(struct member *const *members, size_t count)
{
	int64_t least = 0;
	for (size_t i = 0; i < count; i++)
		if (!members[i]->is_lost && members[i]->latency_at_ms &&
		    (!least || members[i]->latency_us < least))
			least = members[i]->latency_us;

	return least > COST_FLOOR_US ? least : COST_FLOOR_US;
}

struct member *members_pick(struct member *const *members, size_t count,
                            const struct picking *picking)
{
	struct member *best = NULL;
	int64_t best_cost = 0;
	int64_t floor_us = fastest_us(members, count);
	unsigned best_rank = picking->rank_end;

	for (size_t i = 0; i < count; i++) {
		size_t place = (i + picking->turn) % count;
		struct member *member = members[place];
		if (member->is_lost || picking->tried & member->bit)
			continue;

		unsigned rank = member_rank(member, picking->index_min, picking->now_us / 1000);
		int64_t cost = member_cost(member, floor_us, picking->now_us);
		if (picking->creation_us)
			cost += picking->creation_us[place] * (member->outstanding + 1);
		if (picking->preferred & member->bit)
			cost /= PREFERENCE;

		if (rank > best_rank || rank >= picking->rank_end)
			continue;
		if (best && rank == best_rank && best_cost <= cost)
			continue;

		best = member;
		best_cost = cost;
		best_rank = rank;
	}
	return best;
}
