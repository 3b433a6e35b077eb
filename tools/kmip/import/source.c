#include "tools/kmip/import/source.h"
#include "common/base/text/format.h"
#include "common/pki/certificate.h"
#include "tools/kmip/import/remote.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>

/* The suites for TLS 1.2, the best first. Many key servers have only those with RSA or CBC. */
#define SOURCE_SUITES "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES:DHE+AES:RSA+AES:!aNULL:!AESCCM8"

/* ---- the source's certificate */

static const char *advise_on_certificate(int error)
{
	if (error == X509_V_ERR_HOSTNAME_MISMATCH || error == X509_V_ERR_IP_ADDRESS_MISMATCH)
		return "give a name that it has with --server-name";
	if (error == X509_V_ERR_EE_KEY_TOO_SMALL || error == X509_V_ERR_CA_KEY_TOO_SMALL ||
	    error == X509_V_ERR_CA_MD_TOO_WEAK)
		return "allow that with --old-tls";

	return "check --authority";
}

static int verify_source(X509_STORE_CTX *store, void *context)
{
	struct kmip_source *source = context;
	uint8_t hash[SHA256_SIZE];
	if (!X509_digest(X509_STORE_CTX_get0_cert(store), digest_algorithm("SHA256"), hash, NULL))
		return false;

	if (source->fingerprint.count &&
	    !fingerprint_matches(&source->fingerprint, hash, sizeof hash)) {
		X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
		complaint_set(
			&source->distrust,
			"the server's certificate has another fingerprint, %s; check --from and "
			"--fingerprint",
			hex_format(hash, sizeof hash).text);
		return false;
	}

	if (!source->authority_file || X509_verify_cert(store) == 1)
		return true;

	int error = X509_STORE_CTX_get_error(store);
	complaint_set(
		&source->distrust,
		"the server's certificate is refused: %s; %s. Or confirm on the server that its "
		"SHA-256 is %s, and give that with --fingerprint instead of --authority",
		X509_verify_cert_error_string(error), advise_on_certificate(error),
		hex_format(hash, sizeof hash).text);

	return false;
}

static enum err load_authorities(struct kmip_source *source, struct complaint *complaint)
{
	pki_certificates *authorities = NULL;
	enum err err = pki_certificates_read(source->authority_file, &authorities, complaint);
	for (int i = 0; err == ERR_OK && i < sk_X509_num(authorities); i++)
		if (!X509_STORE_add_cert(SSL_CTX_get_cert_store(source->context),
		                         sk_X509_value(authorities, i)))
			err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	pki_certificates_free(authorities);

	/* The file may have an intermediate authority, or the source's own certificate. */
	X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(source->context), X509_V_FLAG_PARTIAL_CHAIN);

	return err;
}

static bool expect_name(struct kmip_source *source)
{
	X509_VERIFY_PARAM *checks = SSL_get0_param(source->ssl);
	bool is_address = X509_VERIFY_PARAM_set1_ip_asc(checks, source->name);
	if (!is_address && !SSL_set_tlsext_host_name(source->ssl, source->name))
		return false;

	if (source->fingerprint.count)
		return X509_VERIFY_PARAM_set1_ip(checks, NULL, 0);

	return is_address || X509_VERIFY_PARAM_set1_host(checks, source->name, 0);
}

/* ---- the TLS context */

static bool set_client_policy(struct kmip_source *source)
{
	SSL_CTX *context = source->context;
	SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_cert_verify_callback(context, verify_source, source);

	/* A message has its own length, so a missing close_notify cannot hide a cut. */
	SSL_CTX_set_options(context, SSL_OP_CLEANSE_PLAINTEXT | SSL_OP_NO_RENEGOTIATION |
	                                     SSL_OP_IGNORE_UNEXPECTED_EOF);
	SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
	SSL_CTX_clear_mode(context, SSL_MODE_AUTO_RETRY);
	if (!SSL_CTX_set_cipher_list(context, SOURCE_SUITES))
		return false;

	if (!source->allows_old_tls) {
		SSL_CTX_set_security_level(context, 2);
		return SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
	}

	SSL_CTX_set_security_level(context, 0);
	SSL_CTX_set_options(context, SSL_OP_LEGACY_SERVER_CONNECT);

	return SSL_CTX_set_min_proto_version(context, TLS1_VERSION);
}

static enum err load_client(struct kmip_source *source, struct complaint *complaint)
{
	pki_certificates *chain = NULL;
	enum err err = pki_certificates_load(source->certificate_file, source->passphrase_file,
	                                     &chain, complaint);
	if (err != ERR_OK)
		return err;

	EVP_PKEY *key = NULL;
	X509 *leaf = sk_X509_shift(chain);
	err = pki_key_load(source->key_file, source->passphrase_file, &key, complaint);
	if (err == ERR_OK && !SSL_CTX_use_cert_and_key(source->context, leaf, key, chain, 1))
		err = complain(complaint, ERR_CONFIG,
		               "%s: the first certificate does not belong to the key %s, or is so "
		               "weak that it needs --old-tls",
		               source->certificate_file, source->key_file);

	EVP_PKEY_free(key);
	X509_free(leaf);
	pki_certificates_free(chain);

	return err;
}

enum err kmip_source_prepare(struct kmip_source *source, struct complaint *complaint)
{
	source->context = SSL_CTX_new_ex(digest_context(), NULL, TLS_client_method());
	if (!source->context || !set_client_policy(source))
		return complain(complaint, ERR_CONFIG, "TLS cannot be set up; check openssl.cnf");

	enum err err = load_client(source, complaint);
	if (err == ERR_OK && source->authority_file)
		err = load_authorities(source, complaint);
	if (err == ERR_OK && socket_resolve(&source->address, &source->where) != ERR_OK)
		err = complain(complaint, ERR_NOT_FOUND,
		               "the host %s cannot be resolved; check --from",
		               source->address.host);

	return err;
}

/* ---- the connection */

static void close_connection(struct kmip_source *source)
{
	if (!source->ssl)
		return;

	SSL_free(source->ssl);
	source->ssl = NULL;
	socket_close_dialled(source->socket.fd, source->socket.cookie);
}

/* Handles the `result` of an SSL call that has not succeeded. Returns ERR_OK when the call can be
 * repeated. */
static enum err await_source(struct kmip_source *source, int result, struct complaint *complaint)
{
	int error = SSL_get_error(source->ssl, result);
	if (*source->distrust.text)
		return complain(complaint, ERR_CONFIG, "%s", source->distrust.text);

	if (error == SSL_ERROR_SSL) {
		const char *cause = ERR_reason_error_string(ERR_peek_error());
		return complain(complaint, ERR_IO,
		                "TLS failed: %s; check that the server accepts --certificate, and "
		                "whether it needs --old-tls",
		                cause ? cause : "unknown error");
	}

	if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
		return complain(complaint, ERR_CLOSED,
		                "the server closed the connection; see its log, and check that it "
		                "accepts --certificate");

	short events = error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
	if (deadline_passed(source->deadline) ||
	    socket_wait(source->socket.fd, events, source->deadline) != ERR_OK)
		return complain(complaint, ERR_TIMEOUT,
		                "the server did not reply in time; check it, or raise --timeout");

	return ERR_OK;
}

static enum err dial_source(struct kmip_source *source, struct complaint *complaint)
{
	struct dial dial;
	dial_init(&dial, &source->where);
	enum err err = dial_wait(&dial, source->deadline);
	if (err != ERR_OK) {
		int error = err == ERR_TIMEOUT ? ETIMEDOUT : dial.error;
		dial_finish(&dial);
		return complain(complaint, ERR_IO,
		                "cannot connect: %s; check --from, and that the server runs",
		                strerror(error));
	}

	source->ssl = SSL_new(source->context);
	if (source->ssl)
		source->socket = dial_take(&dial);
	dial_finish(&dial);

	if (!source->ssl || !SSL_set_fd(source->ssl, source->socket.fd) || !expect_name(source))
		return complain(complaint, ERR_CONFIG, "TLS cannot be set up for the name \"%s\"",
		                source->name);

	return ERR_OK;
}

static enum err open_connection(struct kmip_source *source, struct complaint *complaint)
{
	enum err err = dial_source(source, complaint);
	while (err == ERR_OK) {
		ERR_clear_error();
		int result = SSL_connect(source->ssl);
		if (result == 1)
			return ERR_OK;

		err = await_source(source, result, complaint);
	}

	/* No request has been sent, so another request would fail in the same way. */
	return err == ERR_CLOSED ? ERR_IO : err;
}

/* ---- messages */

static enum err send_request(struct kmip_source *source, struct bytes request,
                             struct complaint *complaint)
{
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		ERR_clear_error();
		int result = SSL_write(source->ssl, request.data, (int)request.size);
		if (result > 0)
			break;

		err = await_source(source, result, complaint);
	}

	return err;
}

static enum err receive_bytes(struct kmip_source *source, size_t size, struct buf *reply,
                              struct complaint *complaint)
{
	uint8_t *data = buf_extend(reply, size);
	if (!data)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = ERR_OK;
	for (size_t done = 0; err == ERR_OK && done < size;) {
		int result = SSL_read(source->ssl, data + done, (int)(size - done));
		if (result > 0)
			done += (size_t)result;
		else
			err = await_source(source, result, complaint);
	}

	return err;
}

static enum err receive_reply(struct kmip_source *source, struct buf *reply,
                              struct complaint *complaint)
{
	buf_reset(reply);
	enum err err = receive_bytes(source, TTLV_HEAD_SIZE, reply, complaint);
	if (err != ERR_OK)
		return err;

	struct ttlv head = ttlv_read_head(reply->data);
	if (head.tag != TAG_RESPONSE_MESSAGE)
		return complain(complaint, ERR_IO,
		                "the server does not speak KMIP in TTLV; check the port in --from");
	if (head.value.size > REMOTE_REPLY_SIZE_MAX - TTLV_HEAD_SIZE)
		return complain(complaint, ERR_MALFORMED, "the reply is larger than 32 MiB");

	return receive_bytes(source, head.value.size, reply, complaint);
}

static enum err attempt_exchange(struct kmip_source *source, struct bytes request,
                                 struct buf *reply, struct complaint *complaint)
{
	enum err err = source->ssl ? ERR_OK : open_connection(source, complaint);
	if (err == ERR_OK)
		err = send_request(source, request, complaint);
	if (err == ERR_OK)
		err = receive_reply(source, reply, complaint);
	if (err != ERR_OK)
		close_connection(source);

	return err;
}

enum err kmip_source_exchange(void *context, struct bytes request, struct buf *reply,
                              struct complaint *complaint)
{
	struct kmip_source *source = context;
	bool was_open = source->ssl != NULL;
	source->deadline = deadline_in(source->timeout_ms);
	enum err err = attempt_exchange(source, request, reply, complaint);

	/* Some servers close a connection after each reply, or when it is idle. */
	if (err == ERR_CLOSED && was_open)
		err = attempt_exchange(source, request, reply, complaint);

	return err;
}

void kmip_source_finish(struct kmip_source *source)
{
	if (source->ssl)
		SSL_shutdown(source->ssl);

	close_connection(source);
	SSL_CTX_free(source->context);
	source->context = NULL;
}
