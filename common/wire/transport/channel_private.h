/* The fields of struct channel, for the source files that implement it. A channel is one
 * connection, over TLS or a Unix socket, that carries frames. A frame is a header followed by one
 * message. common/wire/transport/channel.h has the interface. */
#pragma once
#include "common/wire/transport/channel.h"
#include "common/wire/transport/dial.h"
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdatomic.h>

/* The size of a frame's header in bytes. It has the frame's size as a u32, and its kind as a u8. */
#define HEADER_SIZE 5

/* The size of a channel's receive buffer in bytes. It holds the data of the largest TLS record. */
#define INBOX_SIZE (16u << 10)

struct channel {
	/* The socket, or -1 if there is none. It is atomic because channel_interrupt reads it from
	 * another thread. */
	atomic_int fd;

	/* The identity of a client's socket (common/wire/transport/descriptors.h). It reveals if
	 * the application has closed `fd` and reused its number. 0 means that the socket is not
	 * checked. */
	_Atomic uint64_t cookie;

	/* True after channel_interrupt. It also stops a connection attempt that has just moved on
	 * to another socket. */
	atomic_bool is_interrupted;

	/* The TLS connection, or NULL over a Unix socket. */
	SSL *ssl;

	/* The authenticated identity of the other end, from its certificate or its Unix user id. */
	struct identity peer;

	/* Guards the state of `ssl`. It is never held while a thread waits for the socket. */
	pthread_mutex_t ssl_lock;

	/* The TLS context with which this side connected. It holds the list of revoked keys that
	 * revoked_keys.c checks the peer against. It is NULL for an accepted connection and over a
	 * Unix socket. */
	struct tls *dialled_with;

	/* The value of dialled_with->revoked_count when the peer's key was last compared with the
	 * revoked keys. The comparison is repeated only after that count has changed. */
	size_t revoked_count;

	/* True if the peer's key has been found among the revoked keys. */
	bool is_peer_revoked;

	/* The state of the TCP connection attempts to the peer's addresses. */
	struct dial dial;

	/* True until a TCP connection is established. Until then `dial` owns the sockets, and `fd`
	 * only names the socket to poll. */
	bool is_dialing;

	/* The TLS context for the handshake of an outgoing connection. It becomes NULL when the
	 * handshake is complete. */
	struct tls *tls;

	/* The identity that the peer's certificate must have when this side connects. */
	struct identity expected;

	/* True if the handshake accepts a peer of any identity. `expected` is then unused. */
	bool expects_anybody;

	/* Guards `is_sending` and `waiting`. Frames must not interleave, so threads that send take
	 * turns. */
	pthread_mutex_t turn_lock;

	/* Signalled when a thread has finished sending, so that the next thread can begin. */
	pthread_cond_t turn_ended;

	/* True while a thread has the turn to send. Guarded by `turn_lock`. */
	bool is_sending;

	/* The number of threads that wait for their turn to send. Guarded by `turn_lock`. */
	unsigned waiting;

	/* The frame that is being sent. Only the thread that has the turn to send uses `outbox`,
	 * `sent` and `frames_sent`. */
	struct buf outbox;

	/* The number of bytes of `outbox` that have been sent. */
	size_t sent;

	/* The number of frames sent over TLS. It determines when the TLS traffic key is updated. */
	uint64_t frames_sent;

	/* The offsets at which the unread bytes in `inbox` begin and end. Only the receiving thread
	 * uses these two fields and all that follow. */
	size_t in_start, in_end;

	uint8_t inbox[INBOX_SIZE];

	/* The size from the header of the frame that is being received. It counts the message and
	 * the byte for the kind. It is 0 until a header has arrived. */
	size_t frame_size;

	/* The kind from the header of the frame that is being received. */
	enum frame_kind frame_kind;

	/* The buffer for a received message that does not fit into `inbox`. */
	struct buf large;

	/* True if the current receive call has waited for data. The application may have closed the
	 * socket during that wait, so channel_has_socket must check it before the next read. */
	bool has_waited;

	/* The receive timeout that is set on the socket, in milliseconds, or 0 if none has been set
	 * yet. */
	int64_t wait_ms;

	/* True if the last wait under the socket's receive timeout ended without data. */
	bool has_timed_out;
};
