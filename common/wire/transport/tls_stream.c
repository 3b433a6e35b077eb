#include "common/wire/transport/descriptors.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/socket.h"
#include "common/wire/transport/tls_private.h"
#include <limits.h>
#include <openssl/err.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The socket under the SSL */

#define AHEAD_SIZE (SSL3_RT_HEADER_LENGTH + SSL3_RT_MAX_TLS13_ENCRYPTED_LENGTH) /* bytes: the largest record */

struct bio_socket {
	int fd;
	uint64_t cookie;           /* 0: not compared */
	bool is_made;              /* the handshake is done: the cookie is compared before reads only */
	bool is_drained;           /* the SSL has read all that had come and needs more: what it still holds is part of a record */
	size_t start, end;         /* what tls_await has received and the SSL has not yet read */
	uint8_t ahead[];           /* AHEAD_SIZE bytes */
};

static bool is_ours(const struct bio_socket *socket)
{
	return !socket->cookie || descriptor_is_ours(socket->fd, socket->cookie);
}

static int bio_read(BIO *bio, char *data, size_t size, size_t *done)
{
	struct bio_socket *socket = BIO_get_data(bio);
	size_t here = socket->end - socket->start;
	short events;
	BIO_clear_retry_flags(bio);
	if (here) {
		*done = here < size ? here : size;
		memcpy(data, socket->ahead + socket->start, *done);
		socket->start += *done;
		return 1;
	}
	*done = 0;
	enum err err = is_ours(socket) ? socket_read(socket->fd, data, size, false, done, &events) : ERR_CLOSED;
	socket->is_drained = err == ERR_OK && !*done;
	if (socket->is_drained)
		BIO_set_retry_read(bio);
	return *done > 0;
}

static int bio_write(BIO *bio, const char *data, size_t size, size_t *done)
{
	const struct bio_socket *socket = BIO_get_data(bio);
	short events;
	BIO_clear_retry_flags(bio);
	*done = 0;
	enum err err = socket->is_made || is_ours(socket) ? socket_write(socket->fd, data, size, done, &events) : ERR_CLOSED;
	if (err == ERR_OK && !*done)
		BIO_set_retry_write(bio);
	return *done > 0 ? 1 : -1; /* from 0 without a retry OpenSSL 3.2 and later conclude that all went well */
}

static long bio_ctrl(BIO *bio, int command, long number, void *out)
{
	const struct bio_socket *socket = BIO_get_data(bio);
	(void)number;
	if (command == BIO_C_GET_FD) {
		if (out)
			*(int *)out = socket->fd;
		return socket->fd;
	}
	return command == BIO_CTRL_FLUSH;
}

static int bio_destroy(BIO *bio)
{
	free(BIO_get_data(bio));
	return 1;
}

BIO_METHOD *tls_bio_method(void)
{
	/* The type only says that there is a descriptor, for SSL_get_fd: a number of our own is one of 128 for
	 * the life of the process, used up each time the library is loaded anew. */
	BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOCKET, "craton socket");
	if (!method)
		return NULL;
	BIO_meth_set_read_ex(method, bio_read);
	BIO_meth_set_write_ex(method, bio_write);
	BIO_meth_set_ctrl(method, bio_ctrl);
	BIO_meth_set_destroy(method, bio_destroy);
	return method;
}

static SSL *stream_create(struct tls *tls, int fd, uint64_t cookie)
{
	pthread_mutex_lock(&tls->lock);
	SSL *ssl = SSL_new(tls->context);
	pthread_mutex_unlock(&tls->lock);
	BIO *bio = ssl ? BIO_new(tls->method) : NULL;
	struct bio_socket *socket = bio ? malloc(sizeof *socket + AHEAD_SIZE) : NULL;
	if (!socket) {
		BIO_free(bio);
		SSL_free(ssl);
		return NULL;
	}
	*socket = (struct bio_socket){ .fd = fd, .cookie = cookie };
	BIO_set_data(bio, socket);
	BIO_set_init(bio, 1);
	SSL_set_bio(ssl, bio, bio);
	return ssl;
}

/* After a call that did nothing: what to wait for, or why not to. SSL_get_error would look into the thread's
 * error queue, where an application's own errors may lie. */
static enum err what_now(SSL *ssl, short *events)
{
	*events = 0;
	if (SSL_want_read(ssl) && BIO_should_read(SSL_get_rbio(ssl)))
		*events = POLLIN;
	else if (SSL_want_write(ssl) && BIO_should_write(SSL_get_wbio(ssl)))
		*events = POLLOUT;
	if (*events)
		return ERR_OK;
	unsigned long error = ERR_peek_last_error();
	/* An alert says what the peer thinks of us; beyond the end of the stream there is nothing to be said. */
	bool told = ERR_GET_LIB(error) == ERR_LIB_SSL && ERR_GET_REASON(error) > SSL_AD_REASON_OFFSET;
	return told ? ERR_REFUSED : ERR_CLOSED;
}

bool tls_has_unread(const SSL *ssl)
{
	const struct bio_socket *socket = BIO_get_data(SSL_get_rbio(ssl));
	return socket->end > socket->start || SSL_has_pending(ssl);
}

enum err tls_await(SSL *ssl, short *events)
{
	struct bio_socket *socket = BIO_get_data(SSL_get_rbio(ssl));
	*events = 0;
	if (!socket->is_drained && tls_has_unread(ssl))
		return ERR_OK;
	socket->start = socket->end = 0;
	enum err err = socket_read(socket->fd, socket->ahead, AHEAD_SIZE, true, &socket->end, events);
	socket->is_drained &= !socket->end;
	return err;
}

enum err tls_read(SSL *ssl, void *data, size_t size, size_t *done, short *events)
{
	*events = 0;
	ERR_set_mark();
	enum err err = ERR_OK;
	if (!SSL_read_ex(ssl, data, size, done)) {
		*done = 0;
		err = what_now(ssl, events);
	}
	if (err == ERR_REFUSED)
		tls_log_refusal(ssl, NULL);
	ERR_pop_to_mark();
	return err;
}

enum err tls_write(SSL *ssl, const void *data, size_t size, size_t *done, short *events)
{
	*events = 0;
	ERR_set_mark();
	enum err err = ERR_OK;
	if (!SSL_write_ex(ssl, data, size, done)) {
		*done = 0;
		err = what_now(ssl, events);
	}
	ERR_pop_to_mark();
	return err;
}

void tls_close(SSL *ssl)
{
	if (!ssl)
		return;
	ERR_set_mark();
	SSL_shutdown(ssl);
	SSL_free(ssl);
	ERR_pop_to_mark();
}

/* The handshake */

static enum err judge(SSL *ssl, const struct identity *expected, struct identity *peer)
{
	char is[IDENTITY_TEXT_SIZE], should[IDENTITY_TEXT_SIZE], reason[2 * IDENTITY_TEXT_SIZE + 32];
	X509 *certificate = SSL_get0_peer_certificate(ssl);
	if (!certificate || SSL_get_verify_result(ssl) != X509_V_OK || SSL_version(ssl) != TLS1_3_VERSION) {
		tls_log_refusal(ssl, NULL);
		return ERR_REFUSED;
	}
	bool is_ours = identity_of_certificate(peer, certificate);
	if (is_ours && identity_is(peer, expected))
		return ERR_OK;
	if (is_ours) {
		identity_text(peer, is);
		identity_text(expected, should);
		snprintf(reason, sizeof reason, "it is %s, not %s%s", is, should, expected->name[0] ? "" : "NAME");
	}
	tls_log_refusal(ssl, is_ours ? reason : "its certificate must have exactly one URI craton:node:NAME, craton:client:NAME, craton:admin:NAME, "
	                                        "craton:backup:NAME or craton:auditor:NAME");
	return ERR_REFUSED;
}

enum err tls_start(struct tls *tls, bool is_server, int fd, uint64_t cookie, SSL **out)
{
	if (!is_server && tls->connect_hook)
		tls->connect_hook(tls->hook_context);
	ERR_set_mark();
	*out = stream_create(tls, fd, cookie);
	if (*out && is_server)
		SSL_set_accept_state(*out);
	else if (*out)
		SSL_set_connect_state(*out);
	ERR_pop_to_mark();
	return *out ? ERR_OK : ERR_NO_MEMORY;
}

enum err tls_shake(SSL *ssl, const struct identity *expected, struct identity *peer, short *events)
{
	*events = 0;
	ERR_set_mark();
	OSSL_LIB_CTX *outer = tls_enter_context();
	bool is_done = SSL_do_handshake(ssl) == 1;
	tls_leave_context(outer);
	enum err err = is_done ? judge(ssl, expected, peer) : what_now(ssl, events);
	((struct bio_socket *)BIO_get_data(SSL_get_rbio(ssl)))->is_made = is_done;
	if (!is_done && err != ERR_OK &&
	    (SSL_get_verify_result(ssl) != X509_V_OK || ERR_GET_LIB(ERR_peek_last_error()) == ERR_LIB_SSL)) {
		err = ERR_REFUSED; /* their certificate, or what they speak, is none of ours */
		tls_log_refusal(ssl, NULL);
	}
	ERR_pop_to_mark();
	return err;
}

enum err tls_handshake(struct tls *tls, bool is_server, int fd, const struct identity *expected,
                       deadline_ms deadline, SSL **out, struct identity *peer)
{
	SSL *ssl;
	short events = 0;
	enum err err = tls_start(tls, is_server, fd, 0, &ssl);
	while (err == ERR_OK && (err = tls_shake(ssl, expected, peer, &events)) == ERR_OK && events)
		err = socket_wait(fd, events, deadline);
	if (err == ERR_OK)
		*out = ssl;
	else
		tls_close(ssl);
	return err;
}
