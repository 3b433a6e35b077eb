/* The choice of the cluster, before a process sends its first request: a census of the members
 * (common/wire/transport/census.h). The choice lasts as long as the group.
 *
 * The connections are made in parallel and go into the pools, where the first calls find them.
 * Those calls would have made them one after the other. */
#include "ha/group_private.h"
#include "ha/timing/host_load.h"
#include "common/wire/transport/call.h"
#include "common/wire/transport/census.h"
#include <poll.h>

#define EARLY_REQUESTS 32 /* most programs that run for one operation send fewer */
/* If a connected member takes longer than this to reply, a handshake with another is the better
 * choice. */
#define HANDSHAKE_US 5000
/* A member that has not answered the census after this time may be far away. A probe then measures
 * it, so that no call has to. */
#define STRAGGLER_MS 50

struct census_attempt {
	struct member *member;
	struct member_connection *connection;
	struct connection_poll poll; /* its reply is kept until the cluster is chosen */
	enum err err;
	int64_t asked_ms;
};

struct cluster_choice {
	struct group *group;
	uint64_t losses; /* group->losses when the census began */
	struct own_delay *delay;
	struct census census;
	struct census_attempt attempts[MEMBERS_MAX];
};

/* ---- without the lock */

/* Returns the time, after it has postponed the census by the thread's own delay. */
static int64_t read_clock(struct cluster_choice *choice)
{
	int64_t now_ms = clock_ms();
	bool is_late = own_delay_is_late(choice->delay, now_ms);
	int64_t delay_ms = own_delay_note(choice->delay, now_ms);
	if (!delay_ms)
		return now_ms;

	/* A handshake makes no progress while this thread does not run, so after a pause the wait
	 * for missing replies begins again. A stretched wait only lasts longer. */
	int64_t asked_ms = is_late ? now_ms : choice->census.asked_ms + delay_ms;
	census_postpone(&choice->census, delay_ms, asked_ms);
	for (size_t i = 0; i < choice->census.count; i++)
		choice->attempts[i].asked_ms += delay_ms;
	return now_ms;
}

static void continue_attempt(struct cluster_choice *choice, size_t i)
{
	struct census_attempt *attempt = &choice->attempts[i];
	if (attempt->err == ERR_OK)
		attempt->err = attempt->member->ops->poll(attempt->member, &attempt->connection, 0,
		                                          &attempt->poll);
	if (attempt->err == ERR_OK && attempt->poll.event == CONNECTION_SILENT)
		return;

	if (attempt->err != ERR_OK && attempt->poll.is_stale) {
		/* The failure says nothing about the member, so it is asked again. */
		choice->census.votes[i].state = CENSUS_UNASKED;
		*attempt = (struct census_attempt){ .member = attempt->member };
		return;
	}

	bool is_welcome = attempt->err == ERR_OK && attempt->poll.event == CONNECTION_WELCOME;
	census_note_reply(&choice->census, i, is_welcome ? attempt->poll.reply : NULL,
	                  read_clock(choice));
}

static void begin_attempt(struct cluster_choice *choice, size_t i)
{
	struct census_attempt *attempt = &choice->attempts[i];
	enum connection_state state;
	attempt->asked_ms = read_clock(choice);
	census_note_asked(&choice->census, i, attempt->asked_ms);

	attempt->err = attempt->member->ops->send(attempt->member, &attempt->connection, NULL,
	                                          REUSE_NONE, &state);
	continue_attempt(choice, i);
}

static void wait_for_attempts(struct cluster_choice *choice, deadline_ms until)
{
	const struct census *census = &choice->census;
	struct pollfd wanted[MEMBERS_MAX];
	deadline_ms poll_at = DEADLINE_NEVER;
	bool is_queued = false;
	for (size_t i = 0; i < census->count; i++) {
		const struct connection_poll *last = &choice->attempts[i].poll;
		bool is_pending = census->votes[i].state == CENSUS_PENDING;
		wanted[i] = (struct pollfd){ .fd = is_pending ? last->fd : -1,
			                     .events = last->events };
		if (is_pending && last->until < poll_at)
			poll_at = last->until;
		is_queued |= is_pending && last->is_queued;
	}

	if (is_queued)
		until = cluster_choice_plan_early_wait(choice->group, choice->delay, until);
	else
		until = own_delay_plan_wait(choice->delay, until);
	poll(wanted, census->count, deadline_left(poll_at < until ? poll_at : until));

	for (size_t i = 0; i < census->count; i++)
		if (census->votes[i].state == CENSUS_PENDING)
			continue_attempt(choice, i);
}

static void run_census(struct cluster_choice *choice)
{
	for (;;) {
		struct census_step step = census_next(&choice->census, read_clock(choice));
		if (step.action == CENSUS_END)
			return;

		if (step.action == CENSUS_ASK)
			begin_attempt(choice, step.member);
		else
			wait_for_attempts(choice, step.until);
	}
}

/* A member may have greeted before another one reported its revocation. Its era must not shut the
 * others out, so its connection is checked again. */
static void recheck_eras(struct cluster_choice *choice)
{
	for (size_t i = 0; i < choice->census.count; i++) {
		struct census_attempt *attempt = &choice->attempts[i];
		struct connection_poll again;
		if (!choice->census.votes[i].era)
			continue;

		attempt->err = attempt->member->ops->poll(attempt->member, &attempt->connection, 0,
		                                          &again);
		if (attempt->err == ERR_OK)
			reply_free(again.reply);
	}
}

/* ---- the result */

/* Marks the member as lost, recovered or suspect, as the end of a call's attempt would. The caller
 * holds the lock. */
static struct member_change judge_member(const struct cluster_choice *choice,
                                         const struct census_attempt *attempt, enum err err)
{
	struct group *group = choice->group;
	struct member *member = attempt->member;
	int64_t now_ms = clock_ms();
	if (group->is_stopping)
		return (struct member_change){ .what = CHANGE_NONE };

	if (err != ERR_OK) {
		member->loss = err;
		if (member->is_lost)
			return member_probe_failed(group, member, choice->losses, now_ms);
		return member_lose(group, member, err, now_ms);
	}
	if (attempt->poll.event != CONNECTION_SILENT)
		return member_recover(group, member);

	int64_t waited_ms = now_ms - attempt->asked_ms;
	bool is_slow = waited_ms >= group->settings.hedge_most_ms ||
	               (waited_ms >= STRAGGLER_MS && group->settings.may_start_threads);
	member->is_absent = is_slow && waited_ms >= CENSUS_GRACE_MS && !member->is_lost;
	if (is_slow)
		return member_suspect(group, member);
	return (struct member_change){ .what = CHANGE_NONE };
}

static void end_attempt(const struct cluster_choice *choice, const struct census_attempt *attempt)
{
	struct group *group = choice->group;
	struct member_change greeted = { .what = CHANGE_NONE };
	bool is_welcome = attempt->err == ERR_OK && attempt->poll.event == CONNECTION_WELCOME;

	pthread_mutex_lock(&group->lock);
	enum err err = attempt->err;
	if (is_welcome)
		err = member_welcome(group, attempt->member, &attempt->poll, clock_ms(), &greeted);
	struct member_change change = judge_member(choice, attempt, err);
	pthread_mutex_unlock(&group->lock);

	reply_free(attempt->poll.reply);
	enum connection_release how = is_welcome && err == ERR_OK ? RELEASE_FREE : RELEASE_BROKEN;
	if (attempt->connection)
		attempt->member->ops->release(attempt->member, attempt->connection, how);

	member_change_report(&greeted);
	member_change_report(&change);
}

/* The caller holds the lock. This function releases it while it waits for the members. */
static void choose_cluster(struct group *group, deadline_ms deadline, struct own_delay *delay)
{
	struct cluster_choice choice = {
		.group = group,
		.losses = group->losses,
		.delay = delay,
		.census = { .count = group->count, .begun_ms = delay->due_ms, .deadline = deadline }
	};
	for (size_t i = 0; i < group->count; i++)
		choice.attempts[i].member = group->members[i];

	pthread_mutex_unlock(&group->lock);
	run_census(&choice);
	recheck_eras(&choice);
	pthread_mutex_lock(&group->lock);

	if (id_is_zero(&group->cluster))
		group->cluster = census_find_winner(choice.census.votes, choice.census.count);

	pthread_mutex_unlock(&group->lock);
	for (size_t i = 0; i < choice.census.count; i++)
		if (choice.census.votes[i].state != CENSUS_UNASKED)
			end_attempt(&choice, &choice.attempts[i]);
	pthread_mutex_lock(&group->lock);
}

void cluster_choice_make(struct group *group, deadline_ms deadline, struct own_delay *delay)
{
	for (;;) {
		int64_t now_ms = clock_ms();
		deadline += own_delay_note(delay, now_ms);
		if (!group->is_choosing || group->is_stopping || now_ms >= deadline)
			break;
		group_wait(group, own_delay_plan_wait(delay, deadline));
	}
	if (group->is_choosing || !group->is_choice_due)
		return;

	group->is_choosing = true;
	if (id_is_zero(&group->cluster) && group->count > 1 && !group->is_stopping)
		choose_cluster(group, deadline, delay);
	group->is_choosing = group->is_choice_due = false;
	pthread_cond_broadcast(&group->changed);
}

bool cluster_choice_claim(struct group *group, const Craton__Reply *welcome)
{
	if (!group->takes_census || !id_is_zero(&group->cluster) || group->count == 1)
		return false;

	struct census_vote vote = census_read_vote(welcome);
	if (id_is_zero(&vote.cluster))
		return false;

	group->is_choice_due = true;
	return true;
}

bool cluster_choice_is_early(const struct group *group)
{
	return group->takes_census && group->turn < EARLY_REQUESTS;
}

deadline_ms cluster_choice_plan_early_wait(const struct group *group, struct own_delay *delay,
                                           deadline_ms until)
{
	if (delay->stretched_ms >= group->settings.command_ms)
		return own_delay_plan_wait(delay, until);
	return own_delay_plan_stretched_wait(delay, until, host_load_get_slowdown());
}

/* A process's first requests prefer an idle member that is already connected. Key generation is
 * exempt, because many short processes together may need all tokens for it. */
struct member *cluster_choice_pick_member(const struct group *group, const struct picking *picking,
                                          enum request_kind kind)
{
	struct member *best = members_pick(group->members, group->count, picking);
	if (!best || best->heard_at_ms || !cluster_choice_is_early(group) ||
	    kind == REQUEST_LONG_MUTATION)
		return best;

	struct picking connected = *picking;
	connected.rank_end = member_rank(best, picking->index_min, picking->now_us / 1000) + 1;
	for (size_t i = 0; i < group->count; i++) {
		const struct member *member = group->members[i];
		if (!member->heard_at_ms || member->outstanding ||
		    member_expected(member, 0, picking->now_us) > HANDSHAKE_US)
			connected.tried |= member->bit;
	}

	struct member *idle = members_pick(group->members, group->count, &connected);
	return idle ? idle : best;
}

void group_take_census(struct group *group)
{
	group->takes_census = group->is_choice_due = true;
}
