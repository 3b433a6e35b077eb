#include "node/admin/status.h"
#include "base/log/log_history.h"
#include "node/admin/admin_private.h"
#include "status/view.h"
#include <stdlib.h>
#include <string.h>

static void count_voters(struct node *node, Craton__NodeHealth *health)
{
	struct consensus_status status;
	consensus_status(node->consensus, &status);
	health->voters = health->voters_connected = status.self.voter;
	health->voters_working = status.self.voter && !health->is_suspended;
	for (size_t i = 0; i < status.peer_count; i++) {
		const struct consensus_peer *peer = &status.peers[i];
		bool is_heard = peer->node.voter && view_is_heard(peer->connected, peer->heard_ms_ago);
		health->voters += peer->node.voter;
		health->voters_connected += is_heard;
		health->voters_working += is_heard && !peer->is_suspended;
	}
}

bool diagnosis_add_health(struct node *node, const struct client *client, const Craton__Hello *hello, Craton__HelloReply *reply)
{
	char name[ACCESS_NAME_SIZE];
	if (!hello->wants_health)
		return true;
	Craton__NodeHealth *health = reply->health = message_create(&craton__node_health__descriptor);
	if (!health)
		return false;
	access_name(&client->identity, name);
	health->client = strdup(name);
	health->version = strdup(CRATON_VERSION);
	health->state = strdup(node_state_name(node_state(node)));
	health->in_contact = consensus_has_majority(node->consensus);
	health->is_suspended = consensus_is_suspended(node->consensus, NULL);
	health->wall_ms = clock_wall_ms();
	count_voters(node, health);
	return health->client && health->version && health->state && tokens_add_own_kinds(node, health);
}

static bool add_event(Craton__Status *status, const struct log_event *from)
{
	Craton__LogEvent *event = MESSAGE_APPEND(status, events);
	if (!event)
		return false;
	event->wall_ms = from->wall_ms;
	event->level = strdup(log_level_name(from->level));
	event->module = strdup(from->module);
	event->text = strdup(from->text);
	return event->level && event->module && event->text;
}

bool diagnosis_add_events(Craton__Status *status)
{
	struct log_event *events = calloc(LOG_HISTORY_MAX, sizeof *events);
	bool ok = events != NULL;
	size_t count = ok ? log_history_read(events, LOG_HISTORY_MAX) : 0;
	for (size_t i = 0; ok && i < count; i++)
		ok = add_event(status, &events[i]);
	free(events);
	return ok;
}
