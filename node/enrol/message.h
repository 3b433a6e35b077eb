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
 *   call  = u64 member id ‖ u8 is a member ‖ domain id (32) ‖ u8 knows witnesses
 *   reply = u8 has the keys ‖ block complaint ‖ block request ‖ block certificate ‖ block CSR ‖
 *           u8 is a witness
 *   grant = block answer ‖ block authorities ‖ block certificate ‖ block cluster secret ‖
 *           block host
 *
 * Up to release 0.3.0 a call lacks its last field. A reply ends after the request up to release
 * 0.2.0, and after the CSR in release 0.3.0.
 *
 * The request of a host with a join code, or of a spare token, is unsigned. A witness, which has no
 * token, acts like a host whose token holds the keys already. */
#pragma once
#include "backend/domain/domain.h"
#include "common/pki/certificate.h"

/* The largest size in bytes of a request's text, an answer's text or a list of certificates. */
#define ENROL_TEXT_SIZE_MAX (64u << 10)

#define ENROL_TRANSPORT_KEY_SIZE_MAX 4096
#define ENROL_FINGERPRINT_TEXT_SIZE 80

/* A token's request for the domain keys. */
struct enrol_request {
	/* The applicant's name. In a signed request it comes from the signer's certificate. In an
	 * unsigned request it is only the applicant's own claim. */
	char name[IDENTITY_NAME_MAX + 1];

	/* The label and serial number of the token. Only an unsigned request carries them. */
	char label[33], serial[17];

	/* True if the token is a spare token, which belongs to no node. */
	bool is_spare;

	/* True if the applicant accepts an answer that also holds the domain's RSA key pair. */
	bool takes_pair;

	/* The protection level at which the applicant's token will hold the domain keys. */
	enum domain_level level;

	/* The public key under which the sponsor wraps the domain keys (SubjectPublicKeyInfo). */
	uint8_t transport_key[ENROL_TRANSPORT_KEY_SIZE_MAX];
	size_t transport_key_size;

	/* The SHA-256 hash of `transport_key`. */
	uint8_t fingerprint[SHA256_SIZE];

	/* True if enrol_request_read has verified a node's signature on the request. */
	bool is_signed;

	/* The node certificate that signed the request. It is valid only if `is_signed` is true. */
	struct pki_description signer;
};

/* Copies `transport_key` into the request and computes its fingerprint. Returns false if the key is
 * longer than ENROL_TRANSPORT_KEY_SIZE_MAX. */
bool enrol_request_set_key(struct enrol_request *request, const struct bytes *transport_key);

/* Writes the request's fingerprint as 64 hex digits in groups of eight, for operators to
 * compare. */
void enrol_format_fingerprint(const struct enrol_request *request,
                              char text[ENROL_FINGERPRINT_TEXT_SIZE]);

/* Appends the text of `request` to `out`. The text is signed with the key of `tls`, or is unsigned
 * if `tls` is NULL. Returns ERR_IO if it cannot be signed or written. */
enum err enrol_request_write(struct tls *tls, const struct enrol_request *request, struct buf *out,
                             struct complaint *complaint);

/* Parses the text of a request. If the request is signed and `tls` is not NULL, verifies the
 * signature against the authorities of `tls`. An unsigned request is accepted too, so unless
 * out->is_signed is true, the caller must confirm the fingerprint. Returns ERR_MALFORMED for a
 * damaged text, and ERR_REFUSED for a signature that is not from a trusted node. */
enum err enrol_request_read(struct tls *tls, const struct bytes *text, struct enrol_request *out,
                            struct complaint *complaint);

/* Appends the text of the answer to `request` to `out`. The answer carries the `wrapped` domain
 * keys. It is signed with the key of `tls`, or is unsigned if `tls` is NULL. Returns ERR_IO if it
 * cannot be signed or written. */
enum err enrol_answer_write(struct tls *tls, const struct enrol_request *request,
                            const struct bytes *wrapped, struct buf *out,
                            struct complaint *complaint);

/* Parses the text of an answer, and appends its wrapped domain keys to `out`. Unless `tls` is NULL,
 * the answer must be signed by a node that `tls` trusts, and `signer` gets that node's identity.
 * Otherwise signer->name is empty.
 *
 * Returns ERR_MALFORMED for a damaged text. Returns ERR_REFUSED if the answer is for another
 * request than `request`, or if the required signature is missing or wrong. */
enum err enrol_answer_read(struct tls *tls, const struct enrol_request *request,
                           const struct bytes *text, struct identity *signer, struct buf *out,
                           struct complaint *complaint);

/* The sponsor's first message on a connection to the applicant's host. */
struct enrol_call {
	/* The id that the cluster has assigned to the member which it expects at this host. */
	uint64_t id;

	/* True if the member belongs to the cluster already. The host must then have that member's
	 * state folder. */
	bool is_member;

	/* The id of the cluster's domain. */
	uint8_t domain[DOMAIN_ID_SIZE];

	/* True if the sponsor's release supports witnesses. An older sponsor would mistake a
	 * witness for a node with a token. */
	bool knows_witnesses;
};

/* The applicant's reply to each message of the sponsor. */
struct enrol_reply {
	/* True if the token holds the domain keys, or if the host is a witness and needs none. */
	bool is_enrolled;

	bool is_witness;

	/* The reason why the host cannot go on, or an empty text if it can. */
	struct complaint complaint;

	/* The text of the request for the domain keys. It is empty if the host needs no keys. */
	struct bytes request;

	/* The host's certificate and its signing request, in PEM. Only a host with a join code
	 * sends them. `certificate` is empty if the host has none. */
	struct bytes certificate, csr;
};

/* The message with everything that a host receives when it joins with a join code. */
struct enrol_grant {
	/* The answer with the wrapped domain keys. It is empty if the host needs no keys. */
	struct bytes answer;

	/* The certificates of the authorities that the cluster trusts, in PEM. */
	struct bytes authority;

	/* The host's new certificate in PEM. It is empty if the host keeps its own. */
	struct bytes certificate;

	/* The cluster secret, which has ENROL_SECRET_SIZE bytes. */
	struct bytes secret;

	/* The host name or address at which the sponsor reached the joining host. */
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
