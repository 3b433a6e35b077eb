/* Receiving: one thread for each connection that was accepted. */
#include "common/base/thread_name.h"
#include "raft/peer/peers_private.h"
#include "common/base/log/log.h"
#include "common/wire/eviction.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/socket.h"
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define READ_SIZE (256u << 10)
#define FRAME_MAX (LINK_FRAME_OVERHEAD + MESSAGE_SIZE_MAX)

/* What has come and is not yet a whole frame. */
struct inbox {
	uint8_t *data;
	size_t start, end, capacity;
};

struct receiving {
	struct peers *peers;
	struct peer *peer;
	struct greeted *with;
	struct inbox inbox;
	struct buf parts;        /* of a long message */
	bool is_newer;           /* it says what is not known here, and that has been told */
	struct arrival *first, **last; /* of this read */
};

/* ------------------------------------------------------------------ frames */

/* The rest of what it says is as good as ever: while nodes are upgraded one after another some know more than others. */
static enum err leave_alone(struct receiving *r)
{
	if (!r->is_newer)
		log_info("raft", "peer runs newer version id=%llu name=%s",
		         (unsigned long long)r->with->id, r->with->name);
	r->is_newer = true;
	return ERR_OK;
}

static void hear_left_behind(const struct receiving *r, uint64_t era)
{
	const struct greeter *greeter = &r->peers->greeter;
	if (era_compare(greeter->era(greeter->context), era) == ERA_LATER)
		peers_left_behind(r->peers, r->with->id, r->with->name, era);
}

static enum err take_message(struct receiving *r, const uint8_t *data, size_t size)
{
	struct arrival *arrival = calloc(1, sizeof *arrival);
	if (!arrival)
		return ERR_NO_MEMORY;
	enum err err = message_decode(data, size, &arrival->message);
	if (err == ERR_OK && arrival->message.kind == MESSAGE_INSTALL) {
		message_release(&arrival->message); /* comes with its body, never alone */
		err = ERR_MALFORMED;
	}
	if (err == ERR_OK && arrival->message.kind == MESSAGE_LEFT_BEHIND) {
		hear_left_behind(r, arrival->message.left_behind.era);
		free(arrival);
		return ERR_OK;
	}
	if (err != ERR_OK) {
		free(arrival);
		return err == ERR_NOT_FOUND ? leave_alone(r) : err;
	}
	arrival->message.from = r->with->id;
	arrival->size = size;
	*r->last = arrival;
	r->last = &arrival->next;
	return ERR_OK;
}

/* The connection is as good as ever, and the leader asks again later: were it closed, at once, and so on for ever. */
static enum err do_without_piece(const struct receiving *r, enum err err)
{
	if (err == ERR_IO)
		log_warn("raft", "no space for incoming snapshot id=%llu name=%s", (unsigned long long)r->with->id,
		         r->with->name);
	/* a piece from the middle is what is left of that, or of a transfer that began on another connection */
	return err == ERR_MALFORMED || err == ERR_IO ? ERR_OK : err;
}

static enum err take_piece(struct receiving *r, const struct link_frame *frame)
{
	char *path;
	struct arrival *arrival = calloc(1, sizeof *arrival);
	if (!arrival)
		return ERR_NO_MEMORY;
	enum err err = peer_take_piece(r->peer, frame, &arrival->message, &path);
	if (err != ERR_OK || !path) {
		free(arrival);
		return do_without_piece(r, err);
	}
	arrival->message.from = r->with->id;
	r->peers->config.snapshot_arrived(r->peers->config.context, arrival, path);
	return ERR_OK;
}

/* Takes memory only for what has come. */
static enum err take_part(struct receiving *r, const struct link_frame *frame)
{
	if (frame->size > MESSAGE_SIZE_MAX - r->parts.size)
		return ERR_TOO_BIG;
	buf_add(&r->parts, frame->payload, frame->size);
	if (r->parts.failed)
		return ERR_NO_MEMORY;
	if (frame->kind == LINK_PART)
		return ERR_OK;
	enum err err = take_message(r, r->parts.data, r->parts.size);
	buf_finish(&r->parts);
	buf_init(&r->parts, MESSAGE_SIZE_MAX);
	return err;
}

static enum err take_frame(struct receiving *r, const struct link_frame *frame)
{
	switch (frame->kind) {
	case LINK_MESSAGE:
		return take_message(r, frame->payload, frame->size);
	case LINK_PART:
	case LINK_LAST:
		return take_part(r, frame);
	case LINK_CHUNK:
		return take_piece(r, frame);
	case LINK_REPORT:
		peer_take_report(r->peer, frame);
		return ERR_OK;
	case LINK_STILL:
		return ERR_OK;
	case LINK_CONFIRM: /* these only begin a connection */
	case LINK_INTRODUCTION:
		return ERR_MALFORMED;
	}
	return leave_alone(r);
}

static enum err take_frames(struct receiving *r)
{
	struct inbox *inbox = &r->inbox;
	int64_t now = clock_wall_ms();
	for (;;) {
		struct link_frame frame;
		size_t used;
		enum err err = link_open(&r->with->in, inbox->data + inbox->start, inbox->end - inbox->start, now,
		                         &frame, &used);
		if (err == ERR_OK && used)
			err = take_frame(r, &frame);
		if (err != ERR_OK || !used)
			return err;
		inbox->start += used;
	}
}

static void hand_over(struct receiving *r)
{
	struct arrival *first = r->first;
	r->first = NULL;
	r->last = &r->first;
	r->peer->heard_ms = clock_ms();
	if (first)
		r->peers->config.arrived(r->peers->config.context, first);
}

/* ------------------------------------------------------------------ bytes */

/* Room for at least one read; grows with what has come, up to one frame and a read. */
static enum err make_room(struct inbox *inbox)
{
	if (inbox->start == inbox->end)
		inbox->start = inbox->end = 0;
	if (inbox->capacity - inbox->end >= READ_SIZE / 2)
		return ERR_OK;
	if (inbox->start > 0) {
		memmove(inbox->data, inbox->data + inbox->start, inbox->end - inbox->start);
		inbox->end -= inbox->start;
		inbox->start = 0;
	}
	if (inbox->capacity - inbox->end >= READ_SIZE / 2)
		return ERR_OK;
	size_t capacity = inbox->capacity ? inbox->capacity * 2 : READ_SIZE;
	if (capacity > 2 * FRAME_MAX + READ_SIZE)
		return ERR_TOO_BIG;
	uint8_t *data = realloc(inbox->data, capacity);
	if (!data)
		return ERR_NO_MEMORY;
	inbox->data = data;
	inbox->capacity = capacity;
	return ERR_OK;
}

/* Takes all that is there before looking at it, so that many frames are one turn of the raft thread. */
static enum err read_more(struct receiving *r)
{
	struct inbox *inbox = &r->inbox;
	size_t done = 0, total = 0;
	enum err err = make_room(inbox);
	if (err == ERR_OK)
		err = stream_read_some(&r->with->stream, inbox->data + inbox->end, inbox->capacity - inbox->end, &done,
		                       deadline_in(SILENCE_MS));
	while (err == ERR_OK && done) {
		short events;
		inbox->end += done;
		total += done;
		if (inbox->end == inbox->capacity || total >= READ_SIZE)
			break;
		err = stream_peek(&r->with->stream, inbox->data + inbox->end, inbox->capacity - inbox->end, &done,
		                  &events);
	}
	return total ? ERR_OK : err; /* what came before the end counts; the end comes again */
}

static enum err receive_forever(struct receiving *r)
{
	enum err err = ERR_OK;
	while (err == ERR_OK && !r->peers->is_stopping) {
		err = read_more(r);
		if (err == ERR_OK)
			err = peers_review_certificate(r->peers, r->with);
		if (err == ERR_OK) {
			err = take_frames(r);
			hand_over(r);
		}
	}
	return err;
}

/* ------------------------------------------------------------------ connections */

static bool is_replaced(struct peer *peer, const struct greeted *with)
{
	pthread_mutex_lock(&peer->peers->lock);
	bool is_same = id_equal(&peer->instance, &with->instance);
	pthread_mutex_unlock(&peer->peers->lock);
	return !is_same;
}

static void receive_from(struct peers *peers, struct peer *peer, struct greeted *with)
{
	struct receiving r = { .peers = peers, .peer = peer, .with = with };
	r.last = &r.first;
	buf_init(&r.parts, MESSAGE_SIZE_MAX);
	peer->inbound++;
	peer->level = with->level;
	peer_note_certificate(peer, with);
	peer->heard_ms = clock_ms();
	peer_hurry(peer);
	enum err err = receive_forever(&r);
	peer->inbound--;
	peer_report_if_lost(peer);
	if (is_replaced(peer, with)) /* again: the last messages of the old process may have come after the first report */
		peers->config.lost(peers->config.context, peer->id);
	peers_judge(peers, "invalid frame", with->id, with->name, err);
	buf_finish(&r.parts);
	free(r.inbox.data);
}

/* false: there are as many already. */
static bool note_greeted(struct connection *connection)
{
	struct peers *peers = connection->peers;
	size_t count = 0;
	pthread_mutex_lock(&peers->lock);
	for (const struct connection *other = peers->connections; other; other = other->next)
		count += other->is_greeted;
	connection->is_greeted = count < CONNECTIONS_MAX;
	pthread_mutex_unlock(&peers->lock);
	return connection->is_greeted;
}

/* From here on peers_review() ends the connection when the node is a member no more. It may be that already. */
static bool note_peer(struct connection *connection, struct peer *peer, const struct greeted *with)
{
	struct peers *peers = connection->peers;
	pthread_mutex_lock(&peers->lock);
	bool is_admitted = peer && peer_admits_locked(peer, with);
	connection->peer = is_admitted ? peer : NULL;
	pthread_mutex_unlock(&peers->lock);
	return is_admitted && peers_access(peers, peer->id, with->name) == ACCESS_GRANTED;
}

static void judge_refused(struct peers *peers, const struct greeted *with, enum err err)
{
	const char *what = with->has_other_secret ? "other cluster secret than this node's: compare [raft] secret_file on both hosts" :
	                   with->is_foreign ? "node of another cluster" :
	                   with->era_order == ERA_EARLIER ? "node of an earlier era" :
	                   with->access == ACCESS_REMOVED ? "removed node" :
	                   !standing_is_good(with->standing) ? STANDING_REVOKED_TEXT :
	                   with->is_too_old ? GREETING_TOO_OLD_TEXT : "handshake failed";
	if (with->era_order == ERA_LATER)
		peers_left_behind(peers, with->id, with->name, with->era);
	else
		peers_judge(peers, what, with->id, with->name, err);
}

static void *serve_accepted(void *context)
{
	thread_set_name("peer-receive");
	struct connection *connection = context;
	struct peers *peers = connection->peers;
	struct greeted with;
	int fd = dup(connection->fd); /* ours; the other one lives until the thread is joined */
	enum err err = fd < 0 ? ERR_IO : greeting_accept(&peers->greeter, fd, deadline_in(GREETING_MS), &with);
	if (err == ERR_OK) {
		struct peer *peer = note_greeted(connection) ? peers_guest(peers, &with) : NULL;
		if (note_peer(connection, peer, &with))
			receive_from(peers, peer, &with);
		greeted_finish(&with);
	} else if (fd >= 0)
		judge_refused(peers, &with, err);
	pthread_mutex_lock(&peers->lock);
	shutdown(connection->fd, SHUT_RDWR);
	connection->has_ended = true;
	pthread_mutex_unlock(&peers->lock);
	return NULL;
}

static void end_connection(struct connection *connection)
{
	pthread_join(connection->thread, NULL);
	close(connection->fd);
	free(connection);
}

/* Joins the threads that have ended. */
static void sweep(struct peers *peers)
{
	struct connection *ended = NULL;
	pthread_mutex_lock(&peers->lock);
	for (struct connection **at = &peers->connections; *at;) {
		struct connection *connection = *at;
		if (!connection->has_ended) {
			at = &connection->next;
			continue;
		}
		*at = connection->next;
		connection->next = ended;
		ended = connection;
	}
	pthread_mutex_unlock(&peers->lock);
	while (ended) {
		struct connection *next = ended->next;
		end_connection(ended);
		ended = next;
	}
}

/* Unauthenticated connections have places of their own, so that silent ones keep no node out. */
static bool make_room_locked(struct peers *peers, uint64_t source)
{
	struct eviction_candidate candidates[UNKNOWN_MAX];
	size_t staying = 0, ending = 0;
	for (struct connection *connection = peers->connections; connection; connection = connection->next) {
		if (connection->is_greeted || connection->has_ended)
			continue;
		if (connection->is_ending)
			ending++;
		else if (staying < UNKNOWN_MAX)
			candidates[staying++] = (struct eviction_candidate){ connection->source, connection };
	}
	if (staying < UNKNOWN_MAX)
		return staying + ending < CONNECTIONS_MAX;
	if (staying + ending >= CONNECTIONS_MAX)
		return false;
	struct connection *evicted = eviction_choose(candidates, staying, source);
	evicted->is_ending = true;
	shutdown(evicted->fd, SHUT_RDWR);
	return true;
}

static void take_connection(struct peers *peers, int fd)
{
	struct connection *connection = calloc(1, sizeof *connection);
	uint64_t source = eviction_source_of_socket(fd);
	pthread_mutex_lock(&peers->lock);
	bool has_room = connection && make_room_locked(peers, source);
	if (has_room) {
		socket_tune(fd);
		connection->peers = peers;
		connection->fd = fd;
		connection->source = source;
		has_room = pthread_create(&connection->thread, NULL, serve_accepted, connection) == 0;
	}
	if (has_room) {
		connection->next = peers->connections;
		peers->connections = connection;
	}
	pthread_mutex_unlock(&peers->lock);
	if (!has_room) {
		close(fd);
		free(connection);
	}
}

void *peers_accept_forever(void *context)
{
	thread_set_name("peer-accept");
	struct peers *peers = context;
	if (peers->listening < 0 && address_await(&peers->config.listen, 0600, "raft", "[raft] listen", peers->stop, &peers->listening) != ERR_OK)
		return NULL;
	while (!peers->is_stopping) {
		struct pollfd wanted[] = { { .fd = peers->listening, .events = POLLIN },
			                   { .fd = peers->stop, .events = POLLIN } };
		if (poll(wanted, 2, -1) < 0 && errno != EINTR)
			break;
		sweep(peers);
		int fd = peers->is_stopping ? -1 : accept4(peers->listening, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
		if (fd >= 0)
			take_connection(peers, fd);
		else if (errno != EINTR && errno != EAGAIN && errno != ECONNABORTED)
			poll(&wanted[1], 1, 100); /* descriptors or memory are out, the connection stays in the queue: look again when there may be room */
	}
	return NULL;
}

void peers_end_connections(struct peers *peers)
{
	pthread_mutex_lock(&peers->lock);
	struct connection *all = peers->connections;
	peers->connections = NULL;
	for (struct connection *connection = all; connection; connection = connection->next)
		shutdown(connection->fd, SHUT_RDWR);
	pthread_mutex_unlock(&peers->lock);
	while (all) {
		struct connection *next = all->next;
		end_connection(all);
		all = next;
	}
}
