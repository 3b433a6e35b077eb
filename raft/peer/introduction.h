/* An introduction is a connection from a node of the cluster (the calling node) to a host that has
 * no running node yet (the waiting host). On that host, `cratond join` or `cratond domain enroll`
 * listens at the address that its node will use later.
 *
 * The connection begins like every connection between nodes (raft/peer/greeting.h). Both sides show
 * their certificates in a TLS handshake and exchange a hello, in which the calling node names the
 * id of the member that it wants to reach. Then each side sends one frame that proves that it knows
 * the cluster secret. All further frames carry messages of the two programs, which this module does
 * not interpret. Every frame has the kind LINK_INTRODUCTION.
 *
 * A host may instead wait with a join code, which it shows to the administrator. Such a host has a
 * self-signed certificate and no cluster secret, and neither side verifies a certificate. The
 * frames are then authenticated with a key that is HKDF-SHA256 of the code, salted with the TLS
 * exporter "EXPORTER-craton-join" (RFC 8446, 7.5). A proof is therefore valid on one connection
 * only. The code also commits to the host's TLS key, and the calling node must compare
 * `introduction.key` with that commitment. */
#pragma once
#include "common/base/buf.h"
#include "common/base/clock.h"
#include "raft/peer/link.h"
#include "raft/peer/stream.h"
#include "common/cryptoki/key/key_forms.h"
#include "common/wire/transport/address.h"
#include "common/wire/transport/tls.h"

/* The size of the largest message that either side may send, in bytes. */
#define INTRODUCTION_SIZE_MAX (128u << 10)

/* The common name in the self-signed certificate of a host that waits to join the cluster, and that
 * authenticates itself with a join code (a secret that it shows to the administrator). */
#define INTRODUCTION_CODE_SUBJECT "craton join"

/* The identity and credentials of the local end of the connection. Both ends use this structure:
 * the cluster's node that connects, and the host that waits to join. */
struct introducer {
	/* The node id of the cluster's node that opens the connection. The host that waits to join
	 * does not use this field. */
	uint64_t self;

	struct tls *tls;

	/* The cluster secret, or the join code if `has_code` is true. */
	const struct secret *secret;

	/* The greatest age that a received frame may have, judged by its timestamp. This also
	 * limits the difference between the clocks of the two hosts. */
	int64_t age_ms_max;

	/* True if a join code (a secret that the joining host shows to the administrator)
	 * authenticates the connection, instead of certificates and the cluster secret. */
	bool has_code;
};

/* The role of a sender on a connection from a node of the cluster to a host that is to join. The
 * role is the first byte of the frame with which the sender proves that it knows the cluster secret
 * or the join code. */
enum introduction_side {
	/* The sender is the cluster's node that opened the connection. */
	INTRODUCTION_CALLS = 1,

	/* The sender is a host that waits to join the cluster, or to receive the cluster's wrapping
	 * keys for its token. */
	INTRODUCTION_WAITS = 2,

	/* The sender is a node that is already running, so it takes no further messages. */
	INTRODUCTION_RUNS = 3,

	/* The sender is a witness (a node without a token) that is already running, so it takes no
	 * further messages. */
	INTRODUCTION_RUNS_WITNESS = 4,
};

/* An open connection between a node of the cluster and a host that waits to join. */
struct introduction {
	struct stream stream;

	/* The state for authenticating the frames that are received (`in`) and sent (`out`). */
	struct link in, out;

	/* The bytes of the frame that was received last. */
	struct buf frame;

	/* The id of the member that the calling node wants to reach. */
	uint64_t id;

	/* The node name in the other side's certificate. It is empty if a join code is used. */
	char name[IDENTITY_NAME_MAX + 1];

	/* The hashes of the waiting host's public TLS key. Only introduction_open sets them. */
	struct key_forms key;

	/* The role that the other side has announced. */
	enum introduction_side side;
};

/* Connects to the host at `address`, and sets `*needs_code` to whether that host must be
 * authenticated with a join code (a secret that it shows to the administrator) instead of a
 * certificate. Returns ERR_CLOSED or ERR_TIMEOUT if the host does not answer yet. */
enum err introduction_probe(struct tls *tls, const struct address *address, deadline_ms deadline,
                            bool *needs_code, struct complaint *complaint);

/* Connects from a node of the cluster to the host at `address`, which waits to become the member
 * with this `id` and `name`. After success, the caller closes `out` with introduction_end. After an
 * error, `out` needs no cleanup.
 *
 * Returns ERR_CLOSED or ERR_TIMEOUT if the host does not answer yet, so that the caller should try
 * again. Returns ERR_REFUSED if a certificate, the name, the secret or a clock is wrong.
 * `complaint` then says which setting to check on which host. */
enum err introduction_open(const struct introducer *introducer, const struct address *address,
                           uint64_t id, const char *name, deadline_ms deadline,
                           struct introduction *out, struct complaint *complaint);

/* Performs the handshake on the connected socket `fd`, on a host that waits to join the cluster.
 * The function takes ownership of `fd`, even if it fails. Returns ERR_BUSY if the other side has
 * opened an ordinary Raft connection, because it believes that the member `out->id` already runs on
 * this host. The other errors are those of introduction_open. */
enum err introduction_accept(const struct introducer *introducer, int fd, deadline_ms deadline,
                             struct introduction *out, struct complaint *complaint);

/* Closes the connection and frees its buffers. */
void introduction_end(struct introduction *introduction);

/* Sends `data` as one message. Returns ERR_TOO_BIG if `size` exceeds INTRODUCTION_SIZE_MAX, and
 * ERR_CLOSED or ERR_TIMEOUT if the connection fails or stalls. */
enum err introduction_send(struct introduction *introduction, const void *data, size_t size);

/* Waits for the next message and points `out` at it. The bytes stay valid until the next call.
 * Returns ERR_CLOSED, ERR_TIMEOUT, ERR_MALFORMED or ERR_TOO_BIG. Also returns ERR_REFUSED if the
 * frame is not authentic, and ERR_BEHIND if its timestamp is too far from this host's clock. */
enum err introduction_receive(struct introduction *introduction, deadline_ms deadline,
                              struct bytes *out);
