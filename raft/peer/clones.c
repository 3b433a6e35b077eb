/* A clone is a second process with a node's id, certificate and state folder. Each process tells a
 * random instance id in its greeting, and only one instance of a node is listened to: the one that
 * this node's own connection reaches, or else the first that connects.
 *
 * Another instance is refused. It may be the node itself after a restart, while connections of the
 * last process linger. It is a clone once the admitted process is heard from well after the other's
 * first attempt. */
#include "common/base/terminal/advice.h"
#include "common/base/log/log.h"
#include "raft/peer/peers_private.h"
#include <inttypes.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#define OVERLAP_MS 500    /* for which both processes must have run */
#define REMINDER_MS 60000 /* between two log lines about a node's clones */

bool peer_address_equal(const struct address *a, const struct address *b)
{
	return a->port == b->port && strcasecmp(a->host, b->host) == 0;
}

static bool is_running_locked(const struct peer *peer)
{
	for (const struct connection *connection = peer->peers->connections; connection;
	     connection = connection->next)
		if (connection->peer == peer && !connection->has_ended)
			return true;
	return peer->is_reached;
}

/* Since when this instance has been refused. */
static int64_t note_rival_locked(struct peer *peer, const struct id *instance, int64_t now_ms)
{
	for (size_t i = 0; i < RIVALS_MAX; i++)
		if (peer->rivals[i].since_ms && id_equal(&peer->rivals[i].instance, instance))
			return peer->rivals[i].since_ms;
	peer->rivals[peer->rival_count++ % RIVALS_MAX] = (struct peer_rival){ *instance, now_ms };
	return now_ms;
}

/* A clone does not stand in while the original is down, unless it has been given the node's address
 * since. */
static bool is_known_clone_locked(const struct peer *peer, const struct greeted *with)
{
	return peer->clone.seen_ms && with->address.port &&
	       peer_address_equal(&with->listen, &peer->clone.address) &&
	       !peer_address_equal(&with->listen, &peer->address) &&
	       !peer_address_equal(&with->listen, &peer->listen);
}

static void admit_instance_locked(struct peer *peer, const struct greeted *with)
{
	peer->instance = with->instance;
	peer->listen = with->listen;
	memset(peer->rivals, 0, sizeof peer->rivals);
}

/* Sets *redials if this node's connection goes to a stand-in, and the new instance may be at the
 * configured address. */
static enum instance_verdict judge_instance_locked(struct peer *peer, const struct greeted *with,
                                                   bool *is_news, bool *redials)
{
	int64_t now_ms = clock_ms();
	if (id_equal(&peer->instance, &with->instance))
		return INSTANCE_ADMITTED;
	if (!is_running_locked(peer) && is_known_clone_locked(peer, with))
		return INSTANCE_REFUSED;
	if (!is_running_locked(peer)) {
		admit_instance_locked(peer, with);
		return INSTANCE_ADMITTED;
	}
	size_t rivals_before = peer->rival_count;
	int64_t since_ms = note_rival_locked(peer, &with->instance, now_ms);
	bool is_original_reached = peer->is_reached &&
	                           peer_address_equal(&peer->reached_at, &peer->address);
	*redials = peer->rival_count != rivals_before && peer->is_reached && !is_original_reached;
	if (*redials)
		peer->route = ROUTE_CONFIGURED;
	if (peer->heard_ms < since_ms + OVERLAP_MS)
		return INSTANCE_REFUSED;
	*is_news = !peer->clone_logged_ms || now_ms - peer->clone_logged_ms >= REMINDER_MS;
	peer->clone_logged_ms = *is_news ? now_ms : peer->clone_logged_ms;
	peer->clone = (struct consensus_clone){ .seen_ms = now_ms, .address = with->listen };
	return is_original_reached ? INSTANCE_CLONE : INSTANCE_REFUSED;
}

/* Only a node in contact knows the current address for certain, and so which process has to end. */
enum instance_verdict peers_judge_instance(void *context, const struct greeted *with)
{
	struct peers *peers = context;
	struct peer *peer = peers_find(peers, with->id);
	char address[ADDRESS_TEXT_SIZE];
	bool is_news = false, redials = false;
	if (!peer)
		return INSTANCE_ADMITTED;
	pthread_mutex_lock(&peers->lock);
	enum instance_verdict verdict = judge_instance_locked(peer, with, &is_news, &redials);
	pthread_mutex_unlock(&peers->lock);
	if (redials)
		peer_interrupt(peer);
	address_text(&with->listen, address);
	if (is_news)
		log_warn("raft",
		         "peer has a clone id=%" PRIu64 " name=%s listen=%s do=\"" ADVICE_STOP_CLONE
		         "\"",
		         with->id, with->name, address);
	bool can_end = peers->config.is_in_contact(peers->config.context);
	return verdict == INSTANCE_CLONE && !can_end ? INSTANCE_REFUSED : verdict;
}

bool peer_admits_locked(struct peer *peer, const struct greeted *with)
{
	if (id_is_zero(&peer->instance) && !is_running_locked(peer))
		/* a node that was not known before its greeting */
		admit_instance_locked(peer, with);
	return id_equal(&peer->instance, &with->instance);
}

void peer_note_reached(struct peer *peer, const struct greeted *with, const struct address *address)
{
	struct peers *peers = peer->peers;
	pthread_mutex_lock(&peers->lock);
	peer->is_reached = with != NULL;
	if (with)
		peer->reached_at = *address;
	if (with && !id_equal(&peer->instance, &with->instance)) {
		admit_instance_locked(peer, with);
		for (const struct connection *connection = peers->connections; connection;
		     connection = connection->next)
			if (connection->peer == peer && !connection->has_ended)
				shutdown(connection->fd, SHUT_RDWR);
	}
	pthread_mutex_unlock(&peers->lock);
}

void peers_end_as_clone(struct peers *peers, uint64_t id, const char *name)
{
	if (atomic_exchange(&peers->was_forgotten, true))
		return;
	log_error("raft",
	          "this process is a clone told_by=%" PRIu64 " name=%s do=\"" ADVICE_STOP_CLONE
	          "\"",
	          id, name);
	peers->config.forgotten(peers->config.context);
}
