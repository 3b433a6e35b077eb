#include "ha/group_private.h"
#include "ha/settings/settings_file.h"
#include "common/base/wait.h"
#include <assert.h>
#include <stdlib.h>

struct group_settings group_settings_of(const struct client_config *config, bool may_start_threads)
{
	return (struct group_settings){
		.slot = (uint32_t)config->slot,
		.command_ms = config->command_ms,
		.may_hedge = config->hedge_mode == HEDGE_AUTO,
		.hedge_least_ms = config->hedge_least_ms,
		.hedge_most_ms = config->hedge_most_ms,
		.recovery_retries = config->recovery_retries,
		.recovery_interval_ms = config->recovery_interval_ms,
		.recovery_wait_ms = config->recovery_wait_ms,
		.outage_ms = config->outage_ms,
		.may_start_threads = may_start_threads,
	};
}

void group_set_slot(struct group *group, uint32_t slot)
{
	group->settings.slot = slot;
}

struct group *group_create(const struct group_settings *settings, struct member *const *members,
                           size_t count)
{
	assert(count >= 1 && count <= MEMBERS_MAX);
	struct group *group = calloc(1, sizeof *group);
	if (!group) {
		for (size_t i = 0; i < count; i++)
			members[i]->ops->destroy(members[i]);
		return NULL;
	}

	for (size_t i = 0; i < count; i++) {
		group->members[i] = members[i];
		members[i]->bit = (uint32_t)1 << i;
	}

	group->settings = *settings;
	group->count = count;
	group->hedge_credit = HEDGE_CREDIT_MAX;

	pthread_mutex_init(&group->lock, NULL);
	pthread_mutex_init(&group->membership.lock, NULL);
	random_bytes(&group->chance, sizeof group->chance);
	group->chance |= 1; /* xorshift stays at zero */
	pthread_cond_init(&group->changed, NULL);
	return group;
}

/* ---- members come and go */

/* Begins a new phase if no call of the previous phase is still running. So after two new phases, no
 * call is left that began before a member was dropped. */
static void begin_phase(struct group *group)
{
	if (group->running[!group->phase])
		return;

	group->phase = !group->phase;
	for (struct member *member = group->dropped; member; member = member->next_dropped)
		if (member->phases_left > 0)
			member->phases_left--;
}

static void free_dropped(struct group *group)
{
	if (group->is_stopping)
		return;

	begin_phase(group);
	begin_phase(group);

	struct member **at = &group->dropped;
	while (*at) {
		struct member *member = *at;
		if (member->phases_left || atomic_load(&member->multiparts)) {
			at = &member->next_dropped;
			continue;
		}

		*at = member->next_dropped;
		member->ops->destroy(member);
	}
}

static uint32_t find_free_bit(const struct group *group)
{
	uint32_t used = 0;
	for (size_t i = 0; i < group->count; i++)
		used |= group->members[i]->bit;
	for (const struct member *member = group->dropped; member; member = member->next_dropped)
		used |= member->bit;

	return ~used & (used + 1);
}

/* If all members are lost, the new member also counts as lost until a probe has reached it. */
static void add_member(struct group *group, struct member *member, uint32_t bit)
{
	member->bit = bit;
	atomic_store(&member->era, group->era);
	member->is_lost = group->lost_count == group->count;
	member->is_suspect = !member->is_lost;

	group->lost_count += member->is_lost;
	group->members[group->count++] = member;

	recovery_start(group);
	pthread_cond_broadcast(&group->changed);
}

enum err group_add(struct group *group, struct member *member)
{
	pthread_mutex_lock(&group->lock);
	free_dropped(group);

	uint32_t bit = find_free_bit(group);
	enum err err = ERR_OK;
	if (group->is_stopping)
		err = ERR_CLOSED;
	else if (!bit)
		err = ERR_BUSY;
	else
		add_member(group, member, bit);
	pthread_mutex_unlock(&group->lock);

	if (err != ERR_OK)
		member->ops->destroy(member);
	return err;
}

static void drop_member(struct group *group, struct member *member)
{
	size_t i = 0;
	while (group->members[i] != member)
		i++;
	for (group->count--; i < group->count; i++)
		group->members[i] = group->members[i + 1];
	group->lost_count -= member->is_lost;
	group->losses += !member->is_lost;

	member->is_lost = member->is_suspect = false;
	member->is_dropped = true;
	member->phases_left = 2;
	member->next_dropped = group->dropped;
	group->dropped = member;

	if (group->lost_count == group->count)
		members_probe_now(group);
	pthread_cond_broadcast(&group->changed);
}

bool group_drop(struct group *group, struct member *member)
{
	pthread_mutex_lock(&group->lock);
	bool is_dropped = !group->is_stopping && group->count > 1;
	free_dropped(group);
	if (is_dropped)
		drop_member(group, member);
	pthread_mutex_unlock(&group->lock);

	if (is_dropped)
		member->ops->retire(member);
	return is_dropped;
}

/* ---- the end */

void group_stop(struct group *group)
{
	pthread_mutex_lock(&group->lock);
	group->is_stopping = true;
	bool had_thread = group->has_thread;
	group->has_thread = false;
	pthread_cond_broadcast(&group->changed);
	pthread_mutex_unlock(&group->lock);

	for (size_t i = 0; i < group->count; i++)
		group->members[i]->ops->interrupt(group->members[i]);
	for (struct member *member = group->dropped; member; member = member->next_dropped)
		member->ops->interrupt(member);

	membership_end(group);
	if (had_thread)
		recovery_end(group);
}

void group_destroy(struct group *group)
{
	if (!group)
		return;

	group_stop(group);
	for (size_t i = 0; i < group->count; i++)
		group->members[i]->ops->destroy(group->members[i]);
	for (struct member *member = group->dropped, *next; member; member = next) {
		next = member->next_dropped;
		member->ops->destroy(member);
	}

	settings_file_destroy(group->settings_file);
	pthread_cond_destroy(&group->changed);
	pthread_mutex_destroy(&group->membership.lock);
	pthread_mutex_destroy(&group->lock);
	free(group);
}

void group_close_free(struct group *group, int64_t heard_before_ms)
{
	struct member *members[MEMBERS_MAX];

	pthread_mutex_lock(&group->lock);
	unsigned phase = members_hold(group);
	size_t count = group->count;
	for (size_t i = 0; i < count; i++)
		members[i] = group->members[i];
	pthread_mutex_unlock(&group->lock);

	for (size_t i = 0; i < count; i++)
		members[i]->ops->close_free(members[i], heard_before_ms);

	pthread_mutex_lock(&group->lock);
	members_release(group, phase);
	pthread_mutex_unlock(&group->lock);
}

void group_wait(struct group *group, deadline_ms until)
{
	wait_until(&group->changed, &group->lock, until);
}

uint64_t group_total_losses(struct group *group)
{
	pthread_mutex_lock(&group->lock);
	uint64_t losses = group->total_losses;
	pthread_mutex_unlock(&group->lock);
	return losses;
}

bool group_is_stopping(struct group *group)
{
	pthread_mutex_lock(&group->lock);
	bool is_stopping = group->is_stopping;
	pthread_mutex_unlock(&group->lock);
	return is_stopping;
}

static uint64_t changes_locked(const struct group *group)
{
	return 2 * group->total_losses - group->is_all_lost;
}

uint64_t group_changes(struct group *group)
{
	pthread_mutex_lock(&group->lock);
	uint64_t changes = changes_locked(group);
	pthread_mutex_unlock(&group->lock);
	return changes;
}

void group_wait_for_change(struct group *group, uint64_t seen, deadline_ms until)
{
	pthread_mutex_lock(&group->lock);
	while (!group->is_stopping && changes_locked(group) == seen && !deadline_passed(until))
		group_wait(group, until);
	pthread_mutex_unlock(&group->lock);
}
