/* The messages of an enrolment. The applicant is the token that needs the domain keys, and the
 * sponsor is a token that has them.
 *
 * Every carrier moves the same two texts: the applicant's request, with its transport key, and the
 * sponsor's answer, with the wrapped domain keys (enrolment.proto). On a connection from the
 * cluster (raft/peer/introduction.h) they travel like this:
 *
 *   sponsor     call    the member that it means, and the domain
 *   applicant   reply   its request; or that its token holds the keys; or a complaint
 *   sponsor     the answer, or with a join code a grant. It may also hang up, and call again when
 *               the administrator has confirmed
 *   applicant   reply   it has the keys, or a complaint
 *
 *   call  = u64 member id ‖ u8 is a member ‖ domain id (32) ‖ u8 knows witnesses;
 *           the last is absent up to release 0.3.0
 *   reply = u8 has the keys ‖ block complaint ‖ block request ‖ block certificate ‖ block CSR ‖
 *           u8 is a witness; it ends after the request up to release 0.2.0, and after the CSR
 *           in 0.3.0
 *   grant = block answer ‖ block authorities ‖ block certificate ‖ block cluster secret ‖
 *           block host
 *
 * A block is a u32 length, big endian, and that many bytes. The request of a host with a join code,
 * or of a spare token, is unsigned. A witness takes the part of a host whose token holds the keys
 * already.
 */
#pragma once
#include "backend/domain/domain.h"
#include "common/pki/certificate.h"

/* bytes of a request, an answer or a list of certificates */
#define ENROL_TEXT_SIZE_MAX (64u << 10)
#define ENROL_TRANSPORT_KEY_SIZE_MAX 4096
#define ENROL_FINGERPRINT_TEXT_SIZE 80

struct enrol_request {
	/* the signer's, or in an unsigned request the applicant's own claim */
	char name[IDENTITY_NAME_MAX + 1];
	char label[33], serial[17]; /* the token's label and serial, in an unsigned request */
	bool is_spare;              /* the token is no node's */
	bool takes_pair;            /* the domain's RSA pair may follow the keys */
	enum domain_level level;    /* at which the token is to hold the keys */
	uint8_t transport_key[ENROL_TRANSPORT_KEY_SIZE_MAX];
	size_t transport_key_size;
	uint8_t fingerprint[SHA256_SIZE]; /* SHA-256 of the transport key */
	bool is_signed; /* by the node certificate in `signer`; set by enrol_request_read */
	struct pki_description signer;
};

/* Sets the key and its fingerprint. False if the key is too long. */
bool enrol_request_set_key(struct enrol_request *request, const struct bytes *transport_key);
/* 64 hex digits in groups, for operators to compare. */
void enrol_format_fingerprint(const struct enrol_request *request,
                              char text[ENROL_FINGERPRINT_TEXT_SIZE]);

/* In these four, `tls` signs with its key, or checks a signature against its authorities. NULL: no
 * signature is made or checked. Texts and wrapped keys are appended to `out`. Reading gives
 * ERR_MALFORMED, or ERR_REFUSED for a signature that is not a node's. */
enum err enrol_request_write(struct tls *tls, const struct enrol_request *request, struct buf *out,
                             struct complaint *complaint);
/* Accepts an unsigned request, whose fingerprint the caller must confirm. */
enum err enrol_request_read(struct tls *tls, const struct bytes *text, struct enrol_request *out,
                            struct complaint *complaint);
enum err enrol_answer_write(struct tls *tls, const struct enrol_request *request,
                            const struct bytes *wrapped, struct buf *out,
                            struct complaint *complaint);
/* Accepts only an answer to `request`, and with `tls` only a signed one. The name of `signer` is
 * empty if no signature was checked. */
enum err enrol_answer_read(struct tls *tls, const struct enrol_request *request,
                           const struct bytes *text, struct identity *signer, struct buf *out,
                           struct complaint *complaint);

struct enrol_call {
	uint64_t id;    /* the member's */
	bool is_member; /* it belongs to the cluster already, so it must have its state folder */
	uint8_t domain[DOMAIN_ID_SIZE];
	bool knows_witnesses; /* an earlier sponsor would take a witness for a node with a token */
};

struct enrol_reply {
	bool is_enrolled; /* the token holds the domain keys, or the host is a witness */
	bool is_witness;
	struct complaint complaint; /* empty if the host can go on */
	struct bytes request;
	/* PEM, with a join code only; the certificate is empty if the host has none */
	struct bytes certificate, csr;
};

/* All that a host gets for its join code. */
struct enrol_grant {
	struct bytes answer;      /* empty if the token holds the domain keys already */
	struct bytes authority;   /* PEM */
	struct bytes certificate; /* PEM; empty if the host keeps its own */
	struct bytes secret;      /* the cluster's, ENROL_SECRET_SIZE bytes */
	char host[256];           /* the name or address at which the sponsor reached the host */
};
#define ENROL_SECRET_SIZE 32

void enrol_call_write(const struct enrol_call *call, struct buf *out);
void enrol_reply_write(const struct enrol_reply *reply, struct buf *out);
void enrol_grant_write(const struct enrol_grant *grant, struct buf *out);
/* The results point into `message`. Later versions may append to a message. ERR_MALFORMED. */
enum err enrol_call_parse(const struct bytes *message, struct enrol_call *out);
enum err enrol_reply_parse(const struct bytes *message, struct enrol_reply *out);
enum err enrol_grant_parse(const struct bytes *message, struct enrol_grant *out);
