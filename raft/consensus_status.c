/* How things stand, as the raft thread sees them. */
#include "raft/consensus_private.h"
#include "common/base/wait.h"
#include <stdlib.h>

#define STATUS_MS 250 /* patience with a raft thread that is busy */

/* From any thread. */
static void add_what_the_world_knows(struct consensus *c, struct consensus_status *status)
{
	for (size_t i = 0; i < status->peer_count; i++) {
		struct peer_state state = peers_state(c->peers, status->peers[i].node.id);
		status->peers[i].clone = state.clone;
		status->peers[i].redirect = state.redirect;
		status->peers[i].connected = state.connected;
		status->peers[i].is_reached = state.is_reached;
		status->peers[i].heard_ms_ago = state.heard_ms_ago;
		status->peers[i].level = state.level;
		status->peers[i].certificate = state.certificate;
		status->peers[i].is_suspended = deferral_is_suspended(c, status->peers[i].node.id);
	}
	status->unreached_leader = peers_state(c->peers, status->leader).unreached;
	status->frames_refused = peers_refused(c->peers);
}

static void run_status(struct consensus *c, struct driver *driver, struct moment now, struct event *event)
{
	(void)now;
	free(event);
	if (!driver && !c->is_suspended)
		return;
	struct consensus_status *status = calloc(1, sizeof *status);
	if (!status)
		return;
	if (driver)
		driver_status(driver, status);
	else
		*status = c->suspension.status;
	add_what_the_world_knows(c, status);
	if (c->log)
		status->log_syncs = log_store_syncs(c->log);
	pthread_mutex_lock(&c->waiter_lock);
	c->status = *status;
	c->status_given = c->status_wanted;
	pthread_cond_broadcast(&c->status_changed);
	pthread_mutex_unlock(&c->waiter_lock);
	free(status);
}

/* The raft thread has been silent for an election timeout. If this node led, another one does by now. */
static void correct_stalled_status(struct consensus *c, struct consensus_status *status)
{
	add_what_the_world_knows(c, status);
	if (status->role != ROLE_LEADER || !status->peer_count)
		return;
	status->role = ROLE_FOLLOWER;
	status->leader = 0;
}

/* Asked of the raft thread; if that is busy for long (a snapshot is being restored), what was last known has to do. */
void consensus_status(struct consensus *c, struct consensus_status *out)
{
	bool is_stalled = stall_holds_raft_thread(c);
	struct event *event = is_stalled ? NULL : calloc(1, sizeof *event);
	deadline_ms until = deadline_in(STATUS_MS);
	pthread_mutex_lock(&c->waiter_lock);
	uint64_t mine = ++c->status_wanted;
	bool is_open = !c->is_closed;
	c->inside += is_open;
	pthread_mutex_unlock(&c->waiter_lock);
	bool asks = is_open && event;
	if (asks) {
		event->run = run_status;
		consensus_post(c, event);
	} else
		free(event);
	pthread_mutex_lock(&c->waiter_lock);
	while (asks && !c->is_closed && c->status_given < mine && wait_until(&c->status_changed, &c->waiter_lock, until))
		;
	*out = c->status;
	pthread_mutex_unlock(&c->waiter_lock);
	if (is_open && is_stalled)
		correct_stalled_status(c, out);
	if (is_open)
		waiter_leave(c);
}

void consensus_redirect(struct consensus *c, uint64_t id, const struct address *address)
{
	peers_redirect(c->peers, id, address);
}

enum err consensus_probe(struct consensus *c, const struct address *address, char name[IDENTITY_NAME_MAX + 1])
{
	return peers_probe(c->peers, address, name);
}

void consensus_publish_report(struct consensus *c, const struct peer_report *report)
{
	peers_publish_report(c->peers, report);
}

bool consensus_get_report(struct consensus *c, uint64_t id, struct peer_report *out)
{
	return peers_get_report(c->peers, id, out);
}
