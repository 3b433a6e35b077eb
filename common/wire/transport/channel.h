/* A connection that carries frames, over a Unix socket or TLS. Functions with a deadline block
 * until then at most. Only one thread may receive at a time; other threads may send while it does.
 *
 * A frame is u32 size (big endian; of the kind and the message), u8 kind, then the message.
 * Sockets raise no SIGPIPE and are close-on-exec. Every function may return ERR_CLOSED,
 * ERR_TIMEOUT, ERR_REFUSED (TLS) or ERR_NO_MEMORY. After an error in the middle of a frame the
 * channel must be closed. */
#pragma once
#include "common/base/buf.h"
#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/wire/transport/address.h"
#include "common/wire/transport/tls.h"
#include <protobuf-c/protobuf-c.h>

#define FRAME_SIZE_MAX (68u << 20)       /* bytes, after Hello */
#define FRAME_SIZE_MAX_EARLY (64u << 10) /* bytes, until Hello is answered */

enum frame_kind { FRAME_REQUEST = 1, FRAME_REPLY = 2, FRAME_HEARTBEAT = 3 };

struct channel;
struct envelope;
struct place;
struct resolved;

/* `tls` may be NULL for a Unix address. `expected` as in tls_handshake; over a Unix socket the peer
 * must run as root, as the user of this process, or as the owner of the socket's folder
 * (SO_PEERCRED). */
enum err channel_connect(const struct address *address, struct tls *tls,
                         const struct identity *expected, deadline_ms deadline,
                         struct channel **out);
/* Makes a channel of an accepted socket: does the TLS handshake, or reads the peer's uid if `tls`
 * is NULL. Takes over `fd` in any case. */
enum err channel_accept(int fd, struct tls *tls, deadline_ms deadline, struct channel **out);
void channel_close(struct channel *channel); /* accepts NULL */
/* For channels made by channel_dial. False once the application has closed the socket: the
 * descriptor's number may then refer to a file of the application. Call it before each use that
 * follows a wait; channel_dial_on, channel_interrupt and channel_close do so themselves. */
bool channel_has_socket(const struct channel *channel);
/* May be called from any thread. A thread that waits on the channel, or is connecting it, gets
 * ERR_CLOSED. The channel must still be closed. */
void channel_interrupt(struct channel *channel);

const struct identity *channel_peer(const struct channel *channel);
int channel_fd(const struct channel *channel);
/* Whether nothing is unread and the peer has not closed the connection, so that a pool can reuse
 * it. Only for the receiving thread. */
bool channel_is_idle(struct channel *channel);

/* Sends one frame with `data` as its message. ERR_TOO_BIG: it would exceed FRAME_SIZE_MAX, and
 * nothing was sent. May be called while another thread receives or sends: frames of several
 * threads, such as a heartbeat and a reply, are sent one after the other. */
enum err channel_send(struct channel *channel, enum frame_kind kind, const void *data, size_t size,
                      deadline_ms deadline);
/* The same for a message, which is packed directly into the channel's buffer. */
enum err channel_send_message(struct channel *channel, enum frame_kind kind,
                              const ProtobufCMessage *message, deadline_ms deadline);
/* The same for a message that has been measured (envelope.h). */
enum err channel_send_envelope(struct channel *channel, enum frame_kind kind,
                               const struct envelope *envelope, deadline_ms deadline);
/* A received frame. `data` is in the channel's memory and valid until channel_release_frame. */
struct frame {
	enum frame_kind kind;
	const uint8_t *data;
	size_t size;
};
/* Waits for one frame of at most size_max bytes. Its first byte must arrive before the deadline
 * `idle`, and the rest within `rest_ms` after that. ERR_MALFORMED: the frame's header is invalid.
 * ERR_TOO_BIG: the header announces more than size_max bytes; no memory was allocated for them.
 * Memory grows with the bytes received, not with the announced size. */
enum err channel_await_frame(struct channel *channel, size_t size_max, deadline_ms idle,
                             int64_t rest_ms, struct frame *frame);
/* Waits only for the header, with the same errors, and gives the size of the message.
 * channel_await_frame then receives that. */
enum err channel_await_header(struct channel *channel, size_t size_max, int64_t rest_ms,
                              size_t *size);
/* The same as channel_await_frame for a thread that serves several channels: waits for up to
 * wait_ms (0: not at all). ERR_OK with *events not 0: there is no complete frame yet; poll the
 * descriptor for *events, then call again. (Poll only after such a result: TLS reads ahead, and
 * poll() cannot see bytes that were read already.) */
enum err channel_receive_frame(struct channel *channel, size_t size_max, int64_t wait_ms,
                               struct frame *frame, short *events);
#define WAIT_FOREVER INT64_MAX
/* Wipes the received frame. Must be called before the next frame is received. */
void channel_release_frame(struct channel *channel);
/* Frees the buffers that large frames have left. Between frames, while no other thread sends. */
void channel_trim(struct channel *channel);

/* Connecting and sending without waiting, for a thread that serves several channels. channel_dial
 * begins to connect, and channel_dial_on continues. Each call does what is possible now. ERR_OK
 * with *events not 0: poll the descriptor for *events, then call again; *events 0: done. (Poll only
 * after such a result, as above.) channel_interrupt ends a poll. */
/* where: the host's addresses, copied; NULL: resolves the host's name, and waits for the name
 * server */
enum err channel_dial(const struct address *address, const struct resolved *where, struct tls *tls,
                      const struct identity *expected, struct channel **out);
enum err channel_dial_on(struct channel *channel, short *events);
/* When to call channel_dial_on again even without an event: the host has further addresses
 * (common/wire/transport/dial.h). The descriptor may change then. */
deadline_ms channel_dial_until(const struct channel *channel);
/* Calls channel_dial_on and polls until it is done. */
enum err channel_dial_through(struct channel *channel, deadline_ms deadline);
/* The address that accepted the connection; NULL before, and for a Unix socket. */
const struct place *channel_place(const struct channel *channel);
/* Packs a frame. channel_send_on then sends as much of it as the socket accepts. */
enum err channel_pack(struct channel *channel, enum frame_kind kind,
                      const ProtobufCMessage *message);
enum err channel_send_on(struct channel *channel, short *events);
/* a part of the packed frame is not sent yet */
bool channel_is_sending(const struct channel *channel);

/* Makes a listening socket: SO_REUSEADDR, close-on-exec, non-blocking. A Unix socket gets `mode`
 * and replaces a socket file that no process uses. Accept with accept4(fd, ..., SOCK_CLOEXEC).
 * ERR_CONFIG with a complaint. */
enum err address_listen(const struct address *address, unsigned mode, int *fd,
                        struct complaint *complaint);
/* The same in two steps: address_bind reserves the address, address_open begins to listen. In
 * between, clients are refused at once instead of waiting. */
enum err address_bind(const struct address *address, unsigned mode, int *fd,
                      struct complaint *complaint);
enum err address_open(const struct address *address, int fd, struct complaint *complaint);
/* Retries address_listen until it succeeds: the host may not have the address yet, its name may not
 * resolve, the folder of a Unix socket may be missing, or the port may be in use. Logs the reason
 * as `module`, with the name of the setting, `what`. ERR_CLOSED once `stop` is readable. */
enum err address_await(const struct address *address, unsigned mode, const char *module,
                       const char *what, int stop, int *fd);
/* Connects a non-blocking socket to the address. The deadline does not cover the time that a name
 * server takes. */
enum err address_connect(const struct address *address, deadline_ms deadline, int *fd);
