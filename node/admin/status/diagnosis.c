#include "node/admin/status/status.h"
#include "common/wire/levels.h"
#include "common/base/log/log_history.h"
#include "node/admin/admin_private.h"
#include "node/holders.h"
#include "common/status/view.h"
#include "store/cluster/members.h"
#include <stdlib.h>
#include <string.h>

static bool read_peer_vitals(struct node *node, const struct consensus_peer *peer,
                             struct vitals *out)
{
	struct peer_report report;
	return consensus_get_report(node->consensus, peer->node.id, &report) &&
	       vitals_unpack(report.data, report.size, out);
}

static void count_voter(Craton__NodeHealth *health, bool is_suspended, int64_t stall_ms)
{
	bool is_stalled = stall_ms >= VIEW_DISK_STALLED_MS;
	health->voters_connected++;
	health->voters_stalled += is_stalled;
	health->voters_working += !is_suspended && !is_stalled;
}

static void count_voters(struct node *node, const struct consensus_status *status,
                         Craton__NodeHealth *health)
{
	health->voters = status->self.voter;
	if (status->self.voter)
		count_voter(health, node_is_held_by_disk(node),
		            consensus_get_disk_stall_ms(node->consensus));

	for (size_t i = 0; i < status->peer_count; i++) {
		const struct consensus_peer *peer = &status->peers[i];
		health->voters += peer->node.voter;
		if (!peer->node.voter || !view_is_heard(peer->connected, peer->heard_ms_ago))
			continue;

		struct vitals vitals;
		int64_t stall_ms = 0;
		if (read_peer_vitals(node, peer, &vitals))
			stall_ms = vitals.numbers[VITAL_DISK_STALL_MS];
		count_voter(health, peer->is_suspended, stall_ms);
	}
}

bool diagnosis_is_stalled(struct node *node)
{
	struct consensus_status status;
	Craton__NodeHealth health = CRATON__NODE_HEALTH__INIT;
	consensus_status(node->consensus, &status);
	count_voters(node, &status, &health);
	return view_is_stalled(health.voters, health.voters_working, health.voters_stalled);
}

/* Returns true if `peer` serves applications, as far as this node knows. As in view_may_serve, a
 * peer that runs but has not reported its state yet counts as serving. */
static bool may_serve(struct node *node, const struct consensus_peer *peer)
{
	struct vitals vitals;
	bool has_vitals = read_peer_vitals(node, peer, &vitals);
	return view_is_heard(peer->connected, peer->heard_ms_ago) &&
	       (!has_vitals || vitals.numbers[VITAL_STATE] == NODE_SERVING);
}

/* Counts the witnesses, the members with a token, and the working tokens. The numbers stay 0 if the
 * directory cannot be read. */
static void count_tokens(struct node *node, const struct consensus_status *status,
                         Craton__NodeHealth *health)
{
	struct members records;
	if (members_read(node->directory, &records) != ERR_OK)
		return;

	health->witnesses = node->config->is_witness;
	health->tokens = !health->is_witness;
	health->tokens_working = !health->is_witness && node_state(node) == NODE_SERVING;

	for (size_t i = 0; i < status->peer_count; i++) {
		const Craton__MemberRecord *record = members_find_id(&records,
		                                                     status->peers[i].node.id);
		bool is_witness = record && record->member->is_witness;
		health->witnesses += is_witness;
		health->tokens += !is_witness;
		health->tokens_working += !is_witness && may_serve(node, &status->peers[i]);
	}

	members_finish(&records);
}

static bool is_second_token_out(struct node *node)
{
	if (!node->config->resident.module)
		return false;

	const struct holder_view *view = holders_borrow(node->holders);
	const struct holder *self = holder_view_find(view, (uint64_t)node->config->id);
	bool is_out = self && *self->holdings->trouble;
	holders_return(node->holders, view);
	return is_out;
}

bool diagnosis_add_health(struct node *node, const struct client *client,
                          const Craton__Hello *hello, Craton__HelloReply *reply)
{
	char name[ACCESS_NAME_SIZE];
	struct consensus_status status;
	if (!hello->wants_health)
		return true;

	Craton__NodeHealth *health = reply->health =
		message_create(&craton__node_health__descriptor);
	if (!health)
		return false;

	health->version = strdup(CRATON_VERSION);
	health->level_known = LEVEL_KNOWN;
	if (hello->is_library)
		return health->version != NULL;

	access_name(&client->identity, name);
	health->client = strdup(name);
	health->state = strdup(node_state_name(node_state(node)));
	health->in_contact = consensus_has_majority(node->consensus);
	health->is_suspended = node_is_held_by_disk(node);
	if (!consensus_is_suspended(node->consensus, NULL))
		health->disk_stall_ms = consensus_get_disk_stall_ms(node->consensus);
	health->wall_ms = clock_wall_ms();
	health->is_witness = node->config->is_witness;
	health->has_damaged_state = *damage_get_disk(&node->damage).unrepaired.text != '\0';
	health->is_second_token_out = is_second_token_out(node);

	consensus_status(node->consensus, &status);
	count_voters(node, &status, health);
	count_tokens(node, &status, health);

	return health->client && health->version && health->state &&
	       tokens_add_own_kinds(node, health);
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
