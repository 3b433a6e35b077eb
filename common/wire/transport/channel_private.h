/* The channel, for the source files that implement it. */
#pragma once
#include "common/wire/transport/channel.h"
#include "common/wire/transport/dial.h"
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdatomic.h>

#define HEADER_SIZE 5          /* bytes: u32 size, u8 kind */
#define INBOX_SIZE (16u << 10) /* bytes: the largest TLS record */

struct channel {
	atomic_int fd;
	/* identifies a client's socket (common/wire/transport/descriptors.h); 0: the socket is not
	 * checked */
	_Atomic uint64_t cookie;
	atomic_bool is_interrupted;
	SSL *ssl; /* NULL over a Unix socket */
	struct identity peer;
	pthread_mutex_t ssl_lock; /* guards the SSL's state, never a wait */
	/* revoked_keys.c */
	struct tls *dialled_with; /* NULL: accepted, or over a Unix socket */
	/* revoked keys in the list when the peer was last compared with them */
	size_t revoked_count;
	bool is_peer_revoked;
	/* Used while connecting. */
	struct dial dial;
	bool is_dialing; /* `dial` owns the sockets, and `fd` is the one to poll */
	struct tls *tls;
	struct identity expected;
	bool expects_anybody; /* any identity is accepted, and `expected` is not used */
	/* A frame is sent as a whole, so sending threads take turns. */
	pthread_mutex_t turn_lock;
	pthread_cond_t turn_ended;
	bool is_sending;  /* under turn_lock */
	unsigned waiting; /* threads that wait for their turn; under turn_lock */
	/* Used by the thread whose turn it is. */
	struct buf outbox;
	size_t sent; /* bytes of the outbox that are sent */
	uint64_t frames_sent;
	/* Used by the receiving thread. */
	size_t in_start, in_end; /* the unread part of the inbox */
	uint8_t inbox[INBOX_SIZE];
	size_t frame_size; /* from the header of the current frame; 0: no header received yet */
	enum frame_kind frame_kind;
	struct buf large; /* a message that does not fit into the inbox */
	/* in this call, so the socket must be checked before it is used again
	 * (channel_has_socket) */
	bool has_waited;
	int64_t wait_ms;    /* receive timeout set on the socket; 0: none set yet */
	bool has_timed_out; /* the last wait under that timeout ended without data */
};
