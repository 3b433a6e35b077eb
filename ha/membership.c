#include "ha/membership.h"
#include "common/base/routine.h"
#include "common/base/thread_name.h"
#include "ha/connection.h"
#include "ha/group_private.h"
#include "ha/settings/settings_file.h"
#include "common/base/log/log.h"
#include "common/wire/transport/call.h"
#include <string.h>

/* The least time between two requests for the list. A process that ends sooner sends none. */
#define ASK_PAUSE_MS 1000
/* The pause after a request for the list has failed. */
#define ASK_AGAIN_MS 10000
/* The time limit of a request for the list. */
#define ASK_MOST_MS 2000

/* ---- following the list. Only one thread at a time changes the group's members, so that thread
 * reads them without the lock. */

static struct member *find_member(const struct group *group, const char *name)
{
	for (size_t i = 0; i < group->count; i++)
		if (strcmp(group->members[i]->name, name) == 0)
			return group->members[i];
	return NULL;
}

static enum err add_node(struct group *group, const struct client_member *node)
{
	const struct member_source *source = &group->membership.source;
	struct member *member = source->create(source, node);
	if (!member)
		return ERR_NO_MEMORY;

	/* Record that the member's address comes from the list, and not from craton.conf. */
	member->ops->learn_address(member, &node->address);
	enum err err = group_add(group, member);
	if (err == ERR_OK)
		log_info("ha", "member learned name=%s address=%s", node->name, node->address_text);
	return err;
}

static enum err follow_node(struct group *group, const struct client_member *node)
{
	struct member *member = find_member(group, node->name);
	if (!member)
		return add_node(group, node);

	if (member->ops->learn_address(member, &node->address))
		log_info("ha", "member address learned name=%s address=%s", node->name,
		         node->address_text);
	return ERR_OK;
}

static void drop_removed(struct group *group, const Craton__MemberListReply *list)
{
	for (size_t i = group->count; i--;) {
		struct member *member = group->members[i];
		if (!client_member_is_removed(list, member->name))
			continue;
		if (group_drop(group, member))
			log_info("ha", "member dropped name=%s", member->name);
	}
}

/* Members leave one at a time, and a removed node exits. A list that removes a majority that still
 * answers may be one member's false claim, so it is not followed until they are lost. */
static bool removes_live_majority(struct group *group, const Craton__MemberListReply *list)
{
	size_t removed = 0;

	pthread_mutex_lock(&group->lock);
	for (size_t i = 0; i < group->count; i++)
		if (!group->members[i]->is_lost &&
		    client_member_is_removed(list, group->members[i]->name))
			removed++;
	pthread_mutex_unlock(&group->lock);

	return removed >= 2 && removed > group->count / 2;
}

/* Adds members before it drops any, because the group's last member is never dropped. */
static enum err follow_list(struct group *group, const Craton__MemberListReply *list)
{
	struct client_member node;
	enum err err = ERR_OK;
	for (size_t i = 0; i < list->n_members && err == ERR_OK; i++)
		if (client_member_from_list(list->members[i], &node))
			err = follow_node(group, &node);
	if (removes_live_majority(group, list))
		return ERR_REFUSED;

	drop_removed(group, list);
	return err;
}

/* ---- requesting the list */

static enum err ask_for_list(struct group *group, uint64_t version, Craton__Reply **reply)
{
	Craton__MemberListRequest body = CRATON__MEMBER_LIST_REQUEST__INIT;
	struct request request = REQUEST_INIT;
	request.message.body_case = CRATON__REQUEST__BODY_MEMBER_LIST;
	request.message.member_list = &body;
	request.index_min = version;
	request.is_look = true;
	request.most_ms = ASK_MOST_MS;

	enum err err = group_call(group, &request, reply);
	if (err != ERR_OK)
		return err;

	bool is_list = (*reply)->fault == CRATON__FAULT__FAULT_NONE &&
	               (*reply)->body_case == CRATON__REPLY__BODY_MEMBER_LIST;
	return is_list && (*reply)->member_list->version >= version ? ERR_OK : ERR_REFUSED;
}

static void update_members(struct group *group)
{
	struct membership *membership = &group->membership;
	Craton__Reply *reply = NULL;

	pthread_mutex_lock(&group->lock);
	uint64_t version = membership->told;
	pthread_mutex_unlock(&group->lock);

	enum err err = ask_for_list(group, version, &reply);
	if (err == ERR_OK)
		err = follow_list(group, reply->member_list);
	if (err != ERR_OK)
		log_debug("ha", "member list not updated err=%s", err_name(err));

	pthread_mutex_lock(&group->lock);
	if (err == ERR_OK)
		membership->known = reply->member_list->version;
	membership->ask_at_ms = clock_ms() + (err == ERR_OK ? ASK_PAUSE_MS : ASK_AGAIN_MS);
	pthread_mutex_unlock(&group->lock);

	reply_free(reply);
}

static void end_update(struct group *group)
{
	pthread_mutex_lock(&group->lock);
	group->membership.is_updating = false;
	pthread_mutex_unlock(&group->lock);
}

/* ---- in a thread */

static deadline_ms next_due(const struct membership *membership)
{
	return membership->is_reading ? DEADLINE_NEVER : membership->ask_at_ms;
}

static bool wait_until_due(struct group *group)
{
	struct membership *membership = &group->membership;

	pthread_mutex_lock(&group->lock);
	membership->is_waiting = true;
	while (!group->is_stopping && !deadline_passed(next_due(membership)))
		group_wait(group, next_due(membership));
	membership->is_waiting = false;

	bool is_stopping = group->is_stopping;
	pthread_mutex_unlock(&group->lock);
	return !is_stopping;
}

static void *run_update(void *argument)
{
	thread_set_name("craton-members");
	struct group *group = argument;
	struct membership *membership = &group->membership;

	if (wait_until_due(group))
		update_members(group);

	pthread_mutex_lock(&membership->lock);
	if (membership->has_thread) /* otherwise membership_end joins this thread */
		pthread_detach(pthread_self());
	membership->has_thread = false;
	end_update(group);
	pthread_mutex_unlock(&membership->lock);
	return NULL;
}

static bool start_thread(struct group *group)
{
	struct membership *membership = &group->membership;
	pthread_mutex_lock(&membership->lock);
	if (!group_is_stopping(group))
		membership->has_thread = quiet_thread_start(&membership->thread, run_update, group);
	bool is_started = membership->has_thread;
	pthread_mutex_unlock(&membership->lock);
	return is_started;
}

void membership_update(struct group *group)
{
	if (group->settings.may_start_threads && start_thread(group))
		return;

	update_members(group);
	end_update(group);
}

bool membership_claim_update(struct group *group)
{
	struct membership *membership = &group->membership;
	bool is_possible = membership->source.create && !membership->is_updating &&
	                   !membership->is_reading && !group->is_stopping;
	if (!is_possible)
		return false;

	/* A thread can wait until the request is due, but a call cannot. */
	if (!group->settings.may_start_threads && !deadline_passed(membership->ask_at_ms))
		return false;

	membership->is_updating = true;
	return true;
}

bool membership_hurry(struct group *group, int64_t now_ms)
{
	struct membership *membership = &group->membership;
	if (!membership->source.create || membership->told <= membership->known)
		return false;

	/* The longer pause after a failed request is kept. */
	int64_t left_ms = membership->ask_at_ms - now_ms;
	if (left_ms > 0 && left_ms <= ASK_PAUSE_MS) {
		membership->ask_at_ms = now_ms;
		pthread_cond_broadcast(&group->changed);
	}
	return true;
}

bool membership_read_settings(struct group *group)
{
	struct membership *membership = &group->membership;

	pthread_mutex_lock(&group->lock);
	bool is_being_read = membership->is_reading;
	bool is_possible = !is_being_read && (!membership->is_updating || membership->is_waiting) &&
	                   !group->is_stopping;
	if (is_possible)
		membership->is_reading = true;
	pthread_mutex_unlock(&group->lock);
	if (!is_possible)
		return !is_being_read;

	bool has_changed = settings_file_follow(group->settings_file, group);

	pthread_mutex_lock(&group->lock);
	if (has_changed)
		membership->known = 0; /* members that only the list has were dropped */
	membership->is_reading = false;
	pthread_cond_broadcast(&group->changed);
	pthread_mutex_unlock(&group->lock);
	return true;
}

void membership_end(struct group *group)
{
	struct membership *membership = &group->membership;
	pthread_mutex_lock(&membership->lock);
	bool had_thread = membership->has_thread;
	membership->has_thread = false;
	pthread_mutex_unlock(&membership->lock);

	if (had_thread)
		pthread_join(membership->thread, NULL);
}

/* ---- the group */

void group_follow_list(struct group *group, const struct member_source *source)
{
	group->membership.source = *source;
	group->membership.ask_at_ms = clock_ms() + ASK_PAUSE_MS;
}

static struct member *create_node(const struct member_source *source,
                                  const struct client_member *node)
{
	return node_member_create(node, source->tls, source->connect_ms, source->may_start_threads);
}

struct group *group_create_configured(const struct client_config *config, struct tls *tls,
                                      bool may_start_threads)
{
	const struct group_settings settings = group_settings_of(config, may_start_threads);
	const struct member_source source = { create_node, tls, config->connect_ms,
		                              may_start_threads };

	struct member *members[MEMBERS_MAX];
	size_t count = 0;
	for (; count < config->member_count; count++) {
		members[count] = create_node(&source, &config->members[count]);
		if (!members[count])
			break;
	}
	if (count < config->member_count) {
		while (count--)
			members[count]->ops->destroy(members[count]);
		return NULL;
	}

	struct group *group = group_create(&settings, members, count);
	if (!group)
		return NULL;

	group_take_census(group);
	group->settings_file = settings_file_create(config, &source);
	if (client_config_has_remote(config) && config->learns_members)
		group_follow_list(group, &source);
	return group;
}
