#include "raft/peer/introduction.h"
#include "common/base/crypto/asn1_string.h"
#include "common/base/terminal/advice.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/peer_certificate.h"
#include "common/wire/transport/socket.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define STALL_MS 5000
#define HEAD_SIZE 4
#define EXPORTER_LABEL "EXPORTER-craton-join"

/* ------------------------------------------------------------------ frames */

static enum err send_frame(struct introduction *introduction, const void *data, size_t size)
{
	struct bytes part = { data, size };
	struct buf frame;
	buf_init(&frame, INTRODUCTION_SIZE_MAX + LINK_FRAME_OVERHEAD);
	enum err err = link_seal(&introduction->out, LINK_INTRODUCTION, &part, 1, clock_wall_ms(),
	                         &frame);
	if (err == ERR_OK)
		err = stream_write_all(&introduction->stream, frame.data, frame.size, STALL_MS);
	buf_finish(&frame);
	return err;
}

/* The size is checked before memory is taken: the link allows little until the secret is proved. */
static enum err receive_frame(struct introduction *introduction, deadline_ms deadline,
                              struct link_frame *out)
{
	struct buf *frame = &introduction->frame;
	size_t used = 0;
	buf_reset(frame);
	uint8_t *head = buf_extend(frame, HEAD_SIZE);
	enum err err = head ? stream_read_all(&introduction->stream, head, HEAD_SIZE, deadline)
	                    : ERR_NO_MEMORY;
	if (err != ERR_OK)
		return err;
	struct cursor cursor = cursor_over(head, HEAD_SIZE);
	size_t rest = cursor_u32(&cursor);
	if (rest > introduction->in.payload_max + LINK_FRAME_OVERHEAD - HEAD_SIZE)
		return ERR_TOO_BIG;
	uint8_t *body = buf_extend(frame, rest);
	err = body ? stream_read_all(&introduction->stream, body, rest, deadline) : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = link_open(&introduction->in, frame->data, frame->size, clock_wall_ms(), out,
		                &used);
	return err == ERR_OK && !used ? ERR_MALFORMED : err;
}

enum err introduction_send(struct introduction *introduction, const void *data, size_t size)
{
	return send_frame(introduction, data, size);
}

enum err introduction_receive(struct introduction *introduction, deadline_ms deadline,
                              struct bytes *out)
{
	struct link_frame frame;
	enum err err = receive_frame(introduction, deadline, &frame);
	if (err == ERR_OK && frame.kind != LINK_INTRODUCTION)
		err = ERR_MALFORMED;
	if (err == ERR_OK)
		*out = (struct bytes){ frame.payload, frame.size };
	return err;
}

/* ------------------------------------------------------------------ beginning */

static enum err refuse_certificate(SSL *ssl, const struct identity *expected,
                                   const struct identity *peer, const char *whom,
                                   struct complaint *complaint)
{
	long verdict = SSL_get_verify_result(ssl);
	char is[IDENTITY_TEXT_SIZE];
	if (verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT && expected->name[0])
		return complain(complaint, ERR_REFUSED,
		                "%s shows a self-signed certificate. If `cratond join` shows a "
		                "code there, run `craton member add` without "
		                "--fingerprint, and with a craton of the same release",
		                whom);
	if (verdict != X509_V_OK)
		return complain(
			complaint, ERR_REFUSED,
			"%s shows a certificate that is not valid under this node's authority "
			"(%s): compare [tls] "
			"authority and certificate on both hosts. If one of them has founded its "
			"own cluster by mistake, run `cratond join --again` there",
			whom, X509_verify_cert_error_string(verdict));
	if (!peer->name[0])
		return complain(complaint, ERR_REFUSED,
		                "%s refuses the connection, or is not a node: compare [tls] "
		                "authority and certificate on both hosts",
		                whom);
	identity_text(peer, is);
	return complain(
		complaint, ERR_REFUSED,
		"%s is %s, not craton:node:%s: check the address, and [tls] certificate there",
		whom, is, expected->name[0] ? expected->name : "NAME");
}

/* A handshake in which no certificate is verified. ERR_REFUSED: the other side sent an alert;
 * ERR_MALFORMED: it speaks no TLS 1.3. */
static enum err shake_unverified(struct tls *tls, bool is_server, struct stream *stream,
                                 deadline_ms deadline)
{
	enum err err = tls_start(tls, is_server, stream->fd, 0, &stream->ssl);
	if (err == ERR_OK)
		SSL_set_verify(stream->ssl, SSL_VERIFY_NONE, NULL);
	ERR_clear_error();
	for (int result; err == ERR_OK && (result = SSL_do_handshake(stream->ssl)) != 1;) {
		int error = SSL_get_error(stream->ssl, result);
		if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
			err = socket_wait(stream->fd,
			                  error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT,
			                  deadline);
		else if (error == SSL_ERROR_SSL)
			err = ERR_GET_REASON(ERR_peek_last_error()) > SSL_AD_REASON_OFFSET
			              ? ERR_REFUSED
			              : ERR_MALFORMED;
		else
			err = ERR_CLOSED;
	}
	ERR_clear_error();
	return err;
}

static bool waits_with_code(const SSL *ssl)
{
	const X509 *certificate = SSL_get0_peer_certificate(ssl);
	const X509_NAME *subject = certificate ? X509_get_subject_name(certificate) : NULL;
	int index = subject ? X509_NAME_get_index_by_NID(subject, NID_commonName, -1) : -1;
	if (index < 0)
		return false;
	const ASN1_STRING *name = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index));
	struct bytes text = asn1_string_get_bytes(name);
	return text.size == strlen(INTRODUCTION_CODE_SUBJECT) &&
	       memcmp(text.data, INTRODUCTION_CODE_SUBJECT, text.size) == 0;
}

static enum err begin_tls_with_code(struct tls *tls, const char *name, const char *whom,
                                    deadline_ms deadline, struct stream *stream,
                                    struct complaint *complaint)
{
	struct identity claimed;
	if (shake_unverified(tls, false, stream, deadline) != ERR_OK ||
	    !waits_with_code(stream->ssl))
		return complain(complaint, ERR_CLOSED, "%s does not wait with a code now", whom);
	if (identity_of_certificate(&claimed, SSL_get0_peer_certificate(stream->ssl)) &&
	    strcmp(claimed.name, name) != 0)
		return complain(
			complaint, ERR_REFUSED,
			"%s is a host that wants to join as %s: check the name and the address",
			whom, claimed.name);
	return ERR_OK;
}

static enum err accept_tls_with_code(struct tls *tls, deadline_ms deadline, struct stream *stream,
                                     struct complaint *complaint)
{
	enum err err = shake_unverified(tls, true, stream, deadline);
	if (err != ERR_REFUSED)
		return err;
	return complain(complaint, err,
	                "a caller expects a certificate here. That is normal if this host takes a "
	                "member's place, until `craton member replace` has run. Otherwise, run "
	                "`craton member add` without --fingerprint, and through a node of this "
	                "release");
}

static enum err begin_tls(const struct introducer *introducer, bool is_server, const char *name,
                          const char *whom, deadline_ms deadline, struct introduction *introduction,
                          struct complaint *complaint)
{
	struct identity expected = { .kind = IDENTITY_NODE }, peer = { .name = "" };
	struct stream *stream = &introduction->stream;
	short events = 0;
	snprintf(expected.name, sizeof expected.name, "%s", name);
	enum err err = tls_start(introducer->tls, is_server, stream->fd, 0, &stream->ssl);
	while (err == ERR_OK &&
	       (err = tls_shake(stream->ssl, &expected, &peer, &events)) == ERR_OK && events)
		err = socket_wait(stream->fd, events, deadline);
	if (err == ERR_REFUSED)
		return refuse_certificate(stream->ssl, &expected, &peer, whom, complaint);
	if (err != ERR_OK)
		return complain(complaint, err, "%s does not complete the TLS handshake (%s)", whom,
		                err_name(err));
	memcpy(introduction->name, peer.name, sizeof introduction->name);
	return ERR_OK;
}

static enum err send_hello(struct introduction *introduction, const struct link_hello *hello)
{
	uint8_t bytes[LINK_HELLO_SIZE];
	link_hello_write(hello, bytes);
	return stream_write_all(&introduction->stream, bytes, sizeof bytes, STALL_MS);
}

static enum err receive_hello(struct introduction *introduction, deadline_ms deadline,
                              struct link_hello *hello)
{
	uint8_t bytes[LINK_HELLO_SIZE];
	enum err err = stream_read_all(&introduction->stream, bytes, sizeof bytes, deadline);
	return err == ERR_OK ? link_hello_read(bytes, hello) : err;
}

/* NULL without memory. */
static struct secret *bind_code(const struct secret *code, SSL *ssl)
{
	uint8_t exported[SHA256_SIZE];
	if (SSL_export_keying_material(ssl, exported, sizeof exported, EXPORTER_LABEL,
	                               strlen(EXPORTER_LABEL), NULL, 0, 0) != 1)
		return NULL;
	struct secret *bound = secret_create(NULL, SHA256_SIZE);
	if (bound)
		hkdf_sha256(code->data, code->size, exported, sizeof exported, "craton join 1",
		            bound->data, bound->size);
	return bound;
}

static enum err make_links(const struct introducer *introducer, struct introduction *introduction,
                           const struct link_hello *caller, const struct link_hello *host,
                           bool is_caller)
{
	struct secret *bound = introducer->has_code
	                               ? bind_code(introducer->secret, introduction->stream.ssl)
	                               : NULL;
	const struct secret *secret = introducer->has_code ? bound : introducer->secret;
	enum err err = secret ? link_init(&introduction->out, secret, caller, host, is_caller,
	                                  introducer->age_ms_max, INTRODUCTION_SIZE_MAX)
	                      : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = link_init(&introduction->in, secret, caller, host, !is_caller,
		                introducer->age_ms_max, LINK_PAYLOAD_EARLY_MAX);
	secret_destroy(bound);
	return err;
}

static enum err send_proof(struct introduction *introduction, enum introduction_side side)
{
	uint8_t byte = (uint8_t)side;
	return send_frame(introduction, &byte, 1);
}

/* ERR_BUSY: the first frame of an ordinary connection between nodes. */
static enum err receive_proof(struct introduction *introduction, deadline_ms deadline)
{
	struct link_frame frame;
	enum err err = receive_frame(introduction, deadline, &frame);
	if (err != ERR_OK)
		return err;
	if (frame.kind == LINK_CONFIRM)
		return ERR_BUSY;
	if (frame.kind != LINK_INTRODUCTION || frame.size < 1)
		return ERR_MALFORMED;
	introduction->side = (enum introduction_side)frame.payload[0];
	introduction->in.payload_max = INTRODUCTION_SIZE_MAX;
	return ERR_OK;
}

/* Why the other side's proof is not accepted. */
static enum err refuse_proof(enum err err, const char *whom, struct complaint *complaint)
{
	if (err == ERR_REFUSED)
		return complain(complaint, ERR_REFUSED,
		                "%s has another cluster secret than this node: compare [raft] "
		                "secret_file on both hosts",
		                whom);
	if (err == ERR_BEHIND)
		return complain(
			complaint, ERR_REFUSED,
			"the clock of %s differs from this node's: set the clocks of both hosts",
			whom);
	return complain(complaint, err, "%s ended the connection (%s)", whom, err_name(err));
}

static enum err finish_beginning(struct introduction *introduction, enum err err)
{
	if (err != ERR_OK)
		introduction_end(introduction);
	return err;
}

static enum err call_host(const struct introducer *introducer, const char *whom, const char *name,
                          deadline_ms deadline, struct introduction *out,
                          struct complaint *complaint)
{
	struct link_hello ours = link_hello_make(introducer->self, out->id), theirs;
	struct certificate_summary host;
	enum err err = introducer->has_code
	                       ? begin_tls_with_code(introducer->tls, name, whom, deadline,
	                                             &out->stream, complaint)
	                       : begin_tls(introducer, false, name, whom, deadline, out, complaint);
	if (err != ERR_OK)
		return err;
	if (!certificate_summarise(SSL_get0_peer_certificate(out->stream.ssl), &host))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	out->key = host.forms;
	err = send_hello(out, &ours);
	if (err == ERR_OK)
		err = receive_hello(out, deadline, &theirs);
	if (err == ERR_REFUSED)
		return complain(
			complaint, err,
			"%s refuses this node's certificate: compare [tls] authority on both hosts",
			whom);
	if (err == ERR_OK && (theirs.from != out->id || theirs.to != introducer->self))
		err = ERR_MALFORMED;
	if (err == ERR_OK)
		err = make_links(introducer, out, &ours, &theirs, true);
	if (err == ERR_OK)
		err = send_proof(out, INTRODUCTION_CALLS);
	if (err == ERR_OK)
		err = receive_proof(out, deadline);
	if (err == ERR_REFUSED && introducer->has_code)
		return complain(complaint, err,
		                "%s does not accept the code: it is another host's, or is from an "
		                "earlier run of `cratond join`. Check the address, "
		                "and use the code that the host shows now",
		                whom);
	if (err == ERR_CLOSED && !introducer->has_code)
		return complain(complaint, err,
		                "%s rejects the invitation: if a node runs there already, it has "
		                "another id",
		                whom);
	return err == ERR_OK ? ERR_OK : refuse_proof(err, whom, complaint);
}

static enum err connect_host(const struct address *address, deadline_ms deadline,
                             struct stream *stream, struct complaint *complaint)
{
	char text[ADDRESS_TEXT_SIZE];
	enum err err = address_connect(address, deadline, &stream->fd);
	if (err == ERR_OK)
		return ERR_OK;
	stream->fd = -1;
	address_text(address, text);
	if (err == ERR_NOT_FOUND)
		return complain(complaint, ERR_CLOSED,
		                "nothing answers at %s yet: this node's host does not know that "
		                "name. There, %s. If the address is wrong, repeat `craton member "
		                "add` with the one that `cratond join` shows",
		                text, advice_explain_unresolved(address->host).text);

	const char *cause = err == ERR_TIMEOUT
	                            ? "a firewall drops the packets, or that host is down"
	                            : "nothing listens there, or a firewall or route is in the way";
	return complain(
		complaint, err == ERR_TIMEOUT ? ERR_TIMEOUT : ERR_CLOSED,
		"nothing answers at %s yet: %s. If the address is wrong, repeat `craton member "
		"add` or `replace` with the one that `cratond join` shows",
		text, cause);
}

/* Another program at the address is no error here: introduction_open tells what is wrong with
 * it. */
enum err introduction_probe(struct tls *tls, const struct address *address, deadline_ms deadline,
                            bool *needs_code, struct complaint *complaint)
{
	struct stream stream = { NULL, -1 };
	char text[ADDRESS_TEXT_SIZE];
	enum err err = connect_host(address, deadline, &stream, complaint);
	if (err != ERR_OK)
		return err;
	err = shake_unverified(tls, false, &stream, deadline);
	*needs_code = err == ERR_OK && waits_with_code(stream.ssl);
	stream_close(&stream);
	address_text(address, text);
	if (err == ERR_CLOSED || err == ERR_TIMEOUT)
		return complain(
			complaint, err,
			"%s is not ready yet; `cratond join` may still be preparing its token",
			text);
	return ERR_OK;
}

enum err introduction_open(const struct introducer *introducer, const struct address *address,
                           uint64_t id, const char *name, deadline_ms deadline,
                           struct introduction *out, struct complaint *complaint)
{
	char text[ADDRESS_TEXT_SIZE], whom[ADDRESS_TEXT_SIZE + IDENTITY_NAME_MAX + 8];
	*out = (struct introduction){ .stream = { NULL, -1 }, .id = id };
	buf_init(&out->frame, INTRODUCTION_SIZE_MAX + LINK_FRAME_OVERHEAD);
	address_text(address, text);
	snprintf(whom, sizeof whom, "%s (%s)", name, text);
	enum err err = connect_host(address, deadline, &out->stream, complaint);
	return finish_beginning(
		out,
		err == ERR_OK ? call_host(introducer, whom, name, deadline, out, complaint) : err);
}

/* The proof goes out in any case, so that the caller, too, can tell what is wrong. */
static enum err hear_caller(const struct introducer *introducer, deadline_ms deadline,
                            struct introduction *out, struct complaint *complaint)
{
	struct link_hello ours, theirs;
	enum err err =
		introducer->has_code
			? accept_tls_with_code(introducer->tls, deadline, &out->stream, complaint)
			: begin_tls(introducer, true, "", "the caller", deadline, out, complaint);
	if (err != ERR_OK)
		return err;
	err = receive_hello(out, deadline, &theirs);
	if (err == ERR_OK) {
		out->id = theirs.to;
		ours = link_hello_make(theirs.to, theirs.from);
		err = send_hello(out, &ours);
	}
	if (err == ERR_OK)
		err = make_links(introducer, out, &theirs, &ours, false);
	if (err == ERR_OK) {
		err = receive_proof(out, deadline);
		if (err != ERR_BUSY)
			/* `err` is the error to report. */
			(void)send_proof(out, INTRODUCTION_WAITS);
	}
	if (err == ERR_BUSY)
		return complain(complaint, err,
		                "node %s expects its member %llu at this host's address", out->name,
		                (unsigned long long)out->id);
	if (err == ERR_REFUSED && introducer->has_code)
		return complain(complaint, err,
		                "a caller gave a wrong code; the code above stays valid");
	return err == ERR_OK ? ERR_OK
	                     : refuse_proof(err, introducer->has_code ? "the caller" : out->name,
	                                    complaint);
}

enum err introduction_accept(const struct introducer *introducer, int fd, deadline_ms deadline,
                             struct introduction *out, struct complaint *complaint)
{
	*out = (struct introduction){ .stream = { NULL, fd } };
	buf_init(&out->frame, INTRODUCTION_SIZE_MAX + LINK_FRAME_OVERHEAD);
	return finish_beginning(out, hear_caller(introducer, deadline, out, complaint));
}

void introduction_end(struct introduction *introduction)
{
	link_finish(&introduction->in);
	link_finish(&introduction->out);
	stream_close(&introduction->stream);
	buf_finish(&introduction->frame);
}
