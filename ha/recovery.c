/* Probes of lost and suspect members, all that are due side by side: one that swallows what is sent to it delays no other. */
#include "common/base/routine.h"
#include "common/base/thread_name.h"
#include "ha/group_private.h"
#include "ha/timing/host_load.h"
#include "common/wire/transport/call.h"
#include <limits.h>
#include <poll.h>

/* The thread looks around at least so often: where a forked child holds copies of descriptors that the application has closed, nothing can wake it. */
#define SLEEP_MS_MAX 2000
/* An application that closes all descriptors is about to open its own: for so long the thread opens none in between. */
#define PAUSE_MS 100

struct probe {
	struct member *member;
	struct member_connection *connection;
	uint64_t losses;        /* the group's when it began, */
	unsigned phase;         /* and its phase */
	int64_t begun_ms;
	struct connection_poll poll;
};
struct probes {
	struct group *group;
	size_t count;
	struct probe list[MEMBERS_MAX];
};

static bool needs_probe(const struct member *member)
{
	return (member->is_lost || member->is_suspect || member->distance.is_probe_due) && !member->is_probed;
}

/* ---- one probe */

/* The connection failed through the application's doing, or the member is so busy that it answers only on its other connections. The probe stays due. */
static bool proves_nothing(const struct probe *probe, enum err err)
{
	return probe->poll.is_stale || (err == ERR_TIMEOUT && probe->member->heard_at_ms > probe->begun_ms);
}

static void probe_end(struct group *group, const struct probe *probe, enum err err)
{
	struct member *member = probe->member;
	struct member_change change = { .what = CHANGE_NONE };
	pthread_mutex_lock(&group->lock);
	member->is_probed = member->distance.is_probe_due = false;
	member->loss = err;
	if (err == ERR_OK)
		change = member_recover(group, member);
	else if (proves_nothing(probe, err))
		member->probe_at_ms = 0;
	else if (member->is_lost)
		change = member_probe_failed(group, member, probe->losses, clock_ms());
	else if (member->is_suspect && !group->is_stopping)
		change = member_lose(group, member, err, clock_ms());
	pthread_mutex_unlock(&group->lock);
	member_change_report(&change);
	pthread_mutex_lock(&group->lock);
	members_release(group, probe->phase);
	pthread_mutex_unlock(&group->lock);
}

/* Before the cluster is chosen the member only counts as reachable, and its connection is not kept. Nor is one that was made only to measure. */
static enum err check_welcome(struct group *group, struct member *member, const struct connection_poll *welcome, bool *is_kept)
{
	struct member_change change = { .what = CHANGE_NONE };
	pthread_mutex_lock(&group->lock);
	bool is_claimed = cluster_choice_claim(group, welcome->reply);
	enum err err = is_claimed ? ERR_OK : member_welcome(group, member, welcome, clock_ms(), &change);
	*is_kept = !is_claimed && !member->distance.is_probe_due;
	pthread_mutex_unlock(&group->lock);
	member_change_report(&change);
	return err;
}

/* False while there is more to wait for. */
static bool probe_continue(struct group *group, struct probe *probe)
{
	struct member *member = probe->member;
	bool is_kept = true;
	enum err err = member->ops->poll(member, &probe->connection, 0, &probe->poll);
	if (err == ERR_OK && probe->poll.event == CONNECTION_SILENT)
		return false;
	if (err == ERR_OK && probe->poll.event != CONNECTION_REFUSED) /* which is a sign of life */
		err = probe->poll.event == CONNECTION_WELCOME ? check_welcome(group, member, &probe->poll, &is_kept) : ERR_MALFORMED;
	reply_free(probe->poll.reply);
	if (probe->connection)
		member->ops->release(member, probe->connection, err == ERR_OK && is_kept ? RELEASE_FREE : RELEASE_BROKEN);
	probe_end(group, probe, err);
	return true;
}

static void probe_begin(struct probes *probes, struct probe probe)
{
	enum connection_state state;
	enum err err = probe.member->ops->send(probe.member, &probe.connection, NULL, REUSE_NONE, &state);
	if (err != ERR_OK)
		probe_end(probes->group, &probe, err);
	else if (!probe_continue(probes->group, &probe))
		probes->list[probes->count++] = probe;
}

/* ---- all that are due */

/* Returns true if the probe can be deferred. In a burst of starts, most processes exit before a
 * probe could help them, and its handshake adds to the load. */
static bool can_wait(const struct group *group, const struct member *member)
{
	return !member->is_lost && cluster_choice_is_early(group) && host_load_is_excessive();
}

static size_t take_due(struct group *group, struct probe *due)
{
	size_t count = 0;
	int64_t now_ms = clock_ms();
	pthread_mutex_lock(&group->lock);
	for (size_t i = 0; i < group->count; i++) {
		struct member *member = group->members[i];
		if (!needs_probe(member) || member->probe_at_ms > now_ms)
			continue;
		if (can_wait(group, member)) {
			member->probe_at_ms = now_ms + group->settings.recovery_interval_ms;
			continue;
		}
		member->is_probed = true;
		due[count++] = (struct probe){ .member = member, .losses = group->losses, .phase = members_hold(group), .begun_ms = now_ms };
	}
	pthread_mutex_unlock(&group->lock);
	return count;
}

static void probes_begin(struct probes *probes)
{
	struct probe due[MEMBERS_MAX];
	size_t count = take_due(probes->group, due);
	for (size_t i = 0; i < count; i++)
		probe_begin(probes, due[i]);
}

/* Until one has an event, `wake` (if not -1) is readable, or `until`. */
static void probes_wait(struct probes *probes, int wake, deadline_ms until)
{
	struct pollfd wanted[MEMBERS_MAX + 1];
	for (size_t i = 0; i < probes->count; i++) {
		const struct connection_poll *poll = &probes->list[i].poll;
		wanted[i] = (struct pollfd){ .fd = poll->fd, .events = poll->events };
		until = poll->until < until ? poll->until : until;
	}
	wanted[probes->count] = (struct pollfd){ .fd = wake, .events = POLLIN };
	poll(wanted, probes->count + 1, deadline_left(until));
}

static void probes_continue(struct probes *probes)
{
	size_t left = 0;
	for (size_t i = 0; i < probes->count; i++)
		if (!probe_continue(probes->group, &probes->list[i]))
			probes->list[left++] = probes->list[i];
	probes->count = left;
}

static void probes_close(struct probes *probes)
{
	for (size_t i = 0; i < probes->count; i++)
		probes->list[i].member->ops->release(probes->list[i].member, probes->list[i].connection, RELEASE_BROKEN);
}

/* ---- the thread */

static int64_t next_due(const struct group *group)
{
	int64_t next = DEADLINE_NEVER;
	for (size_t i = 0; i < group->count; i++) {
		const struct member *member = group->members[i];
		if (needs_probe(member) && member->probe_at_ms < next)
			next = member->probe_at_ms;
	}
	return next;
}

static void pause_if_closed(struct group *group)
{
	deadline_ms until = deadline_in(PAUSE_MS);
	pthread_mutex_lock(&group->lock);
	while (!wake_is_open(&group->wake) && !group->is_stopping && !deadline_passed(until))
		group_wait(group, until);
	pthread_mutex_unlock(&group->lock);
}

/* False once the group stops. */
static bool sleep_until_due(struct group *group, struct probes *probes)
{
	int64_t latest = deadline_in(SLEEP_MS_MAX);
	pthread_mutex_lock(&group->lock);
	bool is_stopping = group->is_stopping;
	int64_t until = next_due(group);
	wake_open(&group->wake); /* the application may have closed it */
	wake_drain(&group->wake);
	int fd = wake_fd(&group->wake);
	pthread_mutex_unlock(&group->lock);
	if (is_stopping)
		return false;
	probes_wait(probes, fd, until < latest ? until : latest);
	pause_if_closed(group);
	return true;
}

static void *recovery_run(void *argument)
{
	thread_set_name("craton-recovery");
	struct group *group = argument;
	struct probes probes = { .group = group };
	while (sleep_until_due(group, &probes)) {
		probes_continue(&probes);
		probes_begin(&probes);
	}
	probes_close(&probes);
	return NULL;
}

static bool start_thread(struct group *group)
{
	bool is_started = wake_open(&group->wake) && quiet_thread_start(&group->thread, recovery_run, group);
	if (!is_started)
		wake_close(&group->wake);
	return is_started;
}

void recovery_start(struct group *group)
{
	if (group->has_thread)
		wake_signal(&group->wake);
	else if (!group->is_stopping && group->settings.may_start_threads)
		group->has_thread = start_thread(group);
}

void recovery_end(struct group *group)
{
	pthread_mutex_lock(&group->lock);
	wake_signal(&group->wake);
	pthread_mutex_unlock(&group->lock);
	pthread_join(group->thread, NULL);
	wake_close(&group->wake);
}

/* ---- when every member is lost */

/* Where there is no thread, one call probes for all calls that wait. Releases the lock during the probes. */
static void probe_for_all(struct group *group, deadline_ms *deadline, struct own_delay *delay)
{
	struct probes probes = { .group = group };
	group->is_probing = true;
	pthread_mutex_unlock(&group->lock);
	probes_begin(&probes);
	while (probes.count) {
		int64_t now_ms = clock_ms();
		*deadline += own_delay_note(delay, now_ms);
		if (now_ms >= *deadline)
			break;
		probes_wait(&probes, -1, own_delay_plan_wait(delay, *deadline));
		probes_continue(&probes);
	}
	for (size_t i = 0; i < probes.count; i++)
		probe_end(group, &probes.list[i], ERR_TIMEOUT);
	probes_close(&probes);
	pthread_mutex_lock(&group->lock);
	group->is_probing = false;
	pthread_cond_broadcast(&group->changed);
}

/* Given up, or not to be probed for long; and neither a probe nor a call has tried lately. */
static bool is_far_off(const struct group *group, const struct member *member, int64_t now_ms)
{
	int64_t interval_ms = group->settings.recovery_interval_ms;
	int64_t tried_at_ms = member->sought_at_ms > member->failed_at_ms ? member->sought_at_ms : member->failed_at_ms;
	return member->is_lost && !member->is_probed && tried_at_ms + interval_ms <= now_ms && member->probe_at_ms > now_ms + interval_ms;
}

void recovery_hurry(struct group *group, int64_t now_ms)
{
	bool is_due = false;
	for (size_t i = 0; i < group->count; i++) {
		struct member *member = group->members[i];
		if (!is_far_off(group, member, now_ms))
			continue;
		member->probe_at_ms = 0;
		is_due = true;
	}
	if (is_due)
		recovery_start(group);
}

/* Members that were given up are probed again while a call waits for them. */
static int64_t next_hurry(const struct group *group, int64_t now_ms)
{
	return group->settings.recovery_retries < 0 ? DEADLINE_NEVER : now_ms + group->settings.recovery_interval_ms;
}

/* How long a call waits: until it is certain that no member is there, and then for wait_ms. */
static deadline_ms end_of_wait(const struct group *group, deadline_ms deadline, int64_t wait_ms)
{
	deadline_ms end = group->is_all_lost ? group->all_lost_at_ms + wait_ms : deadline;
	return end < deadline ? end : deadline;
}

bool recovery_wait(struct group *group, deadline_ms deadline, int64_t wait_ms, struct own_delay *delay)
{
	bool was_all_lost = false;
	pthread_mutex_lock(&group->lock);
	while (!group->is_stopping && group->lost_count == group->count) {
		int64_t now_ms = clock_ms(), delay_ms = own_delay_note(delay, now_ms);
		deadline += delay_ms;
		if (was_all_lost) /* an earlier delay has taken nothing of wait_ms */
			wait_ms += delay_ms;
		was_all_lost = group->is_all_lost;
		recovery_hurry(group, now_ms);
		deadline_ms end = end_of_wait(group, deadline, wait_ms), due = next_hurry(group, now_ms);
		bool is_ours = !group->has_thread && !group->is_probing;
		if (is_ours && next_due(group) < due)
			due = next_due(group);
		if (is_ours && due <= now_ms)
			probe_for_all(group, &deadline, delay);
		else if (end <= now_ms)
			break;
		else
			group_wait(group, own_delay_plan_wait(delay, due < end ? due : end));
	}
	bool is_recovered = group->lost_count < group->count && !group->is_stopping;
	pthread_mutex_unlock(&group->lock);
	return is_recovered;
}
