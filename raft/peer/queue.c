/* What waits to be sent to a node: put in by the raft thread, taken out by the peer's own (out.c). */
#include "raft/peer/peers_private.h"
#include "common/base/log/log.h"
#include <stdlib.h>
#include <unistd.h>

void packet_drop(struct packet *packet)
{
	buf_finish(&packet->bytes);
	free(packet);
}

void packets_drop(struct packet *packets)
{
	while (packets) {
		struct packet *next = packets->next;
		packet_drop(packets);
		packets = next;
	}
}

struct packet *peer_take_urgent_locked(struct peer *peer)
{
	struct packet *urgent = peer->urgent;
	for (struct packet *packet = urgent; packet; packet = packet->next)
		peer->queued -= packet->bytes.size;
	peer->urgent = NULL;
	peer->last_urgent = &peer->urgent;
	return urgent;
}

/* The urgent ones first. */
struct packet *peer_take_all_locked(struct peer *peer)
{
	*peer->last_urgent = peer->first;
	struct packet *all = peer->urgent;
	peer->first = peer->urgent = NULL;
	peer->last = &peer->first;
	peer->last_urgent = &peer->urgent;
	peer->queued = 0;
	return all;
}

void peer_drop_queue_locked(struct peer *peer)
{
	packets_drop(peer_take_all_locked(peer));
}

void peer_wake_locked(struct peer *peer)
{
	uint64_t one = 1;
	if (peer->sleeps && write(peer->wake, &one, sizeof one) < 0)
		return; /* full: it is awake already */
	peer->sleeps = false;
}

/* ------------------------------------------------------------------ from the raft thread */

static struct packet *packet_of(const struct message *message)
{
	struct packet *packet = calloc(1, sizeof *packet);
	if (!packet)
		return NULL;
	buf_init(&packet->bytes, MESSAGE_SIZE_MAX);
	if (message_encode(message, &packet->bytes) == ERR_OK)
		return packet;
	packet_drop(packet);
	return NULL;
}

/* Entries, and what answers or follows them, keep their order, or the engine would take them for lost. */
static bool is_urgent(const struct message *message)
{
	switch (message->kind) {
	case MESSAGE_APPEND:
	case MESSAGE_APPEND_RESULT:
	case MESSAGE_INSTALL:
	case MESSAGE_TIMEOUT_NOW:
	case MESSAGE_FORWARD:
	case MESSAGE_CONTACT_WANTED:
		return false;
	default:
		return true;
	}
}

static void put_in_locked(struct packet ***last, struct packet *packet)
{
	**last = packet;
	*last = &packet->next;
}

void peers_send(struct peers *peers, uint64_t to, const struct message *message)
{
	struct peer *peer = peers_find(peers, to);
	struct packet *packet = peer && !peer->is_barred ? packet_of(message) : NULL;
	if (!packet)
		return;
	peer_want(peer);
	pthread_mutex_lock(&peer->lock);
	/* What doesn't fit: of what was queued nothing is worth more than the news. */
	if (peer->queued + packet->bytes.size > (peer->is_connected ? QUEUE_MAX : QUEUE_LOST_MAX))
		peer_drop_queue_locked(peer);
	peer->queued += packet->bytes.size;
	put_in_locked(is_urgent(message) ? &peer->last_urgent : &peer->last, packet);
	if (!peer->is_due)
		peers->due[peers->due_count++] = peer;
	peer->is_due = true;
	pthread_mutex_unlock(&peer->lock);
}

static void send_due(struct peer *peer)
{
	pthread_mutex_lock(&peer->lock);
	peer->is_due = false;
	peer_send_now_locked(peer);
	pthread_mutex_unlock(&peer->lock);
}

void peers_send_now(struct peers *peers)
{
	while (peers->due_count)
		send_due(peers->due[--peers->due_count]);
}

/* ------------------------------------------------------------------ from any thread */

static void tell_left_behind(struct peer *peer, uint64_t era)
{
	const struct message message = { .kind = MESSAGE_LEFT_BEHIND, .left_behind.era = era };
	struct packet *packet = packet_of(&message);
	if (!packet)
		return;
	pthread_mutex_lock(&peer->lock);
	if (peer->is_connected) {
		peer->queued += packet->bytes.size;
		put_in_locked(&peer->last_urgent, packet);
		peer_send_now_locked(peer);
	} else {
		packet_drop(packet);
	}
	pthread_mutex_unlock(&peer->lock);
}

void peers_tell_left_behind(struct peers *peers, uint64_t era)
{
	struct peer *all[PEERS_MAX];
	size_t count = peers_list(peers, all);
	for (size_t i = 0; i < count; i++)
		tell_left_behind(all[i], era);
}
