/* Deferral: a node that is suspended, or whose disk hangs, leaves requests to a peer that knows
 * better (consensus_defers).
 *
 * It learns that a peer is in contact from
 * - a leader's messages. A leader without a majority stops sending them within two election
 *   timeouts;
 * - MESSAGE_SUSPENDED_RESULT, with which a running peer answers each MESSAGE_SUSPENDED.
 *
 * These two messages also carry machine_ops.revoked of the sender. That is never above the sender's
 * applied index, and a witness sends 0, because it cannot take over requests. So among the nodes
 * with a token that are out of contact, the one that has applied most never defers.
 *
 * Messages are noted on the peers' threads, because the raft thread may be waiting for the disk. */
#include "raft/consensus_private.h"

#define START_ELECTIONS 2 /* for the peers to connect to a node that has just started */

/* ------------------------------------------------------------------ from any thread */

/* The peer's entry, or else the one that expires first. */
static struct peer_service *find_service_locked(struct consensus *c, uint64_t id)
{
	struct peer_service *oldest = &c->services[0];
	for (size_t i = 0; i < NODES_MAX; i++) {
		if (c->services[i].id == id)
			return &c->services[i];
		if (c->services[i].until_ms < oldest->until_ms)
			oldest = &c->services[i];
	}
	return oldest;
}

static void note_service(struct consensus *c, struct peer_service service, int64_t valid_ms)
{
	service.until_ms = clock_ms() + valid_ms;

	pthread_mutex_lock(&c->service_lock);
	*find_service_locked(c, service.id) = service;
	pthread_mutex_unlock(&c->service_lock);
}

static void note_contact(struct consensus *c, uint64_t id)
{
	note_service(c, (struct peer_service){ .id = id, .is_in_contact = true },
	             c->config.election_ms);
}

bool deferral_owns(const struct message *m)
{
	return m->kind == MESSAGE_SUSPENDED || m->kind == MESSAGE_SUSPENDED_RESULT;
}

void deferral_note(struct consensus *c, const struct message *m)
{
	if (m->kind == MESSAGE_APPEND || m->kind == MESSAGE_INSTALL)
		note_contact(c, m->from);
	if (!deferral_owns(m))
		return;

	struct peer_service service = {
		.id = m->from,
		.revoked = m->suspended.revoked,
		.is_in_contact = m->suspended.is_in_contact,
		.is_suspended = m->kind == MESSAGE_SUSPENDED,
	};
	note_service(c, service, c->config.election_ms);
}

void deferral_await_peers(struct consensus *c)
{
	note_service(c, (struct peer_service){ .id = c->config.self, .is_in_contact = true },
	             START_ELECTIONS * c->config.election_ms);
}

bool consensus_defers(struct consensus *c)
{
	bool is_stalled = consensus_get_disk_stall_ms(c) && !consensus_in_contact(c);
	if (!c->may_defer && !is_stalled)
		return false;

	bool defers = false;
	int64_t now_ms = clock_ms();
	uint64_t applied = c->applied;

	pthread_mutex_lock(&c->service_lock);
	for (size_t i = 0; i < NODES_MAX && !defers; i++) {
		const struct peer_service *service = &c->services[i];
		defers = now_ms < service->until_ms &&
		         (service->is_in_contact || service->revoked > applied);
	}
	pthread_mutex_unlock(&c->service_lock);

	return defers;
}

bool deferral_is_suspended(struct consensus *c, uint64_t id)
{
	pthread_mutex_lock(&c->service_lock);
	const struct peer_service *service = find_service_locked(c, id);
	bool is_suspended = service->id == id && service->is_suspended &&
	                    clock_ms() < service->until_ms;
	pthread_mutex_unlock(&c->service_lock);
	return is_suspended;
}

/* ------------------------------------------------------------------ the raft thread */

static uint64_t get_revoked(const struct consensus *c)
{
	if (c->config.is_witness)
		return 0;

	const struct machine_ops *ops = c->config.machine_ops;
	uint64_t applied = c->applied;
	uint64_t revoked = ops->revoked ? ops->revoked(c->config.machine) : applied;
	return revoked < applied ? revoked : applied;
}

/* A new leader counts as in contact: it will be before it commits anything. */
void deferral_answer(struct consensus *c, uint64_t to)
{
	struct message m = { .kind = MESSAGE_SUSPENDED_RESULT };
	m.suspended.revoked = get_revoked(c);
	m.suspended.is_in_contact = consensus_has_majority(c) || driver_leads(c->driver);
	peers_send(c->peers, to, &m);
}

void deferral_announce(struct consensus *c)
{
	const struct consensus_status *status = &c->suspension.status;
	struct message m = { .kind = MESSAGE_SUSPENDED, .suspended.revoked = get_revoked(c) };

	for (size_t i = 0; i < status->peer_count; i++) {
		uint64_t id = status->peers[i].node.id;
		if (peers_state(c->peers, id).connected)
			peers_send(c->peers, id, &m);
	}

	peers_send_now(c->peers);
}
