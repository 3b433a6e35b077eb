/* Which nodes are let in: members of the configuration, and where this node is out of contact
 * others that hold the cluster's secret, too. A node that was away does not know which nodes have
 * joined, and one of them may lead now. In contact it has applied all that was settled, so there a
 * node that its configuration lacks has nothing to say.
 *
 * A removed node is told that it was removed. As long as the configuration still has it, it is a
 * member: it may lead, and hand leadership over. */
#include "raft/peer/peers_private.h"
#include "common/base/terminal/advice.h"
#include "common/base/log/log.h"
#include <inttypes.h>
#include <string.h>
#include <sys/socket.h>

/* An id is bound to its name. A name may come back under a new id, which is always a higher one: a
 * node that reads the log from its beginning finds members there that were replaced since, and has
 * to listen to those that came after them. */
static bool contradicts(const struct peer *peer, uint64_t id, const char *name)
{
	bool same_id = peer->id == id;
	bool same_name = strcmp(peer->name, name) == 0;
	return same_id != same_name && (same_id || (peer->belongs && id < peer->id));
}

static bool is_member(struct peers *peers, uint64_t id)
{
	bool belongs = false;
	pthread_mutex_lock(&peers->lock);
	for (size_t i = 0; i < peers->count; i++)
		belongs = belongs || (peers->all[i]->id == id && peers->all[i]->belongs);
	pthread_mutex_unlock(&peers->lock);
	return belongs;
}

static bool is_bound(struct peers *peers, uint64_t id, const char *name)
{
	bool is_right = id != peers->config.self &&
	                strcmp(name, tls_identity(peers->config.tls)->name) != 0;

	pthread_mutex_lock(&peers->lock);
	for (size_t i = 0; i < peers->count && is_right; i++)
		is_right = !contradicts(peers->all[i], id, name);
	pthread_mutex_unlock(&peers->lock);
	return is_right;
}

enum access access_decide(bool belongs, bool is_removed, bool is_in_contact)
{
#ifdef PLANT_LET_REMOVED_IN /* a mistake for the simulator to find */
	return ACCESS_GRANTED;
#endif
	if (belongs)
		return ACCESS_GRANTED;
	if (is_removed)
		return ACCESS_REMOVED;
	return is_in_contact ? ACCESS_REFUSED : ACCESS_GRANTED;
}

enum era_order era_compare(uint64_t ours, uint64_t theirs)
{
#ifdef PLANT_LET_LEFT_BEHIND_IN /* a mistake for the simulator to find */
	return ERA_SAME;
#endif
	if (ours == theirs || ours == ERA_UNKNOWN || theirs == ERA_UNKNOWN)
		return ERA_SAME;
	return theirs < ours ? ERA_EARLIER : ERA_LATER;
}

enum access peers_access(void *context, uint64_t id, const char *name)
{
	const struct peers_config *config = &((struct peers *)context)->config;
	bool belongs = is_member(context, id);
	bool is_removed = !belongs && id != config->self && config->is_removed(config->context, id);
	bool is_in_contact = config->is_in_contact(config->context);

	enum access access = access_decide(belongs, is_removed, is_in_contact);
	if (access == ACCESS_GRANTED && !is_bound(context, id, name))
		return ACCESS_REFUSED;
	return access;
}

bool peers_is_remembered(void *context, uint64_t id, const struct id *incarnation)
{
	struct peers *peers = context;
	if (incarnations_confirm(peers->config.incarnations, id, incarnation))
		return true;

	log_error("raft",
	          "peer has wrong state folder id=%" PRIu64
	          " do=\"start it with the folder it had ([node] state), or " ADVICE_REPLACE_NODE
	          "\"",
	          id);
	return false;
}

/* ------------------------------------------------------------------ open connections */

static void end_connections(struct peers *peers, struct peer *peer)
{
	peer->is_barred = true;

	pthread_mutex_lock(&peers->lock);
	for (const struct connection *connection = peers->connections; connection;
	     connection = connection->next)
		if (connection->peer == peer && !connection->has_ended)
			shutdown(connection->fd, SHUT_RDWR);
	pthread_mutex_unlock(&peers->lock);

	pthread_mutex_lock(&peer->lock);
	peer_drop_queue_locked(peer);
	pthread_mutex_unlock(&peer->lock);

	peer_interrupt(peer);
}

struct guest {
	struct peer *peer;
	uint64_t era;
	char name[IDENTITY_NAME_MAX + 1];
};

static size_t list_guests(struct peers *peers, struct guest guests[PEERS_MAX])
{
	size_t count = 0;
	pthread_mutex_lock(&peers->lock);
	for (size_t i = 0; i < peers->count; i++) {
		struct peer *peer = peers->all[i];
		if (peer->belongs || peer->is_barred)
			continue;

		guests[count].peer = peer;
		guests[count].era = peer->era;
		memcpy(guests[count].name, peer->name, sizeof peer->name);
		count++;
	}
	pthread_mutex_unlock(&peers->lock);
	return count;
}

/* A joining node admits every node that holds the secret. Once it has its cluster's state, and so
 * an era, only nodes of that era stay. */
static bool stays(struct peers *peers, const struct guest *guest)
{
	uint64_t era = peers->greeter.era(peers);
	return peers_access(peers, guest->peer->id, guest->name) == ACCESS_GRANTED &&
	       era_compare(era, guest->era) == ERA_SAME;
}

void peers_review(struct peers *peers)
{
	struct guest guests[PEERS_MAX];
	if (!atomic_exchange(&peers->has_guests, false))
		return;

	size_t count = list_guests(peers, guests);
	for (size_t i = 0; i < count; i++) {
		struct peer *peer = guests[i].peer;
		if (stays(peers, &guests[i])) {
			peers->has_guests = true;
			continue;
		}

		log_info("raft", "peer is not a member id=%" PRIu64 " name=%s", peer->id,
		         guests[i].name);
		end_connections(peers, peer);
	}
}
