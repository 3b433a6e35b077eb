/* Frames over a channel. */
#include "common/wire/transport/channel_private.h"
#include "common/base/secret.h"
#include "common/base/wait.h"
#include "common/wire/transport/descriptors.h"
#include "common/messages/envelope.h"
#include <endian.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

/* bytes of a buffer that outlive the frame they were needed for */
#define KEPT_SIZE_MAX (256u << 10)
#ifndef FRAMES_PER_KEY            /* a test can't wait so long */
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
	channel->wait_ms = wait_ms == WAIT_FOREVER ? wait_ms : wait_ms - wait_ms / 4;
	socket_set_wait(channel->fd, wait_ms == WAIT_FOREVER ? 0 : channel->wait_ms);
}

static enum err read_tls(struct channel *channel, void *data, size_t size, int64_t wait_ms,
                         size_t *done, short *events)
{
	enum err err = wait_ms ? tls_await(channel->ssl, events) : ERR_OK;
	if (wait_ms)
		channel->has_timed_out = *events != 0;
	if (err != ERR_OK || (wait_ms && *events))
		return err;
	pthread_mutex_lock(&channel->ssl_lock);
	err = tls_read(channel->ssl, data, size, done, events);
	pthread_mutex_unlock(&channel->ssl_lock);
	return err;
}

/* Linux wakes a thread that waits in recv() on a Unix socket also when the peer has read what was
 * sent, and one in poll() only for what it waits for. A client sends and waits while the node
 * reads, so one more system call costs it less than that. */
static enum err poll_unix(struct channel *channel, int64_t wait_ms, short *events)
{
	struct pollfd wanted = { .fd = channel->fd, .events = POLLIN };
	if (poll(&wanted, 1, wait_ms > INT_MAX ? INT_MAX : (int)wait_ms) <= 0)
		*events = POLLIN;
	return *events || channel_has_socket(channel) ? ERR_OK : ERR_CLOSED;
}

/* As much as can be now. Waits for up to wait_ms, for the first bytes only. */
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
	return channel->ssl ? read_tls(channel, data, size, wait_ms, done, events)
	                    : socket_read(channel->fd, data, size, wait_ms != 0, done, events);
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

/* A buffer that one large frame has blown up does not stay so. */
static void settle(struct buf *buf)
{
	if (buf->capacity > KEPT_SIZE_MAX)
		buf_finish(buf);
	else
		buf_reset(buf);
}

/* Receiving: a frame that comes as a whole costs one system call and is read where it lies. */

static size_t unread(const struct channel *channel)
{
	return channel->in_end - channel->in_start;
}

/* Space for `size` unread bytes without a gap. */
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
		err = read_bytes(channel, channel->inbox + channel->in_end,
		                 INBOX_SIZE - channel->in_end, unread(channel) ? 0 : wait_ms, &done,
		                 events);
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

/* Moves to `large` what the inbox has of it. */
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

/* A message that the inbox cannot hold. Space is taken for as many bytes again as have come,
 * whatever size was announced. */
static enum err fill_large(struct channel *channel, size_t size, short *events)
{
	struct buf *large = &channel->large;
	enum err err = large->size ? ERR_OK : begin_large(channel);
	while (err == ERR_OK && !*events && large->size < size) {
		size_t before = large->size, done = 0;
		size_t step = before < INBOX_SIZE ? INBOX_SIZE : before;
		if (step > size - before)
			step = size - before;
		uint8_t *at = buf_extend(large, step);
		if (!at)
			return ERR_NO_MEMORY;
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
	enum err err = channel->frame_size ? ERR_OK
	                                   : read_header(channel, size_max, wait_ms, events);
	if (err != ERR_OK || *events)
		return err;
	size_t size = channel->frame_size - 1;
	bool is_large = size > INBOX_SIZE;
	err = is_large ? fill_large(channel, size, events) : fill_inbox(channel, size, 0, events);
	const uint8_t *data = is_large ? channel->large.data : channel->inbox + channel->in_start;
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
	short events;
	enum err err;
	int64_t wait_ms = idle == DEADLINE_NEVER ? WAIT_FOREVER : deadline_left(idle);
	while ((err = channel_receive_frame(channel, size_max, wait_ms, frame, &events)) ==
	               ERR_OK &&
	       events) {
		wait_ms = 0;
		if (!begun && (begun = has_begun(channel)))
			deadline = deadline_in(rest_ms);
		if ((err = socket_wait(channel->fd, events, deadline)) != ERR_OK)
			break;
	}
	return err;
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

/* A frame goes out whole, so senders take turns. */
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

/* Long before a key has protected too much the next one takes its place. */
static void count_frame(struct channel *channel)
{
	if (!channel->ssl || ++channel->frames_sent % FRAMES_PER_KEY)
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
	enum err err = size < FRAME_SIZE_MAX ? begin_turn(channel, deadline) : ERR_TOO_BIG;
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

/* The turn is taken and the outbox holds the frame; or neither. */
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

/* The whole outbox, whose turn it is. */
static enum err send_all(struct channel *channel, deadline_ms deadline)
{
	short events;
	enum err err;
	while ((err = channel_send_on(channel, &events)) == ERR_OK && events)
		if ((err = socket_wait(channel->fd, events, deadline)) != ERR_OK)
			break;
	if (err != ERR_OK)
		end_turn(channel);
	return err;
}

enum err channel_send(struct channel *channel, enum frame_kind kind, const void *data, size_t size,
                      deadline_ms deadline)
{
	uint8_t *at;
	enum err err = begin_frame(channel, kind, size, deadline, &at);
	if (err == ERR_OK && size)
		memcpy(at, data, size);
	return err == ERR_OK ? send_all(channel, deadline) : err;
}

enum err channel_send_envelope(struct channel *channel, enum frame_kind kind,
                               const struct message_envelope *envelope, deadline_ms deadline)
{
	enum err err = pack(channel, kind, envelope, deadline);
	return err == ERR_OK ? send_all(channel, deadline) : err;
}

enum err channel_send_message(struct channel *channel, enum frame_kind kind,
                              const ProtobufCMessage *message, deadline_ms deadline)
{
	struct message_envelope envelope;
	envelope_init(&envelope, message);
	return channel_send_envelope(channel, kind, &envelope, deadline);
}
