#include "raft/peer/peers_private.h"
#include "common/base/terminal/advice.h"
#include "common/base/log/log.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/socket.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define COMPLAIN_EVERY_MS 10000

/* ------------------------------------------------------------------ who there is */

static struct peer *find_locked(struct peers *peers, uint64_t id)
{
	for (size_t i = 0; i < peers->count; i++)
		if (peers->all[i]->id == id)
			return peers->all[i];
	return NULL;
}

struct peer *peers_find(struct peers *peers, uint64_t id)
{
	pthread_mutex_lock(&peers->lock);
	struct peer *peer = find_locked(peers, id);
	pthread_mutex_unlock(&peers->lock);
	return peer;
}

size_t peers_list(struct peers *peers, struct peer *out[PEERS_MAX])
{
	pthread_mutex_lock(&peers->lock);
	size_t count = peers->count;
	memcpy(out, peers->all, count * sizeof *out);
	pthread_mutex_unlock(&peers->lock);
	return count;
}

static struct peer *add_locked(struct peers *peers, uint64_t id)
{
	struct peer *peer = NULL;
	if (peers->count == PEERS_MAX || peer_create(peers, id, &peer) != ERR_OK)
		return NULL;
	peers->all[peers->count++] = peer;
	return peer;
}

static void describe_locked(struct peer *peer, const char *name, const struct address *address)
{
	snprintf(peer->name, sizeof peer->name, "%s", name);
	if (address->port)
		peer->address = *address;
}

struct peer *peers_guest(struct peers *peers, const struct greeted *greeted)
{
	pthread_mutex_lock(&peers->lock);
	struct peer *peer = find_locked(peers, greeted->id);
	if (!peer)
		peer = add_locked(peers, greeted->id);
	if (peer && !peer->belongs)
		describe_locked(peer, greeted->name, &greeted->address);
	if (peer) {
		peer->said = greeted->address;
		peer->era = greeted->era;
		peer->is_barred = false;
		peers->has_guests = peers->has_guests || !peer->belongs;
	}
	pthread_mutex_unlock(&peers->lock);
	return peer;
}

static void configure_one(struct peers *peers, const struct consensus_node *node)
{
	pthread_mutex_lock(&peers->lock);
	struct peer *peer = find_locked(peers, node->id);
	if (!peer)
		peer = add_locked(peers, node->id);
	if (peer) {
		peer->route = ROUTE_CONFIGURED;
		if (!peer_address_equal(&peer->address, &node->address))
			peer->redirect.port = 0;
		describe_locked(peer, node->name, &node->address);
		peer->belongs = true;
		peer->is_barred = false;
	}
	pthread_mutex_unlock(&peers->lock);
	if (peer) {
		peer_want(peer);
		peer_hurry(peer);
	}
}

/* A node learns this one's address only from a greeting. So the nodes that do not reach this one get a new connection. */
static void advertise_address(struct peers *peers, const struct address *address)
{
	pthread_mutex_lock(&peers->lock);
	bool has_moved = peers->advertised.port && !peer_address_equal(&peers->advertised, address);
	peers->advertised = *address;
	for (size_t i = 0; has_moved && i < peers->count; i++)
		if (!peers->all[i]->inbound)
			peer_interrupt(peers->all[i]);
	pthread_mutex_unlock(&peers->lock);
}

void peers_configure(struct peers *peers, const struct configuration *configuration)
{
	pthread_mutex_lock(&peers->lock);
	for (size_t i = 0; i < peers->count; i++) {
		peers->all[i]->belongs = configuration_find(configuration, peers->all[i]->id) != NULL;
		peers->has_guests = peers->has_guests || !peers->all[i]->belongs;
	}
	pthread_mutex_unlock(&peers->lock);
	const struct consensus_node *self = configuration_find(configuration, peers->config.self);
	if (self)
		advertise_address(peers, &self->address);
	for (size_t i = 0; i < configuration->count; i++)
		if (configuration->nodes[i].id != peers->config.self)
			configure_one(peers, &configuration->nodes[i]);
	peers_review(peers);
}

void peers_redirect(struct peers *peers, uint64_t id, const struct address *address)
{
	struct peer *peer = peers_find(peers, id);
	if (id == peers->config.self)
		advertise_address(peers, address);
	if (!peer)
		return;
	pthread_mutex_lock(&peers->lock);
	peer->redirect = peer_address_equal(address, &peer->address) ? (struct address){ .port = 0 } : *address;
	peer->route = peer->redirect.port ? ROUTE_REDIRECT : ROUTE_CONFIGURED;
	pthread_mutex_unlock(&peers->lock);
	peer_hurry(peer);
}

struct peer_state peers_state(struct peers *peers, uint64_t id)
{
	struct peer_state state = { .heard_ms_ago = -1 };
	struct peer *peer = peers_find(peers, id);
	if (!peer)
		return state;
	pthread_mutex_lock(&peer->lock);
	state.connected = peer->is_connected || peer->inbound > 0;
	pthread_mutex_unlock(&peer->lock);
	pthread_mutex_lock(&peers->lock);
	state.unreached = (struct consensus_node){ .id = peer->has_failed ? id : 0, .address = peer->address };
	memcpy(state.unreached.name, peer->name, sizeof state.unreached.name);
	state.redirect = peer->redirect;
	state.certificate = peer->certificate;
	state.is_reached = peer->is_reached && peer_address_equal(&peer->reached_at, &peer->address);
	if (peer->clone.seen_ms && clock_ms() - peer->clone.seen_ms < CLONE_SHOWN_MS)
		state.clone = peer->clone;
	pthread_mutex_unlock(&peers->lock);
	state.level = peer->level;
	int64_t heard_ms = peer->heard_ms;
	if (heard_ms)
		state.heard_ms_ago = clock_ms() - heard_ms;
	return state;
}

/* Where it listens, if that says where it is: the configuration may not have followed yet, or be ahead of the node's next start. A node with a
 * copied folder may be a clone: only an administrator makes the others look for it elsewhere. */
static struct address own_address(void *context)
{
	struct peers *peers = context;
	if (!address_is_wildcard(&peers->config.listen) && !peers->config.folder_is_copied)
		return peers->config.listen;
	pthread_mutex_lock(&peers->lock);
	struct address address = peers->advertised;
	pthread_mutex_unlock(&peers->lock);
	return address;
}

/* ------------------------------------------------------------------ what became of greetings */

static bool is_refusal(enum err err)
{
	return err == ERR_REFUSED || err == ERR_MALFORMED || err == ERR_TOO_BIG || err == ERR_BEHIND;
}

/* Of a node we know, when it begins; of strangers, again and again; of either now and then at most. */
static bool is_news(struct peers *peers, uint64_t id)
{
	struct peer *peer = peers_find(peers, id);
	_Atomic int64_t *complained_ms = peer ? &peer->complained_ms : &peers->complained_ms;
	int64_t now = clock_ms(), last = *complained_ms;
	if ((peer && peer->is_refused) || (last && now - last < COMPLAIN_EVERY_MS) ||
	    !atomic_compare_exchange_strong(complained_ms, &last, now))
		return false;
	if (peer)
		peer->is_refused = true;
	return true;
}

void peers_judge(struct peers *peers, const char *reason, uint64_t id, const char *name, enum err err)
{
	if (err == ERR_OK) {
		struct peer *peer = peers_find(peers, id);
		if (peer && atomic_exchange(&peer->is_refused, false))
			log_info("raft", "peer accepted again id=%" PRIu64 " name=%s", id, name);
		return;
	}
	if (!is_refusal(err))
		return;
	peers->refused++;
	if (is_news(peers, id))
		log_warn("raft", "peer refused id=%" PRIu64 " name=%s err=%s reason=\"%s\"", id, *name ? name : "?", err_name(err),
		         err == ERR_BEHIND ? "its timestamp is too far from this node's time: check that the nodes' clocks agree" : reason);
}

void peers_forgotten(struct peers *peers, uint64_t id, const char *name)
{
	if (atomic_exchange(&peers->was_forgotten, true))
		return;
	log_error("raft", "state folder rejected by peer id=%" PRIu64 " name=%s do=\"start this node with the folder it had ([node] state), or "
	          "" ADVICE_REPLACE_NODE "\"", id, name);
	peers->config.forgotten(peers->config.context);
}

void peers_expelled(struct peers *peers, uint64_t id, const char *name)
{
	if (atomic_exchange(&peers->was_expelled, true))
		return;
	log_error("raft", "removed from the cluster node=%" PRIu64 " told_by=%" PRIu64 " name=%s", peers->config.self, id, name);
	peers->config.expelled(peers->config.context);
}

void peers_revoked(struct peers *peers, uint64_t id, const char *name)
{
	if (atomic_exchange(&peers->was_revoked, true))
		return;
	log_error("raft", "own certificate is revoked told_by=%" PRIu64 " name=%s", id, name);
	peers->config.revoked(peers->config.context);
}

void peer_note_certificate(struct peer *peer, const struct greeted *with)
{
	pthread_mutex_lock(&peer->peers->lock);
	peer->certificate = with->certificate.summary;
	pthread_mutex_unlock(&peer->peers->lock);
}

enum err peers_review_certificate(struct peers *peers, struct greeted *with)
{
	const char *rejection = standing_review(&peers->greeter, with);
	if (rejection)
		peers_judge(peers, rejection, with->id, with->name, ERR_REFUSED);
	return rejection ? ERR_CLOSED : ERR_OK;
}

void peers_left_behind(struct peers *peers, uint64_t id, const char *name, uint64_t era)
{
	if (atomic_exchange(&peers->was_left_behind, true))
		return;
	log_error("raft", "left behind by the cluster node=%" PRIu64 " told_by=%" PRIu64 " name=%s era=%" PRIu64,
	          peers->config.self, id, name, era);
	peers_tell_left_behind(peers, era); /* one that may reach no node of the new era, and would go on with others like it */
	peers->config.left_behind(peers->config.context, era);
}

uint64_t peers_refused(struct peers *peers)
{
	return peers->refused;
}

/* ------------------------------------------------------------------ beginning and end */

static uint64_t own_era(void *context)
{
	const struct peers_config *config = &((struct peers *)context)->config;
	return config->era(config->context);
}

static struct id own_copy(void *context)
{
	const struct peers_config *config = &((struct peers *)context)->config;
	return config->copy(config->context);
}

static enum peer_standing judge_certificate(void *context, uint64_t id, const struct certificate_summary *certificate)
{
	const struct peers_config *config = &((struct peers *)context)->config;
	return config->judge_certificate(config->context, id, certificate);
}

static uint64_t count_revocations(void *context)
{
	const struct peers_config *config = &((struct peers *)context)->config;
	return config->revocations(config->context);
}

static void fill_greeter(struct peers *peers)
{
	peers->greeter = (struct greeter){
		.self = peers->config.self,
		.incarnation = peers->config.incarnation,
		.instance = id_random(),
		.listen = peers->config.listen,
		.tls = peers->config.tls,
		.secret = peers->config.secret,
		.age_ms_max = peers->config.message_age_ms_max,
		.is_witness = peers->config.is_witness,
		.payload_max = MESSAGE_SIZE_MAX,
		.level = peers->config.level,
		.level_min = peers->config.level_min,
		.era = own_era,
		.copy = own_copy,
		.address = own_address,
		.received = peers_received,
		.access = peers_access,
		.judge_certificate = judge_certificate,
		.revocations = count_revocations,
		.is_remembered = peers_is_remembered,
		.judge_instance = peers_judge_instance,
		.context = peers,
	};
}

enum err peers_create(const struct peers_config *config, struct peers **out, struct complaint *complaint)
{
	struct peers *peers = calloc(1, sizeof *peers);
	if (!peers)
		return complain(complaint, ERR_NO_MEMORY, "no memory for peers");
	peers->config = *config;
	peers->listening = -1;
	peers->stop = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	pthread_mutex_init(&peers->lock, NULL);
	fill_greeter(peers);
	enum err err = peers->stop < 0 ? complain(complaint, ERR_IO, "no file descriptor for peers")
	                               : address_listen(&config->listen, 0600, &peers->listening, complaint);
	if (err == ERR_CONFIG && config->is_patient)
		err = ERR_OK;
	if (err == ERR_OK)
		*out = peers;
	else
		peers_destroy(peers);
	return err;
}

enum err peers_start(struct peers *peers, struct complaint *complaint)
{
	peers->has_accepter = pthread_create(&peers->accepter, NULL, peers_accept_forever, peers) == 0;
	return peers->has_accepter ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "no thread for peers");
}

/* No peer is added once the accepting thread and the connections have ended, as the raft thread has by then. */
void peers_stop(struct peers *peers)
{
	uint64_t one = 1;
	peers->is_stopping = true;
	if (peers->has_accepter && write(peers->stop, &one, sizeof one) == sizeof one)
		pthread_join(peers->accepter, NULL);
	peers->has_accepter = false;
	peers_end_connections(peers);
	for (size_t i = 0; i < peers->count; i++)
		peer_interrupt(peers->all[i]);
	for (size_t i = 0; i < peers->count; i++) {
		struct peer *peer = peers->all[i];
		if (peer->has_thread)
			pthread_join(peer->thread, NULL);
		peer->has_thread = false;
	}
}

void peers_destroy(struct peers *peers)
{
	if (!peers)
		return;
	for (size_t i = 0; i < peers->count; i++)
		peer_destroy(peers->all[i]);
	if (peers->listening >= 0)
		close(peers->listening);
	if (peers->stop >= 0)
		close(peers->stop);
	pthread_mutex_destroy(&peers->lock);
	free(peers);
}
