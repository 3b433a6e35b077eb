/* A call of a node of the cluster to a host that has no running node yet. `cratond join` or
 * `cratond domain enroll` waits there, at the address where its node will listen.
 *
 * The connection begins as every connection between nodes does (greeting.h): TLS with the
 * certificates of both, and a hello each way, in which the caller names the id of the member that
 * it means. Then one frame each way proves the cluster secret. All further frames are messages of
 * the two programs; this file does not look into them.
 *
 * A host that waits with a join code has a self-signed certificate and no cluster secret. Neither
 * side verifies a certificate then. The frames are authenticated with a key from the code and the
 * TLS exporter (RFC 8446, 7.5), so a proof is valid on one connection only. The caller must compare
 * `key` with the code's commitment.
 *
 * That key is HKDF-SHA256 of the code, salted with the exporter "EXPORTER-craton-join". All frames
 * are of the kind LINK_INTRODUCTION. */
#pragma once
#include "common/base/buf.h"
#include "common/base/clock.h"
#include "raft/peer/link.h"
#include "raft/peer/stream.h"
#include "common/cryptoki/key_forms.h"
#include "common/wire/transport/address.h"
#include "common/wire/transport/tls.h"

#define INTRODUCTION_SIZE_MAX (128u << 10) /* bytes of a message */
/* the common name of a host that waits with a code */
#define INTRODUCTION_CODE_SUBJECT "craton join"

/* The node at the caller's end of the connection, or at the other one. */
struct introducer {
	uint64_t self; /* the caller's id; not used by the host that waits */
	struct tls *tls;
	const struct secret *secret; /* the cluster's, or the join code */
	int64_t age_ms_max; /* of a frame, and so the greatest difference between the clocks */
	bool has_code;
};

/* First byte of the frame that proves the secret. */
enum introduction_side {
	INTRODUCTION_CALLS = 1,
	INTRODUCTION_WAITS = 2,
	INTRODUCTION_RUNS = 3, /* there is a running node at this address: it has nothing to hear */
	INTRODUCTION_RUNS_WITNESS = 4, /* the same, and that node has no token */
};

struct introduction {
	struct stream stream;
	struct link in, out;
	struct buf frame;                 /* the last one received */
	uint64_t id;                      /* of the member that the caller means */
	char name[IDENTITY_NAME_MAX + 1]; /* the other side's, from its certificate */
	struct key_forms key;        /* the hashes of the host's TLS key; for the caller only */
	enum introduction_side side; /* the other side's */
};

/* Whether the host at `address` waits with a join code. ERR_CLOSED, ERR_TIMEOUT: no answer yet. */
enum err introduction_probe(struct tls *tls, const struct address *address, deadline_ms deadline,
                            bool *needs_code, struct complaint *complaint);
/* The caller's side. ERR_CLOSED, ERR_TIMEOUT: no answer yet, call again; ERR_REFUSED: certificate,
 * name, secret or clock. The complaint says which setting on which host. After an error there is
 * nothing to end. */
enum err introduction_open(const struct introducer *introducer, const struct address *address,
                           uint64_t id, const char *name, deadline_ms deadline,
                           struct introduction *out, struct complaint *complaint);
/* The side that waits; takes `fd`, a connected socket, in any case. ERR_BUSY: an ordinary node
 * connected that takes this host for member `out->id`. Other errors as above. */
enum err introduction_accept(const struct introducer *introducer, int fd, deadline_ms deadline,
                             struct introduction *out, struct complaint *complaint);
void introduction_end(struct introduction *introduction);

/* One message. ERR_TOO_BIG, ERR_CLOSED, ERR_TIMEOUT. */
enum err introduction_send(struct introduction *introduction, const void *data, size_t size);
/* The next message, valid until the next call. ERR_CLOSED, ERR_TIMEOUT, ERR_MALFORMED, ERR_TOO_BIG,
 * ERR_REFUSED. */
enum err introduction_receive(struct introduction *introduction, deadline_ms deadline,
                              struct bytes *out);
