/* A channel is a connection between a client and a node, over a Unix socket or TLS, that carries
 * frames. A function with a deadline blocks at most until that deadline. Only one thread at a time
 * may receive, but other threads may send while it does.
 *
 * A frame consists of a size (u32, big endian), a kind (u8) and a message. The size counts the kind
 * and the message.
 *
 * The sockets are close-on-exec and never raise SIGPIPE. Every function that does I/O may return
 * ERR_CLOSED, ERR_TIMEOUT, ERR_REFUSED (from TLS) or ERR_NO_MEMORY. After an error in the middle of
 * a frame, the caller must close the channel. */
#pragma once
#include "common/base/buf.h"
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/wire/transport/address.h"
#include "common/wire/transport/tls.h"
#include <protobuf-c/protobuf-c.h>

/* The size of the largest frame once Hello (the first request of a connection) has been answered,
 * in bytes. */
#define FRAME_SIZE_MAX (68u << 20)

/* The size of the largest frame until Hello (the first request of a connection) has been answered,
 * in bytes. */
#define FRAME_SIZE_MAX_EARLY (64u << 10)

enum frame_kind { FRAME_REQUEST = 1, FRAME_REPLY = 2, FRAME_HEARTBEAT = 3 };

struct channel;
struct message_envelope;
struct place;
struct resolved;

/* Connects to `address` and completes the TLS handshake. `tls` may be NULL for a Unix address.
 * `expected` is the identity that the peer's certificate must have, as in tls_handshake, or NULL to
 * accept any certificate of the authority. On a Unix socket, the peer must run as root, as the user
 * of this process, or as the owner of the socket's folder (SO_PEERCRED). Returns ERR_REFUSED for
 * any other peer, and ERR_NOT_FOUND if the host name cannot be resolved. */
enum err channel_connect(const struct address *address, struct tls *tls,
                         const struct identity *expected, deadline_ms deadline,
                         struct channel **out);

/* Creates a channel from the accepted socket `fd`. The function performs the TLS handshake, or
 * reads the peer's user id if `tls` is NULL. It takes ownership of `fd`, even if it fails. */
enum err channel_accept(int fd, struct tls *tls, deadline_ms deadline, struct channel **out);

/* Closes the connection, and wipes and frees the channel. Accepts NULL. */
void channel_close(struct channel *channel);

/* Returns false if the application that has loaded the library has closed the socket of this
 * outgoing channel (one from channel_dial), for example with closefrom. The descriptor's number may
 * then refer to one of the application's own files. Call this function before each use of the
 * channel that follows a wait. channel_dial_on, channel_interrupt and channel_close make this check
 * themselves. */
bool channel_has_socket(const struct channel *channel);

/* Shuts the connection down, so that a thread that waits on the channel or is connecting it gets
 * ERR_CLOSED. Any thread may call this function. The owner must still call channel_close. */
void channel_interrupt(struct channel *channel);

/* Returns the peer's identity, which comes from its certificate or, on a Unix socket, from its user
 * id. */
const struct identity *channel_peer(const struct channel *channel);

int channel_fd(const struct channel *channel);

/* Returns the mark of the TLS files with which this side has connected (common/base/host_mark.h),
 * or 0 for a Unix socket or an accepted connection. */
uint64_t channel_get_installation(const struct channel *channel);

/* Returns true if the channel has no unread data and the peer has not closed it, so that a
 * connection pool can reuse it. Only the receiving thread may call this function. */
bool channel_is_idle(struct channel *channel);

/* Sends one frame with `data` as its message. Returns ERR_TOO_BIG, and sends nothing, if the frame
 * would exceed FRAME_SIZE_MAX. The function may be called while another thread receives or sends.
 * Frames of several threads, such as a heartbeat and a reply, are sent one after the other. */
enum err channel_send(struct channel *channel, enum frame_kind kind, const void *data, size_t size,
                      deadline_ms deadline);

/* Sends the protobuf `message` as one frame, as channel_send does. The message is packed directly
 * into the channel's buffer. */
enum err channel_send_message(struct channel *channel, enum frame_kind kind,
                              const ProtobufCMessage *message, deadline_ms deadline);

/* Works like channel_send_message for a message whose size envelope_init has already computed
 * (common/messages/envelope.h). */
enum err channel_send_envelope(struct channel *channel, enum frame_kind kind,
                               const struct message_envelope *envelope, deadline_ms deadline);

/* A received frame. `data` points into the channel's memory, and is valid until
 * channel_release_frame is called. */
struct frame {
	enum frame_kind kind;
	const uint8_t *data;
	size_t size;
};

/* Waits for one frame of at most `size_max` bytes. Its first byte must arrive before the deadline
 * `idle`, and the rest within `rest_ms` after that. Returns ERR_MALFORMED if the frame's header is
 * invalid, and ERR_TOO_BIG if the header announces more than `size_max` bytes. Memory is allocated
 * as the bytes arrive, and never for the announced size alone. */
enum err channel_await_frame(struct channel *channel, size_t size_max, deadline_ms idle,
                             int64_t rest_ms, struct frame *frame);

/* Waits only for the header of the next frame, and sets `*size` to the size of its message. The
 * wait for the first byte has no time limit. `size_max`, `rest_ms` and the errors are as for
 * channel_await_frame, which the caller then uses to receive the message. */
enum err channel_await_header(struct channel *channel, size_t size_max, int64_t rest_ms,
                              size_t *size);

/* Receives a frame like channel_await_frame, but for a thread that serves several channels. It
 * waits for at most `wait_ms`, which may be 0. If it returns ERR_OK and `*events` is not 0, the
 * frame is not complete yet. The caller then polls the descriptor for `*events` and calls again.
 * Poll only after such a result, because TLS reads ahead, and poll() cannot see bytes that were
 * already read. */
enum err channel_receive_frame(struct channel *channel, size_t size_max, int64_t wait_ms,
                               struct frame *frame, short *events);

/* The value of `wait_ms` that means no time limit. */
#define WAIT_FOREVER INT64_MAX

/* Wipes the frame that was received last. The caller must do this before it receives the next
 * frame. */
void channel_release_frame(struct channel *channel);

/* Frees the buffers that the channel has kept from large frames. Call it only between frames, and
 * while no other thread is sending. */
void channel_trim(struct channel *channel);

/* ---- Connecting and sending without blocking, for a thread that serves several channels */

/* Creates a channel and begins to connect it to `address`. The caller continues with
 * channel_dial_on. `where` has the host's resolved addresses, and is copied. If `where` is NULL,
 * this function resolves the host's name, and blocks while the name server works. `tls` and
 * `expected` are as for channel_connect. */
enum err channel_dial(const struct address *address, const struct resolved *where, struct tls *tls,
                      const struct identity *expected, struct channel **out);

/* Continues the connection and the TLS handshake as far as possible without blocking. The channel
 * is ready if the function returns ERR_OK and `*events` is 0. If `*events` is not 0, the caller
 * polls the descriptor for those events and calls again. Poll only after such a result, because TLS
 * may already have read bytes that poll() cannot see. Another thread can end the poll with
 * channel_interrupt. */
enum err channel_dial_on(struct channel *channel, short *events);

/* Returns the time at which the caller must call channel_dial_on again even without an event,
 * because the host has further addresses to try (common/wire/transport/dial.h). That call may
 * change the channel's descriptor. Returns DEADLINE_NEVER if no such call is due. */
deadline_ms channel_dial_until(const struct channel *channel);

/* Calls channel_dial_on and polls, until the channel is connected, an error occurs or `deadline`
 * passes. */
enum err channel_dial_through(struct channel *channel, deadline_ms deadline);

/* Returns the IP address and port to which the channel has connected. Returns NULL if it is not
 * connected yet, and for a Unix socket. */
const struct place *channel_place(const struct channel *channel);

/* Packs `message` as a frame into the channel's buffer, without sending it. The caller sends it
 * with channel_send_on. Returns ERR_TOO_BIG if the frame would exceed FRAME_SIZE_MAX. */
enum err channel_pack(struct channel *channel, enum frame_kind kind,
                      const ProtobufCMessage *message);

/* Sends as much of the packed frame as the socket takes without blocking. If `*events` is not 0
 * afterwards, the caller polls the descriptor for those events and calls again. */
enum err channel_send_on(struct channel *channel, short *events);

/* Returns true if part of the frame from channel_pack has not been sent yet. */
bool channel_is_sending(const struct channel *channel);

/* ---- Plain sockets */

/* Opens a socket that listens at `address`. The socket is non-blocking and close-on-exec, and has
 * SO_REUSEADDR for TCP. A Unix socket gets the permissions `mode`, and replaces a socket file on
 * which no process listens. The caller accepts connections with accept4(fd, ..., SOCK_CLOEXEC). On
 * failure, the function returns ERR_CONFIG and fills in `complaint`. */
enum err address_listen(const struct address *address, unsigned mode, int *fd,
                        struct complaint *complaint);

/* Performs the first half of address_listen: it reserves `address`, but does not listen yet. Until
 * address_open is called, clients are refused at once instead of waiting. */
enum err address_bind(const struct address *address, unsigned mode, int *fd,
                      struct complaint *complaint);

/* Begins to listen on the socket `fd` from address_bind. On failure, it returns ERR_CONFIG and
 * fills in `complaint`. */
enum err address_open(const struct address *address, int fd, struct complaint *complaint);

/* Retries address_listen until it succeeds. The host may not have the address yet, its name may not
 * resolve, the folder of a Unix socket may be missing, or the port may be in use. The function logs
 * the reason under the log module `module`, with `what` as the name of the setting. Returns
 * ERR_CLOSED as soon as the descriptor `stop` becomes readable. */
enum err address_await(const struct address *address, unsigned mode, const char *module,
                       const char *what, int stop, int *fd);

/* Connects to `address`, without TLS, and stores the non-blocking socket in `*fd`. For TCP, the
 * time that the name server takes does not count towards `deadline`. Returns ERR_CLOSED,
 * ERR_TIMEOUT or ERR_IO on failure, and ERR_NOT_FOUND if the name cannot be resolved. */
enum err address_connect(const struct address *address, deadline_ms deadline, int *fd);
