/* A channel is a stream socket between the node and one thread of the second token's child process.
 * It carries one request and its reply at a time. Each message is preceded by its size. */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"

struct token_channel {
	int fd;

	/* The callback that is called ten times a second while the other side is silent. It returns
	 * false to give up. If it is NULL, the wait has no limit. */
	bool (*keep_waiting)(void *context);
	void *context;
};

/* Sends `message`. Returns ERR_CLOSED or ERR_TIMEOUT on failure. The channel cannot be used after
 * any failure. */
enum err token_channel_send(const struct token_channel *channel, const struct buf *message);

/* Receives a message into the empty buffer `out`. Returns ERR_MALFORMED if the message exceeds that
 * buffer's limit or further bytes follow it. Other errors are ERR_CLOSED, ERR_TIMEOUT and
 * ERR_NO_MEMORY. */
enum err token_channel_receive(const struct token_channel *channel, struct buf *out);

/* Sends `request` and receives the reply. */
enum err token_channel_call(const struct token_channel *channel, const struct buf *request,
                            struct buf *reply);
