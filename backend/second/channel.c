#include "backend/second/channel.h"
#include "common/base/array.h"
#include "common/base/secret.h"
#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#define POLL_MS 100

/* A message up to this size in bytes, with its header, is received in one system call. */
#define FIRST_READ_SIZE 2048

static enum err await_socket(const struct token_channel *channel, short events)
{
	struct pollfd watched = { .fd = channel->fd, .events = events };

	while (poll(&watched, 1, channel->keep_waiting ? POLL_MS : -1) <= 0) {
		if (channel->keep_waiting && !channel->keep_waiting(channel->context))
			return ERR_TIMEOUT;
	}
	return ERR_OK;
}

static void skip_sent_bytes(struct iovec *parts, size_t count, size_t sent)
{
	for (size_t i = 0; i < count && sent; i++) {
		size_t skipped = sent < parts[i].iov_len ? sent : parts[i].iov_len;
		parts[i].iov_base = (uint8_t *)parts[i].iov_base + skipped;
		parts[i].iov_len -= skipped;
		sent -= skipped;
	}
}

enum err token_channel_send(const struct token_channel *channel, const struct buf *message)
{
	uint32_t header = htobe32((uint32_t)message->size);
	struct iovec parts[] = { { &header, sizeof header }, { message->data, message->size } };
	const struct msghdr unsent = { .msg_iov = parts, .msg_iovlen = COUNT(parts) };
	enum err err = ERR_OK;

	while (err == ERR_OK && (parts[0].iov_len || parts[1].iov_len)) {
		ssize_t sent = sendmsg(channel->fd, &unsent, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (sent >= 0)
			skip_sent_bytes(parts, COUNT(parts), (size_t)sent);
		else if (errno == EAGAIN)
			err = await_socket(channel, POLLOUT);
		else
			err = ERR_CLOSED;
	}
	return err;
}

/* Appends received bytes to the `*filled` bytes in `data`, until there are at least `size_min` and
 * at most `size_max` of them. */
static enum err receive_bytes(const struct token_channel *channel, uint8_t *data, size_t size_min,
                              size_t size_max, size_t *filled)
{
	while (*filled < size_min) {
		enum err err = await_socket(channel, POLLIN);
		if (err != ERR_OK)
			return err;

		ssize_t size = recv(channel->fd, data + *filled, size_max - *filled, MSG_DONTWAIT);
		if (size > 0)
			*filled += (size_t)size;
		else if (size == 0 || errno != EAGAIN)
			return ERR_CLOSED;
	}
	return ERR_OK;
}

/* Receives the rest of a message into `out`. `start` holds the bytes that have arrived so far,
 * beginning with the message's size. */
static enum err complete_message(const struct token_channel *channel, struct cursor start,
                                 struct buf *out)
{
	size_t size = cursor_u32(&start);
	if (size > out->size_max || start.size > size)
		return ERR_MALFORMED;

	uint8_t *data = buf_extend(out, size);
	if (!data)
		return ERR_NO_MEMORY;

	size_t filled = start.size;
	memcpy(data, start.data, filled);
	return receive_bytes(channel, data, size, size, &filled);
}

enum err token_channel_receive(const struct token_channel *channel, struct buf *out)
{
	uint8_t start[FIRST_READ_SIZE];
	size_t filled = 0;

	enum err err = receive_bytes(channel, start, sizeof(uint32_t), sizeof start, &filled);
	if (err == ERR_OK)
		err = complete_message(channel, cursor_over(start, filled), out);

	secret_wipe(start, filled);
	return err;
}

enum err token_channel_call(const struct token_channel *channel, const struct buf *request,
                            struct buf *reply)
{
	enum err err = token_channel_send(channel, request);
	if (err != ERR_OK)
		return err;
	return token_channel_receive(channel, reply);
}
