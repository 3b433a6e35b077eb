/* The messages of an enrolment, which copies the domain keys into a further token. The applicant is
 * the side whose token needs the keys, and the sponsor is a side whose token has them.
 *
 * Every enrolment exchanges the same two texts (enrolment.proto). The applicant's request holds its
 * transport key, a temporary RSA public key. The sponsor's answer holds the domain keys, wrapped
 * under that key. On a connection from the cluster (raft/peer/introduction.h) the steps are:
 *
 * 1. The sponsor sends a call, which names the member that it expects, and the domain.
 * 2. The applicant replies with its request, or says that its token holds the keys already, or
 *    sends a complaint.
 * 3. The sponsor sends the answer. If the host joins with a join code, the sponsor sends a grant
 *    instead, which also holds the host's missing files. The sponsor may also disconnect here, and
 *    connect again when the administrator has confirmed.
 * 4. The applicant replies that it has the keys, or sends a complaint.
 *
 * The messages are encoded as follows. A block is a big-endian u32 length and that many bytes.
 *
 *   call  = u64 member id ‖ u8 is a member ‖ domain id (32) ‖ u8 1 ‖ u8 is a trial
 *   reply = u8 has the keys ‖ block complaint ‖ block request ‖ block certificate ‖ block CSR ‖
 *           u8 is a witness
 *   grant = block answer ‖ block authorities ‖ block certificate ‖ block cluster secret ‖
 *           block host
 *
 * The last field of a call is sent only for a trial.
 *
 * The request of a host with a join code, or of a spare token, is unsigned. A witness, which has no
 * token, acts like a host whose token holds the keys already. */
#pragma once
#include "backend/domain/domain.h"
#include "common/pki/certificate.h"

/* The largest size in bytes of a token's request for the cluster's shared wrapping keys, of the
 * answer to that request, or of a list of certificates. */
#define ENROL_TEXT_SIZE_MAX (64u << 10)

#define ENROL_TRANSPORT_KEY_SIZE_MAX 4096
#define ENROL_FINGERPRINT_TEXT_SIZE 80

/* A token's request for the domain keys, the keys that all the cluster's tokens share to wrap
 * applications' keys. */
struct enrol_request {
	/* The name of the host that sends this request. In a signed request it comes from the
	 * signer's certificate. In an unsigned request it is only that host's own claim. */
	char name[IDENTITY_NAME_MAX + 1];

	/* The label and serial number of the token. Only an unsigned request carries them. */
	char label[33], serial[17];

	/* True if the token is a spare token, which belongs to no node. */
	bool is_spare;

	/* True if the requesting host's release can also import the RSA key pair that the cluster's
	 * tokens share, besides their shared AES and HMAC keys. The answer may then include that
	 * pair. */
	bool takes_pair;

	/* How strongly the requesting token will protect the cluster's shared wrapping keys once it
	 * has them. The levels are user, adopted and trusted, from the weakest to the strongest. */
	enum domain_level level;

	/* True if that level is trusted, but the token reveals closed keys. */
	bool reveals_keys;

	/* The requesting token's temporary RSA public key, as a SubjectPublicKeyInfo. The cluster's
	 * shared wrapping keys are sent to that token wrapped under this key. */
	uint8_t transport_key[ENROL_TRANSPORT_KEY_SIZE_MAX];
	size_t transport_key_size;

	/* The SHA-256 hash of `transport_key`. */
	uint8_t fingerprint[SHA256_SIZE];

	/* True if enrol_request_read has verified a node's signature on the request. */
	bool is_signed;

	/* The node certificate that signed the request. It is valid only if `is_signed` is true. */
	struct pki_description signer;
};

/* Copies `transport_key`, the RSA public key under which the requested keys are to be wrapped, into
 * the request and computes its fingerprint. Returns false if the key is longer than
 * ENROL_TRANSPORT_KEY_SIZE_MAX. */
bool enrol_request_set_key(struct enrol_request *request, const struct bytes *transport_key);

/* Returns the name of the request's protection level, or REVEALING_NAME
 * (common/base/revealing.h). Signatures, join codes and approvals cover this name. */
const char *enrol_request_name_level(const struct enrol_request *request);

/* Returns true if a token at the level `own` answers the request only with the operator's
 * consent. */
bool enrol_request_needs_consent(const struct enrol_request *request, enum domain_level own);

/* Writes the request's fingerprint (the SHA-256 hash of the public key in it) as 64 hex digits in
 * groups of eight, for operators to compare. */
void enrol_format_fingerprint(const struct enrol_request *request,
                              char text[ENROL_FINGERPRINT_TEXT_SIZE]);

/* Appends the text of `request` to `out`. The text is signed with the key of `tls`, or is unsigned
 * if `tls` is NULL. Returns ERR_IO if it cannot be signed or written. */
enum err enrol_request_write(struct tls *tls, const struct enrol_request *request, struct buf *out,
                             struct complaint *complaint);

/* Parses the text of a request. If the request is signed and `tls` is not NULL, verifies the
 * signature against the authorities of `tls`. An unsigned request is accepted too, so unless
 * out->is_signed is true, the caller must have the operator confirm out->fingerprint, the hash of
 * the public key in the request. Returns ERR_MALFORMED for a damaged text, and ERR_REFUSED for a
 * signature that is not from a trusted node. */
enum err enrol_request_read(struct tls *tls, const struct bytes *text, struct enrol_request *out,
                            struct complaint *complaint);

/* Appends the text of the answer to `request` to `out`. The answer carries `wrapped`, the cluster's
 * shared wrapping keys (domain keys) wrapped under the request's public key. The answer is signed
 * with the key of `tls`, or is unsigned if `tls` is NULL. Returns ERR_IO if it cannot be signed or
 * written. */
enum err enrol_answer_write(struct tls *tls, const struct enrol_request *request,
                            const struct bytes *wrapped, struct buf *out,
                            struct complaint *complaint);

/* Parses the answer to a token's request for the domain keys (the cluster's shared wrapping keys),
 * and appends these keys, still wrapped, to `out`. Unless `tls` is NULL, the answer must be signed
 * by a node that `tls` trusts, and `signer` gets that node's identity. Otherwise signer->name is
 * empty.
 *
 * Returns ERR_MALFORMED for a damaged text. Returns ERR_REFUSED if the answer is for another
 * request than `request`, or if the required signature is missing or wrong. */
enum err enrol_answer_read(struct tls *tls, const struct enrol_request *request,
                           const struct bytes *text, struct identity *signer, struct buf *out,
                           struct complaint *complaint);

/* The first message that a cluster node sends when it connects to a host which joins the cluster,
 * or whose token needs the cluster's shared wrapping keys. */
struct enrol_call {
	/* The id that the cluster has assigned to the member which it expects at this host. */
	uint64_t id;

	/* True if the member belongs to the cluster already. The host must then have that member's
	 * state folder. */
	bool is_member;

	/* The id of the cluster's domain, that is, of the set of wrapping keys that its tokens
	 * share. */
	uint8_t domain[DOMAIN_ID_SIZE];

	/* True if the node only looks at the host, which must not keep `id`. */
	bool is_trial;
};

/* The reply of a joining host to each message of the cluster node that admits it and brings it the
 * cluster's shared wrapping keys. */
struct enrol_reply {
	/* True if the host's token holds the domain keys (the cluster's shared wrapping keys), or
	 * if the host is a witness, which has no token and needs no keys. */
	bool is_enrolled;

	bool is_witness;

	/* The reason why the host cannot go on, or an empty text if it can. */
	struct complaint complaint;

	/* The text of the host's request for the domain keys (the cluster's shared wrapping keys).
	 * It is empty if the host's token has them already, or if the host has no token. */
	struct bytes request;

	/* The host's certificate and its signing request, in PEM. Only a host with a join code
	 * sends them. `certificate` is empty if the host has none. */
	struct bytes certificate, csr;
};

/* The message with everything that a host receives when it joins with a join code. */
struct enrol_grant {
	/* The text that carries the domain keys (the cluster's shared wrapping keys), wrapped for
	 * the host's token. It is empty if that token has them already, or if the host has no
	 * token. */
	struct bytes answer;

	/* The certificates of the authorities that the cluster trusts, in PEM. */
	struct bytes authority;

	/* The host's new certificate in PEM. It is empty if the host keeps its own. */
	struct bytes certificate;

	/* The cluster secret, which has ENROL_SECRET_SIZE bytes. */
	struct bytes secret;

	/* The host name or address at which the cluster's node reached the joining host. */
	char host[256];
};

#define ENROL_SECRET_SIZE 32

/* enrol_call_write, enrol_reply_write and enrol_grant_write append the encoded message to `out`.
 * The caller checks out->failed. */
void enrol_call_write(const struct enrol_call *call, struct buf *out);
void enrol_reply_write(const struct enrol_reply *reply, struct buf *out);
void enrol_grant_write(const struct enrol_grant *grant, struct buf *out);

/* enrol_call_parse, enrol_reply_parse and enrol_grant_parse decode a message, or return
 * ERR_MALFORMED. The byte strings in `out` point into `message`. Extra bytes at the end are
 * ignored, because later versions may append fields. */
enum err enrol_call_parse(const struct bytes *message, struct enrol_call *out);
enum err enrol_reply_parse(const struct bytes *message, struct enrol_reply *out);
enum err enrol_grant_parse(const struct bytes *message, struct enrol_grant *out);
