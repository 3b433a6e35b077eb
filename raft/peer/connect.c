/* Outgoing connections. One thread for each peer connects to it, and reconnects after a failure. */
#include "common/base/thread_name.h"
#include "common/base/terminal/advice.h"
#include "raft/peer/peers_private.h"
#include "common/base/log/log.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/dial.h"
#include "common/wire/transport/tls_group.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#define BACKOFF_MIN_MS 50
#define BACKOFF_MAX_MS 1000
#define CONNECT_MS 1000
/* If data stays unacknowledged for this long, the host or the network is down. TCP itself would
 * retransmit for a quarter of an hour at growing intervals, and so notice a recovery late. */
#define UNACKNOWLEDGED_MS 3000
/* Bytes that wait in the kernel. On a slow line heartbeats would wait behind megabytes of a
 * snapshot, and frames would be too old when they come. */
#define UNSENT_MAX (64 << 10)

/* The connection that has just broken. The next attempt shows whether the process at its other end
 * is still there. */
struct broken_connection {
	struct place place; /* size 0: there is none */
	struct id instance;
};

enum err peer_create(struct peers *peers, uint64_t id, struct peer **out)
{
	struct peer *peer = calloc(1, sizeof *peer);
	if (!peer)
		return ERR_NO_MEMORY;

	peer->peers = peers;
	peer->id = id;
	peer->fd = -1;
	peer->last = &peer->first;
	peer->last_urgent = &peer->urgent;
	peer->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	pthread_mutex_init(&peer->lock, NULL);
	pthread_mutex_init(&peer->sink_lock, NULL);
	snapshot_sink_init(&peer->sink, peers->config.snapshots);

	if (peer->wake < 0) {
		peer_destroy(peer);
		return ERR_IO;
	}

	*out = peer;
	return ERR_OK;
}

void peer_destroy(struct peer *peer)
{
	peer_drop_queue_locked(peer);
	snapshot_source_close(peer->snapshot);
	snapshot_source_close(peer->broken_snapshot);
	snapshot_sink_finish(&peer->sink);
	pthread_mutex_destroy(&peer->sink_lock);
	if (peer->wake >= 0)
		close(peer->wake);
	pthread_mutex_destroy(&peer->lock);
	free(peer);
}

void peer_interrupt(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	peer->sleeps = true;
	peer_wake_locked(peer);
	if (peer->fd >= 0)
		shutdown(peer->fd, SHUT_RDWR);
	pthread_mutex_unlock(&peer->lock);
}

void peer_hurry(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	peer->sleeps = peer->sleeps || !peer->is_connected;
	peer_wake_locked(peer);
	pthread_mutex_unlock(&peer->lock);
}

static void note_socket(struct peer *peer, int fd, bool is_connected)
{
	pthread_mutex_lock(&peer->lock);
	peer->fd = fd;
	peer->is_connected = is_connected;
	pthread_mutex_unlock(&peer->lock);
}

static void note_no_socket(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	peer->fd = -1;
	peer->is_connected = false;
	if (peer->queued > QUEUE_LOST_MAX)
		peer_drop_queue_locked(peer);
	pthread_mutex_unlock(&peer->lock);
}

static struct address find_address_locked(const struct peer *peer)
{
	if (peer->route == ROUTE_REDIRECT)
		return peer->redirect;
	if (peer->route == ROUTE_SAID)
		return peer->said;
	return peer->address;
}

/* A node that was away does not know which others have moved. They connect to it, and say where
 * they are. */
static void try_other_address(struct peer *peer)
{
	pthread_mutex_lock(&peer->peers->lock);
	do
		peer->route = (enum peer_route)((peer->route + 1) % ROUTE_COUNT);
	while (peer->route != ROUTE_CONFIGURED && !find_address_locked(peer).port);
	pthread_mutex_unlock(&peer->peers->lock);
}

/* Connects to one known IP address. This avoids the name server and the host's other addresses,
 * which may be slow or silent. */
static enum err connect_to_place(const struct place *place, deadline_ms deadline, int *fd)
{
	const struct resolved where = { .count = 1, .places = { *place } };
	struct dial dial;
	dial_init(&dial, &where);

	enum err err = dial_wait(&dial, deadline);
	if (err == ERR_OK)
		*fd = dial_take(&dial).fd;

	dial_finish(&dial);
	return err;
}

/* A name that cannot be resolved counts as a refused connection, and is logged once. */
static enum err connect_to_name(struct peer *peer, const struct address *address,
                                deadline_ms deadline, int *fd)
{
	enum err err = address_connect(address, deadline, fd);
	if (err == ERR_OK)
		peer->was_unresolved = false;
	if (err != ERR_NOT_FOUND)
		return err;

	if (!peer->was_unresolved)
		log_warn("raft", "peer address not resolved id=%llu reason=\"%s\"",
		         (unsigned long long)peer->id,
		         advice_explain_unresolved(address->host).text);
	peer->was_unresolved = true;
	return ERR_CLOSED;
}

static enum err greet(struct peer *peer, const struct broken_connection *broken,
                      struct greeted *with)
{
	struct peers *peers = peer->peers;
	struct address address;
	char name[IDENTITY_NAME_MAX + 1];
	int fd, limit = UNACKNOWLEDGED_MS, unsent = UNSENT_MAX;

	pthread_mutex_lock(&peers->lock);
	address = find_address_locked(peer);
	memcpy(name, peer->name, sizeof name);
	bool is_reconnect = broken->place.size && peer_address_equal(&address, &peer->reached_at);
	pthread_mutex_unlock(&peers->lock);

	deadline_ms deadline = deadline_in(CONNECT_MS);
	enum err err;
	if (is_reconnect)
		err = connect_to_place(&broken->place, deadline, &fd);
	else
		err = connect_to_name(peer, &address, deadline, &fd);
	if (err != ERR_OK)
		return err;

	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &limit, sizeof limit);
	setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);

	/* greeting_open closes `fd` on failure, so peer_interrupt could find it closed or reused.
	 * peer_interrupt therefore gets a duplicate, which stays open until note_no_socket has
	 * withdrawn it. */
	int held = dup(fd);
	if (held < 0) {
		close(fd);
		return ERR_IO;
	}
	note_socket(peer, held, false);

	if (peers->is_stopping) {
		err = ERR_CLOSED;
		close(fd);
	} else {
		err = greeting_open(&peers->greeter, fd, peer->id, name, deadline_in(GREETING_MS),
		                    with);
	}

	if (err == ERR_REFUSED && with->era_order == ERA_LATER)
		peers_left_behind(peers, peer->id, name, with->era);
	else if (err == ERR_REFUSED && with->is_forgetful)
		peers_forgotten(peers, peer->id, name);
	else if (err == ERR_REFUSED && with->is_clone)
		peers_end_as_clone(peers, peer->id, name);
	else if (err == ERR_REFUSED && with->is_expelled)
		peers_expelled(peers, peer->id, name);
	else if (err == ERR_REFUSED && with->is_revoked)
		peers_revoked(peers, peer->id, name);
	else if (err == ERR_REFUSED && !standing_is_good(with->standing))
		peers_judge(peers, STANDING_REVOKED_TEXT, peer->id, name, err);
	else if (with->is_too_old)
		peers_judge(peers, GREETING_TOO_OLD_TEXT, peer->id, name, err);
	else if (with->is_foreign)
		peers_judge(peers, "node of another cluster", peer->id, name, err);
	else if (with->era_order == ERA_EARLIER)
		peers_judge(peers, "node of an earlier era", peer->id, name, err);
	else
		peers_judge(peers, "handshake failed", peer->id, name, err);

	if (err == ERR_OK) {
		peer_note_reached(peer, with, &address);
		note_socket(peer, held, true);
	} else {
		note_no_socket(peer);
		close(held);
	}
	return err;
}

/* The raft thread has all of the node's messages before it hears of the loss: they come on the
 * inbound connections. */
void peer_report_if_lost(struct peer *peer)
{
	if (peer->is_refusing && !peer->inbound && !peer->peers->is_stopping)
		peer->peers->config.lost(peer->peers->config.context, peer->id);
}

/* A connection that is closed during the greeting counts as refused. A dying process may still
 * accept it, and so does a proxy in front of a dead one. A peer that is too old is as absent as a
 * dead one. */
static void note_attempt(struct peer *peer, const struct broken_connection *broken, enum err err,
                         const struct greeted *with)
{
	const struct peers_config *config = &peer->peers->config;
	peer->has_failed = err != ERR_OK;
	peer->is_refusing = err == ERR_CLOSED || with->is_too_old;

	/* This also reports a peer that had ended before this node started. */
	if (peer->is_refusing && !peer->inbound && !peer->peers->is_stopping)
		config->connected(config->context, peer->id, false);
	peer_report_if_lost(peer);

	/* Another instance has answered, so the process of the broken connection has ended. */
	if (err == ERR_OK && broken->place.size && !id_equal(&broken->instance, &with->instance))
		config->lost(config->context, peer->id);
}

static void serve_connection(struct peer *peer, struct greeted *with,
                             struct broken_connection *broken)
{
	struct buf out;
	buf_init(&out, OUT_MAX);

	peer->level = with->level;
	peer_note_certificate(peer, with);
	log_info("raft", "peer connected id=%llu name=%s group=%s", (unsigned long long)peer->id,
	         with->name, tls_group_name(with->stream.ssl));
	peer->peers->config.connected(peer->peers->config.context, peer->id, true);

	enum err err = peer_serve(peer, with, &out);

	broken->instance = with->instance;
	bool should_reconnect = err != ERR_OK && peer_is_wanted(peer);
	if (!should_reconnect || !socket_get_peer(with->stream.fd, &broken->place))
		broken->place.size = 0;

	peer_note_reached(peer, NULL, NULL);
	pthread_mutex_lock(&peer->lock);
	int held = peer->fd;
	pthread_mutex_unlock(&peer->lock);
	note_no_socket(peer);
	close(held);

	if (!peer->peers->is_stopping) {
		log_info("raft", "peer connection ended id=%llu name=%s err=%s",
		         (unsigned long long)peer->id, with->name, err_name(err));
		peer->peers->config.connected(peer->peers->config.context, peer->id, false);
	}

	greeted_finish(with);
	peer_break_snapshot(peer); /* the transfer resumes when the leader asks again */
	buf_finish(&out);
}

static int64_t with_jitter(int64_t ms)
{
	uint8_t byte;
	random_bytes(&byte, 1);
	return ms / 2 + ms * byte / 512;
}

static void wait_until_wanted(struct peer *peer)
{
	while (!peer->peers->is_stopping && !peer_is_wanted(peer)) {
		peer_forget_broken(peer, true);

		pthread_mutex_lock(&peer->lock);
		peer->sleeps = !peer->first && !peer->urgent && !peer->snapshot;
		bool sleeps = peer->sleeps;
		pthread_mutex_unlock(&peer->lock);

		if (sleeps)
			peer_sleep(peer, -1, -1);
	}
}

static void *send_forever(void *context)
{
	thread_set_name("peer-send");
	struct peer *peer = context;
	struct broken_connection broken = { .place.size = 0 };
	int64_t backoff = BACKOFF_MIN_MS;

	for (;;) {
		wait_until_wanted(peer);
		if (peer->peers->is_stopping)
			return NULL;
		peer_forget_broken(peer, false);

		/* greet() reads `with` even if the node stops before the greeting. */
		struct greeted with = { 0 };
		enum err err = greet(peer, &broken, &with);
		note_attempt(peer, &broken, err, &with);

		if (err == ERR_OK) {
			deadline_ms again = deadline_in(BACKOFF_MIN_MS);
			backoff = BACKOFF_MIN_MS;
			serve_connection(peer, &with, &broken);

			/* Reconnect at once, unless connections end as fast as they are made. */
			if (broken.place.size && deadline_passed(again))
				continue;
		} else {
			broken.place.size = 0;
			try_other_address(peer);

			pthread_mutex_lock(&peer->lock);
			peer->sleeps = false; /* new messages do not end the backoff */
			pthread_mutex_unlock(&peer->lock);
			backoff = backoff * 2 < BACKOFF_MAX_MS ? backoff * 2 : BACKOFF_MAX_MS;
		}

		if (!peer->peers->is_stopping)
			peer_sleep(peer, -1, (int)with_jitter(backoff));
	}
}

void peer_want(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	if (!peer->has_thread)
		peer->has_thread = pthread_create(&peer->thread, NULL, send_forever, peer) == 0;
	pthread_mutex_unlock(&peer->lock);
}
