/* Frames over a channel. */
#include "common/wire/transport/channel_private.h"
#include "common/base/secret.h"
#include "common/base/wait.h"
#include "common/wire/transport/descriptors.h"
#include "common/wire/transport/tls_private.h"
#include "common/messages/envelope.h"
#include <endian.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

/* A buffer of at most this many bytes is kept for the next frame. */
#define KEPT_SIZE_MAX (256u << 10)
#ifndef FRAMES_PER_KEY            /* tests define a smaller number */
#define FRAMES_PER_KEY (1u << 22) /* RFC 8446 5.5: AES-GCM keys are good for 2^24.5 records */
#endif

bool channel_has_socket(const struct channel *channel)
{
	return !channel->cookie || descriptor_is_ours(channel->fd, channel->cookie);
}

const struct identity *channel_peer(const struct channel *channel)
{
	return &channel->peer;
}

int channel_fd(const struct channel *channel)
{
	return channel->fd;
}

/* Bytes */

/* Each change of the socket's timeout is a system call, and requests of different kinds alternate.
 * So a timeout that is too short stays until it has ended a wait: the caller then polls for the
 * rest of the time. */
static void set_wait(struct channel *channel, int64_t wait_ms)
{
	bool may_grow = channel->has_timed_out || wait_ms == WAIT_FOREVER;
	if (!channel->wait_ms)
		socket_set_blocking(channel->fd);
	else if (channel->wait_ms <= wait_ms && (!may_grow || channel->wait_ms >= wait_ms / 4))
		return;

	if (wait_ms == WAIT_FOREVER) {
		channel->wait_ms = WAIT_FOREVER;
		socket_set_wait(channel->fd, 0);
	} else {
		channel->wait_ms = wait_ms - wait_ms / 4;
		socket_set_wait(channel->fd, channel->wait_ms);
	}
}

static enum err read_tls(struct channel *channel, void *data, size_t size, int64_t wait_ms,
                         size_t *done, short *events)
{
	/* The wait happens without the lock, so that another thread can send meanwhile. */
	if (wait_ms) {
		enum err err = tls_await(channel->ssl, events);
		channel->has_timed_out = *events != 0;
		if (err != ERR_OK || *events)
			return err;
	}

	pthread_mutex_lock(&channel->ssl_lock);
	enum err err = tls_read(channel->ssl, data, size, done, events);
	pthread_mutex_unlock(&channel->ssl_lock);
	return err;
}

/* Waits for input on a Unix socket. Linux wakes a thread that waits in recv() also when the peer
 * reads the data that the thread has sent, but wakes a thread in poll() only for input. A client
 * waits while the node reads its request, so the additional system call costs less than that
 * needless wake-up. */
static enum err poll_unix(struct channel *channel, int64_t wait_ms, short *events)
{
	struct pollfd wanted = { .fd = channel->fd, .events = POLLIN };
	int timeout_ms = wait_ms > INT_MAX ? INT_MAX : (int)wait_ms;
	if (poll(&wanted, 1, timeout_ms) <= 0)
		*events = POLLIN;

	if (!*events && !channel_has_socket(channel))
		return ERR_CLOSED;
	return ERR_OK;
}

/* Reads the bytes that are available, at most `size`. If there are none, it waits up to `wait_ms`
 * for the first ones. */
static enum err read_bytes(struct channel *channel, void *data, size_t size, int64_t wait_ms,
                           size_t *done, short *events)
{
	enum err err = ERR_OK;
	*done = 0;
	if (channel->has_waited && !channel_has_socket(channel))
		return ERR_CLOSED;

	channel->has_waited = wait_ms != 0;
	if (wait_ms && wait_ms != WAIT_FOREVER && !channel->ssl) {
		err = poll_unix(channel, wait_ms, events);
		wait_ms = 0;
	}
	if (err != ERR_OK || *events)
		return err;

	if (wait_ms)
		set_wait(channel, wait_ms);
	if (channel->ssl)
		return read_tls(channel, data, size, wait_ms, done, events);
	return socket_read(channel->fd, data, size, wait_ms != 0, done, events);
}

static enum err write_bytes(struct channel *channel, const void *data, size_t size, size_t *done,
                            short *events)
{
	if (!channel->ssl)
		return socket_write(channel->fd, data, size, done, events);

	pthread_mutex_lock(&channel->ssl_lock);
	enum err err = tls_write(channel->ssl, data, size, done, events);
	pthread_mutex_unlock(&channel->ssl_lock);
	return err;
}

/* Empties a buffer, and frees its memory if a large frame has made it grow. */
static void settle(struct buf *buf)
{
	if (buf->capacity > KEPT_SIZE_MAX)
		buf_finish(buf);
	else
		buf_reset(buf);
}

/* Receiving: a frame that arrives as a whole costs one system call, and is parsed in place. */

static size_t unread(const struct channel *channel)
{
	return channel->in_end - channel->in_start;
}

/* Moves the unread bytes to the start of the inbox, if `size` bytes do not fit where they are. */
static void make_space(struct channel *channel, size_t size)
{
	size_t here = unread(channel);
	if (channel->in_start + size <= INBOX_SIZE)
		return;

	memmove(channel->inbox, channel->inbox + channel->in_start, here);
	secret_wipe(channel->inbox + here, channel->in_end - here);
	channel->in_start = 0;
	channel->in_end = here;
}

/* Reads until `size` unread bytes are in the inbox. Only the wait for the first of them happens
 * inside the system call. */
static enum err fill_inbox(struct channel *channel, size_t size, int64_t wait_ms, short *events)
{
	enum err err = ERR_OK;
	make_space(channel, size);

	while (err == ERR_OK && !*events && unread(channel) < size) {
		size_t done;
		int64_t next_wait_ms = unread(channel) ? 0 : wait_ms;
		err = read_bytes(channel, channel->inbox + channel->in_end,
		                 INBOX_SIZE - channel->in_end, next_wait_ms, &done, events);
		channel->in_end += done;
	}
	return err;
}

static enum err read_header(struct channel *channel, size_t size_max, int64_t wait_ms,
                            short *events)
{
	enum err err = fill_inbox(channel, HEADER_SIZE, wait_ms, events);
	if (err != ERR_OK || *events)
		return err;

	struct cursor cursor = cursor_over(channel->inbox + channel->in_start, HEADER_SIZE);
	size_t size = cursor_u32(&cursor);
	uint8_t kind = cursor_u8(&cursor);
	if (!size || kind < FRAME_REQUEST || kind > FRAME_HEARTBEAT)
		return ERR_MALFORMED;
	if (size > size_max)
		return ERR_TOO_BIG;

	channel->in_start += HEADER_SIZE;
	channel->frame_size = size;
	channel->frame_kind = (enum frame_kind)kind;
	return ERR_OK;
}

/* Moves the first bytes of a large message from the inbox to `channel->large`. */
static enum err begin_large(struct channel *channel)
{
	size_t here = unread(channel);
	uint8_t *at = buf_extend(&channel->large, here);
	if (!at)
		return ERR_NO_MEMORY;

	memcpy(at, channel->inbox + channel->in_start, here);
	secret_wipe(channel->inbox + channel->in_start, here);
	channel->in_start = channel->in_end = 0;
	return ERR_OK;
}

/* Reads a message that the inbox cannot hold. Each step extends the buffer by at most the number of
 * bytes received so far, or by INBOX_SIZE, so a peer cannot take memory just by announcing a large
 * size. */
static enum err fill_large(struct channel *channel, size_t size, short *events)
{
	struct buf *large = &channel->large;
	enum err err = large->size ? ERR_OK : begin_large(channel);

	while (err == ERR_OK && !*events && large->size < size) {
		size_t before = large->size;
		size_t step = before < INBOX_SIZE ? INBOX_SIZE : before;
		if (step > size - before)
			step = size - before;
		uint8_t *at = buf_extend(large, step);
		if (!at)
			return ERR_NO_MEMORY;

		size_t done = 0;
		err = read_bytes(channel, at, step, 0, &done, events);
		large->size = before + done;
	}
	return err;
}

enum err channel_receive_frame(struct channel *channel, size_t size_max, int64_t wait_ms,
                               struct frame *frame, short *events)
{
	*events = 0;
	channel->has_waited = false;

	enum err err = ERR_OK;
	if (!channel->frame_size)
		err = read_header(channel, size_max, wait_ms, events);
	if (err != ERR_OK || *events)
		return err;

	size_t size = channel->frame_size - 1; /* the size in the header counts the kind's byte */
	const uint8_t *data;
	if (size > INBOX_SIZE) {
		err = fill_large(channel, size, events);
		data = channel->large.data;
	} else {
		err = fill_inbox(channel, size, 0, events);
		data = channel->inbox + channel->in_start;
	}

	*frame = (struct frame){ channel->frame_kind, data, size };
	return err;
}

void channel_release_frame(struct channel *channel)
{
	size_t size = channel->frame_size - 1;
	channel->frame_size = 0;
	if (size > INBOX_SIZE) {
		settle(&channel->large);
		return;
	}

	secret_wipe(channel->inbox + channel->in_start, size);
	channel->in_start += size;
	if (!unread(channel))
		channel->in_start = channel->in_end = 0;
}

static bool has_begun(const struct channel *channel)
{
	return channel->frame_size || unread(channel);
}

enum err channel_await_frame(struct channel *channel, size_t size_max, deadline_ms idle,
                             int64_t rest_ms, struct frame *frame)
{
	deadline_ms deadline = idle;
	bool begun = false;
	int64_t wait_ms = idle == DEADLINE_NEVER ? WAIT_FOREVER : deadline_left(idle);

	for (;;) {
		short events;
		enum err err = channel_receive_frame(channel, size_max, wait_ms, frame, &events);
		if (err != ERR_OK || !events)
			return err;

		/* After the first byte, the rest of the frame must arrive within `rest_ms`. */
		if (!begun && has_begun(channel)) {
			begun = true;
			deadline = deadline_in(rest_ms);
		}

		err = socket_wait(channel->fd, events, deadline);
		if (err != ERR_OK)
			return err;
		wait_ms = 0;
	}
}

enum err channel_await_header(struct channel *channel, size_t size_max, int64_t rest_ms,
                              size_t *size)
{
	deadline_ms deadline = DEADLINE_NEVER;
	enum err err = ERR_OK;

	for (int64_t wait_ms = WAIT_FOREVER; err == ERR_OK && !channel->frame_size; wait_ms = 0) {
		short events = 0;
		channel->has_waited = false;
		err = read_header(channel, size_max, wait_ms, &events);
		if (err != ERR_OK || !events)
			break;

		if (deadline == DEADLINE_NEVER && has_begun(channel))
			deadline = deadline_in(rest_ms);
		err = socket_wait(channel->fd, events, deadline);
	}

	*size = err == ERR_OK ? channel->frame_size - 1 : 0;
	return err;
}

void channel_trim(struct channel *channel)
{
	buf_finish(&channel->large);
	buf_finish(&channel->outbox);
}

bool channel_is_idle(struct channel *channel)
{
	if (channel->in_end > channel->in_start || channel->frame_size)
		return false;

	struct pollfd wanted = { .fd = channel->fd, .events = POLLIN | POLLRDHUP };
	if (poll(&wanted, 1, 0) != 0)
		return false;

	pthread_mutex_lock(&channel->ssl_lock);
	bool pending = channel->ssl && tls_has_unread(channel->ssl);
	pthread_mutex_unlock(&channel->ssl_lock);
	return !pending;
}

/* Sending: a frame is packed once, into the channel's own buffer, and goes out with one system call
 * where the socket takes it. */

/* Waits until no other thread is sending. Threads take turns, so that their frames do not mix. */
static enum err begin_turn(struct channel *channel, deadline_ms deadline)
{
	bool in_time = true;
	pthread_mutex_lock(&channel->turn_lock);
	channel->waiting++;
	while (channel->is_sending && in_time)
		in_time = wait_until(&channel->turn_ended, &channel->turn_lock, deadline);
	channel->waiting--;

	bool mine = !channel->is_sending;
	channel->is_sending = true;
	pthread_mutex_unlock(&channel->turn_lock);
	return mine ? ERR_OK : ERR_TIMEOUT;
}

static void end_turn(struct channel *channel)
{
	settle(&channel->outbox);

	pthread_mutex_lock(&channel->turn_lock);
	channel->is_sending = false;
	if (channel->waiting)
		pthread_cond_signal(&channel->turn_ended);
	pthread_mutex_unlock(&channel->turn_lock);
}

/* Counts a sent frame, and updates the TLS key long before it has protected too many records. */
static void count_frame(struct channel *channel)
{
	if (!channel->ssl)
		return;

	channel->frames_sent++;
	if (channel->frames_sent % FRAMES_PER_KEY != 0)
		return;

	pthread_mutex_lock(&channel->ssl_lock);
	SSL_key_update(channel->ssl, SSL_KEY_UPDATE_NOT_REQUESTED);
	pthread_mutex_unlock(&channel->ssl_lock);
}

/* Takes the turn and writes the header. *at is the space for the message in the outbox. After an
 * error the turn is not taken. */
static enum err begin_frame(struct channel *channel, enum frame_kind kind, size_t size,
                            deadline_ms deadline, uint8_t **at)
{
	if (size >= FRAME_SIZE_MAX)
		return ERR_TOO_BIG;

	enum err err = begin_turn(channel, deadline);
	if (err != ERR_OK)
		return err;

	uint8_t *header = buf_extend(&channel->outbox, HEADER_SIZE + size);
	if (!header) {
		end_turn(channel);
		return ERR_NO_MEMORY;
	}

	uint32_t counted = htobe32((uint32_t)size + 1);
	memcpy(header, &counted, sizeof counted);
	header[sizeof counted] = (uint8_t)kind;

	channel->sent = 0;
	count_frame(channel);
	*at = header + HEADER_SIZE;
	return ERR_OK;
}

/* Takes the turn and packs the frame into the outbox. After an error the turn is not taken. */
static enum err pack(struct channel *channel, enum frame_kind kind,
                     const struct message_envelope *envelope, deadline_ms deadline)
{
	uint8_t *at;
	enum err err = begin_frame(channel, kind, envelope->size, deadline, &at);
	if (err == ERR_OK)
		envelope_pack(envelope, at);
	return err;
}

enum err channel_pack(struct channel *channel, enum frame_kind kind,
                      const ProtobufCMessage *message)
{
	struct message_envelope envelope;
	envelope_init(&envelope, message);
	return pack(channel, kind, &envelope, 0);
}

bool channel_is_sending(const struct channel *channel)
{
	return channel->outbox.size > 0;
}

enum err channel_send_on(struct channel *channel, short *events)
{
	enum err err = ERR_OK;
	*events = 0;

	while (err == ERR_OK && !*events && channel->sent < channel->outbox.size) {
		size_t done;
		err = write_bytes(channel, channel->outbox.data + channel->sent,
		                  channel->outbox.size - channel->sent, &done, events);
		channel->sent += done;
	}

	if (err == ERR_OK && !*events && channel->outbox.size)
		end_turn(channel);
	return err;
}

/* Sends the whole outbox. The caller has the turn, which ends here, also after an error. */
static enum err send_all(struct channel *channel, deadline_ms deadline)
{
	enum err err;
	do {
		short events;
		err = channel_send_on(channel, &events);
		if (err != ERR_OK || !events)
			break;
		err = socket_wait(channel->fd, events, deadline);
	} while (err == ERR_OK);

	/* After a success, channel_send_on has ended the turn. */
	if (err != ERR_OK)
		end_turn(channel);
	return err;
}

enum err channel_send(struct channel *channel, enum frame_kind kind, const void *data, size_t size,
                      deadline_ms deadline)
{
	uint8_t *at;
	enum err err = begin_frame(channel, kind, size, deadline, &at);
	if (err != ERR_OK)
		return err;

	if (size)
		memcpy(at, data, size);
	return send_all(channel, deadline);
}

enum err channel_send_envelope(struct channel *channel, enum frame_kind kind,
                               const struct message_envelope *envelope, deadline_ms deadline)
{
	enum err err = pack(channel, kind, envelope, deadline);
	if (err != ERR_OK)
		return err;

	return send_all(channel, deadline);
}

enum err channel_send_message(struct channel *channel, enum frame_kind kind,
                              const ProtobufCMessage *message, deadline_ms deadline)
{
	struct message_envelope envelope;
	envelope_init(&envelope, message);
	return channel_send_envelope(channel, kind, &envelope, deadline);
}

uint64_t channel_get_installation(const struct channel *channel)
{
	return channel->dialled_with ? channel->dialled_with->installation : 0;
}
