/* One client's connection: the handshake, then one request after the other. */
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "common/base/thread_name.h"
#include "tools/kmip/kmip_private.h"
#include <openssl/err.h>
#include <openssl/ssl.h>

#define PIECE_SIZE 16384 /* bytes of a request for which memory is taken at a time */
#define LINGER_MS 1000

/* A client that neither reads nor sends for this time loses the memory for which others wait. */
#define SILENCE_MS 2000

struct kmip_connection {
	struct kmip_server *server;
	struct roster_entry *entry;
	int fd;
	SSL *ssl;
	struct service_session *session; /* NULL during the handshake */
	char peer[ADDRESS_TEXT_SIZE];
	struct complaint reason; /* why the server ends it; empty if the client has */
};

/* Works like socket_wait. Returns ERR_BUSY if the connection must end to free its memory. */
static enum err await_client(struct kmip_connection *connection, short events, deadline_ms deadline,
                             bool is_idle)
{
	struct service_session *session = connection->session;
	while (session && service_holds_memory(session) && deadline_in(SILENCE_MS) < deadline) {
		enum err err = socket_wait(connection->fd, events, deadline_in(SILENCE_MS));
		if (err != ERR_TIMEOUT)
			return err;
		if (service_yield_memory(session, is_idle))
			return ERR_BUSY;
	}

	return socket_wait(connection->fd, events, deadline);
}

/* After an SSL call has returned `result`: waits until it can be repeated. False if the connection
 * has ended, or `what` is late. */
static bool await_retry(struct kmip_connection *connection, int result, deadline_ms deadline,
                        const char *what)
{
	int error = SSL_get_error(connection->ssl, result);
	if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
		return false;

	short events = error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
	enum err err = ERR_TIMEOUT;
	if (!deadline_passed(deadline))
		err = await_client(connection, events, deadline, false);

	if (err == ERR_BUSY)
		complaint_set(&connection->reason,
		              "the client stalled a large %s while others waited for memory", what);
	else if (err != ERR_OK)
		complaint_set(&connection->reason, "the %s took longer than [limits] transfer",
		              what);
	return err == ERR_OK;
}

static bool shake_hands(struct kmip_connection *connection)
{
	deadline_ms deadline = deadline_in(connection->server->settings.transfer_ms);
	int result;
	while ((result = SSL_accept(connection->ssl)) != 1 &&
	       await_retry(connection, result, deadline, "handshake"))
		;
	const char *cause = ERR_reason_error_string(ERR_peek_error());
	/* not a check of the port */
	if (result != 1 && !*connection->reason.text &&
	    BIO_number_read(SSL_get_rbio(connection->ssl)))
		complaint_set(&connection->reason, "the handshake failed: %s",
		              cause ? cause : "the client has closed the connection");
	return result == 1;
}

static bool admit_client(struct kmip_connection *connection)
{
	uint64_t hash[EVP_MAX_MD_SIZE / sizeof(uint64_t)];
	if (X509_digest(SSL_get0_peer_certificate(connection->ssl), digest_algorithm("SHA256"),
	                (uint8_t *)hash, NULL) &&
	    roster_admit(&connection->server->roster, connection->entry, hash[0]))
		return true;
	complaint_set(&connection->reason, "no place within [limits] connections");
	return false;
}

/* The service's wait. A further request stays unread; behind it, only the end of the TCP stream can
 * be seen. */
static bool wait_while_open(void *context, int ms)
{
	struct kmip_connection *connection = context;
	deadline_ms deadline = deadline_in(ms);
	for (;;) {
		uint8_t byte;
		ERR_clear_error();
		int error = SSL_get_error(connection->ssl, SSL_peek(connection->ssl, &byte, 1));
		struct pollfd wanted = { .fd = connection->fd,
			                 .events = error == SSL_ERROR_WANT_READ ? POLLIN | POLLRDHUP
			                                                        : POLLRDHUP };
		if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ &&
		    error != SSL_ERROR_WANT_WRITE)
			return false;
		if (poll(&wanted, 1, deadline_left(deadline)) > 0 && wanted.revents != POLLIN)
			return false;
		if (deadline_passed(deadline))
			return true;
	}
}

/* The connection's own thread may be blocked in the library, so this cannot use TLS. */
static void hang_up(void *context, const char *cause)
{
	static struct seldom seldom;
	const struct kmip_connection *connection = context;
	unsigned suppressed;
	if (seldom_may_tell(&seldom, &suppressed))
		log_error("kmip",
		          "connection closed without a reply origin=%s reason=\"%s\" suppressed=%u",
		          connection->peer, cause, suppressed);

	shutdown(connection->fd, SHUT_RDWR);
}

/* Until `request` has `size` bytes. */
static bool read_request(struct kmip_connection *connection, struct buf *request, size_t size,
                         deadline_ms deadline)
{
	while (request->size < size) {
		int missing = size - request->size < PIECE_SIZE ? (int)(size - request->size)
		                                                : PIECE_SIZE;
		if (!buf_extend(request, (size_t)missing))
			return false;
		while (missing) {
			int result = SSL_read(connection->ssl,
			                      request->data + request->size - missing, missing);
			if (result > 0)
				missing -= result;
			else if (!await_retry(connection, result, deadline, "request"))
				return false;
		}
	}
	return true;
}

/* A prefix alone reserves nothing. The wait for memory does not count as the client's time. */
static bool read_body(struct kmip_connection *connection, struct buf *request, size_t size,
                      deadline_ms deadline)
{
	if (size <= SERVICE_SMALL_REQUEST_SIZE)
		return read_request(connection, request, size, deadline);
	if (!read_request(connection, request, SERVICE_SMALL_REQUEST_SIZE, deadline))
		return false;

	int64_t left_ms = deadline - clock_ms();
	return service_reserve_memory(connection->session) &&
	       read_request(connection, request, size, deadline_in(left_ms));
}

/* One write makes one record of a short reply; libkmip reads only once. */
static bool write_reply(struct kmip_connection *connection, const struct buf *reply)
{
	deadline_ms deadline = deadline_in(connection->server->settings.transfer_ms);
	int result;
	ERR_clear_error();
	while ((result = SSL_write(connection->ssl, reply->data, (int)reply->size)) <= 0 &&
	       await_retry(connection, result, deadline, "reply"))
		;
	return result > 0;
}

/* The clients' file can change while the connection is open. */
static bool identify_client(struct kmip_connection *connection, struct service_session *session)
{
	struct service_client client;
	const X509 *certificate = SSL_get0_peer_certificate(connection->ssl);
	enum err err = kmip_trust_check_client(&connection->server->trust, certificate, &client,
	                                       &connection->reason);
	service_session_set_client(session, &client);
	return err == ERR_OK;
}

static bool answer_request(struct kmip_connection *connection, struct service_session *session,
                           struct buf *request, struct buf *reply)
{
	deadline_ms deadline = deadline_in(connection->server->settings.transfer_ms);
	ERR_clear_error();
	if (!read_request(connection, request, SERVICE_PREFIX_SIZE, deadline))
		return false;
	size_t size = service_measure_request(request->data, reply);
	if (!size) {
		write_reply(connection, reply);
		if (identify_client(connection, session))
			service_record_unreadable(session);
		complaint_set(&connection->reason, "not a KMIP request of at most %d bytes",
		              SERVICE_REQUEST_SIZE_MAX);
		return false;
	}

	if (!read_body(connection, request, size, deadline) ||
	    !identify_client(connection, session))
		return false;
	if (!service_answer(session, (struct bytes){ request->data, request->size }, reply))
		return false;

	buf_finish(request);
	service_release_memory(session, reply->capacity);
	return write_reply(connection, reply);
}

static bool await_request(struct kmip_connection *connection)
{
	deadline_ms deadline = deadline_in(connection->server->settings.idle_ms);
	return SSL_has_pending(connection->ssl) ||
	       await_client(connection, POLLIN, deadline, true) == ERR_OK;
}

static void serve_requests(struct kmip_connection *connection)
{
	struct service_session *session = service_session_create(
		connection->server->service, (struct service_peer){ wait_while_open, connection });
	if (!session)
		return;

	connection->session = session;
	service_session_set_connection(session, connection->entry->owner, hang_up);

	bool is_open = true;
	while (is_open && await_request(connection)) {
		struct buf request = { .size_max = SERVICE_REQUEST_SIZE_MAX },
			   reply = { .size_max = SERVICE_REPLY_SIZE_MAX };
		connection->entry->idle_ms = DEADLINE_NEVER;
		is_open = answer_request(connection, session, &request, &reply);
		buf_finish(&request);
		buf_finish(&reply);
		service_release_memory(session, 0);
		connection->entry->idle_ms = clock_ms();
	}
	service_session_destroy(session);
	SSL_shutdown(connection->ssl);
}

/* Closing a socket with unread bytes resets it, and the client might lose the alert or the
 * refusal. */
static void discard_input(int fd)
{
	deadline_ms deadline = deadline_in(LINGER_MS);
	shutdown(fd, SHUT_WR);
	while (!deadline_passed(deadline) && socket_wait(fd, POLLIN, deadline) == ERR_OK &&
	       recv(fd, (char[PIECE_SIZE]){ 0 }, PIECE_SIZE, 0) > 0)
		;
}

static void end_connection(struct kmip_connection *connection)
{
	static struct seldom seldom;
	unsigned suppressed;
	if (*connection->reason.text && seldom_may_tell(&seldom, &suppressed))
		log_warn("kmip", "KMIP client refused origin=%s reason=\"%s\" suppressed=%u",
		         connection->peer, connection->reason.text, suppressed);
	if (connection->ssl)
		discard_input(connection->fd);
	SSL_free(connection->ssl);
	OPENSSL_thread_stop(); /* the process may end as soon as the roster is empty */
	roster_leave(&connection->server->roster, connection->entry);
}

static void *run_connection(void *context)
{
	struct kmip_connection connection = *(struct kmip_connection *)context;
	OPENSSL_free(context);
	thread_set_name("client");
	connection.ssl = SSL_new(connection.server->trust.context);
	if (connection.ssl && SSL_set_fd(connection.ssl, connection.fd) &&
	    SSL_set_app_data(connection.ssl, &connection.reason) && shake_hands(&connection) &&
	    connection.server->service && admit_client(&connection))
		serve_requests(&connection);
	end_connection(&connection);
	return NULL;
}

void kmip_connection_start(struct kmip_server *server, struct roster_entry *entry,
                           const struct address *peer)
{
	struct kmip_connection connection = { server, entry, entry->fd, .ssl = NULL };
	pthread_t thread;
	address_text(peer, connection.peer);
	void *copy = OPENSSL_memdup(&connection, sizeof connection);
	if (copy && pthread_create(&thread, NULL, run_connection, copy) == 0) {
		pthread_detach(thread);
		return;
	}
	OPENSSL_free(copy);
	complaint_set(&connection.reason, "no thread can be started");
	end_connection(&connection);
}
